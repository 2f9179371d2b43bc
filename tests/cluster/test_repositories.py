"""The signed apt and dnf repositories, as Debian's apt and dnf see them."""
import gzip
import os
import pathlib
import re
import shutil
import subprocess

import debs
import install_page
import portable
import repositories
import systemd_hosts
from harness import TOP, check, equal, test, wait_until
from portable import run
from playbook import Playbook

FULL = {"sizes": "full", "build": "plain", "seconds": 900, "host": "network", "prolog": False}
# Stands for Slurm's packages: their names, a configuration file, a unit that they disable on removal, and a site's package that needs them.
SLURM_SPEC = """Name: slurm
Version: 22.05.9
Release: 1
Summary: -
License: none
%description
%install
mkdir -p %{buildroot}/etc/slurm %{buildroot}/usr/bin %{buildroot}/usr/lib/systemd/system
cd %{buildroot}
echo theirs | tee etc/slurm/slurm.conf etc/slurm/cgroup.conf usr/bin/sbatch
printf '[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n' >usr/lib/systemd/system/slurmd.service
%files
%config(noreplace) /etc/slurm/*
/usr/bin/sbatch
%package slurmd
Summary: -
Requires: slurm%{?_isa} = 22.05.9-1
%description slurmd
%files slurmd
/usr/lib/systemd/system/slurmd.service
%preun slurmd
systemctl --no-reload disable --now slurmd.service
%package -n site-tools
Summary: -
Requires: slurm
%description -n site-tools
%files -n site-tools
"""
DNF_REPOSITORY = "[muster]\nbaseurl={0}\ngpgcheck=1\nrepo_gpgcheck=1\ngpgkey={1}\nmetadata_expire=0\nskip_if_unavailable=0\n"


def check_refusals(t, key):
    def refusal(*words):
        done = subprocess.run([TOP + "/deploy/" + words[0], *words[1:]], capture_output=True, text=True)
        equal(done.returncode, 1, "the exit code of " + " ".join(words))
        return done.stderr

    check("no secret key absent" in refusal("build-packages", "--sign-key", "absent", t.dir + "/out"), "a missing key is not named")
    check(not os.path.exists(t.dir + "/out"), "the build began without a key")
    check("several keys" in refusal("build-repository", "cluster.invalid", t.dir), "an ambiguous key is not refused")
    check("no .deb or .rpm" in refusal("build-repository", key, t.dir), "an empty directory is not refused")


@test(**FULL)
def test_apt_repository(t):
    packages = debs.build()
    site = systemd_hosts.Site(t, ["login"])
    host, directory = site["login"], site.dir / "packages"
    key, other = repositories.make_key(t, "site"), repositories.make_key(t, "other")
    check_refusals(t, key)
    repositories.publish(other, directory, packages.values())
    host.path("/etc/apt/keyrings/muster.asc").write_text(run("gpg", "--armor", "--export", key))
    host.path("/etc/apt/sources.list.d/muster.list").write_text("deb [signed-by=/etc/apt/keyrings/muster.asc] %s ./\n"
                                                                % site.serve(t, directory))
    host.run("apt-get update").refused("not signed")

    repositories.publish(key, directory, [])
    host.run("apt-get update").ok()
    with open(next(directory.glob("muster-web_*")), "r+b") as package:
        package.write(b"changed")
    host.run("apt-get install -y muster-web", timeout=300).refused("Hash Sum mismatch")
    host.run("apt-get install -y muster-client && sinfo -V", timeout=300).ok()

    for path in directory.glob("*.deb"):
        path.unlink()
    repositories.publish(key, directory, [])
    equal((directory / "Packages").read_text(), "", "the index after the last package was deleted")


