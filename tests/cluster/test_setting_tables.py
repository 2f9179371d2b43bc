"""Takes each row of the tables of settings through every way in which it is set, shown, saved and restored."""
import functools
import json
import pathlib
import re
import types

import interface
import rest
from harness import TOP, Failed, check, equal, test
from test_web import TOKENS

SLURM, SLURMDB = "/slurm/v0.0.45/", "/slurmdb/v0.0.45/"
# By kind: what is typed, what a column shows, and what JSON has.
SAMPLES = {
    "TEXT": ("It's: Here", "It's: Here", "It's: Here"), "LOWER_TEXT": ("Some Words", "some words", "some words"),
    "QOS_NAME": ("normal", "normal", "normal"), "PREEMPT_MODE": ("Requeue", "requeue", ["REQUEUE"]),
    "COUNT": ("7", "7", 7), "INHERITED_COUNT": ("0", "0", 0), "SHARES": ("parent", "parent", 2**31 - 1),
    "FACTOR": ("0.25", "0.250000", 0.25), "SECONDS": ("90", "00:01:30", 90), "TIME": ("90", "01:30:00", 5400),
    "TIME_OR_NEVER": ("37", "00:37:00", 2220), "ALLOWED_QOS": ("other", "other", ["other"]),
    "PREEMPTED_QOS": ("other", "other", ["other"]), "QOS_FLAGS": ("denyonlimit", "DenyOnLimit", ["DENY_LIMIT"]),
    "WALL": ("90", "01:30:00", 90), "TRES": ("cpu=3,mem=2048", "cpu=3,mem=2G", {"cpu": 3, "mem": 2048}),
}
# Values that a kind stores in a way of its own.
EDGES = {"TIME": ("0", "00:00:00", 0), "TIME_OR_NEVER": ("unlimited", "UNLIMITED", 0), "INHERITED_COUNT": ("7", "7", 7)}
# By key or kind: what is typed, and what JSON has.
PARTITION_SAMPLES = {
    "NUMBER": ("2", 2), "LIMIT": ("2", 2), "MEMORY": ("64", 64), "SPAN": ("90", 90), "LIST": ("root", "root"),
    "AllocNodes": ("n1", "n1"), "AllowQos": ("normal", "normal"), "DenyQos": ("normal", "normal"), "QOS": ("normal", "normal"),
    "Alternate": ("debug", "debug"), "CpuBind": ("core", ["CPU_BIND_TO_CORES"]), "Nodes": ("n2", "n2"), "State": ("DRAIN", ["DRAIN"]),
    "DefCpuPerGPU": ("2", "DefCpuPerGPU=2"), "DefMemPerGPU": ("64", "DefMemPerGPU=64"), "JobDefaults": ("DefCpuPerGPU=2",) * 2,
    "Exclusive": ("NODE", "NODE"), "ExclusiveTopo": ("YES", "TOPO"), "ExclusiveUser": ("YES", "USER"),
    "ExpeditedRequeue": ("YES", True), "IdleGpuTime": ("37", 2220), "OverSubscribe": ("FORCE:3",) * 2, "Shared": ("YES:3",) * 2,
    "OverTimeLimit": ("5", 5), "PreemptMode": ("REQUEUE", ["REQUEUE"]), "Priority": ("2", 2), "Topology": ("other", "other"),
    "AllowServices": ("YES", True), "ResumeTimeout": ("90", 90), "SuspendTime": ("9000", 9000), "SuspendTimeout": ("90", 90),
    "SelectTypeParameters": ("CR_Core", ["CR_CORE"]), "Default": ("YES", True), "TRESBillingWeights": ("CPU=2.0",) * 2,
}


def table(path, macro):
    return interface.rows(pathlib.Path(TOP, path).read_text(), macro)


def leaves(record, prefix=""):
    """The values of a JSON record by their paths. An optional number is the number or None, and TRES are their counts."""
    found = {}
    for name, value in record.items():
        if isinstance(value, dict) and "infinite" in value:
            found[prefix + name] = value["number"] if value["set"] else None
        elif isinstance(value, dict):
            found.update(leaves(value, prefix + name + "."))
        elif value and isinstance(value, list) and isinstance(value[0], dict):
            found[prefix + name] = {tres["type"]: tres["count"] for tres in value}
        elif name != "id":
            found[prefix + name] = value
    return found


def changes(old, new):
    old, new = leaves(old), leaves(new)
    return {path: new.get(path) for path in {*old, *new} if old.get(path) != new.get(path)}


def account_rows(owner):
    for _, (of, _, name, aliases, _, kind, _, _, path, _, report, _, column, *_) in table("proto/value/account_settings.def", "MU_SETTING"):
        keywords = [name, *aliases.split()]
        for sample in filter(None, (SAMPLES[kind], EDGES.get(kind))) if of == owner else ():
            yield types.SimpleNamespace(keywords=keywords, columns={column, *keywords}, sample=sample, path=path, reported=report != "0")
    for macro, (_, _, owners, names, _, _, kind, *_) in table("proto/value/limits.def", r"MU_LIMIT_\w+"):
        if owner[0] in owners:
            yield types.SimpleNamespace(keywords=names.split(), columns=names.split(), path=None, reported=True,
                                        sample=SAMPLES["TRES" if macro == "MU_LIMIT_TRES" else kind])


