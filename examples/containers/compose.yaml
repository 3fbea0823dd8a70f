# A detector, a node, and Prometheus at http://127.0.0.1:9090.
services:
  detector:
    image: phi:0.2.0
    build: {context: ../.., dockerfile: examples/containers/Dockerfile}
    environment:
      PHI_HEARTBEATS: tcp://*:7710
      PHI_HTTP: 0.0.0.0:7780
      # INSECURE until Phi has keys: every container in this network can send heartbeats and read metrics.
      PHI_INSECURE: "true"
    volumes: ["state:/var/lib/phi"]
    restart: unless-stopped

  node:
    image: phi:0.2.0
    pull_policy: never
    command: [phi-beat, --to, "tcp://detector:7710", --group, web, --node, web-1]
    healthcheck: {disable: true}
    depends_on: [detector]

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["../../tools/prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro"]
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]

configs:
  prometheus:
    content: |
      global: {scrape_interval: 5s, evaluation_interval: 5s}
      rule_files: [alerts.yml]
      scrape_configs: [{job_name: phi, static_configs: [{targets: ["detector:7780"]}]}]

volumes:
  state:
