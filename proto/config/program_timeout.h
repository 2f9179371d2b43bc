/* proto/config/program_timeout.h: the time limits of prologs and epilogs, on nodes and for controllers. Pure.
 *
 * PrologTimeout and EpilogTimeout each take the place of PrologEpilogTimeout if they are set. */
#ifndef PROTO_CONFIG_PROGRAM_TIMEOUT_H
#define PROTO_CONFIG_PROGRAM_TIMEOUT_H

#include <stdint.h>

#include "proto/config/keys.h"
#include "proto/schema/conf.pb-c.h"

int64_t mu_health_check_timeout_sec(const Mu__Config *config);

/* -1 if there is no limit. */
int64_t mu_program_timeout_sec(const Mu__Config *config); /* PrologEpilogTimeout alone */
int64_t mu_prolog_timeout_sec(const Mu__Config *config);
int64_t mu_epilog_timeout_sec(const Mu__Config *config);

/* The name of the key that sets the limit, for messages. */
const char *mu_prolog_timeout_key(const Mu__Config *config);
const char *mu_epilog_timeout_key(const Mu__Config *config);

#endif
