# Alerts about the detector itself, for one that sends the alerts about its nodes with "notify". Prometheus scrapes it as the job "phi".
# Load only one of this file, incidents.yml, and alerts.yml, because they share some alerts.
groups:
  - name: phi-detector
    rules:
      # Incidents and overloads reach the receivers anyway, and the rules below cover receivers and limits.
      - alert: PhiProblem
        expr: phi_problems{kind=~"refused-sender|shared-name|reload|roles|expiring-key"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The detector has a problem of the kind {{ $labels.kind }}"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/troubleshoot.md
          runbook: >-
            A node may be unwatched, now or soon. 'phi status' describes the problem.

      - alert: PhiReceiverDown
        expr: last_over_time(phi_receiver_up[2m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The receiver {{ $labels.receiver }} does not accept the messages of Phi"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phireceiverdown
          runbook: >-
            Its people are not told of incidents. 'phi status' quotes its answer. Check its URL and its secret with --test-notify.

      - alert: PhiDetectorDown
        expr: up{job="phi"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The detector does not answer"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phidetectordown
          runbook: >-
            Its nodes may be unwatched. Run 'systemctl status phi' and 'journalctl -u phi'. If it runs, check its http address and the firewall.

      # With service discovery, a detector that is gone is no target, and so is not down.
      - alert: PhiDetectorMissing
        expr: absent(up{job="phi"}) or count by (job) (up{job="phi"}) < quantile_over_time(0.5, count by (job) (up{job="phi"})[6h:1m])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A detector is missing from the targets of Prometheus"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phidetectormissing
          runbook: >-
            Its nodes may be unwatched. Find out why its pod or machine is gone. If you removed it, silence this alert for three hours.

      - alert: PhiRegistryFull
        expr: phi_limit_usage_ratio{limit="limits.nodes"} > 0.95 or increase(phi_limit_refusals_total{limit="limits.nodes"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The detector has almost no room for new nodes"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phiregistryfull
          runbook: >-
            New nodes may be unwatched. Look for a sender that keeps inventing names. Raise limits.nodes, shorten retention, or use 'phi forget'.
