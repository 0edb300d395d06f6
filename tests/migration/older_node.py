"""Stands in for a running node of an older release, with the frames by which that node has answered probes."""
import contextlib
import socketserver
import struct
import threading

# In a hello, the lowest level that is offered follows the kind, the class version and the magic number.
LEVEL_MIN_AT = 7


@contextlib.contextmanager
def older_node(endpoint, level, answers):
    """Yields the list of the hellos that have arrived."""
    hellos = []

    class Answer(socketserver.StreamRequestHandler):
        def handle(self):
            hello = self.rfile.read(struct.unpack("<I", self.rfile.read(4))[0])
            hellos.append(hello)
            self.wfile.write(bytes.fromhex(answers["welcome" if hello[LEVEL_MIN_AT] <= level else "refusal"]))

    class Server(socketserver.TCPServer):
        allow_reuse_address = True

    with Server(endpoint, Answer) as server:
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield hellos
        finally:
            server.shutdown()
