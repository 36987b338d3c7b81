# /etc/fettle/fettled.yaml on gpu1, the voter. On gpu2, change `name` and the two files in `tls`, set
# `role: agent`, and remove `listen` and `spec`.
# `fettle init tls --cluster llm-prod --member gpu1 --agent gpu2 --out DIR` makes the certificates.
name: gpu1
listen: {cluster: 10.0.0.11:7701}
cluster:
  name: llm-prod
  role: voter
  members:
    - {name: gpu1, address: 10.0.0.11:7701}
tls: {ca: /etc/fettle/tls/ca.pem, cert: /etc/fettle/tls/gpu1.pem, key: /etc/fettle/tls/gpu1.key}
spec: [/etc/fettle/conf.d/*.yaml]
allow: {gateway: [0.0.0.0:8080]}
