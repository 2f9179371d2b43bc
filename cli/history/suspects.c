/* cli/history/suspects.c: reads the job records that the caller may see, and prints what suspect_stats.h finds. */
#include "cli/history/suspects.h"

#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/safe_text.h"
#include "cli/format/column.h"
#include "cli/history/period.h"
#include "cli/history/runs.h"
#include "cli/history/suspect_stats.h"
#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/layout/step_gres.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/hostlist.h"
#include "proto/value/json.h"
#include "proto/value/run_cause.h"
#include "proto/value/states.h"

enum { NODES_MAX = 65536, GPUS_MAX = 1024, DEFAULT_BURST_SEC = 6 * 3600, RECENT_RUNS = 50000 };
static const double default_alpha = 0.01;

struct search {
	struct cli *cli;
	int64_t from_usec, to_usec, burst_sec;
	double alpha;
	char *nodes; /* a host list; NULL: all */
	struct suspect_data *data;
	struct mu_arena scratch;
	struct mu_buf uses; /* struct suspect_use */
	size_t run_count;
	bool malformed;
};

/* ---- job records ---- */

static void add_use(struct search *s, const char *node, int32_t gpu)
{
	mu_buf_add(&s->uses, &(struct suspect_use){node, gpu}, sizeof(struct suspect_use));
}

/* Returns the number of whole GPUs in ALLOC. Shared ones are used too. Imported records name no devices. */
static uint32_t add_gpus(struct search *s, const Mu__AllocNode *alloc)
{
	uint32_t index[GPUS_MAX], count = 0;
	uint32_t known = mu_step_gres_gpu_indexes(alloc->gres, alloc->n_gres, index, GPUS_MAX);

	for (uint32_t i = 0; i < known && alloc->node; i++)
		add_use(s, alloc->node, (int32_t)(index[i] & INT32_MAX));
	for (size_t i = 0; i < alloc->n_gres; i++)
		if (alloc->gres[i]->name && strcmp(alloc->gres[i]->name, "gpu") == 0)
			count += (uint32_t)alloc->gres[i]->count;
	return count;
}

/* A job that was cancelled, preempted or out of memory says nothing about the hardware. */
static bool has_outcome(const Mu__JobRow *j, bool *ret_failed)
{
	uint32_t state = j->state;

	*ret_failed = mu_run_cause(state, j->fault) == MU_RUN_HANG || state == JOB_FAILED ||
		      state == JOB_NODE_FAIL || state == JOB_BOOT_FAIL;
	return *ret_failed || state == JOB_COMPLETED || state == JOB_TIMEOUT;
}

static void add_record(void *arg, struct mu_view bytes)
{
	struct search *s = arg;
	struct suspect_run run = {0};
	char **nodes;
	size_t node_count;

	mu_arena_reset(&s->scratch);
	mu_buf_reset(&s->uses);
	const Mu__HistRow *row = cli_unpack(s->cli, &mu__hist_row__descriptor, bytes, &s->scratch);
	const Mu__JobRow *j = row ? row->job : NULL;

	s->malformed |= !row;
	if (!j || !j->start_usec || !j->node_list || j->end_usec > s->to_usec || j->end_usec < s->from_usec ||
	    !has_outcome(j, &run.failed) ||
	    mu_hostlist_expand(j->node_list, NODES_MAX, &s->scratch, &nodes, &node_count, NULL) ||
	    !node_count)
		return;
	for (size_t i = 0; i < node_count; i++)
		add_use(s, nodes[i], SUSPECT_WHOLE_NODE);
	for (size_t i = 0; i < j->n_alloc; i++)
		run.gpu_count += add_gpus(s, j->alloc[i]);
	run.job = j->id;
	run.array_job = j->array_job;
	run.user = j->user ? j->user : mu_arena_printf(&s->scratch, "%u", j->uid);
	run.partition = j->partition ? j->partition : "";
	run.start_usec = j->start_usec;
	run.use = (const struct suspect_use *)(void *)s->uses.data;
	run.use_count = s->uses.len / sizeof *run.use;
	suspect_data_add(s->data, &run);
	s->run_count++;
}

