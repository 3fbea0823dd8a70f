# The detector of compose.yaml. After a change, run: docker compose exec detector sh -c 'kill -HUP 1'

# The name of its service, at which invited containers reach it.
listen: detector
state: /var/lib/phi
http: 0.0.0.0:7780

# Where your browser finds the page. Alerts link to it.
external_url: http://127.0.0.1:7780/

# Containers get this long to start, or to be replaced, before you are alerted.
incidents: {after: 30s}

groups:
  # A new container has a new name, and takes the place of a dead one.
  # A container that you stop says goodbye, so only min_trusted tells you that none is left.
  web: {members: replaceable, min_trusted: 1}

notify:
  - {alertmanager: "http://alertmanager:9093"}
