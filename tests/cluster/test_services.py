"""Services on real daemons: replacements under load behind HAProxy and muster forward, faults, and bad input."""
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import time
import urllib.error
import urllib.request

import rest
from harness import TOP, USER, Clients, check, equal, local, test, wait_until
from rest import MUSTER
from test_monitoring import expect
from test_tunnel import Background
from test_web import TOKENS

OTHER_USER = "daemon"
LISTEN = "exec /usr/bin/python3 -m http.server --bind 127.0.0.1 --directory /nonexistent %d"


def service_cluster(t, **options):
    c = t.cluster(**options)
    c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()
    shutil.copy(os.path.join(TOP, "tests/cluster/streaming_server.py"), c.home)
    shutil.copy(os.path.join(TOP, "deploy/examples/service-proxy.py"), c.home)
    return c


def serve(c, *options, version="v1", start_sec=1, answer_sec=1):
    script = f"exec /usr/bin/python3 streaming_server.py {version} {start_sec} {answer_sec}"
    return c.sbatch("--mem=100", *options, "--wrap", script, user=USER)


def service(c, *options):
    return json.loads(c.run("muster", "services", "llm", "--json", *options, user=USER).ok().out)["services"][0]


def ready(c):
    return {replica["job_id"]: replica["nodes"] for replica in service(c)["replicas"] if replica["address"]}


def wait_ready(c, count, what, condition=lambda replicas: True, seconds=120):
    def found():
        replicas = ready(c)
        return len(replicas) == count and condition(replicas) and replicas
    return wait_until(what, seconds, found, 0.5)


def why(c, job):
    return c.run("muster", "why", job, user=USER).ok().out


def fetch(port, path="/", key=None):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Authorization": "Bearer " + key} if key else {})
    with urllib.request.urlopen(request, timeout=120) as reply:
        return reply.read().decode()


def status(port, path="/", key=None):
    try:
        fetch(port, path, key)
    except urllib.error.HTTPError as error:
        return error.code
    return 200


class Load:
    """Clients that ask one request after another. An answer counts only if it is whole."""

    def __init__(self, t, port, count=3):
        wait_until(f"an answer on port {port}", 60, lambda: self.is_answered(port), 0.5)
        self.port, self.answers, self.failures = port, [], []
        self.clients = Clients(t, count, self.ask)
        t.before_down.append(self.clients.ending.set)

    @staticmethod
    def is_answered(port):
        try:
            return "end" in fetch(port)
        except OSError:
            return False

    def ask(self, index, draw):
        try:
            text = fetch(self.port)
        except OSError as error:
            text = repr(error)
            time.sleep(0.2)
        whole = re.fullmatch(r"(?:word ){10}end (\w+) (\d+)", text)
        if whole:
            self.answers.append((whole[1], int(whole[2])))
        else:
            self.failures.append(f"{time.strftime('%T')} {text}")

    def wait_answers_of(self, jobs):
        wait_until(f"answers of the replicas {list(jobs)}", 120, lambda: set(jobs) <= {job for _, job in self.answers})


def start_proxy(c, port):
    return Background(c, "proxy", "/usr/bin/python3", "service-proxy.py", "llm", f"127.0.0.1:{port}")


def start_forward(c, port):
    forward = Background(c, "forward", "muster", "forward", "llm", port, "--allow=root")
    forward.wait_text("to the ready replicas")
    return forward


def stop_proxy(proxy):
    proxy.process.terminate()
    equal(proxy.wait_exit(), 0, "the exit code of the proxy")


def client(c, user):
    return rest.Client(local.web_url(c.c), rest.token_of(c, user))


def cancel(c, job):
    c.run("scancel", job, user=USER).ok()
    wait_until("the end of all replicas", 120, lambda: not c.run("squeue", "-h", "-n", "llm").ok().out)