@test(**FULL)
def test_install_page_under_systemd(t):
    """The page's commands as they stand. CI runs them without systemd."""
    packages = debs.build()
    site = systemd_hosts.Site(t, install_page.CONTROLLERS + ["n1", "login"])
    for package in packages.values():
        shutil.copy(package, site.dir / "packages")
    site["n1"].add_gpus(install_page.GPUS)
    for host in site.hosts.values():
        host.run("dpkg -i /mirror/*.deb").ok()
    key = site["head1"].path("/etc/munge/munge.key").read_bytes()
    for host in site.hosts.values():
        host.path("/etc/munge/munge.key").write_bytes(key)
        host.run("systemctl restart munge && systemctl set-environment FAKE_NVML=/etc/fake-gpus").ok()
    with site.logs_on_failure():
        install_page.follow(site, systemd=True)
        wait_until("a job", 60, lambda: site["login"].run("srun --gpus=1 hostname", user="ann").out == "n1\n")


def make_rpm_site(t, names):
    """Hosts with MUNGE, and with dnf as their package manager. /srv has the packages of the portable build, and those of SLURM_SPEC."""
    files = portable.build(os.uname().machine) / "files"
    site = systemd_hosts.Site(t, names)
    (site.dir / "slurm.spec").write_text(SLURM_SPEC)
    run("rpmbuild", "-bb", "-D", "_topdir %s/rpm" % site.dir, "-D", "_rpmdir %s/packages/slurm" % site.dir, site.dir / "slurm.spec")
    run("cp", "-r", files / "host", site.dir / "packages")
    for host in site.hosts.values():
        host.run("""dpkg -i /mirror/*.deb && rpm -i host/*/*.rpm && mkdir -p /etc/yum.repos.d /etc/dnf/vars /etc/sysconfig &&
            echo 9 >/etc/dnf/vars/releasever""", timeout=300).ok()
    return site, files


@test(sizes="full", build="plain", prolog=False)
def test_rpm_signing(t):
    """The given packages stay as they are, and a published one changes only with its content or the key."""
    work = pathlib.Path(t.dir)
    directory = work / "repository"
    (work / "slurm.spec").write_text(SLURM_SPEC)
    run("rpmbuild", "-bb", "-D", "_topdir %s/rpm" % work, "-D", "_rpmdir %s/built" % work, work / "slurm.spec")
    first, second, third = built = sorted(work.glob("built/*/*.rpm"))
    key, other = repositories.make_key(t, "site"), repositories.make_key(t, "other")

    def publish(signer, packages):
        """Returns the content and the modification time of each package in the index."""
        repositories.publish(signer, directory, packages)
        index = gzip.decompress(next(directory.glob("repodata/*primary.xml.gz")).read_bytes()).decode()
        listed = sorted(directory / name for name in re.findall('<location href="(.*?)"', index))
        equal(sorted(directory.glob("signed-rpms/*/*")), listed, "the signed copies")
        database = ["--dbpath", work / signer]
        run("rpmkeys", *database, "--import", directory / "muster.asc")
        for path in listed:
            check("digests signatures OK" in run("rpmkeys", *database, "--checksig", path), "%s is not signed", path)
        return {path.name: (path.read_bytes(), path.stat().st_mtime_ns) for path in listed}

    before = publish(key, [first, second])
    after = publish(key, [third])
    equal(sorted(after), [path.name for path in built], "the packages in the index")
    check(before.items() <= after.items(), "a published package was signed again")
    (directory / first.name).unlink()
    equal(sorted(publish(other, [])), [second.name, third.name], "the packages after a deletion, with another key")
    check(all((directory / path.name).read_bytes() == path.read_bytes() for path in (second, third)), "a given package was changed")

    index = (directory / "repodata/repomd.xml").read_text()
    (directory / "damaged.rpm").write_text("no package")
    refused = subprocess.run([TOP + "/deploy/build-repository", other, directory], capture_output=True, text=True)
    check(refused.returncode == 1 and "cannot sign %s/damaged.rpm" % directory in refused.stderr, "a damaged package: %s", refused.stderr)
    equal((directory / "repodata/repomd.xml").read_text(), index, "the index after a refusal")
    for path in directory.glob("*.rpm"):
        path.unlink()
    equal(publish(other, []), {}, "the packages after the last was deleted")


