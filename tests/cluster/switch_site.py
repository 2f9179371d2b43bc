"""Two hosts for switch-node, with real apt and dpkg, and no mirror.

Muster is the build under test, in small packages with the relations of the real ones. Slurm and systemd are stand-ins."""
import os
import pathlib
import re
import shutil

from harness import TOP, check, wait_until
from hosts import Site, run

CONF = """ClusterName=%s
SlurmctldHost=head
SlurmctldPort=7817
SlurmctldParameters=enable_configless
SlurmUser=root
StateSaveLocation=/var/lib/muster/%%n
SlurmdSpoolDir=/var/spool/muster/%%n
SlurmdParameters=config_overrides
SlurmdLogFile=/var/log/slurm/agent.log
SlurmctldLogFile=/var/log/slurm/musterd.log
DefMemPerCPU=10
Epilog=/srv/epilog
NodeName=n1 CPUs=4 RealMemory=100
PartitionName=all Nodes=n1 Default=YES
"""
PROGRAMS = ("cli/muster", "log/ctld/musterd", "log/program/muster-program", "exec/muster-agent", "exec/muster-shepherd")
COMMANDS = ("muster", "sacctmgr", "salloc", "sbatch", "scancel", "scontrol", "sinfo", "squeue", "srun")
SYSTEMCTL = r"""#!/bin/bash
[ "$1" != --quiet ] || { shift; exec >/dev/null; }
verb=$1 unit=${*: -1}
unit=${unit%.service}
[ ! "$SYSTEMD_OFFLINE" ] || exit 0
runs() { case $1 in muster*) pgrep -x "$1" ;; *) [ -e "/run/$1.active" ] ;; esac >/dev/null; }
case $verb in
is-active) if runs $unit; then echo active; else echo inactive; exit 3; fi ;;
is-enabled) [ -e /etc/$unit.enabled ] && echo enabled || echo disabled ;;
disable) rm -f /etc/$unit.enabled ;;
enable) touch /etc/$unit.enabled; [ "$2" != --now ] || systemctl start $unit ;;
start) runs $unit || case $unit in
    muster-agent) . /etc/default/slurmd; setsid -f muster-agent -D $SLURMD_OPTIONS ;;
    musterd) setsid -f musterd -D; until scontrol ping; do sleep 0.1; done ;;
    *) touch /run/$unit.active; sed -i s/+not_responding// /srv/slurm-node ;;
    esac >/dev/null 2>&1 ;;
stop) rm -f /run/$unit.active; while [ $unit = muster-agent ] && pkill -x $unit; do sleep 0.1; done ;;
esac
"""
SCONTROL = r"""#!/bin/bash
[ "$*" != "show config" ] || exec printf '%s\n' 'AuthInfo  = (null)' 'SlurmUser = root(0)'
state=$(cut -d'|' -f1 /srv/slurm-node)
case $3 in
State=RESUME) echo "idle|none" ;;
State=DRAIN) echo "${state/+drain/}+drain|${4#Reason=}" ;;
esac >/srv/slurm-node
"""
# As Debian's packages do, this starts the daemon, also one that the site had disabled.
POSTINST = "#!/bin/sh\nsystemctl enable --now %s\n"
# Kills switch-node after each of these commands, the first time that it has these arguments.
KILLER = """unset BASH_ENV
after() {
    command "$@" || return
    [[ $* =~ ^(systemctl.(stop|start|enable)|dpkg.*--(purge|install)|apt-get.install.*deb$|mv|timeout.*update|scontrol) ]] || return 0
    [[ $* = *--simulate* || $* = *--download-only* ]] || grep -qsxF "$*" /run/killed ||
        { echo "$*" >>/run/killed; kill -9 $$; exit 1; }
}
for name in systemctl dpkg apt-get mv timeout scontrol; do eval "$name() { after $name \\"\\$@\\"; }"; done
"""
INVENTORY = """dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\\n' | grep -v '^.[nc]' |
    grep -e slurm -e muster -e sackd -e libsite
apt-mark showauto | grep -e slurm -e libsite; apt-mark showhold; apt-get check >/dev/null || echo broken
ls /etc/*.enabled /run/*.active; ls -d /var/lib/muster-switch* 2>/dev/null; md5sum /etc/default/slurmd /etc/slurm/* /usr/bin/scontrol
stat -c '%A %U %n' /usr/lib/libsite.so /var/lib/slurm-spool; dpkg-query -W -f '${Conffiles}\\n' slurmd | cut -d' ' -f2,3 | sort"""


def relations(package):
    """The fields Provides and Conflicts of a real package."""
    control = pathlib.Path(TOP, "deploy/debian/control").read_text()
    paragraph = re.search(r"^Package: %s\n.*?^Description" % package, control, re.M | re.S)[0]
    fields = "".join(re.findall(r"^(?:Provides|Conflicts): .*\n(?: .*\n)*", paragraph, re.M))
    return fields.replace("${slurm:Version}", "24.05.0").replace(", ${muster:Provides}", "")


