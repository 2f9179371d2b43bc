/* exec/cgroup/cgroup_label.h: who owns a cgroup in a directory that is shared with Slurm or with other agents.
 *
 * A label is an extended attribute of the cgroup in the freezer's hierarchy, so it lasts exactly as long as the cgroup,
 * whatever happens to the spool. Only one of several claimants can set it. */
#ifndef EXEC_CGROUP_CGROUP_LABEL_H
#define EXEC_CGROUP_CGROUP_LABEL_H

#include "exec/cgroup/cgroup.h"

/* False if PATH does not exist or has no label. */
bool exe_cgroup_label_read(const struct exe_cgroup_host *host, const char *path, char ret[EXE_CGROUP_PATH]);

/* Changes the label of a cgroup that the caller owns. False after an error. */
bool exe_cgroup_label_replace(const struct exe_cgroup_host *host, const char *path, const char *label);

/* Creates PATH in the freezer's hierarchy and gives it LABEL. Call exe_cgroup_vacate first, and exe_cgroup_make
 * afterwards. 0, MU_EEXIST if another claimant was faster, or MU_EIO. */
int exe_cgroup_claim(const struct exe_cgroup_host *host, const char *path, const char *label,
		     struct mu_err *err);

/* Returns 0 if PATH exists in no hierarchy. A cgroup that has neither a label nor a process belongs to nobody, and is
 * removed for that; it has LABEL meanwhile. Any other is left alone, and the result is MU_EEXIST. */
int exe_cgroup_vacate(const struct exe_cgroup_host *host, const char *path, const char *label,
		      struct mu_err *err);

#endif
