/* cli/args/man_tables.c: manual sections generated from the tables of fields, states, reasons and limits. */
#include "cli/args/man_tables.h"

#include <stdlib.h>
#include <string.h>

#include "cli/args/roff.h"
#include "proto/value/options.h"
#include "proto/value/states.h"

enum field_set {
	SET_JOB,
	SET_STEP,
	SET_NODE,
	SET_ACCT,
	SET_SHARE,
	SET_PRIO,
	SET_REPORT,
	SET_ACCOUNT,
	SET_USER,
	SET_ASSOC,
	SET_QOS,
	SET_CLUSTER,
	SET_TRES,
	SET_EVENT,
	SET_TRANS,
	SET_PROBLEM,
	SET_RESERVATION,
	SET_RESOURCE,
	SET_WCKEY,
	SET_COUNT,
};

static const struct {
	unsigned command;
	const char *title;
} sections[SET_COUNT] = {
    [SET_JOB] = {MU_SQUEUE, "JOB FIELDS"},
    [SET_STEP] = {MU_SQUEUE, "STEP FIELDS"},
    [SET_NODE] = {MU_SINFO, "FIELDS"},
    [SET_ACCT] = {MU_SACCT, "FIELDS"},
    [SET_SHARE] = {MU_SSHARE, "FIELDS"},
    [SET_PRIO] = {MU_SPRIO, "FIELDS"},
    [SET_REPORT] = {MU_SREPORT, "FIELDS"},
    [SET_ACCOUNT] = {MU_SACCTMGR, "ACCOUNT FIELDS"},
    [SET_USER] = {MU_SACCTMGR, "USER FIELDS"},
    [SET_ASSOC] = {MU_SACCTMGR, "ASSOCIATION FIELDS"},
    [SET_QOS] = {MU_SACCTMGR, "QOS FIELDS"},
    [SET_CLUSTER] = {MU_SACCTMGR, "CLUSTER FIELDS"},
    [SET_TRES] = {MU_SACCTMGR, "TRES FIELDS"},
    [SET_EVENT] = {MU_SACCTMGR, "EVENT FIELDS"},
    [SET_TRANS] = {MU_SACCTMGR, "TRANSACTION FIELDS"},
    [SET_PROBLEM] = {MU_SACCTMGR, "PROBLEM FIELDS"},
    [SET_RESERVATION] = {MU_SACCTMGR, "RESERVATION FIELDS"},
    [SET_RESOURCE] = {MU_SACCTMGR, "RESOURCE FIELDS"},
    [SET_WCKEY] = {MU_SACCTMGR, "WCKEY FIELDS"},
};

struct field {
	enum field_set set;
	char letter;
	const char *name, *heading, *description;
};

static const struct field fields[] = {
#define COLUMN(letter, name, heading, unset, text) {SET_JOB, letter, name, heading, text},
#define OLD_COLUMN COLUMN
#define FORECAST_COLUMN COLUMN
#define NONE
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) column
#include "proto/value/job_fields.def"
#undef NONE
#define MU_JOB_ACCT(id, text, name, width) {SET_ACCT, 0, name, name, text},
#include "proto/value/job_outputs.def"
#define MU_COLUMN_STEP(letter, name, heading, getter, text) {SET_STEP, letter, name, heading, text},
#define MU_COLUMN_NODE(letter, name, heading, flags, getter, text) {SET_NODE, letter, name, heading, text},
#define MU_COLUMN_ACCT(name, width, flags, getter, text) {SET_ACCT, 0, name, name, text},
#define MU_COLUMN_MGR(set, name, heading, width, getter, text) {SET_##set, 0, name, heading, text},
#define MU_COLUMN_SHARE(name, width, left, getter, text) {SET_SHARE, 0, name, name, text},
#define MU_COLUMN_PRIO(letter, name, heading, getter, text) {SET_PRIO, letter, name, heading, text},
#define MU_COLUMN_REPORT(name, heading, width, getter, text) {SET_REPORT, 0, name, heading, text},
#include "proto/value/columns.def"
};

struct limit {
	const char *owners, *names, *description;
	bool per_resource;
	uint32_t assoc_reason, qos_reason;
};

