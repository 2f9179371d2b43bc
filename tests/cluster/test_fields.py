"""The table of job fields reaches every output; nodes show their reservation, owner and notes."""
import json
import os
import re

from harness import TOP, USER, equal, test, wait_until
from listener import READY

FULL = """-J full -N2 -n4 -c2 -q high -A second -p other --comment=remark --wckey=key --prefer=a -C b --switches=1@2 --gpus=2
--mem-per-gpu=10 --gpu-bind=closest --gpu-freq=high -t60 --time-min=10 --nice=5 --network=net --profile=task --delay-boot=5
--container=/bundle --container-id=box --ntasks-per-core=1 --ntasks-per-socket=4 --sockets-per-node=1 --cores-per-socket=1
--threads-per-core=1 --contiguous -x n3 -w n1 -o out -e err -i in -D /tmp --no-requeue -b now+1hour --deadline=now+5days --mincpus=3
--mail-type=END --mail-user=somebody --extra=more --cpu-freq=1000-2000:performance --kill-on-invalid-dep=yes --spread-job
--gres-flags=enforce-binding --batch=b --segment=2 -L lic:1 --mcs-label=label --reboot --oom-kill-step --gpu-idle=5,TERM
--any-gpu-idle=6,TERM --idle-output=7,TERM --idle-start=8,TERM --idle-progress=9,TERM"""
OTHERS = ("-a 0-9%3 --exclusive=user --mem=10 --gres=gpu:1", "-n2 --gpus-per-task=1 --mem-per-cpu=7 -s", "--gpus=1 --cpus-per-gpu=1 -N1-2",
          "--reservation=later -t5 --ntasks-per-node=2 --gpus-per-socket=1 --sockets-per-node=1",
          "--gres=gpu:1 --ntasks-per-gpu=2", "-n1 : -n1", "-t5 --retries=2 --time-left --borrow=no")
# Fields that these jobs leave the same: they need other hosts or hardware, more time, a failure, preemption, quotas or a backfill plan.
SAME = set("""cluster submit_host submit_session tmp_disk core_spec thread_spec no_spec power pending_time run_before_suspend failed_node
system_comment state_description state_note preempt_time preemptable_time planned_nodes scheduler start_basis
borrowing reclaimed_for quota_account quota quota_effective quota_used quota_borrowed quota_lent idle_gpus""".split())


def table():
    """The rows of job_fields.def for features that exist: id, label in scontrol show job, squeue field, JSON member."""
    with open(os.path.join(TOP, "proto/value/job_fields.def")) as f:
        rows = re.split(r"^MU_JOB_FIELD\(", f.read(), flags=re.M)[1:]
    for row in rows:
        name, kind = row.split(", ")[:2]
        found = [re.search(pattern, row) for pattern in (r'SHOW\("(?:\\n|[ )])*([^"=]+)=', r'COLUMN\([^,]+, "([^"]+)"', r'JSON\("([^"]+)"')]
        if kind != "ABSENT":
            yield name, *(match and match[1] for match in found)


def unique_members(pairs):
    names = [name for name, _ in pairs]
    equal(sorted(set(names)), sorted(names), "the members of a JSON object")
    return dict(pairs)


def read_json(c, *words):
    return json.loads(c.run(*words).ok().out, object_pairs_hook=unique_members)


