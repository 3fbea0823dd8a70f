// What the programs of 'tools/bench --direct' have in common.
#pragma once
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
#include <zmq.h>

enum { second = 1000000000, key_length = 40 };

static inline void require(bool is_done, const char *action) {
    if (is_done) return;
    fprintf(stderr, "cannot %s: %s\n", action, zmq_strerror(errno));
    exit(2);
}

static inline int64_t nanoseconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return (int64_t)time.tv_sec * second + time.tv_nsec;
}

static inline struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static inline void set_number(void *socket, int option, int value) {
    require(zmq_setsockopt(socket, option, &value, sizeof value) == 0, "set an option");
}

static inline void set_text(void *socket, int option, const char *text) {
    require(zmq_setsockopt(socket, option, text, strlen(text)) == 0, "set an option");
}

// A number in a file of eight bytes. Counting makes no system call, and the benchmark reads the file whenever it likes.
static inline volatile uint64_t *open_counter(const char *path) {
    int file = open(path, O_RDWR);
    void *counter = mmap(NULL, sizeof(uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    require(counter != MAP_FAILED, "map the counter");
    close(file);
    return counter;
}
