"""Whole clusters under test. A test is a function of one argument, the Test below, marked @test; it fails by raising.

Each test runs in namespaces of its own (tests/driver), with its own seeded draw, below its own directory; when it ends its clusters are taken down and
whatever is left of them (process, cgroup, mount, namespace, socket folder) fails it too."""
import contextlib
import importlib.machinery
import importlib.util
import os
import pwd
import random
import re
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time
import traceback

import step_records
import tripwires
import wire
from quick_commands import QuickCommands

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TESTS = []
USER = "nobody"
# How much longer everything may take than on a machine of today; a guest without KVM sets it.
SLOW = float(os.environ.get("MUSTER_SLOW", "1"))
LONGEST_STRETCH = 3
ENDED = {"COMPLETED", "FAILED", "CANCELLED", "TIMEOUT", "OUT_OF_MEMORY", "NODE_FAIL"}
# Settings of every cluster in the second run of a test, named NAME+prolog.
SITE_PROGRAMS = {"Prolog": "/bin/true", "Epilog": "/bin/true"}
CRASH_SIGNALS = (signal.SIGILL, signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGSEGV)
CRASH_REPORT = re.compile(r"AddressSanitizer|LeakSanitizer|runtime error:|Assertion `")
# The last form is how local-cluster's supervisor logs a daemon's death by a signal.
CRASH_IN_LOG = re.compile(CRASH_REPORT.pattern + r"|SIGSEGV|SIGABRT|^\[\d+\] \S+ ended with -(%s)$" % "|".join("%d" % s for s in CRASH_SIGNALS))
LINES_BEFORE_CRASH = 30  # A daemon prints its stack before the supervisor logs its death.


