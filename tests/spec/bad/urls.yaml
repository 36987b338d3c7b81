# Addresses that are not http, or name no host.
# expect: 15:35: receivers[0].url: the value does not fit
# expect: 16:35: receivers[1].url: the value does not fit
# expect: 17:35: receivers[2].url: the value does not fit
# expect: 18:35: receivers[3].url: the value does not fit
# expect: 19:35: receivers[4].url: the value does not fit
# expect: 20:35: receivers[5].url: the value does not fit
# expect: 21:35: receivers[6].url: the value does not fit
# expect: 22:35: receivers[7].url: the value does not fit
# expect: 23:35: receivers[8].url: the value does not fit
# expect: 24:35: receivers[9].url: the value does not fit
version: 1
services: []
receivers:
  - {name: a, kind: webhook, url: ftp://10.0.0.1/hook}
  - {name: b, kind: webhook, url: file:///etc/passwd}
  - {name: c, kind: webhook, url: 10.0.0.1/hook}
  - {name: d, kind: webhook, url: "http://"}
  - {name: e, kind: webhook, url: "http:///hook"}
  - {name: f, kind: webhook, url: "https://10.0.0.1:70000/hook"}
  - {name: g, kind: webhook, url: "http://10.0.0.1:/hook"}
  - {name: h, kind: webhook, url: "http://on call/hook"}
  - {name: i, kind: webhook, url: "HTPP://10.0.0.1/hook"}
  - {name: j, kind: webhook, url: "http://[::1:80/hook"}