@test(sizes="ci full", seconds=240, prolog=False)
def test_service_replacements(t):
    """No request fails through a drain, a broken script, a new script and the leader's death."""
    c = service_cluster(t, controllers=3, nodes=3, cpus=2)
    job = serve(c, "-Jllm", "--replicas=2")
    first = wait_ready(c, 2, "two replicas")
    before = c.run("scontrol", "show", "job", min(first)).ok().out
    check(f"ServiceJobId={job} ReplicaAddress=127.0.0.1:" in before, "scontrol shows %s", before)
    position = c.digests()[c.leader()][0]
    addresses = service(c)["addresses"]
    proxy, forward = start_proxy(c, 18001), start_forward(c, 18002)
    loads = [Load(t, 18001), Load(t, 18002)]
    for load in loads:
        load.wait_answers_of(first)

    drained = first[min(first)]
    c.run("scontrol", "update", f"NodeName={drained}", "State=DRAIN", "Reason=disk").ok()
    moved = wait_ready(c, 2, "replicas on other nodes", lambda replicas: drained not in replicas.values())
    broken = c.sbatch("--replace=llm", "--mem=100", "--wrap", "exit 3", user=USER)
    wait_until("muster why to name the broken script", 60, lambda: f"see muster why {broken}" in why(c, "llm"))
    equal(ready(c), moved, "the replicas after the broken script")
    serve(c, "--replace=llm", "--trial-time=4", version="v2")
    leader = c.leader()
    c.kill(leader)
    renewed = wait_ready(c, 2, "replicas of the new script", lambda replicas: not replicas.keys() & moved.keys())
    c.start(leader)
    for load in loads:
        load.wait_answers_of(renewed)
    c.wait_ended(*first, *moved, seconds=120)
    for load in loads:
        load.clients.stop()
        equal(load.failures, [], "failed requests")
        equal({version for version, replica in load.answers if replica in renewed}, {"v2"}, "the script of the new replicas")
    check("because its node or GPU was taken out of service" in why(c, min(first)), "muster why says %s", why(c, min(first)))
    equal(service(c, f"--at=@{position}")["addresses"], addresses, "the addresses in the past")
    cancel(c, job)
    equal(forward.wait_exit(), 1, "the exit code of muster forward")
    stop_proxy(proxy)
    equal({state for state, _, _ in c.states(job, *first, *moved, *renewed).values()}, {"CANCELLED"}, "the records")


@test(sizes="ci full", prolog=False)
def test_service_refusals(t):
    """Bad input changes nothing, a service that is never ready is held, and addresses are as private as jobs."""
    c = t.cluster(controllers=1, nodes=1, web=True, settings={**TOKENS, "PrivateData": "jobs"})
    c.run("sbatch", "--replicas=1", "--wrap", "true", user=USER).refused("debug does not allow services", "AllowServices")
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "Flags=AllowServices").ok()
    for options, words in [("--replicas=257", "256"), ("--replicas=3-2", "3-2"), ("--replicas=1 --health-path=up", "/health"),
                           ("--replicas=many", "many"), ("--replicas=2 -a1-2", "--array"), ("--replace=nothing", '"nothing"')]:
        c.run("sbatch", *options.split(), "--wrap", "true", user=USER).refused(words)
    equal(c.run("squeue", "-h").ok().out, "", "the queue after the refusals")
    script = 'printf "ready 22\\nready other.example:8000\\nready\\n" >>$MUSTER_PROGRESS; until [ -e go ]; do sleep 0.2; done'
    never = c.sbatch("-Jnever", "--replicas=1", "-o", "never.out", "--wrap", script, user=USER)
    text = c.wait_text("never.out", 'ignored "ready"')
    check('"ready 22"' in text and '"ready other.example:8000"' in text and "from 1024 to 65535" in text, "the output is %s", text)
    equal(c.run("muster", "services", "never", "--addresses", user=USER).ok().out, "", "the addresses")
    c.script("", "go")
    wait_until("the hold", 120, lambda: "no replica became ready in 3 tries" in why(c, "never"))
    check(f"scontrol release {never}" in why(c, never), "muster why says %s", why(c, never))

    job = c.sbatch("-Jllm", "--replicas=1", "--wrap", "echo READY 18007 >>$MUSTER_PROGRESS; " + LISTEN % 18007, user=USER)
    (replica,) = wait_ready(c, 1, "a replica")
    c.run("scontrol", "update", f"JobId={job}", "Replicas=257", user=USER).refused("256")
    c.run("scontrol", "update", f"JobId={replica}", "Replicas=2", user=USER).refused(f"JobId={job}")
    c.run("scontrol", "requeue", replica, user=USER).refused("cancel it")
    c.run("scancel", "-sHUP", job, user=USER).refused("signal its replicas")
    c.run("sbatch", f"-dafter:{job}", "--wrap", "true", user=USER).refused("names a service")
    c.run("muster", "forward", "llm", "8001:8000", user=USER).refused("only a local port")
    c.run("muster", "services", job, user=OTHER_USER).refused("no service")
    equal(json.loads(c.run("muster", "services", "--json", user=OTHER_USER).ok().out)["services"], [], "another user's list")
    equal(client(c, USER).get(MUSTER + "services/llm").ok()["services"][0]["addresses"], ["127.0.0.1:18007"], "the addresses by REST")
    equal(client(c, OTHER_USER).get(f"{MUSTER}services/{job}").status, 404, "another user's request")
    cancel(c, job)
    check("was a service" in why(c, job), "muster why says %s", why(c, job))
    c.run("scancel", never).ok()


