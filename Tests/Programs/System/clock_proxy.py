"""Stands between a detector and the followers of its members, so that a test need not wait for a real minute."""
import contextlib
import http.client
import http.server
import re
import threading

import zmq


class ClockProxy:
    """Passes on the streams of members and the requests, with `seconds` in place of the detector's `listening_seconds`."""

    def __init__(self, run, detector):
        self.seconds = 0
        self.control = f"ipc://{run.folder}/proxy-control"
        self._endpoints = detector.endpoints
        self._is_open = threading.Event()
        self._is_open.set()
        self._cuts = 0
        self._has_ended = False
        proxy = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                proxy.pass_stream(self)

            def log_message(self, *_):
                pass
        server = run.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        run.callback(server.shutdown)
        requests = threading.Thread(target=self._pass_requests, daemon=True)
        requests.start()
        run.callback(requests.join)
        run.callback(setattr, self, "_has_ended", True)

    @contextlib.contextmanager
    def cut(self):
        """Ends all streams. No follower learns what happens in this block before the block has ended."""
        self._is_open.clear()
        self._cuts += 1
        try:
            yield
        finally:
            self._is_open.set()

    def pass_stream(self, request):
        cuts = self._cuts
        self._is_open.wait()
        connection = http.client.HTTPConnection(self._endpoints["http"], timeout=60)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", request.path)
            with connection.getresponse() as response:
                request.send_response(response.status)
                request.end_headers()
                for line in response:
                    if self._cuts != cuts:
                        return
                    request.wfile.write(self._with_own_clock(line))

    def _pass_requests(self):
        with zmq.Context() as context, contextlib.ExitStack() as sockets:
            context.linger = 0
            front = sockets.enter_context(context.socket(zmq.ROUTER))
            front.bind(self.control)
            backs = {}
            poller = zmq.Poller()
            poller.register(front, zmq.POLLIN)
            while not self._has_ended:
                poller.poll(200)
                if not self._is_open.wait(0.2):
                    continue
                if front.poll(0):
                    client, request = front.recv_multipart()
                    if client not in backs:
                        backs[client] = sockets.enter_context(context.socket(zmq.DEALER))
                        backs[client].connect(self._endpoints["control"])
                        poller.register(backs[client], zmq.POLLIN)
                    backs[client].send(request)
                for client, back in backs.items():
                    if back.poll(0):
                        front.send_multipart([client, self._with_own_clock(back.recv())])

    def _with_own_clock(self, message):
        return re.sub(rb'"listening_seconds":[\d.]+', b'"listening_seconds":%d' % self.seconds, message)
