/* Sends heartbeats until it receives SIGTERM or SIGINT, and then says goodbye.
 *
 *     apt-get install gcc libzmq3-dev libsodium-dev
 *     cc -std=c11 -Wall -Wextra -O2 examples/c/node.c -o node -lzmq -lsodium
 *     ./node tcp://127.0.0.1:7710 edge edge-1 1000   # endpoint, group, name, milliseconds between heartbeats
 */
#define _POSIX_C_SOURCE 200809L
#include <netinet/in.h>
#include <signal.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <zmq.h>

#include "keys.h"

/* Flags of a heartbeat. */
enum { LEAVING = 1, LONG_FORM = 2, REASON = 8 };

/* Says that the goodbye which follows is a stop, and no finished work. */
static const char STOP[] = "{\"reason\":\"it was stopped\",\"stopped\":\"true\"}";

/* Nanoseconds of the monotonic clock. */
static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

/* Appends a little-endian number, and returns the end of the frame. */
static uint8_t *put(uint8_t *end, uint64_t value, int size) {
    for (int byte = 0; byte < size; byte++) *end++ = (uint8_t)(value >> (8 * byte));
    return end;
}

static uint8_t *put_name(uint8_t *end, const char *name) {
    size_t size = strlen(name);
    end = put(end, size, 1);
    return (uint8_t *)memcpy(end, name, size) + size;
}

/* Sends one frame as in docs/reference/protocol.md. The long form has the node's name every time. */
static void send_heartbeat(void *socket, const char *group, const char *name, float interval, uint32_t incarnation,
                           uint32_t sequence, int64_t sent, int flags, const char *labels) {
    char path[130];
    uint8_t frame[256], hash[crypto_hash_sha256_BYTES];
    uint32_t interval_bits;
    int length = snprintf(path, sizeof path, "%s/%s", group, name);
    crypto_hash_sha256(hash, (const uint8_t *)path, (unsigned long long)length);
    memcpy(&interval_bits, &interval, sizeof interval_bits);

    memcpy(frame, "PH", 2);
    memcpy(frame + 2, hash, 8);
    uint8_t *end = put(frame + 10, 1, 1);  /* version */
    end = put(end, (uint64_t)(LONG_FORM | flags), 1);
    end = put(end, interval_bits, 4);
    end = put(end, incarnation, 4);
    end = put(end, sequence, 4);
    end = put(end, (uint64_t)sent, 8);
    end = put_name(end, group);
    end = put_name(end, name);
    end = put(end, strlen(labels), 2);
    end = (uint8_t *)memcpy(end, labels, strlen(labels)) + strlen(labels);
    zmq_send(socket, frame, (size_t)(end - frame), 0);
}

/* Reads the messages of the socket. Those that begin with 1 are subscriptions. A flood must not delay the heartbeats. */
static bool has_new_subscriber(void *socket) {
    bool found = false;
    uint8_t first;
    for (int count = 0, size; count < 1000 && (size = zmq_recv(socket, &first, 1, ZMQ_DONTWAIT)) >= 0; count++)
        found |= size > 0 && first == 1;
    return found;
}

/* Sleeps until a time of the monotonic clock. Returns the signal that has arrived, or 0. */
static int signal_before(int64_t time, const sigset_t *signals) {
    for (;;) {
        int64_t left = time - now();
        if (left < 0) left = 0;
        struct timespec timeout = {.tv_sec = left / 1000000000, .tv_nsec = left % 1000000000};
        int number = sigtimedwait(signals, NULL, &timeout);
        if (number > 0) return number;
        if (left == 0) return 0;
    }
}

/* Makes TCP repeat a lost heartbeat soon: see "Lossy links" in docs/reference/protocol.md. A system without the options refuses them. */
static void pace_new_connections(void *monitor, long long interval_in_milliseconds) {
    unsigned char event[6];
    while (zmq_recv(monitor, event, sizeof event, ZMQ_DONTWAIT) == sizeof event) {
        zmq_recv(monitor, NULL, 0, 0);  /* the endpoint */
#ifdef __linux__
        enum { THIN_LINEAR_TIMEOUTS = 16, RTO_MAX_MS = 44 };
        int descriptor, on = 1, limit = interval_in_milliseconds < 120000 ? (int)interval_in_milliseconds : 120000;
        if (limit < 1000) limit = 1000;  /* on a very slow path, take three round trips instead */
        memcpy(&descriptor, event + 2, sizeof descriptor);
        setsockopt(descriptor, IPPROTO_TCP, THIN_LINEAR_TIMEOUTS, &on, sizeof on);
        setsockopt(descriptor, IPPROTO_TCP, RTO_MAX_MS, &limit, sizeof limit);
#else
        (void)interval_in_milliseconds;
#endif
    }
}

