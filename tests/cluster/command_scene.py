"""The cluster that the rows of command_table are run against."""
import os
import tempfile

import command_table
import wire
from harness import wait_until
from test_clusters import Follower

USERS = {"owner": "games", "colleague": "lp", "coordinator": "uucp", "other": "nobody",
         "operator": "daemon", "admin": "proxy", "root": None}
ACCOUNT = "hiddenaccount"


class Scene:
    """TEXT is appended to every free text of the jobs, the node, the reservation and the accounts."""

    def __init__(self, t, text="", **settings):
        self.t = t
        self.c = c = t.cluster(controllers=1, nodes=2, cpus=2, settings={
            "FirstJobId": "58172931", "KillWait": "1", "PreemptType": "preempt/qos", "PreemptMode": "CANCEL",
            "PriorityType": "priority/multifactor", "MusterFollower": t.dir + "/f.sock", "MusterFollow": t.dir + "/c/muster.conf",
            "MusterFollowerDir": t.dir + "/f", **settings})
        self.names = {"owner": USERS["owner"], "account": ACCOUNT, "state": c.dir + "/state/c1"}
        self.add_accounts(text)
        c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=hiddenpast").ok()
        self.names["earlier"] = "@%d" % wire.digest(c.socket("c1"))[0]
        c.run("scontrol", "update", "nodename=n2", "state=resume").ok()
        c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=hiddenreason" + text).ok()
        self.names["drain"] = c.run("muster", "audit", "acts").ok().out.splitlines()[-1].split()[0]
        c.run("scontrol", "update", "nodename=n2", "comment=c" + text, "extra=e" + text).ok()
        c.run("scontrol", "create", "reservation", "reservationname=hiddenresv", "users=" + USERS["owner"], "nodes=n1",
              "starttime=now+100days", "duration=10", "comment=c" + text).ok()
        self.add_jobs(text)
        self.names["past"] = "@%d" % wire.digest(c.socket("c1"))[0]
        c.run("scontrol", "update", "jobid=%d" % self.names["pending"], "admincomment=a" + text).ok()
        Follower(t, c.dir + "/muster.conf", c)
        wait_until("the history server", 60, lambda: str(self.names["own"]) in c.run("sacct", "-a", "-P", "-L").out)

    def add_accounts(self, text):
        for line in (["account", "faculty,open"], ["account", ACCOUNT, "parent=faculty", "description=d" + text, "organization=o" + text],
                     ["qos", "urgent", "preempt=normal", "description=d" + text],
                     ["user", "%(owner)s,%(colleague)s" % USERS, "account=" + ACCOUNT, "qos=normal,urgent", "comment=c" + text],
                     ["user", "%(other)s,%(coordinator)s" % USERS, "account=open"],
                     ["coordinator", "account=faculty", "names=" + USERS["coordinator"]],
                     ["user", USERS["operator"], "account=open", "adminlevel=operator"],
                     ["user", USERS["admin"], "account=open", "adminlevel=admin"]):
            self.c.run("sacctmgr", "-i", "add", *line).ok()

    def add_jobs(self, text):
        c, names = self.c, self.names
        work = os.path.join(c.home, "w" + text)
        os.mkdir(work)
        os.chmod(work, 0o777)
        texts = ["--" + word + text for word in ("job-name=hiddenjob", "comment=c", "wckey=w", "extra=e", "network=n", "container-id=i")]
        texts.append("--export=ALL,TOKEN=hiddenexport")

        def submit(role, command, *more):
            script = c.script("#!/bin/sh\n# hiddenscript%s\n%s\n" % (text.replace("\n", ""), command), "s%d%s" % (len(names), text))
            return c.sbatch("-n2", "-t10", "-D", work, *(texts if role == "owner" else []), *more, script, "argument" + text,
                            user=USERS[role], env={"SECRET": "hiddenscript" + text})

        c.run("scancel", c.sbatch("-H", "--wrap", "true")).ok()  # Its ID is FirstJobId, which everybody can read.
        names["done"] = submit("owner", "true", "-o", "/nonexistent/o" + text, "-e", "e" + text, "--no-requeue")
        c.wait_ended(names["done"])
        names["preempted"] = submit("other", "sleep 600")
        wait_until("a job to preempt", 30, lambda: c.states(names["preempted"])[names["preempted"]][0] == "RUNNING")
        names["job"] = submit("owner", 'srun --export ALL,STEP=hiddenexport -J "$SLURM_JOB_NAME" sleep 600', "--qos=urgent")
        wait_until("two seconds of usage", 30, lambda: int(c.run("sacct", "-nP", "-j", "%d.0" % names["job"], "-o", "ElapsedRaw").out) > 1)
        names["pending"] = submit("owner", "true")
        names["own"] = submit("other", "true")
        wait_until("a reason", 30, lambda: c.run("squeue", "-h", "-j", names["own"], "-o", "%r").out.strip() != "None")

    def run(self, row, role):
        """Gives the words of ROW and all that they print."""
        directory = tempfile.mkdtemp(dir=self.t.dir)
        os.chmod(directory, 0o777)
        words = command_table.words(row, dict(self.names, dir=directory))
        done = self.c.run(*words, user=USERS[role])
        return words, done.out + done.err

    def end(self):
        jobs = [self.names[name] for name in ("own", "pending", "job")]
        self.c.run("scancel", *jobs).ok()
        self.c.wait_ended(*jobs)
