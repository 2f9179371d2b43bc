/* Makes the config.json that one task's container runs with. ARENA holds temporary strings. */
#ifndef EXEC_OCI_CONFIG_H
#define EXEC_OCI_CONFIG_H

#include <jansson.h>
#include <stdbool.h>

#include "exec/common/shepherd.pb-c.h"
#include "proto/base/arena.h"

/* Returns a new configuration for an unpacked image. Processes, network, host name and shared memory are the
 * node's, as MPI needs. */
json_t *oci_config_for_image(const Mu__BundleRequest *r, struct mu_arena *arena);

/* Sets the task's command, environment, directory, host name and devices. Removes what needs privileges or belongs
 * to the step's cgroup: resources, limits and owners of mounts. A bundle without an ID mapping gets a user namespace
 * in which the user is root. Returns the absolute root directory, or NULL if CONFIG has no root.path. */
const char *oci_config_fill(json_t *config, const Mu__BundleRequest *r, struct mu_arena *arena);

/* Whether the step has an NVIDIA device, and ImageMounts names libcuda but finds none on this node. */
bool oci_config_misses_libcuda(const Mu__BundleRequest *r, struct mu_arena *arena);

/* Whether PATH in the container is at or below a mount from the node. */
bool oci_config_is_mounted(const json_t *config, const char *path);

#endif
