"""Replaces what changes from run to run in a case's output. Replacements keep their width, so columns still line up."""
import re
import time

# Job IDs start here so that they can be told from other numbers.
FIRST_JOB_ID = 770001
JOB_ID = re.compile(r"(?<!\d)(?<!\d\.)7[78]\d{4}(?!\d)")
# Cases use dates before 2020 or after 2035 when the value matters.
YEAR = r"20(?:2\d|3[0-5])"
RULES = [(re.compile(pattern, re.M), replacement) for pattern, replacement in (
    (YEAR + r"-\d\d-\d\d([T ])\d\d:\d\d:\d\d", r"YYYY-MM-DD\1hh:mm:ss"),
    (YEAR + r"-\d\d-\d\dT\d\d:\d\d", "YYYY-MM-DDThh:mm"),
    (YEAR + r"-\d\d-\d\d", "YYYY-MM-DD"),
    (r"\b[A-Z][a-z]{2} [A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d " + YEAR, "Www Mmm DD hh:mm:ss YYYY"),
    (r"(?<![\d:T-])00:00:\d\d(?![\d:])", "00:00:ss"),
    (r"(?<![\d:-])0:0\d(?![\d:])", "0:ss"),
    (r"( (?:R|S|ST|CG|RUNNING) +)0:\d\d\b", r"\g<1>0:ss"),
    (r"(_PID=|Sid=\w+:|\b[Pp]id[ =])\d+", r"\1<pid>"),
    (r"^(SLURM_\w+_PORT=)\d+", r"\1<port>"),
    (r"(SLURM_JOB_SLUID=)s\w{13}", r"\1<sluid>"),
    (r"^   (LicensesAlloc|Exclusive|SubmitLine)=.*\n", ""),  # later than the recorded Slurm: see additions/query.toml
    (r"/tmp/cluster/muster\.conf", "/tmp/cluster/slurm.conf"),
)]
EPOCH = re.compile(r"(?<!\d)[12]\d{9}(?!\d)")
TWO_YEARS_SEC = 2 * 366 * 86400


def normalise(results):
    """Jobs are numbered in the order in which they first appear in the case's output."""
    jobs = {}

    def job(match):
        number = jobs.setdefault(match[0], len(jobs) + 1)
        return "<%s%d>" % ("job"[:4 - len(str(number))], number)

    def clean(text):
        text = EPOCH.sub(lambda match: "<unixtime>" if abs(int(match[0]) - time.time()) < TWO_YEARS_SEC else match[0], text)
        text = JOB_ID.sub(job, substitute(RULES, text))
        return text if text.endswith("\n") or not text else text + "<no newline>\n"

    return {number: [code, clean(out), clean(err)] for number, (code, out, err) in sorted(results.items())}


def substitute(rules, text):
    for pattern, replacement in rules:
        text = pattern.sub(replacement, text)
    return text


def substitute_results(rules, results):
    return {number: [code, substitute(rules, out), substitute(rules, err)] for number, (code, out, err) in results.items()}
