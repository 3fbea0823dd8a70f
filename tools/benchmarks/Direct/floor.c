// The least that a receiver of heartbeats can do: it counts them.
//
//     floor libzmq|sockets PORT REST COUNTER [SECRET_KEY]
//
// Once nothing is left to read, it sleeps for REST microseconds. With 0, it waits for the next message instead.
#include "shared.h"

#include <sys/epoll.h>

enum { backlog = 4096, batch = 1024 };

static char message[2048];

static void through_libzmq(int port, int rest, volatile uint64_t *received, const char *secret_key) {
    void *socket = zmq_socket(zmq_ctx_new(), ZMQ_SUB);
    set_number(socket, ZMQ_BACKLOG, backlog);
    set_text(socket, ZMQ_SUBSCRIBE, "");
    if (secret_key) {
        set_number(socket, ZMQ_CURVE_SERVER, 1);
        set_text(socket, ZMQ_CURVE_SECRETKEY, secret_key);
    }
    char endpoint[32];
    snprintf(endpoint, sizeof endpoint, "tcp://127.0.0.1:%d", port);
    require(zmq_bind(socket, endpoint) == 0, "bind");
    while (true) {
        while (zmq_recv(socket, message, sizeof message, rest > 0 ? ZMQ_DONTWAIT : 0) >= 0) ++*received;
        usleep(rest);
    }
}

static void watch(int poller, int descriptor) {
    struct epoll_event interest = {.events = EPOLLIN, .data.fd = descriptor};
    require(descriptor >= 0 && epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &interest) == 0, "watch a socket");
}

// It knows no frames, so each read counts as one heartbeat.
static void through_sockets(int port, int rest, volatile uint64_t *received) {
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), poller = epoll_create1(0);
    struct sockaddr_in address = loopback(port);
    require(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, backlog) == 0, "bind");
    watch(poller, listener);
    while (true) {
        struct epoll_event events[batch];
        int count = epoll_wait(poller, events, batch, -1);
        for (int index = 0; index < count; index++) {
            int descriptor = events[index].data.fd;
            if (descriptor == listener) {
                while ((descriptor = accept(listener, NULL, NULL)) >= 0) watch(poller, descriptor);
            } else if (recv(descriptor, message, sizeof message, 0) > 0) {
                ++*received;
            } else {
                close(descriptor);
            }
        }
        if (rest > 0 && count < batch) usleep(rest);
    }
}

int main(int count, char **arguments) {
    if (count < 5) return 64;
    int port = atoi(arguments[2]), rest = atoi(arguments[3]);
    volatile uint64_t *received = open_counter(arguments[4]);
    if (strcmp(arguments[1], "libzmq") == 0) through_libzmq(port, rest, received, arguments[5]);
    through_sockets(port, rest, received);
}
