"""Follows the events from the login host through all faults, as a workflow tool would."""
import json
import random
import subprocess
import threading

from harness import local

# The command exits after so many new events, often in the middle of a log entry, and is started again.
# Within a round the number doubles each time, so that a long backlog takes few connections.
FIRST_COUNT = 4


class Listener:
    def __init__(self, bed):
        self.bed, self.generation = bed, bed.generation
        self.events = []  # those that changed a state, without their other members
        self.last = (1, -1)  # the position and part of the last event
        self.count = FIRST_COUNT
        self.child, self.starting, self.closed = None, threading.Lock(), threading.Event()
        bed.test.before_down.append(self.close)

    def run(self):
        while self.connect():
            resumed_after = self.last
            with self.child:
                for line in self.child.stdout:
                    if line.endswith(b"\n"):
                        self.take(json.loads(line), resumed_after)
            if self.child.returncode:
                self.closed.wait(1)
            else:
                self.count *= 2

    def connect(self):
        position, part = self.last
        count = part + 1 + random.randint(self.count, 2 * self.count)
        words = ["muster", "events", "--follow", "--json=2", "--from", "@%d" % position, "--count", str(count)]
        with self.starting:
            if self.closed.is_set():
                return False
            with open(self.bed.root / "listener.txt", "a") as errors:
                self.child = subprocess.Popen(words, env=dict(local.environment(self.bed.c), SLURM_CONF=self.bed.dir + "/login.conf"),
                                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors)
        self.bed.totals["connections of the listener"] += 1
        return True

    def take(self, event, resumed_after):
        place = event["pos"], event["part"]
        if self.last == resumed_after and place <= resumed_after:
            return
        self.last = place
        if event["job_states"]:
            self.events.append({"job_states": event["job_states"]})

    def start_round(self):
        with self.starting:
            self.count = FIRST_COUNT
            if self.child:
                self.child.kill()

    def close(self):
        with self.starting:
            self.closed.set()
            if self.child:
                self.child.kill()
                self.child.wait()
