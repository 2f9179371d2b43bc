"""The fault campaign. deploy/docs/testing.md describes it."""
