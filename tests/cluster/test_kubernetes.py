"""The container image and the Helm chart, on a real kubelet."""
import json
import re
import shlex
import shutil

import debs
import kubernetes_host
import ldap_site
import release_build
from harness import TOP, Skip, check, equal, test, wait_until
from portable import cached, run
from test_training import PREFIX as PYTORCH, install_pytorch

IMAGE = "localhost/muster:test"
# Values of the released chart. The requests are small, so that all pods fit on any machine.
VALUES = {"image": IMAGE, "imagePullPolicy": "Never", "users": [{"name": "ann", "uid": 2001}],
          "controller": {"resources": {"requests": {"cpu": "100m", "memory": "100Mi"}}},
          "node": {"resources": {"requests": {"cpu": "100m"}}}}
NODES = ["lab-node-0", "lab-node-1"]
HELM = "helm %s lab ./chart -f values.json --wait --timeout 15m"
GATED = "srun sh -c 'echo $(hostname) ${SLURM_RESTART_COUNT-0} >>%s.starts; until [ -e %s.gate ]; do sleep 1; done'"
GPU_NODE = "lab-gpu-0"
CONFIG = """MaxNodeCount=1024
SlurmdTimeout=60
DefMemPerCPU=500
GresTypes=gpu
Prolog=/etc/slurm/prolog.sh
NodeSet=small Feature=small
NodeSet=accelerated Feature=gpu
PartitionName=debug Nodes=small Default=YES MaxTime=90
PartitionName=gpu Nodes=accelerated
"""
SSSD_CONF = """[sssd]
services = nss, pam
domains = example
[domain/example]
id_provider = ldap
ldap_uri = ldap://%s
ldap_search_base = %s
ldap_id_use_start_tls = false
ldap_auth_disable_tls_never_use_in_production = true
""" % (kubernetes_host.ADDRESS, ldap_site.BASE)
# The first two lines are those of most training scripts.
TRAIN = """#!/bin/bash
export MASTER_ADDR=$(scontrol show hostnames "$SLURM_JOB_NODELIST" | head -n 1)
export MASTER_PORT=29500
export STOP_FILE=$PWD/stop OMP_NUM_THREADS=1 PYTHONUNBUFFERED=1
srun %s/bin/torchrun --nnodes=2 --nproc_per_node=1 --rdzv_id="$SLURM_JOB_ID" --rdzv_backend=c10d \\
    --rdzv_endpoint="$MASTER_ADDR:$MASTER_PORT" paced.py
""" % PYTORCH
# The example, which waits in the middle. Each rank keeps more in shared memory than a container has by default.
PACED = """import os, pathlib, time, torch, train
shared = torch.ones(100 << 20, dtype=torch.uint8).share_memory_()
def batch(data, step, plain=train.batch):
    while step == 50 and not os.path.exists("train.gate"):
        pathlib.Path("halfway." + os.environ["SLURMD_NODENAME"]).touch()
        time.sleep(0.5)
    return plain(data, step)
def first_loss(model, inputs, plain=train.loss):
    train.loss = plain
    print("untrained %.4f\\n" % plain(model.module, train.load_data()).item(), end="")
    return plain(model, inputs)
train.batch, train.loss = batch, first_loss
train.train("model.pt", 200)
"""


def training_values(ssh_key):
    """A character device stands in for the GPU, and a resource that no device plugin serves for Kubernetes' part of it."""
    def host_path(name, path):
        return {"volumes": [{"name": name, "hostPath": {"path": path}}], "volumeMounts": [{"name": name, "mountPath": path}]}
    return dict(
        VALUES, config=CONFIG, users=[{"name": "ann", "uid": 2001, "sshKeys": [ssh_key]}], sssd={"config": SSSD_CONF},
        configFiles={"gres.conf": "NodeName=%s Name=gpu File=/dev/full\n" % GPU_NODE,
                     "prolog.sh": '#!/bin/sh\necho "$SLURMD_NODENAME" >>"/home/prolog.$SLURM_JOB_ID"\n'},
        controller=dict(VALUES["controller"], **host_path("backups", "/srv/backups")),
        node=dict(VALUES["node"], memoryMiB=1500, conf="Feature=small", **host_path("pytorch", PYTORCH)),
        nodeSets={"gpu": {"replicas": 1, "memoryMiB": 600, "gpus": 1, "gpuResource": "example.com/gpu", "conf": "Feature=gpu"}},
        backup={"enabled": True, "size": "1Gi"}, fetchJwks=True, web={"behindTlsProxy": True},
        login={"ssh": {"enabled": True, "config": "PasswordAuthentication yes"}})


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

    def write(self, name, text):
        """Writes a file in ann's home."""
        self.user("printf %%s %s >%s" % (shlex.quote(text), name)).ok()

    def wait_for_busy(self, names):
        command = "kubectl get pods -l muster/busy=true -o 'jsonpath={.items[*].metadata.name}'"
        wait_until("the label on %s alone" % names, 120, lambda: self.host.run(command).out.split() == names, 2)

    def wait_for_controllers(self):
        self.host.run("kubectl rollout status --timeout 15m statefulset/lab-controller --request-timeout 0", timeout=900).ok()
        wait_until("three members", 300, lambda: sorted(self.roles().values()) == ["follower", "follower", "leader"], 2)


def check_values(host):
    host.run("helm lint --strict ./chart -f values.json").ok()
    for option, message in (("image=", "set image"), ("controller.replicas=2", "replicas"), ("config=SlurmUser=root", "the chart writes"),
                            ("nodes.replicas=3", "nodes"), ("nodeSets.a.gpus=1", "GresTypes=gpu"), ("nodeSets.a.gpu=1", "gpu"),
                            ("nodeSets.controller.cpus=1", "nodeSets has the name"), ("configFiles.a=$'#!/bin/sh\\r\\n'", "CRLF"),
                            ("sssd.config=a,sssd.existingSecret=b", "remove one")):
        host.run("helm template lab ./chart -f values.json --set " + option).refused(message)
    # A site may have given the released chart its own shared memory and search domains.
    own = {"volumes": [{"name": "shm", "emptyDir": {"medium": "Memory"}}], "volumeMounts": [{"name": "shm", "mountPath": "/dev/shm"}],
           "pod": {"dnsConfig": {"searches": ["example.org"]}}}
    host.path("/srv/own.json").write_text(json.dumps({"node": own}))
    for values in ("-f values.json -f own.json", "-f gpu-values.yaml --set serviceMonitor.enabled=false"):
        host.run("set -o pipefail; helm template other ./chart %s | kubectl create --dry-run=server --validate=strict -f -" % values).ok()


def install(site):
    """Installs the released chart."""
    host = site.host
    shutil.copytree(TOP + "/deploy/helm/muster", host.path("/srv/chart"))
    shutil.copy(TOP + "/deploy/helm/gpu-values.yaml", host.path("/srv"))
    run(*release_build.GIT, "archive", "-o", host.path("/srv/released.tar"), release_build.COMMIT, "deploy/helm/muster")
    host.path("/srv/values.json").write_text(json.dumps(VALUES))
    check_values(host)
    site.add_volumes(5)
    # The image is this release's, whose muster-web needs an option to listen on the network as the released one does.
    command = (HELM % "install").replace("./chart", "./deploy/helm/muster") + " --set 'web.args={--behind-tls-proxy}'"
    host.run("tar -xf released.tar && " + command, timeout=1000).ok()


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
    equal(sorted(node["name"] for node in listed), [GPU_NODE, *NODES], "the nodes that the server lists")


def evict(lab, pod):
    eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
    return lab.host.run("echo '%s' | kubectl create --raw /api/v1/namespaces/default/pods/%s/eviction -f -" % (eviction, pod))


def upgrade_chart(lab):
    """The old values alone are enough, and the nodes' old pods are protected."""
    lab.host.run("helm upgrade lab ./chart --reuse-values --wait --timeout 15m", timeout=1000).ok()
    lab.wait_for_controllers()
    lab.wait_for_busy(NODES)
    evict(lab, NODES[0]).refused("disruption budget")
    check("ExclusiveUser=YES" in lab.user("scontrol show partition debug").ok().out, "users still share nodes")
    lab.user("curl -sS http://lab-web:6820/").refused("connect")


def lose_controller(lab):
    """The leader's pod is deleted, and an eviction is refused meanwhile."""
    leader, *others = sorted(lab.roles(), key=lambda name, roles=lab.roles(): roles[name] != "leader")
    before = lab.pods()
    lab.host.run("kubectl cordon kube && kubectl delete pod " + leader, timeout=300).ok()
    wait_until("another leader", 120, lambda: "leader" in [role for name, role in lab.roles().items() if name != leader], 2)
    evict(lab, others[0]).refused("disruption budget")
    lab.host.run("kubectl uncordon kube").ok()
    lab.wait_for_controllers()
    check(lab.pods()[leader]["status"]["podIP"] != before[leader]["status"]["podIP"], "the leader's pod kept its address")


def change_values(lab):
    """This replaces all three controllers."""
    lab.host.run("mkdir backups && ssh-keygen -q -t ed25519 -N '' -f key").ok()
    lab.host.run("""kubectl patch node kube --subresource status -p '{"status": {"capacity": {"example.com/gpu": 1}}}'""").ok()
    lab.host.path("/srv/values.json").write_text(json.dumps(training_values(lab.host.path("/srv/key.pub").read_text().strip())))
    lab.host.run(HELM % "upgrade" + " --set controller.replicas=5").refused("cannot change")
    before = {name: pod["metadata"]["uid"] for name, pod in lab.pods().items() if "controller" in name}
    lab.host.path("/srv/refused.conf").write_text(CONFIG + "MCSPlugin=mcs/user\n")
    lab.host.run(HELM % "upgrade" + " --set-file config=refused.conf", timeout=1000).refused("pre-upgrade")
    check("MCSPlugin=mcs/user" in lab.host.run("kubectl logs job/lab-check").ok().out, "the check does not name the setting")
    equal({name: lab.pods()[name]["metadata"]["uid"] for name in before}, before, "the controllers' pods after the refusal")
    lab.host.run(HELM % "upgrade", timeout=1000).ok()
    lab.wait_for_controllers()
    check("MaxTime=01:30:00" in lab.user("scontrol show partition debug").ok().out, "helm upgrade has not changed the time limit")
    lab.host.run("kubectl exec lab-controller-0 -c controller -- touch /srv/backups/written && test -e backups/written").ok()


def check_sidecars(lab):
    """Each controller writes a backup that can be restored. The configuration names no identity provider."""
    def in_pod(command):
        return lab.host.run("kubectl exec lab-controller-0 -c controller -- sh -c " + shlex.quote(command), timeout=120)
    wait_until("three backups with keys", 300, lambda: len(in_pod("ls /var/backups/muster/*/*/files.tar.gz").out.split()) == 3, 2)
    in_pod("cd /var/backups/muster/lab-controller-0/* && tar -xzOf files.tar.gz var/lib/muster/keys/cluster.secret | "
           "cmp - /var/lib/muster/keys/cluster.secret && muster restore . /tmp/restored --name lab-controller-0").ok()
    check("needs jwks" in lab.host.run("kubectl logs lab-controller-0 -c jwks").ok().out, "the keys are not fetched")


def replace_nodes(lab):
    """Idle nodes can be evicted, and return with the new values."""
    lab.wait_for_busy([])
    for node in NODES:
        evict(lab, node).ok()
    lab.wait_for("sinfo -h -N -o %N:%R:%m:%G:%t", [GPU_NODE + ":gpu:600:gpu:1:idle"] + [node + ":debug:1500:(null):idle" for node in NODES])
    limits = lab.pods()[GPU_NODE]["spec"]["containers"][0]["resources"]["limits"]
    equal(limits, {"example.com/gpu": "1", "memory": "800Mi"}, "the limits of the GPU node's container")
    command = "srun -p gpu --gpus=1 sh -c 'cat /home/prolog.$SLURM_JOB_ID; echo $SLURM_STEP_GPUS; getent hosts %s'" % NODES[0]
    lab.wait_for(command + " | cut -d ' ' -f 1", sorted([GPU_NODE, "0", lab.pods()[NODES[0]]["status"]["podIP"]]))
    lab.user("getent hosts " + GPU_NODE).ok()


def check_ssh(lab):
    """ann logs in with her key, and a user of the directory with a password. The host key outlasts the pod."""
    address = lab.host.run("kubectl get service lab-login -o 'jsonpath={.spec.clusterIP}'").ok().out
    ssh = "ssh -F none -o UserKnownHostsFile=/srv/known_hosts -o StrictHostKeyChecking=accept-new -o ConnectTimeout=10 %s " + address
    with_key = ssh % "-o BatchMode=yes -i key -l %s"
    with_password = "PASSWORD=%s SSH_ASKPASS=/srv/askpass SSH_ASKPASS_REQUIRE=force " + ssh % "-o NumberOfPasswordPrompts=1 -l carol"
    lab.host.run("printf '#!/bin/sh\\necho $PASSWORD\\n' | install /dev/stdin askpass").ok()
    equal(lab.host.run(with_key % "ann" + " srun id -un").ok().out, "ann\n", "the owner of a job from SSH")
    equal(lab.host.run(with_password % "right" + " srun sh -c \"'id -un; pwd'\"").ok().out, "carol\n/home/work\n", "a directory user's job")
    lab.host.run(with_password % "wrong" + " true").refused("Permission denied")
    for user in ("root", "carol"):
        lab.host.run(with_key % user + " true").refused("Permission denied")
    lab.host.run("kubectl exec %s -c node -- ls /etc/sssd/sssd.conf /etc/ssh/keys" % NODES[0]).refused("sssd.conf", "keys")
    return lambda: lab.host.run(with_key % "ann" + " true").code == 0


