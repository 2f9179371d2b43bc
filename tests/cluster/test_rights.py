"""What a user with a client of his own, an operator, and whoever holds a node's key must not get."""
import hashlib
import os
import pwd
import time

import wire
from harness import equal, local, test, wait_until
from tls_peer import NODE, TlsPeer
from wire import field, fields, one

SUBMIT, KILL, QUERY, WAIT, REPORT = 10, 11, 20, 23, 42
JOBS, CONFIG = 1, 5
VERDICT = 9
SCRIPT, ENVIRONMENT = 61, 62
ELIMIT, EPERM = -7, -17


def blake(data):
    return hashlib.blake2b(data, digest_size=32).digest()


def code_of(peer, envelope):
    with peer:
        code = one(fields(one(fields(peer.greet().ask(envelope)), 2, b"")), 1)
    return code >> 1 ^ -(code & 1)


def as_user(c, body):
    os.seteuid(pwd.getpwnam("nobody").pw_uid)
    try:
        peer = wire.Peer(c.socket("c1"))
    finally:
        os.seteuid(0)
    return code_of(peer, wire.envelope(body))


def as_node(c, body):
    peer = TlsPeer(("127.0.0.1", local.describe(c.c, "c1")["port"]), os.path.join(c.dir, "keys", "node.n1.secret"))
    return code_of(peer, wire.envelope(body) + field(NODE, "n1"))


def submission(script, spec=b"", more=b""):
    """Of a held batch job."""
    spec = field(50, 1) + field(60, 1) + field(65, "/") + field(SCRIPT, blake(script)) + spec
    return field(SUBMIT, field(1, spec) + field(2, field(1, blake(script)) + field(2, script)) + more)


@test(build="plain")
def test_forged_requests(t):
    """A hash opens nobody's script, a node is not root, and a small question takes little memory."""
    c = t.cluster(controllers=1, nodes=1)
    secret, own = "#!/bin/sh\n# secret\n", b"#!/bin/sh\n"
    job, theirs = int(c.sbatch("-H", c.script(secret))), blake(secret.encode())
    cases = [
        ("his own script", as_user, submission(own), 0),
        ("another's script", as_user, submission(own, field(SCRIPT, theirs)), EPERM),
        ("as an environment", as_user, submission(own, field(ENVIRONMENT, theirs)), EPERM),
        ("in a component", as_user, submission(own, more=field(4, field(50, 1) + field(ENVIRONMENT, theirs))), EPERM),
        ("as a piece", as_user, submission(b"\1muster-pieces-1\n" + theirs), EPERM),
        ("a user's report", as_user, field(REPORT, field(2, field(1, job))), EPERM),
        ("many long node lists", as_user, field(QUERY, field(1, JOBS) + field(10, "n[1-60000]") * 2), ELIMIT),
        ("a node's configuration", as_node, field(QUERY, field(1, CONFIG)), 0),
        ("a node's job", as_node, submission(own), EPERM),
        ("the key of root's job", as_node, field(WAIT, field(1, job) + field(4, 1)), EPERM),
        ("a node's scancel", as_node, field(KILL, field(1, field(1, job))), EPERM),
    ]
    seen = [(what, ask(c, body), code) for what, ask, body, code in cases]
    equal([row for row in seen if row[1] != row[2]], [], "wrong answers (what, seen, expected)")


@test(sizes="ci full", build="plain")
def test_operator_by_row(t):
    """AdminLevel opens what PrivateData hides, but gives no way to be root on the nodes."""
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": "jobs,partitions"})
    job = c.sbatch("-H", "--wrap", "true")
    c.run("sacctmgr", "-i", "add", "user", "daemon", "account=root", "adminlevel=operator").ok()
    c.run("scontrol", "reconfigure", user="daemon").refused("permission denied")
    c.run("muster", "node", "enroll", "n1", os.path.join(c.dir, "keys", "cluster.pub"), user="daemon").refused("permission denied")
    c.run("scontrol", "update", "nodename=n1", "weight=3", user="daemon").refused()
    c.run("sacctmgr", "-i", "modify", "user", "daemon", "set", "adminlevel=admin").ok()
    c.run("scontrol", "update", "nodename=n1", "weight=3", user="daemon").ok()
    for user, jobs, partitions in (("nobody", [], []), ("daemon", [str(job)], ["debug"])):
        equal(c.run("squeue", "-ho", "%i", user=user).out.split(), jobs, "jobs for " + user)
        equal(c.run("sinfo", "-ho", "%R", user=user).out.split(), partitions, "partitions for " + user)
    c.sbatch("-H", "--wrap", "true", user="nobody")


@test(sizes="ci full", build="plain")
def test_no_false_refusals(t):
    """A request for several jobs reports no refusal to an operator by AdminLevel, nor when it is sent again."""
    c = t.cluster(controllers=1, nodes=1)
    c.run("sacctmgr", "-i", "add", "user", "daemon", "account=root", "adminlevel=operator").ok()
    jobs = [c.sbatch("-H", "--wrap", "true") for _ in range(4)]
    equal(c.run("scancel", *jobs[:2], user="daemon").ok().err, "", "messages of the operator's scancel")
    request_id = field(1, field(1, time.time_ns() // 1000) + field(2, os.urandom(16)))
    kill = field(KILL, field(1, b"".join(field(1, int(job)) for job in jobs[2:])))
    for attempt in ("first", "second"):
        reply = wire.request(c.socket("c1"), request_id + kill)
        equal((one(reply, 1), one(reply, VERDICT, b"")), (0, b""), "code and refusals of the %s reply" % attempt)
    equal(c.run("squeue", "-ho", "%i").out, "", "jobs that are left")


@test(sizes="ci full")
def test_acts_kept(t):
    """What is no event of its own is among the acts all the same, done or denied."""
    c = t.cluster(nodes=1)
    job = c.sbatch("-H", "--wrap", "true", user="nobody")
    key = c.script(open(os.path.join(c.dir, "keys", "cluster.pub")).read(), "key")
    for words in (("scontrol", "reconfigure"), ("scontrol", "suspend", job), ("scontrol", "setdebug", "debug"), ("muster", "controller", "remove", "c2"),
                  ("muster", "node", "enroll", "n1", key)):
        c.run(*words, user="nobody").refused()
    c.run("scontrol", "setdebug", "info").ok()
    c.run("muster", "controller", "transfer", next(name for name in c.controllers() if name != c.leader())).ok()
    want = {"nobody denied " + word for word in ("reconfigure", "suspend", "setdebug", "controller", "key")} | {"root asked setdebug", "root asked controller"}
    wait_until("the acts", 30, lambda: want <= {" ".join(line.split()[2:5]) for line in c.run("muster", "audit", "acts").out.splitlines()})
