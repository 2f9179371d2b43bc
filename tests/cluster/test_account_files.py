"""sacctmgr load: files as editors save them, another cluster's dump, and `clean`."""
import os
import re
import subprocess
import termios

from harness import USER, check, equal, local, test, wait_until

DUMP = """Cluster - '%s'
Parent - 'root'
Account - 'bio':Description='café':Fairshare=3
Parent - 'bio'
User - 'ann':DefaultAccount='bio':MaxJobs=2:WCKeys='w1'
"""


def load(c, data, *words):
    path = os.path.join(c.home, "accounts.cfg")
    with open(path, "wb") as f:
        f.write(data)
    return c.run("sacctmgr", "-i", "load", "file=" + path, *words)


def show(c, *words):
    return c.run("sacctmgr", "-nP", "show", *words).ok().out.splitlines()


@test(build="plain")
def test_account_files(t):
    c = t.cluster(controllers=1, nodes=1)
    name = show(c, "cluster", "format=cluster")[0]
    text = DUMP % name
    done = load(c, text.encode("utf-16"))
    check(done.code == 1 and "UTF-16" in done.err, "a UTF-16 file gives %d %r", done.code, done.err)
    equal(show(c, "account", "bio"), [], "the accounts after a refused file")
    for data in (text.encode(), text.encode("utf-8-sig"), text.replace("\n", "\r\n").encode(),
                 text.replace("User - ", "User\u00a0- ").encode(), text.encode("latin-1"),
                 text.replace("'bio'", "'BIO'").encode()):
        load(c, data).ok()
        equal(show(c, "assoc", "account=bio", "format=account,user,share,maxjobs"), ["bio||3|", "bio|ann|1|2"], repr(data))
        equal(show(c, "account", "bio", "format=description"), ["café"], "the description")
        equal(show(c, "wckey", "format=user,wckey"), ["ann|w1"], "the WCKeys")
        c.run("sacctmgr", "-i", "delete", "user", "ann").ok()
        c.run("sacctmgr", "-i", "delete", "account", "bio").ok()
    load(c, (DUMP % "other").encode()).ok()
    equal(show(c, "assoc", "user=ann", "format=cluster,account,maxjobs"), ["other|bio|2"], "another cluster's association")
    load(c, text.encode()).ok()
    load(c, text.split("Parent - 'bio'")[0].encode(), "clean").ok()
    equal(show(c, "assoc", "user=ann", "format=cluster"), ["other"], "what a clean load leaves")


@test(sizes="ci full")
def test_names_in_any_case(t):
    """Slurm stores names in lower case, and a site's files have them as people wrote them."""
    c = t.cluster(controllers=1, nodes=1, settings={"AccountingStorageEnforce": "associations,limits,qos,wckeys"})
    for words in ("add qos Small flags=DenyOnLimit MaxTRESPerJob=cpu=1", "add account Physics",
                  "add user root account=physics wckeys=ProjB"):
        c.run("sacctmgr", "-i", *words.split()).ok()
    c.run("scontrol", "update", "partitionname=debug", "qos=SMALL").ok()
    submit = ["sbatch", "--parsable", "-H", "-A", "PHYSICS", "--wckey=ProjB", "--wrap", "true"]
    c.run(*submit, "-c2").refused("QOSMaxCpuPerJobLimit")
    job = int(c.run(*submit).ok().out)
    c.run("scontrol", "update", "jobid=%d" % job, "wckey=nosuch").refused("Invalid wckey")
    equal(c.run("sacct", "-XnP", "-S", "1970-01-01", "-o", "jobid", "--wckeys=projb").ok().out.split(), [str(job)], "jobs of the WCKey")
    c.run("scontrol", "create", "reservation=r", "start=now+1hour", "duration=5", "nodes=n1", "accounts=Physics").ok()
    check("Accounts=physics" in c.run("scontrol", "show", "reservation").ok().out, "the reservation lacks the account")


@test()
def test_account_administration(t):
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": "accounts,users"})
    text = DUMP % show(c, "cluster", "format=cluster")[0]
    load(c, text.replace("Fairshare=3", "GrpTRESMins=license/x@db=3").encode()).refused("accounts.cfg:3: Unknown TRES license/x@db")
    load(c, (text + "Account - 'team':GrpTRES=mem=62.50G\n").encode()).ok()
    c.run("sacctmgr", "-i", "modify", "account", "bio", "set", "parent=team", "grptres=license/x=1").refused("Unknown TRES")
    equal(show(c, "assoc", "account=team", "format=parentname,grpmem"), ["bio|64000"], "the child after a refused move")
    c.run("sacctmgr", "-i", "modify", "account", "bio", "set", "parent=team").ok()
    equal(show(c, "assoc", "user=ann", "format=lineage"), ["/team/bio/0-ann/"], "the tree after the move")

    master, terminal = os.openpty()
    before = termios.tcgetattr(terminal)
    with subprocess.Popen(["sacctmgr", "delete", "user", "ann"], env=local.environment(c.c), stdin=terminal,
                          stdout=subprocess.DEVNULL) as asking:
        wait_until("sacctmgr reads single keys", 30, lambda: not termios.tcgetattr(terminal)[3] & termios.ICANON)
        os.write(master, b"y")
    equal((asking.returncode, show(c, "user", "ann")), (0, []), "the result of one key")
    equal(termios.tcgetattr(terminal), before, "the terminal's settings")
    os.close(master)
    os.close(terminal)
    for entity in ("user", "assoc"):
        equal(show(c, entity, "withdeleted", "user=ann", "format=user"), ["ann"], "the deleted " + entity)
        check("ann" not in c.run("sacctmgr", "show", entity, "withdeleted", user=USER).ok().out, "PrivateData shows a deleted %s", entity)

    def times():
        out = "\n".join(show(c, "stats"))
        check(re.search(r"\troot +\( +0\) count:", out), "root is not named:\n%s", out)
        return [int(re.search(label + r".*\((\d+)\)", out).group(1)) for label in ("Data since", "output at")]

    start = times()[0]
    wait_until("the statistics are two seconds old", 30, lambda: times()[1] > start + 2)
    c.run("sacctmgr", "clear", "stats").ok()
    check(times()[0] > start + 1, "clear stats has not moved the start")
