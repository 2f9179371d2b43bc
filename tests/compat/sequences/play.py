"""Runs one sequence in a lane, and returns the facts that are compared.

No result depends on speed. Gates keep the job in its state, and the lane's nodes are drained, so that nothing starts or finishes while
the commands run. Then the gates open, and the jobs are looked at. Last, the nodes return, and the jobs are looked at again."""
import fcntl
import itertools
import pathlib
import re
import shutil
import subprocess
import threading
import time

import clusters
import harness

WAIT_SEC = 120 * harness.SLOW
# The script of the sequence's job waits at its gate. With an argument, its first run outlasts SIGTERM there.
SCRIPT = """#!/bin/sh
if [ -n "$1" ] && [ -z "$SLURM_RESTART_COUNT" ]; then trap '' TERM; gate=epilog; else gate=script; fi
: >script.reached
exec flock -s $gate.gate true
"""
FIELDS = "JobState JobName Account QOS Partition TimeLimit Requeue Restarts Nice Comment AdminComment Licenses ExcNodeList MailType".split()
# A job with one of these reasons waits for the scheduler or for the drained nodes.
PASSING_REASON = re.compile(r"None|Priority|Resources|Cleaning|Prolog|ReqNodeNotAvail.*|Nodes_required.*")
OWN_REASON = re.compile(r"JobHeld\w+|Dependency\w*|BeginTime|job_requeued_in_held_state")
ASSOCIATION = "format=User,Fairshare,MaxJobs,GrpJobs,GrpTRES,MaxWall,QOS"
serial_numbers = itertools.count()
# A load reads all records and then writes, so two at once could refuse each other.
loading = threading.Lock()


class Stuck(Exception):
    pass


def wait_for(what, condition, pause_sec=0.2):
    end = time.monotonic() + WAIT_SEC
    while not (result := condition()):
        if time.monotonic() > end:
            raise Stuck(what)
        time.sleep(pause_sec)
        pause_sec = min(1.3 * pause_sec, 2)
    return result


def is_in_passing(job):
    return job["JobState"] in ("COMPLETING", "CONFIGURING") or job["Reason"] == "Prolog"


def is_eligible(job):
    return job["JobState"] == "PENDING" and not OWN_REASON.fullmatch(job["Reason"])


def begins_later(job):
    """Later than the delay after a requeue."""
    return job["EligibleTime"][0].isdigit() and job["EligibleTime"] > time.strftime("%FT%T", time.gmtime(time.time() + 1800))


def summary(job, is_final):
    facts = {key: job.get(key, "").replace("(null)", "") for key in FIELDS}
    facts["Partition"] = ",".join(sorted(facts["Partition"].split(",")))
    if job["JobState"] == "PENDING":
        facts["BeginsLater"] = str(begins_later(job))
        facts["Held"] = str(job["Priority"] == "0")
        if job["Priority"] == "0" or (is_final and not begins_later(job)):
            facts["Reason"] = job["Reason"]
    elif job["JobState"] == "RUNNING":
        facts["AllocTRES"] = job["AllocTRES"]
    return facts


