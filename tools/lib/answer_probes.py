"""Answers TCP and HTTP probes at every address of the loopback interface, in one thread. Prints its port."""
import contextlib
import select
import socket

listener = socket.socket()
listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
listener.bind(("", 0))
listener.listen(4096)
print("port", listener.getsockname()[1], flush=True)
files, connections = select.epoll(), {}
files.register(listener, select.EPOLLIN)
while True:
    for descriptor, _ in files.poll():
        if descriptor == listener.fileno():
            connection, _ = listener.accept()
            connections[connection.fileno()] = connection
            files.register(connection, select.EPOLLIN)
            continue
        with connections.pop(descriptor) as connection, contextlib.suppress(OSError):
            if connection.recv(4096):
                connection.send(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
