# The member in the container `fettle` of compose.yaml.
name: host1
spec: [/etc/fettle/conf.d/*.yaml]
secrets: /run/secrets
container_socket: /run/docker.sock
allow:
  haproxy: [/var/lib/haproxy/admin.sock]
  containers: [chat/engine-*]
