"""The stages, selections and records of tests/run, on a small project that stands in for Muster."""
import os
import pathlib
import re
import shutil
import subprocess

from harness import TOP, check, equal, test

COPIED = ["tests/run", "tests/runner.py", "tests/sizes", "tests/lint/lint.py", ".ci/run", "deploy/local-cluster",
          *("tests/cluster/%s.py" % name for name in ("harness", "quick_commands", "release_build", "step_records", "tripwires", "wire"))]
FILES = {
    ".gitignore": "/build*\n/state\n",
    "meson.build": """project('small', 'c')
foreach name, suite : {'style': ['lint', 'plain'], 'sums': [], 'walks': ['costly'], 'model': ['plain']}
  test(name, find_program('note'), args: name, suite: suite)
endforeach
""",
    # A test notes its seed, and fails while a file with its name exists.
    "note": '#!/bin/sh\ncd "${0%/*}/state" && echo "$1 $MUSTER_TEST_SEED" >>started && ! test -e "$1"\n',
    "tests/cluster/test_small.py": """import subprocess
from harness import TOP, test
for name, sizes in ("hello", "fast ci full"), ("upgrade", "ci full"), ("page", "ci full"), ("chart", "full"):
    def function(t):
        subprocess.run([TOP + "/note", t.name], check=True)
    function.__name__ = name
    test(sizes=sizes, build="plain", prolog=False)(function)
""",
    "tests/heavy-suites": "[browser]\ntests = page\npaths = web, demo.md\n[deployment]\ntests = chart\npaths = helm\n",
    **dict.fromkeys(["tests/needs", "tests/allowed-skips", "tests/lint/exempt", "state/started"], ""),
    **{name: name for name in ("web/a.js", "web/b.js", "helm/values", "webhook.c", "README.md", "demo.md")},
}
ORDINARY = {"style", "sums", "walks", "model", "hello", "upgrade"}
RUNNER_TEST = {"sizes": "ci full", "build": "plain", "prolog": False}


class Project:
    def __init__(self, t):
        self.top = pathlib.Path(t.dir, "project")
        shutil.copytree(TOP + "/tests/driver", self.top / "tests/driver")
        for path, text in FILES.items():
            self.write(path, text)
        for path in COPIED:
            (self.top / path).parent.mkdir(exist_ok=True)
            shutil.copy(os.path.join(TOP, path), self.top / path)
        (self.top / "note").chmod(0o755)
        self.git("init")
        self.commit()

    def write(self, path, text="changed"):
        (self.top / path).parent.mkdir(parents=True, exist_ok=True)
        (self.top / path).write_text(text)

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words], cwd=self.top, check=True,
                              text=True, capture_output=True).stdout.strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "change")
        return self.git("rev-parse", "--short", "HEAD")

    def run(self, command, code=0):
        """Returns {test that ran: its seed}, and keeps the output."""
        self.write("state/started", "")
        ran = subprocess.run([*command.split(), "--no-install"], cwd=self.top, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             env=dict(os.environ, MUSTER_TEST_CACHE=str(self.top / "state/cache")))
        self.output = ran.stdout
        check(ran.returncode == code, "%s: exit code %d\n%s", command, ran.returncode, ran.stdout)
        return dict(line.split() for line in (self.top / "state/started").read_text().splitlines())

    def expect(self, pattern):
        check(re.search(pattern, self.output, re.M), "%r is not in:\n%s", pattern, self.output)


@test(**RUNNER_TEST)
def test_runner_stages(t):
    p = Project(t)
    equal(set(p.run("tests/run --check")), {"style", "sums", "walks"}, "the tests of --check")
    equal(set(p.run("tests/run")), {"sums", "walks", "hello"}, "the quick tests")
    first = p.run(".ci/run")
    equal(set(first), ORDINARY, "the tests of CI")
    p.expect(r"^PASS sums\+san (.|\n)*^7 passed, 0 failed\n\Z")
    check("walks+san" not in p.output, "CI runs a costly test with sanitizers")
    equal(set(p.run(".ci/run --part rest")), ORDINARY - {"hello", "walks"}, "what the quick tests leave")
    p.write("README.md")
    p.commit()
    equal(p.run(".ci/run"), first, "CI's tests and seeds after a change to the documentation")
    p.write("webhook.c")
    p.write("state/style")
    failed = p.run(".ci/run", 1)
    equal(set(failed), {"style", "sums", "walks"}, "CI's tests when a check fails")
    check(failed["sums"] != first["sums"], "other code has the same seed")


@test(**RUNNER_TEST)
def test_runner_selects_heavy_suites(t):
    p = Project(t)
    p.git("mv", "web/a.js", "moved.js")
    p.commit()
    p.write("webhook.c")
    p.commit()
    p.write("helm/new")
    equal(p.run("tests/run --changed HEAD~..HEAD"), {}, "the tests for an unrelated file")
    p.expect("touches no heavy suite")
    equal(set(p.run("tests/run --changed HEAD~2")), {"page"}, "the tests for a file that has left a folder")
    p.expect("helm/new touches the suite deployment; --full is needed for 1 of its tests")
    equal(set(p.run("tests/run --full --changed HEAD")), {"chart"}, "the tests for a new file")
    equal(set(p.run(".ci/run --changed HEAD~2..HEAD~")), ORDINARY | {"page"}, "CI's tests with a range")
    equal(p.run("tests/run --changed nowhere..HEAD", 1), {}, "the tests for a wrong range")
    p.expect("cannot compare nowhere..HEAD")
    p.run("tests/run --changed HEAD..HEAD~2", 1)
    p.expect("has no commits")
    shutil.rmtree(p.top / "web")
    p.run("tests/run --check", 1)
    p.expect("'web' matches no test or file")
    p.write("tests/heavy-suites", "\ufeff[cluster]\r\ntests = page\r\npaths = helm\r\n")
    p.run(".ci/run", 1)
    p.expect(r"rename \[cluster\]")


@test(**RUNNER_TEST)
def test_runner_resumes(t):
    p = Project(t)
    commit = p.git("rev-parse", "--short", "HEAD")
    p.write("state/upgrade")
    first = p.run("tests/run --full --part cluster", 1)
    p.expect(r"^cluster +1 +1 +0 +0  never$")
    (p.top / "state/upgrade").unlink()
    second = p.run("tests/run --full --resume")
    equal(set(second), ORDINARY - {"hello"} | {"page", "chart"}, "the tests that had not passed")
    equal(second["upgrade"], first["upgrade"], "the seed of the test that had failed")
    check(second["sums"] != first["upgrade"], "--full draws no fresh seed")
    equal(p.run("tests/run --full --resume"), {}, "the tests after all have passed")
    equal(set(p.run("tests/run --full --part browser")), {"page"}, "the tests without --resume")
    p.write("demo.md")
    later = p.commit()
    equal(set(p.run("tests/run --full --resume")), {"style", "page"}, "the tests after a change to a page that they read")
    (p.top / "webhook.c").chmod(0o755)
    equal(p.run("tests/run --full --status"), {}, "the tests of --status")
    p.expect(r"^browser +0 +0 +0 +1  %s, .*\ncluster +0 +0 +0 +2  %s, " % (later, commit))
    p.write("state/page")
    failed = p.run("tests/run --full --part browser", 1)
    p.write("web/a.js")
    equal(p.run("tests/run --full --part browser", 1), failed, "the seed after an attempt to fix the code")
    p.run("tests/run --full --part browser --seed 1", 1)
    (p.top / "state/page").unlink()
    equal([p.run("tests/run --full --part browser --resume") for _ in range(3)], [{"page": "1"}, failed, {}], "the runs after two failures")
