# Alertmanager only shows the alerts. To be told of them, give this receiver a channel, such as slack_configs.
route: {receiver: nobody, group_by: [alertname, subject]}
receivers: [{name: nobody}]