static int read_records(struct search *s, struct mu_err *err)
{
	Mu__Query query = runs_query_ended(s->from_usec, &s->cli->arena);

	query.has_to_usec = true;
	query.to_usec = s->to_usec;
	query.node = &s->nodes;
	query.n_node = s->nodes != NULL;
	int rc = cli_query(s->cli, &query, add_record, s, err);

	return !rc && s->malformed ? mu_fail(err, MU_EPROTO, "The controller sent a malformed job record")
				   : rc;
}

/* ---- output ---- */

static const char *gpu_list(struct cli *c, const struct suspect *x)
{
	const char *text = "";

	for (size_t i = 0; i < x->gpu_count; i++)
		text = mu_arena_printf(&c->arena, "%s%s%d", text, i ? "," : "", x->gpu[i]);
	return text;
}

/* An imported node name can be any text, and the command is meant to be pasted into a shell. */
static const char *drain_command(struct cli *c, const struct suspect *x)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
	const char *node = x->node[strspn(x->node, plain)] ? "NAME" : x->node;

	if (x->gpu_count)
		node = mu_arena_printf(&c->arena, "%s gpus=%s", node, gpu_list(c, x));
	return mu_arena_printf(
	    &c->arena, "scontrol update nodename=%s state=drain reason=\"suspect%s%s: %u of %u runs failed\"",
	    node, x->gpu_count ? " GPU " : "", gpu_list(c, x), x->failures, x->runs);
}

static void put_report(struct mu_json *j, const struct search *s, const struct suspect_report *r)
{
	json_number(j, "from_usec", s->from_usec);
	json_number(j, "to_usec", s->to_usec);
	json_real(j, "alpha", s->alpha);
	json_unsigned(j, "runs", r->runs);
	json_unsigned(j, "failures", r->failures);
	json_unsigned(j, "runs_left_out", r->left_out);
	json_unsigned(j, "nodes_tested", r->nodes);
	json_unsigned(j, "gpus_tested", r->gpus);
	json_array(j, "suspects");
	for (const struct suspect *x = r->suspect; r->count && x < r->suspect + r->count; x++) {
		json_object(j, NULL);
		json_text(j, "node", x->node);
		json_array(j, "gpus");
		for (size_t i = 0; i < x->gpu_count; i++)
			json_number(j, NULL, x->gpu[i]);
		json_array_end(j);
		json_unsigned(j, "runs", x->runs);
		json_unsigned(j, "failures", x->failures);
		json_fixed(j, "expected_failures", x->expected, 1);
		json_unsigned(j, "users", x->users);
		json_real(j, "p_value", x->p_value);
		json_array(j, "example_jobs");
		for (size_t i = 0; i < x->example_count; i++)
			json_unsigned(j, NULL, x->example[i]);
		json_array_end(j);
		json_text(j, "drain_command", drain_command(s->cli, x));
		json_object_end(j);
	}
	json_array_end(j);
}

static void print_json(const struct search *s, const struct suspect_report *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	put_report(&j, s, r);
	(void)fputs(json_line_end(&j), s->cli->out);
}

