"""Control characters that users put into any text never reach a terminal, a log or the mailer."""
import json
import os
import pty
import re
import subprocess

from command_scene import USERS, Scene
from command_table import ROWS, Row
from harness import USER, check, equal, local, test, wait_until

PLANTED = "-Grüße-日本\x1b[31m\x07\x7f\x9b\u202e\u2066\r\nFORGED"
# Surrogates stand for bytes that are not UTF-8.
HARMFUL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\udc80-\udcff]|^FORGED", re.M)
BAD_RECIPIENTS = ["a\nBcc: b", "-oQ/tmp", "|cmd", "/etc/file", "etc/file", "a,-x", "a -x", "\"|cmd\"", "Name <-x>", "+folder", "a\x1b[31m"]


def harm_in(text):
    found = HARMFUL.search(text)
    return found and text[max(0, found.start() - 60):found.end()]


def on_terminal(c, *words):
    master, slave = pty.openpty()
    child = subprocess.Popen([str(word) for word in words], env=local.environment(c.c), stdin=subprocess.DEVNULL, stdout=slave)
    os.close(slave)
    output = b""
    try:
        while data := os.read(master, 65536):
            output += data
    except OSError:  # The command has closed the terminal.
        pass
    os.close(master)
    equal(child.wait(), 0, "exit code of %s" % words[0])
    return output.decode(errors="surrogateescape").replace("\r\n", "\n")


@test(build="plain", seconds=300)
def test_control_characters(t):
    mailer = os.path.join(t.dir, "mailer")
    with open(mailer, "w") as f:
        f.write('#!/bin/sh\n{ printf "%%s\\n" "$@"; env; } >>%s.out\n' % mailer)
    os.chmod(mailer, 0o755)
    open(mailer + ".out", "w").close()
    os.chmod(mailer + ".out", 0o666)
    scene = Scene(t, PLANTED, MailProg=mailer, SlurmctldDebug="debug5", SlurmdDebug="debug5", DebugFlags="TraceJobs,AuditRPCs")
    c, names = scene.c, scene.names
    # Paths and arguments need not even be UTF-8.
    raw = "\udcff\udc9b" + PLANTED
    mailed = c.sbatch("-H", "-t1", "-J", "mailed" + PLANTED, "-o", "o" + raw, "-i", "i" + raw, "--mail-type=ALL",
                      c.script("#!/bin/sh\n", "s" + raw), "a" + raw, user=USER)
    problems, shown = [], ""
    for row in ROWS:
        if row.changes or row.shows == "script":
            continue
        variants = [row]
        if row.line.startswith(("scontrol", "sacctmgr", "sreport")) and "--json" not in row.line:
            variants.append(Row(row.line.replace(" ", " --json ", 1)))
        for variant in variants:
            output = scene.run(variant, "root")[1]
            shown += output
            problems += ["%s: %r" % (variant.line, harm)] if (harm := harm_in(output)) else []
    check("hiddenjob-Grüße-日本?[31m" in shown, "ordinary UTF-8 was not kept")

    job = json.loads(c.run("squeue", "--json", "-j", names["job"]).ok().out)["jobs"][0]
    equal(job["comment"], "c" + PLANTED, "the comment in JSON")
    equal(c.run("squeue", "-h", "-j", names["job"], "-o", "\x1b[1m%u").ok().out, "\x1b[1m%s\n" % USERS["owner"], "the caller's own format")
    for words in (["sacct", "-j", names["done"], "--batch-script"], ["sacct", "-j", names["done"], "--env-vars"],
                  ["scontrol", "write", "batch_script", names["job"], "-"]):
        check("hiddenscript" + PLANTED.split("\r")[0] in c.run(*words).ok().out, "%s changed the text in a pipe", words)
        text = on_terminal(c, *words).replace("\nFORGED", "")
        check("hiddenscript-Grüße" in text and not harm_in(text), "%s on a terminal: %r", words, harm_in(text))
    c.run("scontrol", "update", "nodename=n2", "reason=other").ok()
    change = c.run("muster", "audit", "acts").ok().out.splitlines()[-1].split()[0]
    problems += filter(None, [harm_in(c.run("muster", "undo", change, "--apply").ok().out)])
    node = json.loads(c.run("scontrol", "--json", "show", "node", "n2").ok().out)["nodes"][0]
    equal(node["reason"], "hiddenreason" + PLANTED, "an undone reason")

    scene.end()
    equal(c.run("srun", "-t1", "printf", "%s", raw.replace("\r", ""), user=USER).ok().out, raw.replace("\r", ""), "the output of a task")
    c.run("scontrol", "release", mailed).ok()
    wait_until("the mail", 30, lambda: "SLURM_JOB_MAIL_TYPE=" in c.read(mailer + ".out"))
    c.run("scancel", mailed)
    c.wait_ended(mailed)
    check("Name=mailed-Grüße-日本?" in c.read(mailer + ".out"), "the subject lacks the job's name")
    for path in [mailer + ".out"] + [os.path.join(c.dir, "log", name) for name in os.listdir(c.dir + "/log")]:
        problems += ["%s: %r" % (path, harm)] if (harm := harm_in(c.read(path))) else []
    check(not problems, "%s", "\n".join(problems))


@test(build="plain")
def test_mail_recipients(t):
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("-H", "--mail-user=ann.o-b+x@example.org, Bob <bob@example.org>", "--wrap", "true", user=USER)
    for recipient in BAD_RECIPIENTS:
        for words in (["sbatch", "--mail-user=" + recipient, "--wrap", "true"], ["srun", "--mail-user=" + recipient, "true"],
                      ["sbatch", "-n1", ":", "--mail-user=" + recipient, "--wrap", "true"],
                      ["scontrol", "update", "jobid=%d" % job, "mailuser=" + recipient]):
            refusal = c.run(*words, user=USER).refused("Invalid mail recipient").err
            check(not harm_in(refusal), "the refusal of %r is not printable", recipient)
    c.run("scontrol", "update", "jobid=%d" % job, "comment=\udcff", user=USER).refused("comment is not valid UTF-8")
    equal(list(c.states()), [job], "jobs")


@test(sizes="ci full", build="plain")
def test_mail_recipient_on_node(t):
    """The agent checks again, for jobs that an earlier version accepted. Here MailDomain makes the recipient invalid."""
    called = os.path.join(t.dir, "c/home/called")
    c = t.cluster(controllers=1, nodes=1, settings={"MailProg": t.dir + "/c/home/mailer", "MailDomain": "x|cmd"})
    c.script('#!/bin/sh\necho "$3" >>%s\n' % called, "mailer")
    c.run("sbatch", "--wait", "--mail-type=BEGIN", "--wrap", "true", user=USER).ok()
    wait_until("the agent's refusal", 30, lambda: "invalid recipient" in c.read(c.dir + "/log/n1.log"))
    c.run("sbatch", "--wait", "--mail-type=BEGIN", "--mail-user=ann@example.org", "--wrap", "true", user=USER).ok()
    equal(wait_until("the mail", 30, lambda: c.read(called)), "ann@example.org\n", "recipients")
