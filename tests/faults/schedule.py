"""Draws the faults of one round. They overlap unless they claim the same part of the cluster."""
import random

from . import limits
from .records import Fault

FAULTS_PER_ROUND = (1, 2, 4, 6, 7, 8, 9, 10)
ROUND_SEC = 26


def choose_targets(kind, controllers, nodes, draw):
    """CONTROLLERS starts with the leader, which is chosen as often as all followers."""
    followers = draw.sample(controllers[1:], len(controllers) - 1)
    order = draw.choice([controllers[:1] + followers, followers[:1] + controllers[:1] + followers[1:]])
    node = draw.choice(nodes)
    return {"controller": order[:1], "majority": order[:len(order) // 2 + 1], "two": order[:2], "controllers": order,
            "node": [node], "nodes": nodes, "node link": [node, order[0]], "site": []}[kind.target]


def plan_round(kinds, controllers, nodes, draw, durations=limits.DURATIONS, most=max(FAULTS_PER_ROUND)):
    faults, count = [], min(draw.choice(FAULTS_PER_ROUND), most)
    for kind in draw.choices(kinds, [kind.weight for kind in kinds], k=3 * count):
        targets = choose_targets(kind, controllers, nodes, draw)
        duration = draw.choices(list(durations), list(durations.values()))[0]
        claims = {claim.replace("@", target) for claim in kind.claims.split() for target in targets or [""]}
        after = [fault for fault in faults if fault.claims & claims]
        start = max([draw.uniform(0, min(2 * count, max(ROUND_SEC - duration, 2)))] + [fault.start + fault.duration + 1 for fault in after])
        # Two silences of one node could add up to its time-out, and two damaged copies are a majority.
        is_repeat = any(claim.endswith("!") for fault in after for claim in fault.claims & claims)
        if len(faults) < count and not is_repeat and (not after or start + duration <= ROUND_SEC):
            faults.append(Fault(kind, targets, start, duration, random.Random(draw.random()), claims, after))
    return faults
