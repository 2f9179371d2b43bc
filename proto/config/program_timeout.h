/* proto/config/program_timeout.h: the time limits of prologs and epilogs in a cluster with FEATURE_VERSION. Pure.
 *
 * PrologTimeout and EpilogTimeout each take the place of PrologEpilogTimeout if they are set. */
#ifndef PROTO_CONFIG_PROGRAM_TIMEOUT_H
#define PROTO_CONFIG_PROGRAM_TIMEOUT_H

#include <stdint.h>

#include "proto/config/keys.h"
#include "proto/schema/conf.pb-c.h"

enum { MU_HEALTH_CHECK_TIMEOUT_SEC = 60 };

/* -1 if there is no limit. */
int64_t mu_program_timeout_sec(const Mu__Config *config); /* PrologEpilogTimeout alone */
int64_t mu_prolog_timeout_sec(const Mu__Config *config, uint32_t feature_version);
int64_t mu_epilog_timeout_sec(const Mu__Config *config, uint32_t feature_version);

/* The same for PROGRAM, which is MU_KEY_PrologSlurmctld or MU_KEY_EpilogSlurmctld. */
int64_t mu_slurmctld_program_timeout_sec(const Mu__Config *config, enum mu_conf_key program,
					 uint32_t feature_version);

/* The name of the key that sets the limit, for messages. */
const char *mu_prolog_timeout_key(const Mu__Config *config, uint32_t feature_version);
const char *mu_epilog_timeout_key(const Mu__Config *config, uint32_t feature_version);

#endif
