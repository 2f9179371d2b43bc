"""Moving a queue from Slurm and back. tests/compat/README.md says how to run these against real Slurm, and record it."""
import collections
import os
import pwd
import re
import shutil
import subprocess

import slurm_beside
import wire
from harness import USER, check, equal, test, wait_until
from slurm_beside import NODES, WORK

# Each run notes its start and end, and waits for the file that GATE names.
JOB = r"""#!/bin/bash
#SBATCH --time=10 --open-mode=append
id=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
[ "$SLURM_CLUSTER_NAME" = site ] && by=slurm || by=muster
note() { echo "$1 $id $SLURM_JOB_ID $by $SLURM_JOB_NODELIST" >>/tmp/move/runs; }
note start
echo "$id"
eval "$DO"
while [ "$GATE" -a ! -e "$GATE" ]; do sleep 0.3; done
note end
exit ${CODE:-0}
"""
Note = collections.namedtuple("Note", "what job raw by nodes")


class Site:
    def __init__(self, t, slurm, spare=True):
        """With SPARE, Muster has three nodes of its own, which could hold the jobs tomorrow."""
        self.slurm = slurm
        self.c = t.cluster(controllers=1, nodes=6 if spare else 3,
                           settings={"FirstJobId": "100000", "Licenses": "tool:2", "DefMemPerCPU": "100", "MinJobAge": "2"})
        if spare:
            self.words("scontrol", "create", "reservation=spare", "Users=root", "StartTime=now", "Duration=1-0", "Nodes=n[4-6]",
                       "Flags=overlap")
        (WORK / "job").write_text(JOB)
        (WORK / "runs").touch()
        (WORK / "runs").chmod(0o666)

    def move(self, *words, **options):
        # The import looks for its own links in PATH, so the harness must not run another build's program in its place.
        program = os.path.join(self.c.dir, "bin", "muster")
        return self.c.run(program, "import", "slurm", *(words or ["--queue"]), *self.slurm.options, timeout=300, **options)

    def configure(self, line):
        with open(os.path.join(self.c.dir, "muster.conf"), "a") as conf:
            conf.write(line + "\n")
        self.words("scontrol", "reconfigure")

    def take_nodes(self, nodes):
        self.slurm.do("scontrol update NodeName=%s State=drain Reason=muster" % nodes)

    def switch(self, *words):
        """The final switch, once Slurm's jobs have ended."""
        self.move("--hand-over", "all").ok()
        self.slurm.close()
        self.slurm.expect("squeue -h -t R,CG")
        return self.move("--queue", *words)

    def set_partitions(self, state):
        for name in self.words("sinfo", "-aho", "%R"):
            self.words("scontrol", "update", "PartitionName=" + name, "State=" + state)

    def give_back(self, *words):
        """A return, for which Muster is closed."""
        self.set_partitions("INACTIVE")
        self.move("--hand-back", "all").ok()
        result = self.move("--return", *words)
        self.set_partitions("UP")
        return result

    def words(self, *command):
        return self.c.run(*command, env={"TZ": "UTC"}).ok().out.split()

    def submit(self, lines, last):
        self.slurm.do(lines, USER)
        self.slurm.expect("sacct -nXP -o JobIDRaw -j %d | grep -x %d || true" % (last, last), str(last))


def notes(what=None):
    return [note for note in (Note(*line.split()) for line in (WORK / "runs").read_text().splitlines()) if what in (None, note.what)]


def nodes_of(note):
    """With nodes of one digit, a host list is also a regular expression."""
    return {node for node in NODES if re.fullmatch(note.nodes, node)}


def wait_for(what, *jobs):
    wait_until("the %s of %s" % (what, jobs), 90, lambda: {str(job) for job in jobs} <= {note.job for note in notes(what)})


def reports(result, expected):
    """EXPECTED has a part of each job's line."""
    lines = {int(job): text for job, text in re.findall(r"^Job (\d+)\S*: (.*)", result.out, re.M)}
    wrong = [job for job in {*lines, *expected} if expected.get(job, "\0") not in lines.get(job, "")]
    check(not wrong, "unexpected report of the jobs %s:\n%s%s", wrong, result.out, result.err)


