/* exec/oci/bundle.h: the command patterns of oci.conf. Pure. */
#ifndef EXEC_BUNDLE_H
#define EXEC_BUNDLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"

struct exe_oci_words {
	const char *bundle, *env_file, *spool, *rootfs, *node, *user, *step; /* %b %e %m %r %n %u %s */
	const char *work_dir;						     /* %Z */
	uint32_t job, task, uid;					     /* %j %t %U */
	uint32_t passed_fds;						     /* %f */
	int pid;							     /* %p */
	char *const *argv; /* %@: each word in quotes of the shell; ends with NULL */
};

/* Appends PATTERN with its letters replaced to OUT; %% is %, an unknown letter stays as it is. A pattern with
 * %p cannot be used where no process is known. */
void exe_oci_expand(const char *pattern, const struct exe_oci_words *w, struct mu_buf *out);
bool exe_oci_uses(const char *pattern, char letter);

#endif
