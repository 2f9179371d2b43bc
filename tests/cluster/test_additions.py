"""Tries each row of muster-slurm-additions(7). Every file in tests/compat/additions gives one test."""
import pathlib
import re
import sys

from harness import TESTS, check, name_of, test

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "deploy"))
from manual import additions  # noqa: E402


def shell(c, script):
    return c.run("bash", "-e", "-o", "pipefail", "-c", script, timeout=120)


def start_cluster(t, group):
    c = t.cluster(controllers=1, nodes=4)
    for name, text in group.files.items():
        c.script(text, "../" + name)
    with pathlib.Path(c.dir, "muster.conf").open("a") as conf:
        conf.writelines(line.replace("@DIR@", c.dir) + "\n" for line in group.conf)
    c.run("scontrol", "reconfigure").ok()
    shell(c, group.setup).ok()
    return c


def try_rows(t, group):
    unknown = {row.test for row in group.additions if row.test} - set(map(name_of, TESTS))
    check(not unknown, "rows name tests that do not exist: %s", sorted(unknown))
    rows = [row for row in group.additions if row.run]
    c = start_cluster(t, group) if rows else None
    failures = []
    for row in rows:
        ran = shell(c, row.run)
        exits_as_listed = ran.code is not None and (ran.code != 0) == (row.status == "refused")
        if not exits_as_listed or not re.search(row.expect, ran.out + ran.err, re.M):
            failures.append("%s (%s): expected %r, saw exit code %s and %r" %
                            (row.name, row.status, row.expect, ran.code, ran.out + ran.err))
    check(not failures, "%d of %d rows failed:\n%s", len(failures), len(rows), "\n".join(failures))


def register(group):
    def run(t):
        try_rows(t, group)

    run.__name__ = "test_additions_" + group.name
    test(seconds=600, prolog=False)(run)


for each in additions.groups():
    register(each)