ODD_JOBS = r"""
greet() {
  A=b
  echo "hello $1"
}
(export -f greet; umask 027; V=$'é \'"\\ =|' DO='greet "$V"; echo "$1 $(umask) $(id -g) $SLURM_JOB_NAME"; srun echo step' \
  sbatch -J $'a -n2|\nJobId=9' -o 'out %j' -n2 --signal=B:USR1@90 job x=1)              # 6
sbatch --wrap 'echo "a  b" -t 1; echo $CUDA_VISIBLE_DEVICES' --gres=gpu:1 -t 5 -L tool  # 7, updated below
sbatch -H --mail-type=END --mail-user=x@example.org job                                 # 8
sbatch -a 1-40:3 job                                                                    # 9, held by root
sbatch -b 2090-01-01 -d afterok:6,afterany:8 job                                        # 10
sbatch -n1 : -n2 job                                                                    # 11 and 12
DO='echo $#' sbatch job 'one two' three                                                 # 13
V=$'a\nb' DO='echo "$V"' sbatch job                                                     # 14
sbatch job                                                                              # 15, resized below
sbatch -d afterok:2 job                                                                 # 16
sbatch -H job                                                                           # 17
sbatch -d afterok:17 --export='ALL,V=a b' job                                           # 18
salloc --no-shell >/dev/null 2>&1 &                                                     # 19
until squeue -h -j 19 2>/dev/null | grep -q .; do sleep 0.1; done
sbatch --reservation=course job                                                         # 20
scontrol update JobId=7 TimeLimit=3 MinMemoryNode=300 Gres=gpu:2 Name=renamed
scontrol update JobId=15 NumNodes=2-2
"""
LEFT = {1: "environment is unavailable", 13: "arguments were quoted", 14: "V has several lines", 15: "NumNodes",
        18: "command line was quoted", 19: "interactive"}
HANDLER, REQUEUED, LICENSED = 23, 24, 26
MOVED = (3, 6, 7, 8, 9, 10, 11, 13, 14, 16, 20)


def fill_slurm(s):
    slurm = s.slurm
    slurm.configure("MaxJobId=99999\n", "#MaxJobId\n")
    slurm.configure("=job_env", "=job_comment")
    s.move().refused("set MaxJobId=99999 in Slurm")
    s.submit("sbatch -H job", 1)
    slurm.configure("#MaxJobId\n", "MaxJobId=99999\n")
    slurm.configure("=job_comment", "=job_env")
    slurm.do("scontrol create reservation=course Users=%s StartTime=2090-01-01 Duration=60 Nodes=n2 Flags=daily; "
             "scontrol update NodeName=n2 State=drain Reason='bad fan'; scontrol update NodeName=n3 State=drain Reason=new" % USER)
    s.submit("GATE=gate sbatch job; GATE=tasks DO='echo $SLURM_ARRAY_TASK_{COUNT,MIN}' sbatch -a 1-7:2%2 job", 2)
    slurm.expect("squeue -h -t R -o %i", "2", "3_1", "3_3")
    slurm.do("scontrol update PartitionName=debug State=down")
    s.submit(ODD_JOBS, 20)
    slurm.do("scontrol hold 9; scontrol update JobId=9 Nice=-5 AdminComment='ask first'")


def check_rights(s):
    s.move(user=USER).refused("only root")
    os.seteuid(pwd.getpwnam(USER).pw_uid)
    try:  # SubmitAsk with an empty spec, and a MovedJob of root
        reply = wire.request(s.c.socket("c1"), wire.field(10, wire.field(1, b"") + wire.field(680, wire.field(1, 5) + wire.field(4, 1))))
    finally:
        os.seteuid(0)
    check(b"only root can move" in wire.one(reply, 2, b""), "the controller answers %s", reply)


def changes(s):
    return [call for call in s.slurm.calls() if re.search("update|shutdown|scancel", call)]


def check_refusals(s):
    """Nothing moves before the final switch, nor while one job cannot."""
    conditions = ("--hand-over all", "State=INACTIVE: debug", "3 jobs still run")
    out = s.move().refused("nothing has changed").out
    equal([text for text in conditions if not re.search("^Not yet: .*" + text, out, re.M)], [], "conditions that are not in " + out)
    plan = s.move("--queue", "--plan").refused()
    reports(plan, {**dict.fromkeys((*MOVED, 17), "would move"), **LEFT, 3: "at most 2 of its tasks"})
    equal(s.words("sinfo", "-hT")[:1] == ["course"], False, "whether --plan has made a reservation")
    (WORK / "tasks").touch()
    (WORK / "gate").touch()
    s.slurm.expect("sacct -nXP -j 2,3 -o State", "COMPLETED", "COMPLETED", "COMPLETED", "PENDING")
    reports(s.switch().refused("attention"), LEFT)
    equal((changes(s), s.words("squeue", "-h")), ([], []), "what the refused imports have changed")
    s.slurm.do("scancel 1 15 17 18 19")


def check_races(s):
    """From a forgotten shell, 21 is cancelled while the jobs are being held, and a task of 22 just before Slurm stops."""
    s.slurm.do("scontrol update PartitionName=debug State=down")
    s.submit("sbatch job; sbatch -H -a 1-3 job", 22)
    s.slurm.before("JobId=22_", "scancel 21")
    s.switch("--accept-ambiguous").refused("no job has moved", "job 21 has changed")
    s.slurm.expect("squeue -h -O JobID,Reason,admin_comment | grep -E 'Held|muster' | cut -c1-2 | tr -d _", "8", "9", "22")
    s.slurm.before("shutdown slurmctld", "scancel 22_2")
    s.switch("--accept-ambiguous").refused("cancelled in Slurm at the last moment", "start slurmctld")
    s.move().refused("cancelled in Slurm at the last moment", "start slurmctld")
    equal(s.words("squeue", "-h"), [], "jobs in Muster")
    s.slurm.restart()


