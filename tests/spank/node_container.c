/* A SPANK plugin that reports what a container for the whole node would get, if it were started from this task.
 *
 * Pyxis starts one from whichever task comes first. By enroot's documentation, its NVIDIA hook adds the GPUs that
 * NVIDIA_VISIBLE_DEVICES names, and CUDA images set that to "all". The plugin leaves the result in CONTAINER_GPUS. */
#include <slurm/spank.h>

SPANK_PLUGIN(node_container, 1)

int slurm_spank_task_init(spank_t spank, int count, char **arguments)
{
	char value[1024];
	int is_set = spank_getenv(spank, "NVIDIA_VISIBLE_DEVICES", value, sizeof value) == ESPANK_SUCCESS;

	return spank_setenv(spank, "CONTAINER_GPUS", is_set ? value : "all", 1) == ESPANK_SUCCESS ? 0 : -1;
}
