/* Sends heartbeats until it receives SIGTERM or SIGINT, and then says goodbye.
 *
 *     apt-get install gcc libzmq3-dev libsodium-dev
 *     cc -std=c11 -Wall -Wextra -O2 examples/c/node.c -o node -lzmq -lsodium
 *     ./node tcp://127.0.0.1:7710 edge edge-1 1000   # endpoint, group, name, milliseconds between heartbeats
 */
#define _POSIX_C_SOURCE 200809L
#include <signal.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <zmq.h>

#include "keys.h"

/* Flags of a heartbeat. */
enum { LEAVING = 1, LONG_FORM = 2 };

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
                           uint32_t sequence, int flags) {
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
    end = put(end, (uint64_t)now(), 8);
    end = put_name(end, group);
    end = put_name(end, name);
    end = put(end, 0, 2);  /* no labels */
    zmq_send(socket, frame, (size_t)(end - frame), 0);
}

/* Sleeps until a time of the monotonic clock. Returns whether one of the signals arrived. */
static bool is_stopped_before(int64_t time, const sigset_t *signals) {
    for (;;) {
        int64_t left = time - now();
        if (left < 0) left = 0;
        struct timespec timeout = {.tv_sec = left / 1000000000, .tv_nsec = left % 1000000000};
        if (sigtimedwait(signals, NULL, &timeout) > 0) return true;
        if (left == 0) return false;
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

    void *context = zmq_ctx_new(), *socket = zmq_socket(context, ZMQ_PUB);
    const struct { int name, value; } options[] = {
        {ZMQ_IMMEDIATE, 1},           /* without a connection, nothing is queued: a late heartbeat is worthless */
        {ZMQ_SNDHWM, 16},
        {ZMQ_CONNECT_TIMEOUT, 2000},  /* ms; by default, an attempt can take minutes */
        {ZMQ_HEARTBEAT_IVL, 7000},    /* ms; replaces a connection whose other end is gone */
        {ZMQ_HEARTBEAT_TIMEOUT, 7000},
        {ZMQ_LINGER, 500},            /* ms for the goodbye to leave */
    };
    for (size_t at = 0; at < sizeof options / sizeof *options; at++)
        zmq_setsockopt(socket, options[at].name, &options[at].value, sizeof options[at].value);
    use_keys(socket);
    if (zmq_connect(socket, arguments[1]) != 0) {
        fprintf(stderr, "cannot connect to %s: %s\n", arguments[1], zmq_strerror(zmq_errno()));
        return 1;
    }

    uint32_t incarnation = (uint32_t)time(NULL);
    int64_t interval = milliseconds * 1000000, start = now(), sequence = 0;
    do {
        send_heartbeat(socket, group, name, (float)milliseconds / 1000, incarnation, (uint32_t)sequence, 0);
        /* Numbers follow the schedule. If this program was paused, the heartbeats of that time count as missing. */
        int64_t slot = (now() - start) / interval;
        sequence = slot > sequence ? slot : sequence + 1;
    } while (!is_stopped_before(start + sequence * interval, &signals));
    send_heartbeat(socket, group, name, (float)milliseconds / 1000, incarnation, (uint32_t)sequence, LEAVING);
    zmq_close(socket);
    zmq_ctx_term(context);
}