@test(sizes="ci full", prolog=False)
def test_service_announces_only_its_own_port(t):
    """The port is another job's, then nobody's, and at last the replica's."""
    c = service_cluster(t, controllers=1, nodes=1, cpus=4)
    listen = LISTEN % 18005
    holder = c.sbatch("--mem=100", "--wrap", listen, user=USER)
    wait_until("the other job's server", 60, lambda: status(18005) == 404)
    script = f"echo ready 18005 >>$MUSTER_PROGRESS; until [ -e go ]; do sleep 0.2; done; {listen}"
    job = c.sbatch("-Jllm", "--replicas=1", "--mem=100", "-o", "llm.out", "--wrap", script, user=USER)
    c.wait_text("llm.out", '"ready 18005" waits until this job')
    equal(ready(c), {}, "the replicas beside another job's server")
    c.run("scancel", holder).ok()
    c.wait_ended(holder)
    equal(ready(c), {}, "the replicas without a server")
    c.script("", "go")
    wait_ready(c, 1, "the replica")
    cancel(c, job)


def check_proxy_lets_go(c, end):
    """After END has stopped the replica, another server takes its port."""
    serve(c, "-Jllm", "--replicas=1", answer_sec=0)
    (replica,) = wait_ready(c, 1, "the replica")
    port = int(service(c)["addresses"][0].split(":")[1])
    proxy = start_proxy(c, 18006)
    wait_until("an answer through the proxy", 60, lambda: Load.is_answered(18006), 0.5)
    end(replica)
    with wait_until("the port", 60, lambda: socket.create_server(("127.0.0.1", port))):
        proxy.wait_text("is going DOWN for maintenance")
        equal(status(18006), 503, "the proxy's reply")
    stop_proxy(proxy)


@test(sizes="ci full", prolog=False)
def test_service_proxy_drops_an_ended_service(t):
    c = service_cluster(t, controllers=1, nodes=1)
    check_proxy_lets_go(c, lambda replica: cancel(c, service(c)["job_id"]))


@test(sizes="ci full", prolog=False)
def test_service_proxy_drops_an_old_answer(t):
    """The remaining controller still lists the replica, without a quorum."""
    c = service_cluster(t, controllers=3, nodes=1)

    def end(replica):
        job = service(c)["job_id"]
        c.kill("c2")
        c.kill("c3")
        wait_until("a stale list", 60, lambda: json.loads(c.run("muster", "services", "--json").ok().out)["stale"])
        kill_server(replica)
        t.before_down.append(lambda: (c.start("c2"), c.start("c3"), c.leader(), cancel(c, job)))

    check_proxy_lets_go(c, end)


@test(sizes="ci full", prolog=False)
def test_service_loses_a_node(t):
    """With the default timeouts, the address of a dead node goes within seconds, and another replica is added."""
    c = service_cluster(t, controllers=3, nodes=3)
    job = serve(c, "-Jllm", "--replicas=2")
    replicas = wait_ready(c, 2, "two replicas")
    lost = min(replicas)
    time.sleep(3)  # The leader has begun to time its node.
    c.kill(replicas[lost])
    begin = time.monotonic()
    wait_until("the address to go", 40, lambda: lost not in ready(c), 0.2)
    t.say("the address went after %.1f s", time.monotonic() - begin)
    wait_ready(c, 2, "the successor")
    c.start(replicas[lost])
    cancel(c, job)


