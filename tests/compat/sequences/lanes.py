"""The cluster on which sequences run. It is divided into lanes that share nothing, and each lane runs one sequence at a time."""
import collections
import re

import casefile
import clusters
import harness

# These wait while the sequence holds the lock of their gate, and say that they have arrived there.
GATE = """#!/bin/sh
cd "$SLURM_JOB_WORK_DIR" && test -e %(gate)s.gate || exit 0
: >%(gate)s.reached
exec flock -s %(gate)s.gate true"""
GATES = {"PrologSlurmctld": "configuring", "Prolog": "prolog", "Epilog": "epilog"}
CONF = ["JobAcctGatherType=", "KillWait=600", "MinJobAge=3600", "MessageTimeout=60", "BatchStartTimeout=300",
        "SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=2"]


class Lane:
    """SMALL takes one job of a user, and SERIAL runs one at a time.
    The QOS CAPPED and the account TEAM each take two jobs, and limit the license SIM, of which there are four."""

    def __init__(self, number):
        self.names = {word: f"{word.lower()}_{number}" for word in "SMALL SERIAL OPEN CAPPED TEAM SIM".split()}
        self.names.update(FIRST=f"n{2 * number + 1}", SECOND=f"n{2 * number + 2}")
        self.nodes = self.expand("FIRST,SECOND")

    def expand(self, text):
        return re.sub(r"\b[A-Z]{3,}\b", lambda word: self.names.get(word[0], word[0]), text)

    def contract(self, text):
        words = {name: word for word, name in self.names.items()}
        return re.sub(r"\w+", lambda name: words.get(name[0], name[0]), text)


def directives(lanes):
    licenses = [lane.names["SIM"] for lane in lanes]
    given = collections.defaultdict(list, {word: [] for word in casefile.DIRECTIVES})
    given["nodes"] = [f"{2 * len(lanes)} CPUs=8 RealMemory=8000"]
    given["conf"] = CONF + [f"{key}={clusters.DIR}/{gate}" for key, gate in GATES.items()]
    given["conf"] += ["Licenses=" + ",".join(name + ":4" for name in licenses), "GresTypes=",
                      "AccountingStorageTRES=" + ",".join("license/" + name for name in licenses)]
    given["conf"] += [lane.expand(f"PartitionName={name} Nodes={lane.nodes} MaxTime=60")
                      for lane in lanes for name in ("SMALL", "SERIAL", "OPEN")]
    given["file"] = [gate + "\n" + GATE % {"gate": gate} for gate in GATES.values()]
    return given


def set_up(cluster, lanes):
    def each(word):
        return ",".join(lane.names[word] for lane in lanes)

    def change(*words):
        ran = cluster.run(*words)
        harness.check(ran.returncode == 0, "%s: %s%s", words, ran.stdout, ran.stderr)

    commands = ["add qos gold,silver", f"add qos {each('SMALL')} MaxSubmitJobsPerUser=1", f"add qos {each('SERIAL')} MaxJobsPerUser=1"]
    for lane in lanes:
        commands += [lane.expand("add qos CAPPED MaxSubmitJobsPerUser=2 MaxTRESPerUser=license/SIM=3"),
                     lane.expand("add account TEAM GrpSubmitJobs=2 GrpTRES=license/SIM=3")]
    commands += [f"add user alice account={each('TEAM')}", f"modify user alice set qos+={each('CAPPED')}"]
    for command in commands:
        change("sacctmgr", "-i", *command.split())
    for lane in lanes:
        for name in (lane.names["SMALL"], lane.names["SERIAL"]):
            cluster.wait_until("a new QOS", lambda: not cluster.run("scontrol", "update", "partition=" + name, "qos=" + name).returncode)
    last = lanes[-1].expand("-p OPEN -A TEAM -q CAPPED").split()
    cluster.wait_until("the associations", lambda: not cluster.run("sbatch", "--test-only", "--uid=alice", *last, "--wrap=true").returncode)