def check_switch(s):
    """Muster has room for each job, but at first not for all."""
    s.configure("MaxJobCount=20")
    s.slurm.do("sacctmgr -i add account last")
    first = s.switch("--accept-ambiguous").refused("attention")
    check("slurmctld is stopped" in first.out and "slurmdbd is stopped" in first.out and "Job 20: waits in" in first.out, "%s", first.out)
    s.slurm.do("for command in 'scancel 8' 'sacct -j 8'; do if timeout 5 $command; then exit 1; fi; done", USER)
    s.c.run("scancel", 20).refused("in Slurm")
    equal(s.words("sacct", "-nXP", "-j", 2, "-o", "State") + s.words("sacctmgr", "-nP", "show", "account", "last", "format=Account"),
          ["COMPLETED", "last"], "the last job and the last account of Slurm")
    subprocess.run(["sed", "-i", "/^MaxJobCount=/d", os.path.join(s.c.dir, "muster.conf")], check=True)
    s.words("scontrol", "reconfigure")
    second = s.move().ok()
    second.out = first.out + second.out
    reports(second, dict.fromkeys((*MOVED, 22), "moved ("))
    reports(s.move().ok(), {})
    equal(s.words("squeue", "-hr", "-j", 22, "-o", "%K:%r"), ["1:JobHeldUser", "3:JobHeldUser"], "the tasks that were not cancelled")
    equal(s.words("sinfo", "-hN", "-n", "n[1-3]", "-o", "%N:%E"), "n1:In use by Slurm n2:bad fan n3:new".split(), "drains")
    for what, parts in (("reservation course", "StartTime=2090-01-01T00:00:00 Duration=01:00:00 Nodes=n2 Users=" + USER),
                        ("job 3", "ArrayTaskThrottle=2"), ("job 7", "JobName=renamed TimeLimit=00:03:00 MinMemoryNode=300M"),
                        ("job 8", "Reason=JobHeldUser MailUser=x@example.org MailType=END"), ("job 9", "Reason=JobHeldAdmin Nice=-5"),
                        ("job 10", "EligibleTime=2090-01-01T00:00:00 Dependency=afterok:6(unfulfilled),afterany:8(unfulfilled)"),
                        ("job 12", "HetJobId=11 NumTasks=2")):
        equal(set(parts.split()) - set(s.words("scontrol", "show", *what.split())), set(), "missing from " + what)
    equal(s.words("squeue", "-h", "-j", 7, "-o", "%W")[0].removesuffix(":1"), "tool", "the licenses of job 7")
    s.c.run("scontrol", "release", 9, user=USER).refused()
    s.c.run("scancel", 22, user=USER).ok()


def check_runs(s):
    s.words("scontrol", "delete", "reservation=spare")
    wait_until("the end of the moved jobs", 60, lambda: sorted(map(int, s.words("squeue", "-h", "-o", "%F"))) == [8, 9, 10, 20])
    for name, text in (("out 6", "6\nhello é '\"\\ =|\nx=1 0027 65534 a -n2|\nJobId=9\nstep\nstep\n"), ("slurm-7.out", "a  b -t 1\n0,1\n"),
                       ("slurm-3_5.out", "3_5\n4 1\n"), ("slurm-11.out", "11\n"), ("slurm-13.out", "13\n3\n"),
                       ("slurm-14.out", "14\na\nb\n")):
        equal(((WORK / name).read_text(), (WORK / name).owner()), (text, USER), name)
    equal(sorted(note.job for note in notes("start") if note.by == "muster"), ["11", "13", "14", "16", "3_5", "3_7", "6"], "runs in Muster")


def check_return_refusals(s):
    s.slurm.restart()
    s.slurm.close()
    s.words("sacctmgr", "-i", "add", "account", "later")
    before = changes(s)
    out = s.move("--return").refused("nothing has changed").out
    equal([text for text in ("State=UP", "State=INACTIVE: ", "--hand-back all") if not re.search("^Not yet: .*" + text, out, re.M)], [],
          "conditions that are not in " + out)
    equal((changes(s), [call for call in s.slurm.calls() if "later" in call]), (before, []), "what the refused return has changed")
    s.slurm.do("scontrol update PartitionName=debug State=UP")


