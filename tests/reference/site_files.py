"""The files that all hosts of the reference site have on top of their root."""
import pathlib
import shutil

import ldap_site
from portable import run

HERE = pathlib.Path(__file__).resolve().parent
ADDRESSES = {"storage": "192.0.2.1", "login": "192.0.2.2", "n1": "192.0.2.11", "n2": "192.0.2.12", "n3": "192.0.2.13"}
# Each user has a group of the same name and ID.
USERS = {"alice": 20001, "bob": 20002, "carol": 20003, "dave": 20004, "neighbor": 20005, "First.Last@ad.example.org": 20006}
GROUPS = {"physics": (30001, ["alice", "bob"]), "chemistry": (30002, ["alice", "carol", "neighbor"])}
MODULES = ("gcc/12", "gcc/13", "cuda/12.4", "python/3.11")
SITE_PROGRAMS = ("prolog", "epilog", "health")
# An empty unit file masks the unit.
MASKED_UNITS = ("getty.target timers.target nfs-client.target tmp.mount dev-hugepages.mount dev-mqueue.mount sys-kernel-config.mount "
                "sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount modprobe@.service ldconfig.service").split()
MASKED_UNITS += ["systemd-%s.service" % name for name in (
    "binfmt firstboot journal-catalog-update journal-flush modules-load remount-fs sysctl sysusers tmpfiles-setup-dev "
    "tmpfiles-setup-dev-early update-utmp update-utmp-runlevel").split()]


def conf_key(line):
    word = line.split()[0].lower()
    if word.startswith(("partitionname=", "nodename=", "nodeset=")):
        return word
    return word.partition("=")[0]


def configuration(lines=()):
    """The files of /etc/slurm, by name. Each of LINES replaces the line of slurm.conf with the same key, and "Key=" deletes it."""
    files = {path.name: path.read_text() for path in (HERE / "files/etc/slurm").iterdir()}
    files.update(dict.fromkeys(SITE_PROGRAMS, (HERE / "scripts/site-program").read_text()))
    lines = [line for line in lines if line.strip()]
    replaced = set(map(conf_key, lines))
    kept = [line for line in files["slurm.conf"].splitlines() if conf_key(line) not in replaced]
    added = [line for line in lines if line.lower() != conf_key(line) + "="]
    files["slurm.conf"] = "\n".join(kept + added) + "\n"
    return files


def mode_of(text):
    return 0o755 if text.startswith("#!") else 0o644


def directory_entries():
    entries = ["dn: %s\nobjectClass: domain\ndc: example\n" % ldap_site.BASE]
    for name, uid in USERS.items():
        entries += [ldap_site.user_entry(name, uid, uid, home="/home/" + name, shell="/bin/bash"), ldap_site.group_entry(name, uid)]
    return "\n".join(entries + [ldap_site.group_entry(name, *group) for name, group in GROUPS.items()])


def generated(conf_files):
    files = {"etc/slurm/" + name: text for name, text in conf_files.items()}
    files["etc/hosts"] = "127.0.0.1 localhost\n" + "".join("%s %s\n" % (address, name) for name, address in ADDRESSES.items())
    files.update(("etc/systemd/system/" + unit, "") for unit in MASKED_UNITS)
    files["etc/resolv.conf"] = ""
    files["etc/ldap/slapd.conf"] = ldap_site.SLAPD_CONF
    files["etc/lmod/modulespath"] = "/opt/modulefiles\n"
    files["site/entries.ldif"] = directory_entries()
    files["site/users"] = "".join("%s %d\n" % user for user in USERS.items())
    for module in MODULES:
        text = 'prepend_path("PATH", "/opt/apps/{0}/bin")\nsetenv("{1}_HOME", "/opt/apps/{0}")\n'
        files["opt/modulefiles/%s.lua" % module] = text.format(module, module.split("/")[0].upper())
    return files


def make_key(path):
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path)


def write(top, files):
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)
        (top / name).chmod(mode_of(text))


def make(top, packages, conf_files):
    """Creates the directory TOP. Its site/ has the scripts, the .deb files PACKAGES, and the key of the tests' connection."""
    shutil.copytree(HERE / "files", top)
    shutil.copytree(HERE / "scripts", top / "site")
    write(top, generated(conf_files))
    for name in SITE_PROGRAMS:
        (top / "etc/slurm" / (name + ".d")).mkdir()
    for package in packages:
        shutil.copy(package, top / "site")
    keys = top / "site/home/.ssh"
    keys.mkdir(parents=True)
    run("chmod", "-R", "go=rX", top)
    make_key(top / "site/key")
    make_key(keys / "id_ed25519")
    shutil.copy(keys / "id_ed25519.pub", keys / "authorized_keys")
    run("chmod", "-R", "go=", keys.parent, top / "etc/sssd/sssd.conf")
    shutil.copytree(keys.parent, top / "root")
