/* query/read/node_billing.h: the billing TRES of whole nodes, for reports.
 *
 * sreport(1), --tres: a node counts with its highest billing under the TRESBillingWeights of its partitions, or with its
 * CPUs if none has weights. The present partitions and weights apply to the whole period. */
#ifndef QUERY_READ_NODE_BILLING_H
#define QUERY_READ_NODE_BILLING_H

#include "proto/config/billing.h"
#include "query/read/answer.h"

/* Zero-initialize. */
struct node_billing {
	struct mu_arena *arena;
	enum mu_billing_mode mode;
	struct mu_map partitions; /* node name -> its partitions that have weights */
};

/* Reads the weights into the arena of A. 0, or the error in A. */
int node_billing_load(struct node_billing *billing, struct answer *a);
void node_billing_done(struct node_billing *billing);
/* The billing of the node NAME while it has the resources of SIZE. */
int64_t node_billing_of(const struct node_billing *billing, const char *name, const Mu__NodeRow *size);

#endif
