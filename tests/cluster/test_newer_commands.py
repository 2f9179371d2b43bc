"""Additions of Slurm 25.05 to 26.05 that take more than a line of tests/compat/additions/query.toml."""
import json
import pathlib
import pwd

import rest
from harness import USER, check, equal, test, wait_until
from test_control_characters import PLANTED, harm_in, on_terminal
from test_web import TOKENS, job_body


def words(c, line, *more):
    return c.run(*line.split(), *more).ok().out.split()


def configure(c, line, name, text):
    pathlib.Path(c.dir, name).write_text(text)
    with pathlib.Path(c.dir, "muster.conf").open("a") as conf:
        conf.write(line + "\n")
    c.run("scontrol", "reconfigure").ok()


@test(prolog=False)
def test_sluids_as_ids(t):
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    api = rest.Client(rest.serve(c), rest.token_of(c))

    def sluid(job):
        return words(c, "squeue -h -O Sluid -j", job)[0]

    job = c.sbatch("--mem=100", "--wrap", "sleep 600")
    array = c.sbatch("--mem=100", "--array=1-2", "--wrap", "sleep 600")
    wait_until("three running jobs", 60, lambda: words(c, "squeue -h -o %t") == ["R"] * 3)
    first = sluid(job)
    wait_until("sstat", 60, lambda: c.run("sstat", "-nPo", "JobID", "-j", first + ".batch").out == "%d.batch\n" % job)
    equal(words(c, "srun --jobid", first, "printenv", "SLURM_JOB_ID"), [str(job)], "the job of a step")
    c.run("scontrol", "requeuehold", first).ok()
    wait_until("the requeue", 60, lambda: words(c, "squeue -h -o %t -j", job) == ["PD"])
    second = sluid(job)
    equal(words(c, "sacct -nPX -o SLUID,State -j", first + "," + second), [first + "|REQUEUED", second + "|PENDING"], "both runs")
    equal(words(c, "sacct -nPX -o State -j", first), ["REQUEUED"], "the first run")
    equal([words(c, "squeue -h -o %i -j", run) for run in (first, second)], [[], [str(job)]], "the queue by SLUID")
    equal(api.get("/slurm/v0.0.45/job/" + second).ok()["jobs"][0]["job_id"], job, "the job by REST")
    equal([record["sluid"] for record in api.get("/slurmdb/v0.0.45/job/" + first).ok()["jobs"]], [first], "the record by REST")

    for command in ("scancel", "scancel --me", "scontrol release"):
        c.run(*command.split(), first).refused(first)
    api.delete("/slurm/v0.0.45/job/" + first).refused(404, first)
    for malformed in (first[:-1], "sZ" + first[2:], first[:-1] + "U", first + "_1"):
        c.run("scancel", malformed).refused("Invalid job id")
    equal(sorted(words(c, "squeue -h -o %t")), ["PD", "R", "R"], "the jobs after requests for a run that is over")

    # One task has the array's own number, which otherwise stands for all.
    tasks = dict(word.split("=") for word in words(c, "squeue -h -o %A=%i -j", array))
    c.run("scancel", first, second, sluid(tasks.pop(str(array)))).refused(first)
    equal(words(c, "squeue -h -t PD,R -o %i"), list(tasks.values()), "the job that was not named")
    c.run("scancel", array).ok()


@test(sizes="ci full", prolog=False)
def test_step_files_stay_text(t):
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch(c.script('#!/bin/sh\nsrun -o "$1" sleep 600\n'), "step\udcff" + PLANTED, user=USER)
    wait_until("the step", 60, lambda: c.run("squeue", "-hs%d.0" % job).out)
    for line in ("scontrol show step", "squeue -s -O StdOut:0", "sacct -aP -o StdOut"):
        shown = on_terminal(c, *line.split())
        equal(("Grüße" in shown, harm_in(shown)), (True, None), line)
    record = json.loads(c.run("sacct", "-j%d.0" % job, "--json=v0.0.45").ok().out)["jobs"][0]
    equal(record["steps"][0]["step"]["stdout"], c.home + "/step\ufffd" + PLANTED, "the name in JSON")
    c.run("scancel", job).ok()


@test(sizes="ci full", prolog=False)
def test_scancel_admin_comment(t):
    c = t.cluster(controllers=1, nodes=1)
    job, array = (c.sbatch("-H", option, "--wrap", "true", user=USER) for option in ("-Jone", "--array=1-2"))
    c.run("scancel", "--admin-comment=mine", job, user=USER).refused("--admin-comment")
    c.run("scancel", "--admin-comment=abuse", "--name=one").ok()
    c.run("scancel", "--admin-comment=late", job, 999, "%d_2" % array).ok()
    equal(c.run("sacct", "-anPX", "-j", "%d,%d" % (job, array), "-o", "AdminComment,State").ok().out.splitlines(),
          ["abuse|CANCELLED by 0", "|PENDING", "late|CANCELLED by 0"], "the records")


