# promtool test rules incidents.test.yml
rule_files: [incidents.yml]
tests:
  - name: An incident is one alert while its summary changes and its detector is away, until it ends
    interval: 1m
    input_series:
      - {series: 'up{job="phi",instance="a"}', values: 1 1 1 0x19 1 1}
      - {series: 'phi_incidents_open{job="phi",instance="a"}', values: 0 1 1 stale _x19 1 0}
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
          - labels: 'ALERTS_FOR_STATE{alertname="PhiIncident",job="phi",instance="a",incident="i",kind="domain",subject="rack=2",severity="critical"}'
            value: 60
      - {expr: *incidents, eval_time: 20m, exp_samples: *one}
      - {expr: *incidents, eval_time: 23m, exp_samples: *one}
      - {expr: *incidents, eval_time: 24m, exp_samples: []}

  - name: A silenced incident is no alert, and a receiver that fails is one
    interval: 1m
    input_series:
      - {series: 'up{job="phi"}', values: 1x9}
      - {series: 'phi_incidents_open{job="phi"}', values: 1x9}
      - {series: 'phi_incident_nodes{job="phi",incident="i",silenced="true"}', values: 1x9}
      - {series: 'phi_receiver_up{job="phi",receiver="slack"}', values: 1 0 0 1}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PhiReceiverDown"}', value: 1}]}
      - {expr: *firing, eval_time: 3m, exp_samples: []}
