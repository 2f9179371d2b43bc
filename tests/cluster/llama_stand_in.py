#!/usr/bin/python3
"""What the tests use of llama-server: its key, health path, load and streamed answers. Like the real one, it drops those at SIGTERM."""
import argparse
import http.server
import json
import pathlib
import threading
import time

TOKENS_PER_SEC = 10
parser = argparse.ArgumentParser()
for option in ("--host", "--port", "--api-key-file"):
    parser.add_argument(option, required=True)
options, _ = parser.parse_known_args()
key = pathlib.Path(options.api_key_file).read_text().strip()
loaded_time = time.monotonic() + 2
answering = set()


class Handler(http.server.BaseHTTPRequestHandler):
    def begin(self):
        status = 200
        if time.monotonic() < loaded_time:
            status = 503
        elif self.path != "/health" and self.headers.get("Authorization") != "Bearer " + key:
            status = 401
        elif self.path not in ("/health", "/metrics", "/completion"):
            status = 404
        self.send_response(status)
        self.end_headers()
        return status == 200

    def do_GET(self):
        if self.begin() and self.path == "/metrics":
            self.wfile.write(b"llamacpp:requests_processing %d\nllamacpp:requests_deferred 0\n" % len(answering))

    def do_POST(self):
        tokens = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["n_predict"]
        if not self.begin():
            return
        answering.add(threading.get_ident())
        try:
            for count in range(1, tokens + 1):
                time.sleep(1 / TOKENS_PER_SEC)
                self.wfile.write(b"data: %s\n\n" % json.dumps({"stop": count == tokens, "tokens_predicted": count}).encode())
        finally:
            answering.remove(threading.get_ident())

    def log_message(self, *arguments):
        pass


http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((options.host, int(options.port)), Handler).serve_forever()
