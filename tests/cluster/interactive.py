"""Commands that stay open while a test restarts daemons."""
import contextlib
import os
import pathlib
import pwd
import re
import signal
import subprocess

from harness import CRASH_REPORT, SLOW, USER, check, equal, local, wait_until
from test_munge import Munge, far

GPU = "--gres=gpu:1"
GPUS = 8


def make_cluster(t, settings=None, **options):
    """A cluster that has room for many jobs with a GPU each."""
    munge = Munge(t, os.path.join(t.dir, "munge"))
    settings = {"AuthInfo": "socket=" + munge.socket, "DefMemPerCPU": "32", **(settings or {})}
    return t.cluster(settings=settings, **{"controllers": 1, "nodes": 2, "cpus": 32, "gpus": GPUS, **options})


def over_tcp(c):
    """Variables for a command that finds no Unix socket."""
    return far(c, "login")


class Command:
    """Runs WORDS as the test user, with the job name NAME. In a word, TASK stands for a shell command that waits for finish()."""

    def __init__(self, c, name, *words, code=0, tasks=1, env=None):
        self.c, self.name, self.code, self.tasks = c, name, code, tasks
        task = "echo $SLURM_JOB_ID >>{0}.started; flock -s {0}.gate true; echo done; exit {1}".format(name, code)
        self.gate = open(c.script("", name + ".gate"))
        subprocess.run(["flock", "0"], stdin=self.gate, check=True)
        env = {**local.environment(c.c), "SLURM_JOB_NAME": name, **(env or {})}
        user = ["setpriv", "--reuid", USER, "--regid", str(pwd.getpwnam(USER).pw_gid), "--init-groups"]
        self.out, self.err = (pathlib.Path(c.home, name + ending) for ending in (".out", ".err"))
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen(user + [str(word).replace("TASK", task) for word in words], env=env, cwd=c.home,
                                            stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True)
        c.test.before_down.append(self.kill)

    def wait_started(self):
        """Returns the job's ID."""
        def started():
            check(self.process.poll() is None, "%s has exited: %s", self.name, self.err.read_text())
            lines = pathlib.Path(self.c.home, self.name + ".started").read_text().split()
            return len(lines) == self.tasks and min(map(int, lines))
        self.job = wait_until("the start of " + self.name, 90, started)
        return self.job

    def finish(self):
        self.gate.close()

    def wait_output(self):
        wait_until("the output of " + self.name, 60, lambda: self.out.read_text().split() == ["done"] * self.tasks)

    def check_exit(self):
        try:
            code = self.process.wait(90 * SLOW)
        except subprocess.TimeoutExpired:
            code = None
        errors = self.err.read_text()
        check(not CRASH_REPORT.search(errors), "%s crashed: %s", self.name, errors)
        equal((code, self.out.read_text().split()), (self.code, ["done"] * self.tasks), "the result of %s (%r)" % (self.name, errors))

    def kill(self):
        """Kills the command and whatever it has started on this host."""
        self.process.kill()
        for pid in (int(entry) for entry in os.listdir("/proc") if entry.isdigit()):
            with contextlib.suppress(ProcessLookupError):
                if os.getsid(pid) == self.process.pid:
                    os.kill(pid, signal.SIGKILL)
        self.process.wait()
        self.finish()

    def expected_record(self):
        return "%s|%d:0" % ("FAILED" if self.code else "COMPLETED", self.code)


def record(c, job):
    """STATE|EXIT CODE of a job, a step or the first component of a heterogeneous job."""
    rows = (line.split("|") for line in c.run("sacct", "-nP", "-j", job, "-o", "JobIDRaw,State,ExitCode").ok().out.splitlines())
    return next(("%s|%s" % (state.split()[0], code) for name, state, code in rows if name == str(job)), None)


def check_records(c, commands):
    """The commands exit with their tasks' results, and their jobs are recorded with them."""
    for command in commands:
        command.check_exit()
    ends = c.wait_ended(*(command.job for command in commands))
    for command in commands:
        logged = [line for path in pathlib.Path(c.dir, "log").glob("n*.log") for line in path.read_text(errors="replace").splitlines()
                  if re.search(r"\bjob %d\b" % command.job, line)]
        equal("%s|%s" % ends[command.job][:2], command.expected_record(), "\n".join([*logged, "the record of " + command.name]))


def wait_steps_recorded(c, commands):
    def recorded():
        return {str(command.job) + ".0" for command in commands} <= set(c.run("sacct", "-nP", "-o", "JobIDRaw").ok().out.split())
    wait_until("the records of the steps", 60, recorded)


def check_gpus_are_free(c):
    c.wait_idle()
    c.run("srun", "-N%d" % len(c.c["nodes"]), "--gres=gpu:%d" % GPUS, "true", user=USER).ok()
