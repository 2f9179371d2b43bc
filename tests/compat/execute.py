"""Runs cases on a cluster. A Runner lives in the cluster's namespaces; serve() lets a process outside use it."""
import contextlib
import os
import pathlib
import pwd
import re
import shlex
import shutil
import signal
import subprocess
import traceback
from multiprocessing import Pipe

import casefile
import clusters
import harness
from driver import isolation, settings
from normalise import normalise

WORK = pathlib.Path("/tmp/work")
OUTPUT = pathlib.Path("/tmp/output")
# A cluster that its owner forgot ends after this time.
LIFETIME_SEC = 4 * 3600
STEP = "{{ eval {command}; }} >{path}.out 2>{path}.err; echo $? >{path}.code\n"
# srun and salloc return before their job's resources are free, which would change what the next job is given.
SETTLE = "wait_for prints '' squeue -h -a -t COMPLETING -o %i\n"
# For a moment, their job may even show as running. That cannot be told from an allocation that a case leaves on purpose.
SETTLE_ALLOCATIONS = "wait_for allocations_are_released\n"
# An srun in a batch script, or with --jobid, makes no job of its own.
INSIDE_JOB = re.compile(r"\b(sbatch|submit) |--jobid")
LEAVES_ALLOCATION = re.compile(r"--no-shell|\bp?kill\b|\btimeout\b")


def decode(path):
    return path.read_bytes().decode(errors="backslashreplace").replace("\r", "\\r").replace("\0", "\\0") if path.exists() else ""


def allocating_commands(case_file):
    """A pattern for srun, salloc, and the functions and files of CASE_FILE that call them, directly or through each other."""
    functions = re.findall(r"^(\w+)\(\)(.*?)(?=^\w+\(\)|\Z)", "\n".join(case_file.directives["shell"]), re.M | re.S)
    files = [text.partition("\n") for text in case_file.directives["file"]]
    bodies = {r"\b%s\b" % name: body for name, body in functions}
    bodies.update({r"/tmp/cluster/%s\b" % re.escape(name): body for name, _, body in files})
    calls = {r"\b(srun|salloc) "}
    while True:
        pattern = re.compile("|".join(calls))
        callers = {call for call, body in bodies.items() if pattern.search(body) and not INSIDE_JOB.search(body)}
        if callers <= calls:
            return pattern
        calls |= callers


class Runner:
    def __init__(self, cluster, case_file):
        self.cluster, self.kept_jobs = cluster, set()
        self.allocates = allocating_commands(case_file)
        self.limit_sec = case_file.number("timeout", 90) * harness.SLOW
        self.prelude = "\n".join([(casefile.HERE / "helpers.sh").read_text(), "WAIT_SECONDS=%d" % (self.limit_sec / 3),
                                  *case_file.directives["shell"], ""])

    def queue(self):
        ran = self.cluster.run("squeue", "-h", "-a", "-o", "%F")
        harness.check(ran.returncode == 0, "squeue failed after the case: %s", ran.stderr)
        return set(ran.stdout.split())

    def end_jobs(self):
        def ended():
            jobs = self.queue() - self.kept_jobs
            return not jobs or not self.cluster.run("scancel", *jobs)
        harness.wait_until("the end of the case's jobs", 120, ended, 0.03)

    def run_shell(self, case):
        settle = SETTLE if LEAVES_ALLOCATION.search("\n".join(case.commands)) else SETTLE_ALLOCATIONS + SETTLE
        script = self.prelude + "".join(STEP.format(command=shlex.quote(command), path=OUTPUT / str(number))
                                        + (settle if self.allocates.search(command) else "")
                                        for number, command in enumerate(case.commands, 1))
        (OUTPUT / "case").write_text(script.replace(clusters.NAME, self.cluster.name), errors="surrogateescape")
        user = pwd.getpwnam(case.user)
        sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        shell = subprocess.Popen(["bash", "-c", ". %s/case" % OUTPUT], cwd=WORK, stdin=subprocess.DEVNULL, start_new_session=True,
                                 user=user.pw_uid, group=user.pw_gid, extra_groups=os.getgrouplist(case.user, user.pw_gid),
                                 env=dict(self.cluster.environment, **sanitizers, USER=case.user, LOGNAME=case.user, HOME=user.pw_dir,
                                          SHELL=user.pw_shell))
        with contextlib.suppress(subprocess.TimeoutExpired):
            shell.wait(self.limit_sec)
        return shell

    def run(self, case, clean_up=True):
        """Returns the normalised results. The jobs of a setup case stay; those of any other are cancelled."""
        for directory in (WORK, OUTPUT) if clean_up else (OUTPUT,):
            shutil.rmtree(directory, ignore_errors=True)
        for directory in (WORK, OUTPUT):
            directory.mkdir(exist_ok=True)
            directory.chmod(0o777)
        shell, results = self.run_shell(case), {}
        for number in range(1, len(case.commands) + 1):
            code, out, err = (decode(OUTPUT / ("%d.%s" % (number, suffix))).replace(self.cluster.name, clusters.NAME)
                              for suffix in ("code", "out", "err"))
            results[number] = [int(code or casefile.UNFINISHED), out, err]
        if case.is_setup:
            self.kept_jobs = self.queue()
        elif clean_up:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            shell.wait()
            self.end_jobs()
            self.cluster.forget_failures()
        return normalise(results)


def serve(cluster, case_file, function):
    """Starts CLUSTER in new namespaces, calls FUNCTION(runner) there, and stops the cluster. Returns the child's process ID.

    The child's exit code is 0 if nothing went wrong."""
    def interrupt(*_):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        raise harness.Failed("stopped")

    def inside():
        signal.signal(signal.SIGTERM, interrupt)
        signal.signal(signal.SIGALRM, interrupt)
        signal.alarm(LIFETIME_SEC - 60)
        problems = []
        try:
            cluster.start()
            function(Runner(cluster, case_file))
        except harness.Failed as failure:
            problems.append(str(failure))
        except Exception:
            problems.append(traceback.format_exc())
        finally:
            problems += cluster.stop()
        for problem in problems:
            print("%s on %s: %s" % (case_file.name, cluster.kind, problem))
        return 1 if problems else 0

    return isolation.fork(lambda: isolation.run(inside, settings.needed_directories() + cluster.visible, LIFETIME_SEC))


def run_cases(cluster, case_file, cases, receive):
    """Calls RECEIVE(case, results) for each case as it ends. Returns whether the cluster stayed healthy."""
    from_child, to_parent = Pipe(duplex=False)

    def send_all(runner):
        for case in cases:
            to_parent.send(runner.run(case))

    child = serve(cluster, case_file, send_all)
    to_parent.close()
    with contextlib.suppress(EOFError), from_child:
        for case in cases:
            receive(case, from_child.recv())
    return os.waitpid(child, 0)[1] == 0
