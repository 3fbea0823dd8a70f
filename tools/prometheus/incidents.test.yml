# promtool test rules incidents.test.yml
rule_files: [incidents.yml]
tests:
  - name: An incident is one alert while its summary changes and its detector is away, until it ends
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a"}', values: 1 1 1 0x19 1 1}
      - {series: 'phi_incidents_open{job="phi",instance="a"}', values: 0 1 1 stale _x19 1 0}
      - {series: 'phi_alert_scope_info{job="phi",instance="a",scope="s"}', values: 1 1 1 stale _x19 1 1}
      - series: 'phi_incident_nodes{job="phi",instance="a",incident="i",kind="domain",subject="rack=2",silenced="false",summary="5 are down"}'
        values: _ 5 stale
      - series: 'phi_incident_nodes{job="phi",instance="a",incident="i",kind="domain",subject="rack=2",silenced="false",summary="7 are down"}'
        values: _ _ 7 stale _x19 7 stale
    promql_expr_test:
      - {expr: &incidents 'ALERTS_FOR_STATE{alertname="PhiIncident"}', eval_time: 0m, exp_samples: []}
      # The value is the time at which the alert began.
      - expr: *incidents
        eval_time: 2m
        exp_samples: &one
          - labels: 'ALERTS_FOR_STATE{alertname="PhiIncident",job="phi",instance="a",scope="s",incident="i",kind="domain",subject="rack=2",severity="critical"}'
            value: 60
      - {expr: *incidents, eval_time: 20m, exp_samples: *one}
      - {expr: *incidents, eval_time: 23m, exp_samples: *one}
      - {expr: *incidents, eval_time: 24m, exp_samples: []}

  - name: A silenced incident is no alert, and a receiver that fails is one
    interval: 1m
    input_series:
      - {series: 'up{job="phi"}', values: 1x9}
      - {series: 'phi_alert_scope_info{job="phi",scope="s"}', values: 1x9}
      - {series: 'phi_incidents_open{job="phi"}', values: 1x9}
      - {series: 'phi_incident_nodes{job="phi",incident="i",silenced="true"}', values: 1x9}
      - {series: 'phi_receiver_up{job="phi",receiver="slack"}', values: 1 0 0 1}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PhiReceiverDown"}', value: 1}]}
      - {expr: *firing, eval_time: 3m, exp_samples: []}

  - name: An incident stays one alert while its target is replaced, and ends when the new target no longer reports it
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a",pod="a",site="x"}', values: 1 1 stale}
      - {series: 'phi_alert_scope_info{job="phi",instance="a",pod="a",site="x",scope="s"}', values: 1 1 stale}
      - {series: 'phi_incidents_open{job="phi",instance="a",pod="a",site="x"}', values: 0 1 stale}
      - {series: 'phi_incident_nodes{job="phi",instance="a",pod="a",site="x",incident="i",silenced="false"}', values: _ 1 stale}
      # The new target answers for two minutes before it has restored its incidents.
      - {series: 'up{job="phi",instance="b",pod="b",site="x"}', values: _x28 1x5}
      - {series: 'phi_alert_scope_info{job="phi",instance="b",pod="b",site="x",scope="s"}', values: _x30 1 1 1}
      - {series: 'phi_incidents_open{job="phi",instance="b",pod="b",site="x"}', values: _x30 1 1 0}
      - {series: 'phi_incident_nodes{job="phi",instance="b",pod="b",site="x",incident="i",silenced="false"}', values: _x30 1 1 stale}
    promql_expr_test:
      - expr: *incidents
        eval_time: 31m
        exp_samples:
          - labels: 'ALERTS_FOR_STATE{alertname="PhiIncident",job="phi",instance="a",pod="a",site="x",scope="s",incident="i",severity="critical"}'
            value: 60
      - {expr: *incidents, eval_time: 32m, exp_samples: []}

  - name: The detectors of a cluster share one alert, which ends although one of them has died
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a"}', values: 1 1 1 0 0}
      - {series: 'up{job="phi",instance="b"}', values: 1x4}
      - {series: 'phi_alert_scope_info{job="phi",instance="a",scope="s"}', values: 1 1 1 stale}
      - {series: 'phi_alert_scope_info{job="phi",instance="b",scope="s"}', values: 1x4}
      - {series: 'phi_incident_nodes{job="phi",instance="a",incident="i",silenced="false"}', values: _ 1 1 stale}
      - {series: 'phi_incident_nodes{job="phi",instance="b",incident="i",silenced="false"}', values: _ 1 1 1 stale}
    promql_expr_test:
      - {expr: &starts 'sum(ALERTS_FOR_STATE{alertname="PhiIncident"})', eval_time: 1m, exp_samples: &first [{value: 60}]}
      - {expr: *starts, eval_time: 3m, exp_samples: *first}
      - {expr: *starts, eval_time: 4m, exp_samples: []}

  - name: Another shard does not end the alerts of a shard that is down, and a shard that was removed loses them
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="b"}', values: 1x60}
      - {series: 'phi_alert_scope_info{job="phi",instance="b",scope="2"}', values: 1x60}
      - {series: 'phi_incidents_open{job="phi",instance="b"}', values: 0x60}
      - {series: 'up{job="phi",instance="a"}', values: 1 1 stale _x7 0x30 stale}
      - {series: 'phi_alert_scope_info{job="phi",instance="a",scope="1"}', values: 1 1 stale}
      - {series: 'phi_incidents_open{job="phi",instance="a"}', values: 0 1 stale}
      - {series: 'phi_incident_nodes{job="phi",instance="a",incident="i",silenced="false"}', values: _ 1 stale}
    promql_expr_test:
      - {expr: *starts, eval_time: 40m, exp_samples: *first}
      - {expr: *starts, eval_time: 41m, exp_samples: []}

  - name: Detectors of one scope share the alert about a subject under different ids, and another site has its own
    interval: 1m
    input_series:
      - {series: 'phi_alert_scope_info{job="phi",instance="a",scope="s"}', values: 1 1 1 stale}
      - {series: 'phi_alert_scope_info{job="phi",instance="b",scope="s"}', values: 1x5}
      - {series: 'phi_alert_scope_info{job="phi",instance="c",scope="other"}', values: 1x5}
      - {series: 'phi_incident_nodes{job="phi",instance="a",incident="i",kind="group",subject="web",silenced="false"}', values: _ 1 1 stale}
      - series: 'phi_incident_nodes{job="phi",instance="b",incident="j",kind="group",subject="web",silenced="false",summary="web has 0 nodes up"}'
        values: _ _ 1 1 stale
      - {series: 'phi_incident_nodes{job="phi",instance="c",incident="k",kind="group",subject="web",silenced="false"}', values: _ _ 1 stale}
    promql_expr_test:
      - expr: &ids count by (incident) (ALERTS{alertname="PhiIncident"})
        eval_time: 2m
        exp_samples: [{labels: '{incident="i"}', value: 1}, {labels: '{incident="k"}', value: 1}]
      - {expr: *ids, eval_time: 4m, exp_samples: []}
    alert_rule_test:
      - alertname: PhiIncident
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: phi, instance: a, scope: s, incident: i, kind: group, subject: web}
            exp_annotations:
              summary: web has 0 nodes up
              runbook_url: file:///usr/share/doc/phi/docs/how-to/runbook.md#phiincident
              runbook: "'phi incidents' lists the nodes, and 'phi explain GROUP/NODE' gives the reason. Check what the nodes share first."