@test(**FULL)
def test_dnf_repository(t):
    site, files = make_rpm_site(t, ["n1"])
    host, directory = site["n1"], site.dir / "repository"
    key, other = repositories.make_key(t, "site"), repositories.make_key(t, "other")
    host.path("/etc/muster.asc").write_text(run("gpg", "--armor", "--export", key))
    repositories.publish(other, directory, files.glob("*.rpm"))
    host.path("/etc/yum.repos.d/muster.repo").write_text(DNF_REPOSITORY.format(site.serve(t, directory), "file:///etc/muster.asc"))
    host.run("rpm -i slurm/*/*.rpm && systemctl enable slurmd && echo edited >/etc/slurm/slurm.conf").ok()
    host.run("dnf install -y muster-node", timeout=300).refused("GPG signature")

    repositories.publish(key, directory, [])
    host.run("dnf install -y muster-node", timeout=300).ok()
    equal(sorted(host.run("rpm -qa --qf '%{NAME}\\n'").ok().out.split()),
          ["gpg-pubkey", "host", "muster-client", "muster-node", "site-tools"], "the packages after Slurm's were replaced")
    equal(host.run("cd /etc/slurm && grep '' *; systemctl is-enabled muster-agent").out, "edited\nenabled\n", "Slurm's file, and the unit")
    check("Nothing to do" in host.run("dnf install -y slurm slurm-slurmd", timeout=300).ok().out, "Slurm's names are not provided")
    host.run("sinfo -V && slurmd -C && test -d /usr/lib64/muster").ok()
    bundled = re.findall(r"^bundled\((\S+)\) = \d[\w.]*$", host.run("rpm -q --provides muster-client").ok().out, re.M)
    equal({"gnutls", "mbedtls", "rocksdb", "raft", "glibc"} - set(bundled), set(), "bundled libraries that are not declared")


@test(**FULL)
def test_ansible_role_with_dnf(t):
    """One host is in all groups."""
    site, files = make_rpm_site(t, ["solo"])
    play = Playbook(t, site, {group: ["solo"] for group in ("muster_controllers", "muster_nodes", "muster_web")})
    repositories.publish(play.key, play.repository, files.glob("*.rpm"))
    play.variables["muster_package_manager"] = "dnf"
    with site.logs_on_failure():
        play.run().ok()
        equal(site["solo"].run("srun hostname", user="ann").ok().out, "solo\n", "a user's job")
        site["solo"].run("rpm -q muster-web && systemctl is-active muster-web").ok()
        play.check_unchanged()

        # A health check drains with scontrol, as an administrator would.
        health = "#!/bin/sh\nscontrol update NodeName=solo State=DRAIN Reason=unhealthy\n"
        play.variables.update(muster_config="HealthCheckProgram=/etc/slurm/health.sh\nHealthCheckInterval=1\n", muster_wait_seconds=30,
                              muster_config_files={"health.sh": health}, muster_backup_timer=True, muster_backup_dir="/mnt/absent/muster")
        play.run().refused("/mnt/absent, the parent of muster_backup_dir")
        play.variables["muster_backup_dir"] = "/var/backups/muster"
        site["solo"].run("rm -rf /var/backups").ok()  # RHEL has no such directory.
        play.run().refused("Node solo is", "unhealthy")

        # Only the backups survive a reinstallation.
        site["solo"].run("systemctl start muster-backup.service && systemctl stop musterd muster-agent && "
                         "rm -rf /etc/muster /var/lib/muster /var/lib/muster-ansible", timeout=300).ok()
        play.run().refused("belong to an earlier cluster", "solo:/var/backups/muster/muster-")
        check(not site["solo"].path("/etc/muster").exists(), "the role has made a new key")
