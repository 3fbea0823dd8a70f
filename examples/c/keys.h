/* Encrypts and authenticates a socket, if PHI_KEY and PHI_SERVER_KEY name files of 'phi keygen'. */
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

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
static void use_keys(void *socket) {
    char secret[41] = "", own[41] = "", server[41] = "";
    if (!getenv("PHI_KEY")) return;
    read_key("PHI_KEY", secret);
    read_key("PHI_SERVER_KEY", server);
    if (zmq_curve_public(own, secret) || zmq_setsockopt(socket, ZMQ_CURVE_SECRETKEY, secret, 41) ||
        zmq_setsockopt(socket, ZMQ_CURVE_PUBLICKEY, own, 41) || zmq_setsockopt(socket, ZMQ_CURVE_SERVERKEY, server, 41)) {
        fprintf(stderr, "cannot use the keys: %s\n", zmq_strerror(zmq_errno()));
        exit(1);
    }
}
