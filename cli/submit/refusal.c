/* cli/submit/refusal.c: see refusal.h. */
#include "cli/submit/refusal.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/message.h"
#include "cli/client/query.h"
#include "proto/base/printable.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

static int exit_code_from(const char *variable)
{
	const char *value = getenv(variable);
	int64_t code = 1;

	return value && mu_number_parse(variable, value, 1, 255, &code, NULL) == 0 ? (int)code : 1;
}

int cli_error_exit_code(void)
{
	return exit_code_from("SLURM_EXIT_ERROR");
}

int cli_immediate_exit_code(void)
{
	return exit_code_from("SLURM_EXIT_IMMEDIATE");
}

int cli_report_bad_options(const struct cli *c, const struct mu_err *err)
{
	char text[MU_ERR_TEXT], *rest = text;

	if (err->cause == MU_CAUSE_OPTION_CONFLICT || err->cause == MU_CAUSE_NO_PROGRAM) {
		cli_fatal(c, "%s", err->text);
		return 1;
	}
	if (err->cause == MU_CAUSE_UNKNOWN_OPTION) {
		cli_message(c, "%s: %s\n", c->name, mu_mask_string(memcpy(text, err->text, sizeof text)));
		(void)fprintf(stderr, "Try \"%s --help\" for more information\n", c->name);
		return CLI_EXIT_USAGE_SUBMIT;
	}
	memcpy(text, err->text, sizeof text);
	for (const char *line; (line = strsep(&rest, "\n"));)
		cli_error(c, "%s", line);
	if (err->code == MU_ESYNTAX || err->cause == MU_CAUSE_DIRECTIVE)
		return CLI_EXIT_USAGE_SUBMIT;
	return cli_error_exit_code();
}

static void *const *query_rows(struct cli *c, Mu__What what, const ProtobufCMessageDescriptor *kind,
			       size_t *ret_count)
{
	struct mu_err err = {0};
	void **rows = NULL;

	if (cli_query_rows(c, what, kind, &rows, ret_count, &err))
		*ret_count = 0;
	return rows;
}

static void name_unknown_partition(struct cli *c, const Mu__JobSpec *spec)
{
	size_t count = 0, unknown = 0;
	void *const *rows = spec->n_partition > 1 ? query_rows(c, MU__WHAT__WHAT_PARTITIONS,
							       &mu__partition_row__descriptor, &count)
						  : NULL;

	for (size_t i = 0; i < count && unknown < spec->n_partition;) {
		bool known =
		    strcmp(((const Mu__PartitionRow *)rows[i])->conf->name, spec->partition[unknown]) == 0;

		unknown += known;
		i = known ? 0 : i + 1;
	}
	if (unknown < spec->n_partition)
		cli_error(c, "invalid partition specified: %s", spec->partition[unknown]);
}

/* Names the part of the request that exceeds every node. */
static void name_excess(struct cli *c, const Mu__JobSpec *spec)
{
	uint64_t cpus = (uint64_t)(spec->cpus_per_task ? spec->cpus_per_task : 1) *
			(spec->ntasks_per_node && !spec->overcommit ? spec->ntasks_per_node : 1);
	bool cpus_fit = false, layout_fits = false, disk_fits = false;
	size_t count = 0;
	void *const *rows = query_rows(c, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &count);

	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = rows[i];

		cpus_fit |= node->cpus >= cpus && node->cpus >= spec->mincpus;
		layout_fits |= node->sockets >= spec->sockets_per_node &&
			       node->cores_per_socket >= spec->cores_per_socket &&
			       node->threads_per_core >= spec->threads_per_core;
		disk_fits |= node->conf && node->conf->tmp_disk_mib >= spec->tmp_mib;
	}
	if (count && !cpus_fit)
		cli_error(c, "CPU count per node can not be satisfied");
	if (count && !layout_fits)
		cli_error(c, "Socket, core and/or thread specification can not be satisfied");
	if (count && !disk_fits)
		cli_error(c, "Temporary disk specification can not be satisfied");
}

