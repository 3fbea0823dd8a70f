# The recommended alerts for detectors that Prometheus scrapes as the job "phi": one for each incident, and a few about Phi itself.
# Load this file or alerts.yml, which has an alert for each node and level instead. They share some alerts, so do not load both.
# runbook_url leads to the manual of the package phi. If you serve the manual, put its address there.
groups:
  - name: phi-incidents
    rules:
      # The second part keeps the alert firing while the detector restarts or does not answer, because that says nothing about nodes.
      - alert: PhiIncident
        expr: |
          max without (silenced, summary) (phi_incident_nodes{silenced="false"})
            or (
              max without (alertname, alertstate, severity) (ALERTS{alertname="PhiIncident"})
                and on (job, instance) up
                unless on (job, instance) phi_incidents_open
            )
        labels:
          severity: '{{ if eq $labels.kind "unstable" }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: >-
            {{ with printf "phi_incident_nodes{incident=%q}" $labels.incident | query }}{{ . | first | label "summary" }}{{ else }}The
            incident about {{ $labels.subject }} was open when the detector last answered{{ end }}
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phiincident
          runbook: >-
            'phi incidents' lists the nodes, and 'phi explain GROUP/NODE' gives the reason. Check what the nodes share first.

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
