/* cli/accounting/report_request.h: one report that sreport was asked for, and its rows. */
#ifndef CLI_ACCOUNTING_REPORT_REQUEST_H
#define CLI_ACCOUNTING_REPORT_REQUEST_H

#include <strings.h>

#include "cli/accounting/report_jobs.h"
#include "cli/accounting/report_prices.h"
#include "cli/accounting/report_tree.h"
#include "cli/format/model.h"

enum kind { K_CLUSTER, K_TREE, K_GROUPS, K_TOP, K_SIZES, K_NODES, K_DEVICES, K_RESERVATION, K_QUOTAS };
#define BIT(key) (1u << (key))
enum { /* beside the keys */
       GPUS_BY_DEFAULT = 1 << 16,
       WCKEY_FIRST = 1 << 17,
       BY_CPU_TIME = 1 << 18, /* the order of the lines */
       WITH_ZEROS = 1 << 19,  /* a line for each TRES, also if none of it was used */
       TRAITS = GPUS_BY_DEFAULT | WCKEY_FIRST | BY_CPU_TIME | WITH_ZEROS
};

struct sreport {
	struct cli *cli;
	const struct cli_args *args;
	enum kind kind;
	unsigned keys, traits;
	const char *title, *default_format, *format_text;
	int64_t from, to;
	bool from_given, to_given;
	enum report_unit unit;
	const char *unit_heading, *grouping, *names, *prices_path;
	struct report_filter filter;
	struct report_jobs jobs;
	Mu__Query scope;
	struct report_sums sums;
	struct report_prices prices;
	struct report_tree account_tree;
	bool tres_given;
	uint32_t *border;
	bool individual;    /* grouping=individual */
	uint32_t *job_size; /* then, once the rows are loaded: the CPUs of each size column */
	size_t sizes;
	const char *numbers; /* the columns that are numbers in JSON */
	unsigned top;
	bool print_jobs, group, tree, flat, as_parent;
	bool without_users;	  /* an empty users=: all usage counts, but only accounts get lines */
	const char *top_accounts; /* where accounts= includes sub-accounts, in place of the filter's */
	struct cli_column *column;
	struct cli_format format;
	struct cli_acct_style style;
	struct report_rows rows;
	int64_t cluster_joules;
	struct mu_buf out;
	struct mu_json *model; /* takes the lines instead; NULL: text */
};

static inline bool of_nodes(const struct sreport *s)
{
	return s->kind == K_CLUSTER || s->kind == K_NODES || s->kind == K_DEVICES || s->kind == K_RESERVATION;
}

static inline bool shows_cost(const struct sreport *s)
{
	return s->prices_path && s->kind != K_CLUSTER && s->kind != K_RESERVATION;
}

static inline bool names_tres(const struct sreport *s)
{
	return s->tres_given || s->sums.tress > 1 || strcasecmp(s->sums.tres[0], "cpu") != 0;
}

#endif
