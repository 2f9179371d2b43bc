"""Moving a queue from Slurm and back. tests/compat/README.md says how to run these against real Slurm, and record it."""
import collections
import json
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
        16: "job 2 (it has started", 17: "link it to job 18", 18: "command line was quoted", 19: "interactive"}
TOO_EARLY = {20: "stays in Slurm"}  # Its reservation is on a drained node.
MOVED = (3, 6, 7, 8, 9, 10, 11, 20)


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


def check_first_import(s):
    reports(s.move("--queue", "--plan").ok(), {**LEFT, **dict.fromkeys(MOVED, "would move"), 3: "at most 2 of its tasks"})
    equal(([call for call in s.slurm.calls() if "update" in call], s.words("squeue", "-h"), s.words("sinfo", "-hT")[:1] == ["course"]),
          ([], [], False), "what --plan changed")
    (WORK / "tasks").touch()
    s.slurm.expect("sacct -nXP -j 3 -o State", "COMPLETED", "COMPLETED", "PENDING")
    reports(s.move().ok(), {**LEFT, **dict.fromkeys(MOVED, "moved ("), **TOO_EARLY})
    equal(s.words("sinfo", "-hN", "-n", "n[1-3]", "-o", "%N:%E"), "n1:In use by Slurm n2:bad fan n3:new".split(), "drains")
    for what, parts in (("reservation course", "StartTime=2090-01-01T00:00:00 Duration=01:00:00 Nodes=n2 Users=" + USER),
                        ("job 3", "ArrayTaskThrottle=2"), ("job 7", "JobName=renamed TimeLimit=00:03:00 MinMemoryNode=300M Licenses=tool"),
                        ("job 8", "Reason=JobHeldUser MailUser=x@example.org MailType=END"), ("job 9", "Reason=JobHeldAdmin Nice=-5"),
                        ("job 10", "EligibleTime=2090-01-01T00:00:00 Dependency=afterok:6(unfulfilled),afterany:8(unfulfilled)"),
                        ("job 12", "HetJobId=11 NumTasks=2")):
        equal(set(parts.split()) - set(s.words("scontrol", "show", *what.split())), set(), "missing from " + what)
    s.slurm.expect("squeue -h -j 6 -o %V", *s.words("squeue", "-h", "-j", 6, "-o", "%V"))
    s.c.run("scontrol", "release", 9, user=USER).refused()
    s.c.run("sbatch", "-d", "afterany:2", "--wrap", "true").refused("dependency")
    s.slurm.do("scontrol release 8 || true", USER)
    s.slurm.do("scontrol release 7; scancel 1 15 17 18 19")
    reports(s.move("--queue", "--accept-ambiguous").ok(), {7: "is held again", 13: "moved (", 14: "moved (", 16: LEFT[16], **TOO_EARLY})


def check_races(s):
    """21 is cancelled and 22 starts just before the hold. The import then fails after the submission of 23."""
    s.submit("sbatch job; DO='echo $SLURM_RESTART_COUNT' GATE=again sbatch job; sbatch -H job", 23)
    s.slurm.before("JobId=21 ", "scancel 21")
    s.slurm.before("JobId=22 ", "scontrol update PartitionName=debug State=up; until squeue -h -j 22 -t R | grep .; do sleep 0.2; done")
    s.slurm.before("JobId=23 .*moved", "false")
    s.move().refused("stopped at job 23", "repeat")
    reports(s.move().ok(), {16: LEFT[16], 22: "has started", **TOO_EARLY})
    s.slurm.expect("squeue -h -j 22,23 -O Reason,admin_comment:30", "None", "JobHeldAdmin", "muster:moved:user;")
    equal({job: row[0] for job, row in s.c.states(21, 22, 23).items()}, {23: "PENDING"}, "jobs in Muster")


