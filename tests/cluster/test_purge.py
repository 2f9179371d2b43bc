"""Environments and the values of --export stay with their owner, and only while a job can use them."""
import os
import secrets
import tempfile

import rest
import stored_bytes
import upgrades
import wire
from harness import USER, check, equal, test, wait_until
from test_explain import OTHER
from test_feature_version import start_history_server
from test_upgrade import wait_upgraded
from test_web import TOKENS

SETTINGS = {"MinJobAge": "2", "ScronParameters": "enable", "SlurmctldDebug": "debug5", "SlurmdDebug": "debug5", "DebugFlags": "AuditRPCs"}
PRINT = 'echo "$TOKEN"'
LISTINGS = ["sacct -a -P -o ALL", "sacct -a --json", "squeue -t all --json", "scontrol show job", "scontrol --json show step",
            "muster diff --from @1 --json"]
ROOT_LISTINGS = ["muster events --from @1", "muster events --from @1 --json",
                 "muster log dump", "muster log dump --json", "muster log dump {state}", "muster audit acts --json"]


class Marks(dict):
    """Random texts, by the way in which they were planted."""

    def __missing__(self, name):
        return self.setdefault(name, secrets.token_hex(15))


def submit_in_all_forms(c, marks):
    """Each job prints the value that it got. Gives {name: job}."""
    def batch(name, *words, text="", env=None):
        script = c.script("#!/bin/sh\n%s\n%s\n" % (text, PRINT), name + ".sh")
        return c.sbatch(*words, "-o", name, script, env=env, user=USER)

    jobs = {
        "environment": batch("environment", env={"TOKEN": marks["environment"]}),
        "joined": batch("joined", "--export=ALL,TOKEN=" + marks["joined"]),
        "separate": batch("separate", "--export", "TOKEN=" + marks["separate"]),
        "overridden": batch("overridden", "--export=TOKEN=" + marks["unused"], "--export=TOKEN=" + marks["overridden"]),
        "quoted": batch("quoted", '--export=ALL,"WORDS=a, -b %s",TOKEN=%s' % (marks["words"], marks["quoted"])),
        "variable": batch("variable", env={"SBATCH_EXPORT": "TOKEN=" + marks["variable"]}),
        "directive": batch("directive", text="#SBATCH --export=ALL,TOKEN=%s -J mine" % marks["directive"]),
        "large": batch("large", text="#SBATCH --export=TOKEN=%s\n%s" % (marks["large"], "# padding\n" * 20000),
                       env={"SLURM_PAD%d" % i: "x" * 100000 for i in range(3)}),
        "wrap": c.sbatch("-o", "wrap", "--wrap", "srun --exp=ALL,TOKEN=%s printenv TOKEN" % marks["wrap"], user=USER),
        "qsub": int(c.run("qsub", "-j", "oe", "-o", "qsub", "-v", "TOKEN=" + marks["qsub"], stdin=PRINT, user=USER).ok().out),
        "pbs": int(c.run("qsub", "-j", "oe", "-o", "pbs", stdin="#PBS -v TOKEN=%s\n%s" % (marks["pbs"], PRINT), user=USER).ok().out),
    }
    for name, words in (("srun", ["srun"]), ("salloc", ["salloc", "srun"])):
        ran = c.run(*words, "--export", "ALL,TOKEN=x " + marks[name], "printenv", "TOKEN", user=USER)
        equal(ran.ok().out, "x %s\n" % marks[name], "the value in " + name)
    c.wait_ended(*jobs.values())
    for name in jobs:
        equal(c.read(name).splitlines()[-1], marks[name], "the output of job " + name)
    return jobs


def shown_marks(c, marks, *more):
    texts = {(line, user): c.run(*line.format(state=c.dir + "/state/c1").split(), user=user).out
             for user, lines in ((OTHER, LISTINGS), (None, LISTINGS + ROOT_LISTINGS)) for line in [*lines, *more]}
    equal([place for place, text in texts.items() if not text], [], "commands that print nothing")
    return [(name, place) for name, mark in marks.items() for place, text in texts.items() if mark in text]


def is_kept(c, job):
    return c.run("sacct", "-j", job, "--env-vars").code == 0


def copied_marks(t, c, marks):
    """Those in a new backup, log export or archive."""
    top = tempfile.mkdtemp(dir=t.dir)
    c.run("muster", "backup", top + "/backup").ok()
    c.run("muster", "log", "export", top + "/log").ok()
    c.run("muster", "archive", "export", top + "/archive", c.dir + "/state/c1").ok()
    return [stored_bytes.find(marks, os.path.join(top, name)) for name in ("backup", "log", "archive")]


def cancel(c, job):
    """Gives the position of the cancellation."""
    c.run("scancel", job, user=USER).ok()
    events = c.run("muster", "events", "--from", "@1").ok().out.splitlines()
    return [line.split()[0] for line in events if "job_signal: cancel" in line][-1]


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_secrets_are_purged(t):
    """With no setting but a short MinJobAge, on a cluster that falls idle."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={**SETTINGS, **TOKENS})
    marks, needed = Marks(), Marks()
    start_history_server(t, c, c.c["build"])

    def submit(mark, *words):
        return c.sbatch(*words, "-o", "%j", "--wrap", PRINT, env={"TOKEN": mark}, user=USER)

    table = "#SCRON --export=TOKEN=%s -J first\n@yearly true\n#SCRON --export TOKEN=%s\n@yearly true\n"
    c.run("scrontab", "-", stdin=table % (marks["old table"], marks["old table"]), user=USER).ok()
    table %= (needed["disabled entry"], needed["entry"])
    c.run("scrontab", "-", stdin=table, user=USER).ok()
    c.run("scancel", "--cron", "-n", "first", user=USER).ok()
    held = submit(needed["shared"], "-H")
    c.wait_ended(submit(needed["shared"]))
    cancellations = [cancel(c, submit(needed["cancelled"], "-H"))]
    body = {"script": "#!/bin/sh\n", "job": {"current_working_directory": c.home, "environment": ["TOKEN=" + marks["REST"]]}}
    plugin = Marks()
    body["job"]["spank_environment"] = ["KEY=" + plugin["variable"]]
    rest.Client(rest.serve(c), rest.token_of(c, USER)).post(rest.SLURM + "job/submit", body).ok()
    submit(marks["array"], "-a", "1-3")
    jobs = submit_in_all_forms(c, marks)
    array = c.sbatch("-H", "-a", "1-3", "-o", "task%a", "--wrap", PRINT, env={"TOKEN": needed["tasks"]}, user=USER)
    cancellations.append(cancel(c, "%d_2" % array))
    c.run("scontrol", "release", array).ok()
    for task in ("task1", "task3"):
        c.wait_text(task, needed["tasks"])

    equal(shown_marks(c, {**marks, **needed}), [], "secrets that are shown")
    equal({user for _, (_, user) in shown_marks(c, plugin)}, {None}, "who sees a plugin's variable, of root and a stranger")
    check(plugin["variable"] in c.run("muster", "events", "--from", "@1", "--json", user=USER).ok().out, "its owner does not see it")
    lines = c.run("sacct", "-nP", "-a", "-o", "SubmitLine").ok().out
    for line in (" --export=ALL,TOKEN -o joined ", "--export=ALL,WORDS,TOKEN -o quoted", "srun --export ALL,TOKEN printenv TOKEN\n"):
        check(line in lines, "%r is not among the command lines:\n%s", line, lines)

    def is_purged():
        return not any(is_kept(c, job) for job in jobs.values()) and not any(copied_marks(t, c, marks))
    wait_until("the purge", 240, is_purged, pause=5)
    for found in copied_marks(t, c, needed):
        equal(set(found), set(needed), "the secrets that are still needed, and that the search finds")

    def history_server_has_purged():
        top = tempfile.mkdtemp(dir=t.dir)
        os.symlink("%s/history/%s" % (t.dir, c.c["name"]), top + "/view")
        c.run("muster", "archive", "export", top + "/archive", top).ok()
        return set(stored_bytes.find({**marks, **needed}, top + "/archive")) == set(needed)
    wait_until("the history server's purge", 60, history_server_has_purged, pause=1)
    equal(stored_bytes.find(marks, c.dir + "/log", c.dir + "/spool"), {}, "secrets in daemons' logs and spools")
    for name, line in (("directive", "#SBATCH --export=ALL,TOKEN -J mine\n"), ("large", "#SBATCH --export=TOKEN\n"), ("joined", PRINT)):
        check(line in c.run("sacct", "-j", jobs[name], "-B", user=USER).ok().out, "the script of job %s is not kept", name)

    t.say("what can still run has its environment")
    equal(c.run("scrontab", "-l", user=USER).ok().out, "#DISABLED: " + table.replace("\n", "\n#DISABLED: ", 1), "the table")
    for position in cancellations:
        c.run("muster", "undo", position, "--apply", user=USER).ok()
    c.run("scontrol", "release", held).ok()
    again = submit(needed["shared"])
    c.wait_ended(held, again)
    equal([c.read(str(job)).strip() for job in (held, again)], [needed["shared"]] * 2, "the output of jobs with one environment")
    submit_in_all_forms(c, marks)
    c.run("scrontab", "-r", user=USER).ok()
    c.run("scancel", "-u", USER).ok()
    c.check_history("c1")


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_site_keeps_environments(t):
    """The cluster that keeps nothing shows when the others would have purged theirs."""
    keeping = [t.cluster(label, controllers=1, nodes=1, gpus=0, settings={**SETTINGS, key: value})
               for label, key, value in (("a", "AccountingStoreFlags", "job_env"), ("b", "MusterKeepEnvironments", "30days"))]
    inactive = t.cluster("d", controllers=1, nodes=1, gpus=0, settings={**SETTINGS, "MusterKeepScripts": "00:00:01"})
    with open(inactive.dir + "/muster.conf", "a") as conf:  # Nothing activates this.
        conf.write("MusterKeepEnvironments=365days\nMusterKeepScripts=365days\n")
    inactive.stop("c1")
    inactive.start("c1")
    inactive.wait_registered()
    check("365" not in "".join(line for line in inactive.run("scontrol", "show", "config").ok().out.splitlines() if "MusterKeep" in line),
          "the restart has activated the file")
    keeping.append(inactive)
    default = t.cluster(controllers=1, nodes=1, gpus=0, settings=SETTINGS)
    jobs = [(c, c.sbatch("--wrap", "true")) for c in [*keeping, default]]

    def is_purged():
        for c in keeping:  # Purges go by the time of the log.
            c.run("scontrol", "update", "nodename=n1", "comment=" + secrets.token_hex(4)).ok()
        return not is_kept(*jobs[-1])
    for c, job in jobs:
        c.wait_ended(job)
    wait_until("the purge", 240, is_purged, pause=1)
    equal([is_kept(*job) for job in jobs], [True, True, True, False], "which clusters have the environment")
    inactive.run("sacct", "-j", jobs[2][1], "-B").ok()


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_secrets_of_previous_release(t):
    """Its records are masked and its environments purged. Its commands put no value into the new log."""
    c, new = upgrades.start_previous(t, gpus=0, settings=SETTINGS)
    old, later = Marks(), Marks()
    jobs = submit_in_all_forms(c, old)
    past = "@%d" % wire.digest(c.socket("c1"))[0]
    held = c.sbatch("-H", "-o", "held", "--export=ALL,TOKEN=x " + old["held"], "--wrap", PRINT, user=USER)
    table = "#SCRON --export=TOKEN=%s\n@yearly true\n" % old["table"]
    c.run("scrontab", "-", stdin=table, user=USER).ok()
    undone = cancel(c, c.sbatch("-H", "--wrap", PRINT, env={"TOKEN": "own"}, user=USER))
    check(shown_marks(c, old), "the previous release shows no secret")

    upgrades.upgrade(c, "c1", new)
    wait_upgraded(c)
    jobs.update({"later " + name: job for name, job in submit_in_all_forms(c, later).items()})
    upgrades.install(c, new)
    equal(shown_marks(c, {**old, **later}, "sacct -a -P -o ALL --at " + past, "muster why %d --json" % held), [], "secrets that are shown")
    check("SubmitLine=sbatch --parsable -H -o held --export=ALL,TOKEN --wrap" in c.run("scontrol", "show", "job", held).ok().out,
          "the rest of the old command line is not shown")

    purged = {"environment": old["environment"], **{"later " + name: mark for name, mark in later.items()}}
    wait_until("the purge", 240, lambda: not any(is_kept(c, job) for job in jobs.values()) and not any(copied_marks(t, c, purged)), pause=5)
    check("#SBATCH --export=ALL,TOKEN -J mine\n" in c.run("sacct", "-j", jobs["directive"], "-B").ok().out, "an old script is not masked")
    equal(c.run("scrontab", "-l", user=USER).ok().out, table, "the table")
    c.run("muster", "undo", undone, "--apply", user=USER).ok()
    c.run("scontrol", "release", held).ok()
    c.wait_ended(held)
    equal(c.read("held"), "x %s\n" % old["held"], "what the old job got")
    c.run("scrontab", "-r", user=USER).ok()
    c.run("scancel", "-u", USER).ok()
    c.check_history("c1")
