// Prints each event of a topic on a line, after the Unix nanoseconds of its arrival.
//
//     subscriber ENDPOINT TOPIC
#include "shared.h"

int main(int count, char **arguments) {
    if (count != 3) return 64;
    void *socket = zmq_socket(zmq_ctx_new(), ZMQ_SUB);
    set_number(socket, ZMQ_RCVHWM, 0);
    set_text(socket, ZMQ_SUBSCRIBE, arguments[2]);
    require(zmq_connect(socket, arguments[1]) == 0, "connect");
    setlinebuf(stdout);
    zmq_msg_t frame;
    zmq_msg_init(&frame);
    while (true) {
        if (zmq_msg_recv(&frame, socket, 0) < 0 || zmq_msg_more(&frame)) continue;
        printf("%" PRId64 " %.*s\n", nanoseconds(CLOCK_REALTIME), (int)zmq_msg_size(&frame), (char *)zmq_msg_data(&frame));
    }
}
