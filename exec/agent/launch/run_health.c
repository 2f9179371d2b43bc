/* exec/agent/launch/run_health.c: see run_health.h. */
#include "exec/agent/launch/run_health.h"

bool run_health_judge(struct agent *a, bool passed)
{
	a->health_passed = a->health_passed || passed;
	/* Slurm ignores the exit code, so some programs never exit with 0. Those have to drain the node themselves. */
	return passed || (a->health_failed && !a->health_passed);
}

void run_health_periodic_ended(struct agent *a, bool passed)
{
	a->health_passed = a->health_passed || passed;
	a->health_failed = a->health_failed || !passed;
	a->health_running = false;
}