static void print_text(const struct search *s, const struct suspect_report *r)
{
	char from[32], to[32];

	mu_date_print(s->from_usec, &cli_zone, from);
	mu_date_print(s->to_usec, &cli_zone, to);
	fprintf(s->cli->out, "%zu runs ended from %s to %s, and %zu failed. Tested: %zu nodes, %zu GPUs.\n",
		r->runs, from, to, r->failures, r->nodes, r->gpus);
	if (r->left_out)
		fprintf(s->cli->out,
			"%zu runs were left out because they follow another of the same user on the same "
			"node; --burst 0 counts them.\n",
			r->left_out);
	if (!r->count) {
		fprintf(s->cli->out,
			"No node or GPU fails more often than chance (corrected p-value at most %g).\n",
			s->alpha);
		return;
	}
	fprintf(s->cli->out, "\n%-16s %-5s %6s %6s %8s %5s %8s  %s\n", "NODE", "GPU", "RUNS", "FAILED",
		"EXPECTED", "USERS", "P-VALUE", "EXAMPLE JOBS");
	for (const struct suspect *x = r->suspect; x < r->suspect + r->count; x++) {
		fprintf(s->cli->out, "%-16s %-5s %6u %6u %8.1f %5u %8.1e  ", x->node,
			x->gpu_count ? gpu_list(s->cli, x) : "-", x->runs, x->failures, x->expected, x->users,
			x->p_value);
		for (size_t i = 0; i < x->example_count; i++)
			fprintf(s->cli->out, "%s%u", i ? "," : "", x->example[i]);
		fprintf(s->cli->out, "\n");
	}
	fprintf(s->cli->out, "\nTo drain:\n");
	for (size_t i = 0; i < r->count; i++)
		fprintf(s->cli->out, "  %s\n", drain_command(s->cli, &r->suspect[i]));
}

static void search_done(struct search *s)
{
	suspect_data_free(s->data);
	mu_arena_free(&s->scratch);
	mu_buf_free(&s->uses);
}

int suspects_report(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
		    struct mu_err *err)
{
	MU_CLEANUP(search_done)
	struct search s = {.cli = c,
			   .from_usec = from_usec,
			   .to_usec = to_usec,
			   .alpha = default_alpha,
			   .data = suspect_data_new()};
	int rc = read_records(&s, err);

	if (rc)
		return rc;
	struct suspect_report report = suspect_find(s.data, s.alpha, DEFAULT_BURST_SEC * INT64_C(1000000));

	put_report(json, &s, &report);
	return 0;
}

/* Reads the newest runs first, and stops when there are enough for a test. */
static int read_recent_records(struct search *s)
{
	int64_t first_usec = s->from_usec;
	int rc = 0;

	for (; !rc && s->to_usec > first_usec && s->run_count < RECENT_RUNS; s->to_usec = s->from_usec - 1) {
		s->from_usec = MU_MAX(s->to_usec - PERIOD_DEFAULT_USEC / 10, first_usec);
		rc = read_records(s, &(struct mu_err){0});
	}
	return rc;
}

/* A search of all records is expensive. It is unlikely to find a GPU of NODES if most of their own runs succeed, and even
 * a lenient test of those runs finds nothing. */
static bool are_inconspicuous(struct search own, const char *nodes)
{
	own.nodes = (char *)nodes;
	own.data = suspect_data_new();
	bool is_unknown = read_recent_records(&own) != 0;
	struct suspect_report report = suspect_find(own.data, 0.5, 0);
	bool is_calm = !report.count && report.failures * 2 <= report.runs;

	search_done(&own);
	return is_unknown || is_calm;
}

const struct gpu_suspicion *suspects_find_gpus(struct cli *c, const char *nodes)
{
	MU_CLEANUP(search_done) struct search s = {.cli = c, .to_usec = c->now_usec + 1000000};
	const struct gpu_suspicion *list = NULL;

	s.from_usec = MU_MAX(s.to_usec - PERIOD_DEFAULT_USEC, 0);
	if (nodes && are_inconspicuous(s, nodes))
		return NULL;
	s.data = suspect_data_new();
	if (read_recent_records(&s))
		return NULL;
	struct suspect_report report =
	    suspect_find(s.data, default_alpha, DEFAULT_BURST_SEC * INT64_C(1000000));

	for (size_t i = report.count; i-- > 0;) {
		const struct suspect *x = &report.suspect[i];

		if (!x->gpu_count)
			continue;
		struct gpu_suspicion found = {
		    list,
		    mu_arena_strdup(&c->arena, x->node),
		    mu_arena_dup(&c->arena, x->gpu, x->gpu_count * sizeof *x->gpu),
		    x->gpu_count,
		    mu_arena_printf(&c->arena, "GPU %s of %s is suspect: %u of %u runs on it failed.",
				    gpu_list(c, x), x->node, x->failures, x->runs),
		    drain_command(c, x)};

		list = mu_arena_dup(&c->arena, &found, sizeof found);
	}
	return list;
}

