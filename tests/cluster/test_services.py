"""Services on real daemons: the guide's example, replacements under load behind HAProxy and muster forward, and bad input."""
import collections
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


@test(sizes="ci full", prolog=False)
def test_service_guide(t):
    """The script and the commands of the guide, as they stand there."""
    page = pathlib.Path(TOP, "deploy/docs/services.md").read_text()
    c = service_cluster(t, controllers=1, nodes=2)
    c.script(re.search(r"```bash\n(.*?)```", page, re.S)[1], "serve.sh")
    path = {"PATH": local.environment(c.c)["PATH"].split(":")[0] + ":/usr/bin:/bin"}
    start, addresses, explain, scale, replace, end = (lambda command=command: c.run(*command.split(), user=USER, env=path).ok().out
                                                      for command in re.findall(r"^\| `(.*?)` \|", page, re.M))
    c.run("sh", "-c", re.search(r"^    (mkdir .*)", page, re.M)[1], user=USER).ok()
    key = c.read("llm.key").strip()
    equal(os.stat(c.home + "/llm.key").st_mode & 0o777, 0o600, "the mode of the key")
    start()
    wait_ready(c, 3, "three replicas")
    for port in (address.split(":")[1] for address in addresses().split()):
        equal([status(port), status(port, key="wrong"), status(port, key=key)], [401, 401, 200], "the replies by key")
        equal([status(port, path, key) for path in ("/serve.sh", "/../llm.key")], [404, 404], "the replies for the owner's files")
    check("3 of its 3 replicas are ready" in explain(), "muster why says %s", explain())
    scale()
    old = wait_ready(c, 5, "five replicas")
    c.run("scontrol", "update", "JobId=1", "Replicas=1", user=USER).ok()
    replace()
    wait_ready(c, 1, "a replica of the new script", lambda replicas: not replicas.keys() & old.keys())
    end()
    c.wait_ended()
    c.run("muster", "services", "llm", user=USER).refused('no service "llm"')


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
    wait_until("muster why to name the broken script", 60, lambda: f"old one stays; see muster why {broken}" in why(c, "llm"))
    equal(ready(c), moved, "the replicas after the broken script")
    serve(c, "--replace=llm", version="v2")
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
    for options, words in [("--replicas=0", "1 to 256"), ("--replicas=many", "many"), ("--replicas=2 -a1-2", "--array"),
                           ("--replace=nothing", '"nothing"')]:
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
    c.run("scontrol", "update", f"JobId={job}", "Replicas=0", user=USER).refused("1 to 256")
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


def wait_time_limits(c, count):
    def replaced():
        states = c.run("sacct", "-nPX", "--name=llm", "-S", "1970-01-01", "-o", "state").ok().out.split()
        return collections.Counter(states)["CANCELLED"] >= count
    wait_until(f"{count} time limits", 900, replaced, 2)


@test(sizes="full", seconds=400, prolog=False)
def test_service_stays_up(t):
    """Three replicas that take 20 s to start serve beside training jobs, through ten time limits and a reclaim. Then a node dies."""
    c = service_cluster(t, controllers=3, nodes=4, cpus=4, gpus=2, settings={"SlurmdTimeout": "30"})
    for words in ("add account owner QuotaTRES=gres/gpu=4", "add account serving QuotaTRES=gres/gpu=2",
                  f"add user {USER} Account=serving", "add user root Account=owner"):
        c.run("sacctmgr", "-i", *words.split()).ok()
    slow = {"start_sec": 20, "answer_sec": 4}
    training = [c.sbatch("-Aowner", "-G1", "--mem=100", "--wrap", "sleep 9000") for _ in range(2)]
    job = serve(c, "-Jllm", "--replicas=3", "-G1", "-t2", **slow)
    wait_ready(c, 3, "three replicas")
    proxy = start_proxy(c, 18001)
    load = Load(t, 18001, 6)
    wait_time_limits(c, 10)

    c.run("scontrol", "update", f"JobId={job}", "TimeLimit=60").ok()
    expiring = {replica["job_id"] for replica in service(c)["replicas"]}
    replicas = wait_ready(c, 3, "replicas with the longer limit", lambda now: not now.keys() & expiring, 600)
    drained = replicas[min(replicas)]
    c.run("scontrol", "update", f"NodeName={drained}", "State=DRAIN", "Reason=disk").ok()
    wait_ready(c, 3, "replicas on other nodes", lambda now: drained not in now.values(), 300)
    c.run("scontrol", "update", f"NodeName={drained}", "State=RESUME").ok()

    wait_until("the end of the old replicas", 120, lambda: len(service(c)["replicas"]) == 3)
    borrowers = [c.sbatch("-Aserving", "-G1", "--mem=100", "--wrap", "sleep 9000", user=USER) for _ in range(3)]
    wait_until("a full cluster", 60, lambda: all(state[0] == "RUNNING" for state in c.states(*borrowers).values()))
    time.sleep(5)  # The borrowers now have work to lose.
    owner = c.sbatch("-Aowner", "-G1", "--mem=100", "--wrap", "sleep 5")
    equal(c.wait_ended(owner, seconds=120)[owner][0], "COMPLETED", "the owner's job")
    victims = c.run("sacct", "-nPXD", "-S", "1970-01-01", "-s", "PREEMPTED", "-E", "now", "-o", "jobname").ok().out.split()
    equal(victims, ["llm"], "the reclaimed jobs")
    c.run("scancel", *borrowers).ok()
    replicas = wait_ready(c, 3, "three replicas again")

    broken = c.sbatch("--replace=llm", "-G1", "--mem=100", "--wrap", "sleep 20; exit 3", user=USER)
    equal(c.wait_ended(broken, seconds=120)[broken][0], "FAILED", "the broken script")
    equal(ready(c), replicas, "the replicas after the broken script")
    serve(c, "--replace=llm", "-G1", "-t60", version="v2", **slow)
    leader = c.leader()
    c.kill(leader)
    renewed = wait_ready(c, 3, "replicas of the new script", lambda now: not now.keys() & replicas.keys(), 300)
    c.start(leader)
    load.wait_answers_of(renewed)
    c.wait_ended(*replicas, seconds=120)
    equal(load.failures, [], "failed requests")
    equal({state[0] for state in c.states(*training).values()}, {"RUNNING"}, "the training jobs")
    t.say("%d requests, of which none failed", len(load.answers))

    dead, answered = renewed[max(renewed)], len(load.answers)
    c.kill(dead)
    for replica, node in renewed.items():
        if node == dead:
            kill_server(replica)
    wait_ready(c, 3, "replicas on living nodes", lambda now: dead not in now.values(), 300)
    load.clients.stop()
    t.say("when node %s died with %d replicas, %d of %d requests failed", dead, list(renewed.values()).count(dead), len(load.failures),
          len(load.answers) - answered + len(load.failures))
    check(len(load.failures) <= len(load.clients.threads), "more than the open requests failed: %s", load.failures)
    c.start(dead)
    c.run("scancel", *training).ok()
    cancel(c, job)
    stop_proxy(proxy)


def kill_server(job):
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            descriptor = os.pidfd_open(int(process.name))
            is_server = b"streaming_server" in (process / "cmdline").read_bytes()
            if is_server and b"SLURM_JOB_ID=%d\0" % job in (process / "environ").read_bytes():
                signal.pidfd_send_signal(descriptor, signal.SIGKILL)
            os.close(descriptor)
        except OSError:
            pass
