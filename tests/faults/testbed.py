"""One cluster of the campaign, with the fixtures that faults act on. This process is its login host."""
import pathlib
import subprocess
import threading

import inject
from driver import isolation
from harness import TOP, USER, Cluster, local
from hung_mount import HungMount

from . import limits
from .records import Excuses, Violation, now

METRICS_PORT = 9341
SETTINGS = {"SlurmdTimeout": limits.NODE_TIMEOUT, "MusterHeartbeat": limits.HEARTBEAT, "ReturnToService": 0, "KillWait": 2,
            "MusterMetrics": ":%d" % METRICS_PORT, "PurgeJobAfter": "6months", "HealthCheckInterval": 10, "DefMemPerCPU": 64,
            "UnkillableStepTimeout": 12, "GroupUpdateTime": 2, "PreemptType": "preempt/partition_prio", "PreemptMode": "REQUEUE",
            "SlurmctldParameters": "enable_expedited_requeue", "MaxArraySize": 1001, "MaxBatchRequeue": limits.MAX_BATCH_REQUEUE,
            "MusterOutageHold": limits.OUTAGE_HOLD, "MusterGpuTimeout": limits.GPU_TIMEOUT}
# Some of the clusters have these too, and UsePAM.
SITE_PROGRAMS = ("Prolog", "Epilog")
SITE_PROGRAM = "#!/bin/sh\n[ -e $0.fails ] || exit 0\necho $SLURMD_NODENAME >>$0.fails\nexit 1\n"
REFUSED_USER = "daemon"
PAM_RULES = "auth required pam_permit.so\naccount required pam_permit.so\nsession required pam_succeed_if.so user != %s\n" % REFUSED_USER
HEALTH_CHECK = """#!/bin/sh
defect={0}/defect.$SLURMD_NODENAME
[ -e $defect ] && [ ! -s $defect ] || exit 0
sleep 3
until SLURM_CONF={0}/muster.conf {0}/bin/scontrol update nodename=$SLURMD_NODENAME state=drain reason=defect; do sleep 1; done
echo found >$defect
"""
CLOUD = """SuspendProgram=/bin/true
ResumeProgram=@DIR@/resume
SuspendTimeout=1
ResumeTimeout=10
NodeName=sky[1-20] NodeAddr=127.0.0.1 Port=1 State=CLOUD CPUs=2 RealMemory=900
PartitionName=cloud Nodes=sky[1-20]
"""
SCAVENGER = "PartitionName=scavenger Nodes=%s PriorityTier=0\n"
RESUME = "#!/bin/sh\nSLURM_CONF={0}/muster.conf exec {0}/bin/scontrol update nodename=$1 state=down reason=no-capacity\n"


class Stopped(Exception):
    """Another thread has found a violation."""


def join_network(c):
    """Connects this process's network namespace, which must be a test's own, to the cluster's bridge."""
    hub = local.netns_name(c.c, "hub")
    local.ip("link", "add", "login", "type", "veth", "peer", "name", "v-login", "netns", hub)
    local.ip("-n", hub, "link", "set", "v-login", "master", "br0", "up")
    local.ip("address", "add", "10.98.0.1/24", "dev", "login")
    local.ip("link", "set", "login", "up")


