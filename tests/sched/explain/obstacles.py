"""Property test of muster why: remove exactly what its text names, and the job starts.

    obstacles.py SCENARIO_PROGRAM [FIRST_SEED [COUNT]]

Each seed makes a small cluster with a random set of obstacles and distractions. Everything that is named is removed,
and the job must run. An answer covers only the job's expected nodes, and no queue for a job that is not yet eligible, so this may take
further rounds. A job that "can never start" must still wait two days after its other obstacles were removed.
Then each named rule in turn is left in place while all other obstacles are removed, and the job must still wait."""
import collections
import os
import random
import re
import subprocess
import sys
import tempfile

NODES = ["n1", "n2", "n3", "n4"]
ROUNDS = 4
START = 1500  # when the reservations that lie ahead begin
# The words by which a reader knows each kind of obstacle. The first that match count.
KINDS = {"Dependency": "It depends on", "JobHeldUser": "held by its owner", "BeginTime": "It may start from",
         "PartitionDown": r"Partition \w+ is DOWN", "PartitionTimeLimit": "has MaxTime=", "PartitionNodeLimit": "has MaxNodes=",
         "ReqNodeNotAvail": r"out of service|eservation \w+ has", "Licenses": "of license", "Priority": "It waits behind",
         "Resources": "It waits for", "Limit": "The limit"}


def workload(seed):
    """The lines of a scenario, and the ID of the job that is explained."""
    r = random.Random(seed)
    lines = ["nodes 4 cpus=4 gpu=4 mem=4000", "partition debug Nodes=ALL default", "partition other Nodes=ALL",
             "config Licenses=lic:2 AccountingStorageEnforce=associations,limits,qos", "qos q", "account a qos=q", "account b",
             "user alice account=a", "user bob account=b"]
    if r.random() < .2:
        lines.insert(0, "config SchedulerType=sched/builtin")
    if r.random() < .5:
        lines.insert(0, "config PriorityType=priority/multifactor PriorityWeightPartition=1000")
    jobs = 0

    def submit(options):
        nonlocal jobs
        jobs += 1
        lines.extend(["submit " + options, "decide"])
        return jobs

    parent = submit("user=bob -n1 -t5 --hold")
    if r.random() < .3:
        submit("user=alice -n1 -t50 --qos=q")
    for _ in range(r.choice([0, 0, 2, 4, 6])):
        submit("user=bob -p %s -N%d --ntasks-per-node=%d -t%d%s" % (
            r.choice(["debug", "other"]), r.choice([1, 1, 2, 4]), r.choice([1, 3, 4]), r.choice([10, 40, 90]),
            r.choice(["", "", " --gres=gpu:3", " --mem=3000", " --licenses=lic:2"])))
    nodes = r.choice([1, 1, 2, 3])
    options = ["user=alice --qos=q -N%d --ntasks-per-node=%d -t120" % (nodes, r.choice([1, 2, 4]))]
    options.append(r.choice(["", "", "--gpus=%d" % (2 * nodes), "--mem=2000", "--exclusive"]))
    options += [option for option in ("--hold", "--begin=100", "-d afterok:%d" % parent, "--licenses=lic:1", "-w n3") if r.random() < .25]
    lines.append("submit " + " ".join(options).replace("--hold", "") + " --hold")
    job = jobs = jobs + 1
    for node in NODES:
        if r.random() < .15:
            lines.append("node %s drain reason=repair" % node)
    for name in ("r1", "r2"):
        if r.random() < .25:
            lines.append("resv %s create start=%d duration=60 nodes=%s users=root flags=MAINT,IGNORE_JOBS" % (
                name, r.choice([0, START, 86400]), ",".join(r.sample(NODES, r.randint(1, 4)))))
    lines.append("decide")  # A partition that is down would keep plans on drained nodes, for one cycle after its return.
    wide_rivals = any(re.search(r"-p debug -N[24]", line) for line in lines)  # Raising MaxNodes would let them in too.
    rules = ("part debug MaxTime=100", "part debug MaxNodes=1", "part debug State=DOWN", "account a GrpTRES=cpu=2", "account a GrpJobs=1",
             "qos q MaxWall=45", "qos q MaxTRESPerUser=cpu=4", "qos q MaxTRES=node=1")
    lines += [rule for rule in rules if r.random() < .15 and not (wide_rivals and "MaxNodes" in rule)]
    if "--hold" not in options:
        lines.append("release %d" % job)
    lines.append("decide")
    for _ in range(r.choice([0, 0, 2])):
        submit("user=bob -N1 --ntasks-per-node=%d -t%d --nice=100" % (r.choice([1, 4]), r.choice([10, 90])))
    return lines, job


def packed_workload(seed):
    """Like workload(), but only jobs are in the way: of a heterogeneous job, of an array, in blocks or under the responsive policy."""
    r = random.Random(seed)
    kind = r.choice(["components", "array", "blocks", "responsive", "idle node"])
    if kind == "idle node":  # Only a pending job is in its way, which the other workloads rarely produce.
        return ["nodes 4 cpus=4", "submit user=bob -wn1 -c4 -t40", "submit user=bob -N4 -c4 -t10",
                "submit user=alice -wn%d -t90" % r.randint(2, 4), "decide"], 3
    lines = ["nodes 4 cpus=4 gpu=4 mem=4000"] + {
        "blocks": ["config TopologyPlugin=topology/block BlockSizes=2", "switch b1 Nodes=n[1-2]", "switch b2 Nodes=n[3-4]"],
        "responsive": ["config MusterSchedulerPolicy=responsive"]}.get(kind, [])

    def request():
        return "-N%d --ntasks-per-node=%d -t%d%s" % (
            r.choice([1, 1, 2]), r.choice([1, 2, 4]), r.choice([10, 40, 90]), r.choice(["", "", " --gres=gpu:3", " --exclusive"]))

    others = r.randint(3, 8)
    for _ in range(others):
        lines += ["submit user=%s %s" % (r.choice(["bob", "carol"]), request()), "decide"]
    lines += ["submit user=alice " + request() + {"components": " : " + request(), "array": " --array=3"}.get(kind, ""), "decide"]
    return lines, others + 1


def removal(reason, text, job, raise_limits=False):
    """Scenario lines that remove one obstacle, knowing only its text."""
    limit = re.search(r"The limit (\w+)(?: of (\w+))? of (QOS|association) (\w+)", text)
    bound = re.search(r"Partition \w+ has (MaxTime=|MaxNodes=)(\d+)", text)
    reservation = re.search(r"eservation (\w+) has", text)
    jobs = ["%s %s" % ("cancel" if pending else "end", n) for n, pending in re.findall(r"^ +job (\d+) \(\w+, (priority)?", text, re.M)]
    if limit and (is_permanent(text) or raise_limits):
        name, tres, kind, owner = limit.groups()
        return ["%s %s %s=%s" % ("qos" if kind == "QOS" else "account", owner, name, tres + "=1000" if tres else "1000")]
    if bound:
        return ["part debug %s1000" % bound[1]]
    if reservation:
        return ["resv %s delete" % reservation.group(1)]
    return {"JobHeldUser": ["release %d" % job], "BeginTime": ["tick 100"], "Dependency": ["update %d --dependency=" % job],
            "PartitionDown": ["part debug State=UP"],
            "ReqNodeNotAvail": ["node %s resume" % n for n in re.findall(r"^ +node (\w+) ", text, re.M)]}.get(reason, jobs)


def run(program, folder, scenarios):
    """Runs {seed: lines}; returns what each one printed."""
    if not scenarios:
        return {}
    paths = [os.path.join(folder, "seed-%s.scn" % seed) for seed in scenarios]
    for path, lines in zip(paths, scenarios.values()):
        with open(path, "w") as f:
            f.write("\n".join(lines) + "\n")
    done = subprocess.run([program] + paths, capture_output=True, text=True, env=dict(os.environ, SHOW="1"))
    outputs = re.split(r"^(?:ok|FAILED) .*\n", done.stdout, flags=re.M)
    if done.returncode:
        failed = re.search(r"seed-([\d-]+)", done.stderr)
        sys.exit(done.stderr + ("\n".join(scenarios[failed[1]]) if failed else ""))
    return dict(zip(scenarios, outputs))


def after(removals, job, state):
    return list(dict.fromkeys(removals)) + ["decide", "expect job %d state=%s" % (job, state)]


def all_but_one(obstacles, job):
    """For each named rule, the removal of all other obstacles. Nodes and their jobs are no rules: other nodes may do."""
    things = {}
    for reason, text in sorted(obstacles, key=lambda obstacle: obstacle[0] == "Limit"):
        ended = set(removal(reason, text, job)) <= set(things)  # The jobs that use up a limit may hold its nodes too.
        for line in [] if ended else removal(reason, text, job, raise_limits=True):
            things[line] = reason
    rules = [line for line, reason in things.items() if reason not in ("Resources", "Priority", "ReqNodeNotAvail")]
    return [["# left: " + left] + [line for line in things if line != left] for left in rules]


def obstacles_in(text):
    """The kind and the lines of the main cause and of each further obstacle, without a reservation that only matters later."""
    paragraphs = re.findall(r"(?:\A.|^Also).*\n(?:      .*\n)*", text, re.M) if "It requests" in text else []
    return [(next((kind for kind, words in KINDS.items() if re.search(words, lines.splitlines()[0])), "Other"), lines)
            for lines in paragraphs if "When its other obstacles end" not in lines]


def is_permanent(text):
    return "can never start" in text or "permanently:" in text


def check_removal(program, folder, cases):
    for done in range(ROUNDS + 1):
        texts = run(program, folder, {seed: lines + ["show why %d" % job] for seed, (lines, job) in cases.items()})
        cases = {seed: (lines + [*dict.fromkeys(line for each in obstacles_in(texts[seed]) for line in removal(*each, job)), "decide"], job)
                 for seed, (lines, job) in cases.items() if obstacles_in(texts[seed])}
        print("%d jobs wait after %d rounds" % (len(cases), done))
    assert not cases, texts


def main():
    program, first, count = sys.argv[1], int((sys.argv[2:] or [1])[0]), int((sys.argv[3:] or [300])[0])
    print("seeds %d to %d" % (first, first + count - 1))
    cases = {str(seed): (workload if seed % 5 else packed_workload)(seed) for seed in range(first, first + count)}
    seen, lasting, needed = collections.Counter(), {}, {}
    with tempfile.TemporaryDirectory() as folder:
        texts = run(program, folder, {seed: lines + ["show why %d" % job] for seed, (lines, job) in cases.items()})
        for seed, (lines, job) in cases.items():
            obstacles = obstacles_in(texts[seed])
            seen.update(reason for reason, _ in obstacles)
            note = ["# " + line for line in texts[seed].splitlines()]
            for n, others in enumerate(all_but_one(obstacles, job)):
                needed["%s-%d" % (seed, n)] = lines + note + after(others, job, "PENDING")
            assert "can never start" in texts[seed] or "permanently:" not in texts[seed], texts[seed]
            if "can never start" in texts[seed]:
                passing = [line for reason, text in obstacles if not is_permanent(text) for line in removal(reason, text, job)]
                lasting[seed] = lines + note + after(passing + ["tick 200000"], job, "PENDING")
        check_removal(program, folder, cases)
        run(program, folder, lasting)
        run(program, folder, needed)
    print("each of %d named rules kept its job waiting" % len(needed))
    print("%d jobs started, %d of them only after a permanent obstacle was removed; %s" % (len(cases), len(lasting), dict(seen)))
    missing = {"Resources", "Priority", "Licenses", "ReqNodeNotAvail", "Dependency", "BeginTime", "JobHeldUser", "PartitionDown",
               "PartitionTimeLimit", "Limit"} - set(seen)
    assert count < 100 or not missing, "the seeds never produced %s" % missing


if __name__ == "__main__":
    main()