def check_return(s):
    own = s.c.sbatch("-d", "afterok:20", "--idle-output=9", "--wrap", "true")
    s.slurm.expect("squeue -h -j 6 -o %V", *s.words("sacct", "-nXP", "-j", 6, "-o", "Submit"))
    s.slurm.do("scontrol release 8 || true", USER)
    # Job 6 has succeeded, which only Muster knows.
    s.submit("sbatch -d afternotok:6 job", HANDLER)
    s.move("--return", "--without-muster").refused("controllers answer")
    back, left = (8, 9, 10), {20: "link it to job %d" % own, own: "which Slurm lacks", HANDLER: "lacks the result of job 6"}
    reports(s.move("--return", "--plan").refused("attention"), {**dict.fromkeys(back, "would return"), **left})
    s.slurm.before("uhold 8", "false")
    s.give_back().refused("repeat")
    check("complete that with --return" in s.move("--queue", "--plan").refused().out, "a job would move during its return")
    reports(s.give_back().refused("attention"), {**dict.fromkeys(back, "returned"), **left})
    equal(sorted(map(int, s.words("squeue", "-h", "-o", "%i"))), [20, own], "jobs left in Muster")
    s.slurm.expect("squeue -h -o %i", "8", "9_[1-40:3]", "10", "20", str(HANDLER))
    s.slurm.expect("squeue -h -j 8,9,%d -O Reason,admin_comment; squeue -h -j 10 -O EligibleTime,Dependency:40" % HANDLER,
                   "JobHeldUser", "JobHeldUser", "(null)", "JobHeldAdmin", "ask", "first",
                   "2090-01-01T00:00:00", "afterany:8(unfulfilled)")
    s.slurm.expect("sacct -nXP -j 7 -o AdminComment | grep -c 'COMPLETED in Muster on n[4-6]' || true", "1")
    for job in (6, own):
        check("submitted" in s.c.run("muster", "events", "--job", job).ok().out, "muster events lacks the submission of job %d", job)
    check_old_shell(s, {8: 8, 9: 9})
    s.words("scancel", own)
    s.slurm.do("scancel 20", USER)
    s.slurm.expect("sacct -nXP -j 20 -o State | cut -c1-9", "CANCELLED")
    reports(s.move("--return", "--plan").ok(), {20: "would be cancelled"})
    reports(s.give_back().ok(), {20: "cancelled, because its copy was cancelled"})
    equal(s.words("squeue", "-h"), [], "jobs left in Muster")
    s.slurm.expect("squeue -h -o %F", "8", "9", "10", str(HANDLER))


def check_old_shell(s, returned):
    """RETURNED has the jobs' IDs in Slurm. The answers are the same when Muster has only their history."""
    for _ in range(2):
        for job, in_slurm in returned.items():
            for command in (["scancel", job], ["sbatch", "-d", "afternotok:%d" % job, "--wrap", "true"]):
                s.c.run(*command, user=USER).refused("returned to Slurm as job %d" % in_slurm)
        wait_until("the purge", 60, lambda: not set(map(str, returned)) & set(s.words("squeue", "-h", "-t", "all", "-o", "%F")))
    s.set_partitions("INACTIVE")
    check("returned to Slurm are not affected" in s.c.run("scancel", "-n", "none", user=USER).ok().err, "scancel -n gives no warning")
    s.set_partitions("UP")


def check_odd_holds(s):
    s.slurm.do("scancel 8 9 10 %d" % HANDLER)
    s.submit("DO='echo $SLURM_RESTART_COUNT' GATE=again sbatch job", REQUEUED)
    s.slurm.expect("grep -c '^start %d ' runs || true" % REQUEUED, "1")
    s.slurm.do("scontrol requeuehold %d; setpriv --reuid %s --regid users --clear-groups sbatch -H job" % (REQUEUED, USER))
    s.slurm.expect("squeue -h -j {0},{1} -o %T; sacct -nXP -j {0},{1} -o State".format(REQUEUED, REQUEUED + 1), *["PENDING"] * 4)
    reports(s.move("--queue", "--plan").refused(), {REQUEUED: "release it first", REQUEUED + 1: "not a member of the job's group"})
    s.slurm.do("scontrol update PartitionName=debug State=down; scontrol release {0}; scontrol uhold {0}; "
               "scontrol update JobId={0} StartTime=now; scancel {1}".format(REQUEUED, REQUEUED + 1))


TABLE = "# nightly\n#SCRON -t 5 --chdir=/tmp\n0 3 29 2 * echo hi\n5 3 29 2 * %s --version\n"
RESOURCES = "sacctmgr -i add cluster other; " + "; ".join("sacctmgr -i add resource type=license " + words for words in (
    "name=ansys server=flex servertype=flexlm count=10 cluster=site allowed=50 description='big|solver'",
    "name=abs server=rlm count=20 flags=absolute cluster=site allowed=7", "name=theirs count=5 cluster=other allowed=100"))


def check_licenses_and_paths(s):
    s.slurm.do(RESOURCES)
    s.slurm.expect("scontrol show lic | grep -o '[a-z]*@[a-z]*'", "abs@rlm", "ansys@flex")
    s.submit("sbatch -H -L ansys@flex:2 job; sbatch -H --wrap '/usr/bin/srun echo ok'; "
             "RUN=/opt/slurm/bin/srun sbatch -H --wrap '$RUN true'; "
             "printf '#!/bin/sh\\n# was: /usr/bin/srun\\nsrun true >/tmp/logs/srun\\n' >plain; sbatch plain", LICENSED + 3)
    check("Add license abs@rlm" in s.move("--queue", "--plan").refused().out, "the plan lacks a license")
    equal(s.words("sacctmgr", "-nP", "show", "resource"), [], "the resources after --plan")
    reports(s.switch().refused("attention"), {LICENSED + 1: "calls Slurm's /usr/bin/srun by path", LICENSED + 2: "uses RUN"})
    equal(sorted(s.words("sacctmgr", "-nP", "show", "resource", "withclusters",
                         "format=Name,Server,ServerType,Count,Flags,Allowed,Description")),
          ["abs|rlm||20|Absolute|7|abs", "ansys|flex|flexlm|10||50|big|solver"], "the resources")
    s.slurm.do("scancel %d %d" % (LICENSED + 1, LICENSED + 2))


