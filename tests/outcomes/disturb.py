"""Restarts and stalls, of one agent and one controller at a time. None lasts long enough for a node to be given up."""
import collections
import itertools
import signal
import subprocess
import time

import inject
from harness import check, local

from .checks import Violation
from .testbed import NODES

KINDS = ("TERM", "KILL", "stall")
DECKS = (list(itertools.product(KINDS, NODES)),
         [*itertools.product(KINDS, ("leader", "follower")), ("stall", "all controllers"), *[("stutter", "followers")] * 2])
EXIT_SEC = 20
PAUSE_SEC = (3, 5)


class Faults:
    def __init__(self, bed):
        self.bed, self.cluster = bed, bed.cluster
        self.decks = ([], [])
        self.counts = collections.Counter()
        self.violations = []

    def has_dealt_all(self):
        return all(self.counts[fault] for deck in DECKS for fault in deck)

    def daemons_of(self, target, draw):
        if target in NODES:
            return [target]
        if target == "all controllers":
            return self.cluster.controllers()
        leader = self.cluster.leader(120)
        if target == "leader":
            return [leader]
        followers = [name for name in self.cluster.controllers() if name != leader]
        return followers if target == "followers" else [draw.choice(followers)]

    def stutter(self, names):
        """Stalls that are too short for an election. As with slow disks, many events then share an entry of the log."""
        for _ in range(15):
            with inject.paused(self.cluster, *names):
                time.sleep(0.3)
            time.sleep(0.02)

    def terminate(self, name):
        """A daemon that does not exit is a violation, but the run goes on."""
        c = self.cluster
        pid = local.signal_daemon(c.c, name, signal.SIGTERM, "down")
        if not local.wait_gone(c.c, name, pid, EXIT_SEC):
            threads = subprocess.run(["ps", "-L", "-o", "comm=,wchan:30=", "-p", str(pid)], capture_output=True, text=True).stdout
            self.violations.append(Violation("no exit after SIGTERM", name, "its threads wait in:\n" + threads))
        c.kill(name)

    def restart(self, name, kind, away_sec):
        c = self.cluster
        old = local.child_of(c.c, name)
        if kind == "KILL":
            c.kill(name)
        else:
            self.terminate(name)
        check(old and not local.child_of(c.c, name), "%s of %s had no effect", kind, name)
        self.bed.restarts[name] += 1
        time.sleep(away_sec)
        c.start(name)

    def deal(self, index, draw):
        """A step for two harness.Clients. Each goes through its shuffled deck, so every fault occurs."""
        deck = self.decks[index]
        if not deck:
            deck += draw.sample(DECKS[index], len(DECKS[index]))
        kind, target = deck.pop()
        time.sleep(draw.uniform(0.5, PAUSE_SEC[index]))
        names, began = self.daemons_of(target, draw), time.strftime("%T")
        self.bed.away.add(target)
        if kind == "stall":
            with inject.paused(self.cluster, *names):
                time.sleep(draw.uniform(2, 6))
        elif kind == "stutter":
            self.stutter(names)
        else:
            self.restart(names[0], kind, draw.choice((0, 0.5, 3)))
        self.bed.away.remove(target)
        self.counts[kind, target] += 1
        with open(self.cluster.dir + "/faults", "a") as timeline:
            print(began, time.strftime("%T"), kind, *names, file=timeline)
