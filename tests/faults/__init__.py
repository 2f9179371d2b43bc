"""The fault campaign. deploy/docs/internals/checkers.md describes it."""