static bool has_all_nodes(struct mu_arena *arena, const char *nodes, const char *wanted)
{
	enum { NAMES_MAX = 65536 };
	char **have = NULL, **want = NULL;
	size_t have_count = 0, want_count = 0;

	if (mu_hostlist_expand(nodes, NAMES_MAX, arena, &have, &have_count, NULL) ||
	    mu_hostlist_expand(wanted, NAMES_MAX, arena, &want, &want_count, NULL))
		return true;
	for (size_t i = 0; i < want_count; i++) {
		size_t at = 0;

		while (at < have_count && strcmp(have[at], want[i]) != 0)
			at++;
		if (at == have_count)
			return false;
	}
	return true;
}

/* Whether --nodelist names a node outside the reservation to which the job is confined. */
static bool leaves_reservation(struct cli *c, const Mu__JobSpec *spec)
{
	if (!spec->reservation || !spec->nodes_required)
		return false;
	size_t count = 0;
	void *const *rows =
	    query_rows(c, MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor, &count);

	for (size_t i = 0; i < count; i++) {
		const Mu__ReservationRow *row = rows[i];
		bool confines = row->active && row->nodes && *row->nodes && !(row->flags & RESV_FLAG_FLEX);

		if (confines && strcmp(row->name, spec->reservation) == 0)
			return !has_all_nodes(&c->arena, row->nodes, spec->nodes_required);
	}
	return false;
}

/* Slurm has more codes than the controllers send. Where the request shows which one applies, this is its text. */
static const char *summary(const Mu__JobSpec *spec, int code)
{
	if (code == MU_EMEMORY)
		return mu_strerror(MU_ENODECONFIG);
	if (code == MU_EPERM && spec->nice < 0)
		return "Invalid --nice value";
	if (code == MU_ETIMELIMIT && spec->has_time_min_sec)
		return "Invalid time-min specification (exceeds job's time or other limits)";
	if (code == MU_EFEATURE && spec->batch_features)
		return "Job --batch option is invalid or not a subset of --constraint";
	if (code == MU_EFEATURE && !spec->features && spec->prefer)
		return "Invalid preferred feature specification";
	return mu_strerror(code);
}

/* Whether tools know the text of CODE by heart, so that details must go on a line of their own. */
static bool has_fixed_text(int code)
{
	return code <= MU_EJOBID || code == MU_ECONNECT || code == MU_ETIMEOUT || code == MU_EPERM ||
	       code == MU_EAUTH;
}

int cli_report_refusal(struct cli *c, const Mu__JobSpec *spec, int code, const char *text, bool test_only)
{
	const char *detail = mu_error_detail(code, text);
	const char *last = detail && !has_fixed_text(code) ? text : summary(spec, code);
	bool is_outside = code == MU_ENODECONFIG && !detail && leaves_reservation(c, spec);

	if (is_outside && test_only)
		last = "Requested reservation is invalid";
	else if (is_outside)
		cli_error(c, "Problem using reservation");
	else if (detail && last != text)
		cli_error(c, "%s", code == MU_EPOLICY ? detail : text);
	else if (code == MU_EPARTITION)
		name_unknown_partition(c, spec);
	else if (code == MU_ENODECONFIG && !test_only)
		name_excess(c, spec);
	else if (code == MU_EMEMORY)
		cli_error(c, "%s", mu_strerror(code));
	if (test_only)
		(void)fprintf(stderr, "allocation failure: %s\n", last);
	else
		cli_error(c, "%s: %s",
			  c->command == MU_SBATCH   ? "Batch job submission failed"
			  : c->command == MU_SALLOC ? "Job submit/allocate failed"
						    : "Unable to allocate resources",
			  last);
	return cli_error_exit_code();
}

const char *cli_wait_reason_text(uint32_t reason)
{
	switch (reason) {
	case REASON_JobHeldUser:
	case REASON_JobHeldAdmin:
		return "Job is in held state, pending scheduler release";
	case REASON_PartitionDown:
		return "Partition in DOWN state";
	case REASON_PartitionTimeLimit:
	case REASON_PartitionNodeLimit:
		return "Requested partition configuration not available now";
	case REASON_ReqNodeNotAvail:
		return mu_strerror(MU_ENODEUNAVAIL);
	case REASON_Licenses:
		return "Licenses currently unavailable";
	default:
		return NULL;
	}
}
