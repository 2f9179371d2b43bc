"""musterd -t lists the changes that act as soon as this release is installed, for the cluster whose data are on this host."""
import os
import pathlib
import re
import subprocess

from harness import TOP, USER, check, equal, local, test


def topics(text):
    return set(re.findall(r"^  ([^:\n]+): ", text, re.M))


def listed(c, settings=""):
    """The report of musterd -t with SETTINGS added to the file, and its topics."""
    text = "ClusterName=fixture\nSlurmctldHost=c1(127.0.0.1)\nStateSaveLocation=%s/state/%%n\nNodeName=n1\n" % c.dir
    report = c.run("musterd", "-t", "-n", "c1", "-f", c.script(text + settings, "checked.conf")).ok().err
    return report, topics(report.partition("is installed:\n")[2].partition("\n\n")[0])


def files(c):
    return {path: path.stat().st_mtime_ns for path in pathlib.Path(c.dir, "state").rglob("*")}


def with_data_of(t, version):
    c = t.cluster("r" + version.replace(".", ""), controllers=1, nodes=1, start=False)
    local.prepare(c.c)
    equal(listed(c)[1], set(), "the actions on a host without data")
    subprocess.run(["tar", "-xf", os.path.join(TOP, "tests/logs/release-" + version, "data.tar.xz"), "-C", c.dir], check=True)
    return c


@test(prolog=False)
def test_upgrade_actions_by_release(t):
    """Each release gets its own actions and those of the later releases. The stored files stay as they are."""
    own = {"0.3.0": "Log rotation", "0.2.0": "Links", "0.1.0": "First packages"}
    for version in own:
        c = with_data_of(t, version)
        stored = files(c)
        report, before = listed(c)
        check("that of Muster " + version in report and "muster adopt" in report, "the report for %s: %s", version, report)
        equal(before & set(own.values()), {topic for release, topic in own.items() if release >= version}, "actions from " + version)
        equal(files(c), stored, "the files of " + version)


@test(prolog=False)
def test_upgrade_actions_by_configuration(t):
    """A setting brings its action, and an action that was taken is no longer listed."""
    c = with_data_of(t, "0.3.0")
    _, plain = listed(c)
    equal(listed(c, "AuthAltTypes=auth/jwt\nGresTypes=gpu\n")[1] - plain, {"Memory of muster-web", "GPUs of tasks", "Signals of GPUs"},
          "added actions")
    equal(plain - listed(c, "SlurmctldParameters=require_bound_requests\n")[1], {"Bound requests"}, "actions that were taken")


@test(prolog=False)
def test_upgrade_actions_of_a_current_cluster(t):
    """A running cluster of this version needs none. A user who cannot read its data is told that nothing was checked."""
    c = t.cluster(controllers=1, nodes=1)
    report = c.run("musterd", "-t").ok().err
    check("upgrade" not in report, "the report for a current cluster: %s", report)
    report = c.run("musterd", "-t", user=USER).ok().err
    check("was not checked: No permission" in report, "the report for a user: %s", report)
