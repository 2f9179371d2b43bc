"""Runs allocation cases on a cluster, Slurm or Muster, and returns what its commands and tasks report.

The cluster has several lanes: partitions of equally many nodes, which run one case at a time."""
import collections
import os
import queue
import re
import select
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

PATIENCE_SEC = 90
ACCOUNTING_FIELDS = "jobid,state,reqtres,ntasks,alloctres"
# What runs on the first two nodes of a busy lane. The third is idle.
BACKGROUND = ["-w n1 -c4 --mem=4000 --gres=gpu:2", "-w n1 -c2 --mem=2000 --gres=gpu:1", "-w n2 -c4 --mem=4000 --gres=gpu:2"]


class Hardware(NamedTuple):
    nodes: int  # of one lane
    memory: int
    topology: tuple  # sockets, cores per socket, threads per core


HARDWARE = {"flat": Hardware(3, 8000, (2, 4, 1)), "smt": Hardware(3, 8000, (2, 2, 2)),
            "large": Hardware(4, 16000, (2, 8, 1)), "large-smt": Hardware(4, 16000, (2, 8, 2))}


class Lane(NamedTuple):
    index: int
    hardware: str
    load: str

    @property
    def name(self):
        return f"lane{self.index}"

    @property
    def nodes(self):
        size = HARDWARE[self.hardware].nodes
        return [f"n{size * self.index + i + 1}" for i in range(size)]


def lanes(cases, count):
    """About COUNT lanes, divided as CASES need them."""
    needed = collections.Counter((case.hardware, case.load) for case in cases)
    kinds = [kind for kind in sorted(needed) for _ in range(min(needed[kind], max(1, round(count * needed[kind] / len(cases)))))]
    return [Lane(i, *kind) for i, kind in enumerate(kinds)]


def in_first_lane(text, lane):
    """TEXT with the node names of any lane of LANE's size replaced by n1, n2 and so on."""
    def renumber(names):
        return re.sub(r"\d+", lambda number: str((int(number[0]) - 1) % len(lane.nodes) + 1), names[0])
    return re.sub(r"\bn(\d+\b|\[[\d,-]+\])", renumber, text)