def check_runs(s):
    s.c.run("scontrol", "update", "NodeName=n[2-3]", "State=RESUME").ok()
    s.slurm.do("scontrol update NodeName=n[2-3] State=drain Reason=muster")
    wait_until("the end of the moved jobs", 60, lambda: sorted(map(int, s.words("squeue", "-h", "-o", "%F"))) == [8, 9, 10, 23])
    reports(s.move("--queue", "--user", "root").ok(), {})
    s.slurm.expect("sacct -nXP -j 7 -o AdminComment | grep -c 'COMPLETED in Muster on n[23]' || true", "1")
    reports(s.move("--queue", "--user", USER, "--partition", "x,DEBUG").ok(), {16: LEFT[16], 20: "moved ("})
    for name, text in (("out 6", "6\nhello é '\"\\ =|\nx=1 0027 65534 a -n2|\nJobId=9\nstep\nstep\n"), ("slurm-7.out", "a  b -t 1\n0,1\n"),
                       ("slurm-3_5.out", "3_5\n4 1\n"), ("slurm-11.out", "11\n"), ("slurm-13.out", "13\n3\n"),
                       ("slurm-14.out", "14\na\nb\n")):
        equal(((WORK / name).read_text(), (WORK / name).owner()), (text, USER), name)
    equal(sorted(note.job for note in notes("start") if note.by == "muster"), ["11", "13", "14", "3_5", "3_7", "6"], "runs in Muster")


def check_return(s):
    own = s.c.sbatch("-d", "afterok:23", "--idle-output=9", "--wrap", "true")
    back, left = (8, 9, 10, 20), {23: "link it to job %d" % own, own: "which Slurm lacks"}
    reports(s.move("--return", "--plan").ok(), {**dict.fromkeys(back, "would return"), **left})
    s.slurm.before("uhold 8", "false")
    s.move("--return").refused("repeat")
    s.move().refused("complete it with --return")
    reports(s.move("--return").ok(), {**dict.fromkeys(back, "returned"), **left})
    equal(sorted(map(int, s.words("squeue", "-h", "-o", "%i"))), [23, own], "jobs left in Muster")
    s.slurm.expect("squeue -h -o %i", "2", "8", "9_[1-40:3]", "10", "16", "20", "22", "23")
    s.slurm.expect("squeue -h -j 8,9 -O Reason,admin_comment; squeue -h -j 10 -O EligibleTime,Dependency:40",
                   "JobHeldUser", "JobHeldAdmin", "ask", "first", "2090-01-01T00:00:00", "afterany:8(unfulfilled)")
    for job in (6, own):
        check("submitted" in s.c.run("muster", "events", "--job", job).ok().out, "muster events lacks the submission of job %d", job)


def check_requeued(s):
    s.slurm.do("scancel 8 9 10 16 20; scontrol requeuehold 22")
    s.slurm.expect("squeue -h -j 22 -o %T; sacct -nXP -j 22 -o State", "PENDING", "PENDING")
    reports(s.move().ok(), {22: "release it first"})
    s.slurm.do("scontrol release 22; scontrol uhold 22")
    s.slurm.do("scontrol update JobId=22 StartTime=now; setpriv --reuid %s --regid users --clear-groups sbatch -H job" % USER)
    s.submit("true", 24)
    reports(s.move().ok(), {22: "held)", 24: "not a member of the job's group"})
    (WORK / "again").touch()
    s.c.run("scontrol", "release", 22, user=USER).ok()
    s.c.wait_ended(22)
    equal((WORK / "slurm-22.out").read_text().split()[-2:], ["22", "1"], "the second run's ID and restart count")


TABLE = "# nightly\n#SCRON -t 5 --chdir=/tmp\n0 3 29 2 * echo hi\n5 3 29 2 * %s --version\n"
RESOURCES = "sacctmgr -i add cluster other; " + "; ".join("sacctmgr -i add resource type=license " + words for words in (
    "name=ansys server=flex servertype=flexlm count=10 cluster=site allowed=50 description='big|solver'",
    "name=abs server=rlm count=20 flags=absolute cluster=site allowed=7", "name=theirs count=5 cluster=other allowed=100"))


def check_licenses_and_paths(s):
    s.slurm.do("scontrol update PartitionName=debug State=down; " + RESOURCES + "; scancel 24")
    s.slurm.expect("scontrol show lic | grep -o '[a-z]*@[a-z]*'", "abs@rlm", "ansys@flex")
    s.submit("sbatch -H -L ansys@flex:2 job; sbatch -H --wrap '/usr/bin/srun echo ok'; "
             "RUN=/opt/slurm/bin/srun sbatch -H --wrap '$RUN true'; "
             "printf '#!/bin/sh\\n# was: /usr/bin/srun\\nsrun true >/tmp/logs/srun\\n' >plain; sbatch -H plain", 28)
    check("License abs@rlm: would be created" in s.move("--queue", "--plan").ok().out, "the plan lacks a license")
    equal(s.words("sacctmgr", "-nP", "show", "resource"), [], "the resources after --plan")
    reports(s.move().ok(), {25: "moved (", 26: "calls Slurm's /usr/bin/srun by path", 27: "uses RUN", 28: "moved ("})
    equal(sorted(s.words("sacctmgr", "-nP", "show", "resource", "withclusters",
                         "format=Name,Server,ServerType,Count,Flags,Allowed,Description")),
          ["abs|rlm||20|Absolute|7|abs", "ansys|flex|flexlm|10||50|big|solver"], "the resources")
    s.c.run("scancel", 25, 28).ok()
    s.slurm.do("scancel 26 27")


