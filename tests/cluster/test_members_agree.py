"""A member has the same value in every route and command that has it. A schema alone would accept an empty one."""
import json
import re

import rest
from harness import check, equal, test, wait_until
from test_fields import make_jobs, table
from test_web import TOKENS

MODEL = "v0.0.45"
# The list, and the routes and commands that give its records. "{}" is a record's key.
SOURCES = [
    ("jobs", "job_id", ["slurm/jobs", "slurm/jobs/state", "slurm/job/{}", "squeue -t all", "scontrol show job"]),
    ("jobs", "sluid", ["slurmdb/jobs", "sacct -a", "slurmdb/job/{}"]),
    ("steps", "id", ["squeue -s", "scontrol show step"]),
    ("nodes", "name", ["slurm/nodes", "slurm/node/{}", "scontrol show node"]),
    ("partitions", "name", ["slurm/partitions", "slurm/partition/{}", "scontrol show partition"]),
    ("reservations", "name", ["slurm/reservations", "slurm/reservation/{}", "scontrol show reservation"]),
    ("licenses", "LicenseName", ["slurm/licenses", "scontrol show licenses"]),
    ("qos", "name", ["slurmdb/qos", "slurmdb/qos/{}", "slurmdb/config", "sacctmgr show qos"]),
    ("associations", "id", ["slurmdb/associations", "slurmdb/config", "sacctmgr show assoc"]),
    ("accounts", "name", ["slurmdb/accounts", "slurmdb/account/{}", "sacctmgr show account"]),
    ("users", "name", ["slurmdb/users", "slurmdb/user/{}", "sacctmgr show user"]),
]
# Members of an accounting record that have another name in the queue.
RECORD_IN_QUEUE = dict(pair.split("=") for pair in """sluid=step_id.sluid original_sluid=step_id.sluid user=user_name group=group_name
association.id=association_id array.job_id=array_job_id array.task_id=array_task_id comment.job=comment mcs.label=mcs_label
comment.administrator=admin_comment constraints=features het.job_id=het_job_id reservation.name=resv_name time.submission=submit_time
wckey.wckey=wckey working_directory=current_working_directory""".split())
# As in Slurm, these mean something else in a record.
ONLY_SAME_NAME = {"flags", "nodes"}
RECORD_COLUMNS = dict(pair.split("=") for pair in """SLUID=sluid OriginalSLUID=original_sluid SubmitLine=submit_line
Exclusive=exclusive OverSubscribe=oversubscribe ReqReservation=reservation.requested QOSREQ=qosreq Restarts=restart_cnt Extra=extra
Container=container Licenses=licenses AssocID=association.id JobName=name QOS=qos Priority=priority
SegmentSize=segment_size Partition=partition StdOut=stdout_expanded""".split())
GROUP_OF_NODE = dict(pair.split("=") for pair in """nodes.hostnames.0=hostname nodes.addresses.0=address comment=comment extra=extra
gres.total=gres gres.used=gres_used memory.allocated=alloc_memory memory.maximum=real_memory cpus.allocated=alloc_cpus port=port
weight.maximum=weight reason.description=reason node.state.0=state.0 reservation=reservation""".split())
UNSET = {"", "0", "0:0", "0:00", "00:00:00", "*", "(null)", "N/A", "n/a", "None", "NONE", "Unknown", "NOT_SET", "NotSet", "OK"}


def flatten(value, path=""):
    """Maps the path of each leaf to its value. An optional number is one leaf."""
    if isinstance(value, dict) and value.keys() == {"set", "infinite", "number"}:
        return {path: "infinite" if value["infinite"] else value["number"]}
    if not isinstance(value, (dict, list)):
        return {path: value}
    items = value.items() if isinstance(value, dict) else enumerate(value)
    return {name: leaf for key, item in items for name, leaf in flatten(item, ("%s.%s" % (path, key)).lstrip(".")).items()}


class Moment:
    """Reads everything at one position and time, so that no value can change in between."""

    def __init__(self, c):
        self.c, self.problems = c, set()
        self.api = rest.Client(rest.serve(c, "--rate=10000"), rest.token_of(c))
        self.at = "@{position},{now_usec}".format(**json.loads(c.run("squeue", "--json").ok().out)["meta"]["as_of"])

    def text(self, line):
        command, *words = line.split()
        return self.c.run(command, "--at=" + self.at, *words).ok().out

    def read(self, source, member):
        if source.startswith("slurm"):
            reply = self.api.get("/%s?at=%s" % (source.replace("/", "/%s/" % MODEL, 1), self.at)).ok()
        else:
            reply = json.loads(self.text(source + " --json=" + MODEL))
        return [flatten(record) for record in reply[member]]

    def compare(self, what, one, other, names):
        self.problems |= {"%s: %s is %r, but %s is %r" % (what, mine, one.get(mine), theirs, other.get(theirs))
                          for mine, theirs in names.items() if str(one.get(mine)) != str(other.get(theirs))}


