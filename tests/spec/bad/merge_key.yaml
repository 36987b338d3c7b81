# A merge key whose alias lacks its star.
# expect: 7:5: `<<` cannot merge 'defaults' (expected a map
version: 1
services:
  - name: chat
    nodes: [{name: chat-a, address: 10.0.0.11:8000}]
    <<: defaults