@test(sizes="ci full", prolog=False)
def test_node_topology_update(t):
    c = t.cluster(controllers=1, nodes=3, settings=TOKENS)
    configure(c, "TopologyPlugin=topology/block", "topology.conf", "BlockName=b1 Nodes=n[1-2]\nBlockName=b2 Nodes=n3\nBlockSizes=2\n")
    api = rest.Client(rest.serve(c), rest.token_of(c))

    def blocks():
        return [word[len("Nodes="):] for word in words(c, "scontrol show topology") if word.startswith("Nodes=")]

    c.run("scontrol", "update", "NodeName=n2", "Topology=default:b2", user=USER).refused()
    for place, cause in (("default:b9", "b9"), ("b2", "TOPOLOGY:UNIT"), ("default:b1,default:b2", "twice")):
        c.run("scontrol", "update", "NodeName=n2", "Topology=" + place).refused(cause)
    c.run("scontrol", "update", "NodeName=n[1-3]", "State=DRAIN", "Reason=move").ok()
    refused = c.run("scontrol", "update", "NodeName=n[1-3]", "State=RESUME", "Topology=default:b9")
    equal((refused.code, refused.err.count("b9")), (1, 1), "the exit code and the errors for a bad value on three nodes")
    c.run("scontrol", "update", "NodeName=n[1-3]", "State=RESUME").ok()
    c.run("scontrol", "update", "NodeName=n2", "Topology=default:b2").ok()
    equal(blocks(), ["n1", "n[2-3]"], "the blocks after the update")
    equal(sorted(words(c, "srun -N2 printenv SLURMD_NODENAME")), ["n2", "n3"], "the nodes of a job")
    printed = c.run("scontrol", "show", "topoconf").ok().out
    c.run("scontrol", "update", "NodeName=n2", "Topology=").ok()
    equal(blocks(), ["n[1-2]", "n3"], "the blocks after clearing")
    configure(c, "", "topology.yaml", printed)
    equal(blocks(), ["n1", "n[2-3]"], "the blocks of the printed file")

    api.post("/slurm/v0.0.45/node/n3", {"topology_str": "default:b1"}).ok()
    equal(blocks(), ["n[1,3]", "n2"], "the blocks after the request")
    equal(api.get("/slurm/v0.0.45/node/n3").ok()["nodes"][0]["topology"], "default:b1", "the node's topology")
    c.run("scontrol", "update", "NodeName=n[1-3]", "InstanceId=a,b").refused("each of the 3 nodes")


@test(prolog=False)
def test_newer_filter_fields(t):
    c = t.cluster(controllers=1, nodes=2, settings={"AllowSpecResourcesUsage": "yes"})
    configure(c, "JobSubmitPlugins=lua", "job_submit.lua", """
function slurm_job_submit(d) slurm.log_user("saw %d", d[d.name]) return slurm.SUCCESS end
function slurm_job_modify() return slurm.SUCCESS end
""")
    for field, option in (("segment_size", "--segment"), ("core_spec", "--core-spec"), ("thread_spec", "--thread-spec")):
        said = c.run("sbatch", "-HN2", "-J", field, option + "=2", "--wrap", "true").ok().err
        check("saw 2\n" in said, "the filter's %s: %s", field, said)


@test(sizes="ci full", prolog=False)
def test_web_submits_for_user_id(t):
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    url, path, owner = rest.serve(c), "/slurm/v0.0.45/job/submit", pwd.getpwnam(USER)
    root = rest.Client(url, rest.token_of(c))
    for fields in ({"user_id": USER}, {"user_id": str(owner.pw_uid), "group_id": str(owner.pw_gid)}):
        job = root.post(path, job_body(c, "echo $(id -u) $(id -g)", standard_output="out.%j", **fields)).ok()["job_id"]
        c.wait_ended(job)
        equal(c.read("out.%d" % job), "%d %d\n" % (owner.pw_uid, owner.pw_gid), "the identity of the job")
    root.post(path, job_body(c, user_id="no-such-user")).refused(400, "user_id", "no-such-user")
    mixed = {"script": "#!/bin/sh\n", "jobs": [job_body(c, user_id=name)["job"] for name in (USER, "root")]}
    root.post(path, mixed).refused(403, "user_id")
    for client in (rest.Client(url, rest.token_of(c), USER), rest.Client(url, rest.token_of(c, USER))):
        client.post(path, job_body(c, user_id="0")).refused(403, "user_id")
    job = root.post(path, job_body(c, hold=True)).ok()["job_id"]
    equal(words(c, "squeue -h -o %u -j", job), ["root"], "the owner of root's next job")
