/* proto/config/extra_keys.h: the keys that are stored in Config.extra. Pure.
 *
 * Config.extra holds the EXTRA and GONE keys that the file sets, except CONF_SECRET ones. A release that begins to honor
 * a key therefore finds it in the cluster's state. A configuration that was stored below feature version 7 has none. */
#ifndef PROTO_CONFIG_EXTRA_KEYS_H
#define PROTO_CONFIG_EXTRA_KEYS_H

#include "proto/config/keys.h"

/* The value of an EXTRA key, borrowed. NULL if it is unset, and for all other keys. */
const char *mu_conf_extra(const Mu__Config *config, enum mu_conf_key key);

/* Whether KEY does more when the file sets it, even to its default. Config.extra then holds it too. */
bool mu_conf_presence_matters(enum mu_conf_key key);

/* Whether the file has set such a key. */
bool mu_conf_is_given(const Mu__Config *config, enum mu_conf_key key);

/* False if the file asks to keep them, by AccountingStoreFlags=job_env or MusterKeepEnvironments. CONFIG may be NULL. */
bool mu_conf_purges_environments(const Mu__Config *config);

#endif