def check_tables(s):
    def install(program):
        s.slurm.do("printf '%s' | scrontab -" % (TABLE % program), USER)

    install("/usr/bin/squeue")
    out = s.move().refused("need your attention").out
    check("Table of %s: stays in Slurm: it calls Slurm's /usr/bin/squeue" % USER in out and "License" not in out, "the report: %s", out)
    install("squeue")
    check("ScronParameters=enable" in s.move("--queue", "--plan").refused().out, "the plan does not name the missing setting")
    with open(os.path.join(s.c.dir, "muster.conf"), "a") as conf:
        conf.write("ScronParameters=enable\n")
    s.c.run("scontrol", "reconfigure").ok()
    plan = s.move("--queue", "--plan").ok()
    check("Table of %s: would move" % USER in plan.out, "the plan: %s", plan.out)
    reports(plan, {})
    s.slurm.before("scrontab -u %s -$" % USER, "false")
    check("repeat the import at once" in s.move().refused().out, "an interrupted move of a table is not reported")
    reports(s.move().ok(), {})
    equal(s.c.run("scrontab", "-l", user=USER).ok().out, TABLE % "squeue", "the table in Muster")
    equal(sorted(s.words("squeue", "-h", "-n", "echo,squeue", "-o", "%j:%u")), ["echo:" + USER, "squeue:" + USER], "its jobs")
    s.slurm.expect("squeue -h -n echo,squeue; scrontab -u %s -l | grep -vc '^#MOVED TO MUSTER: \\|^$' || true" % USER, "0")
    check("Table of %s: returned" % USER in s.move("--return").ok().out, "the table did not return")
    s.c.run("scrontab", "-l", user=USER).refused("no crontab")
    s.slurm.expect("squeue -h -n echo,squeue -o %j", "echo", "squeue")
    s.slurm.do("scrontab -r", USER)


def odd_queue(t, slurm):
    s = Site(t, slurm)
    for step in (check_rights, fill_slurm, check_first_import, check_races, check_runs, check_return, check_requeued,
                 check_licenses_and_paths, check_tables):
        step(s)


@test(sizes="ci full", seconds=360, prolog=False)
def test_move_recorded(t):
    with slurm_beside.recorded() as slurm:
        odd_queue(t, slurm)


def plan_with(s, old, new, failing=None):
    """Replays the first recorded import whose answers have OLD, with NEW in its place. The command FAILING fails."""
    first = '["scontrol show config"'
    imports = (slurm_beside.DATA / "calls").read_text().split(first)
    lines = (first + next(calls for calls in imports if old in calls).replace(old, new)).splitlines()
    answers = [[call, 1 if call.split()[0] == failing else code, *rest] for call, code, *rest in map(json.loads, lines)]
    (slurm_beside.DIR / "bin/recorded").write_text("".join(json.dumps(answer) + "\n" for answer in answers))
    (slurm_beside.DIR / "bin/calls").write_text("")
    return s.move("--queue", "--plan")


