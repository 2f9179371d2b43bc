"""What tests/run and tests/cluster/run are made of. See deploy/docs/internals/testing.md."""
