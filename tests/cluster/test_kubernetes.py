"""The container image and the Helm chart, on a real kubelet."""
import json
import shlex
import shutil

import debs
import kubernetes_host
from harness import TOP, check, equal, test, wait_until
from portable import cached, run

IMAGE = "localhost/muster:test"
# The requests are small, so that all pods fit on any machine.
VALUES = {"image": IMAGE, "imagePullPolicy": "Never", "users": [{"name": "ann", "uid": 2001}],
          "controller": {"resources": {"requests": {"cpu": "100m", "memory": "100Mi"}}},
          "node": {"resources": {"requests": {"cpu": "100m"}}}}
NODES = ["lab-node-0", "lab-node-1"]
HELM = "helm %s lab ./chart -f values.json --wait --timeout 15m"
GATED = "srun sh -c 'echo $(hostname) ${SLURM_RESTART_COUNT-0} >>%s.starts; until [ -e %s.gate ]; do sleep 1; done'"


def build_image():
    packages = debs.build()
    with cached("image", debs.source_digest("")) as (directory, stale):
        if stale:
            directory.mkdir()
            run(TOP + "/deploy/build-image", "--name", IMAGE, packages["muster-client"].rpartition("/")[0], directory / "image.tar")
    return directory / "image.tar"


class Release:
    def __init__(self, host):
        self.host = host

    def user(self, command):
        return self.host.run("kubectl exec deploy/lab-login -- runuser -l ann -c " + shlex.quote(command), timeout=120)

    def pods(self):
        return {pod["metadata"]["name"]: pod for pod in json.loads(self.host.run("kubectl get pods -o json").ok().out)["items"]}

    def roles(self):
        return {row["name"]: row["role"] for row in json.loads(self.user("muster controller list --json").out)["controllers"]}

    def wait_for(self, command, expected):
        wait_until("%r from %s" % (expected, command), 300, lambda: sorted(self.user(command).out.splitlines()) == expected, 2)

    def start_job(self, name):
        """A job on both nodes that runs until finish_job."""
        job = self.user("sbatch --parsable -N2 --wrap " + shlex.quote(GATED % (name, name))).ok().out.strip()
        self.wait_for("cat %s.starts" % name, [node + " 0" for node in NODES])
        return job

    def finish_job(self, name, job):
        """Returns the states of its runs."""
        self.user("touch %s.gate" % name).ok()
        self.wait_for("sacct -nXP -o State -j " + job, ["COMPLETED"])
        return self.user("sacct -nXP --duplicates -o State -j " + job).ok().out.split()

    def wait_for_controllers(self):
        self.host.run("kubectl rollout status --timeout 15m statefulset/lab-controller --request-timeout 0", timeout=900).ok()
        wait_until("three members", 300, lambda: sorted(self.roles().values()) == ["follower", "follower", "leader"], 2)


def install(site):
    host = site.host
    shutil.copytree(TOP + "/deploy/helm/muster", host.path("/srv/chart"))
    host.path("/srv/values.json").write_text(json.dumps(VALUES))
    host.run("helm lint --strict ./chart -f values.json").ok()
    for option, message in (("image=", "set image"), ("controller.replicas=2", "replicas"), ("config=SlurmUser=root", "the chart writes"),
                            ("nodes.replicas=3", "nodes")):
        host.run("helm template lab ./chart -f values.json --set " + option).refused(message)
    site.add_volumes(4)
    host.run(HELM % "install", timeout=1000).ok()


def run_first_job(lab):
    lab.wait_for("sinfo -h -N -o %N:%t", [node + ":idle" for node in NODES])
    output = lab.user("sbatch -Q -W -N2 -o first.out --wrap 'srun sh -c \"echo \\$(id -un) \\$(hostname)\"' && cat first.out").ok().out
    equal(sorted(output.splitlines()), ["ann " + node for node in NODES], "the job's output")
    mounts = lab.host.run("kubectl exec lab-node-0 -c node -- findmnt -rn -t cgroup,cgroup2 -o VFS-OPTIONS").ok().out
    equal({options.split(",")[0] for options in mounts.split()}, {"ro"}, "how the node's cgroups are mounted")


