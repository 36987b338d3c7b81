# A host name that only looks like loopback.
# expect: 3:15: listen.api: an api address beyond loopback needs `tls`
listen: {api: "127.example.com:7700"}
