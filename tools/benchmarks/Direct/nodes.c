// Nodes with a TCP connection each, which leave the processors to the receiver.
//
//     nodes zmtp|curve|redis|nats PORT INTERVAL PINGS SCHEDULE COUNTER [SERVER_KEY]
//
// The input has commands: "connect N" opens connections until there are N, and "start INSTANT" begins round 0 then, on the monotonic
// clock. Each round takes INTERVAL, and all times are nanoseconds. With PINGS 1, a node also pings every seven seconds, as Phi's own
// nodes do. The file SCHEDULE has a line for each node, in the order of the phases:
//
//     GROUP NAME PHASE LAST PUBLIC_KEY SECRET_KEY
//
// The node sends PHASE into each round up to LAST, and then stays connected. Its first heartbeats have the long form, and later one
// in ten seconds. The output has "GROUP/NAME UNIX_NANOSECONDS" for each last heartbeat.
//
// 'curve' uses a socket of libzmq for each node. The others write to plain sockets, which costs a fraction of that.
#include "shared.h"

#include <netinet/tcp.h>
#include <sodium.h>
#include <sys/prctl.h>

enum { first_announcements = 3, announce_seconds = 10, ping_seconds = 7 };
typedef enum { zmtp, curve, redis, nats, protocol_count } protocol;

typedef struct {
    char group[16], name[24], public_key[key_length + 1], secret_key[key_length + 1];
    int64_t phase, last;
    unsigned char hash[crypto_hash_sha256_BYTES];
    int descriptor;
    void *socket;
} node;

// The compact form of docs/reference/protocol.md, on a little-endian machine.
typedef struct __attribute__((packed)) {
    char magic[2], key[8];
    uint8_t version, flags;
    float interval;
    uint32_t incarnation, sequence;
    int64_t sent;
} compact_frame;

static struct {
    protocol protocol;
    int port;
    int64_t interval;
    bool pings;
    const char *server_key;
    uint32_t incarnation;
    void *context;
} run;

static void write_bytes(const node *node, const void *bytes, size_t length) {
    require(send(node->descriptor, bytes, length, MSG_NOSIGNAL) == (ssize_t)length, "send");
}

static void connect_with_keys(node *node) {
    node->socket = zmq_socket(run.context, ZMQ_PUB);
    require(node->socket, "open a socket");
    set_text(node->socket, ZMQ_CURVE_SERVERKEY, run.server_key);
    set_text(node->socket, ZMQ_CURVE_PUBLICKEY, node->public_key);
    set_text(node->socket, ZMQ_CURVE_SECRETKEY, node->secret_key);
    set_number(node->socket, ZMQ_HEARTBEAT_IVL, run.pings ? ping_seconds * 1000 : 0);
    char endpoint[32];
    snprintf(endpoint, sizeof endpoint, "tcp://127.0.0.1:%d", run.port);
    require(zmq_connect(node->socket, endpoint) == 0, "connect");
}