def load_local_cluster():
    loader = importlib.machinery.SourceFileLoader("local_cluster", os.path.join(TOP, "deploy/local-cluster"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("local_cluster", loader))
    loader.exec_module(module)
    return module


local = load_local_cluster()
quick = QuickCommands()


class Skip(Exception):
    """The host cannot do what the test needs; says what."""


class Failed(AssertionError):
    pass


def check(condition, sentence, *values):
    """An assertion that stays on and says what was seen."""
    if not condition:
        raise Failed(sentence % values if values else sentence)


def equal(seen, expected, what):
    check(seen == expected, "%s: expected %r, saw %r", what, expected, seen)


def test(sizes="fast ci full", build="san", seconds=120, host="", prolog=True, own_cpus=0):
    """Marks a test: the sizes at which it runs, the build that it wants (san or plain), its limit of time at size ci.

    HOST names what it uses of the host instead of having its own: disk (its directory is otherwise in memory), network, pids.
    With PROLOG false it has no second run with a Prolog and an Epilog.
    At size full, a test with OWN_CPUS starts after all the others have ended, and has that many CPUs to itself."""
    assert sizes and set(sizes.split()) <= {"fast", "ci", "full"} and build in ("san", "plain"), "unknown size or build"
    assert set(host.split()) <= {"disk", "network", "pids"}, "unknown word in host=" + host

    def mark(function):
        assert all(name_of(other) != name_of(function) for other in TESTS), "two tests are called " + name_of(function)
        function.sizes, function.build, function.seconds = sizes.split(), build, seconds
        function.host, function.prolog, function.own_cpus = host.split(), prolog, own_cpus
        TESTS.append(function)
        return function
    return mark


def size(name):
    """This run's count of a row of tests/sizes."""
    return int(os.environ["MUSTER_SIZE_" + name.upper()])


def cpu_stall_seconds():
    """For how long, since the boot, some task has waited for a CPU. If the kernel does not tell, all the time counts."""
    with contextlib.suppress(OSError), open("/proc/pressure/cpu") as f:
        return int(f.readline().rpartition("total=")[2]) / 1e6
    return time.monotonic()


class Deadline:
    """A time limit that does not count the time in which tasks waited for a CPU, up to LONGEST_STRETCH times its length."""

    def __init__(self, seconds):
        self.seconds, self.began, self.stalled_before = seconds * SLOW, time.monotonic(), cpu_stall_seconds()

    def remaining(self):
        stretched = min(self.seconds + cpu_stall_seconds() - self.stalled_before, self.seconds * LONGEST_STRETCH)
        return self.began + stretched - time.monotonic()


def wait_until(what, seconds, condition, pause=0.1):
    """Waits for CONDITION to give something true and gives it back. The limit is a Deadline."""
    deadline = Deadline(seconds)
    last, longest_pause = None, max(pause, min(3 * pause, 0.5))
    while True:
        try:
            found = condition()
            if found:
                return found
        except (OSError, local.Trouble, subprocess.TimeoutExpired, ValueError, IndexError) as trouble:
            last = trouble
        check(deadline.remaining() > 0, "%s: not within %s s%s", what, seconds, " (%s)" % last if last else "")
        time.sleep(pause)
        pause = min(pause * 1.05, longest_pause)


def shared_memory():
    """{what: uid} of the host's System V segments and files in /dev/shm."""
    found = {}
    with contextlib.suppress(OSError), open("/proc/sysvipc/shm") as f:
        found = {"segment " + line.split()[1]: int(line.split()[7]) for line in list(f)[1:]}
    return dict(found, **owners("/dev/shm"))


def owners(folder):
    found = {}
    for entry in os.scandir(folder):
        with contextlib.suppress(OSError):
            found[entry.path] = entry.stat(follow_symlinks=False).st_uid
    return found


class Result:
    """What a command did."""

    def __init__(self, words, code, out, err, took):
        self.words, self.code, self.out, self.err, self.took = words, code, out, err, took

    def ok(self):
        check(self.code == 0, "%s: exit code %s\n%s%s", " ".join(self.words), self.code, self.out, self.err)
        return self

    def refused(self, *parts):
        """The command failed, with one of PARTS in its words and no crash."""
        check(self.code not in (0, None) and self.code > 0, "%s: was not refused, exit code %s, %r", " ".join(self.words), self.code, self.out)
        for part in parts:
            check(part in self.err + self.out, "%s: %r is not in %r", " ".join(self.words), part, self.err + self.out)
        return self


class Cluster:
    """One local cluster; commands run against it as root or as an ordinary user."""

    def __init__(self, test, label, **options):
        self.test = test
        self.dir = os.path.join(test.dir, label)
        self.home = os.path.join(self.dir, "home")
        options["settings"] = {**(SITE_PROGRAMS if os.environ.get("MUSTER_TEST_PROLOG") else {}), **(options.get("settings") or {})}
        self.users = set()
        self.crashes = []
        self.marks_before_restart = {}
        self.waiting = options.pop("wait", 60)
        conf = options.pop("conf", None)
        start = options.pop("start", True)
        self.c = local.plan(self.dir, **options)
        os.makedirs(self.home)
        os.chmod(self.home, 0o777)
        test.clusters.append(self)
        if start:
            local.up(self.c, conf, self.waiting * SLOW)

    # -- commands

    def run(self, *words, user=None, stdin=None, timeout=60, cwd=None, env=None):
        """Runs a command of the cluster; gives its Result. A time-out is exit code None."""
        words = [str(w) for w in words]
        self.users.add(user)
        full = words if "PATH" in (env or {}) else quick.choose(self.dir, words, user)
        full = ["setpriv", "--reuid", user, "--regid", str(pwd.getpwnam(user).pw_gid), "--init-groups"] + full if user else full
        began = time.monotonic()
        child = subprocess.Popen(full, env=dict(local.environment(self.c), **(env or {})), cwd=cwd or self.home, text=True,
                                 errors="surrogateescape", stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                 stdin=subprocess.DEVNULL if stdin is None else subprocess.PIPE)
        try:
            out, err = child.communicate(stdin, timeout * SLOW)
            code = child.returncode
        except subprocess.TimeoutExpired:
            child.kill()
            out, err = child.communicate()
            code = None
        took = time.monotonic() - began
        if took > 20 * SLOW and timeout <= 60:
            self.test.say("slow: %s took %.0f s, exit code %s, %r; controllers %s", " ".join(words)[:80], took, code, err[-200:], self.positions())
        if CRASH_REPORT.search(err) or -(code or 0) in CRASH_SIGNALS:
            self.crashes.append("%s crashed, exit code %s: %s" % (" ".join(words)[:80], code, err[-2000:]))
        return Result(words, code, out, err, took)

    def positions(self):
        """What each controller says of itself, for a report of trouble."""
        seen = []
        for name in self.controllers():
            try:
                seen.append("%s at %d" % (name, wire.digest(self.socket(name), 3)[0]))
            except (OSError, ConnectionError, ValueError) as trouble:
                seen.append("%s: %s" % (name, trouble))
        return ", ".join(seen)

    def sbatch(self, *words, **more):
        """Submits and gives the job's id."""
        done = self.run("sbatch", "--parsable", *words, **more).ok()
        check(done.out.strip().isdigit(), "sbatch --parsable printed %r", done.out)
        return int(done.out)

    def script(self, text, name="job.sh"):
        """Writes a script into the home folder, readable by all."""
        path = os.path.join(self.home, name)
        with open(path, "w") as f:
            f.write(text)
        os.chmod(path, 0o755)
        return path

    def states(self, *jobs):
        """{id: (state word, exit code, name)} of jobs as sacct has them; every job when none is named."""
        words = ["sacct", "-X", "-n", "-P", "-a", "-o", "JobID,State,ExitCode,JobName", "-S", "1970-01-01"]
        if 0 < len(jobs) <= 1000:  # An argument holds at most 128 KiB.
            words += ["-j", ",".join(str(j) for j in jobs)]
        rows = {}
        for line in self.run(*words).ok().out.splitlines():
            job, state, code, name = line.split("|", 3)
            check(job.isdigit(), "sacct -X shows the row %r", line)
            check(int(job) not in rows, "job %s has two rows in sacct", job)
            rows[int(job)] = (state.split()[0], code, name)
        return {job: rows[job] for job in jobs if job in rows} if len(jobs) > 1000 else rows

    def wait_ended(self, *jobs, seconds=60):
        """Waits until these jobs, or all, have ended; gives states().

        While a failed run is completing, sacct shows its end even if the job will be requeued, so it is asked again afterwards."""
        rows = {}

        def shown_as_ended():
            nonlocal rows
            rows = self.states(*jobs)
            return rows and all(j in rows for j in jobs) and all(r[0] in ENDED for r in rows.values())

        def ended():
            if not shown_as_ended():
                return False
            self.let_complete(*jobs)
            return all(r[0] in ("COMPLETED", "CANCELLED") for r in rows.values()) or shown_as_ended()
        try:
            wait_until("end of jobs", seconds, ended, 0.2)
        except Failed as failure:
            late = ["%d %s" % (j, rows.get(j, "is not there")) for j in jobs or rows if rows.get(j, ("",))[0] not in ENDED]
            raise Failed("%s: %s" % (failure, ", ".join(late[:20])))
        return rows

    def let_complete(self, *jobs):
        """Gives these jobs, or all, 5 s to free their nodes: sacct shows a job's end before its Epilog has run.

        The time running out is no failure, since tests keep jobs completing on purpose, for example on a node that is away."""
        end = time.monotonic() + 5 * SLOW
        while time.monotonic() < end:
            completing = set(self.run("squeue", "-h", "-a", "-t", "CG", "-o", "%A", timeout=5).out.split())
            if not (completing & {str(job) for job in jobs} if jobs else completing):
                return
            time.sleep(0.05)

    def read(self, path, seconds=10):
        """A file of the home folder, waited for."""
        path = os.path.join(self.home, path)
        wait_until("file " + path, seconds, lambda: os.path.exists(path))
        with open(path, errors="surrogateescape") as f:
            return f.read()

    def wait_text(self, path, text, seconds=30):
        """The content of a file of the home folder, once TEXT is in it."""
        def content():
            with open(os.path.join(self.home, path), errors="surrogateescape") as f:
                found = f.read()
            if text not in found:
                raise ValueError("it ends with %r" % found[-300:])
            return found
        return wait_until("%r in %s" % (text, path), seconds, content)

    def wait_logged(self, name, text):
        """A daemon's log, once TEXT is in it. A thread writes the log, so a line can come after the reply to its request."""
        return self.wait_text(os.path.join(self.dir, "log", name + ".log"), text)

    # -- controllers

    def socket(self, name):
        return os.path.join(self.c["run"], "musterd.%s.sock" % name)

    def controllers(self):
        return list(self.c["controllers"])

    def up_controllers(self):
        return [n for n in self.controllers() if local.child_of(self.c, n)]

    def leader(self, seconds=15, among=None):
        """Name of the controller that says of itself that it leads."""
        def find():
            for name in among or self.up_controllers():
                try:
                    seen = wire.controllers(self.socket(name), 3)
                except (OSError, ConnectionError):
                    continue
                if seen.get(name, {}).get("role") == "leader":
                    return name
            return None
        return wait_until("a leader", seconds, find, 0.02)

    def muster_verbs(self):
        """The commands of muster --help, also those that it only names."""
        text = self.run("muster", "--help").ok().out.partition("Commands:")[2]
        return re.findall(r"^  ([\w-]+) ", text, re.M) + "".join(re.findall(r"^Rarely needed:(.*)", text, re.M)).split()

    def digests(self):
        return {n: wire.digest(self.socket(n)) for n in self.up_controllers()}

    def check_equal(self, seconds=30):
        """All controllers that are up reach the same position, digest and chain; gives them. Positions compared only when equal."""
        seen = {}

        def level():
            nonlocal seen
            seen = self.digests()
            return len({pos for pos, _, _ in seen.values()}) == 1
        wait_until("one position on all controllers", seconds, level, 0.1)
        check(len(set(seen.values())) == 1, "controllers differ at one position: %s", seen)
        return next(iter(seen.values()))

    def replay(self, name=None, to=None):
        """`muster replay` of a controller's archive, at most to position TO; gives (pos, digest) as it prints them."""
        name = name or self.up_controllers()[0]
        done = self.run("muster-history", "replay", os.path.join(self.dir, "state", name), *(["--to", to] if to else []), timeout=300).ok()
        words = done.out.replace("=", " ").split()
        return int(words[words.index("pos") + 1]), words[words.index("digest") + 1]

    def audit(self, name):
        """Every recorded pass of a controller's archive, decided again, comes out the same."""
        return self.run("muster-history", "audit", "replay", os.path.join(self.dir, "state", name), timeout=300).ok()

    def check_history(self, *names):
        """Digests agree, replaying the whole archive, of one controller or of each of NAMES, reaches them, and its passes
        come out the same again."""
        names = names or self.up_controllers()[:1]
        for name in names:
            self.check_archive(name)
        if not names:
            self.check_stopped_archives()

    def check_stopped_archives(self):
        """With all controllers down: each archive replays, all agree where the shortest ends, and the longest passes the audit."""
        ends = {name: self.replay(name)[0] for name in self.controllers() if os.path.exists(local.path_of(self.c, name, "child"))}
        if ends:  # Otherwise no controller was ever started.
            seen = {name: self.replay(name, min(ends.values())) for name in ends}
            check(len(set(seen.values())) == 1, "the archives differ at one position: %s", seen)
            self.audit(max(ends, key=ends.get))

    def check_archive(self, name):
        pos, digest, _ = self.check_equal()
        for _ in range(20):
            replayed = self.replay(name, pos)
            if replayed[0] == pos:
                equal(replayed[1], digest, "digest of the replay of %s's archive at position %d" % (name, pos))
                self.audit(name)
                return
            time.sleep(0.3)  # The archive is written a little behind the State.
        raise Failed("the archive of %s ends at %d, its State is at %d" % (name, replayed[0], pos))

    def wait_registered(self, *names, seconds=60):
        """Waits for the registration of these restarted agents, or of all that run. A node stays idle in sinfo during a restart."""
        for name in names or self.c["nodes"]:
            before = self.marks_before_restart.get(name, ())
            if any(before) and local.wanted(self.c, name) == "up":
                wait_until("the registration of " + name, seconds, lambda: local.registration_marks(self.c, name) != before, 0.02)

    def wait_idle(self, seconds=60):
        self.wait_registered(seconds=seconds)
        wait_until("all nodes idle", seconds, lambda: local.idle_nodes(self.c) == set(self.c["nodes"]))
        self.let_complete()

    # -- daemons

    def kill(self, name):
        local.kill(self.c, name)

    @contextlib.contextmanager
    def dying(self, name):
        """As kill, but the block runs right after the signal, so that it can time a failover."""
        pid = local.signal_daemon(self.c, name, signal.SIGKILL, "down")
        yield
        local.wait_gone(self.c, name, pid, 10)
        local.wait_unsupervised(self.c, name)

    def stop(self, name):
        local.stop(self.c, name)

    def start(self, name):
        """If no other controller is up, waits until this one listens or has failed: a command would give up on a slow start."""
        alone = name in self.controllers() and not self.up_controllers()
        if name in self.c["nodes"] and local.wanted(self.c, name) != "up":
            self.marks_before_restart[name] = local.registration_marks(self.c, name)
        local.launch(self.c, name)
        if alone:
            wait_until("the socket of " + name, 60, lambda: not local.child_of(self.c, name) or self.listens(name), 0.02)

    def listens(self, name):
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(self.socket(name)) == 0

    def down(self):
        local.down(self.c)

    # -- what it leaves behind

    def unclean(self):
        """Groups of jobs, and so their processes, on nodes that are called idle, and of node tests that are over on any node.
        Taking the cluster down would sweep them away unseen."""
        def job_groups(node=None):
            return [group for group in local.cgroups(self.c, node) if re.search(r"/job_[0-9_]+$", group)]
        if not job_groups() or not self.up_controllers():
            return []
        idle = self.run("sinfo", "-h", "-N", "-o", "%N:%t", timeout=10).out.split()
        tests = self.run("sacct", "-X", "-n", "-P", "-u", "root", "--name=node-test", "-S", "now-1days", "-o", "JobID,State", timeout=10).out
        is_over = {job: state != "RUNNING" for job, state in (line.split("|") for line in tests.splitlines())}
        groups = [group for node in self.c["nodes"] if local.child_of(self.c, node) for group in job_groups(node)
                  if is_over.get(re.search(r"/job_([0-9]*)[0-9_]*$", group)[1], node + ":idle" in idle)]
        suspended = groups and self.run("squeue", "-h", "-t", "suspended", timeout=10).out
        return [] if suspended else ["cgroup " + group for group in groups]

    def errors(self):
        """Lines of the daemons' own words that no run should have: sanitizers' reports, assertions, crashes."""
        found = list(self.crashes)
        where = os.path.join(self.dir, "log")
        for name in sorted(os.listdir(where)) if os.path.isdir(where) else []:
            with open(os.path.join(where, name), errors="replace") as f:
                lines = f.read().splitlines()
            for number, line in enumerate(lines):
                if CRASH_IN_LOG.search(line):
                    before = "".join("\n    " + text[:300] for text in lines[max(0, number - LINES_BEFORE_CRASH):number])
                    found.append("%s: %s%s" % (name, line, before and ", after these lines:" + before))
        return found


class Test:
    """What a running test is given: its draw, its directory, clusters."""

    def __init__(self, function, seed, directory):
        self.name = name_of(function)
        self.seed = seed
        self.draw = random.Random("%s/%d" % (self.name, seed))
        self.clusters = []
        self.before_down = []  # Steps without which the daemons could not exit, such as thawing a disk.
        self.after = []
        self.bystanders = tripwires.Bystanders(("root", USER))
        self.tripwires = [self.bystanders]
        self.shared_before = shared_memory()
        self.dir = directory
        os.chmod(self.dir, 0o755)

    def say(self, sentence, *values):
        print("%s: %s" % (self.name, sentence % values if values else sentence), flush=True)

    def skip_part(self, reason):
        """Reports that part of the test cannot run here. The test goes on; tests/allowed-skips decides whether it passes."""
        print("skipped: %s" % reason, flush=True)

    def plant_tripwires(self, run_directory, own_directories):
        """RUN_DIRECTORY and OWN_DIRECTORIES must belong to this test alone."""
        os.mkdir(run_directory + "/cwd")
        os.chdir(run_directory + "/cwd")
        for directory in (*own_directories, run_directory + "/cwd"):
            self.bystanders.plant(directory)
        self.shared_before = shared_memory()
        self.tripwires += [tripwires.Decoys(run_directory + "/decoys", local.COMMANDS),
                           tripwires.SanitizerReports(run_directory + "/sanitizer")]

    def cluster(self, label="c", **options):
        cluster = Cluster(self, label, **options)
        self.bystanders.plant(cluster.home)
        return cluster

    def check_clean(self):
        """While the agents still run: they have left nothing of jobs that are over. Shared memory may stay while its user has a process."""
        users = {pwd.getpwnam(user).pw_uid for cluster in self.clusters for user in cluster.users if user}
        deadline = Deadline(20)
        while True:
            gone = users - set(owners("/proc").values())
            left = [what for what, uid in shared_memory().items() if uid in gone and what not in self.shared_before]
            left += [what for cluster in self.clusters for what in cluster.unclean()]
            if not left:
                return
            check(deadline.remaining() > 0, "left of jobs that are over: %s", ", ".join(left))
            time.sleep(0.2)

    def leftovers(self):
        """What is still there of this test's clusters."""
        found = []
        for cluster in self.clusters:
            found += ["process %d" % pid for pid in local.below(cluster.c)] + ["cgroup " + g for g in local.cgroups(cluster.c)]
            if os.path.isdir("/run/netns"):
                found += ["namespace " + n for n in os.listdir("/run/netns") if n.startswith(local.netns_name(cluster.c, ""))]
        with open("/proc/self/mounts") as f:
            found += ["mount " + line.split()[1] for line in f if line.split()[1].startswith(self.dir + "/")]
        for entry in os.listdir("/proc"):
            if entry.isdigit() and int(entry) != os.getpid():
                try:
                    with open("/proc/%s/cmdline" % entry, "rb") as f:
                        words = f.read()
                    if self.dir.encode() in words or os.readlink("/proc/%s/cwd" % entry).startswith(self.dir):
                        found.append("process %s: %s" % (entry, words.replace(b"\0", b" ").decode(errors="replace")[:200]))
                except OSError:
                    pass
        return found

    def finish(self):
        """Takes everything down; gives the sentences of what is wrong with what was left."""
        wrong = []
        for step in self.before_down:
            step()
        for cluster in self.clusters:
            try:
                cluster.down()
            except Exception as trouble:  # taking down goes on, whatever one step says
                wrong.append("taking down %s: %s" % (cluster.dir, trouble))
            wrong += cluster.errors()
        for step in reversed(self.after):
            try:
                step()
            except Exception as trouble:
                wrong.append("cleaning up: %s" % trouble)
        end = time.monotonic() + 5
        left = self.leftovers()
        while left and time.monotonic() < end:
            time.sleep(0.1)
            left = self.leftovers()
        wrong += [problem for tripwire in self.tripwires for problem in tripwire.problems()]
        return wrong + ["left behind: " + what for what in left]


def name_of(function):
    return function.__name__.replace("test_", "", 1)


def tails(test):
    """The last lines of every daemon, for whoever reads a failure."""
    for cluster in test.clusters:
        where = os.path.join(cluster.dir, "log")
        for name in sorted(os.listdir(where)) if os.path.isdir(where) else []:
            with open(os.path.join(where, name), errors="replace") as f:
                lines = f.read().splitlines()[-15:]
            for line in lines:
                print("    %s| %s" % (name, line[:300]))


def run_one(function, seed, directory, run_directory, own_directories):
    """In a process of its own: 0 passed, 1 failed, 77 skipped."""
    if function.build == "san":
        quick.enable(local, run_directory + "/quick-commands", os.environ["MUSTER_BUILD"], os.environ["MUSTER_BUILD_SAN"])
    os.environ["MUSTER_BUILD_PLAIN"] = os.environ["MUSTER_BUILD"]
    os.environ["MUSTER_BUILD"] = os.environ["MUSTER_BUILD_SAN" if function.build == "san" else "MUSTER_BUILD"]
    test = Test(function, seed, directory)
    test.plant_tripwires(run_directory, own_directories)
    code = 0
    cause = ""
    try:
        function(test)
        quick.always = True
        test.check_clean()
        for cluster in test.clusters:
            step_records.check(cluster, 20 * SLOW)
            cluster.check_history()
    except Skip as reason:
        test.skip_part(reason)
        code = 77
    except BaseException:  # the clusters must come down whatever happened, time-out included
        cause = traceback.format_exc(limit=6)
        tails(test)
        code = 1
    signal.alarm(0)
    for sentence in test.finish():
        print("%s: %s" % (test.name, sentence))
        code = 1
    # The cause comes last, so that whoever sees only the end of the output sees it.
    sys.stdout.write(cause)
    sys.stdout.flush()
    return code


class Clients:
    """N threads that call STEP(index, draw) until stopped; the first exception of one is raised by stop()."""

    def __init__(self, test, count, step):
        self.ending = threading.Event()
        self.troubles = []
        self.threads = []
        for index in range(count):
            draw = random.Random(test.draw.random())
            thread = threading.Thread(target=self.loop, args=(step, index, draw), daemon=True)
            self.threads.append(thread)
            thread.start()

    def loop(self, step, index, draw):
        try:
            while not self.ending.is_set():
                step(index, draw)
        except BaseException as trouble:
            self.troubles.append(trouble)

    def stop(self, seconds=90):
        self.ending.set()
        for thread in self.threads:
            thread.join(seconds)
            check(not thread.is_alive(), "a client does not come back")
        if self.troubles:
            raise self.troubles[0]


def spread(numbers):
    """min / median / max of seconds, for a line of the report."""
    numbers = sorted(numbers)
    return "%.2f / %.2f / %.2f s" % (numbers[0], statistics.median(numbers), numbers[-1]) if numbers else "none"
