/* proto/config/conf_repair.h: checks the settings of node tests and repairs. */
#ifndef PROTO_CONFIG_CONF_REPAIR_H
#define PROTO_CONFIG_CONF_REPAIR_H

#include "proto/config/conf_impl.h"

/* Call this when the whole file has been read. */
int conf__check_repair(struct conf *c);

#endif
