# Three nodes on one machine. Create the certificates first: docs/tutorials/containers.md
name: raftmq

x-node: &node
  image: raftmq:0.4.0
  # Load or tag the image first. An image with this short name from a registry would be somebody else's.
  pull_policy: never
  command: ["serve", "--config", "/etc/raftmq/node.json"]
  restart: unless-stopped
  # A stop usually takes seconds, and a node whose stop stalls ends itself.
  stop_grace_period: 1h
  mem_limit: 1g
  user: rabbitmq
  read_only: true
  cap_drop: ["ALL"]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: ["CMD", "rabbitmq-diagnostics", "check_running"]
    interval: 15s
    timeout: 10s

services:
  raftmq-1:
    <<: *node
    environment:
      RAFTMQ_NODE_ID: "1"
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:5671:5671", "127.0.0.1:8883:8883"]
    volumes:
      - data-1:/var/lib/rabbitmq
      - ./node.json:/etc/raftmq/node.json:ro
      - { type: bind, source: ./secrets/raftmq-1, target: /tls, read_only: true, bind: { create_host_path: false } }
  raftmq-2:
    <<: *node
    environment:
      RAFTMQ_NODE_ID: "2"
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:5681:5671", "127.0.0.1:8884:8883"]
    volumes:
      - data-2:/var/lib/rabbitmq
      - ./node.json:/etc/raftmq/node.json:ro
      - { type: bind, source: ./secrets/raftmq-2, target: /tls, read_only: true, bind: { create_host_path: false } }
  raftmq-3:
    <<: *node
    environment:
      RAFTMQ_NODE_ID: "3"
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:5691:5671", "127.0.0.1:8885:8883"]
    volumes:
      - data-3:/var/lib/rabbitmq
      - ./node.json:/etc/raftmq/node.json:ro
      - { type: bind, source: ./secrets/raftmq-3, target: /tls, read_only: true, bind: { create_host_path: false } }

volumes:
  data-1:
  data-2:
  data-3:
