"""What the previous release documented is still there, with its type and place, or the changelog has its upgrade step.

Needs only the record, not the release's programs."""
import fnmatch
import pathlib
import re

import column_order
import interface
from driver.settings import read_table
from harness import TOP, Failed, check, equal, test, wait_until
from interface_scene import Scene

BREAKS = "tests/interface-breaks"
# The text, a pattern in it and its replacement, and the start of the report that must follow.
PLANTED = [
    ("main.c", r'\{"sprio", cli_sprio, NULL\},', "", "command sprio: is gone"),
    ("muster.c", r'\{"suspects",', '{"culprits",', "command muster suspects: is gone"),
    ("muster.man", r"promote\|", "", "command muster controller promote: is gone"),
    ("options", r"MU_OPTION\(array,.*", "", "flag sbatch --array: is gone"),
    ("options", r"(MU_OPTION\(account, )MU_SUBMITTERS", r"\1MU_SBATCH", "flag srun -A: is gone"),
    ("options", r'("comment", )MU_ARG_NEEDED', r"\1MU_ARG_NONE", "flag sbatch --comment: is no value"),
    ("option-parsers", r'\{"before", MUSTER_VALUE,', "", "parsed-flag --before=VALUE: is gone"),
    ("help musterd", r" +--follower.*", "", "flag musterd --follower: is gone"),
    ("help muster whatif", r"--svg FILE", "--svg", "flag muster whatif --svg: is no value"),
    ("help local-cluster", r"--netns", "--namespaces", "flag local-cluster --netns: is gone"),
    ("usage bsub", r"\[-gpu VALUE\]", "", "flag bsub -gpu: is gone"),
    ("columns.def", r'MU_COLUMN_ACCT\("NodeList".*', "", "field sacct nodelist: is gone"),
    ("job_fields.def", r'ACCT\("WorkDir"', 'ACCT("Dir"', "field sacct workdir: is gone"),
    ("job_fields.def", r"COLUMN\('j',", "COLUMN(0,", "field squeue %j: is gone"),
    ("confkeys.def", r"MU_CONF_KEY\(FastSchedule,.*", "", "key FastSchedule: is gone"),
    ("confkeys.def", r"(MU_CONF_KEY\(KillWait,.*)USED", r"\1KEPT", "key KillWait: is ignored"),
    ("confkeys.def", r" sched/builtin", "", "key SchedulerType value sched/builtin: is gone"),
    ("confkeys.def", r"MU_CONF_WORD\(SchedulerParameters, bf_window,.*", "", "key SchedulerParameters option bf_window: is gone"),
    ("line_keys.def", r"MU_NODE_KEY\(Procs,.*", "", "key NodeName option procs: is gone"),
    ("variables", r"SLURM_JOB_GPUS", "SLURM_GPUS_OF_JOB", "variable SLURM_JOB_GPUS: is gone"),
    ("options", r"\*ACCTG_FREQ", "", "variable SBATCH_ACCTG_FREQ: is gone"),
    ("metrics", r"muster_term\b", "muster_raft_term", "metric muster_term: is gone"),
    ("metrics", r"TYPE muster_jobs gauge", "TYPE muster_jobs counter", "metric muster_jobs: is counter"),
    ("metrics", r"muster_jobs\{state=", "muster_jobs{status=", "metric muster_jobs label state: is gone"),
    ("openapi", r'"/muster/v1/quotas"', '"/muster/v2/quotas"', "route GET /muster/v1/quotas: is gone"),
    ("openapi", r'"delete"', '"put"', "route DELETE /slurm/v0.0.41/job/{job_id}: is gone"),
    ("openapi", r'"user"', '"login"', "schema GET /muster/v1/whoami: $.user: is gone"),
    ("json GET /muster/v1/queue", r'"running": ?(\d+)', r'"running": "\1"', "json GET /muster/v1/queue: $.running: is string"),
    ("json muster why {waiting} --json=2", r'"obstacles"', '"causes"', "json muster why {waiting} --json=2: $.obstacles: is gone"),
]
# The same for the order of columns. None: the change is allowed.
PLANTED_COLUMNS = [
    ("sacct -P -o ALL", r"\|JobID\|", "|New|JobID|", "sacct -P -o ALL: column 35 is New"),
    ("sacct -P -o ALL", r"\n", "|New\n", None),
    ("squeue -l", r"(NAME)( +)(USER)", r"\3\2\1", "squeue -l: column 3 is USER"),
    ("sreport -P cluster Utilization", r"\|Reported", "", "sreport -P cluster Utilization: column 7 is gone"),
    ("sstat --helpformat", r"^", "New ", "sstat --helpformat: column 1 is New"),
    ("muster controller list", r"ROLE", "SITE ROLE", "muster controller list: column 3 is SITE"),
    ("suspects.c", r'"GPU", "RUNS"', '"RUNS", "GPU"', "suspects.c, table NODE: column 2 is RUNS"),
]