def check_web_page(lab):
    address = lab.host.run("kubectl get service lab-web -o 'jsonpath={.spec.clusterIP}'").ok().out
    token = lab.user("scontrol token").ok().out.strip().split("=", 1)[1]

    def get(path):
        script = "import urllib.request as r; print(r.urlopen(r.Request(%r, headers=%r)).read().decode())"
        return lab.host.run("python3 -c " + shlex.quote(script % ("http://%s:6820/%s" % (address, path), {"X-SLURM-USER-TOKEN": token})))
    wait_until("the web page", 60, lambda: "<title>" in get("").out and get("slurm/v0.0.41/ping").code == 0, 2)
    listed = json.loads(get("slurm/v0.0.41/nodes").ok().out)["nodes"]  # Dynamic nodes are listed in the order in which they registered.
    equal(sorted(node["name"] for node in listed), NODES, "the nodes that the server lists")


def evict(lab, pod):
    eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
    return lab.host.run("echo '%s' | kubectl create --raw /api/v1/namespaces/default/pods/%s/eviction -f -" % (eviction, pod))


def lose_controllers(lab):
    """The leader's pod is deleted, an eviction is refused meanwhile, and a changed configuration replaces all three."""
    job = lab.start_job("kept")
    leader, *others = sorted(lab.roles(), key=lambda name, roles=lab.roles(): roles[name] != "leader")
    before = lab.pods()
    lab.host.run("kubectl cordon kube && kubectl delete pod " + leader, timeout=300).ok()
    wait_until("another leader", 120, lambda: "leader" in [role for name, role in lab.roles().items() if name != leader], 2)
    evict(lab, others[0]).refused("disruption budget")
    lab.host.run("kubectl uncordon kube").ok()
    lab.wait_for_controllers()
    check(lab.pods()[leader]["status"]["podIP"] != before[leader]["status"]["podIP"], "the leader's pod kept its address")

    config = "MaxNodeCount=1024\nSlurmdTimeout=60\nDefMemPerCPU=500\nPartitionName=debug Nodes=ALL Default=YES MaxTime=90\n"
    lab.host.path("/srv/values.json").write_text(json.dumps(dict(VALUES, config=config)))
    lab.host.run(HELM % "upgrade" + " --set controller.replicas=5").refused("cannot change")
    lab.host.run(HELM % "upgrade", timeout=1000).ok()
    lab.wait_for_controllers()
    equal(lab.user("sinfo -h -o %l").ok().out, "1:30:00\n", "the time limit after helm upgrade")
    lab.host.run(HELM % "upgrade" + " --set adopt=true", timeout=1000).ok()
    check("has adopted Muster" in lab.host.run("kubectl logs job/lab-adopt").ok().out, "the adoption did not run")
    equal(lab.finish_job("kept", job), ["COMPLETED"], "the runs of the job")
    equal(len(lab.user("cat kept.starts").ok().out.splitlines()), 2, "its tasks")


def lose_node(lab):
    """The nodes were started with files that the kubelet has replaced by now."""
    for node in NODES:
        command = "kubectl exec %s -c node -- cat /etc/slurm/slurm.conf" % node
        wait_until("the new file on " + node, 300, lambda: "MaxTime=90" in lab.host.run(command).out, 2)
    job = lab.start_job("requeued")
    lab.host.run("kubectl delete pod " + NODES[1], timeout=300).ok()
    lab.wait_for("cat requeued.starts", ["%s %d" % (node, restarts) for node in NODES for restarts in (0, 1)])
    equal(lab.finish_job("requeued", job), ["NODE_FAIL", "COMPLETED"], "the runs of the job")


@test(sizes="full", build="plain", seconds=600, host="network", prolog=False)
def test_helm_chart(t):
    kubernetes_host.programs()
    site = kubernetes_host.Site(t, build_image())
    lab = Release(site.host)
    with site.logs_on_failure():
        install(site)
        run_first_job(lab)
        check_web_page(lab)
        t.say("installed")
        lose_controllers(lab)
        lose_node(lab)
        restarted = [name for name, pod in lab.pods().items() if any(row["restartCount"] for row in pod["status"]["containerStatuses"])]
        equal(restarted, [], "pods whose containers ended by themselves")
