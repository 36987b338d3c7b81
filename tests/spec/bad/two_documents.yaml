# An error in a second document has its line in the file.
# expect: 5:1: recievers: unknown key 'recievers'
version: 1
---
recievers: []