def check_service_monitor(lab):
    """There is no Prometheus operator, so the test follows the ServiceMonitor to its targets."""
    rendered = "helm template lab ./chart -f values.json --set serviceMonitor.enabled=true -s templates/monitor.yaml"
    spec = json.loads(lab.host.run(rendered + " | kubectl patch --local -f - --type merge -p {} -o json").ok().out)["spec"]
    selector = ",".join("%s=%s" % label for label in spec["selector"]["matchLabels"].items())
    slices = json.loads(lab.host.run("kubectl get endpointslices -o json -l " + selector).ok().out)["items"]
    targets = ["%s:%d" % (endpoint["addresses"][0], port["port"]) for row in slices for endpoint in row["endpoints"]
               for port in row["ports"] if port["name"] == spec["endpoints"][0]["port"]]
    equal(len(targets), 3, "the number of targets")
    for target in targets:
        script = "import urllib.request as r; print(r.urlopen('http://%s/metrics').read().decode())" % target
        check("muster_quorum" in lab.host.run("python3 -c " + shlex.quote(script)).ok().out, "%s serves no metrics", target)


def train_through_drain(lab):
    """kubectl drain evicts the idle node and gives up on the two that train."""
    with open(TOP + "/deploy/examples/train.py") as file:
        lab.write("train.py", file.read())
    lab.write("paced.py", PACED)
    lab.write("train.sh", TRAIN)
    job = lab.user("sbatch --parsable -N2 --mem=1500 -o train.out train.sh").ok().out.strip()
    lab.wait_for("ls halfway.*", ["halfway." + node for node in NODES])
    lab.wait_for_busy(NODES)
    before = lab.pods()
    lab.host.run("kubectl drain kube --delete-emptydir-data --timeout 20s", timeout=120).refused("disruption budget", *NODES)
    lab.host.run("kubectl uncordon kube").ok()
    lab.wait_for_controllers()
    after = lab.pods()
    kept = [node for node in (GPU_NODE, *NODES) if node in after and after[node]["metadata"]["uid"] == before[node]["metadata"]["uid"]]
    equal(kept, NODES, "the nodes that kept their pods")
    equal(lab.finish_job("train", job), ["COMPLETED"], "the runs of the training job")
    output = lab.user("cat train.out").ok().out
    starts = sorted(line for line in output.splitlines() if " starts after " in line)
    equal(starts, ["rank 0 starts after step 0", "rank 1 starts after step 0"], "the starts of the ranks")
    untrained, trained = (float(re.search(r"(?m)^%s (\S+)" % word, output)[1]) for word in ("untrained", "loss"))
    check(trained < untrained, "the model has not learned:\n%s", output)


def lose_node(lab):
    job = lab.start_job("requeued")
    lab.host.run("kubectl delete pod " + NODES[1], timeout=300).ok()
    lab.wait_for("cat requeued.starts", ["%s %d" % (node, restarts) for node in NODES for restarts in (0, 1)])
    equal(lab.finish_job("requeued", job), ["NODE_FAIL", "COMPLETED"], "the runs of the job")


@test(sizes="full", build="plain", seconds=900, host="network", prolog=False, own_cpus=1)
def test_helm_chart(t):
    """The kubelet restarts a controller that other tests keep from answering its probes."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    kubernetes_host.programs()
    install_pytorch()
    ldap_files = ldap_site.download()
    site = kubernetes_host.Site(t, build_image())
    ldap_site.Server(site.host, ldap_files, [ldap_site.user_entry("carol", 3001, 3001) + "userPassword: right\n",
                                             ldap_site.group_entry("carol", 3001)])
    lab = Release(site.host)
    with site.logs_on_failure():
        install(site)
        run_first_job(lab)
        t.say("installed")
        job = lab.start_job("kept")
        upgrade_chart(lab)
        lose_controller(lab)
        change_values(lab)
        check_sidecars(lab)
        equal(lab.finish_job("kept", job), ["COMPLETED"], "the runs of the job")
        equal(len(lab.user("cat kept.starts").ok().out.splitlines()), 2, "its tasks")
        t.say("upgraded")
        replace_nodes(lab)
        check_web_page(lab)
        can_log_in = check_ssh(lab)
        check_service_monitor(lab)
        train_through_drain(lab)
        t.say("trained")
        wait_until("SSH to the new login pod, with the known host key", 120, can_log_in, 2)
        lose_node(lab)
        restarted = [name for name, pod in lab.pods().items()
                     if any(row["restartCount"] for row in pod["status"]["containerStatuses"] + pod["status"]["initContainerStatuses"])]
        equal(restarted, [], "pods whose containers ended by themselves")
