"""Slurm's metrics (MetricsType), against planted jobs and nodes."""
import contextlib
import functools
import http.client
import json
import pathlib
import re
import socket
import subprocess
import time

import jwt_signer
from harness import TOP, USER, check, equal, local, test, wait_until
from test_monitoring import get, query
from test_tokens import key_file

ENABLED = {"MetricsType": "metrics/openmetrics"}
PAGES = "jobs", "jobs-users-accts", "nodes", "partitions", "scheduler"
MIB = 1 << 20


def reconfigure(c, *lines):
    """Replaces the lines that the last call added to the file."""
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().partition("# added\n")[0] + "# added\n" + "".join(line + "\n" for line in lines))
    return c.run("scontrol", "reconfigure")


def port_of(c, name="c1"):
    return c.c["controllers"][name]["port"]


def fetch(port, path="/metrics/jobs", headers=None):
    """The status, and the location or else the body. The status is None if the port does not speak HTTP."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        try:
            connection.request("GET", path, headers=headers or {})
            reply = connection.getresponse()
            return reply.status, reply.getheader("Location") or reply.read().decode()
        except (OSError, http.client.HTTPException):
            return None, ""


def eventually(what, function, wanted):
    seen = []
    try:
        wait_until(what, 60, lambda: seen.append(function()) or seen[-1] == wanted, 0.2)
    finally:
        equal(seen[-1:], [wanted], what)


def series(port, page):
    status, body = fetch(port, "/metrics/" + page)
    return {name: int(value) for name, value in re.findall(r"^slurm_(\S+) (\S+)$", body, re.M)} if status == 200 else {}


def expect(c, page, prefix, labels, **wanted):
    """Every series with this prefix and these labels that is not named must be 0. "all" stands for the prefix alone."""
    def nonzero():
        matches = ((re.fullmatch(prefix + r"(?:_(\w+))?" + re.escape(labels), name), value)
                   for name, value in series(port_of(c), page).items())
        return {match[1] or "all": value for match, value in matches if match and value and "free" not in match[0]}
    eventually("slurm_%s*%s" % (prefix, labels), nonzero, wanted)


def differences_from_sdiag(c):
    table = pathlib.Path(TOP, "log/ctld/metrics/slurm_names.def").read_text()
    rows = re.findall(r'^SLURM_SCHEDULER\("slurm_(\w+)", .*, "(\S+)"\)$', table, re.M)
    served = series(port_of(c), "scheduler")
    statistics = json.loads(c.run("sdiag", "--json").ok().out)["statistics"]
    differences = dict.fromkeys(set(served) ^ {name for name, _ in rows})
    for name, member in rows:
        shown = functools.reduce(dict.get, member.split("."), statistics)
        shown = shown["number"] if isinstance(shown, dict) else shown
        moves = member in ("job_states_ts", "req_time", "bf_when_last_cycle", "server_thread_count")
        if abs(served.get(name, 0) - shown) > (60 if moves else 0):
            differences[name] = served.get(name), shown
    return differences


@test(prolog=False, seconds=240)
def test_slurm_metrics_values(t):
    gate = pathlib.Path(t.dir, "gate")
    epilog = pathlib.Path(t.dir, "epilog")
    epilog.write_text("#!/bin/sh\nwhile [ -e %s ]; do sleep 0.1; done\n" % gate)
    epilog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=3, cpus=4, memory=1000, gpus=2, settings={**ENABLED, "Epilog": str(epilog), "MinJobAge": "3600"})
    eventually("the jobs of an empty cluster", lambda: series(port_of(c), "jobs").get("jobs_running"), 0)
    reconfigure(c, "NodeName=spare CPUs=8 Sockets=1 CoresPerSocket=8 CoreSpecCount=2 RealMemory=900 MemSpecLimit=100 State=FUTURE",
                "PartitionName=pair Nodes=n[1-2]").ok()
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=lab").ok()
    ended = [c.sbatch("--wrap", "exit %d" % code) for code in (0, 0, 3)] + [c.sbatch("-H", "--wrap", "true")]
    c.run("scancel", ended[-1]).ok()
    c.wait_ended(*ended)
    c.wait_idle()
    c.sbatch("-Alab", "-ppair", "-N2", "-c3", "--gres=gpu:1", "--mem=70", "-oa", "--wrap", "echo up; exec sleep 900", user=USER)
    small = c.sbatch("-wn1", "--gres=gpu:1", "--mem=30", "-ob", "--wrap", "echo up; exec sleep 900")
    c.wait_text("a", "up"), c.wait_text("b", "up")
    c.run("scontrol", "update", "nodename=n[2-3]", "state=drain", "reason=test").ok()
    c.sbatch("-Alab", "-pdebug,pair", "-N1-2", "-c2", "--mem=10", "-a1-5", "--wrap", "true", user=USER)
    c.sbatch("-H", "-N3", "--wrap", "true")

    past = {"completed": 2, "failed": 1, "cancelled": 1, "finished": 4, "hold": 1}
    of_root = {**past, "running": 1, "started": 4, "cpus_alloc": 1, "gpus_alloc": 1, "memory_alloc": 30, "nodes_alloc": 1}
    of_lab = {"all": 6, "pending": 5, "running": 1, "started": 1, "cpus_alloc": 6, "gpus_alloc": 2, "memory_alloc": 140, "nodes_alloc": 2}
    expect(c, "jobs", "jobs", "", all=12, pending=6, running=2, started=5,
           cpus_alloc=7, gpus_alloc=3, memory_alloc=170, nodes_alloc=3, **past)
    expect(c, "jobs-users-accts", "user_jobs", '{username="root"}', all=6, pending=1, **of_root)
    expect(c, "jobs-users-accts", "user_jobs", '{username="%s"}' % USER, **of_lab)
    expect(c, "jobs-users-accts", "account_jobs", '{account="lab"}', **of_lab)
    expect(c, "jobs-users-accts", "account", '{account="lab",node="n2"}', node_active=1)
    expect(c, "jobs-users-accts", "user", '{username="root",node="n1"}', node_active=1)
    expect(c, "jobs-users-accts", "user", '{username="root",node="n2"}')
    not_held = {"min_job_nodes_nohold": 1, "max_job_nodes_nohold": 2}
    expect(c, "partitions", "partition_jobs", '{partition="pair"}', min_job_nodes=1, max_job_nodes=2, **not_held, **of_lab)
    expect(c, "partitions", "partition_jobs", '{partition="debug"}', all=11, pending=6, min_job_nodes=3, max_job_nodes=3,
           **not_held, **of_root)
    expect(c, "partitions", "partition_nodes", '{partition="pair"}', all=2, alloc=1, mixed=1, drain=1, draining=1,
           cpus_efctv=8, cpus_alloc=7, cpus_idle=1, mem_tot=2000, mem_avail=2000, mem_alloc=170)
    expect(c, "partitions", "partition_gpus", '{partition="debug"}', all=6)
    expect(c, "partitions", "partition_cpus", '{partition="debug"}', all=12)
    expect(c, "partitions", "partitions", "", all=2)
    expect(c, "nodes", "nodes", "", all=4, alloc=1, mixed=1, idle=1, future=1, drain=2, draining=1, drained=1, gpus_total=6, gpus_alloc=3)
    expect(c, "nodes", "node", '{node="n2"}', cpus=4, cpus_effective=4, cpus_alloc=3, cpus_idle=1, gpus=2, gpus_alloc=1,
           memory_bytes=1000 * MIB, memory_effective_bytes=1000 * MIB, memory_alloc_bytes=70 * MIB)
    expect(c, "nodes", "node", '{node="spare"}', cpus=8, cpus_effective=6, cpus_idle=6,
           memory_bytes=900 * MIB, memory_effective_bytes=800 * MIB)
    expect(c, "scheduler", "sdiag_jobs_started", "", all=5)
    eventually("the differences from sdiag", lambda: differences_from_sdiag(c), {})
    c.run("sdiag", "-r").ok()

    c.run("scontrol", "suspend", small).ok()
    expect(c, "jobs-users-accts", "user_jobs", '{username="root"}', all=6, pending=1, suspended=1, started=4,
           gpus_alloc=1, memory_alloc=30, nodes_alloc=1, **past)
    c.run("scontrol", "resume", small).ok()
    gate.touch()
    c.run("scancel", small).ok()
    expect(c, "jobs-users-accts", "user_jobs", '{username="root"}', all=6, pending=1, completing=1, started=4,
           **{**past, "cancelled": 2, "finished": 5})
    expect(c, "partitions", "partition_nodes_cg", '{partition="pair"}', all=1)
    gate.unlink()
    c.wait_ended(small)
    expect(c, "scheduler", "sdiag_jobs_canceled", "", all=1)
    eventually("the differences from sdiag after a reset", lambda: differences_from_sdiag(c), {})
    c.run("scancel", "-u", USER).ok()


@test(sizes="ci full", prolog=False, seconds=240)
def test_slurm_metrics_access(t):
    shared, own_port = b"k" * 32, local.free_ports(1)[0]
    jwks = key_file(t.dir + "/jwks", json.dumps({"keys": [jwt_signer.make_rsa_key(t.dir + "/rsa")]}).encode(), 0o644)
    c = t.cluster(controllers=1, nodes=1, settings={
        "AuthAltTypes": "auth/jwt",
        "AuthAltParameters": "jwt_key=%s,jwks=%s,jwks_audience=hpc,jwks_issuer=id" % (key_file(t.dir + "/key", shared), jwks),
        "MusterMetrics": "127.0.0.1:%d" % own_port})
    port = port_of(c)

    def signed(user, key=shared, algorithm="HS256", lifespan=3600):
        now = int(time.time())
        return jwt_signer.encode({"sun": user, "aud": "hpc", "iss": "id", "iat": now - 7200, "exp": now + lifespan}, key, algorithm)

    def statuses(token=None):
        headers = [{"Authorization": "Bearer " + token}, {"X-SLURM-USER-TOKEN": token}] if token else [{}]
        return {fetch(address, "/metrics/" + page, header)[0] for address in (port, own_port) for page in PAGES for header in headers}

    equal(statuses(), {None, 404}, "without MetricsType")
    root = c.run("scontrol", "token").ok().out.strip().partition("=")[2]
    for lines, *wanted in (([], 200, 200, 200),
                           (["PrivateData=reservations"], 401, 403, 403),
                           (["PrivateData=jobs", "MetricsParameters=ignore_private_data"], 200, 200, 200),
                           (["MetricsParameters=ignore_private_data", "MetricsAuthUsers=daemons,DAEMON," + USER], 401, 200, 403)):
        reconfigure(c, "MetricsType=metrics/openmetrics", *lines).ok()
        eventually("no token, and those of two users and root, with %s" % lines,
                   lambda: [statuses(token) for token in (None, signed(USER), signed("daemon"), root)], [{code} for code in (*wanted, 200)])
    bad = ["x", "..", "x" * 9000, signed("root", b"o" * 32), signed("root", lifespan=-3600), signed("no-such-user"),
           signed("root", t.dir + "/rsa", "RS256")]
    eventually("bad tokens", lambda: [statuses(token) for token in bad], [{401}] * len(bad))
    eventually("the reason", lambda: "jwks_allow_root" in fetch(port, headers={"X-SLURM-USER-TOKEN": bad[-1]})[1], True)
    c.run("scontrol", "token", "revoke", user=USER).ok()
    eventually("a revoked token", lambda: statuses(signed(USER)), {401})
    eventually("the index", lambda: re.findall(r"^/metrics/(.*)", fetch(port, "/metrics")[1], re.M), list(PAGES))
    eventually("other paths", lambda: {fetch(port, path)[0] for path in ("/", "/readyz", "/metrics/job")}, {404})
    check("muster_leader 1" in get(own_port, "/metrics")[1], "Muster's own metrics are gone")

    with contextlib.ExitStack() as stack:
        stalled = [stack.enter_context(socket.create_connection(("127.0.0.1", port), 60)) for _ in range(100)]
        for connection in stalled:
            connection.sendall(b"GET /metr")
    eventually("the pages after more unfinished requests than the limit", lambda: statuses(root), {200})
    reconfigure(c).ok()
    eventually("after the removal of MetricsType", statuses, {None, 404})


@test(sizes="ci full", prolog=False, seconds=240)
def test_slurm_metrics_failover(t):
    """Debian's Prometheus scrapes every page of three controllers, as muster-metrics(7) says, and counts each job once."""
    c = t.cluster(nodes=1, settings=ENABLED)
    ports, own_port = {name: port_of(c, name) for name in c.controllers()}, local.free_ports(1)[0]
    c.sbatch("-H", "-a1-7", "--wrap", "true")

    def redirects_to_leader():
        leader = c.leader(60)
        redirect = 303, "http://127.0.0.1:%d/metrics/jobs" % ports[leader]
        return all(fetch(port) == redirect for name, port in ports.items() if name != leader)

    def total(name):
        return [row["value"][1] for row in query(own_port, "sum(%s)" % name)]

    targets = [{"targets": ["127.0.0.1:%d" % port for port in ports.values()]}]
    scrapes = [{"job_name": page, "metrics_path": "/metrics/" + page, "follow_redirects": False, "static_configs": targets}
               for page in PAGES]
    config = c.script(json.dumps({"global": {"scrape_interval": "2s"}, "scrape_configs": scrapes}), "prometheus.yml")
    with subprocess.Popen(["prometheus", "--config.file", config, "--storage.tsdb.path", t.dir + "/tsdb",
                           "--web.listen-address", "127.0.0.1:%d" % own_port], stderr=subprocess.DEVNULL) as prometheus:
        try:
            wait_until("the redirects", 60, redirects_to_leader)
            eventually("the pages that are up, and the jobs", lambda: total("up") + total("slurm_jobs_hold"), ["5", "7"])
            first = c.leader(60)
            c.stop(first)
            del ports[first]
            wait_until("the redirects to the new leader", 60, redirects_to_leader)
            c.sbatch("-H", "--wrap", "true")
            eventually("the jobs after the failover", lambda: total("slurm_jobs_hold"), ["8"])
        finally:
            prometheus.kill()
    second = c.leader(60)
    c.stop(second)
    del ports[second]
    eventually("without a quorum", lambda: [fetch(port)[0] for port in ports.values()], [503])
    c.start(first)
    c.start(second)
    c.leader(60)
