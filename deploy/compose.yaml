# Three nodes on one host. docs/operations.md shows how to issue their certificates.
name: octopii

x-node: &node
  image: octopii
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  command: [node, --json]
  restart: unless-stopped
  # Longer than closeTimeoutMs (8 s), so that the node can transfer leadership.
  stop_grace_period: 30s
  environment:
    OCTOPII_CLUSTER: shop
    OCTOPII_DISCOVERY_NAME: octopii:7001
    OCTOPII_DISCOVERY_SIZE: "3"
    OCTOPII_LISTEN_ADDRESS: "[::]:7001"
    OCTOPII_HTTP: "[::]:7700"
    OCTOPII_DIRECTORY: /var/lib/octopii/data
    OCTOPII_CERTIFICATES: /etc/octopii/certificates
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - 'fetch("http://127.0.0.1:7700/readyz").then(({ ok }) => process.exit(ok ? 0 : 1))'
    interval: 10s
    start_period: 30s

services:
  octopii-0:
    <<: *node
    hostname: octopii-0
    networks: { default: { aliases: [octopii, octopii-0.octopii] } }
    ports: ["127.0.0.1:7700:7700"]
    volumes:
      - data-0:/var/lib/octopii
      - ../shop-tls:/etc/octopii/certificates:ro
  octopii-1:
    <<: *node
    hostname: octopii-1
    networks: { default: { aliases: [octopii, octopii-1.octopii] } }
    ports: ["127.0.0.1:7701:7700"]
    volumes:
      - data-1:/var/lib/octopii
      - ../shop-tls:/etc/octopii/certificates:ro
  octopii-2:
    <<: *node
    hostname: octopii-2
    networks: { default: { aliases: [octopii, octopii-2.octopii] } }
    ports: ["127.0.0.1:7702:7700"]
    volumes:
      - data-2:/var/lib/octopii
      - ../shop-tls:/etc/octopii/certificates:ro
  # docker compose run --rm admin status
  admin:
    image: octopii
    profiles: [admin]
    environment:
      OCTOPII_CLIENT_CONFIG: /etc/octopii/client.json
    volumes:
      - ../shop-admin:/etc/octopii:ro

volumes:
  data-0:
  data-1:
  data-2:
