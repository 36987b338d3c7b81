# An alias inside its own anchor, which would grow without end.
# expect: 7:13: this alias is inside the value that it names
version: 1
services:
  - &chat
    name: chat
    nodes: [*chat]