def compare_sources(m):
    for member, key, (first, *others) in SOURCES:
        expected = {record[key]: record for record in m.read(first, member)}
        check(expected, "%s lists nothing", first)
        for source in others:
            seen = {record[key]: record for each in {source.format(name) for name in expected} for record in m.read(each, member)}
            if source == "scontrol show job":  # Lists of the queue leave a service out.
                services = [name for name, record in seen.items() if record["state_reason"] == "Service"]
                equal(len(services), 1, "the services in scontrol show job")
                del seen[services[0]]
            equal(sorted(seen), sorted(expected), "the records of %s and %s" % (source, first))
            for name, record in seen.items():
                m.compare("%s and %s" % (source, first), record, expected[name], {path: path for path in {*record, *expected[name]}})


def compare_queue_and_records(m):
    queue = {job["job_id"]: job for job in m.read("squeue -t all", "jobs")}
    sacct = "sacct -aX -j " + ",".join(map(str, queue))
    records = {record["job_id"]: record for record in m.read(sacct, "jobs")}
    lines = [line.split("|") for line in m.text(sacct + " -nP -o JobIDRaw," + ",".join(RECORD_COLUMNS)).splitlines()]
    columns = {int(line[0]): dict(zip(RECORD_COLUMNS, line[1:])) for line in lines}
    for number, job in queue.items():
        # A requeued job keeps the exit code of its last run, but has a new record.
        skipped = ONLY_SAME_NAME | {"exit_code"} if job["restart_cnt"] else ONLY_SAME_NAME
        same = {path: path for path in job.keys() & records[number].keys() if path.split(".")[0] not in skipped}
        m.compare("sacct and squeue", records[number], job, same | RECORD_IN_QUEUE)
        m.compare("sacct's text and JSON", columns[number], records[number], RECORD_COLUMNS)
    return queue


def compare_columns(m, queue):
    """The notations differ, but a member must not be empty where its column has a value."""
    members = {column: member for _, _, column, member in table() if column and member} | {"Sluid": "step_id.sluid"}
    del members["ArrayTaskID"], members["ReqSwitch"]  # This version has array_task_id and required_switches for them.
    for line in m.text("squeue -h -t all -O " + ",".join(column + ":0|" for column in members)).splitlines():
        shown = dict(zip(members, line.split("|")))
        job = queue[int(shown["JobID"])]
        for column, member in members.items():
            if shown[column] not in UNSET and not any(job[path] for path in job if (path + ".").startswith(member + ".")):
                m.problems.add("squeue: %s is %s, but %s is empty" % (column, shown[column], member))


def compare_nodes(m):
    nodes = {node["name"]: node for node in m.read("slurm/nodes", "nodes")}
    partitions = {partition["name"]: partition for partition in m.read("slurm/partitions", "partitions")}
    for group in m.read("sinfo -N", "sinfo"):
        partition = partitions[group["partition.name"]]
        m.compare("sinfo and nodes", group, nodes[group["nodes.nodes.0"]], GROUP_OF_NODE)
        m.compare("sinfo and partitions", group, partition, {"partition." + path: path for path in partition})
    shown = re.findall(r"NodeSets=(\S+)", m.text("scontrol show partition sets"))
    equal([partitions["sets"]["node_sets"], *shown], ["pair"] * 2, "node sets")


@test(build="plain", prolog=False, seconds=300)
def test_members_agree(t):
    c = t.cluster(controllers=1, nodes=3, gpus=2, settings={**TOKENS, "Licenses": "lic:5", "ScronParameters": "enable",
                                                            "NodeSet": "pair Nodes=n[1-2]", "PriorityType": "priority/multifactor",
                                                            "PriorityWeightPartition": "1000"})
    stepping = c.sbatch("--wrap", "srun -t5 -o step.%s sleep 600")
    full = make_jobs(c)
    c.run("scontrol", "create", "partitionname=sets", "nodes=pair", "PriorityJobFactor=4").ok()
    waiting = c.sbatch("-pdebug,sets", "-N2", "-wn1", "--exclusive", "--wrap", "true")
    wait_until("the step", 60, lambda: c.run("squeue", "-hs%d.0" % stepping).out)
    c.run("scontrol", "update", "nodename=n3", "nodehostname=host3", "nodeaddr=127.0.0.3", "comment=note", "extra=more").ok()
    m = Moment(c)
    compare_sources(m)
    queue = compare_queue_and_records(m)
    compare_columns(m, queue)
    compare_nodes(m)
    check(not m.problems, "%s", "\n".join(sorted(m.problems)[:60]))
    equal(queue[full]["cpu_frequency_governor"], 0x82000000, "Slurm's number for the governor Performance")
    priorities = [str(queue[waiting]["priority_by_partition.%d.priority" % i]) for i in (0, 1)]
    equal((priorities, len(set(priorities))), (m.text("sprio -h -o %%Y -S r -j%d" % waiting).split(), 2), "the priorities by partition")
    for path in ("/util/%s/hostlist" % MODEL, "/healthz"):
        m.api.get(path).refused(404, path)
