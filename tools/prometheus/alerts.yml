# Alerts for each node and level, for detectors that Prometheus scrapes as the job "phi". incidents.yml, which has one alert for each
# incident instead, is the better choice for paging. If you rename the levels "suspect" and "evict", rename them here, too.
# last_over_time keeps an alert while a detector restarts or stalls.
# runbook_url leads to the manual of the package phi. If you serve the manual, put its address there.
groups:
  - name: phi
    rules:
      # One alert for each node. Above limits.node_metrics, some have no series, and one more alert counts the whole group.
      - alert: PhiNodesSuspected
        expr: |
          last_over_time(phi_node_state{level="suspect", state="suspected"}[2m]) > 0
            or last_over_time(phi_nodes{level="suspect", state="suspected"}[2m]) > 0
              unless last_over_time(phi_nodes{level="suspect", state="suspected"}[2m])
                <= sum without (node) (last_over_time(phi_node_state{level="suspect", state="suspected"}[2m]))
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $labels.node }}{{ $labels.group }}/{{ $labels.node }} is suspected{{ else }}{{ $value }} suspected in group {{ $labels.group }}{{ end }}
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phinodessuspected
          runbook: >-
            'phi explain GROUP/NODE' gives the reason. Check the process, its machine, and its network.

      - alert: PhiNodesEvicted
        expr: |
          last_over_time(phi_node_state{level="evict", state="suspected"}[2m]) > 0
            or last_over_time(phi_nodes{level="evict", state="suspected"}[2m]) > 0
              unless last_over_time(phi_nodes{level="evict", state="suspected"}[2m])
                <= sum without (node) (last_over_time(phi_node_state{level="evict", state="suspected"}[2m]))
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ if $labels.node }}{{ $labels.group }}/{{ $labels.node }} is evicted{{ else }}{{ $value }} evicted in group {{ $labels.group }}{{ end }}
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phinodesevicted
          runbook: >-
            The node is almost certainly down or cut off. Restart or replace it. Use 'phi forget GROUP/NODE' if it is gone for good.

      - alert: PhiSuspicionsHeld
        expr: |
          (max without (level, state) (max_over_time(phi_nodes{state="held"}[1m])) > 0 and ignoring (group) max_over_time(phi_holds[1m]) > 0)
            or ignoring (group) max_over_time(phi_holds[1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Many nodes{{ with $labels.group }} of group {{ . }}{{ end }} fell silent at once"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phisuspicionsheld
          runbook: >-
            Check the network between the detector and its nodes first, then what the nodes share.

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

      - alert: PhiDetectorStalled
        expr: phi_detector_loop_age_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "The detection loop makes no progress"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phidetectorstalled
          runbook: >-
            No node is suspected meanwhile. systemd restarts the detector after 30 s; elsewhere, restart it. Check for swapping, and report a bug.

      - alert: PhiDetectorOverloaded
        expr: phi_detector_listening{state="overloaded"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Heartbeats arrive faster than the detector processes them"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phidetectoroverloaded
          runbook: >-
            No node is suspected meanwhile. Give the detector more CPU, use longer intervals, or add relays or shards.

      - alert: PhiBudgetExceeded
        expr: |
          sum without (cause) (increase(phi_false_suspicions_total{cause="timeout"}[6h]))
            > 3 + 2 * 21600 * (sum without (group) (avg_over_time(phi_false_suspicion_budget_per_second[6h])) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Level {{ $labels.level }} has more than twice its budget of false suspicions"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phibudgetexceeded
          runbook: >-
            'phi history --since 6h' names the nodes. Fix their network or their pauses, or try a minimum timeout (after=) with 'phi tune --what-if'.

      - alert: PhiBudgetInfeasible
        expr: last_over_time(phi_budget_infeasible_nodes[2m]) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "Group {{ $labels.group }} cannot meet the budget of level {{ $labels.level }}"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phibudgetinfeasible
          runbook: >-
            The notice budget-infeasible in the log says what is possible. Raise within=, or allow more mistakes, with 'phi tune'.

      - alert: PhiNodeFlapping
        expr: changes(phi_node_state{level="suspect", state="suspected"}[30m]) >= 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }}/{{ $labels.node }} is suspected again and again"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phinodeflapping
          runbook: >-
            'phi explain GROUP/NODE' shows whether it restarts or is late. Fix that, or set damping in the configuration.

      - alert: PhiRegistryFull
        expr: phi_limit_usage_ratio{limit="limits.nodes"} > 0.95 or increase(phi_limit_refusals_total{limit="limits.nodes"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The detector has almost no room for new nodes"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phiregistryfull
          runbook: >-
            New nodes may be unwatched. Look for a sender that keeps inventing names. Raise limits.nodes, shorten retention, or use 'phi forget'.

      - alert: PhiStateStoreLost
        expr: phi_state_store_up == 0
        labels: {severity: critical}
        annotations:
          summary: "The detector persists nothing"
          runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phistatestorelost
          runbook: >-
            Detection goes on, but a restart loses events. 'phi status' has the reason. Free or repair the disk, and the detector recovers by itself.
