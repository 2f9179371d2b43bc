/* proto/config/prolog_flags.h: what the words of PrologFlags imply. Pure. */
#ifndef PROTO_CONFIG_PROLOG_FLAGS_H
#define PROTO_CONFIG_PROLOG_FLAGS_H

#include "proto/config/keys.h"

/* slurm.conf(5): X11 and RunInJob imply Contain. */
static inline bool mu_conf_has_extern_step(const Mu__Config *config)
{
	return mu_conf_PrologFlags_Contain(config) || mu_conf_PrologFlags_X11(config) ||
	       mu_list_has(mu_conf_PrologFlags(config), "RunInJob");
}

#endif
