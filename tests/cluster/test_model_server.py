"""The guide's model server on full clusters, behind the example proxy.

MUSTER_TEST_LLAMA can name a directory with a llama-server and a model.gguf that give ten tokens a second. Otherwise a stand-in serves."""
import http.client
import json
import os
import pathlib
import re
import shutil
import time
import urllib.request

from harness import TOP, USER, Clients, check, equal, local, spread, test, wait_until
from test_services import cancel, ready, service, service_cluster, start_proxy, status, stop_proxy, wait_ready, why

GUIDE = pathlib.Path(TOP, "deploy/docs/services.md").read_text()
SCRIPT = re.search(r"```bash\n(.*?)```", GUIDE, re.S)[1]
TOKENS_PER_SEC = 10
PROXY = 18001


class Scene:
    """A cluster with a slow Prolog and one GPU on each node, and the files of the guide."""

    def __init__(self, t, **options):
        prolog = pathlib.Path(t.dir, "prolog")
        prolog.write_text("#!/bin/sh\nsleep 2\n")
        prolog.chmod(0o755)
        self.c = c = service_cluster(t, settings={"Prolog": str(prolog), "DefMemPerCPU": "100"}, **{"gpus": 1, **options})
        real = os.environ.get("MUSTER_TEST_LLAMA")
        if real:
            shutil.copytree(real, c.home, dirs_exist_ok=True)
            os.chmod(c.home, 0o777)
        else:
            shutil.copy(os.path.join(TOP, "tests/cluster/llama_stand_in.py"), c.home + "/llama-server")
        self.path = {"PATH": f"{local.environment(c.c)['PATH'].split(':')[0]}:{c.home}:/usr/bin:/bin"}
        c.script(SCRIPT, "serve.sh")
        c.run("sh", "-c", re.search(r"^    (\(umask .*)", GUIDE, re.M)[1], user=USER).ok()
        self.key = c.read("llm.key").strip()

    def run(self, command):
        return self.c.run(*command.split(), user=USER, env=self.path, timeout=600)

    def submit(self, options):
        return int(self.run("sbatch --parsable " + options).ok().out)

    def sweep(self):
        """It fills every free GPU, and the rest of it waits ahead of any replica."""
        return self.c.sbatch("-Jsweep", "-a1-20", "-G1", "--priority=999999", "--wrap", "sleep 9000")

    def ask(self, seconds):
        """Raises an error unless the answer is whole."""
        tokens = seconds * TOKENS_PER_SEC
        body = json.dumps({"prompt": "a", "n_predict": tokens, "stream": True, "ignore_eos": True}).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{PROXY}/completion", body, {"Authorization": "Bearer " + self.key})
        with urllib.request.urlopen(request, timeout=300) as reply:
            last = json.loads(reply.read().decode().rpartition("data: ")[2])
        if not last.get("stop") or last["tokens_predicted"] != tokens:
            raise ValueError(f"the answer ends with {last}")

    def start_proxy(self):
        proxy = start_proxy(self.c, PROXY)
        wait_until("the proxy", 60, lambda: status(PROXY, "/health") == 200, 0.5)
        return proxy

    def count_ended(self):
        return len(self.run("sacct -nPX --service=llm -S 1970-01-01 -E now -s CANCELLED -o jobid").ok().out.split())


class Load:
    def __init__(self, t, scene, clients, seconds):
        self.scene, self.seconds, self.answers, self.failures = scene, seconds, [], []
        self.clients = Clients(t, clients, self.ask)
        t.before_down.append(self.clients.ending.set)

    def ask(self, index, draw):
        time.sleep(draw.uniform(0, self.seconds / 20))
        try:
            self.scene.ask(self.seconds)
            self.answers.append(index)
        except (OSError, ValueError, http.client.HTTPException) as error:
            self.failures.append(f"{time.strftime('%T')} {error!r}")
            time.sleep(0.2)


def seconds_until(what, condition, seconds=300):
    begin = time.monotonic()
    wait_until(what, seconds, condition, 0.3)
    return time.monotonic() - begin


@test(sizes="ci full", seconds=240, prolog=False)
def test_model_server_guide(t):
    """The script and the commands of the guide, as they stand there."""
    scene = Scene(t, controllers=1, nodes=2, cpus=4, gpus=2)
    c = scene.c
    start, wait, addresses, explain, scale, replace, roll_back, bill, end = re.findall(r"^\| `(.*?)` \|", GUIDE, re.M)
    equal(os.stat(c.home + "/llm.key").st_mode & 0o777, 0o600, "the mode of the key")
    scene.run(start).ok()
    scene.run(wait).ok()
    ports = [address.split(":")[1] for address in scene.run(addresses).ok().out.split()]
    equal(len(ports), 3, "the number of addresses")
    for port in ports:
        equal([status(port, "/metrics", key) for key in (None, "wrong", scene.key)], [401, 401, 200], "the replies by key")
        equal([status(port, path, scene.key) for path in ("/serve.sh", "/llm.key")], [404, 404], "the replies for the owner's files")
    check("3 of its 3 replicas are ready" in scene.run(explain).ok().out, "muster why says %s", why(c, "llm"))
    scene.run(scale).ok()
    scene.run("scontrol update JobName=llm ScaleDownDelay=0").ok()
    wait_ready(c, 1, "one replica")
    scene.run(replace.replace("serve.sh", "--trial-time=2 serve.sh")).ok()
    scene.run(wait).ok()
    equal(service(c)["revision"], 2, "the revision after the release")
    scene.run(roll_back).ok()
    scene.run(wait).ok()
    equal(service(c)["revision"], 1, "the revision after the rollback")
    equal(len(scene.run("muster services llm --revisions").ok().out.splitlines()), 3, "the lines of revisions")
    equal(len(scene.run(bill + " -nX").ok().out.splitlines()), 5, "the replicas in the bill")
    scene.run(end).ok()
    c.wait_ended()
    scene.run("muster services llm").refused('no service "llm"')