def check_tables(s):
    def install(program):
        s.slurm.do("scontrol update PartitionName=debug State=down")
        s.slurm.do("printf '%s' | scrontab -" % (TABLE % program), USER)
        s.slurm.close()

    install("/usr/bin/squeue")
    out = s.move().refused("need your attention").out
    check("Table of %s: cannot move: it calls Slurm's /usr/bin/squeue" % USER in out and "license" not in out, "the report: %s", out)
    install("squeue")
    check("ScronParameters=enable" in s.move("--queue", "--plan").refused().out, "the plan does not name the missing setting")
    s.configure("ScronParameters=enable")
    check("Table of %s: would move" % USER in s.move("--queue", "--plan").ok().out, "the plan lacks the table")
    s.slurm.before("scrontab -u %s -$" % USER, "false")
    check("repeat the import at once" in s.move().refused().out, "an interrupted move of a table is not reported")
    moved = s.move().ok()
    reports(moved, {REQUEUED: "held)", LICENSED: "held)", LICENSED + 3: "moved ("})
    check("slurmdbd serves other clusters" in moved.out, "the report: %s", moved.out)
    equal(s.c.run("scrontab", "-l", user=USER).ok().out, TABLE % "squeue", "the table in Muster")
    equal(sorted(s.words("squeue", "-h", "-n", "echo,squeue", "-o", "%j:%u")), ["echo:" + USER, "squeue:" + USER], "its jobs")
    (WORK / "again").touch()
    s.c.run("scontrol", "release", REQUEUED, user=USER).ok()
    s.c.wait_ended(REQUEUED, LICENSED + 3)
    equal((WORK / ("slurm-%d.out" % REQUEUED)).read_text().split()[-2:], [str(REQUEUED), "1"], "the second run's ID and restart count")


def check_return_without_muster(s):
    """Two of the three jobs have run, and Slurm has idle nodes."""
    s.c.stop("c1")
    s.slurm.restart()
    s.slurm.expect("squeue -h -n echo,squeue; scrontab -u %s -l | grep -vc '^#MOVED TO MUSTER: \\|^$' || true" % USER, "0")
    impatient = WORK / "impatient.conf"
    impatient.write_text("Include %s/muster.conf\nMessageTimeout=1\n" % s.c.dir)
    env = {"SLURM_CONF": str(impatient)}
    s.move("--hand-back", "all", env=env).ok()
    s.move("--return", env=env).refused("--without-muster")
    back = s.move("--return", "--without-muster", env=env).ok()
    reports(back, {REQUEUED: "probably run", LICENSED: "no sign of a run", LICENSED + 3: "probably run, see %s/slurm-" % WORK})
    check("Table of %s: returned" % USER in back.out, "the table did not return")
    check("changes in Muster are lost" in back.out, "the report is silent about the accounts")
    reports(s.move("--return", "--without-muster", env=env).ok(), {})
    s.slurm.expect("squeue -h -n job,plain -o %r; squeue -h -n echo,squeue -o %j", *["JobHeldUser"] * 3, "echo", "squeue")
    s.slurm.expect("scrontab -u %s -l" % USER, *(TABLE % "squeue").split())
    s.slurm.do("scrontab -r; scontrol release %d" % LICENSED, USER)
    s.slurm.expect("sacct -nXP -j %d -o State" % LICENSED, "COMPLETED")
    s.c.start("c1")


def odd_queue(t, slurm):
    s = Site(t, slurm)
    for step in (check_rights, fill_slurm, check_refusals, check_races, check_switch, check_runs, check_return_refusals,
                 check_return, check_odd_holds, check_licenses_and_paths, check_tables, check_return_without_muster):
        step(s)


@test(sizes="ci full", seconds=360, prolog=False)
def test_move_recorded(t):
    with slurm_beside.recorded() as slurm:
        odd_queue(t, slurm)


def plan_with(s, old, new):
    """Replays the first recorded import whose answers have OLD, with NEW in its place."""
    first = '["scontrol show config"'
    imports = (slurm_beside.DATA / "calls").read_text().split(first)
    lines = (first + next(calls for calls in imports if old in calls).replace(old, new)).splitlines()
    (slurm_beside.DIR / "bin/recorded").write_text("".join(line + "\n" for line in lines))
    (slurm_beside.DIR / "bin/calls").write_text("")
    return s.move("--queue", "--plan")


