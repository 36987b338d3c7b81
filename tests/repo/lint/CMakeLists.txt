# The tests of `./dev lint` itself.
fettle_node_test(lint_tools lint.test.js LABELS lint)
