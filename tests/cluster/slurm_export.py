"""Exports for `muster import slurm`: the recorded one of tests/compat/import, and made-up ones."""
import os

from harness import TOP

RECORDED = os.path.join(TOP, "tests", "compat", "import")
SEPARATOR = "\x1f"
BEGIN = 1735689600  # 2025-01-01T00:00:00Z
DEFAULTS = {"JobID": "", "JobIDRaw": "", "Cluster": "old", "User": "ann", "UID": 5001, "Account": "lab", "Partition": "main",
            "QOS": "normal", "State": "COMPLETED", "ExitCode": "0:0", "Submit": BEGIN, "Eligible": "", "Start": "", "End": "",
            "Suspended": "00:00:00", "Timelimit": "01:00:00", "NodeList": "n1", "NTasks": "", "ReqTRES": "billing=1,cpu=1,mem=100M,node=1",
            "AllocTRES": "billing=1,cpu=1,mem=100M,node=1", "TRESUsageInMax": "", "JobName": "job", "SubmitLine": "salloc"}
HEADER = "".join(name + SEPARATOR for name in DEFAULTS) + "\n"


def record(job, **fields):
    """One line. By default the job starts 10 s after its submission and runs for 100 s."""
    row = {**DEFAULTS, "JobID": job, "JobIDRaw": job, **fields}
    for name, offset in (("Eligible", 0), ("Start", 10), ("End", 110)):
        row[name] = fields[name] if name in fields else row["Submit"] + offset
    return "".join("%s%s" % (value, SEPARATOR) for value in row.values()) + "\n"


def parse(text):
    """The rows of sacct -p with this separator, as dictionaries."""
    header, *records = text.split(SEPARATOR + "\n")[:-1]
    return [dict(zip(header.split(SEPARATOR), line.split(SEPARATOR), strict=True)) for line in records]
