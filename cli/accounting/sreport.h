/* cli/accounting/sreport.h: the inside of sreport: what is asked for, what the controllers integrated, what it costs.
 *
 * Owns: grouping and lines. The sums themselves come as rows (WHAT_USAGE), each second of each job in exactly one
 * of them; so whatever they are grouped by, they add up to the same total. */
#ifndef CLI_SREPORT_H
#define CLI_SREPORT_H

#include "cli/format/column.h"
#include "cli/args/option.h"
#include "proto/schema/why.pb-c.h"

enum { REPORT_SIZES = 10 /* that format= can name */, REPORT_TRES_MAX = 64, REPORT_PRICES_MAX = 10000 };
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
	ROW_DEVICE
}; /* UsageRow.kind */

typedef __int128 report_cost; /* millionths of the currency times 3,600: exact */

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
	report_cost cost;
	enum report_unit unit;
	bool counts_jobs; /* sizes count jobs */
};

/* A price from a moment on, until the next line of the same TRES. */
struct report_price {
	int64_t from_usec;
	const char *tres;
	int64_t micro; /* millionths, for a TRES-hour */
};
/* Reads PATH: lines of "DATE TRES PRICE", in any order; # begins a remark. RET lies in the arena, by time. 0, or a
 * sentence with the line's number. */
int report_prices_read(struct cli *c, const char *path, struct report_price **ret, size_t *ret_count,
		       struct mu_err *err);
/* The price of TRES at USEC in millionths; 0 before the first. */
int64_t report_price_at(const struct report_price *price, size_t count, const char *tres, int64_t usec);
void report_cost_print(report_cost cost, struct mu_buf *out); /* "12.34", rounded */

enum report_detail {
	REPORT_DEVICES = 1, /* a row for each device */
	REPORT_SHAPES = 2,  /* job rows are split by partition, QOS and size, which makes many more */
};
/* Rows of a window. With prices it is asked for in pieces, so that each has one price. */
struct report_rows {
	Mu__UsageRow **row;
	report_cost *cost;
	size_t count, cap;
	Mu__AssocRow **assoc;
	size_t assocs;
	const Mu__Query *scope;
	unsigned detail; /* enum report_detail */
	int64_t first_usec, last_usec; /* the cluster's history, as the latest answer tells it */
	Mu__UsageRow **cluster; /* the rows of kind ROW_CLUSTER again: every line of a report needs their sum */
	size_t clusters;
};
/* SCOPE has the period, and the job and node filters. */
int report_rows_load(struct cli *c, const Mu__Query *scope, const struct report_price *price,
		     size_t prices, unsigned detail, struct report_rows *ret, struct mu_err *err);

struct report_group {
	const char *key[REPORT_KEYS];
	int64_t used[REPORT_TRES_MAX], unused[REPORT_TRES_MAX];
	int64_t *size; /* from report_groups: one more than there are borders */
	uint64_t jobs;
	int64_t joules;
	report_cost cost;
};
struct report_filter {
	const char *users, *accounts, *wckeys, *partitions;
};
struct report_sums {
	const struct report_rows *rows;
	const struct report_filter *filter;
	char **tres;
	size_t tress;
	const uint32_t *border; /* of sizes: CPUs from which the next begins */
	size_t borders;
	bool count_jobs;
};
void report_count_row(const struct report_sums *s, struct report_group *g, size_t index); /* adds it to G */
/* Jobs grouped by KEYS (bits 1 << enum report_key), each group once, sorted by its names. In the arena. */
struct report_group *report_groups(const struct report_sums *s, unsigned keys, struct mu_arena *arena,
				   size_t *ret_count);
/* Whether U is a row of jobs that F selects. */
bool report_row_wanted(const struct report_filter *f, const Mu__UsageRow *u);
/* Of rows of KIND. */
int64_t report_total(const struct report_rows *r, enum report_row kind, const char *tres);
int64_t report_used(const Mu__UsageRow *r, const char *tres);
/* The account above; NULL above root. */
const char *report_parent(const struct report_rows *r, const char *account);
bool report_below(const struct report_rows *r, const char *account, const char *above);

/* Prints the report that ARGS name, with its heading if FIRST. Returns the exit code. */
int report_run(struct cli *c, const struct cli_args *args, bool first);
void report_print_help(FILE *out);

int cli_sreport(struct cli *c, int argc, char **argv);

#endif
