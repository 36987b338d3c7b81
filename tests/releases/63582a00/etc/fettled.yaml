# The smallest host configuration: one member, alone. Copy to /etc/fettle/fettled.yaml.
spec: [/etc/fettle/conf.d/*.yaml]
# What any leader may do on this host; what is not listed is refused here.
allow: {haproxy: [/run/haproxy/admin.sock]}
