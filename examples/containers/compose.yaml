# A detector, a node, and Prometheus at http://127.0.0.1:9090. First make the keys, in this directory:
#   phi keygen --init keys && phi keygen --token keys/prometheus >> keys/roles/tokens
#   sudo chown 10001 keys/detector.key keys/publisher.key && sudo chown 65534 keys/prometheus.token
services:
  detector:
    image: phi:0.6.0
    build: {context: ../.., dockerfile: examples/containers/Dockerfile}
    environment:
      PHI_HEARTBEATS: tcp://*:7710
      PHI_HTTP: 0.0.0.0:7780
      PHI_KEY: /run/secrets/detector.key
      PHI_ROLES: /etc/phi/roles
    secrets: [detector.key]
    volumes: ["state:/var/lib/phi", "./keys/roles:/etc/phi/roles:ro"]
    restart: unless-stopped

  node:
    image: phi:0.6.0
    pull_policy: never
    command: [phi-beat, --to, "tcp://detector:7710", --group, web, --node, web-1]
    environment: {PHI_KEY: /run/secrets/publisher.key, PHI_SERVER_KEY: /run/secrets/detector.pub}
    secrets: [publisher.key, detector.pub]
    healthcheck: {disable: true}
    depends_on: [detector]

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["../../tools/prometheus/incidents.yml:/etc/prometheus/incidents.yml:ro"]
    secrets: [prometheus.token]
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]

configs:
  prometheus:
    content: |
      global: {scrape_interval: 5s, evaluation_interval: 5s}
      rule_files: [incidents.yml]
      scrape_configs:
        - job_name: phi
          authorization: {credentials_file: /run/secrets/prometheus.token}
          static_configs: [{targets: ["detector:7780"]}]

secrets:
  detector.key: {file: keys/detector.key}
  detector.pub: {file: keys/detector.pub}
  publisher.key: {file: keys/publisher.key}
  prometheus.token: {file: keys/prometheus.token}

volumes:
  state:
