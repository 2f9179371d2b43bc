"""Checks what muster why says against the other commands and the history."""
import json
import re
import time

from harness import check, equal

LINES_MAX, CLEANUP_SEC = 8, 60


def seconds(span):
    days, _, clock = span.rpartition("-")
    return int(days or 0) * 86400 + sum(int(part) * unit for part, unit in zip(clock.split(":"), (3600, 60, 1)))


def moment(text):
    found = re.search(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", text)
    return time.mktime(time.strptime(found[0], "%Y-%m-%dT%H:%M:%S")) if found else 0


def answer(c, job, user="root"):
    return json.loads(c.run("muster", "why", job, "--json=2", "--quick", user=user).ok().out)


def check_same_start(c, job, **others):
    """OTHERS are further starts in Unix time. Returns that of why, which is 0 if there is none."""
    why = answer(c, job)
    start = (why["expected_start_usec"] or 0) / 1e6
    others["squeue"] = moment(c.run("squeue", "--start", "-h", "-j", job, "-o%S").ok().out)
    others["scontrol"] = moment(re.search(r"StartTime=\S+", c.run("scontrol", "show", "job", job).ok().out)[0])
    others["forecast"] = json.loads(c.run("muster", "forecast", job, "--json").ok().out or "{}").get("planned_usec", 0) / 1e6
    late = {name: round(other - start) for name, other in others.items() if abs(other - start) > 60}
    check(not late, "starts differ by so many seconds from that of why: %s; %s", late, why["summary"])
    for obstacle in why["obstacles"]:
        for other in obstacle["jobs"] if obstacle["factor"] and start else ():
            check(0 < (other["expected_start_usec"] or 0) <= why["expected_start_usec"], "a job does not go first: %s", why["summary"])
    return start


def check_share(c, why, share):
    """The main subject of SHARE was there in one of the periods that are charged to its cause."""
    periods = [each for each in why["story"]["timeline"] if each["cause"] == share["cause"]]
    equal(sum(each["usec"] for each in periods), share["usec"], "the periods of %s" % share)
    if share["cause"] in ("own_team", "other_teams") and share["job_id"]:
        rows = c.run("sacct", "-anDXP", "-j", share["job_id"], "-o", "account,submit,end").ok().out.split()
        accounts, submits, ends = zip(*(row.split("|") for row in rows))
        equal(accounts[0] == (why["job"]["account"] or ""), share["cause"] == "own_team", "the team in %s" % share)
        first, last = min(map(moment, submits)), max(moment(end) or time.time() for end in ends) + CLEANUP_SEC
        check(any(first * 1e6 < each["from_usec"] + each["usec"] and each["from_usec"] < last * 1e6 for each in periods),
              "the job of %s was not there", share)
    listing = {"out_of_service": ("sinfo", "-hR", "-o%N"), "reservations": ("scontrol", "-o", "show", "reservation")}.get(share["cause"])
    if listing:
        seen = "".join(c.run(listing[0], "--at", "@%d" % each["pos"], *listing[1:]).ok().out for each in periods)
        subject = re.sub(r"^\S+ for ", "", share["text"]).split()[0]
        if share["cause"] == "out_of_service":
            subject, seen = (c.run("scontrol", "show", "hostnames", ",".join(nodes.split())).ok().out.split() for nodes in (subject, seen))
            subject = subject[0]
        check(subject in seen, "%s is not in %s", share, seen)


def check_division(c, job):
    """Returns the default answer."""
    text, why = c.run("muster", "why", job).ok().out, answer(c, job)
    check(len(text.splitlines()) <= LINES_MAX, "a long answer:\n%s", text)
    shares = why["story"]["shares"]
    equal(sum(share["usec"] for share in shares), why["waited_usec"], "the sum of the parts")
    total, parts = re.search(r"waited (\S+) in total(.*)", text, re.S).groups()
    parts = re.findall(r"[.:]\s+([\d:-]{8,}) (?!for )", parts)
    check(not parts or sum(map(seconds, parts)) == seconds(total), "the parts do not add up:\n%s", text)
    for share in shares:
        check_share(c, why, share)
    return text
