/* cli/accounting/sreport.h: the inside of sreport: what is asked for, what the controllers integrated, what it costs.
 *
 * Owns: grouping and lines. The sums themselves come as rows (WHAT_USAGE), each second of each job in exactly one
 * of them; so whatever they are grouped by, they add up to the same total. */
#ifndef CLI_SREPORT_H
#define CLI_SREPORT_H

#include "cli/format/column.h"
#include "cli/args/option.h"
#include "proto/schema/why.pb-c.h"

enum { REPORT_SIZES = 10 /* that format= can name */, REPORT_TRES_MAX = 64 };
enum report_unit { U_SECONDS, U_MINUTES, U_HOURS, U_PERCENT, U_SEC_PER, U_MIN_PER, U_HOUR_PER };
/* What jobs are grouped by; several together. */
enum report_key { BY_ACCOUNT, BY_USER, BY_WCKEY, BY_PARTITION, BY_QOS, BY_RESERVATION, REPORT_KEYS };
enum report_row {
	ROW_JOBS = 1,
	ROW_NODE,
	ROW_CLUSTER,
	ROW_DOWN,
	ROW_WAITED,
	ROW_RESERVATION,
	ROW_MAINT,
	ROW_DEVICE,
	ROW_QUOTA,
	ROW_IDLE_CHARGE,
	ROW_RESERVED_IDLE
}; /* UsageRow.kind */

/* One line; which members count depends on the report. */
struct cli_report {
	const char *key[REPORT_KEYS];
	const char *node, *nodes, *tres;
	int depth;		/* of an account in the tree, for its indentation */
	int64_t used, unused;	/* TRES-seconds */
	int64_t joules, cluster_joules;
	int64_t total;		/* of the cluster, or of what the line is about */
	int64_t allocated, down, planned_down, idle, planned, overcommitted;
	const int64_t *size;
	size_t sizes;
	const char *assocs;
	uint32_t reservation_id;
	int64_t start_usec, end_usec;
	uint64_t flags, jobs;
	int64_t cost; /* hundredths */
	int64_t quota, borrowed, lent, lost;
	size_t waits; /* how many the next two are of */
	int64_t wait_median_sec, wait_95_sec;
	int64_t period_sec; /* in which TOTAL was there; 0: the line is not about capacity */
	bool is_model;	    /* it becomes JSON or YAML */
	enum report_unit unit;
	bool counts_jobs; /* sizes count jobs */
};

enum report_detail {
	REPORT_DEVICES = 1, /* a row for each device */
	REPORT_SHAPES = 2,  /* job rows are split by partition, QOS and size, which makes many more */
};
/* Rows of a window. It is asked for in pieces. */
struct report_rows {
	Mu__UsageRow **row;
	int64_t *from_usec; /* of each row's piece */
	int64_t **cost;	    /* of each element of each row's `used`; NULL without prices */
	size_t count, cap;
	Mu__AssocRow **assoc;
	size_t assocs;
	const Mu__Query *scope;
	unsigned detail; /* enum report_detail */
	int64_t first_usec, last_usec; /* the cluster's history, as the latest answer tells it */
	Mu__UsageRow **cluster; /* the rows of kind ROW_CLUSTER again: every line of a report needs their sum */
	size_t clusters;
};
/* SCOPE has the period, and the job and node filters. No piece reaches across one of the COUNT times of CUT_USEC. */
int report_rows_load(struct cli *c, const Mu__Query *scope, const int64_t *cut_usec, size_t count, unsigned detail,
		     struct report_rows *ret, struct mu_err *err);

struct report_group {
	const char *key[REPORT_KEYS];
	int64_t used[REPORT_TRES_MAX], unused[REPORT_TRES_MAX], cost[REPORT_TRES_MAX];
	int64_t *size; /* from report_groups: one more than there are borders */
	uint64_t jobs;
	int64_t joules, cpu_sec;
};
/* Whose charges for idle reservations count beside the jobs. */
enum report_payers { PAYERS_NONE, PAYERS_USERS, PAYERS_ALL };
struct report_filter {
	const char *users, *accounts, *wckeys, *partitions, *qos;
	enum report_payers payers;
};
struct report_sums {
	const struct report_rows *rows;
	const struct report_filter *filter;
	char **tres;
	size_t tress;
	const uint32_t *border; /* of sizes: CPUs from which the next begins */
	size_t borders;
	bool count_jobs;
	bool whole_cost; /* each TRES gets the cost of all */
};
void report_count_row(const struct report_sums *s, struct report_group *g, size_t index); /* adds it to G */
void report_add_group(const struct report_sums *s, struct report_group *sum, const struct report_group *g);
/* Jobs grouped by KEYS (bits 1 << enum report_key), each group once, sorted by its names. In the arena. */
struct report_group *report_groups(const struct report_sums *s, unsigned keys, struct mu_arena *arena,
				   size_t *ret_count);
/* Whether U is a row of jobs, or a charge for idle time, that F selects. */
bool report_row_wanted(const struct report_filter *f, const Mu__UsageRow *u);
/* Of rows of KIND. */
int64_t report_total(const struct report_rows *r, enum report_row kind, const char *tres);
int64_t report_used(const Mu__UsageRow *r, const char *tres);
int64_t report_amount(Mu__TresCount *const *list, size_t count, const char *tres);

/* Prints the report that ARGS name, with its heading if FIRST. Returns the exit code. */
int report_run(struct cli *c, const struct cli_args *args, bool first);
void report_print_help(FILE *out);

int cli_sreport(struct cli *c, int argc, char **argv);

#endif
