"""A Kubernetes cluster of one host: a real API server, scheduler, controllers, kubelet, kube-proxy, CoreDNS and containerd.

The host is one of systemd_hosts.py without systemd, on an overlay of this machine's root. So it has its own cgroup subtree and firewall
rules, cannot set this machine's sysctls, and has no route to the outside."""
import json
import pathlib
import shutil

import hosts
import systemd_hosts
from harness import Skip, wait_until
from portable import cached, leave_network, run

PROGRAMS = "kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm etcd coredns"
ADDRESS, PODS, SERVICES = hosts.NETWORK + "11", "10.244.0.0/24", "10.96.0.0/24"
KUBECONFIG = "/srv/kubeconfig"
# The kubelet sets these for the whole kernel, unless it reads the values that it wants. It reads them from plain files of the host.
SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
           "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
FILES = {
    "/srv/tokens.csv": "secret,admin,admin,system:masters\n",
    KUBECONFIG: json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test",
                      "cluster": {"server": "https://%s:6443" % ADDRESS, "certificate-authority": "/srv/pki/apiserver.crt"}}],
        "users": [{"name": "admin", "user": {"token": "secret"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}),
    "/srv/kubelet.json": json.dumps({
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
        "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock", "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local",
        "resolvConf": "", "failSwapOn": False, "localStorageCapacityIsolation": False, "evictionHard": {"memory.available": "1Mi"},
        "oomScoreAdj": 0}),
    "/srv/containerd.toml": """version = 2
root = "/srv/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/srv/cni"}
""",
    "/srv/cni/pods.conflist": json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [{
        "type": "bridge", "bridge": "pods", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": PODS}}]}),
    "/srv/Corefile": ".:53 {\n kubernetes cluster.local in-addr.arpa {\n  kubeconfig %s test\n }\n}\n" % KUBECONFIG,
}
CONTROL_PLANE = [
    "containerd --config /srv/containerd.toml",
    "etcd --data-dir /srv/etcd --heartbeat-interval 1000 --election-timeout 5000",
    "kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir /srv/pki --token-auth-file /srv/tokens.csv --authorization-mode RBAC "
    "--advertise-address %s --service-cluster-ip-range %s --service-account-issuer test --service-account-key-file /srv/accounts.key "
    "--service-account-signing-key-file /srv/accounts.key --kubelet-preferred-address-types InternalIP" % (ADDRESS, SERVICES)]
CLIENTS = [
    "kube-controller-manager --kubeconfig %s --leader-elect=false --secure-port 0 --node-monitor-grace-period 5m "
    "--root-ca-file /srv/pki/apiserver.crt" % KUBECONFIG,
    "kube-scheduler --kubeconfig %s --leader-elect=false --secure-port 0" % KUBECONFIG,
    "kubelet --kubeconfig %s --config /srv/kubelet.json --root-dir /srv/kubelet --node-ip %s" % (KUBECONFIG, ADDRESS),
    "kube-proxy --kubeconfig %s --conntrack-max-per-core 0 --oom-score-adj 0 --cluster-cidr %s" % (KUBECONFIG, PODS),
    "coredns -conf /srv/Corefile"]


def programs():
    """The directory with Kubernetes' programs and Helm, from conda-forge."""
    if not shutil.which("micromamba"):
        raise Skip("micromamba is needed to fetch Kubernetes")
    with cached("kubernetes", PROGRAMS) as (prefix, stale):
        if stale:
            run("micromamba", "create", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge", *PROGRAMS.split())
    return prefix / "bin"


def build_pause_image(work, file):
    """Every pod has a container that only holds its namespaces."""
    buildah = ["buildah", "--root", work / "storage", "--runroot", work / "run", "--storage-driver", "vfs"]
    container = run(*buildah, "from", "scratch").strip()
    run(*buildah, "add", container, "/bin/busybox", "/busybox")
    run(*buildah, "config", "--entrypoint", '["/busybox", "sleep", "inf"]', container)
    run(*buildah, "commit", container, "oci-archive:%s:localhost/pause:1" % file)


class Host(systemd_hosts.Host):
    # With cgroup v2, a cgroup that delegates its controllers may hold no process.
    first_process = "mkdir /sys/fs/cgroup/init && echo 1 >/sys/fs/cgroup/init/cgroup.procs || :\n" + hosts.Host.first_process

    def entry(self):
        return systemd_hosts.join([path / "daemons" for path in self.cgroups]) + super().entry()

    def start_services(self):
        """The kubelet must open the kernel's log, and gets an empty one."""
        self.run("ln -s null /dev/kmsg && mount --make-rshared / && ip route add %s dev eth0" % SERVICES).ok()
        for name, value in SYSCTLS.items():
            self.run("file=$(mktemp) && echo %d >$file && mount --bind $file /proc/sys/%s" % (value, name)).ok()

    def start(self, command):
        self.run("setsid -f %s >/srv/%s.log 2>&1" % (command, command.split()[0])).ok()

    def logs(self):
        """Those of the pods."""
        return {"/".join(path.parts[-3:]): path.read_text(errors="replace") for path in self.root.glob("var/log/pods/*/*/*.log")}


class Site(hosts.Site):
    """`host` runs kubectl and helm, and has the image in the archive IMAGE. The test leaves this machine's network."""
    host_class = Host
    prepare = "rm -f /etc/hosts /etc/hostname"

    def __init__(self, t, image):
        directory = programs()
        leave_network()
        super().__init__(t, ["kube"], with_packages=False)
        host = self.host = self["kube"]
        shutil.copytree(directory, host.path("/srv/bin"))
        host.env.update(PATH="/srv/bin:" + hosts.PATH, KUBECONFIG=KUBECONFIG)
        for name, text in FILES.items():
            host.path(name).parent.mkdir(exist_ok=True)
            host.path(name).write_text(text)
        shutil.copy(image, host.path("/srv/image.tar"))
        build_pause_image(self.dir, pathlib.Path(self.dir, "packages/pause.tar"))

        host.run("openssl genrsa -out accounts.key").ok()
        for command in CONTROL_PLANE:
            host.start(command)
        wait_until("the API server", 300, lambda: host.run("kubectl get --raw /readyz").out == "ok", 2)
        host.run("ctr -n k8s.io images import pause.tar && ctr -n k8s.io images import image.tar", timeout=600).ok()
        for command in CLIENTS:
            host.start(command)
        wait_until("the kubelet", 300, lambda: " Ready " in host.run("kubectl get nodes").out, 2)

    def add_volumes(self, count):
        """There is no provisioner, so claims are bound to directories of the host."""
        for number in range(count):
            volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "volume%d" % number},
                      "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce", "ReadWriteMany"],
                               "hostPath": {"path": "/srv/volumes/%d" % number, "type": "DirectoryOrCreate"}}}
            self.host.run("echo '%s' | kubectl create --validate=false -f -" % json.dumps(volume)).ok()
