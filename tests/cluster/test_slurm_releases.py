"""The import beside other releases of Slurm than 24.11: stand-ins for all that it accepts, and Debian 12's real 22.05."""
import contextlib
import json
import os
import pathlib

import slurm_beside
from harness import TOP, USER, check, equal, test, wait_until
from slurm_beside import DIR, WORK
from test_migration import ACCOUNTS, LOOK, in_look, look
from test_move import Site, reports

RELEASES = ("22.05", "23.02", "23.11", "24.05", "24.11", "25.05", "25.11", "26.05")
# Each job as the newest squeue shows it, with its options of sbatch; and what Muster's scontrol must show of it.
JOBS = (({}, "OverSubscribe=OK ExcNodeList=(null)"),
        ({"options": "--exclusive", "Exclusive": "NODE"}, "OverSubscribe=NO"),
        ({"options": "--exclusive=user", "Exclusive": "USER"}, "OverSubscribe=USER"),
        ({"options": "-x n1", "ExcNodes": "n1"}, "ExcNodeList=n1"),
        ({"options": "-x n1", "ExcNodes": "n[2-3]"}, "ExcNodeList=n[2-3]"))  # changed with scontrol update
# Arrays, and the files that their tasks must write.
ARRAYS = (({"options": "-a 1-2"}, "slurm-{0}_1.out slurm-{0}_2.out"),
          ({"options": "-a 1-2 -o a%A_%a.out", "STDOUT": "/tmp/move/a%A_%a.out"}, "a{0}_1.out a{0}_2.out"))


class StandIn(slurm_beside.Recorded):
    def __init__(self):
        super().__init__()
        for name in slurm_beside.COMMANDS:
            (DIR / "bin" / name).unlink()
            (DIR / "bin" / name).symlink_to(pathlib.Path(TOP, "tests/cluster/slurm_release_command"))

    def become(self, release, jobs, **settings):
        (DIR / "bin/site.json").write_text(json.dumps({"version": release + ".3", "jobs": jobs, **settings}))

    def held(self):
        return [number for number, job in json.loads((DIR / "bin/site.json").read_text())["jobs"].items() if "admin_comment" in job]


def move_from(t, releases):
    s = Site(t, StandIn(), spare=False)
    files = []
    s.move("--hand-over", "all").ok()
    for index, release in enumerate(releases):
        jobs = dict(enumerate(JOBS, 20 * index + 1))
        arrays = dict(enumerate(ARRAYS, 20 * index + 11))
        s.slurm.become(release, {**{number: {**job, "PriorityLong": "0", "Reason": "JobHeldUser"} for number, (job, _) in jobs.items()},
                                 **{number: {**job, "ArrayTaskID": "1-2"} for number, (job, _) in arrays.items()}})
        result = s.move().ok()
        reports(result, dict.fromkeys([*jobs, *arrays], "moved ("))
        check("Add license solver%s@flex" % release.replace(".", "") in result.out, "the report for %s: %s", release, result.out)
        for number, (job, shown) in jobs.items():
            equal(set(shown.split()) - set(s.words("scontrol", "show", "job", number)), set(), "missing from %s of %s" % (job, release))
        files += [name for number, (_, names) in arrays.items() for name in names.format(number).split()]
    wait_until("the tasks", 90, lambda: not any("_" in job for job in s.words("squeue", "-h", "-o", "%i")))
    equal({path.name: path.read_text() for path in WORK.glob("*.out")}, dict.fromkeys(files, "ran\n"), "the tasks' files")


@test(sizes="ci", prolog=False)
def test_move_from_two_releases(t):
    move_from(t, ("23.11", "26.05"))


@test(sizes="full", seconds=300, prolog=False)
def test_move_from_each_release(t):
    move_from(t, RELEASES)


@test(sizes="ci full", prolog=False, build="plain")
def test_look_at_each_end_of_the_releases(t):
    s = Site(t, StandIn(), spare=False)
    running = {"State": "RUNNING", "NodeList": "n1", "StartTime": "1700000000", "TimeLimit": "UNLIMITED"}
    held = {"PriorityLong": "0", "Reason": "JobHeldUser"}
    jobs = {1: running, 2: running, 3: {**held, "ExcNodes": "n2", "tres-per-task": "gres/gpu=2"}, 4: {**held, "Exclusive": "NODE"}}
    with contextlib.ExitStack() as stack:
        for release in (RELEASES[0], RELEASES[-1]):
            s.slurm.become(release, jobs)
            s.move("--look", LOOK, user=USER).ok()
            if release == RELEASES[0]:
                stack.callback(in_look, s, "muster fork stop %s/sandbox" % LOOK)
            equal(in_look(s, "squeue -h -S i -o %i/%t/%h/%x").out.split(), ["1/R/OK/", "2/R/OK/", "3/PD/OK/n2", "4/PD/NO/"], release)
            check("gres/gpu=2" in in_look(s, "scontrol show job 3").out, "a job of %s has lost its GPUs", release)


