/* proto/config/billing.h: what TRESBillingWeights makes of a set of resources. Pure. Controllers store the results, so a
 * change needs a feature version. */
#ifndef PROTO_CONFIG_BILLING_H
#define PROTO_CONFIG_BILLING_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/schema/conf.pb-c.h"

/* PriorityFlags: the sum of all resources, or the most expensive one plus licenses, or that plus generic resources. */
enum mu_billing_mode { MU_BILLING_SUM, MU_BILLING_MAX, MU_BILLING_MAX_AND_GRES };
enum mu_billing_mode mu_billing_mode(const Mu__Config *config);

struct mu_billed {
	enum mu_billing_mode mode;
	bool discounts; /* weights may be negative */
	/* How much there is of the resource NAME, which is in lower case. Memory is in MiB. */
	uint64_t (*amount)(const void *arg, const char *name);
	const void *arg;
};

/* Without weights, or without a PARTITION, that is the number of CPUs. */
uint64_t mu_billing(const Mu__PartitionConf *partition, const struct mu_billed *billed);

#endif