int main(int count, char **arguments) {
    long milliseconds = count == 5 ? strtol(arguments[4], NULL, 10) : 0;
    if (milliseconds <= 0 || strlen(arguments[2]) > 64 || strlen(arguments[3]) > 64 || sodium_init() < 0) {
        fprintf(stderr, "usage: node ENDPOINT GROUP NAME MILLISECONDS\n");
        return 64;
    }
    const char *group = arguments[2], *name = arguments[3];

    /* The signals stay blocked, and the main loop waits for them. */
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, NULL);

    void *context = zmq_ctx_new(), *socket = zmq_socket(context, ZMQ_XPUB);
    const struct { int name, value; } options[] = {
        {ZMQ_IMMEDIATE, 1},           /* without a connection, nothing is queued: a late heartbeat is worthless */
        {ZMQ_SNDHWM, 16},
        {ZMQ_XPUB_VERBOSE, 1},        /* reports each detector that subscribes, also behind a relay */
        {ZMQ_IPV6, strchr(arguments[1], '[') != NULL},
        {ZMQ_CONNECT_TIMEOUT, 3000},  /* ms; by default, an attempt can take minutes */
        {ZMQ_HEARTBEAT_IVL, 7000},    /* ms; replaces a connection whose other end is gone */
        {ZMQ_HEARTBEAT_TIMEOUT, 7000},
        {ZMQ_TCP_MAXRT, 10000},       /* ms; replaces a connection whose heartbeats are not acknowledged */
        {ZMQ_HANDSHAKE_IVL, 10000},
        {ZMQ_LINGER, 500},            /* ms for the goodbye to leave */
    };
    for (size_t at = 0; at < sizeof options / sizeof *options; at++)
        zmq_setsockopt(socket, options[at].name, &options[at].value, sizeof options[at].value);
    use_keys(socket, arguments[1], true);
    void *monitor = zmq_socket(context, ZMQ_PAIR);
    zmq_socket_monitor(socket, "inproc://connections", ZMQ_EVENT_CONNECTED);
    zmq_connect(monitor, "inproc://connections");
    if (zmq_connect(socket, arguments[1]) != 0) {
        fprintf(stderr, "cannot connect to %s: %s\n", arguments[1], zmq_strerror(zmq_errno()));
        return 1;
    }

    uint32_t incarnation = (uint32_t)time(NULL);
    float seconds = (float)milliseconds / 1000;
    int64_t interval = milliseconds * 1000000, start = now(), next = 0, sequence = -1, sent = 0, wake_up;
    int last_signal;
    do {
        pace_new_connections(monitor, milliseconds);
        bool is_new = has_new_subscriber(socket), is_due = now() >= start + next * interval;
        if (is_due) {
            sent = now();
            /* Numbers follow the schedule. If this program was paused, the heartbeats of that time count as missing. */
            sequence = (sent - start) / interval;
            next = sequence + 1;
        }
        /* A new subscriber has missed the last heartbeat. Other detectors recognise the copy. */
        if (is_due || is_new) send_heartbeat(socket, group, name, seconds, incarnation, (uint32_t)sequence, sent, 0, "");
        wake_up = now() + 100000000;
        if (wake_up > start + next * interval) wake_up = start + next * interval;
        last_signal = signal_before(wake_up, &signals);
    } while (last_signal == 0);
    if (last_signal == SIGTERM) send_heartbeat(socket, group, name, 0, 0, 0, 0, REASON, STOP);
    send_heartbeat(socket, group, name, seconds, incarnation, (uint32_t)next, now(), LEAVING, "");
    zmq_socket_monitor(socket, NULL, 0);  /* first, or libzmq may wait for ever to report an event */
    zmq_close(monitor);
    zmq_close(socket);
    zmq_ctx_term(context);
}