@test(sizes="ci full", prolog=False)
def test_move_changed_answers(t):
    s = Site(t, slurm_beside.Recorded())
    for option in ("-w /etc/hosts", "--nodefile=hosts"):
        out = plan_with(s, "--chdir=/tmp\\n0 3 29 2 * echo hi\\n5 3 29 2 * squeue", option + "\\n0 3 29 2 * squeue").refused().out
        check("cannot move: it names a file of nodes" in out, "root may read a file that a user's table names: %s", out)
    out = plan_with(s, "/usr/bin/srun echo ok", "${RUN:-/usr/bin/srun} echo ok").refused().out
    check("calls Slurm's /usr/bin/srun by path" in out, "a path in a variable's default is not found: %s", out)
    for command, named in (("$DIR/srun", "$DIR/srun"), ("${DIR}/srun", "${DIR}/srun"), ("$(dirname $0)/srun", "/srun")):
        out = plan_with(s, "/usr/bin/srun echo ok", command + " echo ok").out
        check("calls Slurm's %s by path" % named in out, "the computed path %s is not found: %s", command, out)


@test(prolog=False)
def test_move_without_a_database(t):
    """Such a Slurm has no remote licenses, and its sacctmgr fails. This one has no nodes and no jobs either."""
    slurm = slurm_beside.Recorded()
    config = "\nAccountingStorageType   = (null)\nClusterName = site\nMaxJobId = 99999\nNEXT_JOB_ID = 1\n"
    scripts = {"sacctmgr": "exit 1", "scontrol": '[ "$1" != --version ] || echo slurm 24.11.5; [ "$2" != config ] || echo "%s"' % config}
    for name in slurm_beside.COMMANDS:
        program = slurm_beside.DIR / "bin" / name
        program.unlink()
        program.write_text("#!/bin/sh\n%s\n" % scripts.get(name, ""))
        program.chmod(0o755)
    out = Site(t, slurm).switch("--plan").ok().out
    check("Job IDs" in out and "License" not in out, "the report: %s", out)


@test(sizes="full", seconds=600, prolog=False)
def test_move_real_queue(t):
    with slurm_beside.real() as slurm:
        odd_queue(t, slurm)
    if os.environ.get("MUSTER_RECORD"):
        shutil.copy(slurm_beside.DIR / "bin/calls", slurm_beside.DATA)


@test(sizes="full", seconds=600, prolog=False)
def test_move_real_remainder(t):
    """A job without a PATH finds Muster's srun, and an array returns without the tasks and the begin time that it lost here."""
    with slurm_beside.real() as slurm:
        s = Site(t, slurm)
        s.take_nodes("n[1-3]")
        s.submit("sbatch -H -b 2090-01-01 -a 1-9 job; sbatch --export=NIL --wrap 'srun /bin/echo step'", 2)
        s.switch().ok()
        s.c.wait_ended(2)
        equal((WORK / "slurm-2.out").read_text(), "step\n", "the step's output")
        s.c.run("scontrol", "update", "JobId=1", "StartTime=now", user=USER).ok()
        s.c.run("scancel", "1_2", "1_[5,7,9]", user=USER).ok()
        slurm.restart()
        slurm.before("uhold 1", "false")
        s.give_back().refused("repeat")
        reports(s.give_back().ok(), {1: "returned"})
        slurm.do("scontrol update NodeName=n[1-3] State=resume; scontrol release 1_[1,3,4,6,8]")
        slurm.expect("squeue -h -j 1")
        equal(sorted((n.job, n.by) for n in notes("start")), [("1_%d" % i, "slurm") for i in (1, 3, 4, 6, 8)], "the runs")


def mixed_jobs():
    """Jobs 4 to 50 as {ID: (command, the jobs that must end first)}. 1 to 3 fill Slurm's nodes, and 40 is held until the return."""
    jobs = {4: ("DO='sleep 1' sbatch -a 1-6%2 job", []), 5: ("sbatch -a 1-6 job", []), 6: ("sbatch -d afterok:5 job", [5]),
            7: ("CODE=1 sbatch job", []), 8: ("sbatch -d afternotok:7 job", [7]), 9: ("sbatch -d afterok:2 job", [2, 10]),
            11: ("sbatch -d afterok:3 job", [3]), 12: ("sbatch -N3 job", []), 13: ("sbatch -b now+40 job", []),
            14: ("sbatch -d 'afterok:7?afterok:12' job", [12]), 15: ("sbatch -J one -N2 job", []),
            16: ("sbatch -J one -d singleton job", [15]), 17: ("sbatch -J one -d singleton job", [16]),
            18: ("sbatch --export=NIL job", []),
            19: ("sbatch -d afterok:4_3 job", []), 20: ("sbatch <job", []), 21: ("sbatch -H job a b", []), 40: ("sbatch -H job", []),
            41: ("sbatch -d afterok:40:6 job", [40, 6]), 42: ("sbatch -d afterany:41 -a 1-3 job", [41])}
    shapes = ("--gpus=2", "-n2 --gpus-per-task=1", "-N2 --ntasks-per-node=2", "--exclusive --mem=0", "-c2 --mem-per-cpu=50", "-L tool -n6",
              "-x n3", "--gpus-per-node=1 --cpus-per-gpu=2 --mem-per-gpu=90", "-N1-2 -x n1 --no-requeue", "-O -n9 -N1")
    for job in range(4, 51):
        after = [job - 1] if job > 42 or job in (25, 30, 35) else []
        jobs.setdefault(job, ("sbatch %s %s job" % (shapes[job % len(shapes)], "-d afterok:%d" % after[0] if after else ""), after))
    return dict(sorted(jobs.items()))


