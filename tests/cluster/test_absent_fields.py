"""Every field is optional on the wire. A request that lacks one stops no daemon, and no command that shows its result."""
import contextlib
import hashlib
import itertools
import os
import socket
import struct
import time

import schema
import wire
from harness import check, equal, test, wait_until
from stored_clusters import special_case, start_agent, stored_cluster
from test_upgrade import wait_upgraded

STREAM_STEP_ASK, STREAM_GRANTED = 1, 2
SCRIPT = b"#!/bin/sh\necho ran\n"
SCRIPT_HASH = hashlib.blake2b(SCRIPT, digest_size=32).digest()
READERS = ("squeue -t all -o %all", "squeue -t all --json", "scontrol -d show job", "sacct -a -o ALL", "sacct -a --json", "sprio",
           "scontrol show step", "scontrol --json show reservation", "scontrol --json show partition", "scontrol show assoc_mgr",
           "sreport job SizesByAccount end=now", "sreport user top end=now", "muster suspects", "scrontab -l",
           "sinfo -o %all", "sinfo --json", "scontrol show node", "scontrol show partition", "scontrol show config", "scontrol ping",
           "scontrol show reservation", "scontrol show licenses", "scontrol show topology", "muster config get", "muster config diff",
           "sacctmgr show assoc", "sacctmgr show qos", "sacctmgr show transactions", "sshare -a", "strigger --get",
           "sreport cluster utilization end=now", "muster events --from @1", "muster audit acts", "muster diff @3")


def send(c, ask, values):
    request = {"id": {"birth_usec": int(time.time() * 1e6), "nonce": os.urandom(16)}, ask: values}
    return wire.request(c.socket("c1"), schema.encode("Request", request), 60)


def submission(c, **more):
    spec = {"name": "j", "batch": 1, "nodes_min": 2, "ntasks": 2, "mem_node_mib": 50, "work_dir": c.home, "script_hash": SCRIPT_HASH}
    return {"spec": {**spec, **more}, "blob": [{"hash": SCRIPT_HASH, "data": SCRIPT}]}


def check_alive(c, description):
    check(not c.errors(), "after %s: %s", description, c.errors())


def check_readers(c, description):
    for command in READERS:
        c.run(*command.split())
    check_alive(c, description)


def send_variants(c, ask, base, words, kind=None, after=check_alive, skip=()):
    """With KIND, BASE is an event of that kind. SKIP has the beginnings of descriptions."""
    name = (schema.MESSAGES["Event"][kind] if kind else schema.MESSAGES["Request"][ask])[0]
    for description, values in [("nothing absent", base), *schema.sparse(name, base, words)]:
        if description.startswith(skip):
            continue
        description = "%s with %s" % (kind or ask, description)
        try:
            reply = send(c, ask, {"event": {kind: values}} if kind else values)
        except OSError as error:
            check(False, "%s: %s", description, error)
        accepted = not wire.one(reply, 1)
        check(accepted or not base or values is not base, "%s was refused: %s", description, wire.one(reply, 2))
        if accepted:
            after(c, description)


def finish_jobs(c):
    for job, is_batch in (line.split() for line in c.run("squeue", "-h", "-O", "JobID,BatchFlag").ok().out.splitlines()):
        if is_batch == "0":  # Nobody will use that allocation.
            c.run("scancel", job)
    wait_until("the end of the jobs", 120, lambda: not c.run("squeue", "-h").ok().out)


def send_step(c, values):
    """Returns the start of the answer."""
    data, received = schema.encode("StepAsk", values), b""
    with socket.socket(socket.AF_UNIX) as agent, contextlib.suppress(TimeoutError):
        agent.connect(c.c["run"] + "/agent.n1.sock")
        agent.settimeout(30)
        agent.sendall(struct.pack(">IBBH", len(data), STREAM_STEP_ASK, 0, 0) + data)
        received = agent.recv(65536)
    return received


