#define _GNU_SOURCE
#undef _FORTIFY_SOURCE  // it would define recv too
#include "listener_hooks.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MAX_DESCRIPTORS = 1 << 22, FIRST_BYTE_OF_GREETING = 0xFF };

static phi_admission (*_Atomic present_judge)(int, int *);

// By descriptor, the inode of an admitted connection from which nothing was read yet, or else 0. A connection may be closed before its
// first byte, and the inode tells it from the next owner of its descriptor. Only the pages that are used take memory.
static _Atomic uint32_t unread[MAX_DESCRIPTORS];

static uint32_t inode(int descriptor) {
    struct stat status;
    return fstat(descriptor, &status) == 0 ? (uint32_t)status.st_ino : 0;
}

void phi_judge_connections(phi_admission (*judge)(int, int *)) { present_judge = judge; }

__attribute__((visibility("default"))) int accept4(int listener, __SOCKADDR_ARG address, socklen_t *size, int flags) {
    int connection = (int)syscall(SYS_accept4, listener, address.__sockaddr__, size, flags);
    phi_admission (*judge)(int, int *) = present_judge;
    if (connection < 0 || !judge) return connection;
    phi_admission admission = judge(listener, &connection);
    if (admission == PHI_CONNECTION_UNGUARDED) return connection;
    if (admission == PHI_CONNECTION_ADMITTED && connection < MAX_DESCRIPTORS) {
        unread[connection] = inode(connection);
        return connection;
    }
    close(connection);
    errno = ECONNABORTED;
    return -1;
}

__attribute__((visibility("default"))) ssize_t recv(int descriptor, void *buffer, size_t size, int flags) {
    ssize_t count = recvfrom(descriptor, buffer, size, flags, NULL, NULL);
    if (count <= 0 || descriptor >= MAX_DESCRIPTORS || !unread[descriptor]) return count;
    uint32_t admitted = atomic_exchange(&unread[descriptor], 0);
    if (admitted != inode(descriptor) || *(const uint8_t *)buffer == FIRST_BYTE_OF_GREETING) return count;
    errno = ECONNRESET;
    return -1;
}
