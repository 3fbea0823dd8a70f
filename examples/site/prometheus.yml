# Prometheus watches the detector of phi.yaml itself. The alerts about nodes come from Phi.
scrape_configs:
  - job_name: phi
    static_configs: [{targets: ["127.0.0.1:7780"]}]

# A copy of tools/prometheus/detector.yml.
rule_files: [detector.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["localhost:9093"]}]