@test(sizes="ci full", prolog=False)
def test_service_down_is_noticed(t):
    """The only replica hangs, and its successors fail."""
    settings = {**TOKENS, "MailProg": t.dir + "/c/home/mailer", "MusterMetrics": t.dir + "/metrics"}
    c = service_cluster(t, controllers=1, nodes=1, web=True, settings=settings)
    c.script(f'#!/bin/sh\necho "$2" >>{c.home}/mails\n', "mailer")
    script = "mkdir first || exit 7; exec /usr/bin/python3 streaming_server.py v1 0 0"
    job = c.sbatch("-Jllm", "--replicas=1", "--mem=100", "--health-path=/", "--mail-type=BEGIN", "--wrap", script, user=USER)
    (replica,) = wait_ready(c, 1, "the replica")
    c.run("scancel", "--me", "--state=PENDING", user=USER).ok()
    equal(c.run("squeue", "-h", "-o%i").ok().out.split(), [str(replica)], "the queue")
    kill_server(replica, signal.SIGSTOP)
    wait_until("the condition", 60, lambda: service(c)["condition"] == "Down", 0.5)
    c.wait_text("mails", "Service down")
    expect(settings["MusterMetrics"], {f'muster_service_down{{job_id="{job}",user="{USER}",name="llm"}}': 1,
                                       f'muster_service_replicas_ready{{job_id="{job}"}}': 0,
                                       'muster_partition_services{partition="debug",condition="Down"}': 1})
    wait_until("the failed successor", 60, lambda: "File exists" in c.run("muster", "logs", job, user=USER).out, 0.5)
    for command, words in [("services", "Down"), (f"why {job}", "down"), ("doctor", "llm"), ("events", "Condition=Down")]:
        out = c.run("muster", *command.split()).out
        check(words in out, "muster %s says %s", command, out)
    jobs = client(c, USER).get(MUSTER + "queue?group=true").ok()["jobs"]
    equal([each["condition"] for each in jobs], ["Down"], "the condition on the page")
    c.run("muster", "services", "llm", "--wait", user=USER).refused("is down")
    c.wait_text(f"slurm-{replica}.out", "--health-path: this replica is not listed")
    kill_server(replica, signal.SIGCONT)
    wait_until("the recovery", 60, lambda: service(c)["condition"] == "Ready", 0.5)
    cancel(c, job)


@test(sizes="ci full", prolog=False)
def test_service_wait_and_takeover(t):
    """--wait answers about the last change, and the owner's proxy follows the service to a coordinator."""
    c = service_cluster(t, controllers=1, nodes=1, cpus=4)
    for words in ("add account team", f"add user {USER},{OTHER_USER} Account=team", f"add coordinator Account=team Names={OTHER_USER}"):
        c.run("sacctmgr", "-i", *words.split()).ok()
    job = serve(c, "-Jllm", "--replicas=1", "-Ateam", answer_sec=0)

    def wait():
        return c.run("muster", "services", job, "--wait", timeout=120)

    wait().ok()
    proxy = start_proxy(c, 18008)
    wait_until("an answer through the proxy", 60, lambda: Load.is_answered(18008), 0.5)
    c.sbatch("--replace=llm", "--mem=100", "--wrap", "exit 3", user=USER)
    wait().refused("has failed")
    wait().refused("has failed")
    c.run("scontrol", "update", f"JobId={job}", "Replicas=2", user=USER).ok()
    wait().ok()
    equal(len(ready(c)), 2, "the ready replicas after the wait")
    script = "exec /usr/bin/python3 streaming_server.py v2 0 0"
    c.sbatch(f"--replace={job}", "-Ateam", "--replicas=1", "--mem=100", "--trial-time=1", "--wrap", script, user=OTHER_USER)
    wait().ok()
    wait_until("the end of the old replicas", 60, lambda: not c.run("squeue", "-h", "-u", USER).ok().out, 0.5)
    check("end v2" in fetch(18008), "the proxy does not reach the coordinator's replica")
    c.run("scancel", job).ok()
    c.wait_ended()
    stop_proxy(proxy)


@test(sizes="full", seconds=240, prolog=False)
def test_service_load_lapses(t):
    """The script reports that it is idle, and then nothing. The service does not go to sleep on that."""
    c = service_cluster(t, controllers=1, nodes=1)
    script = "echo load 0 >>$MUSTER_PROGRESS; exec /usr/bin/python3 streaming_server.py v1 0 0"
    job = c.sbatch("-Jllm", "--replicas=0-1", "--scale-down-delay=80", "--mem=100", "--wrap", script, user=USER)
    replicas = wait_ready(c, 1, "the replica")
    time.sleep(90)
    equal(ready(c), replicas, "the replicas after the delay")
    c.run("srun", f"--jobid={min(replicas)}", "--overlap", "sh", "-c", "while sleep 1; do echo load 0 >>$MUSTER_PROGRESS; done",
          user=USER, timeout=60)
    equal(service(c)["condition"], "Idle", "the condition with a present load")
    cancel(c, job)


def kill_server(job, number=signal.SIGKILL):
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            descriptor = os.pidfd_open(int(process.name))
            is_server = b"streaming_server" in (process / "cmdline").read_bytes()
            if is_server and b"SLURM_JOB_ID=%d\0" % job in (process / "environ").read_bytes():
                signal.pidfd_send_signal(descriptor, number)
            os.close(descriptor)
        except OSError:
            pass
