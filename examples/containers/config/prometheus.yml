global: {scrape_interval: 5s, evaluation_interval: 5s}

# The detector sends the alerts about its nodes itself, so these rules watch only the detector.
rule_files: [detector.yml]

scrape_configs:
  - job_name: phi
    authorization: {credentials_file: /run/prometheus/token}
    static_configs: [{targets: ["detector:7780"]}]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager:9093"]}]
