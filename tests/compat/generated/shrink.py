"""Removes settings from cases for as long as each keeps its kind of difference. A round tries the candidates of all cases together."""


def common_settings(cases):
    return set(cases[0]).intersection(*cases)


def smallest(examples, kinds_of):
    """EXAMPLES is {kind: cases that show it}, and KINDS_OF(cases) runs cases and returns {case: kinds}. Returns {kind: case}.

    No single setting can be removed from a result."""
    best = {kind: min(cases, key=len) for kind, cases in examples.items()}

    def attempt(candidates):
        """Keeps the smallest candidate that differs. Returns all that do."""
        seen = kinds_of([case for cases in candidates.values() for case in cases])
        differing = {kind: [case for case in cases if kind in seen[case]] for kind, cases in candidates.items()}
        for kind, cases in differing.items():
            best[kind] = min([best[kind], *cases], key=len)
        return differing

    # Each other site costs a start of both systems, so first try large steps: no site settings, and only what all examples share.
    attempt({kind: [case.without(case.site), case.without(set(case) - common_settings(examples[kind]))] for kind, case in best.items()})
    unfinished = set(best)
    while unfinished:
        before = {kind: best[kind] for kind in unfinished}
        differing = attempt({kind: [case.without([setting]) for setting in case] for kind, case in before.items()})
        unfinished = {kind for kind in unfinished if differing[kind]}
        needless = {kind: [(set(before[kind]) - set(case)).pop() for case in differing[kind]] for kind in unfinished}
        attempt({kind: [before[kind].without(settings), before[kind].without(settings[::2])] for kind, settings in needless.items()})
    return best
