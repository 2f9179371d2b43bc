"""Runs clusters side by side, each in its own namespaces, and adds up their results."""
import collections
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import time
import traceback
import types

from driver import cluster, isolation, settings

from . import limits, schedule
from .records import Violation, now
from .rounds import Rounds
from .testbed import Testbed

ROUNDS_PER_CLUSTER = 10
# The clusters take turns. The first three differ, because a short campaign has no others.
CONTROLLER_COUNTS = (5, 1, 3, 3, 5, 1, 3)
# After this, a cluster that should have ended is interrupted and reported.
OVERTIME_SEC = 600


def run_rounds(rounds, options, draw, deadline):
    bed = rounds.bed
    kinds = [kind for kind in options.kinds if kind.needs <= len(bed.controllers())]
    durations = dict.fromkeys(options.durations, 1) if options.durations else limits.DURATIONS
    bed.up(with_site_settings=draw.random() < 0.3 or all(kind.is_slow for kind in kinds), with_plugin=draw.random() < 0.4)
    rounds.begin()
    for number in range(ROUNDS_PER_CLUSTER):
        leader = bed.leader(limits.PATIENCE)
        bed.note("round %d; %s leads" % (number + 1, leader))
        controllers = sorted(bed.controllers(), key=lambda name: name != leader)
        rounds.run(schedule.plan_round(kinds, controllers, bed.nodes, draw, durations, options.overlap))
        if now() > deadline:
            break


def describe_failure(bed, error):
    text = "VIOLATION of %s" % error if isinstance(error, Violation) else "ERROR " + "".join(traceback.format_exception(error, limit=-4))
    lines = ["  %s  %s" % (time.strftime("%T", time.localtime(time.time() - now() + moment)), what) for moment, what in bed.timeline]
    (bed.root / "timeline").write_text("\n".join(lines) + "\n")
    last_round = max((index for index, (_, what) in enumerate(bed.timeline) if what.startswith("round")), default=0)
    return "\n".join([text.rstrip()] + [line for line in lines[last_round:] if "the submission of" not in line])


def keep_evidence(bed, target_fd):
    for words in (["sacct", "-aDP", "-S", "1970-01-01", "-o", "JobID,JobName,Restarts,State,ExitCode,NodeList,FailedNode,Start,End"],
                  ["squeue", "-o", "%i %j %T %N %r"], ["sinfo", "-N", "-o", "%N %T %E"]):
        result = bed.run(*words, timeout=5)
        (bed.root / (words[0] + ".txt")).write_text(result.out + result.err)
    subprocess.run("cp -a --sparse=always log jobs users state spool timeline *.conf *.txt /proc/self/fd/%d/" % target_fd,
                   shell=True, cwd=bed.dir, pass_fds=[target_fd], stderr=subprocess.DEVNULL)


def run_cluster(options, number, directory, deadline):
    """In the cluster's namespaces. Leaves result.json in DIRECTORY, and after a failure the evidence."""
    result_file, outside = open(directory + "/result.json", "w"), os.open(directory, os.O_PATH)
    isolation.mount("tmpfs", directory, "tmpfs", options="mode=755")
    draw = random.Random("%d/%d" % (options.seed, number))
    controllers = max(CONTROLLER_COUNTS[(number - 1) % len(CONTROLLER_COUNTS)], min(kind.needs for kind in options.kinds))
    test = types.SimpleNamespace(dir=directory, clusters=[], before_down=[], after=[], say=lambda *_: None)
    bed = Testbed(test, options.controllers or controllers, options.nodes or (limits.MOST_NODES if number % 4 == 3 else 3))
    rounds, failure = Rounds(bed, random.Random(draw.random())), ""
    for signal_number in (signal.SIGTERM, signal.SIGALRM):
        signal.signal(signal_number, cluster.interrupt)
    signal.alarm(int(deadline - now()) + OVERTIME_SEC)
    try:
        run_rounds(rounds, options, draw, deadline)
    except (Exception, cluster.Interrupted) as error:
        failure = describe_failure(bed, error)
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        bed.stopping.set()
        for step in test.before_down:
            step()
    if failure:
        keep_evidence(bed, outside)
    bed.down()
    rounds.totals.update({"jobs": len(rounds.work.jobs), "failed submissions": rounds.work.refused, "clusters": 1,
                          "clusters of %d nodes" % len(bed.nodes): 1, "clusters with a SPANK plugin": int(bed.has_plugin)})
    with result_file:
        json.dump({"failure": failure, "controllers": len(bed.controllers()), "counts": rounds.counts, "totals": rounds.totals,
                   "excused": [kind for kind, _ in bed.excuses.used]}, result_file)
    return 0