def check_history(jobs, later):
    tasks = {4: 6, 5: 6, 42: 3}
    runs = {job: ["%d_%d" % (job, i + 1) for i in range(tasks[job])] if job in tasks else [str(job)] for job in [*range(1, 51), *later]}
    expected = sorted(sum(runs.values(), []))
    equal((sorted(n.job for n in notes("start")), sorted(n.job for n in notes("end"))), (expected, expected), "runs")
    equal(len({n.raw for n in notes("start")}), len(expected), "different job IDs")
    equal({path.name: path.read_text() for path in WORK.glob("*.out")}, {"slurm-%s.out" % run: run + "\n" for run in expected}, "output")
    at = {(n.what, n.job): i for i, n in enumerate(notes())}
    pairs = [(a, b) for job, (_, after) in jobs.items() for parent in after for a in runs[parent] for b in runs[job]]
    equal([(a, b) for a, b in [*pairs, *zip(runs[4], runs[5]), ("4_3", "19")] if at["end", a] > at["start", b]], [], "broken dependencies")
    running = {}
    for n in notes():
        if running.pop(n.job, None):
            continue
        running[n.job] = n
        equal([o for o in running.values() if o.by != n.by and nodes_of(o) & nodes_of(n)], [], "beside %s" % (n,))
        check(sum(job.startswith("4_") for job in running) <= 2, "more than two tasks of job 4 ran at once")


def check_reservations(s):
    kinds = {"daily": "StartTime=now Nodes=n1 Flags=daily,ignore_jobs", "tool": "StartTime=now Licenses=tool:1 Flags=any_nodes",
             "cores": "StartTime=now+2hours Nodes=n2 CoreCnt=2", "all": "StartTime=now+4hours Nodes=ALL Flags=maint",
             "float": "StartTime=now+6hours Nodes=n3 Flags=time_float", "gpu": "StartTime=now+8hours Nodes=n3 TRES=gres/gpu=2"}
    for name, words in kinds.items():
        s.slurm.do("scontrol create reservation=%s Users=root Duration=60 %s" % (name, words))
    equal([s.move("--sync").ok().out.count(": created") for _ in range(2)], [len(kinds), 0], "reservations created by two imports")
    for name in kinds:
        keys = ("Nodes=", "Licenses=", "Duration=" if name == "float" else "EndTime=", "NodeCnt=" if name == "gpu" else "CoreCnt=")
        if name == "all":  # In Muster, it has the spare nodes too.
            keys = ("EndTime=",)
            check("Nodes=n[1-6]" in s.words("scontrol", "show", "reservation", name), "a reservation of all nodes lacks some")
        shown = s.words("scontrol", "show", "reservation", name), s.slurm.do("scontrol show reservation " + name).split()
        equal(*([word for word in words if word.startswith(keys)] for words in shown), "reservation " + name)
        s.slurm.do("scontrol delete reservation=" + name)
        s.words("scontrol", "delete", "reservation=" + name)


@test(sizes="full", seconds=900, prolog=False)
def test_move_real_nodes(t):
    """The manual's procedure with 50 mixed jobs, and back."""
    with slurm_beside.real() as slurm:
        s, jobs = Site(t, slurm), mixed_jobs()
        s.submit("for n in n1 n2 n3; do GATE=$n sbatch --exclusive -w $n job; done", 3)
        wait_for("start", 1, 2, 3)
        wait_until("agents that see Slurm's jobs", 30, lambda: s.words("sinfo", "-hN", "-o", "%E").count("Slurm") == 3)
        s.submit("\n".join(line for line, _ in jobs.values()), 50)
        # aftercorr comes last, because Slurm then gives the tasks IDs of their own.
        slurm.do("scontrol update JobId=9 Dependency=afterok:2,afterany:10; scontrol update JobId=5 Dependency=aftercorr:4")
        slurm.expect("squeue -h -j 5 -o %K", *"123456")
        check_reservations(s)
        s.take_nodes("n[1-3]")
        for node in NODES:
            (WORK / node).touch()
        slurm.expect("sacct -nXP -j 1,2,3 -o State", *["COMPLETED"] * 3)
        # One import is killed while it holds the jobs, the next just after its shutdown of Slurm, and the third before it stops slurmdbd.
        kill = "kill -9 $(cut -d' ' -f4 /proc/$PPID/stat)"
        for call, script in (("JobId=22 .*moving", kill), ("scontrol ping", "while scontrol ping; do sleep 0.2; done; " + kill)):
            slurm.before(call, script)
            equal((s.switch("--accept-ambiguous").code, s.words("squeue", "-h")), (-9, []), "the end of the import, and Muster's jobs")
        slurm.before("show cluster", kill)
        equal((s.move().code, s.words("squeue", "-h")), (-9, []), "the end of the import, and Muster's jobs")
        reports(s.move().ok(), dict.fromkeys(jobs, "moved ("))
        own = s.c.sbatch("job", user=USER, cwd=WORK)
        wait_until("all but the held jobs", 180, lambda: len(s.words("squeue", "-h", "-o", "%F")) == 12, 1)
        s.c.run("scontrol", "update", "NodeName=n[1-3]", "State=DRAIN", "Reason=slurm").ok()
        slurm.restart()
        reports(s.give_back().ok(), dict.fromkeys((21, *range(40, 51)), "returned"))
        slurm.do("scontrol release 21,40", USER)
        slurm.do("scontrol update NodeName=n[1-3] State=RESUME")
        slurm.expect("squeue -h -o %i:%r")
        first = re.search(r"Muster's next is (\d+)", s.give_back().ok().out)[1]
        slurm.configure("MaxJobId=99999", "FirstJobId=" + first)
        last = int(slurm.do("sbatch --parsable job", USER))
        check(last > own, "Slurm continues with the ID %d", last)
        wait_for("end", last)
        check_history(jobs, (own, last))
        export = slurm.do(s.c.run("muster", "import", "slurm", "--export-command").ok().out)
        s.c.run("muster", "import", "slurm", "--jobs", "-", stdin=export).ok()
        equal(s.words("sacct", "-nXPD", "-j", "1,12,13", "-o", "State"), ["COMPLETED"] * 3, "records after importing Slurm's history")
        t.say("runs: %s", dict(collections.Counter(n.by for n in notes("start"))))