bool suspicion_is_open(const struct gpu_suspicion *x, const Mu__NodeRow *node)
{
	for (size_t i = 0; i < x->gpu_count && strcmp(x->node, node->name) == 0; i++)
		if (!mu_gpu_drain_of(node, (uint32_t)x->gpu[i]))
			return !(node->flags & NODE_FLAG_DRAIN);
	return false;
}

void suspects_print_for_run(struct cli *c, const Mu__JobRow *run)
{
	MU_CLEANUP(search_done) struct search s = {0};
	bool failed = false;

	for (size_t i = 0; has_outcome(run, &failed) && failed && i < run->n_alloc; i++)
		(void)add_gpus(&s, run->alloc[i]);
	const struct suspect_use *use = (const void *)s.uses.data;

	for (const struct gpu_suspicion *x = use ? suspects_find_gpus(c, run->node_list) : NULL; x;
	     x = x->next)
		for (size_t i = 0; i < s.uses.len / sizeof *use; i++)
			if (use[i].gpu == x->gpu[0] && strcmp(use[i].node, x->node) == 0)
				fprintf(c->out, "%s An operator can drain it: %s\n", x->text, x->command);
}

/* ---- the command ---- */

struct options {
	const char *from, *to, *alpha, *burst, *json;
};

static int read_options(struct search *s, const struct options *o, struct mu_err *err)
{
	char *end = NULL;

	if (period_parse(o->from, o->to, &s->from_usec, &s->to_usec, err))
		return MU_EINVAL;
	s->alpha = o->alpha ? strtod(o->alpha, &end) : default_alpha;
	if ((end && *end) || !(s->alpha > 0 && s->alpha < 1))
		return mu_fail(err, MU_EINVAL,
			       "--alpha is \"%s\", but must be a number between 0 and 1, such as 0.05",
			       o->alpha);
	s->burst_sec = DEFAULT_BURST_SEC;
	if (o->burst &&
	    (mu_pause_parse(o->burst, &s->burst_sec, NULL) || s->burst_sec < 0 || s->burst_sec > INT32_MAX))
		return mu_fail(err, MU_EINVAL,
			       "--burst is \"%s\", but must be a time span such as 6:00:00, or 0", o->burst);
	return 0;
}

/* Nothing is found among one user's jobs, which must not look like a clean result. */
static void note_private_data(struct cli *c, const struct suspect_report *r)
{
	const Mu__ConfigRow *row;

	if (!r->count && !muster_held_config(c, &row, &(struct mu_err){0}) && row->config &&
	    mu_conf_PrivateData_jobs(row->config))
		cli_say(c, "PrivateData=jobs is set: unless you are an operator, only the jobs that you may "
			   "see were tested");
}

int muster_suspects(struct cli *c, size_t count, char **words)
{
	struct options o = {0};
	const struct muster_word list[] = {{"from", MUSTER_VALUE, &o.from},
					   {"to", MUSTER_VALUE, &o.to},
					   {"alpha", MUSTER_VALUE, &o.alpha},
					   {"burst", MUSTER_VALUE, &o.burst},
					   {"json", MUSTER_FLAG, &o.json}};
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left > 0)
		cli_error(
		    c,
		    "usage: muster suspects [--from TIME] [--to TIME] [--alpha P] [--burst SPAN] [--json]");
	if (left)
		return 1;
	struct search s = {.cli = c, .data = suspect_data_new()};
	int rc = read_options(&s, &o, &err);

	rc = rc ? rc : read_records(&s, &err);
	if (rc) {
		cli_error(c, "%s", err.text);
	} else {
		struct suspect_report report = suspect_find(s.data, s.alpha, s.burst_sec * 1000000);

		(o.json ? print_json : print_text)(&s, &report);
		note_private_data(c, &report);
	}
	search_done(&s);
	return rc != 0;
}
