"""Settings for site programs, and their behavior under faults. tests/compat compares their arguments and environments with Slurm."""
import pathlib

from harness import USER, check, equal, test, wait_until
from test_prolog import node_of, write
from test_steps import settle

WAIT = "until [ -e %s ]; do sleep 0.05; done"


def program(t, name, text):
    """Writes a script that runs in the test's directory, and returns its path."""
    write("%s/%s" % (t.dir, name), "#!/bin/sh\ncd %s\n%s\n" % (t.dir, text))
    return "%s/%s" % (t.dir, name)


def calls(t):
    path = pathlib.Path(t.dir, "calls")
    return path.read_text().splitlines() if path.exists() else []


@test(sizes="ci full", prolog=False)
def test_serial_prologs(t):
    script = program(t, "script", "echo begin >>calls; %s; echo end >>calls" % (WAIT % "go"))
    c = t.cluster(controllers=1, nodes=1, settings={"Prolog": script, "Epilog": script, "PrologFlags": "Serial"})
    jobs = [c.sbatch("--mem=50", "-o", "out%j", "--wrap", "echo ran", user=USER) for _ in range(3)]
    wait_until("all jobs on the node", 30, lambda: calls(t) and len(list(pathlib.Path(c.dir).glob("spool/n1/job_*"))) == 3)
    c.run("scancel", jobs[1]).ok()
    pathlib.Path(t.dir, "go").touch()
    equal([settle(c, job)[0].split()[0] for job in jobs], ["COMPLETED", "CANCELLED", "COMPLETED"], "the jobs")
    wait_until("the epilogs", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal(calls(t), ["begin", "end"] * 6, "the order of the programs")
    equal(c.read("out%d" % jobs[2]), "ran\n", "the output of the job that waited")


@test(sizes="ci full", prolog=False)
def test_wait_nodes_defaults(t):
    prolog = program(t, "prolog", "[ $SLURMD_NODENAME = n1 ] || " + WAIT % "go")
    c = t.cluster(controllers=1, nodes=2, settings={"Prolog": prolog, "SchedulerParameters": "sbatch_wait_nodes,salloc_wait_nodes"})
    report = "[ -e %s/go ] && echo late || echo early" % t.dir
    c.sbatch("-N2", "--mem=50", "-o", "batch", "--wrap", report)
    c.run("sh", "-c", "salloc -Q -N2 --mem=50 sh -c '%s' >allocation 2>&1 </dev/null &" % report).ok()
    wait_until("two jobs that wait", 30, lambda: c.run("squeue", "-h", "-o", "%t").ok().out.split() == ["CF", "CF"])
    c.sbatch("-N2", "--mem=50", "--wait-all-nodes=0", "-o", "eager", "--wrap", report)
    wait_until("the job that does not wait", 30, lambda: c.read("eager") == "early\n")
    pathlib.Path(t.dir, "go").touch()
    wait_until("the others", 30, lambda: c.read("batch") and c.read("allocation"))
    equal((c.read("batch"), c.read("allocation")), ("late\n", "late\n"), "their output")


@test(sizes="ci full", prolog=False)
def test_defer_batch(t):
    """The script waits for the second node's Prolog, whatever the job asks for, unless NoHold is set too."""
    prolog = program(t, "prolog", "[ $SLURMD_NODENAME = n1 ] || " + WAIT % "go")
    c = t.cluster(controllers=1, nodes=2, settings={"Prolog": prolog, "PrologFlags": "DeferBatch"})
    job = ("-N2", "--mem=50", "--wait-all-nodes=0", "--wrap", "[ -e %s/go ] && echo late || echo early" % t.dir)
    c.sbatch("-o", "deferred", *job)
    wait_until("the job that waits", 30, lambda: c.run("squeue", "-h", "-o", "%t").ok().out == "CF\n")
    conf = pathlib.Path(c.run("printenv", "SLURM_CONF").ok().out.strip())
    conf.write_text(conf.read_text().replace("DeferBatch", "DeferBatch,NoHold"))
    c.run("scontrol", "reconfigure").ok()
    c.sbatch("-o", "eager", *job)
    wait_until("the job that does not wait", 30, lambda: c.read("eager", 30) == "early\n")
    pathlib.Path(t.dir, "go").touch()
    equal(wait_until("the first job", 30, lambda: c.read("deferred", 30)), "late\n", "its output")


@test(sizes="ci full", prolog=False)
def test_resume_during_epilog(t):
    """A failed Prolog is reported before and after the Epilog, but drains the node once."""
    c = t.cluster(controllers=1, nodes=1, settings={"Prolog": program(t, "prolog", "[ -e go ]"),
                                                    "Epilog": program(t, "epilog", WAIT % "go")})
    job = c.sbatch("-o", "none", "--wrap", "true")
    wait_until("the drain", 30, lambda: node_of(c, "n1")[1] == "Prolog error")
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    pathlib.Path(t.dir, "go").touch()
    wait_until("the requeue", 30, lambda: c.run("squeue", "-h", "-j", job, "-o", "%t").ok().out == "PD\n")
    equal(node_of(c, "n1")[0], "IDLE", "the node")


@test(sizes="ci full", prolog=False)
def test_mail_about_a_dead_node(t):
    """Another node sends it, and the dead one does not repeat it when it returns."""
    mailer = program(t, "mail", "echo $SLURM_JOB_NAME $SLURM_JOB_MAIL_TYPE $SLURM_JOB_STATE $SLURMD_NODENAME >>calls")
    pathlib.Path(t.dir, "calls").touch()
    pathlib.Path(t.dir, "calls").chmod(0o666)
    c = t.cluster(controllers=1, nodes=2, settings={"MailProg": mailer, "KillWait": "1"})
    c.sbatch("-J", "lost", "-w", "n1", "--no-requeue", "--mail-type=ALL", "-o", "none", "--wrap", "sleep 300")
    wait_until("the first mail", 30, lambda: calls(t))
    c.kill("n1")
    c.run("scontrol", "update", "nodename=n1", "state=down", "reason=dead").ok()
    wait_until("the second mail", 30, lambda: len(calls(t)) == 2)
    c.start("n1")
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    job = c.sbatch("-J", "next", "-w", "n1", "--exclusive", "-o", "out", "--wrap", "echo runs; sleep 300")
    wait_until("the next job", 30, lambda: c.read("out"))
    c.run("scontrol", "update", "job=%d" % job, "MailType=END").ok()
    c.run("scancel", job).ok()
    wait_until("the mail that it asked for while running", 30, lambda: len(calls(t)) >= 3)
    equal(calls(t), ["lost Began RUNNING n1", "lost Failed NODE_FAIL n2", "next Ended CANCELLED n1"], "the mails")


@test(prolog=False)
def test_reservation_programs(t):
    """A deleted reservation has no epilog, and a restart repeats no prolog."""
    c = t.cluster(controllers=1, nodes=2, settings={"ResvProlog": program(t, "prolog", "echo prolog $1 >>calls"),
                                                    "ResvEpilog": program(t, "epilog", "echo epilog $1 >>calls")})
    for name in ("n1", "n2"):
        c.run("scontrol", "create", "reservationname=on_" + name, "start=now", "duration=60", "users=root", "nodes=" + name).ok()
    wait_until("the prologs", 30, lambda: len(calls(t)) == 2)
    c.kill("c1")
    c.start("c1")
    c.run("scontrol", "delete", "reservationname=on_n1").ok()
    wait_until("the new end", 30, lambda: c.run("scontrol", "update", "reservationname=on_n2", "endtime=now+2").code == 0)
    wait_until("the epilog", 30, lambda: len(calls(t)) >= 3)
    equal(calls(t), ["prolog on_n1", "prolog on_n2", "epilog on_n2"], "the calls")


@test(sizes="ci full", prolog=False)
def test_filter_module_with_lua_path(t):
    c = t.cluster(controllers=1, nodes=1, settings={"JobSubmitPlugins": "lua"})
    pathlib.Path(c.dir, "rules.lua").write_text("error('the module was found')")
    pathlib.Path(c.dir, "job_submit.lua").write_text("require 'rules'")
    ran = c.run("musterd", "-t", "-f", c.dir + "/muster.conf", env={"LUA_PATH": "/nowhere/?.lua"})
    check("the module was found" in ran.out + ran.err, "musterd -t says %s%s", ran.out, ran.err)
