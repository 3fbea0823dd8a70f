# promtool test rules alerts.test.yml: at the first time no alert fires, and at the second exactly one.
rule_files: [alerts.yml]
tests:
  - name: PhiNodesSuspected
    interval: 1m
    input_series:
      - &up {series: 'up{job="phi"}', values: 1+0x460}
      - {series: 'phi_nodes{level="suspect",state="suspected"}', values: 0 2}
      - {series: 'phi_nodes{level="suspect",state="paused"}', values: 1 1}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 0m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiNodesSuspected"}', value: 1}]}

  - name: PhiNodesEvicted
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_nodes{level="evict",state="suspected"}', values: 0 1}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiNodesEvicted"}', value: 1}]}

  - name: PhiSuspicionsHeld
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_holds', values: 0 1 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiSuspicionsHeld"}', value: 1}]}

  - name: PhiDetectorDown
    interval: 1m
    input_series:
      - {series: 'up{job="phi"}', values: 1 0 0}
      - {series: 'up{job="other"}', values: 0 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PhiDetectorDown"}', value: 1}]}

  - name: PhiDetectorStalled
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_detector_loop_age_seconds', values: 2 12}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiDetectorStalled"}', value: 1}]}

  - name: PhiDetectorOverloaded
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_detector_listening{state="overloaded"}', values: 0 1 1}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PhiDetectorOverloaded"}', value: 1}]}

  - name: PhiBudgetExceeded
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_false_suspicions_total{level="suspect",cause="timeout"}', values: 0+0.06x400 24+1x60}
      - {series: 'phi_false_suspicions_total{level="suspect",cause="connection-closed"}', values: 0+9x460}
      - {series: 'phi_false_suspicion_budget_per_second{level="suspect",group="a"}', values: 0.001+0x460}
      - {series: 'phi_false_suspicions_total{level="no-budget",cause="timeout"}', values: 0+9x460}
      - {series: 'phi_false_suspicion_budget_per_second{level="no-budget",group="a"}', values: 0+0x460}
    promql_expr_test:
      - {expr: *firing, eval_time: 400m, exp_samples: []}
      - {expr: *firing, eval_time: 460m, exp_samples: [{labels: '{alertname="PhiBudgetExceeded"}', value: 1}]}

  - name: PhiBudgetInfeasible
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_budget_infeasible_nodes', values: 1+0x70}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - {expr: *firing, eval_time: 65m, exp_samples: [{labels: '{alertname="PhiBudgetInfeasible"}', value: 1}]}

  - name: PhiNodeFlapping
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_node_state{level="suspect",state="suspected"}', values: 0 1 0 1 0 1 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="PhiNodeFlapping"}', value: 1}]}

  - name: PhiRegistryFull
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_limit_usage_ratio{limit="limits.nodes"}', values: 0.9 1}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiRegistryFull"}', value: 1}]}

  - name: PhiRegistryFull
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_limit_refusals_total{limit="limits.nodes"}', values: 0 0 5}
      - {series: 'phi_limit_refusals_total{limit="limits.replies"}', values: 0 5 9}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PhiRegistryFull"}', value: 1}]}

  - name: PhiStateStoreLost
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_state_store_up', values: 1 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="PhiStateStoreLost"}', value: 1}]}

  - name: PhiDetectorMissing, the only one
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a"}', values: 1 1 1 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="PhiDetectorMissing"}', value: 1}]}
      - {expr: *firing, eval_time: 8h, exp_samples: [{labels: '{alertname="PhiDetectorMissing"}', value: 1}]}

  - name: PhiDetectorMissing, one of two, and not for a replacement
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a"}', values: 1+0x70}
      - {series: 'up{job="phi",instance="b"}', values: 1+0x20 stale}
      - {series: 'up{job="phi",instance="c"}', values: _x18 1+0x40 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: []}
      - {expr: *firing, eval_time: 65m, exp_samples: [{labels: '{alertname="PhiDetectorMissing"}', value: 1}]}

  - name: alerts name their nodes, and the group if some have no series
    interval: 1m
    input_series:
      - *up
      - {series: 'phi_nodes{group="db",level="suspect",state="suspected"}', values: 1}
      - {series: 'phi_node_state{group="db",node="db-1",level="suspect",state="suspected"}', values: 1}
      - {series: 'phi_node_state{group="db",node="db-2",level="suspect",state="suspected"}', values: 0}
      - {series: 'phi_nodes{group="web",level="evict",state="suspected"}', values: 150}
      - {series: 'phi_node_state{group="web",node="web-1",level="evict",state="suspected"}', values: 1}
      - {series: 'phi_nodes{group="api",level="suspect",state="held"}', values: 12}
      - {series: 'phi_holds', values: 1}
    promql_expr_test:
      - expr: count by (alertname, group, node) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="PhiNodesSuspected",group="db",node="db-1"}', value: 1}
          - {labels: '{alertname="PhiNodesEvicted",group="web",node="web-1"}', value: 1}
          - {labels: '{alertname="PhiNodesEvicted",group="web"}', value: 1}
          - {labels: '{alertname="PhiSuspicionsHeld",group="api"}', value: 1}
    alert_rule_test:
      - alertname: PhiNodesSuspected
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: warning, group: db, node: db-1, level: suspect, state: suspected}
            exp_annotations:
              summary: db/db-1 is suspected
              runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phinodessuspected
              runbook: "'phi explain GROUP/NODE' gives the reason. Check the process, its machine, and its network."
