"""sbcast to real agents, each in its own network namespace. The kernel counts the bytes, and every copy is compared with the source."""
import json
import pathlib
import re
import subprocess
import time

import harness
from broadcast_site import CLUSTER, MIB, SETTINGS, Site, failed_nodes

WIDTH = 16
HEADERS = 1.05  # of TCP and the encryption


def pin_neighbours(site):
    """All namespaces share the kernel's limit of 1,024 ARP entries, which does not count permanent ones."""
    devices = {"hub": "br0", "c1": "eth0", **dict.fromkeys(site.nodes, "eth0")}
    links = [json.loads(subprocess.check_output(site.on(host, "ip", "-j", "addr", "show", device)))[0] for host, device in devices.items()]
    for host, device in devices.items():
        lines = ["neigh replace %s lladdr %s dev %s nud permanent\n" % (link["addr_info"][0]["local"], link["address"], device)
                 for link in links]
        subprocess.run(site.on(host, "ip", "-batch", "-"), input="".join(lines), text=True, check=True)


def peak_mib(pid):
    try:
        found = re.search(r"VmHWM:\s*(\d+)", pathlib.Path("/proc/%d/status" % pid).read_text())
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return int(found[1]) / 1024 if found else 0


def report(bench, site, what, before, result, expected_failures):
    """Returns the most copies that a host has sent."""
    copies, missing = site.copies_since(before), site.without_copy("file")
    bench.row("%d nodes, %s: sbcast sends" % (len(site.nodes), what), copies["hub"], "copies",
              busiest_node=max(copies[node] for node in site.nodes), nodes_named=len(failed_nodes(result)), nodes_without_file=len(missing))
    harness.equal((failed_nodes(result), missing), (expected_failures, expected_failures),
                  "nodes named and without the file (%s)" % result.err)
    harness.equal((result.code, site.names()), (1 if expected_failures else 0, {"file"}), "the exit code and the nodes' files")
    for disk in site.disk.values():
        (disk / "file").unlink(missing_ok=True)
    return max(copies.values())


def measure_memory(site, sbcast):
    peaks = {"sbcast": 0, "a receiver": 0}
    while sbcast.poll() is None:
        peaks["sbcast"] = max(peaks["sbcast"], peak_mib(sbcast.pid))
        peaks["a receiver"] = max([peaks["a receiver"]] + [peak_mib(pid) for node in site.nodes for pid in site.receivers(node)])
        time.sleep(0.001 * len(site.nodes))
    peaks["an agent"] = max(peak_mib(harness.local.child_of(site.c.c, node)) for node in site.nodes)
    return peaks


def measure(bench, nodes, large_mib, small_mib):
    cluster = bench.cluster({**SETTINGS, "TreeWidth": str(WIDTH)}, nodes=nodes, **CLUSTER)
    for host_number, node in enumerate(cluster.c["nodes"].values(), 12):  # The usual addresses suffice for 154 nodes.
        node["addr"] = "10.98.0.%d" % host_number
    site, peaks = Site(cluster), {}
    pin_neighbours(site)
    for size_mib in (small_mib, large_mib):
        site.source.write_bytes(bench.draw.randbytes(size_mib * MIB))
        before, sbcast = site.sent_bytes(), site.send("file")
        peaks[size_mib] = measure_memory(site, sbcast)
        most = report(bench, site, "%d MiB" % size_mib, before, site.finish(sbcast), [])
        harness.check(most <= WIDTH * HEADERS, "a host sent %.1f copies", most)
    for who, peak in peaks[large_mib].items():
        bench.row("%d nodes, %d MiB: peak memory of %s" % (nodes, large_mib, who), peak, "MiB",
                  with_small_file=peaks[small_mib][who], ratio=peak / peaks[small_mib][who])

    site.source.write_bytes(bench.draw.randbytes(small_mib * MIB))
    before = site.sent_bytes()
    report(bench, site, "--treewidth=off", before, site.finish(site.send("file", "--treewidth=off")), [])
    before = site.sent_bytes()
    with site.during_copy("file", rate="80mbit") as sbcast:
        harness.wait_until("a third of the copy", 120, lambda: site.copies_since(before)["hub"] > WIDTH / 3)
        site.kill_node("n1")
    report(bench, site, "a forwarding node killed", before, site.finish(sbcast), ["n1"])
    cluster.down()


def bench_broadcast(bench):
    measure(bench, 24, large_mib=bench.sized(16, 32, 64), small_mib=4)
    if bench.size == "full":
        measure(bench, 240, large_mib=16, small_mib=4)
