/* Prints the events of a detector, one JSON object per line: each event once, in order, none missing.
 *
 *     apt-get install gcc libzmq3-dev libsodium-dev libjansson-dev
 *     cc -std=c11 -Wall -Wextra -O2 examples/c/subscriber.c -o subscriber -lzmq -lsodium -ljansson
 *     ./subscriber tcp://127.0.0.1:7711 tcp://127.0.0.1:7712               # all events
 *     ./subscriber tcp://127.0.0.1:7711 tcp://127.0.0.1:7712 suspect edge  # only one level and group
 *
 * The first lines are the current state: the last event of each node. ZeroMQ drops events if a subscriber is slow or
 * its connection breaks. The numbers of later events and beacons reveal that, and the subscriber requests the rest.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <zmq.h>

#include "keys.h"

#define note(...) (fprintf(stderr, __VA_ARGS__), fputc('\n', stderr))

static void *control;       /* the socket for requests */
static char prefix[160];    /* of the topics of all wanted events */
static json_int_t epoch;    /* identifies the detector's event log; 0 before the first one */
static json_int_t through;  /* number of the last event that was printed, or does not match the filter */

static void *connect_socket(void *context, int kind, const char *endpoint) {
    void *socket = zmq_socket(context, kind);
    const int options[][2] = {
        {ZMQ_RCVTIMEO, 1000},  /* ms */
        {ZMQ_SNDTIMEO, 1000},
        {ZMQ_LINGER, 0},
        {ZMQ_IPV6, strchr(endpoint, '[') != NULL},
        {ZMQ_CONNECT_TIMEOUT, 3000},  /* by default, an attempt can take minutes */
        {ZMQ_IMMEDIATE, kind == ZMQ_DEALER},  /* no request is queued for a detector that is gone */
        {ZMQ_HEARTBEAT_IVL, kind == ZMQ_DEALER ? 5000 : 0},  /* replaces a connection whose other end is gone */
    };
    for (size_t at = 0; at < sizeof options / sizeof *options; at++)
        zmq_setsockopt(socket, options[at][0], &options[at][1], sizeof(int));
    use_keys(socket, endpoint, false);
    if (zmq_connect(socket, endpoint) == 0) return socket;
    note("cannot connect to %s: %s", endpoint, zmq_strerror(zmq_errno()));
    exit(1);
}

/* Returns the last frame of the next message, a JSON object; NULL if none arrives within a second. */
static json_t *receive(void *socket) {
    json_t *json = NULL;
    for (bool more = true; more;) {
        zmq_msg_t frame;
        zmq_msg_init(&frame);
        if (zmq_msg_recv(&frame, socket, 0) < 0) return NULL;
        more = zmq_msg_more(&frame);
        if (!more) json = json_loadb(zmq_msg_data(&frame), zmq_msg_size(&frame), 0, NULL);
        zmq_msg_close(&frame);
    }
    return json;
}

/* Sends a request until it is answered. */
static json_t *ask(const char *select, json_int_t of_epoch, json_int_t since) {
    static json_int_t id;
    json_auto_t *request = json_pack("{s:I, s:s, s:I, s:I, s:s}", "id", ++id, "do", select, "epoch", of_epoch,
                                     "since", since, "prefix", prefix);
    char *text = json_dumps(request, JSON_COMPACT);
    for (int attempt = 1;; attempt++) {
        zmq_send(control, text, strlen(text), 0);
        for (json_t *reply; (reply = receive(control)); json_decref(reply)) {
            if (json_integer_value(json_object_get(reply, "id")) != id) continue;  /* it answers an earlier request */
            free(text);
            return reply;
        }
        if (attempt % 5 == 0) note("no answer to requests: the detector is down or cannot be reached");
    }
}

static void print(const json_t *event) {
    json_dumpf(event, stdout, JSON_COMPACT | JSON_REAL_PRECISION(15));
    putchar('\n');
}

/* Prints all events after `since`. Events that arrive in the meantime wait in the queue of the feed. */
static void fetch(json_int_t of_epoch, json_int_t since) {
    const char *select = epoch ? "events" : "snapshot";
    for (int more = true; more;) {
        json_auto_t *reply = ask(select, of_epoch, since);
        json_t *events = NULL, *event;
        json_int_t end = 0;
        size_t index;
        const char *error = NULL;
        json_unpack(reply, "{s:{s:s}}", "error", "code", &error);
        json_unpack(reply, "{s:{s:o, s:I, s:b}}", "ok", "events", &events, "through", &end, "more", &more);
        if (error && strcmp(error, "gone") != 0) return;  /* another log has begun, and the next beacon says which */
        if (error || end < since) {  /* the log lost its first or last events */
            note("the detector no longer has all events after event %lld: the current state follows", since);
            select = "snapshot";
            since = error ? since : 0;
            more = true;
            continue;
        }
        json_array_foreach(events, index, event) print(event);
        epoch = of_epoch;
        through = since = end;
    }
}

int main(int count, char **arguments) {
    if (count < 3 || count > 5) {
        note("usage: subscriber EVENTS CONTROL [LEVEL [GROUP]]");
        return 64;
    }
    const char *level = count > 3 ? arguments[3] : "", *group = count > 4 ? arguments[4] : "";
    snprintf(prefix, sizeof prefix, "e1/%s%s%s%s", level, *level ? "/" : "", group, *group ? "/" : "");
    setvbuf(stdout, NULL, _IOLBF, 0);

    void *context = zmq_ctx_new(), *feed = connect_socket(context, ZMQ_SUB, arguments[1]);
    control = connect_socket(context, ZMQ_DEALER, arguments[2]);
    zmq_setsockopt(feed, ZMQ_SUBSCRIBE, prefix, strlen(prefix));
    zmq_setsockopt(feed, ZMQ_SUBSCRIBE, "b1/", 3);  /* a beacon each second */

    for (int silence = 0;;) {
        json_auto_t *message = receive(feed);
        silence = message ? 0 : silence + 1;
        if (silence && silence % 5 == 0) {
            note("no beacon for 5 s: the detector is down or cannot be reached");
            zmq_disconnect(feed, arguments[1]);  /* the connection may be dead without any sign of it */
            zmq_connect(feed, arguments[1]);
        }
        if (!message) continue;

        json_int_t its_epoch = 0, sequence = 0;
        const char *kind = "";
        json_unpack(message, "{s:I, s:I, s:s}", "epoch", &its_epoch, "sequence", &sequence, "kind", &kind);
        bool is_beacon = strcmp(kind, "beacon") == 0;
        json_int_t newest = sequence;  /* at the wanted level */
        if (is_beacon && *level && json_unpack(message, "{s:{s:{s:I}}}", "levels", level, "sequence", &newest) < 0) {
            note("the detector has no level '%s'", level);
            return 1;
        }

        if (its_epoch != epoch) {  /* the first message, or the detector has begun another log */
            fetch(its_epoch, 0);
            if (its_epoch == epoch) note("up to date at event %lld of epoch %lld", through, epoch);
            else note("the answers come from another detector than the events: check both endpoints");
        } else if (!is_beacon && sequence == through + 1) {
            print(message);
            through = sequence;
        } else if (is_beacon && newest <= through && through <= sequence) {
            through = sequence;  /* the events in between do not match the filter */
        } else if (is_beacon || sequence > through) {
            fetch(epoch, through);
        }
    }
}
