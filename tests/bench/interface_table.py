"""Everything that users call, as the rows of bench_interfaces.py. cluster/benchmark_table fails if a command, route or view has none.

Commands that only read are the rows of tests/cluster/command_table.py, reading routes those of the server's OpenAPI document, and views
those of the page's index. So a new one is timed without a row here, unless it changes something or needs an argument.
A sequence of rows leaves the site as it was, and so can be repeated. {new} is what its first row has made.
{past} is a recent moment that is new in each call, and {dir} an empty directory. interface_site.py has the other names."""
import collections
import os
import re

import command_table
from harness import TOP
from rest import MUSTER, SLURM, SLURMDB
from test_web_roles import ACCOUNTING

Command = collections.namedtuple("Command", "line")
Route = collections.namedtuple("Route", "method path query body", defaults=("", None))
View = collections.namedtuple("View", "address")
Drmaa = collections.namedtuple("Drmaa", "call")
Sequence = collections.namedtuple("Sequence", "rows only_reads")

NO_SERVICE, NO_HISTORY_SERVER, OFFLINE = "the site has no service", "the site has no history server", "it does not use a running cluster"
# What is not timed, by the start of its name, and why.
LEFT_OUT = {
    "sacct -a -P -L": NO_HISTORY_SERVER,
    "sreport -P cluster AccountUtilizationByUser all_clusters": NO_HISTORY_SERVER,
    "scontrol pidinfo": "it asks only the local node",
    "scontrol listpids": "it asks only the local node",
    "muster verify": OFFLINE,
    "muster receipt": OFFLINE,
    "muster restore": OFFLINE,
    "muster import": "the benchmark `import` times it",
    "muster bisect": "it repeats muster whatif",
    "muster fork": "it starts a second cluster",
    "muster adopt": "it needs Slurm's daemons",
    "muster ssh-proxy": "it runs until it is interrupted",
    "muster forward": "it runs until it is interrupted",
    "GET " + MUSTER + "services/": NO_SERVICE,
    "GET " + SLURMDB + "conf ": "it is always refused",
    "POST " + SLURMDB + "tres": "it is always refused",
    "POST " + MUSTER + "log": "it needs an identity provider",
}
# These report on the site with their exit code.
REPORTS = ("muster doctor", "muster diff", "scontrol reconfigure --plan", "scrontab -u {owner} -l", "muster undo", "muster wait")

# Further output formats and filters.
READS = """\
squeue
squeue -l
squeue -O all
squeue -r
squeue -P
squeue -S -t,u
squeue -u {owner}
squeue -j {job} --json
squeue --only-job-state --json
squeue -s --json
squeue --at {past}
squeue --at {earlier}
squeue --at {past} --json
sinfo
sinfo -N -l
sinfo --yaml
sacct -a
sacct -a -X --yaml
scontrol show node
scontrol --yaml show node
scontrol ping
sprio --json
sbatch --version"""

HELD = "-H -o /dev/null --wrap true"
LAUNCH = "sbatch --wait -p urgent -t1 -N %s --wrap true"
CHANGES = [
    ["sbatch --parsable " + HELD, "scontrol update jobid={new} comment=x", "scancel {new}"],
    ["sbatch --parsable -a 1-1000 " + HELD, "scancel {new}_[1-1000]"],
    ["scontrol hold {pending}", "scontrol release {pending}"],
    ["qsub -h /etc/profile", "qdel {new}"],
    ["bsub -H true", "bkill {new}"],
    ["scontrol update nodename=n4 state=drain reason=test", "scontrol update nodename=n4 state=resume"],
    ["scontrol create reservation ReservationName=new StartTime=now+5days Duration=60 NodeCnt=2 Users=root",
     "scontrol delete ReservationName=new"],
    ["scontrol reconfigure"],
    ["scontrol token"],
    ["sacctmgr -i add user new account=open", "sacctmgr -i modify user new set maxjobs=1", "sacctmgr -i delete user new"],
    ["strigger --set --jobid {job} --fini --program /bin/true", "strigger --clear --jobid {job}"],
    ["scrontab /dev/null"],
    ["srun -p real true"],
    ["srun --jobid {job} --overlap true"],
    ["salloc -p real true"],
    ["sbcast -j {job} /etc/hostname {dir}/copy"],
    ["muster rerun {failed}"],
    ["muster backup {dir}/backup"],
    [LAUNCH % 1],
    [LAUNCH % "{tenth_of_nodes}"],
    [LAUNCH % "{nodes}"],
]
# This comes last, because its jobs stay in the history.
MASS_CHANGE = ["muster bench submit -c 16 -p urgent -n {jobs}", "scancel -p urgent"]

JOB = {"hold": True, "current_working_directory": "/", "environment": ["A=b"]}
SUBMIT = Route("POST", SLURM + "job/submit", body={"script": "#!/bin/sh\n", "job": JOB})
RESERVATION = {"name": "new", "start_time": 4000000000, "duration": 60, "node_list": ["n4"], "users": ["root"]}
EDIT = {"comment": {"job": "seen"}}
ROUTE_CHANGES = [
    [SUBMIT, Route("POST", SLURM + "job/{new}", body={"comment": "x"}), Route("DELETE", SLURM + "job/{new}"),
     Route("GET", SLURM + "job/{new}/requeue", "?Hold"), Route("DELETE", SLURM + "jobs", body={"jobs": ["{new}"]}),
     Route("POST", SLURM + "jobs/requeue", body={"jobs": ["{new}"], "flags": ["Hold"]}), Command("scancel -Q {new}")],
    [Route("POST", SLURM + "job/allocate", body={"job": JOB}), Command("scancel -Q {new}")],
    [Route("POST", SLURM + "node/{node_name}", body={"comment": "x"})],
    [Route("POST", SLURM + "nodes", body={"name": ["n4"], "extra": "x"})],
    [Route("POST", SLURM + "new/node", body={"node_conf": "NodeName=new CPUs=2 State=CLOUD"}), Route("DELETE", SLURM + "node/{made}")],
    [Route("POST", SLURM + "reservation", body=RESERVATION),
     Route("POST", SLURM + "reservations", body={"reservations": [{"name": "new", "comment": "x"}]}),
     Route("DELETE", SLURM + "reservation/{made}")],
    [Route("POST", SLURM + "partitions", body={"partitions": [{"name": "new", "nodes": {"configured": "n4"}}]}),
     Route("DELETE", SLURM + "partition/{made}")],
    [Route("POST", MUSTER + "rerun/{failed}")],
    [Route("POST", SLURMDB + "job/{done}", body=EDIT)],
    [Route("POST", SLURMDB + "jobs", body={"job_id_list": ["{done}"], "job_rec": EDIT})],
    [Route(method, SLURMDB + re.sub("{.*}", "{made}", route), query, body) for method, route, query, body, who in ACCOUNTING if who],
]
# The query of a reading route that needs one, and further queries.
QUERIES = {MUSTER + "whatif": ["?from=now-1hour"], MUSTER + "events": ["?at={past}"], MUSTER + "queue": ["", "?at={past}"],
           MUSTER + "plan": ["", "?at={past}"], SLURM + "jobs": ["", "?at={past}"]}
VIEW_ARGUMENTS = {"job": "/{job}", "array": "/{array}", "node": "/n2", "search": "/train"}
DRMAA = [[Drmaa("runJob"), Drmaa("jobStatus"), Drmaa("control"), Drmaa("wait")]]


def name_of(row):
    if isinstance(row, Route):
        return "%s %s%s" % (row.method, row.path, row.query)
    return {Command: "", View: "page ", Drmaa: "DRMAA "}[type(row)] + row[0]


def is_left_out(name):
    return (name + " ").startswith(tuple(LEFT_OUT))


def pattern_of(method, path):
    """What all versions of a route have in common, whatever their parameter is called."""
    return method, re.sub("{.*}", "{}", re.sub(r"v0\.0\.\d+", "v0.0.41", path))


def versions_of(document):
    """The version in which each route is timed: the default one, or else the newest."""
    versions = {}
    for method, path in sorted((method.upper(), path) for path, methods in document["paths"].items() for method in methods):
        if "v0.0.41" not in versions.get(pattern_of(method, path), ""):
            versions[pattern_of(method, path)] = path
    return versions


def views():
    with open(os.path.join(TOP, "cli/web/page/views/index.js")) as index:
        names = re.findall(r"(\w+): \w+View\b", index.read())
    assert "queue" in names, "the list of views was not found"
    return [View("/" + name + VIEW_ARGUMENTS.get(name, "")) for name in names]


def sequences(document):
    """The Sequences for a server with the OpenAPI DOCUMENT, in the order in which they are timed."""
    changing = {pattern_of(*row[:2]) for rows in ROUTE_CHANGES for row in rows if isinstance(row, Route)}
    reads = [Command(line) for line in READS.splitlines() + [row.line for row in command_table.ROWS if not row.changes]]
    for pattern, path in versions_of(document).items():
        if pattern[0] == "GET" and pattern not in changing:
            path = re.sub(r"v0\.0\.\d+", "v0.0.41", path)
            reads += [Route("GET", path, query) for query in QUERIES.get(path, [""])]
    changes = [list(map(Command, lines)) for lines in CHANGES] + ROUTE_CHANGES + DRMAA + [list(map(Command, MASS_CHANGE))]
    return [Sequence([row], True) for row in reads + views() if not is_left_out(name_of(row))] + [Sequence(rows, False) for rows in changes]


def missing(cluster, document):
    """The commands and routes that are neither timed nor in LEFT_OUT."""
    rows = [row for sequence in sequences(document) for row in sequence.rows]
    timed = {pattern_of(*row[:2]) for row in rows if isinstance(row, Route)}
    routes = [" ".join(pattern) for pattern in versions_of(document) if pattern not in timed]
    commands = command_table.missing(cluster, [row.line for row in rows if isinstance(row, Command)])
    return [name for name in commands + routes if not is_left_out(name)]