@test(sizes="ci full", prolog=False, seconds=300)
def test_absent_fields(t):
    c = t.cluster(controllers=1, nodes=2)
    held = c.sbatch("-H", "-N2", "-n2", "--wrap", "true")
    send_variants(c, "submit", submission(c), ["distribution", "gpu"])
    send_variants(c, "event", {"job": held, "spec": {"comment": "c"}}, ["distribution", "gpu"], "job_update")
    c.run("scontrol", "release", held).ok()
    finish_jobs(c)
    for kind, row in schema.MESSAGES["Event"].items():
        if row[0] in schema.MESSAGES and kind not in ("author", "request"):
            send_variants(c, "event", {}, ["x"], kind)
    for ask, row in schema.MESSAGES["Request"].items():
        if row[0].endswith(("Ask", "Query")) and ask not in ("event", "reconfigure"):
            send_variants(c, ask, {}, ["x"])

    finish_jobs(c)
    job = c.sbatch("-N2", "--exclusive", "--gres=gpu:1", "-o", "steps", "--wrap", "sleep 600")
    c.read("steps", 60)
    step = {"job": job, "ntasks": 1, "nodes": 1, "argv": "/bin/true", "work_dir": "/", "name": "s", "overlap": 1}
    part = {"part": {"node": "n1", "task": 0, "cpu_list": "0", "cpus": 1, "gres": {"name": "gpu", "count": 1}},
            "whole": {"step": itertools.count(1000).__next__, "node_list": "n1", "nodes": 1, "ntasks": 1, "tasks_per_node": "1",
                      "mapping": "(vector,(0,1,1))"}}
    for base in ({**step, "gres": {"name": "gpu", "count": 1}}, {**step, **part}):
        answer = send_step(c, base)
        check(answer[4] == STREAM_GRANTED, "a complete step was refused: %r", answer)
        for description, values in schema.sparse("StepAsk", base, ["gpu"]):
            check(send_step(c, values), "no answer to a step with %s", description)
            check_alive(c, "a step with " + description)
    c.run("scancel", job).ok()
    c.wait_ended(job)
    check_readers(c, "all requests")
    equal(c.run("srun", "-N2", "echo", "ran").ok().out, "ran\n" * 2, "the output of a new job")


@test(prolog=False, seconds=300)
def test_absent_fields_of_administrators(t):
    c = t.cluster(controllers=1, nodes=2, settings={"MaxNodeCount": "200"})
    number, now = itertools.count(100).__next__, int(time.time() * 1e6)
    imports = []

    def name():
        return "x%d" % number()

    times = {"start_usec": now - 2000000, "end_usec": now - 1000000, "state": 3, "node_list": "n1"}
    run = {"job": {"id": number, "imported": {"alloc_tres": "cpu=1,gres/gpu=1"}, "spec": {"name": "i"}, "user": "root", "account": "a",
                   "partition": "p", "qos": "normal", "submit_usec": now - 3000000, "node_count": 1, **times},
           "step": {"name": "s", "usage": {}, **times}}
    send_variants(c, "event", {"serial": lambda: len(imports) + 1, "next_job_id": 9000, "run": run}, ["gpu"], "jobs_imported",
                  lambda *accepted: imports.append(check_alive(*accepted)),
                  skip=("run.step=", "run.step.state"))  # The harness takes a step without a state for a pending one.
    for kind, base in (
            ("accounts_changed", {"change": {"qos": {"name": name, "create": 1, "limits": {"max_jobs": 2}}}, "line": "l"}),
            ("partition_update", {"conf": {"name": name, "nodes": "n1"}, "create": 1}),
            ("nodes_changed", {"create": {"name": name, "cpus": 1, "state": "FUTURE"}}),
            ("node_update", {"node": "n2", "state": "DRAIN", "reason": "r"}),
            ("reservation_changed", {"create": 1, "set_users": 1, "duration_sec": 60, "row": {
                "name": name, "nodes": "n2", "user": "root", "start_usec": lambda: now + number() * 3600000000}}),
            ("trigger_set", {"trigger": {"types": 1, "nodes": "n1", "program": lambda: "/bin/true " + name()}})):
        send_variants(c, "event", base, ["gpu", "n2"], kind)
    check_readers(c, "all requests")
    equal(c.run("srun", "-t1", "echo", "ran").ok().out, "ran\n", "the output of a new job")


@test(sizes="full", prolog=False, seconds=900)
def test_absent_fields_in_configuration(t):
    c = t.cluster(controllers=1, nodes=2)
    base = schema.decode("ReconfigureAsk", wire.one(send(c, "read_config", {}), schema.MESSAGES["Reply"]["read_config"][1]))
    send_variants(c, "reconfigure", base, ["x"], after=check_readers)
    c.run("scontrol", "reconfigure").ok()


@test(sizes="ci full", prolog=False)
def test_absent_fields_in_the_log(t):
    """0.2.0 accepted such jobs. The first four have hints without a name or a value, and /tmp as their directory."""
    c = stored_cluster(t, special_case("absent-fields"), nodes=2)
    c.start("c1")
    wait_upgraded(c)
    equal(len(c.run("squeue", "-h", "-t", "all").ok().out.splitlines()), 42, "the number of stored jobs")
    for node in c.c["nodes"]:
        start_agent(c, node)
    check_readers(c, "the upgrade")
    held, jobs = c.run("squeue", "-h", "-o", "%A").ok().out.split(), [1, 2, 3, 4]
    c.run("scontrol", "release", ",".join(held))
    c.wait_ended(*jobs)
    equal([c.read("/tmp/slurm-%d.out" % job) for job in jobs], ["ran\n"] * len(jobs), "the jobs' output")
    finish_jobs(c)
    check_readers(c, "the jobs")
    refusal = wire.one(send(c, "submit", submission(c, hint=[{"name": "distribution"}])), 2)
    check(b"Hint.value" in refusal, "a new job of that kind was not refused")