class Campaign:
    def __init__(self, options):
        self.options, self.deadline = options, now() + 60 * options.minutes
        self.running, self.failures = {}, 0
        self.counts = {count: collections.Counter() for count in sorted(set(CONTROLLER_COUNTS))}
        self.totals, self.excused = collections.Counter(), collections.Counter()

    def start(self, number):
        directory = tempfile.mkdtemp(prefix="muster-faults-%d-%d-" % (self.options.seed, number))

        def body():
            os.setsid()
            return isolation.run(lambda: run_cluster(self.options, number, directory, self.deadline),
                                 settings.needed_directories() + [directory], int(self.deadline - now()) + OVERTIME_SEC + 120)
        self.running[isolation.fork(body)] = number, directory

    def collect(self):
        number, directory = self.running.pop(os.wait()[0])
        try:
            result = json.loads(pathlib.Path(directory, "result.json").read_text())
        except (OSError, ValueError):
            result = {"failure": "ERROR the cluster left no result", "controllers": 3, "counts": {}, "totals": {}, "excused": []}
            self.deadline = now()  # The next one would fail in the same way.
        self.counts[result["controllers"]].update(result["counts"])
        self.totals.update(result["totals"])
        self.excused.update(result["excused"])
        if not result["failure"]:
            shutil.rmtree(directory)
            return
        self.failures += 1
        print("%s\n  --seed %d --cluster %d (controllers: %d); logs, data and the whole timeline: %s\n"
              % (result["failure"], self.options.seed, number, result["controllers"], directory), flush=True)

    def run(self):
        try:
            for number in [self.options.cluster] if self.options.cluster else itertools.count(1):
                if len(self.running) == self.options.jobs:
                    self.collect()
                    if now() > self.deadline:
                        break
                self.start(number)
                time.sleep(0.5)
            while self.running:
                self.collect()
        finally:
            for pid in self.running:
                os.kill(pid, signal.SIGTERM)
            for pid, (_, directory) in self.running.items():
                os.waitpid(pid, 0)
                shutil.rmtree(directory)

    def report(self):
        """Prints the counts, and returns the exit code."""
        print("%-24s" % "controllers:" + "".join("%6d" % count for count in self.counts))
        faults = sum(self.counts.values(), collections.Counter())
        for name in (kind.name for kind in self.options.kinds if faults[kind.name]):
            print("%-24s" % name + "".join("%6d" % counts[name] for counts in self.counts.values()))
        print(", ".join("%d %s" % (count, what) for what, count in sorted(self.totals.items())))
        print("Excused: " + (", ".join("%d %s" % (count, kind) for kind, count in sorted(self.excused.items())) or "nothing"))
        print("seed %d: %d faults of %d of the %d kinds, %d violations or errors"
              % (self.options.seed, faults.total(), len(faults), len(self.options.kinds), self.failures))
        # A cluster with PAM or a plugin reuses nothing, and other faults can stop a burst, so only many bursts prove anything.
        expected = ("reused step daemons", "killed step daemons") if faults["kill_in_burst"] >= 40 else ()
        missing = [what for what in expected if not self.totals[what]]
        for what in missing:
            print("ERROR the bursts had no " + what)
        return int(self.failures > 0 or not faults or bool(missing))