static void connect_plainly(node *node) {
    // ZMTP 3.1 (rfc.zeromq.org/spec/37): the greeting of 64 bytes, and the command READY of a publisher.
    static const struct { char greeting[64], ready[27]; } publisher = {
        "\xff\0\0\0\0\0\0\0\0\x7f\3\1NULL", "\4\31\5READY\13Socket-Type\0\0\0\3PUB"};
    // Like a detector, the servers do not answer a heartbeat.
    const char *silence = run.protocol == redis ? "CLIENT REPLY OFF\r\n" : "CONNECT {\"verbose\":false}\r\n";
    struct sockaddr_in address = loopback(run.port);
    node->descriptor = socket(AF_INET, SOCK_STREAM, 0);
    require(node->descriptor >= 0, "open a socket");
    setsockopt(node->descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    require(connect(node->descriptor, (struct sockaddr *)&address, sizeof address) == 0, "connect");
    if (run.protocol == zmtp) write_bytes(node, &publisher, sizeof publisher);
    else write_bytes(node, silence, strlen(silence));
}

// Returns the length of the frame.
static int encode(const node *node, int64_t round, bool is_long, char *bytes) {
    compact_frame frame = {
        .magic = "PH", .version = 1, .flags = is_long ? 2 : 0, .interval = (double)run.interval / second,
        .incarnation = run.incarnation, .sequence = round, .sent = nanoseconds(CLOCK_MONOTONIC)};
    memcpy(frame.key, node->hash, sizeof frame.key);
    memcpy(bytes, &frame, sizeof frame);
    if (!is_long) return sizeof frame;
    return sizeof frame + sprintf(
        bytes + sizeof frame, "%c%s%c%s%c%c", (int)strlen(node->group), node->group, (int)strlen(node->name), node->name, 0, 0);
}

// True once in so many seconds, in other rounds for neighbouring nodes.
static bool is_due(int64_t turn, int64_t seconds) { return turn % (seconds * second / run.interval) == 0; }

static void beat(const node *node, int64_t round, int64_t turn) {
    char bytes[256];
    bool is_long = round < first_announcements || is_due(turn, announce_seconds);
    if (run.protocol == redis) {
        const char *set = "*5\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$1\r\n1\r\n$2\r\nEX\r\n$1\r\n3\r\n";
        write_bytes(node, bytes, sprintf(bytes, set, strlen(node->name), node->name));
    } else if (run.protocol == nats) {
        write_bytes(node, bytes, sprintf(bytes, "PUB %s.%s 0\r\n\r\n", node->group, node->name));
    } else if (run.protocol == curve) {
        require(zmq_send(node->socket, bytes, encode(node, round, is_long, bytes), 0) >= 0, "send");
    } else {
        int length = encode(node, round, is_long, bytes + 2);
        bytes[0] = 0;  // the last frame of a message, with a length of one byte
        bytes[1] = length;
        write_bytes(node, bytes, 2 + length);
    }
}

static void ping(const node *node) {
    static const char command[9] = "\4\7\4PING\0\0";
    char answers[256];
    recv(node->descriptor, answers, sizeof answers, MSG_DONTWAIT);
    write_bytes(node, command, sizeof command);
}

static node *read_schedule(const char *path, int *count) {
    FILE *file = fopen(path, "r");
    require(file, "open the schedule");
    node *nodes = NULL, next = {0};
    const char *line = "%15s %23s %" SCNd64 " %" SCNd64 " %40s %40s";
    while (fscanf(file, line, next.group, next.name, &next.phase, &next.last, next.public_key, next.secret_key) == 6) {
        char identity[sizeof next.group + sizeof next.name];
        crypto_hash_sha256(next.hash, (unsigned char *)identity, sprintf(identity, "%s/%s", next.group, next.name));
        nodes = realloc(nodes, (*count + 1) * sizeof next);
        require(nodes, "allocate");
        nodes[(*count)++] = next;
    }
    fclose(file);
    return nodes;
}

// Obeys the input. Returns the instant of the start.
static int64_t connect_all(node *nodes, int count) {
    char command[8];
    int64_t number;
    for (int connected = 0; scanf("%7s %" SCNd64, command, &number) == 2;) {
        bool is_start = strcmp(command, "start") == 0;
        for (; connected < count && (is_start || connected < number); connected++) {
            (run.protocol == curve ? connect_with_keys : connect_plainly)(&nodes[connected]);
        }
        if (is_start) return number;
    }
    exit(0);
}

static void sleep_until(int64_t instant) {
    struct timespec time = {instant / second, instant % second};
    while (nanoseconds(CLOCK_MONOTONIC) < instant) clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL);
}

int main(int count, char **arguments) {
    const char *names[protocol_count] = {"zmtp", "curve", "redis", "nats"};
    if (count < 7) return 64;
    while (run.protocol < protocol_count && strcmp(names[run.protocol], arguments[1]) != 0) run.protocol++;
    run.port = atoi(arguments[2]);
    run.interval = atoll(arguments[3]);
    run.pings = atoi(arguments[4]);
    volatile uint64_t *sent = open_counter(arguments[6]);
    run.server_key = arguments[7];
    run.incarnation = time(NULL);
    int total = 0;
    node *nodes = read_schedule(arguments[5], &total);
    if (run.protocol == protocol_count || total == 0) return 64;
    run.context = zmq_ctx_new();
    zmq_ctx_set(run.context, ZMQ_MAX_SOCKETS, total);
    prctl(PR_SET_TIMERSLACK, 1);  // the usual 50 µs would bunch heartbeats, which makes them cheaper to receive
    setlinebuf(stdout);

    int64_t start = connect_all(nodes, total);
    for (int64_t round = 0;; round++) {
        int64_t begin = start + round * run.interval;
        sleep_until(begin);
        for (int index = 0; index < total; index++) {
            const node *node = &nodes[index];
            if (round > node->last) continue;
            sleep_until(begin + node->phase);
            // Pings have their own timer, so they do not share a segment with a heartbeat.
            const int other = (index + total / 2) % total;
            if (run.pings && run.protocol == zmtp && is_due(round + other, ping_seconds)) ping(&nodes[other]);
            if (round == node->last) printf("%s/%s %" PRId64 "\n", node->group, node->name, nanoseconds(CLOCK_REALTIME));
            beat(node, round, round + index);
            ++*sent;
        }
    }
}
