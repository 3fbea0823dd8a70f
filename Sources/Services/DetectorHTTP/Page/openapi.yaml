openapi: 3.1.0
info:
  title: Phi
  version: "{version}"
  description: |
    The HTTP API of `phi detect` and `phi gossip`. Durations are in seconds, and times in UTC. A field whose value is unknown is
    absent or null. Later versions may add fields. An unknown parameter is an error.

    Reading needs a token only beyond loopback. Changes need one on every address.
servers: [{url: /api/v1}]
security: [{}, {token: []}]
paths:
  /status:
    get:
      operationId: status
      summary: The detector's levels, endpoints, limits, and counts of heartbeats
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Error"}
  /overview:
    get:
      operationId: overview
      summary: The fleet at a glance, with at most 200 nodes
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/pattern"
        - $ref: "#/components/parameters/label"
        - $ref: "#/components/parameters/limit"
        - {name: order, in: query, schema: {enum: [worst, share, phi, silence, interval, jitter, loss, name], default: worst}}
      responses:
        "200": {description: The overview, content: {application/json: {schema: {$ref: "#/components/schemas/Overview"}}}}
        default: {$ref: "#/components/responses/Error"}
  /nodes:
    get:
      operationId: nodes
      summary: One page of at most 100 nodes
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/pattern"
        - $ref: "#/components/parameters/label"
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
        - {name: state, in: query, schema: {$ref: "#/components/schemas/State"}}
        - {name: fields, in: query, description: Only these fields of each node, schema: {type: string}, example: "node,phi"}
      responses:
        "200":
          description: The page. The last one has no cursor
          content:
            application/json:
              schema:
                type: object
                required: [nodes]
                properties:
                  nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
                  cursor: {type: integer}
        default: {$ref: "#/components/responses/Error"}
  /node:
    get:
      operationId: node
      summary: One node, with its policies, last verdicts, last arrivals, and the fit of its model
      parameters:
        - {name: node, in: query, required: true, schema: {$ref: "#/components/schemas/NodeName"}}
      responses:
        "200": {description: The node, content: {application/json: {schema: {$ref: "#/components/schemas/NodeDetail"}}}}
        default: {$ref: "#/components/responses/Error"}
  /incidents:
    get:
      operationId: incidents
      summary: The open incidents, and the last 200 that ended
      description: With `limit` or `cursor`, the ended ones come from the history, a page at a time, the last page first.
      parameters:
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: Both lists begin with the oldest
          content:
            application/json:
              schema:
                type: object
                required: [open, closed]
                properties:
                  open: {type: array, items: {$ref: "#/components/schemas/Incident"}}
                  closed: {type: array, items: {$ref: "#/components/schemas/Incident"}}
                  next: {type: integer, description: The cursor for those that ended earlier}
                  dropped:
                    type: array
                    description: The nodes that are down, and that the detector no longer watches
                    items:
                      type: object
                      required: [group, node, labels, since]
                      properties:
                        group: {type: string}
                        node: {type: string}
                        labels: {$ref: "#/components/schemas/Labels"}
                        since: {$ref: "#/components/schemas/Time"}
                        paused_until: {$ref: "#/components/schemas/Time"}
        default: {$ref: "#/components/responses/Error"}
  /availability:
    get:
      operationId: availability
      summary: How long the selected nodes were trusted and suspected, in all, by group, and each
      description: docs/reference/http.md has the definition. Send at most two of `from`, `to`, and `seconds`. By default, the range is the day that ends now.
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/pattern"
        - $ref: "#/components/parameters/label"
        - {name: level, in: query, description: By default that of incidents, schema: {type: string}}
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: to, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: seconds, in: query, description: The length of the range, schema: {type: integer, minimum: 1}}
        - {name: buckets, in: query, description: Equal parts of each bar, schema: {type: integer, minimum: 0, maximum: 200, default: 0}}
        - {name: outages, in: query, description: Last outages of each node, schema: {type: integer, minimum: 0, maximum: 100, default: 0}}
        - name: limit
          in: query
          description: Maximum number of `nodes`. An answer has at most 500, with 50,000 buckets and 10,000 outages in all
          schema: {type: integer, default: 100}
      responses:
        "200":
          description: The figures
          content:
            application/json:
              schema:
                type: object
                required: [from, to, level, known_since, memory_only, bucket_seconds, count, total, groups, nodes]
                properties:
                  from: {$ref: "#/components/schemas/Time"}
                  to: {$ref: "#/components/schemas/Time"}
                  level: {type: string}
                  known_since: {$ref: "#/components/schemas/Time", description: Earlier time is in no figure}
                  memory_only: {type: boolean, description: Whether the detector has no state store. It then knows only its present run}
                  bucket_seconds: {type: [number, "null"]}
                  count: {type: integer, description: Number of selected nodes that were watched in the range}
                  total: {$ref: "#/components/schemas/Availability"}
                  groups: {type: array, maxItems: 100, description: "Those with the most suspected time, by name", items: {$ref: "#/components/schemas/Availability"}}
                  nodes: {type: array, maxItems: 500, description: The most suspected time first, items: {$ref: "#/components/schemas/Availability"}}
        default: {$ref: "#/components/responses/Error"}
  /groups:
    get:
      operationId: groups
      summary: One page of at most 1,000 groups, by name
      parameters:
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: The page. The last one has no cursor
          content:
            application/json:
              schema:
                type: object
                required: [groups]
                properties:
                  cursor: {type: integer}
                  groups:
                    type: array
                    items: {type: object, required: [name, states], properties: {name: {type: string}, states: {$ref: "#/components/schemas/Counts"}}}
        default: {$ref: "#/components/responses/Error"}
  /events:
    get:
      operationId: events
      summary: A snapshot, and then each event, as server-sent events
      description: The filters are those of `phi watch`. docs/reference/http.md describes the types of messages. With view=members, the data of each message is a MemberLine.
      parameters:
        - {name: Last-Event-ID, in: header, description: Continue after this event, schema: {type: string}, example: 1797802240716-22}
        - {name: level, in: query, schema: {$ref: "#/components/schemas/Texts"}}
        - {name: group, in: query, schema: {$ref: "#/components/schemas/Texts"}}
        - {name: node, in: query, description: Patterns, schema: {$ref: "#/components/schemas/Texts"}}
        - $ref: "#/components/parameters/label"
        - {name: kind, in: query, schema: {type: array, items: {enum: [transition, notice, hold, tune, incident]}}}
        - {name: from_state, in: query, schema: {type: array, items: {$ref: "#/components/schemas/Verdict"}}}
        - {name: to, in: query, schema: {type: array, items: {$ref: "#/components/schemas/Verdict"}}}
        - {name: tail, in: query, description: Begin this many events back instead of with a snapshot, schema: {type: integer, minimum: 0}}
        - {name: view, in: query, description: "Also send the overview, or that and a cell for each node; or send only the changes of members", schema: {enum: [overview, fleet, members]}}
        - {name: keep, in: query, description: "With view=members: also send what you need to keep your members from one connection to the next", schema: {type: boolean, default: false}}
        - {name: scope, in: query, description: Whose verdicts a detector of a cluster sends, schema: {enum: [local, cluster], default: local}}
        - {name: follow, in: query, description: Also send this node with its charts, schema: {$ref: "#/components/schemas/NodeName"}}
      responses:
        "200": {description: A stream without end, content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /log:
    get:
      operationId: log
      summary: At most 1,000 events since a sequence
      parameters:
        - {name: since, in: query, description: Only later events, schema: {type: integer, minimum: 0, default: 0}}
        - {name: epoch, in: query, description: The log that `since` refers to, schema: {type: integer, minimum: 0}}
        - {name: prefix, in: query, description: Of their topics, schema: {type: string}, example: e1/suspect/}
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: If there are `more`, ask again since `through`
          content:
            application/json:
              schema:
                type: object
                required: [epoch, through, more, events]
                properties:
                  epoch: {type: integer}
                  through: {type: integer}
                  more: {type: boolean}
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        default: {$ref: "#/components/responses/Error"}
  /history:
    get:
      operationId: history
      summary: One page of the events between two times, also of those that left the log
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: to, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: level, in: query, schema: {type: string}}
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/pattern"
        - $ref: "#/components/parameters/cursor"
      responses:
        "200":
          description: A page may be empty. Ask again with the parameters in `next` until that is null
          content:
            application/json:
              schema:
                type: object
                required: [entries, next, memory_only]
                properties:
                  memory_only: {type: boolean, description: Whether the detector has no state store}
                  next: {type: [object, "null"], properties: {from: {$ref: "#/components/schemas/Time"}, cursor: {type: integer}}}
                  entries:
                    type: array
                    items:
                      type: object
                      properties:
                        event: {$ref: "#/components/schemas/Event"}
                        first_heartbeats: {type: object, properties: {at: {$ref: "#/components/schemas/Time"}, group: {type: string}, count: {type: integer}}}
        default: {$ref: "#/components/responses/Error"}
  /policies:
    get:
      operationId: policies
      summary: The effective policies of all nodes or of one, with those that were tuned
      parameters:
        - {name: node, in: query, schema: {$ref: "#/components/schemas/NodeName"}}
      responses:
        "200":
          description: The policies
          content:
            application/json:
              schema:
                type: object
                required: [levels, overrides]
                properties:
                  levels: {type: array, items: {$ref: "#/components/schemas/Level"}}
                  overrides: {type: array, items: {$ref: "#/components/schemas/Override"}}
        default: {$ref: "#/components/responses/Error"}
  /configuration:
    get:
      operationId: configuration
      summary: The effective configuration, with the origin of each value
      responses:
        "200":
          description: As it was read last
          content:
            application/json:
              schema:
                type: object
                required: [yaml, pending]
                properties:
                  yaml: {type: string}
                  pending: {$ref: "#/components/schemas/Texts", description: Its changes that need a restart}
        default: {$ref: "#/components/responses/Error"}
  /suggest:
    get:
      operationId: suggest
      summary: Settings for nodes that were often suspected and came back by themselves
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/pattern"
        - $ref: "#/components/parameters/label"
      responses:
        "200":
          description: At most 100 suggestions, from at most seven days
          content:
            application/json:
              schema:
                type: object
                required: [seconds, suggestions, notes]
                properties:
                  seconds: {type: number}
                  notes: {$ref: "#/components/schemas/Texts"}
                  suggestions:
                    type: array
                    items:
                      type: object
                      required: [setting, command, effect, sentences]
                      properties:
                        group: {type: string}
                        node: {$ref: "#/components/schemas/NodeName"}
                        setting: {$ref: "#/components/schemas/Policy"}
                        command: {type: string}
                        effect: {$ref: "#/components/schemas/TuningEffect"}
                        sentences: {$ref: "#/components/schemas/Texts"}
        default: {$ref: "#/components/responses/Error"}
  /what-if:
    post:
      operationId: whatIf
      summary: What another policy would have changed
      description: It changes nothing. While one runs, others get 429.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [policy]
              properties:
                policy: {$ref: "#/components/schemas/Policy"}
                level: {type: string}
                group: {type: string}
                node: {$ref: "#/components/schemas/NodeName"}
                nodes: {type: string}
                labels: {$ref: "#/components/schemas/Texts"}
            example: {policy: mistakes=1/7d}
      responses:
        "200":
          description: The present policy, and the proposed one
          content:
            application/json:
              schema:
                type: object
                required: [level, before, after, seconds, nodes]
                properties:
                  summary: {type: string}
                  effect: {$ref: "#/components/schemas/TuningEffect"}
                  level: {type: string}
                  before: {$ref: "#/components/schemas/Outcome"}
                  after: {$ref: "#/components/schemas/Outcome"}
                  allows: {$ref: "#/components/schemas/Timeouts"}
                  after_day: {$ref: "#/components/schemas/Timeouts"}
                  outlook: {type: string, description: The timeouts now and after a day in words}
                  closing_mistakes: {type: integer}
                  jobs: {type: integer, description: Number of selected jobs that follow their own rule}
                  job: {type: string, description: "That rule in words, if one job was selected"}
                  seconds: {type: number}
                  nodes: {type: integer}
        default: {$ref: "#/components/responses/Error"}
  /tune:
    post:
      operationId: tune
      summary: Set or unset the policy of a level, for a node, a group, or all nodes
      security: [{token: [tune]}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [level]
              properties:
                level: {type: string}
                policy: {$ref: "#/components/schemas/Policy"}
                unset: {type: boolean}
                group: {type: string}
                node: {$ref: "#/components/schemas/NodeName"}
            example: {level: suspect, policy: mistakes=1/7d, group: edge}
      responses:
        "200": {description: The effective policy, content: {application/json: {schema: {$ref: "#/components/schemas/Override"}}}}
        default: {$ref: "#/components/responses/Error"}
  /pause:
    post:
      operationId: pause
      summary: Announce a planned absence
      security: [{token: [pause]}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf: [{$ref: "#/components/schemas/Target"}]
              type: object
              required: [seconds]
              properties:
                seconds: {type: number, exclusiveMinimum: 0, maximum: 31622400}
                until_heard: {type: boolean, description: End with the third heartbeat after the node's next start}
                reason: {type: string, maxLength: 200}
            example: {node: edge/edge-1, seconds: 600}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /pause-alerts:
    post:
      operationId: pause-alerts
      summary: Pause only the alerts of nodes, which are suspected as usual
      security: [{token: [pause]}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf: [{$ref: "#/components/schemas/Target"}]
              type: object
              required: [seconds]
              properties:
                seconds: {type: number, exclusiveMinimum: 0, maximum: 31622400}
                reason: {type: string, maxLength: 200}
            example: {node: edge/edge-1, seconds: 600}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /resume:
    post:
      operationId: resume
      summary: End a planned absence
      security: [{token: [pause]}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Target"}, example: {node: edge/edge-1}}}}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /forget:
    post:
      operationId: forget
      summary: Stop watching nodes that will not come back
      security: [{token: [forget]}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Target"}, example: {node: edge/edge-2}}}}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /heartbeat/{group}/{node}:
    servers: [{url: /}]
    parameters:
      - {name: group, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: shop}
      - {name: node, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: web-1}
      - {$ref: "#/components/parameters/interval"}
      - {$ref: "#/components/parameters/life"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getHeartbeat
      summary: A heartbeat of a service. docs/reference/http.md has the rules
      responses: {"200": {$ref: "#/components/responses/Heard"}, default: {$ref: "#/components/responses/Error"}}
    post:
      operationId: postHeartbeat
      summary: A heartbeat of a service. docs/reference/http.md has the rules
      responses: {"200": {$ref: "#/components/responses/Heard"}, default: {$ref: "#/components/responses/Error"}}
  /heartbeat/{group}/{node}/{suffix}:
    servers: [{url: /}]
    parameters:
      - {name: group, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: shop}
      - {name: node, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: web-1}
      - {name: suffix, in: path, required: true, schema: {enum: [leave, fail]}, example: leave}
      - {$ref: "#/components/parameters/interval"}
      - {$ref: "#/components/parameters/life"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getHeartbeatWithSuffix
      summary: A goodbye, or a failure report
      responses: {"200": {$ref: "#/components/responses/Heard"}, default: {$ref: "#/components/responses/Error"}}
    post:
      operationId: postHeartbeatWithSuffix
      summary: A goodbye, or a failure report
      requestBody: {description: The reason of a failure, content: {text/plain: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/Heard"}, default: {$ref: "#/components/responses/Error"}}
  /beat/{group}/{node}:
    servers: [{url: /}]
    parameters:
      - {name: group, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: jobs}
      - {name: node, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: backup}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getBeat
      summary: A heartbeat of a job. docs/reference/pings.md has the rules
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/Error"}}
    post:
      operationId: postBeat
      summary: A heartbeat of a job. docs/reference/pings.md has the rules
      requestBody: {$ref: "#/components/requestBodies/Output"}
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/Error"}}
  /beat/{group}/{node}/{suffix}:
    servers: [{url: /}]
    parameters:
      - {name: group, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: jobs}
      - {name: node, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}, example: backup}
      - {$ref: "#/components/parameters/suffix"}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getBeatWithSuffix
      summary: The start, success, or failure of a run, or a goodbye
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/Error"}}
    post:
      operationId: postBeatWithSuffix
      summary: The start, success, or failure of a run, or a goodbye
      requestBody: {$ref: "#/components/requestBodies/Output"}
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/Error"}}
  /ping/{secret}:
    servers: [{url: /}]
    parameters:
      - {$ref: "#/components/parameters/secret"}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getPing
      summary: A heartbeat in the form of Healthchecks, with the secret of a node
      security: [{}]
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
    post:
      operationId: postPing
      summary: A heartbeat in the form of Healthchecks, with the secret of a node
      security: [{}]
      requestBody: {$ref: "#/components/requestBodies/Output"}
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
  /ping/{secret}/{slug}:
    servers: [{url: /}]
    parameters:
      - {$ref: "#/components/parameters/secret"}
      - {name: slug, in: path, required: true, description: "The node, if the secret stands for a group; otherwise a suffix", schema: {type: string, pattern: "^[a-z0-9_-]+$"}}
      - {$ref: "#/components/parameters/create"}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getPingWithSlug
      summary: The same with a slug or a suffix
      security: [{}]
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
    post:
      operationId: postPingWithSlug
      summary: The same with a slug or a suffix
      security: [{}]
      requestBody: {$ref: "#/components/requestBodies/Output"}
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
  /ping/{secret}/{slug}/{suffix}:
    servers: [{url: /}]
    parameters:
      - {$ref: "#/components/parameters/secret"}
      - {name: slug, in: path, required: true, description: "The node, if the secret stands for a group; otherwise a suffix", schema: {type: string, pattern: "^[a-z0-9_-]+$"}}
      - {$ref: "#/components/parameters/suffix"}
      - {$ref: "#/components/parameters/create"}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getPingWithSlugAndSuffix
      summary: The same with both
      security: [{}]
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
    post:
      operationId: postPingWithSlugAndSuffix
      summary: The same with both
      security: [{}]
      requestBody: {$ref: "#/components/requestBodies/Output"}
      responses: {2XX: {$ref: "#/components/responses/Pinged"}, default: {$ref: "#/components/responses/PingRefused"}}
  /api/push/{secret}:
    servers: [{url: /}]
    parameters:
      - {$ref: "#/components/parameters/secret"}
      - {name: status, in: query, description: Any other value than `up` is a failure, schema: {type: string, default: up}}
      - {name: msg, in: query, description: The reason of a failure, schema: {type: string}}
      - {$ref: "#/components/parameters/every"}
      - {$ref: "#/components/parameters/schedule"}
      - {$ref: "#/components/parameters/tz"}
      - {$ref: "#/components/parameters/grace"}
      - {$ref: "#/components/parameters/maxDuration"}
      - {$ref: "#/components/parameters/newLabel"}
    get:
      operationId: getPush
      summary: A heartbeat or a failure in the form of Uptime Kuma
      security: [{}]
      responses: {2XX: {$ref: "#/components/responses/Pushed"}, default: {$ref: "#/components/responses/Pushed"}}
    post:
      operationId: postPush
      summary: A heartbeat or a failure in the form of Uptime Kuma
      security: [{}]
      responses: {2XX: {$ref: "#/components/responses/Pushed"}, default: {$ref: "#/components/responses/Pushed"}}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: From `phi invite --http` or `phi keygen --token`}
  parameters:
    group: {name: group, in: query, schema: {type: string}}
    pattern: {name: node, in: query, description: A pattern of names, schema: {type: string}, example: "edge/*"}
    label: {name: label, in: query, description: "`zone=eu-1`, or `zone` with any value", schema: {$ref: "#/components/schemas/Texts"}}
    cursor: {name: cursor, in: query, description: From the page before, schema: {type: integer}}
    limit: {name: limit, in: query, description: Maximum number of items, schema: {type: integer}}
    secret: {name: secret, in: path, required: true, description: From `phi keygen --ping`, schema: {type: string}, example: 728b3763-ea80-4113-9fc0-f49b3adf226a}
    suffix: {name: suffix, in: path, required: true, schema: {type: string, pattern: "^(start|log|fail|leave|[0-9]{1,3})$"}, example: fail}
    every: {name: every, in: query, description: The job's interval, schema: {type: string}, example: 1d}
    interval: {name: every, in: query, description: The time between heartbeats, schema: {type: string}, example: 1s}
    life: {name: life, in: query, description: Any text that differs at each start of the program, schema: {type: string}, example: 1767225600-4711}
    schedule: {name: schedule, in: query, description: The job's cron expression, schema: {type: string}, example: "0 3 * * *"}
    tz: {name: tz, in: query, description: The time zone of the schedule, schema: {type: string}, example: Europe/Berlin}
    grace: {name: grace, in: query, description: How long after its due time a run may end, schema: {type: string}, example: 1h}
    maxDuration: {name: max_duration, in: query, description: How long a run may take after its start, schema: {type: string}, example: 2h}
    newLabel: {name: label, in: query, description: "`team=storage`", schema: {$ref: "#/components/schemas/Texts"}}
    create: {name: create, in: query, description: "With 1, a new node gets status 201", schema: {type: string}}
  requestBodies:
    Output: {description: Any text. Its end is kept with the run, and a failure quotes it, content: {text/plain: {schema: {type: string}}}}
  responses:
    Heard: {description: The heartbeat was passed to the detector, content: {text/plain: {schema: {type: string}}}}
    Pinged: {description: The detector has the ping, content: {text/plain: {schema: {type: string}}}}
    PingRefused: {description: "400: invalid. 404: unknown secret. 421: another shard. 429, 503: try again", content: {text/plain: {schema: {type: string}}}}
    Pushed:
      description: "200: the detector has the ping. 404: unknown secret, or invalid. 421: another shard. 429, 503: try again"
      content:
        application/json:
          schema: {type: object, required: [ok], properties: {ok: {type: boolean}, msg: {type: string}}}
    Error:
      description: |
        400: invalid. 401: no valid token. 403: no right, or from another site. 404: no such node. 409: not possible now.
        410: the events are gone. 421: another shard. 429: busy. 503: the detector is starting or stalled.
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties:
              error: {type: object, required: [code, message], properties: {code: {type: string}, message: {type: string}}}
    Changed:
      description: The node, or the number of selected nodes that changed
      content:
        application/json:
          schema:
            type: object
            properties:
              node: {$ref: "#/components/schemas/NodeName"}
              nodes: {type: integer}
              until: {$ref: "#/components/schemas/Time"}
              was_paused: {type: boolean}
              persisted: {type: boolean, description: Present and false while the state store does not work}
  schemas:
    MemberLine:
      type: object
      required: [kind]
      properties:
        kind: {type: string, description: "joined, updated, lost, stale, or live. With keep=true, also beacon"}
        member:
          type: object
          required: [group, node, life, incarnation, labels]
          properties:
            group: {type: string}
            node: {type: string}
            life: {type: integer}
            incarnation: {type: integer}
            labels: {type: object, additionalProperties: {type: string}}
        reason: {type: string, description: "Why the member is lost, or the view is stale"}
        listening_seconds: {type: number, description: "In live and beacon: for how long the detector has been able to hear nodes since its start"}
        epoch: {type: integer, description: "With keep=true, in joined, updated, and beacon: the event log. A detector that has lost its state has another one"}
        keep_seconds: {type: number, description: "With keep=true, in joined and updated: in another epoch, keep the member until listening_seconds reaches this value"}
    PolicyCosts:
      type: object
      required: [suspicions]
      properties:
        suspicions: {type: integer}
        alerts: {type: integer, description: The suspicions that lasted long enough to alert}
        timeout_seconds: {type: number, description: That of the median node}
    TuningEffect:
      type: object
      required: [before, after, seconds, estimate]
      properties:
        before: {$ref: "#/components/schemas/PolicyCosts"}
        after: {$ref: "#/components/schemas/PolicyCosts"}
        seconds: {type: number}
        estimate: {type: boolean}
    Name: {type: string, minLength: 1, maxLength: 64, pattern: "^[^/]+$"}
    Time: {type: string, format: date-time}
    Texts: {type: array, items: {type: string}}
    Counts: {type: object, additionalProperties: {type: integer}}
    Labels: {type: object, additionalProperties: {type: string}}
    NodeName: {type: string, description: Group and name, examples: [edge/edge-1]}
    Policy: {type: string, examples: ["mistakes=1/7d,within=5s"]}
    State: {enum: [left, paused, suspected, held, learning, new, trusted]}
    Verdict: {enum: [new, learning, trusted, suspected, left, forgotten]}
    Kind: {enum: [transition, notice, hold, tune]}
    Carrier:
      type: object
      required: [kind, name]
      properties:
        kind: {enum: [relay-or-prober, gossip-agent]}
        name: {type: string, examples: [at 10.0.0.5]}
    Target:
      type: object
      description: Either `node`, or a selection by the other fields
      properties:
        node: {$ref: "#/components/schemas/NodeName"}
        nodes: {type: string, description: A pattern of names}
        group: {type: string}
        labels: {$ref: "#/components/schemas/Texts"}
    Status:
      type: object
      description: docs/reference/protocol.md describes all fields
      required: [epoch, sequence, uptime_seconds, levels, nodes, heartbeats, malformed, endpoints]
      properties:
        epoch: {type: integer}
        sequence: {type: integer}
        uptime_seconds: {type: number}
        nodes: {type: integer}
        levels: {type: array, items: {$ref: "#/components/schemas/Level"}}
        heartbeats: {$ref: "#/components/schemas/Counts"}
        malformed: {$ref: "#/components/schemas/Counts"}
        holds: {$ref: "#/components/schemas/Texts"}
        silent_carriers: {type: array, items: {$ref: "#/components/schemas/Carrier"}}
        alert_pauses:
          type: array
          description: The pauses of alerts. Absent if there is none
          items:
            type: object
            required: [until, seconds_left, reason]
            properties:
              node: {type: string}
              selection: {type: object}
              resumed: {type: array, items: {type: string}}
              until: {$ref: "#/components/schemas/Time"}
              seconds_left: {type: number}
              reason: {type: string}
        endpoints: {type: object, additionalProperties: {$ref: "#/components/schemas/Texts"}}
        limits: {type: array, items: {type: object, required: [name, refused, refusing]}}
        open_incidents: {type: integer}
        advice: {type: array, items: {type: string}}
        problems:
          type: array
          description: What is wrong at present
          items: {type: object, required: [kind, text], properties: {kind: {type: string}, text: {type: string}, node: {type: string}}}
        alert_scope: {type: string, description: The name of this detector in the keys of its alerts}
        receivers: {type: array, items: {type: object, required: [name, kind, pending, sent, failed, dropped]}}
    Incident:
      type: object
      description: docs/reference/events.md describes all fields
      required: [id, kind, subject, summary, began, ended, end_reason, count, nodes, silenced, revision]
      properties:
        id: {type: string}
        kind: {enum: [node, domain, group, unstable, blind]}
        subject: {type: string, examples: [db/db-1, rack=2]}
        summary: {type: string}
        cause: {type: [string, "null"], description: "At the end, the summary of the version that had the most nodes"}
        pause:
          type: [object, "null"]
          description: While it is silenced, the pause that ends first
          properties: {until: {$ref: "#/components/schemas/Time"}, reason: {type: string}}
        began: {$ref: "#/components/schemas/Time"}
        ended: {type: [string, "null"], format: date-time}
        end_reason: {enum: [recovered, left, forgotten, merged, reconfigured, null]}
        runs: {type: array, items: {type: string}, description: What went wrong with each of its jobs and with each node that reported a failure}
        host: {type: string, description: One sentence that says whether the machines of its nodes still answer}
        outputs: {type: array, items: {type: string}, description: What its failed jobs have printed}
        receivers:
          type: array
          description: The receivers that select it. Only in an open incident, and only if the detector has receivers
          items: {type: object, required: [name, state], properties: {name: {type: string}, state: {enum: [delivered, waiting, failing]}}}
        unselected: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/NodeName"}, description: Its nodes that no receiver selects}
        count: {type: integer}
        nodes: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/NodeName"}}
        silenced: {type: boolean}
        revision: {type: integer}
        group: {type: [string, "null"]}
        node: {type: [string, "null"]}
        labels: {$ref: "#/components/schemas/Labels"}
        groups: {$ref: "#/components/schemas/Texts"}
        label_values: {type: object, additionalProperties: {$ref: "#/components/schemas/Texts"}}
    Seconds: {type: number, minimum: 0}
    Buckets: {type: array, maxItems: 200, items: {$ref: "#/components/schemas/Seconds"}}
    Availability:
      type: object
      description: The times of several nodes add up. Time in which a node was not watched is in none
      required: [availability, outages, longest_outage_seconds, trusted_seconds, suspected_seconds, paused_seconds, left_seconds, unknown_seconds, bar]
      properties:
        group: {type: string}
        node: {type: string}
        count: {type: integer, description: Number of nodes in a group}
        availability: {type: [number, "null"], minimum: 0, maximum: 1, description: trusted / (trusted + suspected)}
        outages: {type: integer}
        longest_outage_seconds: {$ref: "#/components/schemas/Seconds", description: Its part of `suspected_seconds`}
        trusted_seconds: {$ref: "#/components/schemas/Seconds"}
        suspected_seconds: {$ref: "#/components/schemas/Seconds"}
        paused_seconds: {$ref: "#/components/schemas/Seconds"}
        left_seconds: {$ref: "#/components/schemas/Seconds"}
        unknown_seconds: {$ref: "#/components/schemas/Seconds"}
        bar:
          type: [object, "null"]
          description: The same five times, for each bucket
          required: [trusted_seconds, suspected_seconds, paused_seconds, left_seconds, unknown_seconds]
          additionalProperties: {$ref: "#/components/schemas/Buckets"}
        last_outages:
          type: array
          description: Of a node, the newest first. Each is whole, also if it reaches beyond the range
          items:
            type: object
            required: [began, ended, seconds]
            properties: {began: {$ref: "#/components/schemas/Time"}, ended: {type: [string, "null"], format: date-time}, seconds: {type: number}}
    Overview:
      type: object
      required: [at, epoch, sequence, summary, warnings, states, mistakes, budget_per_day, selected, problems, nodes]
      properties:
        at: {$ref: "#/components/schemas/Time"}
        epoch: {type: integer}
        sequence: {type: integer, description: Of the last event}
        summary: {type: string}
        receivers: {type: array, description: As in the status, items: {type: object, required: [name, kind, pending, sent, failed, dropped]}}
        headline:
          type: object
          description: The answer to "is something wrong?"
          properties: {severity: {enum: [ok, waiting, warning, outage]}, text: {type: string}}
        incidents:
          type: object
          description: The number of open incidents, and the 20 with the most nodes
          properties: {count: {type: integer}, worst: {type: array, items: {$ref: "#/components/schemas/Incident"}}}
        warnings: {$ref: "#/components/schemas/Texts", description: What is wrong or delays verdicts at present}
        states: {$ref: "#/components/schemas/Counts"}
        mistakes:
          type: object
          description: False suspicions and outages of the first level in the last `seconds`. `count` has neither outages nor false suspicions after a closed connection
          properties: {count: {type: integer}, after_closing: {type: integer}, outages: {type: integer}, seconds: {type: number}}
        budget_per_day: {type: number, description: The sum of the stated budgets of the first level}
        selected: {type: integer, description: Number of nodes that match the filters}
        problems: {type: integer, description: Those among them that need attention}
        nodes:
          type: array
          items:
            type: object
            required: [group, node, state, loss, gaps_seconds]
            properties:
              failure: {type: string, description: What a suspected node or its prober said about the failure}
              down: {type: boolean, description: Present if an incident says that it is down}
              group: {type: string}
              node: {type: string}
              state: {$ref: "#/components/schemas/State"}
              since: {$ref: "#/components/schemas/Time"}
              reason: {type: string, description: Why it needs attention}
              share: {type: number, description: Silence divided by the timeout of the first level}
              phi: {type: number}
              silence_seconds: {type: number}
              seconds_left: {type: number, description: Until the first level suspects it}
              expected_seconds: {type: number}
              effective_phi: {type: number, description: The threshold of the first level}
              jitter_seconds: {type: number, description: Median deviation of the last gaps from the expected ones}
              loss: {type: number, minimum: 0, maximum: 1, description: Share of its heartbeats since it started}
              gaps_seconds: {type: array, maxItems: 16, items: {type: number}, description: "Approximate, the oldest first"}
    Node:
      type: object
      description: docs/reference/protocol.md describes the fields
      properties:
        group: {type: string}
        node: {type: string}
        key: {type: string}
        state: {$ref: "#/components/schemas/State"}
        since: {$ref: "#/components/schemas/Time"}
        cause: {type: string}
        late: {type: boolean}
        incarnation: {type: integer}
        life: {type: integer}
        restarts: {type: integer}
        sequence: {type: integer}
        phi: {type: number}
        silence_seconds: {type: number}
        silence_is_minimum: {type: boolean}
        expected_seconds: {type: number}
        missing: {type: integer}
        lost: {type: integer}
        discarded: {type: integer}
        samples: {type: integer}
        labels: {$ref: "#/components/schemas/Labels"}
        job: {type: string, description: The rule of a job in words}
        runs:
          type: object
          description: The last and the next run of a job
          properties:
            result: {type: string, enum: [succeeded, failed, unknown]}
            ended: {type: string}
            started: {type: string}
            due: {type: string}
        pause: {type: object, properties: {reason: {type: string}, seconds_left: {type: number}}}
        alert_pause: {type: object, properties: {reason: {type: string}, seconds_left: {type: number}}}
        levels: {type: object, additionalProperties: {$ref: "#/components/schemas/Level"}}
    Level:
      type: object
      properties:
        name: {type: string}
        policy: {$ref: "#/components/schemas/Policy"}
        origin: {type: string}
        state: {$ref: "#/components/schemas/State"}
        verdict: {$ref: "#/components/schemas/Verdict"}
        since: {$ref: "#/components/schemas/Time"}
        threshold_seconds: {type: number, description: The timeout}
        effective_phi: {type: number, description: The φ that a silence reaches when the timeout expires}
        seconds_left: {type: number}
        budget_in_force: {type: string}
        budget_schedule: {type: string}
        timeout_reason: {type: string}
        decided_by: {type: string, description: 'What decides the timeout, such as threshold, minimum, or maximum'}
        allows: {$ref: "#/components/schemas/Timeouts"}
    Override:
      type: object
      required: [level, policy, origin]
      properties:
        level: {type: string}
        policy: {$ref: "#/components/schemas/Policy"}
        origin: {type: string}
        group: {type: string}
        node: {$ref: "#/components/schemas/NodeName"}
        warning: {type: string}
        jobs: {type: integer, description: Number of jobs that keep their own rule}
        before: {$ref: "#/components/schemas/Timeouts"}
        undo: {type: string, description: The command that restores the former policy}
        allows: {$ref: "#/components/schemas/Timeouts"}
    Timeouts:
      type: object
      required: [nodes]
      properties: {nodes: {type: integer}, min_seconds: {type: number}, median_seconds: {type: number}, max_seconds: {type: number}}
    NodeDetail:
      type: object
      required: [at, node, model, levels, sentences, verdicts, has_earlier_arrivals, arrivals, histogram, calibration]
      properties:
        at: {$ref: "#/components/schemas/Time"}
        node: {$ref: "#/components/schemas/Node"}
        model: {type: string, description: The algorithm with its parameters}
        levels: {type: array, items: {$ref: "#/components/schemas/Level"}}
        sentences: {$ref: "#/components/schemas/Texts"}
        learned: {$ref: "#/components/schemas/Texts"}
        curve: {type: array, items: {type: object, properties: {silence_seconds: {type: number}, phi: {type: number}}}}
        address: {type: string, description: 'From where the node, its relay, or its prober was last heard'}
        host:
          type: object
          description: Whether the machine of the silent node, or of its relay or prober, still answers
          required: [answers, explanation]
          properties: {answers: {type: boolean}, explanation: {type: string}}
        target: {type: string, description: What its prober checks}
        probes:
          type: object
          description: How the recent probes of the node have ended
          properties: {count: {type: integer}, failed: {type: integer}, last_error: {type: string}}
        elsewhere: {type: boolean, description: The detector knows the node only from its cluster}
        verdicts: {type: array, items: {$ref: "#/components/schemas/Event"}}
        failure: {type: string, description: Why the last probe or run failed}
        job: {$ref: "#/components/schemas/Job"}
        alert:
          type: object
          description: When an alert would come. Absent if the node is down, paused, or gone
          required: [wait_seconds, reason, explanation]
          properties:
            wait_seconds: {type: number, description: From the suspicion to the alert}
            reason: {enum: [default, stated, stalls]}
            seconds_left: {type: number, description: Only while the node is suspected}
            last_stall: {$ref: "#/components/schemas/Time"}
            explanation: {type: string}
        down: {type: boolean, description: Whether an incident says that the node is down}
        has_earlier_arrivals:
          type: boolean
          description: False above 20,000 nodes. Arrivals are then kept from a request until 20 s after the last one
        arrivals:
          type: array
          maxItems: 200
          items:
            type: object
            required: [at, gap_seconds, lost, mistake]
            properties:
              at: {$ref: "#/components/schemas/Time"}
              gap_seconds: {type: number}
              lost: {type: integer}
              phi: {type: number}
              threshold_seconds: {type: number}
              mistake: {type: boolean, description: Whether it ended a false suspicion of the first level}
              outage: {type: boolean, description: Whether it ended an outage}
        histogram:
          type: array
          description: Of up to 1,200 gaps, with the numbers that the model expects. The last bin includes all longer gaps
          items:
            type: object
            properties: {from_seconds: {type: number}, to_seconds: {type: number}, observed: {type: integer}, expected: {type: [number, "null"]}}
        calibration:
          type: array
          description: Numbers of those gaps that ended above a φ
          items: {type: object, properties: {phi: {type: number}, expected: {type: number}, observed: {type: number}}}
    Job:
      type: object
      description: docs/reference/protocol.md describes the fields
      required: [rule, parameters, runs]
      properties:
        rule: {type: string}
        schedule: {type: string}
        timezone: {type: string}
        interval_seconds: {type: number}
        due: {$ref: "#/components/schemas/Time"}
        margin_seconds: {type: number}
        started: {$ref: "#/components/schemas/Time"}
        max_duration_seconds: {type: number}
        parameters: {$ref: "#/components/schemas/Labels"}
        advice: {type: string}
        unknown_run: {type: string, format: date-time}
        remarks: {type: array, items: {type: string}}
        runs:
          type: array
          maxItems: 20
          items:
            type: object
            required: [at, status, pings]
            properties:
              at: {$ref: "#/components/schemas/Time"}
              status: {enum: [succeeded, failed, unfinished]}
              duration_seconds: {type: number}
              reason: {type: string}
              output: {type: string}
              pings: {type: integer}
    Outcome:
      type: object
      required: [policy, mistakes, heartbeats]
      properties:
        policy: {$ref: "#/components/schemas/Policy"}
        mistakes: {type: integer}
        outages: {type: integer}
        most_mistakes:
          type: array
          maxItems: 5
          description: The nodes with the most false suspicions, in descending order
          items: {type: object, properties: {node: {type: string}, mistakes: {type: integer}}}
        heartbeats: {type: integer}
        mean_detection_seconds: {type: number}
        median_detection_seconds: {type: number}
        p90_detection_seconds: {type: number}
        p99_detection_seconds: {type: number}
    Event:
      type: object
      description: docs/reference/events.md describes all fields
      required: [at, epoch, sequence, prev, kind, group, node, labels, explanation]
      properties:
        at: {$ref: "#/components/schemas/Time"}
        epoch: {type: integer}
        sequence: {type: integer}
        prev: {type: integer}
        kind: {$ref: "#/components/schemas/Kind"}
        group: {type: [string, "null"]}
        node: {type: [string, "null"]}
        labels: {$ref: "#/components/schemas/Labels"}
        explanation: {type: string}
        level: {type: string}
        from: {$ref: "#/components/schemas/Verdict"}
        to: {$ref: "#/components/schemas/Verdict"}
        cause: {type: [string, "null"]}
        failure: {type: string, description: Why the last probe or run failed}
        target: {type: string, description: What the prober of a suspected node checks}
        address: {type: string, description: "The address from which the node was last heard, or the host that its prober checks"}
        forwarded: {type: boolean, description: Present if the address is that of a proxy}
        job: {type: boolean, description: Present if the node sends pings}
        run: {type: object, description: The due time and the last success of a job}
        code: {type: string}
        incident: {$ref: "#/components/schemas/Incident"}
