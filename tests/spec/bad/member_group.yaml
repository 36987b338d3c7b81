# A group without TLS, without this member, with one name twice.
# expect: 8:1: cluster.members: this member, 'gpu1', is not among them ... did you mean "gpu11"?
# expect: 10:9: cluster.name: 'llm prod' is not a valid name
# expect: 11:9: cluster.role: 'vote' 
# expect: 15:7: cluster.members[2].name: a second member 'gpu2'
# expect: 15:29: cluster.members[2].address: '10.0.0.13:0' is not a valid address
# expect: 16:7: cluster.members[3]: 'address' is missing
name: gpu1
cluster:
  name: llm prod
  role: vote
  members:
    - {name: gpu11, address: 10.0.0.11:7701}
    - {name: gpu2, address: 10.0.0.12:7701}
    - {name: gpu2, address: 10.0.0.13:0}
    - {name: gpu3}