class Testbed(Cluster):
    def __init__(self, test, controllers, nodes):
        super().__init__(test, "c", controllers=controllers, nodes=nodes, cpus=8, nvml=2, netns=True, start=False, settings=SETTINGS)
        self.root, self.nodes = pathlib.Path(self.dir), list(self.c["nodes"])
        self.born, self.timeline = now(), []
        self.excuses, self.has_plugin = Excuses(), False
        self.generation, self.has_all_events = 0, True  # A restore or recovery starts a new generation.
        self.stopping = threading.Event()
        self.busy_until = 0  # Patience counts from here, since other faults may block what one waits for.
        self.disks, self.clocks = inject.state_disks(self), inject.clocks(self)
        self.file_server = HungMount(self.dir + "/site")
        test.before_down.append(self.file_server.close)
        local.write(self.file_server.backing + "/health", HEALTH_CHECK.format(self.dir), 0o755)
        isolation.mount("tmpfs", "/etc/pam.d", "tmpfs", options="mode=755")
        local.write("/etc/pam.d/slurm", PAM_RULES)
        self.shared_directory("directory")
        for name in local.daemons(self.c):
            inject.preload(self, name, "slow_directory", SLOW_DIRECTORY=self.dir + "/directory")
        for node in self.nodes:
            isolation.mount("tmpfs", self.shared_directory("spool/" + node), "tmpfs", options="size=32m,mode=755")
            self.new_boot_id(node)
            inject.preload(self, node, "boot", MUSTER_BOOT_ID="%s/boot.%s" % (self.dir, node))

    def up(self, with_site_settings, with_plugin):
        settings = self.c["set"]
        settings["HealthCheckProgram"] = self.dir + "/site/health"
        for key in SITE_PROGRAMS if with_site_settings else ():
            settings.update({key: "%s/%s" % (self.dir, key), "UsePAM": 1})
            local.write(settings[key], SITE_PROGRAM, 0o755)
        settings["AuthInfo"] = "cred_expire=%d" % limits.REQUEUE_DELAY
        if with_plugin:
            self.add_plugin()
        local.write(self.dir + "/resume", RESUME.format(self.dir), 0o755)
        local.write(self.dir + "/planned", local.default_conf(self.c)[0] + CLOUD + SCAVENGER % ",".join(self.nodes))
        local.up(self.c, self.dir + "/planned", 2 * limits.PATIENCE)
        join_network(self)
        self.configure_login_host()

    def add_plugin(self):
        plugin = self.dir + "/mark.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-Ilog/spank", "tests/spank/mark.c", "-o", plugin], cwd=TOP, check=True, umask=0o22)
        local.write(self.dir + "/plugstack.conf", "required %s\n" % plugin)
        self.c["set"]["MusterSpank"], self.has_plugin = "yes", True

    def configure_login_host(self):
        lines = (self.root / "muster.conf").read_text().replace("MusterRunDir=" + self.c["run"], "MusterRunDir=/run/none").splitlines(True)
        local.write(self.dir + "/login.conf", "".join(lines))
        for name in self.controllers():
            own = [line for line in lines if not line.startswith("SlurmctldHost=") or line.startswith("SlurmctldHost=" + name)]
            local.write("%s/%s.conf" % (self.dir, name), "".join(own))

    def shared_directory(self, name):
        path = self.root / name
        path.mkdir(parents=True, exist_ok=True)
        path.chmod(0o777)
        return path

    def new_boot_id(self, node):
        (self.root / ("boot." + node)).write_text(pathlib.Path("/proc/sys/kernel/random/uuid").read_text())

    def state(self, name):
        return self.root / "state" / name

    def note(self, text):
        self.timeline.append((now(), text))

    def remote(self, *words, via="login", user=None):
        """Runs a command over TCP. VIA may name the only controller to ask."""
        return self.run(*words, env={"SLURM_CONF": "%s/%s.conf" % (self.dir, via)}, user=user, timeout=limits.PATIENCE)

    def sleep(self, seconds):
        if self.stopping.wait(max(seconds, 0)):
            raise Stopped()

    def eventually(self, find_violations, pause=0.3):
        """Calls FIND_VIOLATIONS until it yields and raises none. Only a call that began after the deadline can fail."""
        began = now()
        while True:
            is_last = now() > max(began, self.busy_until) + limits.PATIENCE
            try:
                found = next(iter(find_violations()), None)
            except Violation as violation:
                found = violation
            if not found:
                return
            if is_last:
                raise found
            self.sleep(pause)
            pause = min(pause * 1.3, 3)

    def expect(self, what, condition):
        self.eventually(lambda: [] if condition() else [Violation(3, "waited in vain for " + what)], 0.1)

    def insist(self, *words, **options):
        """Repeats a command until it succeeds: as root on a controller, or with OPTIONS as remote() does. Returns its output."""
        results = []

        def attempt():
            results.append(self.remote(*words, **options) if options else self.run(*words, timeout=limits.PATIENCE))
            if results[-1].code != 0:
                yield Violation(3, "%s keeps failing: %s" % (" ".join(results[-1].words)[:100], results[-1].err.strip()[-400:]))
        self.eventually(attempt, 1)
        return results[-1].out

    def submit_unchecked(self, *words, user=USER):
        """Submits a job that is part of a fault, and that the checks ignore."""
        return self.insist("sbatch", "--parsable", "-J", "fault", "--token=%f" % now(), "-o", "/dev/null", *words, user=user).strip()

    def pid(self, name):
        self.expect("a process of " + name, lambda: local.child_of(self.c, name))
        return local.child_of(self.c, name)

    def start(self, name):
        local.launch(self.c, name)
