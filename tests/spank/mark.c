/* A SPANK plugin that leaves a variable in each task, so that a job can tell whether the plugin ran. */
#include <slurm/spank.h>

SPANK_PLUGIN(mark, 1)

int slurm_spank_task_init(spank_t spank, int argc, char **argv)
{
	return spank_setenv(spank, "MARKED_BY_PLUGIN", "yes", 1) == ESPANK_SUCCESS ? 0 : -1;
}
