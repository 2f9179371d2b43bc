"""Reads the state of a cluster as its users and operators do."""
import http.client
import pathlib
import re

import job_states
from harness import USER, local

from . import limits
from .records import Health, Run
from .testbed import METRICS_PORT

ALL_TIME = ("-S", "1970-01-01", "-E", "2100-01-01")
SACCT = ("sacct", "-aDnP", *ALL_TIME)
IDS_PER_QUERY = 1000


def node_set(text):
    return frozenset("n%d" % k for low, high in re.findall(r"(\d+)(?:-(\d+))?", text) for k in range(int(low), int(high or low) + 1))


def runs(bed):
    text = bed.insist(*SACCT, "-X", "-u", USER, "-o", "JobName,JobIDRaw,Restarts,State,NodeList,FailedNode,ElapsedRaw,ExitCode",
                      via="login")
    return [Run(name, int(job), int(restarts), state.split()[0], node_set(nodes), failed, int(elapsed), code)
            for name, job, restarts, state, nodes, failed, elapsed, code in (line.split("|") for line in text.splitlines())
            if name != "fault"]


def accounting(bed):
    """{controller: its records of all jobs and steps}"""
    fields = "JobID,JobName,Restarts,State,ExitCode,NodeList,Submit,Start,End,AllocTRES"
    return {name: bed.insist(*SACCT, "-o", fields, via=name) for name in bed.controllers()}


def states(bed, also_jobs):
    """{job: state} of all users. sacct lists a job that was never eligible only by its ID, and never shows COMPLETING."""
    text = bed.insist("sacct", "-aXnP", *ALL_TIME, "-o", "JobID,State", via="login")
    ids = sorted({job_states.family(job) for job in [*also_jobs, *job_states.recorded(text)]})
    for first in range(0, len(ids), IDS_PER_QUERY):
        text += bed.insist("sacct", "-aXnP", "-j", ",".join(ids[first:first + IDS_PER_QUERY]), "-o", "JobID,State", via="login")
    return job_states.recorded(text + bed.insist("squeue", "-ah", "-t", "COMPLETING", "-o", "%i|COMPLETING", via="login"))


def freezes(bed):
    """How often each node has frozen its jobs."""
    return {node: pathlib.Path(bed.dir, "log", node + ".log").read_text(errors="replace").count(" are frozen") for node in bed.nodes}


def nodes(bed):
    rows = (line.split("|", 2) for line in bed.insist("sinfo", "-hN", "-p", "debug", "-o", "%N|%T|%E", via="login").splitlines())
    return {node: ("missing", "") for node in bed.nodes} | {node: (state, reason) for node, state, reason in rows}


def gpus_in_use(bed):
    text = bed.insist("sinfo", "-hN", "-p", "debug", "-O", "NodeList:20,GresUsed:60", via="login")
    return {node: int(count) for node, count in re.findall(r"^(\S+) +gpu:\w+:(\d+)", text, re.M)}


def readyz(address):
    connection = http.client.HTTPConnection(address, METRICS_PORT, timeout=2)
    try:
        connection.request("GET", "/readyz")
        reply = connection.getresponse()
        return reply.status, reply.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        return None, str(error)
    finally:
        connection.close()


def health(bed):
    """Doctor compares its configuration with the cluster's, so here the daemons' sockets are hidden by a mount."""
    bed.shared_directory(bed.c["run"] + "/login/munge")
    doctor = bed.run(*local.with_run_dir(bed.c, "login"), "muster", "doctor", timeout=limits.PATIENCE)
    findings = [" ".join(line.split()) for line in doctor.out.splitlines() if line.lower().startswith(("fault", "warn"))]
    return Health(doctor.code, "\n".join(findings), {name: readyz(host["addr"]) for name, host in bed.c["controllers"].items()})


def skipped_ids(bed):
    """The ranges of job IDs that restores and recoveries have skipped."""
    logs = "".join(path.read_text(errors="replace") for path in (bed.root / "log").glob("c*.*"))
    return [range(int(first), int(end)) for end, first in re.findall(r"Job IDs continue at (\d+), .* from (\d+) on", logs)]
