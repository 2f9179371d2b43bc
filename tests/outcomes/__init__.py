"""Jobs with planted outcomes on real daemons, under restarts and stalls. See deploy/docs/internals/checkers.md."""
