/* cli/doctor/node_probe.h: the tasks with which the acceptance test examines one node. They print lines of the form
 * "node-probe KEY VALUE".
 *
 * "first DIR" prints the keys job, cpus (those of the job and of the step, the threads and cores that it can bind
 * itself to, and the threads and cores of the host), directory (the errno of creating a file with the node's name in DIR),
 * cgroup (the job's directory, or "-") and process. The last is the ID of a process that it leaves behind
 * for the node to kill. Before those two come user and group (the names of the job's IDs on the node, or "-"), and shm and tmp
 * (the errno of creating a file in /dev/shm or the job's TMPDIR, the free MiB there, and the path).
 *
 * "second PROCESS CGROUP WITHIN BEYOND" prints job, and for process and cgroup whether they are "left" or "gone". It
 * then fills memory. It prints the key within after WITHIN MiB, and beyond after BEYOND MiB. */
#ifndef CLI_DOCTOR_NODE_PROBE_H
#define CLI_DOCTOR_NODE_PROBE_H

#include <stddef.h>

#define NODE_PROBE_WORD "node-probe"

/* Returns the exit code. */
int node_probe_run(size_t count, char **words);

#endif