class Play:
    def __init__(self, cluster, lane, guard):
        """GUARD is a job that stays held."""
        self.cluster, self.lane, self.guard = cluster, lane, guard
        self.name = "sequence%d" % next(serial_numbers)
        self.directory = pathlib.Path("/tmp/work", self.name)
        self.directory.mkdir(parents=True)
        self.directory.chmod(0o777)
        self.jobs, self.helpers, self.gates, self.facts = [], [], {}, {}

    def run(self, command):
        words = self.lane.expand(command).replace("GUARD", self.guard).replace("JOB", "".join(self.jobs[:1])).split()
        if words[0] == "owner":
            words[:1] = [clusters.DIR + "/setpriv", "--reuid=alice", "--regid=alice", "--clear-groups"]
        return subprocess.run(words, env=self.cluster.environment, cwd=self.directory, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=WAIT_SEC)

    def must(self, command):
        ran = self.run(command)
        if ran.returncode:
            raise Stuck(f"{command}: {self.lane.contract(ran.stderr)}")
        return ran.stdout

    def close_gate(self, name):
        self.gates[name] = open(self.directory / (name + ".gate"), "w")
        fcntl.flock(self.gates[name], fcntl.LOCK_EX)

    def open_gates(self, *names):
        for name in set(names) & set(self.gates):
            fcntl.flock(self.gates[name], fcntl.LOCK_UN)
            self.gates.pop(name).close()

    def reach(self, gate):
        wait_for("the gate " + gate, (self.directory / (gate + ".reached")).exists, 0.05)

    def show(self, job):
        return dict(re.findall(r"(?:^| )([\w/:]+)=(\S*)", self.must("scontrol -o show job " + job)))

    def settled(self, job, also=lambda _: True):
        return wait_for("a settled state", lambda: (shown := self.show(job)) and not is_in_passing(shown) and also(shown) and shown)

    def submit(self, command, argument=""):
        ran = self.run(f"{command} --parsable -t 10 -o /dev/null -J job script {argument}")
        if not ran.returncode:
            self.jobs.append(ran.stdout.strip())
        return ran

    def enter(self, state, options):
        """Of a list of partitions, the job gets the last."""
        (self.directory / "script").write_text(SCRIPT)
        for gate in {"script", "epilog", state} & {"script", "epilog", "configuring", "prolog"}:
            self.close_gate(gate)
        passed_over = re.findall(r"(\w+),", options)
        for partition in passed_over:
            self.must(f"scontrol update partition={partition} state=down")
        slowly = "slowly" if state in ("cancelling", "requeuing-slowly") else ""
        try:
            if (ran := self.submit(f"owner sbatch {options} {'-H' if state == 'held' else ''}", slowly)).returncode:
                raise Stuck("the submission: " + self.lane.contract(ran.stderr))
            if state != "held":
                self.reach(state if state in self.gates else "script")
            self.must(f"scontrol update nodename={self.lane.nodes} state=drain reason=sequence")
        finally:
            for partition in passed_over:
                self.must(f"scontrol update partition={partition} state=up")
        if state == "suspended":
            self.must("scontrol suspend JOB")
        elif state == "cancelling":
            self.must("scancel JOB")
        elif state.startswith("requeu"):
            self.must("scontrol requeuehold JOB" if state == "requeuing-held" else "scontrol requeue JOB")
        elif state in ("exiting", "ended"):
            self.open_gates("script")
            self.reach("epilog")
            wait_for("the end of the script", lambda: self.show("JOB")["JobState"] == "COMPLETING")
            self.close_gate("script")
        if state in ("requeued", "ended"):
            self.open_gates("epilog")
            self.settled("JOB")

    def note(self, number, ran):
        error = self.lane.contract(re.sub(r"\b77\d{4}\b", "ID", ran.stderr))
        self.facts[f"command {number}"] = "refused" if ran.returncode else "accepted"
        if ran.returncode:
            self.facts[f"message {number}"] = " ".join(error.split())

    def look(self, stage, shown):
        for number, job in enumerate(shown):
            for key, value in summary(job, stage == "last").items():
                self.facts[f"{stage} job{number}.{key}"] = self.lane.contract(value)

    def schedule(self, shown):
        """Lifts the delay after a requeue, and returns the jobs as they are when the scheduler has done what it can."""
        if shown[0]["JobState"] == "PENDING" and shown[0]["Restarts"] != "0" and not begins_later(shown[0]):
            self.run("scontrol update job=JOB starttime=now")
        self.must(f"scontrol update nodename={self.lane.nodes} state=resume")
        waiting = [job for job, was in zip(self.jobs, shown) if was["JobState"] == "PENDING" and was["Priority"] != "0"]
        if not waiting:
            return shown

        def is_decided(job):
            is_due = job["Reason"] == "BeginTime" and not begins_later(job)
            return job["JobState"] != "PENDING" or not (is_due or PASSING_REASON.fullmatch(job["Reason"]))

        now = [self.settled(job, is_decided) if job in waiting else was for job, was in zip(self.jobs, shown)]
        if not any(job["JobState"] == "PENDING" and job["Priority"] != "0" and not begins_later(job) for job in now):
            return now
        # A reason may be older than the last change. The start of a later job shows that the scheduler has looked again.
        self.helpers.append(self.must("sbatch --parsable -p OPEN -t 1 --nice=1000 -o /dev/null --wrap=:>seen").strip())
        wait_for("a later job", (self.directory / "seen").exists)
        return [self.settled(job, is_decided) if job in waiting else was for job, was in zip(self.jobs, shown)]

    def play_job(self, sequence):
        self.enter(*sequence.start.split(None, 1))
        for number, command in enumerate(sequence.commands, 1):
            self.note(number, self.submit(command) if "sbatch" in command else self.run(command))
        self.open_gates("configuring", "prolog", "epilog")
        shown = [self.settled(job) for job in self.jobs]
        self.look("first", shown[:1])
        self.look("last", self.schedule(shown))

    def clear(self):
        jobs = self.jobs + self.helpers
        self.open_gates("configuring", "prolog", "epilog")
        if jobs:
            self.run("scancel " + " ".join(jobs))
        self.open_gates("script")
        if jobs:
            wait_for("the end of the jobs", lambda: not self.must("squeue -h -o %i -j " + ",".join(jobs + [self.guard])).split()[1:], 0.3)
            self.note_leaks()

    def note_leaks(self):
        """No job is left, so each count of the lane should be 0."""
        shown = self.must("scontrol show assoc_mgr flags=qos,assoc qos=SMALL,SERIAL,CAPPED accounts=TEAM")
        leaks = set(re.findall(r"\b(GrpJobs|GrpSubmitJobs|GrpTRES)=\S*\([1-9]", shown))
        if " Used=0 " not in self.must("scontrol -o show licenses SIM"):
            leaks.add("Licenses")
        if leaks:
            self.facts["leaked"] = ",".join(sorted(leaks))

    def load(self, kind, setting):
        key, value = setting.split("=", 1)
        given = {kind: f":{key}='{value}'"}
        lines = [f"Cluster - '{self.cluster.name}'", "Parent - 'root'", f"Account - '{self.name}'{given.get('account', '')}"]
        lines += [f"Parent - '{self.name}'", f"User - 'bob':DefaultAccount='lab'{given['user']}"] if kind == "user" else []
        (self.directory / "records.cfg").write_text("\n".join(lines) + "\n")
        return self.run("sacctmgr -i load file=records.cfg")

    def play_records(self, sequence):
        with loading:
            self.must(f"sacctmgr -i add account {self.name}")
            self.must(f"sacctmgr -i add user bob account={self.name}")
            for command in sequence.commands:
                verb, kind, setting = command.split()
                which = {"account": f"account {self.name}", "user": f"user bob where account={self.name}"}[kind]
                if verb == "load":
                    self.load(kind, setting)
                else:
                    self.run(f"sacctmgr -i modify {which} set " + re.sub(r"^QOS=([+-])", r"QOS\1=", setting))
            for line in self.must(f"sacctmgr -nP show assoc account={self.name} {ASSOCIATION}").splitlines():
                user, *values = line.split("|")
                for key, value in zip(ASSOCIATION.split(",")[1:], values):
                    self.facts[f"last {user and 'user' or 'account'}.{key}"] = value

    def play(self, sequence):
        try:
            if sequence.state == "records":
                self.play_records(sequence)
            else:
                self.play_job(sequence)
        except Stuck as what:
            self.facts["stuck"] = str(what)
        self.clear()
        shutil.rmtree(self.directory)
        return self.facts
