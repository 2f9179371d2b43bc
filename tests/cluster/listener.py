"""Shell text for a replica that has no real server."""

# It listens on a free port, announces that, and never answers.
READY = """exec /usr/bin/python3 -c 'import os, signal, socket
server = socket.create_server(("127.0.0.1", 0))
with open(os.environ["MUSTER_PROGRESS"], "a") as progress:
    print("ready", server.getsockname()[1], file=progress)
signal.pause()'"""
