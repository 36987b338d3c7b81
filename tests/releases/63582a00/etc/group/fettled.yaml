# One of three members of a cluster. `fettle init tls --cluster llm-prod --member gpu1,gpu2,gpu3 --out DIR`
# makes the certificates.
name: gpu1
zone: az1
data_dir: /var/lib/fettle
log: {level: info}
listen:
  cluster: 10.0.0.11:7701           # member to member, mutual TLS
  api: 127.0.0.1:7700               # HTTP API
  socket: /run/fettle/fettle.sock   # the local CLI
cluster:
  name: llm-prod
  members:
    - {name: gpu1, address: 10.0.0.11:7701}
    - {name: gpu2, address: 10.0.0.12:7701}
    - {name: gpu3, address: 10.0.0.13:7701}
tls: {ca: /etc/fettle/tls/ca.pem, cert: /etc/fettle/tls/gpu1.pem, key: /etc/fettle/tls/gpu1.key}
spec: [/etc/fettle/conf.d/*.yaml]   # applied once, when the cluster has no spec yet
allow:
  haproxy: [/run/haproxy/admin.sock]
secrets: /etc/fettle/secrets        # one file a secret, named in the spec, never shown