def make_jobs(c):
    for words in ("qos high", "account second", "user root account=second"):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    c.run("scontrol", "update", "nodename=ALL", "features=a,b").ok()
    c.run("scontrol", "create", "partitionname=other", "nodes=ALL").ok()
    c.run("scontrol", "update", "partitionname=debug", "AllowServices=YES").ok()
    c.run("scontrol", "create", "reservationname=later", "starttime=now+9days", "duration=60", "nodes=n3", "users=root").ok()
    failed = c.sbatch("-o", "/dev/null", "--wrap", "srun sh -c 'exit 2'; exit 3")
    running = c.sbatch("-o", "/dev/null", "-t10", "--gres=gpu:1", "-Llic", "--wrap", "echo pause 600 >>$MUSTER_PROGRESS; sleep 600",
                       user=USER)
    c.wait_ended(failed)
    c.run("muster", "wait", running, "--state", "RUNNING").ok()
    wait_until("a second of run time", 20, lambda: c.run("squeue", "-h", "-j", running, "-o", "%M").out != "0:00\n")
    wait_until("the pause", 30, lambda: re.search(r"PausedUntil=\d", c.run("scontrol", "show", "job", running).out))
    for verb in ("suspend", "resume"):
        c.run("scontrol", verb, running).ok()
    again, shrunk = (c.sbatch("-o", "/dev/null", option, c.script("#!/bin/sh\nsleep 600\n")) for option in ("--array=3", "-N2"))
    for job in again, shrunk:
        c.run("muster", "wait", job, "--state", "RUNNING").ok()
    c.run("scontrol", "requeuehold", again).ok()
    c.run("scontrol", "update", "jobid=%d" % shrunk, "numnodes=1").ok()
    wait_until("the requeue", 20, lambda: c.run("squeue", "-h", "-j", again, "-o", "%t").out == "PD\n")
    full = c.sbatch("-H", *FULL.split(), "-d", "afterany:%d" % running, "--wrap", "true")
    c.run("scontrol", "update", "jobid=%d" % full, "admincomment=note", "sitefactor=3").ok()
    for options in OTHERS:
        c.sbatch("-H", "--wrap", "true", *options.split())
    c.run("scrontab", "-", stdin="@yearly true\n").ok()
    c.sbatch("-Jllm", "--replicas=1-2", "--target-load=4", "--scale-down-delay=60", "--mem=50", "-o", "/dev/null", "--wrap", READY)
    wait_until("a ready replica", 30, lambda: c.run("muster", "services", "llm", "--addresses").ok().out)
    return full


@test(build="plain")
def test_every_job_field(t):
    """A field that is the same for all of these jobs is a constant in that output."""
    c = t.cluster(controllers=1, nodes=3, gpus=2, settings={"Licenses": "lic:5", "ScronParameters": "enable"})
    full = make_jobs(c)
    shown = c.run("scontrol", "-d", "show", "job").ok().out.strip().split("\n\n")
    jobs = read_json(c, "squeue", "--json", "-t", "all")["jobs"]
    equal(read_json(c, "scontrol", "--json", "show", "job", full)["jobs"][0].keys(), jobs[0].keys(), "the members of both commands' jobs")
    jobs = [job | newest for job, newest in zip(jobs, read_json(c, "squeue", "--json=v0.0.45", "-t", "all")["jobs"])]
    constant = set()
    for name, label, column, member in table():
        if label and len({tuple(re.findall(r"(?:^| )%s=(\S*(?: -\S+)?)" % re.escape(label), line)) for line in shown}) < 2:
            constant.add(name + " show")
        if column and len(set(c.run("squeue", "-h", "-t", "all", "-O", column + ":0").ok().out.splitlines())) < 2:
            constant.add(name + " squeue")
        if member and len({json.dumps(job.get(member)) for job in jobs}) < 2:
            constant.add(name + " json")
    equal(" ".join(sorted(entry for entry in constant if entry.split()[0] not in SAME)), "", "fields that never vary")


@test(build="plain")
def test_node_fields(t):
    c = t.cluster(controllers=1, nodes=2)
    c.run("scontrol", "update", "nodename=n1", "comment=remark", "extra=more").ok()
    c.run("scontrol", "create", "reservationname=now", "starttime=now", "duration=60", "nodes=n2", "users=root").ok()
    job = c.sbatch("-w", "n1", "--exclusive=user", "-o", "/dev/null", "--wrap", "sleep 600", user=USER)
    c.run("muster", "wait", job, "--state", "RUNNING").ok()
    nodes = read_json(c, "scontrol", "--json", "show", "node")["nodes"]
    equal([[node[key] for key in ("comment", "extra", "owner", "reservation")] for node in nodes],
          [["remark", "more", USER, ""], ["", "", "", "now"]], "the nodes in JSON")
    equal(c.run("sinfo", "-h", "-n", "n1", "-O", "Comment,Extra").ok().out.split(), ["remark", "more"], "sinfo's notes of n1")
