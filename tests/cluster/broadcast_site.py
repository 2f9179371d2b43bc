"""A job for broadcasts, whose nodes each have their own network interface and their own directory at one path."""
import contextlib
import filecmp
import os
import pathlib
import pwd
import signal
import subprocess

import harness
from harness import USER, check, local, wait_until
from test_munge import far
from test_steps import job_of

MIB = 1 << 20
CLUSTER = {"controllers": 1, "cpus": 1, "gpus": 0, "netns": True, "start": False}
SETTINGS = {"JobContainerType": "job_container/tmpfs"}


def children(pid):
    try:
        return [int(child) for child in pathlib.Path("/proc/%d/task/%d/children" % (pid, pid)).read_text().split()]
    except (FileNotFoundError, ProcessLookupError):
        return []


class Site:
    """Starts the cluster C, which was planned with CLUSTER and SETTINGS. Commands run on the bridge's host, named hub."""

    def __init__(self, c):
        self.c, self.nodes = c, list(c.c["nodes"])
        self.directory = pathlib.Path(c.dir, "local")
        self.directory.mkdir()
        self.source = pathlib.Path(c.home, "source")
        pathlib.Path(c.dir, "job_container.conf").write_text("AutoBasePath=true BasePath=%s/disks/%%n Dirs=%s\n" % (c.dir, self.directory))
        local.up(c.c, wait=(60 + len(self.nodes)) * harness.SLOW)
        self.job = job_of(c.run("salloc", "--no-shell", "--mem=1000", "-N", len(self.nodes), user=USER).ok().err)
        self.env = {**local.environment(c.c), **far(c, "hub"), "SLURM_JOB_ID": str(self.job)}
        self.disk = {node: wait_until("the directory of " + node, 60, lambda node=node: self.find_disk(node)) for node in self.nodes}

    def find_disk(self, node):
        return next(pathlib.Path(self.c.dir, "disks", node).glob("job_*/*local"), None)

    def on(self, host, *words):
        return ["nsenter", "--net=/run/netns/" + local.netns_name(self.c.c, host), *map(str, words)]

    def start(self, *words, **variables):
        user = ["setpriv", "--reuid", USER, "--regid", pwd.getpwnam(USER).pw_gid, "--init-groups"]
        return subprocess.Popen(self.on("hub", *user, *words), env={**self.env, **variables}, cwd=self.c.home, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def send(self, name, *options, **variables):
        return self.start("sbcast", *options, self.source, self.directory / name, **variables)

    @staticmethod
    def finish(command):
        try:
            out, err = command.communicate(timeout=200 * harness.SLOW)
        except subprocess.TimeoutExpired:
            command.kill()
            raise harness.Failed("%s hangs: %s" % (command.args, command.communicate()[1])) from None
        return harness.Result(command.args, command.returncode, out, err, 0)

    def sent_bytes(self):
        """What each host's interface has sent, with all headers. The bridge's ports receive what the nodes send."""
        lines = subprocess.check_output(self.on("hub", "cat", "/proc/net/dev"), text=True).splitlines()[2:]
        counters = {line.split(":")[0].strip(): line.split(":")[1].split() for line in lines}
        return {"hub": int(counters["br0"][8]), **{node: int(counters["v-" + node][0]) for node in self.nodes}}

    def copies_since(self, before):
        size = self.source.stat().st_size
        return {host: (sent - before[host]) / size for host, sent in self.sent_bytes().items()}

    def without_copy(self, name):
        filecmp.clear_cache()
        paths = {node: disk / name for node, disk in self.disk.items()}
        return [node for node, path in paths.items() if not path.is_file() or not filecmp.cmp(path, self.source, shallow=False)]

    def names(self):
        return {path.name for disk in self.disk.values() for path in disk.iterdir()}

    def receivers(self, node):
        """The agent's grandchildren. The job must have no steps."""
        return [pid for parent in children(local.child_of(self.c.c, node)) for pid in children(parent)]

    def wait_for_receivers(self):
        wait_until("the end of all receivers", 60, lambda: not any(map(self.receivers, self.nodes)))

    @contextlib.contextmanager
    def during_copy(self, name, *options, rate="2mbit"):
        """Starts sbcast on a slow link, and yields it once n1 is forwarding. Afterwards the link is fast again."""
        def shape(verb, speed):
            bucket = ("tbf", "rate", speed, "burst", "128k", "limit", "64m")
            subprocess.run(self.on("hub", "tc", "qdisc", verb, "dev", "br0", "root", *bucket), check=True)
        self.wait_for_receivers()
        shape("replace", rate)
        before = self.sent_bytes()["n1"]
        sbcast = self.send(name, *options)
        wait_until("forwarding by n1", 60, lambda: self.sent_bytes()["n1"] - before > MIB / 8 or sbcast.poll() is not None)
        if sbcast.poll() is not None:
            check(False, "sbcast has ended early: %s", self.finish(sbcast).err)
        yield sbcast
        shape("change", "100gbit")

    def signal_receiver(self, node, number):
        (pid,) = self.receivers(node)
        os.kill(pid, number)

    def kill_node(self, node):
        self.signal_receiver(node, signal.SIGKILL)
        self.c.kill(node)

    def end_job(self):
        self.c.run("scancel", self.job).ok()
        self.c.wait_idle()


def failed_nodes(result):
    return sorted(line.split(": ")[2] for line in result.err.splitlines())
