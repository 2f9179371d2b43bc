/* query/read/shown.h: fields of listed jobs and nodes that follow from other rows, and are not stored.
 *
 * The functions append encoded fields to OUT. Put behind a row, they override its own. All return 0 or a database error. */
#ifndef QUERY_READ_SHOWN_H
#define QUERY_READ_SHOWN_H

#include "query/read/answer.h"

/* The reason of a running or suspended job: its hold, or the Prolog of its first node. Reads that node's row. */
int shown_running_reason(struct answer *a, struct mu_view job, struct mu_buf *out);
/* JobRow.depend_array. Reads a row for each open dependency. */
int shown_depend_arrays(struct answer *a, struct mu_view job, struct mu_buf *out);

/* What jobs mean for the states of nodes. */
struct shown_nodes {
	struct mu_map planned;	  /* set of names */
	struct mu_map completing; /* name -> uint32_t, the CPUs of completing jobs */
};

/* Reads the planned and the completing jobs. Call shown_nodes_close also after an error. */
int shown_nodes_open(struct answer *a, struct shown_nodes *ret);
void shown_nodes_close(struct shown_nodes *s);
/* The flag PLANNED, and NodeRow.completing_cpus. */
void shown_node_fields(const struct shown_nodes *s, struct mu_view name, struct mu_view node,
		       struct mu_buf *out);

#endif
