# Written by `fettle setup --compose`. The container has the folder config at /etc/fettle.
# You may edit this file; then run `docker compose restart fettled`. That cuts no request.
# All keys: /usr/share/doc/fettle/docs/reference/spec.md
# Keep this name, even if the host gets a new one.
name: gpu1
# The files that describe the services.
spec: ["/etc/fettle/conf.d/*.yaml"]
# Fettle may change only these things on this host.
allow:
  # Where Fettle's gateway may listen.
  gateway: ["127.0.0.1:8080"]
  # The containers that Fettle restarts, or in which it reloads nginx.
  containers: [llm/engine-a, llm/engine-b]
