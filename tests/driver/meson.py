"""A Meson build directory's targets and tests as tasks.

The tests are read from Meson's introspection files and started here, so that they are isolated and timed like the cluster tests and
share the CPUs with them."""
import json
import os
import re
import signal
import subprocess

from . import isolation, pool, settings

# A test's timeout is for running alone. Here it only has to end a test that hangs.
TIMEOUT_FACTOR = {"fast": 5, "ci": 10, "full": 40}
BACKGROUND_SUITES = {"sched", "sim", "lint", "seeds", "slow"}
WAITING_SUITES = {"root", "waits"}


def suites(test):
    return {suite.partition(":")[2] for suite in test["suite"]}


def judge_tap(code, output):
    """Passes if the program succeeded and every case of its plan is ok. A skipped case fails."""
    planned = sum(int(count) for count in re.findall(r"^1\.\.(\d+)", output, re.M))
    passed = len(re.findall(r"^ok\b(?!.*# *(?i:skip|todo))", output, re.M))
    return "PASS" if code == 0 and 0 < planned == passed and not re.search(r"^not ok", output, re.M) else "FAIL", passed


def judge_build(code, output):
    """A compiler warning fails the build, except in tests and in the files that are exempt from the linters."""
    with open(os.path.join(settings.TOP, "tests/lint/exempt")) as f:
        exempt = set(f.read().splitlines())
    warned = set(re.findall(r"^\.\./(?!tests/|\.)(\S+?):\d+:\d+: warning:", output, re.M))
    return "FAIL" if code or warned - exempt else "PASS", 0


def execute(command, directory, variables):
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them.
        signal.signal(number, signal.SIG_DFL)
    os.chdir(directory)
    os.execvpe(command[0], command, {**os.environ, **variables})


class Tree:
    def __init__(self, directory, options=(), variables=None):
        """Configures DIRECTORY; OPTIONS and the environment VARIABLES apply only if it is new. Raises CalledProcessError."""
        self.directory = directory
        exists = os.path.exists(os.path.join(directory, "build.ninja"))
        self.is_new = not exists
        command = ["ninja", "-C", directory, "build.ninja"] if exists else ["meson", "setup", directory, *options]
        subprocess.run(command, cwd=settings.TOP, check=True, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                       env={**os.environ, **(variables or {})})
        self.tests = self.introspect("tests")
        # Other settings give other warnings.
        self.is_strict = self.option("optimization") == "2"
        self.targets = {target["id"]: target for target in self.introspect("targets")}

    def introspect(self, what):
        with open(os.path.join(self.directory, "meson-info/intro-%s.json" % what)) as f:
            return json.load(f)

    def option(self, name):
        return next(option["value"] for option in self.introspect("buildoptions") if option["name"] == name)

    def programs(self):
        """The IDs of what is installed, and of all other default targets that are not Meson's test programs or static libraries."""
        of_tests = {target for test in self.tests for target in test["depends"] if self.targets[target]["type"] == "executable"}
        return {name for name, target in self.targets.items()
                if target["installed"] or (target["build_by_default"] and name not in of_tests and target["type"] != "static library")}

    def build_task(self, targets, background):
        top = os.path.realpath(self.directory)
        files = sorted(os.path.relpath(os.path.realpath(self.targets[target]["filename"][0]), top) for target in targets)
        command = ["ninja", "--quiet", "-j", str(pool.CPUS), "build.ninja", *files]
        return pool.Task(os.path.basename(self.directory), lambda _: execute(command, self.directory, {}),
                         pool.CPUS, background, judge=lambda code, output: judge_build(code, output if self.is_strict else ""))

    def test_task(self, test, size, seed, variables, after):
        # As under `meson test`, glibc fills allocated and freed memory.
        variables = {"MALLOC_PERTURB_": str(1 + seed % 255), "MUSTER_TEST_SEED": str(seed), **variables, **test["env"]}
        limit_sec = test["timeout"] * TIMEOUT_FACTOR[size]

        def inside():
            execute(test["cmd"], test["workdir"] or self.directory, variables)

        def body(directory):
            if os.geteuid() != 0:
                signal.alarm(limit_sec)
                return inside()
            # Tests of the node programs name their cgroups by process ID; a guest downloads its kernel.
            host = [what for suite, what in (("root", "pids"), ("guest", "network")) if suite in suites(test)]
            tmp = directory if size == "full" else None
            return isolation.run(inside, settings.needed_directories(), limit_sec, host, tmp, optional=True)

        waits = suites(test) & WAITING_SUITES or not test["is_parallel"]
        return pool.Task(test["name"], body, 0 if waits else 1, bool(suites(test) & BACKGROUND_SUITES), after,
                         judge_tap if test["protocol"] == "tap" else pool.judge_exit_code)
