# Addresses that nobody can listen on, or that need what is not there yet.
# expect: 5:12: listen.cluster: '10.0.0.11:0' is not a valid address
# expect: 6:8: listen.api: an api address beyond loopback needs `tls`
listen:
  cluster: 10.0.0.11:0
  api: 0.0.0.0:7700
