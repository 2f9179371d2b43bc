"""Sends the requests of requests.txt to one cluster, and collects the replies."""
import json
import os
import pathlib
from multiprocessing import Pipe

import casefile
import clusters
import execute
import harness
import rest
from normalise import FIRST_JOB_ID

HERE = pathlib.Path(__file__).parent
VERSIONS = ("v0.0.40", "v0.0.41", "v0.0.42")
ONLY_FROM = {"db/ping": "v0.0.42", "job/allocate": "v0.0.41"}
CONF = ["Licenses=tool:2", "MaxNodeCount=8", "AccountingStoreFlags=job_comment,job_env,job_script"]


def connect(cluster):
    return rest.Client("http://127.0.0.1:%d" % clusters.REST_PORT, cluster.run("scontrol", "token").stdout.strip().partition("=")[2])


def parsed(text):
    try:
        return json.loads(text)
    except ValueError:
        return {"text": text}


def answer(cluster, client, line, version):
    for i in range(10):
        line = line.replace("{job%d}" % i, str(FIRST_JOB_ID + i))
    method, _, words = line.replace(clusters.NAME, cluster.name).partition(" ")
    first, _, others = words.partition(" ")
    if method in ("$", "json"):
        ran = cluster.run("bash", "-c", "cd /tmp; " + (words if method == "$" else "%s --json=%s %s" % (first, version, others)))
        return {"status": ran.returncode, "body": parsed(ran.stdout.replace(cluster.name, clusters.NAME))}
    version = max(version, ONLY_FROM.get(first, ""))
    path = "/slurmdb/%s/%s" % (version, first[3:]) if first.startswith("db/") else "/slurm/%s/%s" % (version, first)
    reply = client.request(method, path, others.encode() or None, {"Content-Type": "application/json"} if others else None)
    return {"method": method, "path": path, "status": reply.status, "body": parsed(reply.text.replace(cluster.name, clusters.NAME))}


def collect(kind, version):
    """Returns the server's OpenAPI document, and a list of (line, reply)."""
    directives = {word: [] for word in casefile.DIRECTIVES} | {"conf": CONF, "rest": ["yes"]}
    cluster = clusters.Slurm(directives) if kind == "slurm" else clusters.Muster(directives)
    lines = [line for line in (HERE / "requests.txt").read_text().replace("\n    ", " ").splitlines() if line and line[0] != "#"]
    from_child, to_parent = Pipe(duplex=False)

    def send_all(_):
        client = connect(cluster)
        to_parent.send((client.get("/openapi.json").ok(), [(line, answer(cluster, client, line, version)) for line in lines]))

    child = execute.serve(cluster, casefile.CaseFile("rest", directives, []), send_all)
    to_parent.close()
    try:
        return from_child.recv()
    finally:
        harness.check(os.waitpid(child, 0)[1] == 0, "the %s cluster failed", kind)