def read_breaks():
    """The patterns of the items that were removed or changed on purpose."""
    return [pattern for patterns, _ in read_table(BREAKS) for pattern in patterns.split(", ")]


def is_listed(item, patterns):
    return any(fnmatch.fnmatchcase(item, pattern) for pattern in patterns)


def check_columns(t, scene, breaks):
    promised = {name: [heading for position, heading in enumerate(headings, 1) if not is_listed("column %s: %d" % (name, position), breaks)]
                for name, headings in column_order.read_record().items()}
    texts = {**column_order.read_sources(TOP), **column_order.read_outputs(scene)}
    equal([name for name in column_order.TABLES + column_order.FIELD_LISTS if name not in texts], [], "commands without output")
    equal(column_order.broken_promises(promised, column_order.extract(texts)), [], "moved columns (a new one must come last)")
    t.say("the columns of %d outputs", len(promised))
    for name, pattern, replacement, report in PLANTED_COLUMNS:
        orders = column_order.extract({**texts, name: re.sub(pattern, replacement, texts[name])})
        reports = [sentence.partition(";")[0] for sentence in column_order.broken_promises(promised, orders)]
        equal(reports, [report] if report else [], "reports after replacing %r in %s" % (pattern, name))


def check_planted_changes(promised, texts):
    missed = []
    for where, pattern, replacement, report in PLANTED:
        changed = {name: re.sub(pattern, replacement, text) for name, text in texts.items() if where in (name[0], " ".join(name))}
        item = report.rpartition(": is ")[0]
        check(item in promised, "no record has %s", item)
        broken = interface.broken_promises({item: promised[item]}, interface.extract({**texts, **changed}))
        if not ("%s: %s" % (item, broken.get(item))).startswith(report):
            missed.append("replacing %r in %s gives %s instead of %r" % (pattern, where, broken, report))
    equal(missed, [], "planted changes that were not reported")
    digest = ("json", "muster digest --json")
    added = {("confkeys.def", "new"): 'MU_CONF_WORD(PrologFlags, New, FLAG, 0, "")', digest: texts[digest].replace("{", '{"new": 1,', 1)}
    equal(interface.broken_promises(promised, interface.extract({**texts, **added})), {}, "reports about additions")


@test(build="plain", seconds=300, prolog=False)
def test_interface(t):
    record, breaks = interface.read_record(), read_breaks()
    scene = Scene(t)
    texts = {**interface.read_sources(TOP), **scene.read_help(TOP)}
    broken = {}

    def unlisted():
        return ["%s: %s" % (item, change) for item, change in broken.items() if not is_listed(item, breaks)]

    def is_complete():
        """Some values appear only after a node's heartbeat."""
        nonlocal broken
        texts.update(scene.read_answers())
        broken = interface.broken_promises(record, interface.extract(texts))
        return not unlisted()

    try:
        wait_until("the interface of the previous release", 30, is_complete, 4)
    except Failed:
        check(not unlisted(), "restore these items, or list them in %s:\n%s", BREAKS, "\n".join(unlisted()))
        raise
    t.say("%d items, of which %d have changed on purpose", len(record), len(broken))
    check_planted_changes({item: kinds for item, kinds in record.items() if item not in broken}, texts)
    check_columns(t, scene, breaks)
    equal([pattern for pattern in breaks if not pattern.startswith("column ") and not fnmatch.filter(broken, pattern)], [],
          "rows of %s whose items have not changed" % BREAKS)
    scene.end()


@test(prolog=False)
def test_interface_breaks_are_in_the_changelog(t):
    newest = pathlib.Path(TOP, "deploy/docs/release-changes.md").read_text().split("\n## ")[1]
    equal([words for _, words in read_table(BREAKS) if words not in newest], [], "breaks that the changelog's newest section lacks")