static const struct limit limits[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, assoc, qos, text) \
	{#owners, names, text, false, REASON_##assoc, REASON_##qos},
#define MU_LIMIT_TRES(id, field, owners, names, heading, width, assoc, qos, text) \
	{#owners, names, text, true, REASON_##assoc, REASON_##qos},
#include "proto/value/limits.def"
};

enum {
#define MU_LIMIT_PLAIN(id, ...) LIMIT_##id,
#define MU_LIMIT_TRES(id, ...) LIMIT_##id,
#include "proto/value/limits.def"
	LIMIT_COUNT,
};

static const struct {
	uint32_t assoc, qos;
} license_reasons[LIMIT_COUNT] = {
#define MU_LICENSE_REASONS(id, assoc, qos) [LIMIT_##id] = {REASON_##assoc, REASON_##qos},
#include "proto/value/limit_reasons.def"
};

static const uint32_t renamed_reasons[LIMIT_COUNT] = {
#define MU_RENAMED_REASONS(id, qos) [LIMIT_##id] = REASON_##qos,
#include "proto/value/limit_reasons.def"
};

static void put_entry(const char *term, const char *description, FILE *out)
{
	fputs(".TP\n.B ", out);
	cli_roff_line(out, term);
	cli_roff_line(out, description);
}

static int compare_names(const void *a, const void *b)
{
	return strcasecmp(((const struct field *)a)->name, ((const struct field *)b)->name);
}

static void put_fields(enum field_set set, FILE *out)
{
	struct field sorted[sizeof fields / sizeof *fields];

	memcpy(sorted, fields, sizeof fields);
	if (set == SET_JOB || set == SET_ACCT)
		qsort(sorted, sizeof sorted / sizeof *sorted, sizeof *sorted, compare_names);
	fprintf(out, ".SH %s\n", sections[set].title);
	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
		const struct field *field = &sorted[i];
		char term[64];

		if (field->set != set)
			continue;
		snprintf(term, sizeof term, "%s (%%%c)", field->name, field->letter);
		put_entry(field->letter ? term : field->name, field->description, out);
		if (*field->heading && strcasecmp(field->heading, field->name) != 0)
			fprintf(out, "(Header: %s)\n", field->heading);
	}
}

static void put_states(FILE *out)
{
	fputs(".SH JOB STATES\n", out);
#define MU_JOB_STATE(name, number, compact, word, ended, text) put_entry(word " (" compact ")", text, out);
#include "proto/value/states.def"
#undef MU_JOB_STATE
}

static void put_limit_reason(const struct limit *limit, const char *owner, uint32_t reason,
			     const char *resource, FILE *out)
{
	if (reason == REASON_None)
		return;
	fprintf(out, ".TP\n.B %s\nThe job would violate the %s limit \\fB%.*s\\fR%s:\n",
		mu_job_reason_word(reason), owner, (int)strcspn(limit->names, " "), limit->names, resource);
	cli_roff_line(out, limit->description);
}

/* A per-resource limit has consecutive reason numbers from FIRST, in the order that limits.def specifies. */
static void put_limit_reasons(const struct limit *limit, const char *owner, uint32_t first, FILE *out)
{
	static const char *const resources[] = {" on CPUs",	     " on memory",
						" on nodes",	     " on GPUs or other generic resources",
						" on billing units", " on another resource"};

	if (!limit->per_resource || first == REASON_None) {
		put_limit_reason(limit, owner, first, "", out);
		return;
	}
	for (uint32_t i = 0; i < sizeof resources / sizeof *resources; i++)
		put_limit_reason(limit, owner, first + i, resources[i], out);
}

static void put_reasons(FILE *out)
{
	fputs(".SH JOB REASONS\nThe Reason field shows why a job is pending or why it ended.\n"
	      "\\fBmuster why\\fR gives the details for one job and suggests a remedy.\n",
	      out);
#define MU_WHY(reason, meaning, help) put_entry(mu_job_reason_word(REASON_##reason), meaning, out);
#include "proto/value/why.def"
	fputs(".SS Association and QOS limits\nThese limits are set with \\fBsacctmgr\\fR(1).\n", out);
	for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
		const struct limit *limit = &limits[i];

		if (strchr(limit->owners, 'A'))
			put_limit_reasons(limit, "association", limit->assoc_reason, out);
		put_limit_reason(limit, "association", license_reasons[i].assoc, " on a license", out);
		put_limit_reasons(limit, "QOS", renamed_reasons[i], out);
		if (strchr(limit->owners, 'Q') && !renamed_reasons[i])
			put_limit_reasons(limit, "QOS", limit->qos_reason, out);
		put_limit_reason(limit, "QOS", license_reasons[i].qos, " on a license", out);
	}
	fputs(".SS Reasons of a cluster below feature version 9\n", out);
	for (size_t i = 0; i < LIMIT_COUNT; i++)
		if (renamed_reasons[i])
			put_limit_reasons(&limits[i], "QOS", limits[i].qos_reason, out);
}

static void put_limits(FILE *out)
{
	fputs(
	    ".SH LIMITS\nNames on one line are synonyms. TRES limits take a list such as cpu=64,gres/gpu=4.\n"
	    "The older fields GrpCPUs, GrpMem, GrpNodes, GrpCPUMins, MaxCPUs, MaxNodes and MaxCPUMins\n"
	    "show one resource of the corresponding TRES limit.\n",
	    out);
	for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
		put_entry(limits[i].names, limits[i].description, out);
		if (!strchr(limits[i].owners, 'A'))
			fputs("QOS only.\n", out);
		if (!strchr(limits[i].owners, 'Q'))
			fputs("Associations only.\n", out);
	}
}

void cli_man_tables(unsigned command, FILE *out)
{
	if (command == MU_SACCTMGR)
		put_limits(out);
	for (enum field_set set = SET_JOB; set < SET_COUNT; set++)
		if (sections[set].command == command)
			put_fields(set, out);
	if (command & (MU_SQUEUE | MU_SACCT))
		put_states(out);
	if (command == MU_SQUEUE)
		put_reasons(out);
}