def undo(c):
    return c.run("muster", "undo", "--last", "--apply").ok().out


def check_account_row(c, api, entity, row):
    typed, shown, in_json = row.sample
    listing, query = ("qos", "name=x") if entity == "qos" else ("associations", "account=x")

    def sacctmgr(*words):
        return c.run("sacctmgr", "-inP", *words).ok().out

    def record():
        return json.loads(sacctmgr("--json=v0.0.45+additions", "show", listing, query))[listing][0]

    def expect(wanted, step):
        equal(changes(wanted, record()), {}, "%s of %s: what differs after %s" % (row.keywords[0], entity, step))

    sacctmgr("add", entity, "x")
    plain = record()
    for keyword in row.keywords:
        sacctmgr("modify", entity, "x", "set", '%s="%s"' % (keyword, typed))
        changed = record()
        equal(list(changes(plain, changed).values()), [in_json], "the new values in JSON after " + keyword)
        check(row.path in (None, *changes(plain, changed)), "%s is not at %s", keyword, row.path)
        check(row.keywords[0] in undo(c), "undo does not name %s", row.keywords[0])
        expect(plain, "undo")
    sacctmgr("delete", entity, "x")
    report = sacctmgr("add", entity, "x", '%s="%s"' % (row.keywords[0], typed))
    check(not row.reported or re.search("= (%s|%s)" % (typed, shown), report, re.I), "%s is not in: %s", row.keywords[0], report)
    equal(sacctmgr("show", listing, query, "format=" + ",".join(row.columns)),
          "|".join([shown] * len(row.columns)) + "\n", str(row.columns))
    fetched = api.get(SLURMDB + listing + "?additions&" + query).ok()[listing]
    sacctmgr("dump", "file=dump.cfg")
    sacctmgr("delete", entity, "x")
    undo(c)
    expect(changed, "undo of a deletion")
    sacctmgr("delete", entity, "x")
    sacctmgr("load", "dump.cfg")
    expect(changed, "dump and load")
    sacctmgr("delete", entity, "x")
    if entity == "account":
        sacctmgr("add", entity, "x")
    api.post(SLURMDB + listing, {listing: fetched}).ok()
    expect(changed, "REST")
    sacctmgr("delete", entity, "x")


def check_partition_row(c, api, key, sample, path, is_settable):
    typed, in_json = sample

    def scontrol(*words):
        return c.run("scontrol", "-a", *words).ok().out

    def expect(wanted, step):
        equal(set(scontrol("show", "partition", "x").split()) ^ set(wanted.split()), set(), "%s: what differs after %s" % (key, step))

    scontrol("create", "PartitionName=x", "Nodes=n1")
    plain = scontrol("show", "partition", "x")
    scontrol("update", "PartitionName=x", "%s=%s" % (key, typed))
    changed = scontrol("show", "partition", "x")
    fetched, = json.loads(scontrol("--json=v0.0.45+additions", "show", "partition", "x"))["partitions"]
    equal(leaves(fetched).get(path), in_json, "%s in JSON" % key)
    undo(c)
    expect(plain, "undo")
    scontrol("delete", "PartitionName=x")
    equal(api.post(SLURM + "partitions", {"partitions": [fetched]}).ok()["warnings"], [], "the warnings for " + key)
    restored = changed if is_settable else plain
    expect(restored, "REST")
    scontrol("delete", "PartitionName=x")
    undo(c)
    expect(restored, "undo of a deletion")
    scontrol("delete", "PartitionName=x")


def partition_rows():
    flags = {key: ("YES", [name]) for _, (name, key, _) in table("cli/args/model_versions.def", "MODEL_PARTITION_FLAG")}
    for macro, (key, kind, *more) in table("proto/config/line_keys.def", r"MU_PARTITION_\w+"):
        form, path, *_ = more[4 if macro == "MU_PARTITION_KEY" else 1:]
        yield key, PARTITION_SAMPLES.get(key) or flags.get(key) or PARTITION_SAMPLES[kind], path, form != "REST_READ_ONLY"


@test(sizes="ci full", seconds=600, prolog=False)
def test_setting_tables(t):
    c = t.cluster(controllers=1, nodes=2, settings=TOKENS)
    pathlib.Path(c.dir, "topology.yaml").write_text("- {topology: main, cluster_default: true, flat: true}\n"
                                                    "- {topology: other, flat: true}\n")
    c.run("scontrol", "reconfigure").ok()
    api = rest.Client(rest.serve(c), rest.token_of(c))
    c.run("sacctmgr", "-i", "add", "qos", "other").ok()
    trials = [functools.partial(check_account_row, c, api, entity, row)
              for entity, owner in (("qos", "QOS"), ("account", "ASSOC")) for row in account_rows(owner)]
    trials += [functools.partial(check_partition_row, c, api, *row) for row in partition_rows()]
    problems = []
    for trial in trials:
        try:
            trial()
        except Failed as problem:
            problems.append(str(problem))
            c.run("sh", "-c", "sacctmgr -i delete qos x; sacctmgr -i delete account x; scontrol delete PartitionName=x")
    check(not problems, "%d of %d rows fail:\n%s", len(problems), len(trials), "\n".join(problems))