STEP_DAEMON = """import socket, sys
open("/proc/self/comm", "w").write("slurmstepd")
listener = socket.create_server(sys.argv[1], family=socket.AF_UNIX)
print(flush=True)
sys.stdin.read()
"""


@test(sizes="ci full", prolog=False)
def test_move_busy_node(t):
    """A stand-in for slurmstepd keeps jobs off n1. That of an ordinary user, for n2, does not."""
    c = t.cluster(controllers=1, nodes=2)
    daemons = [subprocess.Popen(["slurmstepd: [%d.batch]" % n, "-c", STEP_DAEMON, "%s/n%d_%d.4294967291" % (c.home, n, n)], user=user,
                                executable="/usr/bin/python3", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
               for n, user in ((1, "root"), (2, USER))]
    equal([daemon.stdout.readline() for daemon in daemons], [b"\n"] * 2, "the stand-ins' start")
    wait_until("the reason", 30, lambda: "A Slurm job runs here" in c.run("sinfo", "-h", "-n", "n1", "-o", "%E").ok().out)
    c.run("scontrol", "update", "NodeName=n1", "State=RESUME").refused()
    job = c.sbatch("-w", "n1", "--wrap", "echo ran")
    c.run("srun", "-w", "n2", "true").ok()
    equal(c.states(job)[job][0], "PENDING", "the job for n1")
    for daemon in daemons:
        daemon.communicate()
    c.wait_ended(job)
    equal(c.read("slurm-%d.out" % job), "ran\n", "its output")


@test(prolog=False)
def test_move_controller_host(t):
    """What an earlier installation leaves on a controller's host: a slurmdbd, and the files of another SlurmUser."""
    c = t.cluster(controllers=1, nodes=1)

    def with_slurmdbd(setup, *words):
        script = "mkdir -p up/slurm up/systemd/system; U=up/systemd/system/slurmdbd.service; rm -f $U; touch $U; %s; " \
                 'mount -t overlay -o lowerdir=$PWD/up:/etc none /etc; exec muster doctor "$@"' % setup
        return c.run("unshare", "--mount", "sh", "-ec", script, "-", *words).out

    port = c.c["controllers"]["c1"]["peer"]
    check("uses port 6819" in with_slurmdbd("unset SLURM_CONF", "--install"), "no warning without a configuration")
    equal(with_slurmdbd("true", "--install", "--name=c1"), "", "the warning with other ports")
    check("uses port %d" % port in with_slurmdbd("echo 'dbdport = %d # DbdPort=1' >up/slurm/slurmdbd.conf" % port, "--name=c1"),
          "no warning")
    equal(with_slurmdbd("ln -sf /dev/null $U", "--install", "--name=c1"), "", "the warning for a masked unit")

    c.stop("c1")
    state, conf = os.path.join(c.dir, "state", "c1"), os.path.join(c.dir, "muster.conf")
    shutil.chown(state, USER)
    c.run("muster", "doctor", "--name=c1").refused(state + " belongs to uid")
    shutil.chown(state, "root")
    os.chmod(os.path.dirname(state), 0o755)
    subprocess.run(["sed", "-i", "-e", "$aSlurmUser=" + USER, "-e", "/^SlurmUser=/d", conf], check=True)
    c.run("muster", "doctor", "--name=c1").refused("chown -R %s %s" % (USER, state))
    subprocess.run(["chown", "-R", USER, state], check=True)
    equal(os.stat(os.path.join(c.c["run"], "musterd.c1.folding")).st_uid, 0, "the owner of the file that was left")
    c.start("c1")
    equal(c.run("srun", "echo", "ran").ok().out, "ran\n", "a job under the new SlurmUser")
