# Three nodes on one host. docs/OPERATIONS.md shows how to issue ./certificates.
name: octopii

x-container: &container
  image: octopii
  # The owner of ./certificates, whose private keys no other user can read.
  user: "1000:1000"
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  command: [node, --json]
  restart: unless-stopped
  # Longer than closeTimeoutMs (8 s), so that the node can transfer leadership.
  stop_grace_period: 30s
  environment:
    OCTOPII_CLUSTER: octopii
    OCTOPII_DISCOVERY_NAME: nodes:7001
    OCTOPII_DISCOVERY_SIZE: "3"
    OCTOPII_LISTEN_ADDRESS: 0.0.0.0:7001
    OCTOPII_HTTP: 0.0.0.0:9100
    OCTOPII_DIRECTORY: /var/lib/octopii/data
    OCTOPII_CERTIFICATES: /etc/octopii/certificates
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - 'fetch("http://127.0.0.1:9100/readyz").then(({ ok }) => process.exit(ok ? 0 : 1))'
    interval: 10s
    start_period: 30s

services:
  octopii-0:
    <<: *node
    hostname: octopii-0
    networks: { default: { aliases: [nodes, octopii-0.nodes] } }
    ports: ["127.0.0.1:9100:9100"]
    volumes:
      - data-0:/var/lib/octopii
      - ./certificates/octopii-0:/etc/octopii/certificates:ro
  octopii-1:
    <<: *node
    hostname: octopii-1
    networks: { default: { aliases: [nodes, octopii-1.nodes] } }
    ports: ["127.0.0.1:9101:9100"]
    volumes:
      - data-1:/var/lib/octopii
      - ./certificates/octopii-1:/etc/octopii/certificates:ro
  octopii-2:
    <<: *node
    hostname: octopii-2
    networks: { default: { aliases: [nodes, octopii-2.nodes] } }
    ports: ["127.0.0.1:9102:9100"]
    volumes:
      - data-2:/var/lib/octopii
      - ./certificates/octopii-2:/etc/octopii/certificates:ro

volumes:
  data-0:
  data-1:
  data-2:
