# The recommended alerts for detectors that Prometheus scrapes as the job "phi": one for each incident, and a few about Phi itself.
# Load this file or alerts.yml, which has an alert for each node and level instead. They share some alerts, so do not load both.
# runbook_url leads to the manual of the package phi. If you serve the manual, put its address there.
groups:
  - name: phi-incidents
    rules:
      # The incidents that need a person, with the scope of the detector that reports them.
      - record: scope:phi_incident_nodes:max
        expr: |
          max without (silenced, summary) (phi_incident_nodes{silenced="false"})
            * on (job, instance) group_left (scope) topk by (job, instance) (1, phi_alert_scope_info)

      # An incident is one alert, whichever targets report it. The alert keeps the labels of the target that reported it first.
      # The four parts of the rule say:
      #  1. An alert goes on while any target reports its incident.
      #  2. It goes on while a detector of its scope has an incident about its subject. Detectors may give that incident different ids.
      #  3. It goes on while no detector of its scope answers, because that says nothing about nodes. Each shard has its own scope.
      #     A scope that is gone for good loses its alerts after 15 minutes, if all targets of the job answer.
      #  4. An incident without an alert gets one.
      - alert: PhiIncident
        expr: |
          max without (alertname, alertstate, severity) (
            (
              ALERTS{alertname="PhiIncident"} * on (job, incident) group_left () max by (job, incident) (scope:phi_incident_nodes:max)
            ) or on (job, incident) (
              ALERTS{alertname="PhiIncident"} and on (job, scope, kind, subject, group) scope:phi_incident_nodes:max
            ) or on (job, incident) (
              ALERTS{alertname="PhiIncident"}
                unless on (job, scope) phi_alert_scope_info
                unless (
                  ALERTS{alertname="PhiIncident"}
                    unless on (job, scope) last_over_time(phi_alert_scope_info[15m])
                    and on (job) count by (job) (up) == count by (job) (count without (kind, silenced) (phi_incidents_open))
                )
            ) or on (job, incident) topk by (job, scope, kind, subject, group) (1,
              scope:phi_incident_nodes:max unless on (job, scope, kind, subject, group) ALERTS{alertname="PhiIncident"}
            )
          )
        labels:
          severity: '{{ if eq $labels.kind "unstable" }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: >-
            {{ with printf "phi_incident_nodes{incident=%q} or phi_incident_nodes{job=%q, kind=%q, subject=%q}"
            $labels.incident $labels.job $labels.kind $labels.subject | query }}{{ . | first | label "summary" }}{{ else }}The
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
