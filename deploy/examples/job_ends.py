#!/usr/bin/env python3
"""Prints each of your jobs when it ends, without polling. It runs until you interrupt it.

    export $(scontrol token)
    python3 job_ends.py http://127.0.0.1:6820 [JOB_ID...]

With IDs, it prints only these jobs, even if they have already ended."""
import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterable, Iterator
from typing import Any


def messages(lines: Iterable[bytes]) -> Iterator[dict[str, str]]:
    """The fields of each complete server-sent event."""
    fields: dict[str, str] = {}
    for line in lines:
        if line == b"\n":
            yield fields
            fields = {}
        elif line.endswith(b"\n"):
            name, _, value = line[:-1].decode().partition(": ")
            fields[name] = value


def events(url: str, token: str) -> Iterator[dict[str, Any]]:
    """Each event once, however often the connection breaks."""
    headers = {"X-SLURM-USER-TOKEN": token}
    while True:
        try:
            with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=60) as stream:
                for message in messages(stream):
                    if message.get("event") == "error":  # The token has expired, or the cluster was restored.
                        sys.exit(json.loads(message["data"])["description"])
                    if "data" in message:
                        yield json.loads(message["data"])
                    if "id" in message:
                        headers["Last-Event-ID"] = message["id"]
        except (OSError, http.client.HTTPException) as error:
            if isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code != 429:
                sys.exit(json.load(error)["errors"][0]["description"])
            print(f"{error}; connecting again", file=sys.stderr)
        time.sleep(1)


def main() -> None:
    if len(sys.argv) < 2 or "://" not in sys.argv[1] or "SLURM_JWT" not in os.environ:
        sys.exit(__doc__)
    query = urllib.parse.urlencode({"job": ",".join(sys.argv[2:])})
    for event in events(f"{sys.argv[1].rstrip('/')}/muster/v1/events?{query}", os.environ["SLURM_JWT"]):
        for change in event["job_states"]:
            if change["final"]:
                print(change["name"], change["new_state"], flush=True)


if __name__ == "__main__":
    main()
