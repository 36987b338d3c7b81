# A member file with texts for maps and maps for texts.
# expect: 9:7: name: a list was given
# expect: 10:9: listen: '127.0.0.1:7700' was given
# expect: 11:20: cluster.members: 'gpu1' was given
# expect: 11:37: cluster.heartbeat: 'fast' is not a valid duration
# expect: 12:7: spec: a map was given
# expect: 13:8: allow: 'all' was given
# expect: 14:1: log: it has no value
name: [gpu1]
listen: 127.0.0.1:7700
cluster: {members: gpu1, heartbeat: fast}
spec: {dir: /etc/fettle/conf.d}
allow: all
log:
