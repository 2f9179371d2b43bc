"""Controllers on separate hosts: addresses, joining with a token, tie-breakers, and the loss of the quorum."""
import base64
import contextlib
import hashlib
import os
import pathlib
import pwd
import select
import signal
import subprocess
import time

import host_cgroups
import stored_clusters
import wire
from harness import USER, Cluster, Skip, check, equal, local, spread, test, wait_until
from load import Load, recovery
from test_kills import need_netns, only
from test_munge import Munge
from tls_peer import TlsPeer

HOSTS = ("c1", "c2", "c3", "n1")
NO_QUORUM = "no quorum: 1 of 3"
NO_TAKEOVER = "the backup cannot take over"
ENTER = 'mount --bind "$1" "$2" && mount --bind "$1/hosts" /etc/hosts && hostname "$3" && shift 3 && exec "$@"'


class Site(Cluster):
    """Four hosts, each with its own network namespace, host name, /etc/hosts and directory `self.own`. Only c1 has a configuration."""

    def __init__(self, t, controllers, ipv6=False, name=None):
        need_netns()
        munge = self.munge = Munge(t, os.path.join(t.dir, "munge"))
        super().__init__(t, "c", name=name, nodes=1, netns=True, gpus=0, start=False)
        self.own = os.path.join(self.dir, "own")
        self.addresses = {h: "fd98::%d" % (k + 1) if ipv6 else local.describe(self.c, h)["addr"] for k, h in enumerate(HOSTS)}
        self.conf = "\n".join(controllers + [
            "ClusterName=" + self.c["name"], "AuthInfo=socket=" + munge.socket, "MessageTimeout=4",
            "SlurmctldLogFile=%s/log/%%n.log" % self.dir,
            *("%s=%s/%s" % (key, self.own, name) for key, name in (
                ("StateSaveLocation", "var/state"), ("SlurmdSpoolDir", "spool"), ("MusterRunDir", "run"), ("MusterKeyDir", "etc/keys"),
                ("SlurmctldPidFile", "musterd.pid"))),
            "SlurmdParameters=config_overrides", "SlurmdLogFile=%s/log/%%n.log" % self.dir, "Include nodes.conf", ""])
        os.makedirs(self.own)
        os.makedirs(os.path.join(self.dir, "log"))
        os.makedirs(os.path.join(self.dir, "super"))
        local.link_programs(self.c["build"], self.dir)
        local.netns_up(self.c)
        for host in HOSTS:
            self.path(host, "etc").mkdir(parents=True)
            self.resolve(host, HOSTS)
            if ipv6:
                local.ip("-n", local.netns_name(self.c, host), "addr", "add", self.addresses[host] + "/64", "dev", "eth0", "nodad")
        self.configure("c1")

    def path(self, host, name):
        return pathlib.Path(self.dir, "hosts", host, name)

    def resolve(self, host, names):
        """HOST can resolve NAMES; its own name, as on Debian, to 127.0.1.1."""
        self.path(host, "hosts").write_text("".join("%s %s\n" % ("127.0.1.1" if n == host else self.addresses[n], n) for n in names))

    def configure(self, host):
        self.path(host, "etc/slurm.conf").write_text(self.conf)
        self.path(host, "etc/nodes.conf").write_text("NodeName=n1 CPUs=8 RealMemory=2048\nPartitionName=debug Nodes=n1 Default=YES\n")

    def words(self, host, *words):
        return ["nsenter", "--net=/run/netns/" + local.netns_name(self.c, host), "unshare", "--mount", "--uts", "sh", "-c", ENTER, "sh",
                str(self.path(host, "")), self.own, host, "env", "SLURM_CONF=%s/etc/slurm.conf" % self.own, *words]

    def run(self, *words, host="n1", user=None, **more):
        switch = ["setpriv", "--reuid", user, "--regid", str(pwd.getpwnam(user).pw_gid), "--init-groups"] if user else []
        return super().run(*self.words(host, *switch, *words), **more)

    def start_node(self):
        self.configure("n1")
        self.run("sh", "-c", host_cgroups.mount_command(self.c["name"], "n1") + " && exec muster-agent").ok()
        wait_until("the node", 30, lambda: self.run("sinfo", "-h", "-o", "%t").out.strip() == "idle")

    def make_key(self, host):
        self.path(host, "etc/keys").mkdir()
        self.run("muster", "key", "make", self.own + "/etc/keys", host=host).ok()

    def token(self, *words):
        return self.run("muster", "controller", "token", *words, host="c1").ok().out.strip()

    def join(self, host, *words, **more):
        return self.run("muster", "controller", "join", *words, host=host, **more)

    def start(self, host):
        self.run("musterd", host=host).ok()

    def kill(self, host, number=signal.SIGKILL):
        # The main thread shows as a zombie while others still hold the sockets. A pidfd waits for all of them.
        with os.fdopen(os.pidfd_open(int(self.path(host, "musterd.pid").read_text()))) as process:
            signal.pidfd_send_signal(process.fileno(), number)
            wait_until("the end of " + host, 30, lambda: select.select([process], [], [], 0)[0])

    def socket(self, host):
        return str(self.path(host, "run/musterd.%s.sock" % host))

    def members(self, host="c1"):
        """{name: (address, role, voter)}"""
        rows = [line.split() for line in self.run("muster", "controller", "list", host=host).ok().out.splitlines()[1:]]
        return {row[0]: (row[1], row[2], row[3] == "yes") for row in rows}

    def wait_all_up(self, host="c1"):
        wait_until("all controllers", 30, lambda: sorted(m[1] for m in self.members(host).values()) == ["follower", "follower", "leader"])

    def listening(self, host):
        """{port: address in the kernel's hex}"""
        rows = [line.split() for line in self.run("cat", "/proc/net/tcp", "/proc/net/tcp6", host=host).ok().out.splitlines()]
        return {int(row[1].split(":")[1], 16): row[1].split(":")[0] for row in rows if row[3] == "0A"}

    def down(self):
        for entry in os.listdir("/proc"):
            with contextlib.suppress(OSError, ValueError):
                if ("SLURM_CONF=%s/" % self.own).encode() in pathlib.Path("/proc", str(int(entry)), "environ").read_bytes():
                    os.kill(int(entry), signal.SIGKILL)
        super().down()


def ask_with_munge(c, body):
    """The Reply of c1 to the Request BODY with root's MUNGE credential."""
    c1 = local.describe(c.c, "c1")
    with TlsPeer((c1["addr"], c1["port"]), namespace=local.netns_name(c.c, "n1")) as peer:
        return peer.greet().request(body, peer.munge_credential(c.munge.socket))


def altered(token, offset):
    """TOKEN with one bit changed and a checksum that matches again."""
    body = bytearray(base64.urlsafe_b64decode(token[3:] + "==")[:-4])
    body[offset] ^= 1
    return "MJ1" + base64.urlsafe_b64encode(body + hashlib.blake2b(body, digest_size=32).digest()[:4]).decode().rstrip("=")


@test(build="plain", seconds=180)
def test_join(t):
    """Tokens make two hosts with nothing on them controllers, under Debian's hosts line and with a name that resolves late."""
    c = Site(t, ["SlurmctldHost=c1", "SlurmctldHost=c2"])
    c.resolve("c1", ["c1"])
    c.start("c1")
    equal(c.listening("c1"), {6817: "00000000", 6819: "00000000"}, "listening addresses")
    c.run("scontrol", "update", "partition=debug", "maxtime=7", host="c1").ok()
    token = c.token()

    # The first attempt is interrupted while the leader cannot resolve c2.
    first = subprocess.Popen(c.words("c2", "muster", "controller", "join", token), env=local.environment(c.c), stderr=subprocess.DEVNULL)
    wait_until("the failed look-up", 60, lambda: "cannot resolve the controller address c2:6819" in c.read("../log/c1.log"))
    check(token not in pathlib.Path("/proc/%d/cmdline" % first.pid).read_text(), "the token is in the process list")
    first.kill()
    first.wait()
    c.resolve("c1", HOSTS)
    done = c.join("c2", token).ok()
    check("as a spare" in done.out and NO_TAKEOVER in done.err and "--tie-breaker" in done.err, "c2: %s%s", done.out, done.err)
    equal(c.path("c2", "etc/slurm.conf").read_text(), c.conf, "the fetched configuration")
    equal(c.path("c2", "etc/keys/cluster.secret").stat().st_mode & 0o777, 0o600, "mode of the secret")

    c.join("c3", token).refused("has been used by the host at " + c.addresses["c2"])
    token = c.token()
    revoked = c.run("muster", "controller", "token", "--revoke", host="c2").ok().out
    equal(revoked, "c1: join tokens revoked: 2\nc2: join tokens revoked: 0\n", "the revocation on another controller")
    c.join("c3", token).refused("has been revoked")
    equal(sorted(p.name for p in c.path("c3", "").rglob("*")), ["etc", "hosts"], "files after the refusals")

    # c3 is in no file.
    token = c.token()
    line = "SlurmctldHost=c3(%s:6817:6819)" % c.addresses["c3"]
    done = c.join("c3", "-", stdin=token + "\r\n").ok()
    check("error" not in done.err, "a successful join printed an error: %s", done.err)
    check("as a voter" in done.out and line in done.err and NO_TAKEOVER not in done.err, "the third controller: %s%s", done.out, done.err)
    c.join("c3", token).ok()
    equal(c.path("c3", "etc/slurm.conf").read_text().count(line), 1, "lines for c3 in its file")
    equal({name: (m[0], m[2]) for name, m in c.members("c3").items()},
          {"c1": ("c1:6819", True), "c2": ("c2:6819", True), "c3": (c.addresses["c3"] + ":6819", True)}, "members")
    check("MaxTime=00:07:00" in c.run("scontrol", "show", "partition", host="c3").ok().out, "the join reset a partition")
    c.run("scontrol", "reconfigure", host="c1").ok()
    check("c3(%s)" % c.addresses["c3"] in c.run("scontrol", "show", "config", host="c1").ok().out, "an old file dropped c3")
    check("controller c3 has no SlurmctldHost line" in c.run("scontrol", "ping", host="c1").ok().err, "no warning about the old file")
    check("controller join c3" in c.run("muster", "audit", "acts", host="c1").ok().out, "the join is not in the audit trail")

    # A controller with a log starts although no other name resolves.
    c.kill("c2")
    c.resolve("c2", ["c2"])
    c.start("c2")
    c.resolve("c2", HOSTS)
    c.wait_all_up("c2")

    # Replacing a lost disk.
    c.kill("c3")
    c.path("c3", "var/state").rename(c.path("c3", "var/old"))
    c.join("c3", token).refused("muster controller remove c3")
    check("stops if either fails" in c.run("muster", "controller", "remove", "c3", host="c1").ok().err, "no warning about two voters")
    check("as a voter" in c.join("c3", token).ok().out, "the replacement is no voter")

    # A voter that is down does not prevent a join.
    c.kill("c2")
    wait_until("the loss of c2", 30, lambda: c.members()["c2"][1] == "down")
    check("as a tie-breaker" in c.join("n1", "--tie-breaker", c.token()).ok().out, "the fourth controller is no voter")


@test(build="san", seconds=120)
def test_join_refused(t):
    """Only a valid token gives the secret, and only root on a controller's host gets a token. A refusal writes nothing."""
    c = Site(t, ["SlurmctldHost=c1", "AuthAltTypes=auth/jwt"])
    c.start("c1")
    token, brief = c.token("--ttl=10m"), c.token("--ttl", "1")
    made = time.monotonic()
    for ttl in ("0", "25h", "1d", "-5", ""):
        c.run("muster", "controller", "token", "--ttl", ttl, host="c1").refused("invalid --ttl")
    c.run("muster", "controller", "token", host="c1", user=USER).refused("only to root or SlurmUser")

    # Root on another host, who is root to MUNGE.
    c.configure("n1")
    c.run("scontrol", "reconfigure").ok()
    c.run("muster", "controller", "token").refused("only on a controller's own host")
    jwt = c.run("scontrol", "token").ok().out.strip().split("=", 1)[1]
    for body, message in ((wire.field(140, b""), b"needs a join token"),
                          (wire.field(30, wire.field(1, "join-token") + wire.field(2, "60")), b"only to root or SlurmUser")):
        for answer in (ask_with_munge(c, body), *([wire.request(c.socket("c1"), body)] if b"needs" in message else [])):
            check(message in wire.one(answer, 2, b"") and 142 not in answer, "root was not refused: %s", answer)

    wait_until("the expiry", 10, lambda: time.monotonic() - made > 2)
    damaged = "incomplete or was altered"
    for bad, message in ((brief, "expired"), (jwt, "not a join token"), ("", "not a join token"), (token[:-9], damaged),
                         (token[:40] + token[40:].swapcase(), damaged), ("MJ1" + "A" * 3000, damaged),
                         (altered(token, 36), "altered or not issued by this cluster"), (altered(token, -1), "altered or not issued")):
        c.join("c2", bad).refused(message)
    c.join("c2", "--name", "c1", token).refused("already has a controller named c1")
    c.join("c2", "--name", "a b", token).refused("invalid controller name")
    c.join("c2", "--address", "x:0", token).refused("invalid address")
    c.join("c2", token, user=USER).refused("Permission denied")
    equal(sorted(p.name for p in c.path("c2", "").rglob("*")), ["etc", "hosts"], "files after the refusals")

    c.path("c2", "etc/slurm.conf").write_text("ClusterName=other\nSlurmctldHost=c2\n")
    c.join("c2", token).refused("ClusterName=other")
    c.make_key("c3")
    c.join("c3", c.token()).refused("the key of another cluster")
    c.run("muster", "controller", "token", "--revoke", host="c1", user=USER).refused("not revoked", "denied")
    c.kill("c1")
    c.start("c1")
    wait_until("the controller", 30, lambda: c.run("muster", "controller", "token", host="c1").code == 0)
    c.join("c2", token).refused("its controller has restarted")

    # Another cluster at the token's address.
    c.kill("c1", signal.SIGTERM)
    c.join("n1", token).refused("cannot reach the controller that issued the token")
    for name in ("var/state", "etc/keys"):
        c.path("c1", name).rename(c.path("c1", name + ".old"))
    c.start("c1")
    c.join("n1", token).refused("belongs to another cluster")


@test(sizes="ci full", build="plain", seconds=300)
def test_tie_breaker(t):
    """Primary, backup and a tie-breaker, each killed in turn under submissions; then all but one."""
    c = Site(t, ["ControlMachine=c1", "BackupController=c2", "BackupAddr=10.98.0.12"])
    check(NO_TAKEOVER in c.run("musterd", "-t", host="c1").ok().err.replace("backup controller", "backup"), "the checker does not warn")
    c.start("c1")
    c.start_node()
    token = c.token()
    c.join("c2", token).ok()
    check(NO_TAKEOVER in c.run("scontrol", "ping").ok().err, "scontrol ping does not warn")
    c.run("scontrol", "takeover", "c2").refused("not a voter")
    c.kill("c2")
    c.wait_ended(c.sbatch("-o", "/dev/null", "--wrap", "true"))
    c.start("c2")
    wait_until("the backup", 30, lambda: c.members()["c2"][1] == "spare")

    check("as a tie-breaker" in c.join("c3", "--tie-breaker", c.token()).ok().out, "c3 is no tie-breaker")
    equal(c.path("c3", "etc/slurm.conf").read_text(), c.conf, "the tie-breaker's configuration")
    c.run("scontrol", "reconfigure").ok()
    done = c.run("scontrol", "ping").ok()
    equal((done.out.splitlines(), done.err),
          (["Slurmctld(primary) at c1 is UP", "Slurmctld(backup) at c2 is UP", "Slurmctld(tie-breaker) at c3 is UP"], ""), "ping")
    c.run("scontrol", "takeover", "c3").refused("is a tie-breaker")

    load, times = Load(c, 3), []
    try:
        for victim in ("c1", "c2", "c3"):
            moment = time.monotonic()
            c.kill(victim)
            times.append(recovery(load, moment, t.draw))
            c.leader(among=[name for name in ("c1", "c2") if name != victim])
            c.run("squeue", host=victim).ok()
            c.start(victim)
            c.wait_all_up(victim)
    finally:
        load.stop()
    load.verify()
    t.say("to the next submission: %s", spread(times))

    # The tie-breaker must win: the backup's log is behind when it comes back.
    c.kill("c2")
    c.leader(among=["c1"])
    kept = c.sbatch("-H", "--wrap", "true")
    c.kill("c1")
    c.start("c2")
    c.leader(30, among=["c2"])
    c.wait_logged("c3", "Tie-breaker c3 is handing the leadership to c2")
    equal(c.states(kept)[kept][0], "PENDING", "the job that only c1 and the tie-breaker had")

    c.kill("c3")
    wait_until("the loss of the quorum", 30, lambda: NO_QUORUM in c.run("sdiag", host="c2").err)
    for host in ("c2", "n1"):
        c.run("scontrol", "ping", host=host).refused(NO_QUORUM)
        done = c.run("sbatch", "-J", "refused", "--wrap", "true", host=host).refused(NO_QUORUM, "was not accepted")
        check("unknown" not in done.err, "a submission that was never proposed: %s", done.err)
    for words in (["squeue"], ["sinfo"], ["sacct"], ["sdiag"], ["muster", "controller", "list"], ["muster", "log", "tail"]):
        equal(c.run(*words).ok().err.count(NO_QUORUM), 1, "warnings of " + words[0])
    for words in (["scancel", kept], ["srun", "true"], ["sacctmgr", "-i", "add", "account", "a"], ["muster", "controller", "remove", "c1"]):
        c.run(*words).refused(NO_QUORUM)
    c.start("c1")
    c.leader(30, among=["c1", "c2"])
    c.run("scancel", kept).ok()
    check("refused" not in [name for _, _, name in c.states().values()], "a refused submission was accepted later")


@test(sizes="ci full", build="plain", seconds=120)
def test_follow_on_a_controller(t):
    """A long poll over the local socket waits, and goes on with another controller when the local one dies."""
    c = Site(t, ["SlurmctldHost=c1", "SlurmctldHost=c2"])
    c.start("c1")
    c.join("c2", c.token()).ok()
    followers = []
    for k, words in enumerate((["events", "--follow"], ["log", "tail", "-f"])):
        with open(os.path.join(c.home, "out%d" % k), "w") as out:
            followers.append(subprocess.Popen(c.words("c2", "muster", *words), env=local.environment(c.c), stdout=out, stderr=out))
    try:
        with contextlib.suppress(subprocess.TimeoutExpired):
            followers[0].wait(3)
        for name in ("after-a-pause", "after-the-kill"):
            equal([f.poll() for f in followers], [None, None], "exit codes (%s)" % c.read("out0")[-200:])
            c.sbatch("-H", "-J", name, "--wrap", "true", host="c1")
            wait_until("the event", 30, lambda: name in c.read("out0"))
            if name == "after-a-pause":
                c.kill("c2")
        equal(followers[1].poll(), None, "exit code of log tail")
    finally:
        for follower in followers:
            follower.kill()
            follower.wait()


@test(sizes="ci full", build="plain", seconds=120)
def test_ipv6(t):
    """Literals, names and a joiner's own address, without IPv4."""
    if not os.path.exists("/proc/net/if_inet6"):
        raise Skip("this kernel has no IPv6")
    c = Site(t, ["SlurmctldHost=c1(fd98::1)", "SlurmctldHost=c2", "CommunicationParameters=EnableIPv6,DisableIPv4"], ipv6=True)
    c.start("c1")
    equal(c.listening("c1"), {6817: "0" * 32, 6819: "0" * 32}, "listening addresses")
    for port in (6817, 6819):
        c.run("bash", "-c", ": </dev/tcp/10.98.0.11/%d" % port).refused("Connection refused")
    token = c.token()
    c.join("c2", token).ok()
    c.join("c3", c.token()).ok()
    equal({m[0] for m in c.members("c3").values()}, {"[fd98::1]:6819", "c2:6819", "[fd98::3]:6819"}, "addresses")
    c.start_node()
    c.kill("c1")
    c.leader(among=["c2", "c3"])
    job = c.sbatch("-o", "/dev/null", "--wrap", "true")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "a job after the takeover")


@test(sizes="ci full", build="plain", seconds=90)
def test_two_with_copied_keys(t):
    """Two controllers that bootstrap together have one voter; `promote` makes two, with a warning. NoCtldInAddrAny binds one address."""
    c = Site(t, ["SlurmctldHost=c1(10.98.0.11)", "SlurmctldHost=c2(10.98.0.12)", "CommunicationParameters=noctldinaddrany"])
    c.configure("c2")
    c.make_key("c1")
    subprocess.run(["cp", "-a", c.path("c1", "etc/keys"), c.path("c2", "etc")], check=True)
    c.start("c2")
    c.start("c1")
    equal(c.listening("c1"), {6817: "0B00620A", 6819: "0B00620A"}, "listening addresses")
    wait_until("the cluster", 30, lambda: c.run("scontrol", "ping", host="c2").out.count("UP") == 2)
    equal({name: m[2] for name, m in c.members().items()}, {"c1": True, "c2": False}, "voters")
    check("stops if either fails" in c.run("muster", "controller", "promote", "c2", host="c1").ok().err, "no warning about two voters")
    check(c.members()["c2"][2], "c2 was not promoted")


@test(sizes="ci full", build="plain", seconds=600)
def test_join_after_upgrade(t):
    """Release 0.1.0 stored 127.0.1.1 as the first controller's address; others can join it nevertheless."""
    c = Site(t, ["SlurmctldHost=c1"], name=stored_clusters.NAME)
    stored_clusters.unpack(stored_clusters.special_case("loopback-address"), c.path("c1", ""))
    c.start("c1")
    token = wait_until("a token", 60, lambda: c.run("muster", "controller", "token", host="c1").out.strip())
    c.join("c2", token).ok()
    c.join("c3", c.token()).ok()
    c.run("muster", "controller", "transfer", "c2", host="c3").ok()
    c.wait_all_up("c2")
    c.kill("c1")
    equal(c.run("squeue", "-h", "-o", "%i", host="c3").ok().out, "1\n", "the stored job")


@test(build="plain", seconds=90)
def test_join_under_systemd(t):
    """Where systemd runs, the unit is enabled and started. A script stands in for systemctl."""
    c = Site(t, ["SlurmctldHost=c1", "SlurmctldHost=C2.example.org(10.98.0.12)"])
    c.start("c1")
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/etc/default"], check=True)
    pathlib.Path("/etc/default/slurmctld").write_text('SLURMCTLD_OPTIONS="-f %s/etc/slurm.conf"\n' % c.own)
    os.makedirs("/run/systemd/system")
    os.rename(c.script('#!/bin/sh\necho "$*" >>calls\n[ "$3" != --now ] || musterd\n'), os.path.join(c.dir, "bin/systemctl"))
    check(c.join("c2", c.token()).ok().out.startswith("C2.example.org has joined"), "the host did not find its line")
    equal(c.read("calls").splitlines()[-1], "enable musterd.service --now", "the last call of systemctl")


@test(sizes="ci full", build="plain", seconds=90)
def test_quorum_lost_during_a_submission(t):
    """A submission that the leader may have proposed as it lost its followers is never reported as not accepted."""
    c = t.cluster(nodes=1, settings={"MessageTimeout": "4"})
    leader = c.leader()
    followers = [name for name in c.controllers() if name != leader]
    for name in followers:
        local.signal_daemon(c.c, name, signal.SIGSTOP)
    done = c.run("sbatch", "-H", "--wrap", "true", env=only(c, leader)).refused(NO_QUORUM)
    for name in followers:
        local.signal_daemon(c.c, name, signal.SIGCONT)
    later = wait_until("the quorum", 30, lambda: c.run("sbatch", "--parsable", "--token", "later", "-H", "--wrap", "true").out)
    check("outcome unknown" in done.err or set(c.states()) == {int(later)}, "the job exists after %r", done.err)
    t.say(done.err.splitlines()[0])
