"""Faults of the network."""
import concurrent.futures
import threading

import inject
from harness import check, local


def cut(bed, fault):
    """The link between two hosts drops all packets."""
    with inject.cut_link(bed, *fault.targets):
        yield


def one_way(bed, fault):
    """A link drops the packets of one direction."""
    with inject.cut_link(bed, *fault.targets, one_way=True):
        yield


def flap(bed, fault):
    """A link fails and returns about every second."""
    ending = threading.Event()

    def toggle():
        while True:
            with inject.cut_link(bed, *fault.targets):
                ending.wait(fault.draw.uniform(0.2, 2))
            if ending.wait(fault.draw.uniform(0.2, 1.5)):
                return
    with concurrent.futures.ThreadPoolExecutor() as executor:
        flapping = executor.submit(toggle)
        try:
            yield
        finally:
            ending.set()
        flapping.result()


def peers_of(bed, name):
    return [other for other in bed.controllers() if other != name]


def close_peer_port(bed, fault):
    """A firewall blocks connections to a controller's peer port, but not those that it opens."""
    host = local.describe(bed.c, fault.target)
    rule = ("to", host["addr"], "ipproto", "tcp", "dport", str(host["peer"]), "prohibit")
    for peer in peers_of(bed, fault.target):
        local.ip("-n", local.netns_name(bed.c, peer), "rule", "add", *rule)
        with inject.socket_on(bed, peer) as probe:
            check(probe.connect_ex((host["addr"], host["peer"])) != 0, "%s still reaches the peer port", peer)
    yield
    for peer in peers_of(bed, fault.target):
        local.ip("-n", local.netns_name(bed.c, peer), "rule", "del", *rule)


def cut_from_peers(bed, fault):
    """One or two controllers lose the others. Nodes and users still reach them."""
    others = [name for name in bed.controllers() if name not in fault.targets]
    with inject.together(inject.cut_link(bed, name, *others) for name in fault.targets):
        yield


def unplug(bed, fault):
    """A host loses its whole network."""
    with inject.unplugged(bed, fault.target):
        yield


def cut_from_controllers(bed, fault):
    """The switch between the controllers and the nodes fails."""
    with inject.together(inject.cut_link(bed, name, *fault.targets) for name in bed.controllers()):
        yield
