"""The order of the columns in each output whose columns the program chooses, and the comparison with the previous release.

An output is named by its command line."""
import itertools
import pathlib
import re

import interface

RECORD = interface.RECORD.with_name("columns.txt")
ENTITIES = ["account", "account withassoc", "account withcoord", "association", "association tree", "association wolimits", "cluster",
            "cluster wolimits", "event", "problem", "qos", "reservation", "resource", "resource withclusters", "transaction", "tres",
            "user", "user withassoc", "user withcoord", "wckey"]
REPORTS = ["job SizesByAccount", "job SizesByAccountAndWcKey", "job SizesByWcKey", "reservation Utilization", "user TopUsage",
           *("cluster " + name for name in ("Utilization", "AccountUtilizationByUser", "AccountUtilizationByQOS", "QuotaUtilization",
                                            "UserUtilizationByAccount", "UserUtilizationByWCKey", "WCKeyUtilizationByUser",
                                            "UnusedDevices")),
           *("cluster UtilizationBy" + name for name in ("Partition", "QOS", "Reservation", "Node", "Device"))]
# These are run with and without -P.
PARSABLE = [
    *(command + options for command in ("sacct", "sacct -c -f /dev/null") for options in ("", " -b", " -l", " -o ALL")),
    "sstat -j {running}", "sstat -i -j {running}", "sstat --gpus -j {running}", "sshare", "sshare -l", "sshare -m", "sshare --quota",
    *("sacctmgr show " + entity for entity in ENTITIES), *("sreport " + report for report in REPORTS),
    "sreport -T cpu,mem cluster Utilization", "sreport -T cpu,mem cluster AccountUtilizationByUser", "sreport -T cpu,mem user TopUsage",
]
TABLES = [
    *PARSABLE, *(re.sub(r"^\w+", r"\g<0> -P", query) for query in PARSABLE),
    *(command + options for command in ("squeue", "squeue -s", "sinfo") for options in ("", " -l", " -o %all", " -O all")),
    "squeue --start", "sinfo -N", "sinfo -N -l", "sinfo -R", "sinfo -R -l", "sinfo -s", "sinfo -T",
    "sprio", "sprio -l", "sprio -n", "sprio -w", "qstat", "qstat -a", "qstat -Q", "bjobs -u all", "bjobs -u all -w",
    "muster controller list", "muster gpus", "muster forecast",
]
FIELD_LISTS = [*(command + " --helpformat" for command in ("sacct", "sstat", "sshare", "squeue", "squeue -s", "sinfo")),
               "squeue --helpFormat", "sinfo --helpFormat"]
# The scene has no rows for the tables of these files in cli/, so their headings are read from the source.
SOURCES = ["gpus.c", "idle_gpus.c", "interruptions.c", "listpids.c", "strigger.c", "suspects.c"]
# What may precede a heading: the title of sreport, the date of --long, or the host and the upper line of qstat -a.
PREAMBLE = re.compile(r"\A(?:-{80}\n.*?-{80}\n|\w{3} \w{3} [\d :]+\n|\n\S+:\n[^\n]*)", re.S)


def read_outputs(scene):
    """Maps each command that the programs of SCENE know to its output."""
    done = {query: scene.c.run(*query.format(**scene.names).split()) for query in TABLES + FIELD_LISTS}
    return {query: result.out for query, result in done.items() if result.code == 0 and result.out.strip()}


def read_sources(top):
    return {path.name: path.read_text() for path in pathlib.Path(top, "cli").rglob("*.c") if path.name in SOURCES}


def extract(texts):
    """Maps each output to its headings. Without -P, each word of a heading counts as one."""
    orders = {}
    for name, text in texts.items():
        if name in SOURCES:
            for arguments in re.findall(r'printf\([^;]*?((?:"[A-Z][A-Z_ -]+",\s+){2}[^;]*);', text):
                headings = re.findall(r'" ?([A-Z][A-Z_ -]+)"', arguments)
                orders["%s, table %s" % (name, headings[0])] = headings
        elif name in FIELD_LISTS:
            orders[name] = text.split()
        else:
            line = PREAMBLE.sub("", text).strip().partition("\n")[0]
            orders[name] = [heading.strip() for heading in line.split("|" if "|" in line else None)]
    return orders


def write_record(orders):
    RECORD.write_text("".join("%s = %s\n" % (name, "|".join(headings)) for name, headings in sorted(orders.items())))


def read_record():
    """Maps each output to its headings in the previous release."""
    lines = (line.partition(" = ") for line in RECORD.read_text().splitlines())
    return {name: headings.split("|") for name, _, headings in lines}


def broken_promises(promised, orders):
    """A sentence about the first moved column of each output. New columns may follow the promised ones."""
    broken = []
    for name, headings in sorted(promised.items()):
        pairs = zip(headings, itertools.chain(orders.get(name, ()), itertools.repeat("gone")))
        for position, (old, new) in enumerate(pairs, 1):
            if new != old:
                broken.append("%s: column %d is %s; it was %s" % (name, position, new, old))
                break
    return broken
