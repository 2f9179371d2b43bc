/* proto/value/spank_env.h: how the options and job-control variables of SPANK plugins travel. The names are Slurm's,
 * because plugins and site scripts read them.
 *
 * JobSpec.spank_env holds SPANK_NAME=VALUE. Prologs and epilogs get that as it is, and the job gets it with SLURM_
 * in front. The NAME of an option is _SLURM_SPANK_OPTION_plugin_option, which is also its variable in a step's request. */
#ifndef PROTO_VALUE_SPANK_ENV_H
#define PROTO_VALUE_SPANK_ENV_H

#include <stdbool.h>
#include <string.h>

#define MU_SPANK_PREFIX "SPANK_"
#define MU_SPANK_OPTION "_SLURM_SPANK_OPTION_"
#define MU_SPANK_NO_VALUE "(null)"

/* Small enough that a user cannot make the execve of a prolog fail. */
enum { MU_SPANK_ENV_BYTES = 64 * 1024 };

/* Whether ENTRY, which a user has chosen, may be in the environment of a program that runs as root. */
static inline bool mu_spank_entry_valid(const char *entry)
{
	size_t len = strspn(entry, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.");

	return strncmp(entry, MU_SPANK_PREFIX, strlen(MU_SPANK_PREFIX)) == 0 && entry[len] == '=';
}

#endif
