# Three nodes on one machine. See docs/guides/containers.md.
name: ostraka

# Every node has the same settings. Its host name is its name in the cluster.
x-node: &node
  image: ${OSTRAKA_IMAGE:-ostraka}
  # Appended to the image's entry point. List every node in --discover.
  command:
    - --discover=ostraka-0:7379,ostraka-1:7379,ostraka-2:7379
    - --peer=0.0.0.0:7379
    - --requirepass-file=/run/secrets/password
    - --peer-secret=/run/secrets/peer-secret
  secrets: [password, peer-secret]
  restart: unless-stopped
  healthcheck:
    test: [CMD, ostraka, status]
    interval: 5s
    timeout: 5s
    start_period: 2m # a node that lost its volume waits 30 s before it is replaced
  ulimits:
    nofile: 65536

services:
  ostraka-0:
    <<: *node
    hostname: ostraka-0
    volumes: [data-0:/data]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:8379:8379"]
  ostraka-1:
    <<: *node
    hostname: ostraka-1
    volumes: [data-1:/data]
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:8380:8379"]
  ostraka-2:
    <<: *node
    hostname: ostraka-2
    volumes: [data-2:/data]
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:8381:8379"]

volumes:
  data-0:
  data-1:
  data-2:

secrets:
  password:
    environment: OSTRAKA_PASSWORD
  peer-secret:
    environment: OSTRAKA_PEER_SECRET
