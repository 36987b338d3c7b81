# /etc/fettle/fettled.yaml on lb1. On lb2 and gpu1, change `name` and the two files in `tls`.
# `fettle init tls --cluster llm-prod --member lb1,lb2,gpu1 --out DIR` makes the certificates.
name: lb1
cluster:
  name: llm-prod
  members:
    - {name: lb1, address: 10.0.0.21:7701}
    - {name: lb2, address: 10.0.0.22:7701}
    - {name: gpu1, address: 10.0.0.11:7701}   # no gateway: it keeps the majority when lb1 or lb2 is lost
tls: {ca: /etc/fettle/tls/ca.pem, cert: /etc/fettle/tls/lb1.pem, key: /etc/fettle/tls/lb1.key}
spec: [/etc/fettle/conf.d/*.yaml]
allow: {gateway: [0.0.0.0:8080]}              # gpu1 needs no such line
