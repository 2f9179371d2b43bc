"""PrivateData: every command, run by every role."""
import re
import time

import command_table
import upgrades
from command_scene import ACCOUNT, USERS, Scene
from command_table import LEADS, MEMBERS, OWNER, ROOT, ROWS, STAFF, WINDOW, Row
from harness import USER, check, equal, test, wait_until
from test_munge import Munge, far

VALUES = "accounts,events,jobs,nodes,partitions,reservations,usage,users"
# What is secret: a pattern that finds it, and the roles that may see it with all values set.
SECRETS = {
    "job": ("hiddenjob", LEADS),
    "id": ("{done}|{job}|{pending}", LEADS),
    "script": ("# hiddenscript|SECRET=hiddenscript", ("owner",) + ROOT),
    "user": (r"\b{owner}\b(?!:|/)", LEADS),
    "account": (ACCOUNT, MEMBERS),
    "node": ("hiddenreason", STAFF),
    "past": ("hiddenpast", STAFF),
    "export": ("hiddenexport", ("owner",) + ROOT),
    "reservation": ("hiddenresv", OWNER),
}
# A command, what it shows to an unrelated user, and the values each of which hides that.
PROBES = [
    ("sacctmgr -P show account", ACCOUNT, "accounts"),
    ("sacctmgr -P show association", ACCOUNT, "accounts users"),
    ("sacctmgr -P show event", "hiddenreason", "events nodes"),
    ("sinfo -R -o %E --at {earlier}", "hiddenpast", "events nodes partitions"),
    ("squeue -o %j", "hiddenjob", "jobs"),
    ("scontrol show node", "hiddenreason", "nodes"),
    ("scontrol show partition", "PartitionName=debug", "partitions"),
    ("scontrol show reservation", "hiddenresv", "reservations"),
    ("sreport -P user TopUsage " + WINDOW, USERS["owner"], "usage jobs"),
    ("sshare -a -P", ACCOUNT, "usage accounts users"),
    ("sacctmgr -P show user", USERS["owner"], "users"),
]


def secrets_seen(scene, row, role):
    """Gives {secret: the text around it} and the output. A command may repeat its own arguments."""
    words, output = scene.run(row, role)
    seen = {}
    for name, (pattern, _) in SECRETS.items():
        for found in re.finditer(pattern.format(**scene.names), output):
            if not any(found[0] in word for word in words):
                seen[name] = output[max(0, found.start() - 80):found.end()]
    return seen, output


def problems_of(scene, row, role):
    seen, output = secrets_seen(scene, row, role)
    wrong = ["leaks %s in %r" % (name, seen[name]) for name in sorted(seen) if role not in SECRETS[name][1]]
    if row.shows and (row.shows in seen) != (role in row.to):
        wrong.append(("shows " if row.shows in seen else "does not show ") + row.shows)
    return ["%s, as %s: %s: %r" % (row.line, role, ", ".join(wrong), output[-100:])] if wrong else []


def set_private_data(c, value):
    text = re.sub(r"(?m)^PrivateData=.*", "PrivateData=" + value, c.read(c.dir + "/muster.conf"))
    c.script(text, "../muster.conf")
    c.run("scontrol", "reconfigure").ok()


@test(sizes="ci full", build="plain", seconds=300)
def test_privacy(t):
    scene = Scene(t, PrivateData=VALUES)
    c = scene.c
    equal(command_table.missing(c), [], "commands without a row in tests/cluster/command_table.py")
    problems = []
    for row in ROWS:
        for role in ("other", "colleague") if row.changes else USERS:
            problems += problems_of(scene, row, role)
    check("In its way: another user's job" in scene.run(Row("muster why {own}"), "other")[1], "why does not mention the hidden job")
    for value in ["none"] + VALUES.split(","):
        set_private_data(c, value)
        for line, text, hidden_by in PROBES:
            if (text in scene.run(Row(line), "other")[1]) == (value in hidden_by.split()):
                problems.append("%s, with PrivateData=%s: wrong about %s" % (line, value, text))
    # Rights are today's, also for questions about the past.
    set_private_data(c, VALUES)
    c.run("sacctmgr", "-i", "delete", "coordinator", "account=faculty", "names=" + USERS["coordinator"]).ok()
    c.run("sacctmgr", "-i", "modify", "user", USERS["operator"], "set", "adminlevel=none").ok()
    for role in ("coordinator", "operator"):
        equal(scene.run(Row("squeue -h --at {past} -o %j"), role)[1], "", "the past queue of a former " + role)
    scene.end()
    check(not problems, "%s", "\n".join(problems))


@test(build="plain")
def test_privacy_remote_srun(t):
    """srun on a host without an agent finds its node although nodes are private."""
    munge = Munge(t, t.dir + "/munge")
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": VALUES, "AuthInfo": "socket=" + munge.socket})
    env = far(c, "login")
    equal(c.run("srun", "echo", "here", user=USERS["other"], env=env).ok().out, "here\n", "output of srun")


@test(sizes="ci full", build="plain", prolog=False)
def test_previous_command_asks_for_private_past(t):
    """It does not say that it needs the past, and must not get the present instead."""
    c, new = upgrades.start_previous(t, gpus=0, settings={"PrivateData": "events"})
    upgrades.upgrade(c, "c1", new)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=earlier").ok()
    moment = int(time.time()) + 1
    wait_until("a later second", 10, lambda: time.time() > moment + 1)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=present").ok()
    reasons = ["sinfo", "-h", "-R", "-o", "%E"]
    past = [*reasons, "--at", time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(moment))]
    equal(c.run(*past).ok().out, "earlier\n", "the past, for root")
    equal(c.run(*reasons, user=USER).ok().out, "present\n", "the present, for a user")
    equal(c.run(*past, user=USER).out, "", "the past, for a user")
