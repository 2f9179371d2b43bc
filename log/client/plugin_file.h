/* log/client/plugin_file.h: finds a SPANK plugin and inspects it, without running any of its code. */
#ifndef LOG_CLIENT_PLUGIN_FILE_H
#define LOG_CLIENT_PLUGIN_FILE_H

#include "log/client/plugstack.h"

struct plugin_file {
	const char *path; /* in the stack's arena */
	/* NULL, or a log function that it names but Slurm 24.11 lacks too. It works until it calls that. */
	const char *obsolete;
};

/* Finds ENTRY's plugin. Fails with MU_ENOENT if it is not on this host, MU_EPERM if
 * others can replace it, and MU_EINVAL if it is no plugin or needs a symbol of Slurm that Muster lacks. */
int plugin_file_find(const struct plugstack *stack, const struct plugstack_entry *entry,
		     struct plugin_file *ret, struct mu_err *err);

#endif
