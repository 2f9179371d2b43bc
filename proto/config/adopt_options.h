/* proto/config/adopt_options.h: the options of pam_slurm_adopt.so, for the module and for muster doctor. Pure. */
#ifndef PROTO_CONFIG_ADOPT_OPTIONS_H
#define PROTO_CONFIG_ADOPT_OPTIONS_H

#include <stdbool.h>

#include "proto/base/err.h"

enum mu_adopt_action { MU_ADOPT_DENY, MU_ADOPT_ALLOW, MU_ADOPT_IGNORE, MU_ADOPT_NEWEST };

struct mu_adopt_options {
	enum mu_adopt_action no_jobs, unknown, adopt_failure, generic_failure;
	bool disable_x11, join_container;
	int log_level;	  /* the least important priority of syslog(3) that is logged; -1: none */
	const char *node; /* NULL: not given */
	const char *service, *run_dir;
};

struct mu_adopt_options mu_adopt_options_default(void);

/* Applies WORD, which is NAME=VALUE and must outlive OPTIONS. Returns 0 or MU_EINVAL. An action with an invalid
 * value becomes MU_ADOPT_DENY, so that a typing error lets nobody in; other errors change nothing. */
int mu_adopt_options_set(struct mu_adopt_options *options, const char *word, struct mu_err *err);

#endif
