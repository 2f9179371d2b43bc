"""A stand-in for a model server: streaming_server.py VERSION START_SEC ANSWER_SEC.

It takes time to start, streams each answer, and on SIGTERM stops listening and finishes its open answers."""
import http.server
import os
import signal
import sys
import threading
import time

version, start_sec, answer_sec = sys.argv[1], float(sys.argv[2]), float(sys.argv[3])
WORDS = 10


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        for _ in range(WORDS):
            self.wfile.write(b"word ")
            time.sleep(answer_sec / WORDS)
        self.wfile.write(f"end {version} {os.environ['SLURM_JOB_ID']}".encode())

    def log_message(self, *arguments):
        pass


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = False
    request_queue_size = 128


def stop(number, frame):
    print(f"signal at {time.time()}", flush=True)
    threading.Thread(target=server.shutdown).start()


time.sleep(start_sec)
with Server(("", 0), Handler) as server:
    signal.signal(signal.SIGTERM, stop)
    with open(os.environ["MUSTER_PROGRESS"], "a") as progress:
        print("progress\nready", server.server_address[1], file=progress)
    server.serve_forever(0.05)
