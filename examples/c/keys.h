/* Encrypts and authenticates a socket, with the files of 'phi keygen' that PHI_KEY and PHI_SERVER_KEY name, or with an invitation. */
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include "invitation.h"

/* A key file has a comment line, and a line with 40 characters. */
static void read_key(const char *variable, char key[41]) {
    FILE *file = getenv(variable) ? fopen(getenv(variable), "r") : NULL;
    if (!file || fscanf(file, "#%*[^\n] %40s", key) != 1) {
        fprintf(stderr, "%s must name a key file\n", variable);
        exit(1);
    }
    fclose(file);
}

/* Call it before the socket connects. */
static void use_keys(void *socket, const char *endpoint, bool is_node) {
    char secret[41] = "", own[41] = "", server[41] = "";
    struct invitation invitation;
    if (getenv("PHI_KEY") && strcmp(getenv("PHI_KEY"), "none") != 0) {
        read_key("PHI_KEY", secret);
        read_key("PHI_SERVER_KEY", server);
    } else if (find_invitation(is_node, &invitation) && is_invited_to(endpoint, &invitation)) {
        strcpy(secret, invitation.secret);
        strcpy(server, invitation.server);
    } else {
        return;
    }
    if (zmq_curve_public(own, secret) || zmq_setsockopt(socket, ZMQ_CURVE_SECRETKEY, secret, 41) ||
        zmq_setsockopt(socket, ZMQ_CURVE_PUBLICKEY, own, 41) || zmq_setsockopt(socket, ZMQ_CURVE_SERVERKEY, server, 41)) {
        fprintf(stderr, "cannot use the keys: %s\n", zmq_strerror(zmq_errno()));
        exit(1);
    }
}