class SwitchSite:
    def __init__(self, t):
        self.site = Site(t, ["head", "n1"], with_packages=False)
        self.head, self.node, self.srv = self.site["head"], self.site["n1"], self.site.dir / "packages"
        self.architecture = self.node.run("dpkg --print-architecture").ok().out.strip()
        for directory in ("bin", "sbin"):
            (self.srv / "muster" / directory).mkdir(parents=True)
        for program in PROGRAMS:
            shutil.copy(os.path.join(os.environ["MUSTER_BUILD"], program), self.srv / "muster/bin")
        shutil.copy(os.path.join(TOP, "deploy/portable/muster-setup"), self.srv / "muster/sbin")
        shutil.copyfile(os.path.join(TOP, "deploy/portable/switch-node"), self.srv / "switch-node")
        (self.srv / "killer").write_text(KILLER)
        (self.srv / "epilog").write_text("#!/bin/sh\n")
        (self.srv / "epilog").chmod(0o755)
        for host in (self.head, self.node):
            host.path("/usr/bin/systemctl").write_text(SYSTEMCTL)
            host.run("chmod 755 /usr/bin/systemctl; mkdir -p /var/log/slurm; rm -rf /etc/apt/sources.list*").ok()
        self.make_packages()
        self.set_slurm("idle|none")
        self.node.run("""set -e; apt-mark showauto | xargs -r apt-mark -qq manual; dpkg -i old/*.deb; rm -r old
                         apt-mark auto libsite slurm-client; apt-mark hold slurmd; systemctl stop sackd; systemctl disable sackd
                         mkdir /etc/slurm; echo SlurmctldHost=head >/etc/slurm/slurm.conf; echo '# edited' >>/etc/default/slurmd""").ok()
        self.start_controller()

    def package(self, path, name, source, fields, files):
        """FILES gives the text of each file, the target of a link as a Path, or None for a directory."""
        tree = self.site.dir / "trees" / name
        control = "Package: %s\nSource: %s\nVersion: 1.0\nArchitecture: %s\nMaintainer: a <a@b.invalid>\nDescription: a\n%s"
        for file, content in {"DEBIAN/control": control % (name, source, self.architecture, fields), **files}.items():
            (tree / file).parent.mkdir(parents=True, exist_ok=True)
            if content is None:
                (tree / file).mkdir(mode=0o700)
            elif isinstance(content, pathlib.Path):
                (tree / file).symlink_to(content)
            else:
                (tree / file).write_text(content)
                (tree / file).chmod(0o755 if content.startswith("#!") else 0o644)
        (self.srv / path).parent.mkdir(exist_ok=True)
        run("dpkg-deb", "-Znone", "--build", tree, self.srv / path)

    def make_packages(self):
        programs = pathlib.Path("/srv/muster/bin")
        self.package("muster-client_1.0_%s.deb" % self.architecture, "muster-client", "muster", relations("muster-client"),
                     {"etc/muster/keys/.keep": "", **{"usr/bin/" + name: programs / "muster" for name in COMMANDS}})
        self.package("muster-node_1.0_%s.deb" % self.architecture, "muster-node", "muster", relations("muster-node"),
                     {"usr/sbin/muster-agent": programs / "muster-agent"})
        self.package("old/lib.deb", "libsite", "libsite", "", {"usr/lib/libsite.so": "a library\n"})
        self.package("old/client.deb", "slurm-client", "slurm-wlm", "Depends: libsite\n",
                     {"usr/bin/scontrol": SCONTROL, "usr/bin/sinfo": "#!/bin/sh\ncat /srv/slurm-node\n"})
        self.package("old/slurmd.deb", "slurmd", "slurm-wlm", "",
                     {"lib/systemd/system/slurmd.service": "", "etc/default/slurmd": "# original\n", "etc/logrotate.d/slurmd": "\n",
                      "var/lib/slurm-spool": None, "DEBIAN/conffiles": "/etc/default/slurmd\n/etc/logrotate.d/slurmd\n",
                      "DEBIAN/postinst": POSTINST % "slurmd"})
        self.package("old/sackd.deb", "sackd", "slurm-wlm", "",
                     {"lib/systemd/system/sackd.service": "", "DEBIAN/postinst": POSTINST % "sackd"})
        self.package("old/check.deb", "site-slurm-check", "site", "Depends: slurm-client\n", {})
        self.package("pinned.deb", "site-slurm-pinned", "site", "Depends: slurm-client (= 1.0)\n", {})

    def start_controller(self):
        self.head.run("mkdir -p /etc/muster /run/systemd/system; ln -s /srv/muster/bin/musterd /usr/sbin").ok()
        self.head.run("ln -s muster muster/bin/squeue; " +
                      "; ".join("ln -s /srv/muster/bin/muster /usr/bin/" + name for name in COMMANDS)).ok()
        self.head.path("/etc/muster/muster.conf").write_text(CONF % self.site.cluster)
        self.head.path("/etc/muster/cgroup.conf").write_text("CgroupPlugin=disabled\n")
        self.head.run("systemctl start musterd").ok()
        wait_until("the cluster", 60, lambda: self.head.run("sinfo").code == 0)

    def slurm(self):
        """The node's state and reason in Slurm."""
        return (self.srv / "slurm-node").read_text().strip()

    def set_slurm(self, line):
        (self.srv / "slurm-node").write_text(line + "\n")

    def inventory(self):
        return self.node.run(INVENTORY).out.splitlines()

    def switch(self, words, variables=""):
        return self.node.run("%s bash switch-node %s" % (variables, words.replace("muster", "muster head:7817")), timeout=200)

    def switch_with_kills(self, words):
        self.node.run("rm -f /run/killed").ok()
        for kills in range(40):
            done = self.switch(words, "BASH_ENV=/srv/killer")
            if done.code not in (137, -9):
                done.ok()
                check(kills >= 5, "switch-node %s was killed only %d times", words, kills)
                return
        check(False, "switch-node %s does not get to its end", words)
