/* cli/web/views/chart.h: collects what occupies nodes during a period, in a reply of bounded size.
 *
 * A row is one node or, on a large cluster, a group of neighbours. While each row is one node and the spans are few,
 * the reply lists them. Otherwise it has, for each row, kind and slice of time, the mean share of a node that is
 * occupied: of its GPUs if it has any, else of its CPUs. Adding a span takes constant time. */
#ifndef CLI_WEB_VIEWS_CHART_H
#define CLI_WEB_VIEWS_CHART_H

#include "cli/web/views/common.h"
#include "proto/base/map.h"

enum chart_kind { CHART_JOB, CHART_PLANNED, CHART_RESERVED, CHART_DRAINED, CHART_DOWN, CHART_KINDS };

struct chart_span {
	enum chart_kind kind;
	const char *node;
	int64_t from_usec, to_usec; /* to_usec 0: it has no end */
	const char *label;	    /* a reservation's name or a node's reason */
	const Mu__GpuDrain *drain;  /* for CHART_DRAINED, if it is one GPU */
	/* For CHART_JOB and CHART_PLANNED; other spans take the whole node. */
	const Mu__JobRow *job;
	const Mu__AllocNode *alloc; /* which CPUs and GPUs; NULL if only the counts are known */
	uint64_t cpus, gpus;
};

struct chart {
	struct web_request *request;
	struct view_period period;
	char **names; /* the nodes that the request selects */
	size_t name_count;
	bool is_filtered;

	/* Private. */
	struct mu_map nodes;
	struct chart_row *rows;
	size_t row_count, span_count;
	bool is_aggregated;
	struct mu_buf spans;
	struct mu_json span_writer;
};

/* Reads the parameters from, to, nodes and partition, and makes rows of the nodes that exist now, so that charts of
 * different moments line up. 0, or a code in r->err. chart_done is needed in both cases. */
int chart_init(struct chart *c, struct web_request *r);
void chart_done(struct chart *c);

/* Nothing is kept of SPAN's pointers. An unknown node gets a row, unless the request selects nodes. */
void chart_add(struct chart *c, const struct chart_span *span);
/* Adds SPAN for each node of HOSTLIST. */
void chart_add_to_nodes(struct chart *c, const char *hostlist, struct chart_span span);
/* Adds JOB's allocation. */
void chart_add_job(struct chart *c, const Mu__JobRow *job, int64_t to_usec);
/* Adds a span if NODE is down or drained, and else one for each drained GPU. */
void chart_add_outage(struct chart *c, const char *name, const Mu__NodeRow *node, struct view_period period);

void chart_write(const struct chart *c, struct mu_json *j);

uint64_t chart_node_gpus(const Mu__NodeRow *node);
/* CHART_DOWN, CHART_DRAINED, or CHART_KINDS if NODE is in service. A node that should respond and does not is down. */
enum chart_kind chart_outage_kind(const Mu__NodeRow *node);
/* The same as "down", "drained" or "". */
const char *chart_outage_name(const Mu__NodeRow *node);

#endif
