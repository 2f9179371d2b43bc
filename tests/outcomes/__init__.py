"""Jobs with planted outcomes on real daemons, under restarts and stalls. See deploy/docs/testing.md."""