@test(sizes="ci full", prolog=False)
def test_import_refuses_unknown_slurm(t):
    s = Site(t, StandIn(), spare=False)
    modes = (["--look", WORK / "look"], ["--pilot", "--into", WORK / "pilot"], ["--sync"], ["--queue"])

    def check_unchanged():
        equal((s.slurm.held(), s.words("sacctmgr", "-nP", "show", "resource"), s.words("squeue", "-h"), sorted(os.listdir(WORK))),
              ([], [], [], ["job", "runs"]), "what a refused import has changed")

    for release, settings, words in (("21.08", {}, "upgrade Slurm"), ("26.11", {}, "later release of Muster"),
                                     ("26.05", {"controller": "26.11.0"}, "slurmctld is of Slurm 26.11.0"), ("none", {}, "no version")):
        s.slurm.become(release, {1: {}}, **settings)
        for mode in modes:
            s.move(*mode).refused(words)
    s.move("--hand-over", "all").ok()
    s.slurm.become("24.11", {1: {}}, lacks="Prefer")
    s.move().refused("squeue", "Invalid job format specification: Prefer")
    check_unchanged()

    s.slurm.become("22.05", {}, messages={"sacct -a": "error: Problem talking to the database"})
    s.move("--look", LOOK).refused("Problem talking")

    s.slurm.become("26.11", {}, storage="(null)")
    check("Slurm 26.11.3" in s.move("--return", "--plan").ok().err, "a return to an unknown release gives no warning")
    s.slurm.become("26.05", {1: {"Exclusive": "RACK"}, 2: {}}, messages={"sacct --jobs 2": "error: no connection"},
                   reservations="ReservationName=r StartTime=3786912000 EndTime=3786915600 Nodes=n1 Users=root QOS=high\n")
    result = s.move().refused("need your attention")
    reports(result, {1: "RACK", 2: "no connection"})
    check("Reservation r: not created" in result.out, "a reservation has lost its limit: %s", result.out)

    # What every command says is about slurm.conf, and what a successful change says does not undo it.
    s.slurm.become("24.11", {1: {}}, messages={"": "error: Ignoring obsolete option", "update.*moving": "take care"})
    result = s.move().ok()
    reports(result, {1: "moved ("})
    equal((result.err.count("Ignoring obsolete option"), result.err.count("take care")), (1, 1), "the warnings")


@test(sizes="full", seconds=300, prolog=False, build="plain", host="network")
def test_move_real_oldest_look(t):
    with slurm_beside.real_oldest() as slurm:
        look(t, slurm)


def pilot(t, slurm):
    s = Site(t, slurm, spare=False)
    slurm.do("; ".join("sacctmgr -i " + words for words in ACCOUNTS))
    slurm.do("sacctmgr -i add resource type=license name=ansys server=flex count=10 cluster=site percentallowed=50")
    s.submit("sbatch -W -n2 --gres=gpu:1 job", 1)
    slurm.expect("sacct -anXP -S now-1days -E now -o State", "COMPLETED")
    s.move("--pilot", "--account", "lab", "--into", WORK / "pilot").ok()
    s.c.run("musterd", "-t", "-f", WORK / "pilot/muster.conf").ok()
    slurm.do("scontrol update NodeName=n[1-2] State=drain Reason=muster; scontrol update NodeName=n3 State=drain Reason='bad fan'")
    for _ in range(2):
        s.move("--sync").ok()
    for command in ("sacctmgr -nP show assoc account=lab,sub format=Account,User,ParentName,QOS,GrpTRES",
                    "sacctmgr -nP show qos high format=Name,Priority,MaxJobsPU",
                    "sacctmgr -nP show resource withclusters format=Name,Server,Count,Allowed",
                    "TZ=UTC sacct -nXP -j 1 -o User,Account,State,Start,End,NodeList,AllocCPUS"):
        slurm.expect(command, *s.words("sh", "-c", command))
    equal(s.words("sinfo", "-hR", "-o", "%N:%E"), ["n3:bad", "fan"], "the drains")
    s.c.run("srun", "-N2", "-A", "sub", "true", user=USER, cwd=WORK).ok()

    slurm.do("scontrol update PartitionName=debug State=down")
    s.submit("sbatch -x n1 job; sbatch -a 1-2 job; sbatch -a 1-2 -o o%A_%a job; DO='echo $SLURM_CPUS_ON_NODE' sbatch job; "
             "DO='echo $SLURM_CPUS_ON_NODE' sbatch --exclusive job; DO='echo $CUDA_VISIBLE_DEVICES' sbatch --gres=gpu:2 job", 7)
    reports(s.switch().ok(), dict.fromkeys(range(2, 8), "moved ("))
    wait_until("the moved jobs", 90, lambda: not s.words("squeue", "-h"))
    equal(s.words("sacct", "-nXP", "-j", 2, "-o", "NodeList"), ["n2"], "the node of the job that excludes n1")
    expected = {"slurm-3_1.out": "3_1", "slurm-3_2.out": "3_2", "o4_1": "4_1", "o4_2": "4_2", "slurm-5.out": "5 1", "slurm-6.out": "6 4",
                "slurm-7.out": "7 0,1"}
    equal({name: " ".join((WORK / name).read_text().split()) for name in expected}, expected, "the output")
    slurm.restart()


@test(sizes="full", seconds=300, prolog=False, host="network")
def test_move_real_oldest_pilot(t):
    with slurm_beside.real_oldest() as slurm:
        pilot(t, slurm)


@test(sizes="full", seconds=300, prolog=False)
def test_move_real_pilot(t):
    with slurm_beside.real() as slurm:
        pilot(t, slurm)