@test(sizes="ci full", seconds=240, prolog=False)
def test_model_server_scales(t):
    """A tenfold load adds replicas. Without load the service sleeps, and a request wakes it."""
    scene = Scene(t, controllers=1, nodes=2, cpus=4, gpus=3)
    c = scene.c
    job = scene.submit("--replicas=0-6 --scale-down-delay=15 serve.sh")
    proxy = scene.start_proxy()
    light = Load(t, scene, 2, 5)
    heavy = Load(t, scene, 18, 5)
    t.say("5 replicas are ready %.0f s after the load rose from 2 to 20", seconds_until("5 replicas", lambda: len(ready(c)) >= 5))
    heavy.clients.ending.set()
    t.say("1 is left %.0f s after it fell", seconds_until("1 replica", lambda: len(ready(c)) == 1))
    light.clients.ending.set()
    t.say("none runs %.0f s after it ended", seconds_until("no replica", lambda: not service(c)["replicas"]))
    equal(service(c)["condition"], "Idle", "the condition")
    begin = time.monotonic()
    scene.ask(1)
    t.say("the next request waits for %.0f s", time.monotonic() - begin - 1)
    equal(light.failures + heavy.failures, [], "failed requests")
    cancel(c, job)
    stop_proxy(proxy)


@test(sizes="full", seconds=400, prolog=False)
def test_model_server_keeps_its_gpu(t):
    """The only replica hands the only GPU to its successor."""
    scene = Scene(t, controllers=1, nodes=1)
    c = scene.c
    job = scene.submit("--replicas=1 -t1 serve.sh")
    start_sec = seconds_until("the replica", lambda: ready(c))
    sweep, gaps = scene.sweep(), []
    for _ in range(3):
        seconds_until("a gap", lambda: not ready(c))
        gaps.append(seconds_until("the successor", lambda: ready(c)))
    t.say("a start takes %.1f s, and a gap %s", start_sec, spread(gaps))
    equal(c.run("squeue", "-h", "-tR", "-nsweep").ok().out, "", "the running tasks of the sweep")
    c.run("scancel", sweep).ok()
    cancel(c, job)


def check_releases(scene):
    c = scene.c
    c.script(SCRIPT.replace("exec llama-server", "exec timeout 12 llama-server"), "crashes.sh")
    scene.submit("--replace=llm -t60 crashes.sh")
    scene.run("muster services llm --wait").refused("failed")
    old = wait_ready(c, 3, "three replicas of the old script", seconds=300)
    scene.submit("--replace=llm -t60 --trial-time=20 serve.sh")
    leader = c.leader()
    c.kill(leader)
    scene.run("muster services llm --wait").ok()
    c.start(leader)
    wait_ready(c, 3, "replicas of the new script", lambda now: not now.keys() & old.keys())


def check_reclaim_and_drain(scene, sweep):
    c = scene.c
    c.run("scancel", "-tPD", "-nsweep").ok()
    owner = c.sbatch("-Aowner", "-G1", "--wrap", "sleep 1")
    equal(c.wait_ended(owner, seconds=180)[owner][0], "COMPLETED", "the owner's job")
    victims = c.run("sacct", "-anPXD", "-S", "1970-01-01", "-s", "PREEMPTED", "-E", "now", "-o", "jobname").ok().out.split()
    equal(victims, ["llm"], "the reclaimed jobs")
    replicas = wait_ready(c, 3, "three replicas again")
    drained = replicas[min(replicas)]
    c.run("scontrol", "update", f"NodeName={drained}", "State=DRAIN", "Reason=disk").ok()
    c.run("scancel", f"{sweep}_1").ok()
    c.wait_ended(min(replicas), seconds=180)


@test(sizes="full", seconds=600, prolog=False)
def test_model_server_stays_up(t):
    """Answers of 20 s go on through ten time limits, a crashing and a good script, the leader's death, a reclaim and a drain."""
    scene = Scene(t, controllers=3, nodes=5)
    c = scene.c
    c.run("scontrol", "update", "PartitionName=debug", "GraceTime=25").ok()
    for words in ("add account owner QuotaTRES=gres/gpu=5", "add account guests", f"add user {USER} Account=guests",
                  "add user root Account=owner,guests DefaultAccount=guests"):
        c.run("sacctmgr", "-i", *words.split()).ok()
    job = scene.submit("--replicas=3 -t3 serve.sh")
    wait_ready(c, 3, "three replicas")
    sweep, proxy = scene.sweep(), scene.start_proxy()
    load = Load(t, scene, 6, 20)
    wait_until("ten time limits", 900, lambda: scene.count_ended() >= 10, 2)
    equal(load.failures, [], "failed requests at time limits")
    check_releases(scene)
    equal(load.failures, [], "failed requests in releases")
    equal(len(c.run("sacct", "-anPX", "--name=sweep", "-S", "1970-01-01", "-E", "now", "-sR").ok().out.splitlines()), 2, "started tasks")
    check_reclaim_and_drain(scene, sweep)
    load.clients.stop()
    equal(load.failures, [], "failed requests")
    t.say("%d requests, of which none failed", len(load.answers))
    c.check_history()
    c.run("scancel", sweep).ok()
    cancel(c, job)
    stop_proxy(proxy)
