openapi: 3.1.0
info:
  title: Phi
  version: "{version}"
  description: |
    The HTTP API of `phi detect` and `phi gossip`. Durations are in seconds, and times in UTC. A field whose value is unknown is
    absent or null. Later versions may add fields. An unknown parameter is an error.

    Reading needs a token beyond loopback, and from other users of the machine once the detector has keys. Changes need one on every address.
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
        "200":
          description: A stream without end. `x-messages` has the schema of `data` for each `event`. Those after `beacon` serve the live page, and may change
          content:
            text/event-stream:
              schema: {type: string}
              x-messages:
                message: {anyOf: [{$ref: "#/components/schemas/Event"}, {$ref: "#/components/schemas/MemberLine"}]}
                hello: {$ref: "#/components/schemas/Hello"}
                snapshot: {$ref: "#/components/schemas/Position"}
                state: {$ref: "#/components/schemas/Event"}
                live: {$ref: "#/components/schemas/Position"}
                beacon: {$ref: "#/components/schemas/Beacon"}
                overview: {$ref: "#/components/schemas/Overview"}
                node: {anyOf: [{$ref: "#/components/schemas/NodeDetail"}, {$ref: "#/components/schemas/Refusal"}]}
                names: {type: array, items: {type: array, prefixItems: [{type: integer}, {$ref: "#/components/schemas/NodeName"}, {$ref: "#/components/schemas/Labels"}]}}
                cells: {type: string}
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
                  node: {$ref: "#/components/schemas/NodeName", description: The requested node}
                  job: {type: string, description: "The rule of that node in words, if it is a job"}
                  jobs: {$ref: "#/components/schemas/Timeouts", description: Those of the jobs that follow their own rule}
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
                  warnings: {$ref: "#/components/schemas/Texts", description: What the policy does that you may not expect}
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
                own: {type: boolean, description: "The node pauses itself, and stays a member while it is silent. It needs `node`"}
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
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf: [{$ref: "#/components/schemas/Target"}]
              type: object
              properties:
                state: {type: string, description: "Only nodes in this state, or in one of several with commas"}
            example: {node: edge/edge-2}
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
      - {name: suffix, in: path, required: true, schema: {enum: [stop, leave, fail]}, example: leave}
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
    Output: {description: "Any text. Its end is kept with the run, and a failure quotes it", content: {text/plain: {schema: {type: string}}}}
  responses:
    Heard: {description: The heartbeat was passed to the detector, content: {text/plain: {schema: {type: string}}}}
    Pinged: {description: "200: the detector has the ping. 201: its node is new. 202: the ping is not persisted", content: {text/plain: {schema: {type: string}}}}
    PingRefused: {description: "400: invalid. 404: unknown secret. 421: another shard. 429, 503: try again", content: {text/plain: {schema: {type: string}}}}
    Pushed:
      description: "200: the detector has the ping. 404: unknown secret, or invalid. 421: another shard. 429, 503: try again"
      content:
        application/json:
          schema: {type: object, required: [ok], properties: {ok: {type: boolean}, msg: {type: string}, persisted: {$ref: "#/components/schemas/Persisted"}}}
    Error:
      description: |
        400: invalid. 401: no valid token. 403: no right, or from another site. 404: no such node. 409: not possible now.
        410: the events are gone. 413: the body is too large. 421: another shard. 429: busy. 503: the detector is starting or stalled.
      content:
        application/json: {schema: {$ref: "#/components/schemas/Refusal"}}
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
              expected: {type: [boolean, integer], description: "After forget: true if the configuration expects the node, or the number of such nodes"}
              removed:
                type: array
                description: After forget with a state, each node that was removed
                items: {type: object, required: [node], properties: {node: {type: string}, expected: {type: boolean}, sending: {type: boolean}}}
              sending: {type: [boolean, integer], description: "After forget: true if the node was still sending heartbeats, or the number of such nodes"}
              persisted: {$ref: "#/components/schemas/Persisted"}
  schemas:
    Refusal:
      type: object
      required: [error]
      properties:
        error: {type: object, required: [code, message], properties: {code: {type: string}, message: {type: string}}}
    Persisted: {type: boolean, description: Present and false while the state store does not work}
    Hello:
      type: object
      required: [version, tokens, rights, levels]
      properties:
        version: {type: string}
        tokens: {type: boolean, description: Whether the detector has tokens}
        rights: {$ref: "#/components/schemas/Texts", description: Those of your token}
        levels: {$ref: "#/components/schemas/Texts"}
    Position:
      type: object
      required: [epoch, sequence]
      properties:
        epoch: {type: integer}
        sequence: {type: integer}
        reason: {type: string, description: "Why you get a snapshot: new, other-epoch, gone, future, or malformed"}
    Beacon:
      type: object
      required: [at, warnings]
      properties: {at: {$ref: "#/components/schemas/Time"}, warnings: {$ref: "#/components/schemas/Texts"}}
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
    OptionalTime: {type: [string, "null"], format: date-time}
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
    Selection:
      type: object
      properties:
        group: {type: string}
        nodes: {type: string, description: A pattern of names}
        labels: {$ref: "#/components/schemas/Texts"}
    Pause:
      type: object
      properties: {reason: {type: string}, seconds_left: {type: number}}
    Receiver:
      type: object
      required: [name, kind, pending, sent, failed, dropped]
      properties:
        name: {type: string}
        kind: {type: string, examples: [webhook]}
        pending: {type: integer, description: Number of messages that wait for it}
        sent: {type: integer, description: Number of requests that it accepted since the detector started}
        failed: {type: integer, description: Number of attempts that failed}
        dropped: {type: integer, description: "Number of ended incidents that it will not learn of, because too many waited"}
        failure: {type: string, description: Why the last attempt failed. Absent while it works}
        failing_since: {$ref: "#/components/schemas/Time"}
        last_sent: {$ref: "#/components/schemas/Time"}
        selection: {$ref: "#/components/schemas/Selection", description: The nodes that it gets alerts for. Absent for all}
        lacks_link: {type: boolean, description: Present if its messages have no link that works from another machine}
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
              selection: {$ref: "#/components/schemas/Selection"}
              resumed: {type: array, items: {type: string}}
              until: {$ref: "#/components/schemas/Time"}
              seconds_left: {type: number}
              reason: {type: string}
        endpoints: {type: object, additionalProperties: {$ref: "#/components/schemas/Texts"}}
        timestamp_uncertainty_seconds: {type: number, description: How late the timestamps of arrivals may be at present}
        limits:
          type: array
          items:
            type: object
            required: [name, refused, refusing]
            properties:
              name: {type: string, description: The configuration key}
              limit: {type: integer}
              used: {type: integer}
              refused: {type: integer, description: How often it refused something since the detector started}
              refusing: {type: boolean, description: Whether it refused something within the last minute}
              unwatched: {type: string, description: Which nodes the detector cannot watch because of it. Absent if there are none}
        state_store:
          type: object
          required: [folder, events]
          properties:
            folder: {type: string}
            events: {type: integer}
            lost: {type: string, description: Why the detector no longer persists its state}
        overrides:
          type: object
          description: The numbers of groups and of nodes that have their own policies
          properties: {groups: {type: integer}, nodes: {type: integer}}
        maintenance: {type: array, description: The nodes of each maintenance window, items: {$ref: "#/components/schemas/Selection"}}
        http_failure: {type: string, description: Why the detector serves no HTTP at its default port}
        security:
          type: object
          properties:
            key: {type: string, description: The fingerprint of the detector's key}
            insecure: {type: boolean}
            refused: {$ref: "#/components/schemas/Counts", description: What it refused since it started}
            refusing: {type: boolean, description: Whether it refused something in the last ten minutes}
            problems: {$ref: "#/components/schemas/Texts", description: What is wrong with its role files}
        gossip: {$ref: "#/components/schemas/Gossip"}
        cluster: {$ref: "#/components/schemas/Cluster"}
        open_incidents: {type: integer}
        advice: {type: array, items: {type: string}}
        problems:
          type: array
          description: What is wrong at present
          items: {type: object, required: [kind, text], properties: {kind: {type: string}, text: {type: string}, node: {type: string}}}
        alert_scope: {type: string, description: The name of this detector in the keys of its alerts}
        receivers: {type: array, items: {$ref: "#/components/schemas/Receiver"}}
    Gossip:
      type: object
      description: Only from `phi gossip`
      properties:
        cluster: {type: string}
        agents: {type: integer, description: Number of other agents that it knows}
        configured_interval_seconds: {type: number}
        interval_seconds: {type: number, description: The interval in force}
        refused: {$ref: "#/components/schemas/Counts", description: Messages of other agents that it refused}
        refusing: {type: boolean, description: Whether it refused something in the last ten minutes}
        problem: {type: string, description: Why no other agent answers}
    Cluster:
      type: object
      description: Only from a detector of a cluster on etcd
      properties:
        name: {type: string}
        id: {type: string}
        detector: {type: string, description: The name of this detector}
        scope: {enum: [local, cluster], description: It is local while the detector takes no part in the verdicts of the cluster}
        problem: {type: string, description: Why it takes no part}
        detectors: {type: integer}
        members: {$ref: "#/components/schemas/Texts", description: The names of the registered detectors}
        shards: {type: integer, description: How many of the 256 shards this detector watches}
        nodes: {type: integer, description: Number of nodes in the whole cluster}
        sender: {type: string, description: The detector that sends the alerts}
        warning: {type: string, description: What the cluster works around}
        differences: {$ref: "#/components/schemas/Texts", description: A sentence for each detector with other settings or another version}
        problems: {$ref: "#/components/schemas/Texts", description: What else is wrong at any detector}
        silent_carriers: {type: array, description: Those that most detectors find silent, items: {$ref: "#/components/schemas/Carrier"}}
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
          properties:
            trusted_seconds: {$ref: "#/components/schemas/Buckets"}
            suspected_seconds: {$ref: "#/components/schemas/Buckets"}
            paused_seconds: {$ref: "#/components/schemas/Buckets"}
            left_seconds: {$ref: "#/components/schemas/Buckets"}
            unknown_seconds: {$ref: "#/components/schemas/Buckets"}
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
        receivers: {type: array, items: {$ref: "#/components/schemas/Receiver"}}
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
        pause: {$ref: "#/components/schemas/Pause"}
        alert_pause: {$ref: "#/components/schemas/Pause"}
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
        interval_seconds: {type: number, description: The interval in which the bounds of the policy are counted}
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
        after_day: {$ref: "#/components/schemas/Timeouts", description: After a further day in which the nodes stay as they are}
        source: {type: string, description: "default, file, environment, option, or tune"}
        persisted: {$ref: "#/components/schemas/Persisted"}
    Timeouts:
      type: object
      required: [nodes]
      properties:
        nodes: {type: integer}
        min_seconds: {type: number}
        median_seconds: {type: number}
        max_seconds: {type: number}
        at_minimum: {type: integer, description: Number of nodes whose timeout a minimum has raised}
        at_maximum: {type: integer, description: Number of nodes whose timeout is the maximum}
        min_phi: {type: number, description: The lowest threshold among the nodes}
        max_phi: {type: number, description: The highest threshold}
    Discarded:
      type: [object, "null"]
      description: The heartbeats that were discarded since the last accepted one
      properties: {count: {type: integer}, reason: {type: string}}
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
        votes: {type: object, additionalProperties: {type: string}, description: "In a cluster, each detector's verdict, or why it has no vote"}
        pause: {$ref: "#/components/schemas/Pause"}
        disconnected_seconds: {type: number, description: Since the node's connection closed}
        held_seconds: {type: number, description: Since a hold began to delay the suspicions of its group}
        discarded: {$ref: "#/components/schemas/Discarded"}
        detection:
          type: object
          description: How soon the first level would suspect the node
          required: [hang_seconds]
          properties:
            hang_seconds: {type: number, description: "From its last heartbeat, if it hangs or is cut off"}
            kill_seconds: {type: number, description: From a kill of its process}
        charts: {type: string, description: "HTML for the live page, only in server-sent events"}
        verdicts: {type: array, items: {$ref: "#/components/schemas/Event"}}
        failure: {type: string, description: Why the last probe or run failed}
        job: {$ref: "#/components/schemas/Job"}
        alert:
          type: object
          description: When an alert would come. Absent if the node is down, paused, or gone
          required: [wait_seconds, reason, explanation]
          properties:
            wait_seconds: {type: number, description: From the suspicion to the alert}
            reason: {enum: [default, stated, stalls, loop]}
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
        run:
          type: object
          description: The due time and the last success of a job
          properties:
            due: {$ref: "#/components/schemas/OptionalTime"}
            last_success: {$ref: "#/components/schemas/OptionalTime"}
            started: {$ref: "#/components/schemas/OptionalTime"}
            failed: {$ref: "#/components/schemas/OptionalTime"}
            next_deadline: {$ref: "#/components/schemas/Time", description: By when the run after a failed one should have ended}
            follows_unfinished: {type: boolean, description: Whether the run before the last success never ended}
            hours_off: {type: integer, description: By how many whole hours the last runs were all late}
            successes_needed: {type: integer, description: How many successes in a row end a suspicion}
            output: {type: string, description: What a failed run has printed}
        incarnation: {type: integer}
        life: {type: [integer, "null"], description: The number of the node's life. Each accepted restart adds 1}
        phi: {type: [number, "null"]}
        silence_seconds: {type: number}
        expected_seconds: {type: [number, "null"], description: The expected time between heartbeats}
        samples: {type: integer, description: Number of gaps from which the node's distribution was learned}
        missing: {type: integer, description: Number of heartbeats of this life that never arrived}
        budget_in_force: {type: [string, "null"], examples: [1/1000hb]}
        threshold:
          type: object
          properties:
            policy: {$ref: "#/components/schemas/Policy"}
            origin: {type: string}
            phi: {type: [number, "null"], description: The φ that the policy states}
            effective_phi: {type: number, description: The φ that a silence reaches when the timeout expires}
            seconds: {type: [number, "null"], description: The timeout}
        discarded: {$ref: "#/components/schemas/Discarded"}
        disconnected_seconds: {type: [number, "null"], description: How long before `at` the node's connection closed}
        grace_seconds: {type: number, description: What is left of the node's time to reconnect}
        hold:
          type: [object, "null"]
          description: The hold that delayed the suspicion
          properties: {began: {$ref: "#/components/schemas/Time"}, held_seconds: {type: number}, reason: {type: string}}
        peers:
          type: [object, "null"]
          description: What other gossip agents said about the node
          properties: {answered: {type: integer}, later: {type: integer}, agreed: {type: integer}, required: {type: integer}, delay_seconds: {type: number}}
        sender_late_seconds: {type: [number, "null"], description: How much later than expected the node sent its last heartbeat}
        own_late_seconds: {type: number, description: How long after `at` the detector decided}
        published_late_seconds: {type: number, description: How long the event then waited to be published}
        scope: {type: [string, "null"], description: "In a transition of a cluster, cluster or local. In mass-silence, the group or all"}
        carrier: {type: string, description: The silent relay or prober in words, examples: [relay or prober at 10.0.0.5]}
        carrier_id: {$ref: "#/components/schemas/Carrier", description: In a notice about a carrier}
        code: {type: string, description: What a notice reports}
        key: {type: [string, "null"], description: The node key as 16 hexadecimal digits}
        by: {type: [string, "null"], description: The key or token that acted or was refused}
        limit: {type: [string, "null"], description: The configuration key of a limit that was reached}
        numbers: {type: object, additionalProperties: {type: number}, description: Measured values by name}
        reason: {type: string, description: "Why the node is paused, or why a run or probe failed"}
        run_output: {type: string, description: What a failed run has printed}
        incident: {$ref: "#/components/schemas/Incident"}