class Observer:
    def __init__(self, env, lane, directory):
        self.env, self.lane, self.directory = env, lane, directory
        self.report, self.release = (self.fifo(name) for name in ("report", "release"))
        self.script = os.path.join(directory, "job.sh")
        with open(self.script, "w", encoding="utf-8") as f:
            f.write(f"#!/bin/sh\n{{ env; echo END; }} >{directory}/report\nread line <{directory}/release\n")
        os.chmod(self.script, 0o755)

    def fifo(self, name):
        os.mkfifo(os.path.join(self.directory, name))
        return os.open(os.path.join(self.directory, name), os.O_RDWR)

    def close(self):
        os.close(self.report)
        os.close(self.release)

    def start(self, words, env=None, stdin=subprocess.DEVNULL):
        words = [re.sub(r"\bn([1-4])\b", lambda name: self.lane.nodes[int(name[1]) - 1], word) for word in words]
        return subprocess.Popen(words, env=env or self.env, cwd=self.directory, stdin=stdin, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)

    def finish(self, process):
        try:
            out, err = process.communicate(timeout=PATIENCE_SEC)
        except subprocess.TimeoutExpired:
            process.kill()
            out, err = process.communicate()
        return {"exit": process.returncode, "out": in_first_lane(out, self.lane), "err": in_first_lane(err, self.lane)}

    def run(self, *words):
        return self.finish(self.start(words))["out"]

    def queue(self):
        return self.run("squeue", "-h", "-p", self.lane.name, "-n", "case", "-o", "%i %T %D %C %r").split()

    def wait_for(self, what, condition):
        pause, deadline = 0.02, time.monotonic() + PATIENCE_SEC
        while not condition():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.lane.name}: {what} took more than {PATIENCE_SEC} s")
            time.sleep(pause)
            pause = min(pause * 2, 0.5)

    def occupy(self):
        for options in BACKGROUND:
            self.run("sbatch", "-p", self.lane.name, "-o/dev/null", "-mblock:block", *options.split(), "--wrap=sleep 9999")
        self.wait_for("starting the background jobs",
                      lambda: self.run("squeue", "-h", "-p", self.lane.name, "-o%t").split() == ["R"] * len(BACKGROUND))

    def await_start(self, signal_fd, process):
        """None when SIGNAL_FD is readable or PROCESS has ended; otherwise the queue entry of the job, which has to wait."""
        pause, deadline = 0.25, time.monotonic() + PATIENCE_SEC
        while not select.select([signal_fd], [], [], pause)[0] and not (process and process.poll() is not None):
            entry = self.queue()
            if entry[1:2] == ["PENDING"] and entry[4] not in ("None", "Priority") or time.monotonic() > deadline:
                return entry
            pause = min(pause * 2, 1)
        return None

    def job_environment(self):
        text = b""
        while not text.endswith(b"END\n"):
            text += os.read(self.report, 65536)
        return dict(line.split("=", 1) for line in text.decode().splitlines() if "=" in line)

    def run_step(self, case, env, seen):
        other = None
        if case.beside is not None:
            other = self.start(["srun", "-I", *case.beside, "sh", "-c", "echo; exec cat"], env, subprocess.PIPE)
            seen["beside"] = bool(other.stdout.readline())
        seen["step"] = self.finish(self.start(["srun", "-I", "-l", *case.step, "env"], env))
        if other:
            self.finish(other)

    def observe(self, case):
        """What the job of CASE is given, or why it is not; the lane is free again afterwards."""
        words = [case.command, "-p", self.lane.name, "-J", "case", *case.job]
        seen, waiting = {}, None
        if case.command == "srun":
            process = self.start(words + ["-l", "env"])
            waiting = self.await_start(process.stdout, process)
        elif case.command == "salloc":
            process = self.start(words + [self.script])
            waiting = self.await_start(self.report, process)
        else:
            process, seen["submit"] = None, self.finish(self.start(words + ["-o/dev/null", self.script]))
            if seen["submit"]["exit"]:
                return seen
            waiting = self.await_start(self.report, None)
        if waiting:
            seen["waiting"] = waiting
            self.run("scancel", waiting[0])
        elif select.select([self.report], [], [], 0)[0]:
            env = self.job_environment()
            seen["env"] = {name: in_first_lane(value, self.lane) for name, value in env.items()}
            self.run_step(case, env, seen)
            seen["show"] = self.run("scontrol", "-d", "show", "job", env["SLURM_JOB_ID"])
            os.write(self.release, b"\n")
        if process:
            seen["submit"] = self.finish(process)
        job = re.search(r"SLURM_JOB_ID=(\d+)", seen["submit"]["out"])
        if job:
            seen["show"] = self.run("scontrol", "-d", "show", "job", job[1])
        self.wait_for("ending the job", lambda: not self.queue())
        return seen


def add_accounting(env, lane, results):
    """Gives each job that ran the sacct rows of itself and its steps, once all have ended there."""
    by_id = {re.match(r"JobId=(\d+)", seen["show"])[1]: seen for seen in results if seen.get("show")}
    deadline = time.monotonic() + PATIENCE_SEC
    while by_id:
        out = subprocess.run(["sacct", "-nP", "--noconvert", "-j", ",".join(by_id), "-o", ACCOUNTING_FIELDS],
                             env=env, check=True, text=True, stdout=subprocess.PIPE).stdout
        rows = {}
        for line in in_first_lane(out, lane).splitlines():
            rows.setdefault(re.match(r"\d+", line)[0], []).append(line)
        for job, lines in rows.items():
            if time.monotonic() > deadline or not any(re.search(r"\|(RUNNING|PENDING)\|", line) for line in lines):
                by_id.pop(job)["sacct"] = lines
        if time.monotonic() > deadline:
            break
        time.sleep(1 if by_id else 0)


def observe_all(env, all_lanes, cases):
    """{case: observation}. The lanes work at the same time."""
    todo = {(lane.hardware, lane.load): queue.SimpleQueue() for lane in all_lanes}
    results = {}
    for case in cases:
        todo[case.hardware, case.load].put(case)

    def work(lane):
        with tempfile.TemporaryDirectory(prefix="allocation-") as directory:
            observer = Observer(env, lane, directory)
            try:
                if lane.load == "busy" and not observer.run("squeue", "-h", "-p", lane.name):
                    observer.occupy()
                while True:
                    case = todo[lane.hardware, lane.load].get_nowait()
                    results[case] = observer.observe(case)
            except queue.Empty:
                pass
            finally:
                observer.close()

    with ThreadPoolExecutor(len(all_lanes)) as pool:
        list(pool.map(work, all_lanes))
    add_accounting(env, all_lanes[0], results.values())
    return results