@test(sizes="ci full", prolog=False)
def test_move_changed_answers(t):
    s = Site(t, slurm_beside.Recorded())
    for option in ("-w /etc/hosts", "--nodefile=hosts"):
        out = plan_with(s, "--chdir=/tmp\\n0 3 29 2 * echo hi\\n5 3 29 2 * squeue", option + "\\n0 3 29 2 * squeue").refused().out
        check("stays in Slurm: it names a file of nodes" in out, "root may read a file that a user's table names: %s", out)
    out = plan_with(s, "/usr/bin/srun echo ok", "${RUN:-/usr/bin/srun} echo ok", failing="sacctmgr").refused().out
    check("Licenses: not copied" in out, "the failure of sacctmgr is not reported: %s", out)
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
    out = Site(t, slurm).move("--queue", "--plan").ok().out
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
        slurm.do("scontrol update NodeName=n[1-3] State=drain Reason=muster")
        s.submit("sbatch -H -b 2090-01-01 -a 1-9 job; sbatch --export=NIL --wrap 'srun /bin/echo step'", 2)
        s.move().ok()
        s.c.wait_ended(2)
        equal((WORK / "slurm-2.out").read_text(), "step\n", "the step's output")
        s.c.run("scontrol", "update", "JobId=1", "StartTime=now", user=USER).ok()
        s.c.run("scancel", "1_2", "1_[5,7,9]", user=USER).ok()
        slurm.before("uhold 1", "false")
        s.move("--return").refused("repeat")
        reports(s.move("--return").ok(), {1: "returned"})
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
    equal([s.move().ok().out.count(": created") for _ in range(2)], [len(kinds), 0], "reservations created by two imports")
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
    """The manual's procedure with 50 mixed jobs: over one node at a time, and back."""
    with slurm_beside.real() as slurm:
        s, jobs = Site(t, slurm), mixed_jobs()
        s.submit("for n in n1 n2 n3; do GATE=$n sbatch --exclusive -w $n job; done", 3)
        wait_for("start", 1, 2, 3)
        wait_until("agents that see Slurm's jobs", 30, lambda: s.words("sinfo", "-hN", "-o", "%E").count("Slurm") == 3)
        s.submit("\n".join(line for line, _ in jobs.values()), 50)
        # aftercorr comes last, because Slurm then gives the tasks IDs of their own.
        slurm.do("scontrol update JobId=9 Dependency=afterok:2,afterany:10; scontrol update JobId=5 Dependency=aftercorr:4")
        slurm.expect("squeue -h -j 5 -o %K", *"123456")
        # The first import is killed between the hold of a job and its submission.
        slurm.before("JobId=22 .*moving", "kill -9 $(cut -d' ' -f4 /proc/$PPID/stat)")
        killed = s.move()
        slurm.expect("squeue -h -j 22 -o %r", "JobHeldAdmin")
        killed.out += s.move().ok().out
        reports(killed, {**dict.fromkeys(jobs, "moved ("), **dict.fromkeys((9, 10, 11, 21), "stays")})
        # A job that cannot move waits for one that has.
        late = int(slurm.do("sbatch --parsable -d afterok:12 -G2 --ntasks-per-gpu=2 job", USER))
        jobs[late] = ("", [12])
        check_reservations(s)
        slurm.stop("/usr/sbin/slurmctld -D")
        s.move().refused("Unable to contact slurm controller")
        slurm.launch("/usr/sbin/slurmctld -D", 6817)
        for node in NODES:
            slurm.do("scontrol update NodeName=%s State=DRAIN Reason=muster" % node)
            check("Node %s: moved" % node not in s.move().ok().out, "%s moved under a job of Slurm", node)
            (WORK / node).touch()
            wait_until("the move of " + node, 90, lambda: "Node %s: moved" % node in s.move().ok().out, 1)
            wait_until("a job on " + node, 60, lambda: any(n.by == "muster" and node in nodes_of(n) for n in notes()))
        own = s.c.sbatch("job", user=USER, cwd=WORK)
        wait_until("all but the held jobs", 120, lambda: s.move().ok() and len(s.words("squeue", "-h", "-o", "%F")) == 11, 1)
        reports(s.move("--return").ok(), dict.fromkeys(range(40, 51), "returned"))
        slurm.do("scontrol release 21,40", USER)
        for node in NODES:
            s.c.run("scontrol", "update", "NodeName=" + node, "State=DRAIN", "Reason=slurm").ok()
            equal(s.words("squeue", "-h", "-w", node), [], "jobs on " + node)
            slurm.do("scontrol update NodeName=%s State=RESUME" % node)
        slurm.expect("squeue -h -o %i:%r")
        first = re.search(r"Muster's next is (\d+)", s.move("--return").ok().out)[1]
        slurm.configure("MaxJobId=99999", "FirstJobId=" + first)
        last = int(slurm.do("sbatch --parsable job", USER))
        check(last > own, "Slurm continues with the ID %d", last)
        wait_for("end", last)
        check_history(jobs, (late, own, last))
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
