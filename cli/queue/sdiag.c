/* cli/queue/sdiag.c: what the controllers count. */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/cli.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/statistics.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "cli/args/option.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/queue/sdiag.h"
#include "cli/queue/sdiag_rpc.h"

#define STARS "*******************************************************\n"

enum { EXIT_RESET_REFUSED = 255 };

static void put_date(const struct cli *c, const char *label, int64_t usec)
{
	char date[64];
	time_t t = (time_t)(usec / 1000000);
	struct tm tm;

	localtime_r(&t, &tm);
	strftime(date, sizeof date, "%a %b %d %H:%M:%S %Y", &tm);
	fprintf(c->out, "%-15s %s (%" PRId64 ")\n", label, date, usec / 1000000);
}

static bool is_baseline(const Mu__Metric *m)
{
	return strcmp(m->name, "sdiag_baseline") == 0;
}

/* The value of counter NAME at the last --reset; 0 if there was none. */
static double baseline(const Mu__DiagReply *diag, const char *name)
{
	for (size_t i = 0; i < diag->n_metric; i++)
		if (is_baseline(diag->metric[i]) && diag->metric[i]->labels && strcmp(diag->metric[i]->labels, name) == 0)
			return diag->metric[i]->value;
	return 0;
}

static uint64_t since_reset(const Mu__DiagReply *diag, const char *name, uint64_t value)
{
	uint64_t before = (uint64_t)baseline(diag, name);

	return value > before ? value - before : 0;
}

static void subtract_baseline(Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	row->jobs_submitted = since_reset(diag, "jobs_submitted", row->jobs_submitted);
	row->jobs_started = since_reset(diag, "jobs_started", row->jobs_started);
	row->jobs_completed = since_reset(diag, "jobs_completed", row->jobs_completed);
	row->jobs_cancelled = since_reset(diag, "jobs_cancelled", row->jobs_cancelled);
	row->jobs_failed = since_reset(diag, "jobs_failed", row->jobs_failed);
	row->pass = since_reset(diag, "pass", row->pass);
}

/* Whole numbers without a fraction: counters are whole, spans are not. */
static void put_value(const struct cli *c, const Mu__Metric *m)
{
	int64_t whole = (int64_t)m->value;

	if ((double)whole == m->value)
		fprintf(c->out, "\t%s%s%s%s: %" PRId64 "\n", m->name, m->labels && *m->labels ? "{" : "",
		       m->labels ? m->labels : "", m->labels && *m->labels ? "}" : "", whole);
	else
		fprintf(c->out, "\t%s%s%s%s: %.6f\n", m->name, m->labels && *m->labels ? "{" : "",
		       m->labels ? m->labels : "", m->labels && *m->labels ? "}" : "", m->value);
}

/* A counter since the last reset, or a gauge. */
static double metric(const Mu__DiagReply *diag, const char *name)
{
	for (size_t i = 0; i < diag->n_metric; i++)
		if (strcmp(diag->metric[i]->name, name) == 0)
			return diag->metric[i]->value - baseline(diag, name + strlen("muster_"));
	return 0;
}

/* Seconds as people read them in such a table: microseconds. */
static int64_t usec(const Mu__DiagReply *diag, const char *name)
{
	return (int64_t)(metric(diag, name) * 1e6 + 0.5);
}

/* Since the last reset, or since the leader was elected. */
static int64_t passes_per_minute(const Mu__ClusterRow *row, const Mu__DiagReply *diag, int64_t now_usec)
{
	int64_t reset_usec = (int64_t)baseline(diag, "time_usec");
	int64_t minutes = (now_usec - (reset_usec ? reset_usec : row->leader_since_usec)) / 60000000;

	return (int64_t)metric(diag, "muster_passes_total") / (minutes > 1 ? minutes : 1);
}

/* Why cycles ended. A cycle pauses between slices instead of giving up, so most of Slurm's causes cannot occur. */
static const struct cycle_exit {
	bool backfill;
	const char *path, *label;
	const char *counted, *except; /* metrics */
} exits[] = {
    {false, "schedule_exit.end_job_queue", "End of job queue", "muster_passes_total", NULL},
    {false, "schedule_exit.default_queue_depth", "Hit default_queue_depth", NULL, NULL},
    {false, "schedule_exit.max_job_start", "Hit sched_max_job_start", NULL, NULL},
    {false, "schedule_exit.licenses", "Blocked on licenses", NULL, NULL},
    {false, "schedule_exit.max_rpc_cnt", "Hit max_rpc_cnt", NULL, NULL},
    {false, "schedule_exit.max_sched_time", "Timeout (max_sched_time)", NULL, NULL},
    {true, "bf_exit.end_job_queue", "End of job queue", "muster_passes_total", "muster_passes_plan_limit_total"},
    {true, "bf_exit.bf_max_job_start", "Hit bf_max_job_start", NULL, NULL},
    {true, "bf_exit.bf_max_job_test", "Hit bf_max_job_test", "muster_passes_plan_limit_total", NULL},
    {true, "bf_exit.state_changed", "System state changed", NULL, NULL},
    {true, "bf_exit.bf_node_space_size", "Hit table size limit (bf_node_space_size)", NULL, NULL},
    {true, "bf_exit.bf_max_time", "Timeout (bf_max_time)", NULL, NULL},
};

static int64_t exit_count(const Mu__DiagReply *diag, const struct cycle_exit *e)
{
	return (int64_t)((e->counted ? metric(diag, e->counted) : 0) - (e->except ? metric(diag, e->except) : 0));
}

static void print_exits(const struct cli *c, const Mu__DiagReply *diag, bool backfill)
{
	fputs(backfill ? "Backfill exit\n" : "Main scheduler exit:\n", c->out);
	for (size_t i = 0; i < sizeof exits / sizeof *exits; i++)
		if (exits[i].backfill == backfill)
			fprintf(c->out, "\t%s: %" PRId64 "\n", exits[i].label, exit_count(diag, &exits[i]));
	fputc('\n', c->out);
}

/* The figures are those of put_passes and put_exits_and_sizes. */
static void print_backfill_cycles(const struct cli *c, const Mu__DiagReply *diag)
{
	int64_t cycles = (int64_t)metric(diag, "muster_passes_total"), all = MAX(cycles, 1);
	int64_t depth = (int64_t)metric(diag, "muster_pass_backfill_depth");
	int64_t mean_depth = (int64_t)metric(diag, "muster_pass_steps_total") / all;
	const struct {
		const char *label;
		int64_t value;
	} lines[] = {{"Last cycle:", usec(diag, "muster_pass_seconds")},
		     {"Max cycle: ", usec(diag, "muster_pass_max_seconds")},
		     {"Mean cycle:", usec(diag, "muster_pass_seconds_total") / all},
		     {"Last depth cycle:", depth},
		     {"Last depth cycle (try sched):", depth},
		     {"Depth Mean:", mean_depth},
		     {"Depth Mean (try depth):", mean_depth},
		     {"Last queue length:", (int64_t)metric(diag, "muster_pass_queue_depth")},
		     {"Queue length mean:", (int64_t)metric(diag, "muster_pass_queue_depth_total") / all},
		     {"Last table size:", depth},
		     {"Mean table size:", (int64_t)metric(diag, "muster_pass_backfill_depth_total") / all}};

	fprintf(c->out, "\tTotal cycles: %" PRId64 "\n", cycles);
	put_date(c, "\tLast cycle when:", c->now_usec); /* A cycle follows every change. */
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		fprintf(c->out, "\t%s %" PRId64 "\n", lines[i].label, lines[i].value);
	fputc('\n', c->out);
}

/* Passes are those of the leader. */
static void print_passes(const struct cli *c, const Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	int64_t cycles = (int64_t)metric(diag, "muster_passes_total"), all = cycles ? cycles : 1;

	fprintf(c->out, "Main schedule statistics (microseconds):\n\tLast cycle:   %" PRId64
	       "\n\tMax cycle:    %" PRId64 "\n\tTotal cycles: %" PRIu64 "\n\tMean cycle:   %" PRId64
	       "\n\tMean depth cycle: %" PRId64 "\n\tCycles per minute: %" PRId64 "\n\tLast queue length: %" PRId64 "\n",
	       usec(diag, "muster_pass_seconds"), usec(diag, "muster_pass_max_seconds"), (uint64_t)cycles,
	       usec(diag, "muster_pass_seconds_total") / all,
	       (int64_t)metric(diag, "muster_pass_steps_total") / all, passes_per_minute(row, diag, c->now_usec),
	       (int64_t)metric(diag, "muster_pass_queue_depth"));
	fprintf(c->out, "\tLast cycle steps: %" PRId64 "\n\tMax cycle steps: %" PRId64 "\n\tSlices: %" PRId64
	       "\n\tStarts void: %" PRIu64 "\n\tEvents void: %" PRIu64 "\n\n",
	       (int64_t)metric(diag, "muster_pass_steps"), (int64_t)metric(diag, "muster_pass_steps_max"),
	       (int64_t)metric(diag, "muster_pass_slices_total"), row->starts_void, row->voided);
	print_exits(c, diag, false);
	fprintf(c->out, "Backfilling stats\n\tTotal backfilled jobs (since last slurm start): %" PRIu64
	       "\n\tTotal backfilled jobs (since last stats cycle start): %" PRIu64
	       "\n\tTotal backfilled heterogeneous job components: %" PRIu64 "\n",
	       row->jobs_backfilled, since_reset(diag, "jobs_backfilled", row->jobs_backfilled), row->het_backfilled);
	/* One pass starts jobs in order and behind those that wait: its figures are those of both. */
	print_backfill_cycles(c, diag);
	print_exits(c, diag, true);
	fputs("Controller statistics:\n", c->out);
}

static int load_cluster(struct cli *c, Mu__ClusterRow **ret, struct mu_err *err)
{
	*ret = (Mu__ClusterRow *)cli_cluster_row(c, err);
	return *ret ? 0 : err->code;
}

/* When the counters began: at the last reset, or with the cluster, whose first QOS is as old as it is. */
static int64_t since_usec(struct cli *c, const Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	int64_t oldest_usec = row->leader_since_usec;
	void **rows;
	size_t count;

	if (diag && baseline(diag, "time_usec") > 0)
		return (int64_t)baseline(diag, "time_usec");
	if (cli_query_rows(c, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, &rows, &count, NULL))
		return oldest_usec;
	for (size_t i = 0; i < count; i++)
		oldest_usec = MIN(oldest_usec, ((const Mu__QosRow *)rows[i])->created_usec);
	return oldest_usec;
}

/* The sum of NAME over its labels that have LABEL (NULL: all of them). */
static int64_t labelled(const Mu__DiagReply *diag, const char *name, const char *label)
{
	double sum = 0;

	for (size_t i = 0; i < diag->n_metric; i++) {
		const Mu__Metric *m = diag->metric[i];

		if (strcmp(m->name, name) == 0 && (!label || (m->labels && strstr(m->labels, label))))
			sum += m->value;
	}
	return (int64_t)sum;
}

static void put_passes(struct mu_json *j, const Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	int64_t cycles = (int64_t)metric(diag, "muster_passes_total"), all = cycles ? cycles : 1,
		queue = (int64_t)metric(diag, "muster_pass_queue_depth"),
		steps = (int64_t)metric(diag, "muster_pass_steps_total"),
		depth = (int64_t)metric(diag, "muster_pass_backfill_depth");

	json_number(j, "schedule_cycle_total", cycles);
	json_number(j, "schedule_cycle_last", usec(diag, "muster_pass_seconds"));
	json_number(j, "schedule_cycle_max", usec(diag, "muster_pass_max_seconds"));
	json_number(j, "schedule_cycle_sum", usec(diag, "muster_pass_seconds_total"));
	json_number(j, "schedule_cycle_mean", usec(diag, "muster_pass_seconds_total") / all);
	json_number(j, "schedule_cycle_mean_depth", steps / all);
	json_number(j, "schedule_cycle_depth", steps);
	json_number(j, "schedule_queue_length", queue);
	/* One pass starts jobs in order and behind those that wait: its figures are those of both. */
	json_bool(j, "bf_active", row->cursor != 0);
	json_number(j, "bf_cycle_counter", cycles);
	json_number(j, "bf_cycle_last", usec(diag, "muster_pass_seconds"));
	json_number(j, "bf_cycle_max", usec(diag, "muster_pass_max_seconds"));
	json_number(j, "bf_cycle_sum", usec(diag, "muster_pass_seconds_total"));
	json_number(j, "bf_cycle_mean", usec(diag, "muster_pass_seconds_total") / all);
	json_number(j, "bf_depth_sum", steps);
	json_number(j, "bf_depth_try_sum", steps);
	json_number(j, "bf_depth_mean", steps / all);
	json_number(j, "bf_depth_mean_try", steps / all);
	json_number(j, "bf_last_depth", depth);
	json_number(j, "bf_last_depth_try", depth);
	json_number(j, "bf_queue_len", queue);
	json_number(j, "bf_backfilled_jobs", (int64_t)row->jobs_backfilled);
	json_number(j, "bf_last_backfilled_jobs", (int64_t)since_reset(diag, "jobs_backfilled", row->jobs_backfilled));
	json_number(j, "bf_backfilled_het_jobs", (int64_t)row->het_backfilled);
}

/* The table of the backfill scheduler is that of the planned starts. */
static void put_exits_and_sizes(struct mu_json *j, const Mu__DiagReply *diag)
{
	int64_t cycles = (int64_t)metric(diag, "muster_passes_total"), all = cycles ? cycles : 1;
	int64_t queued = (int64_t)metric(diag, "muster_pass_queue_depth_total");
	int64_t planned = (int64_t)metric(diag, "muster_pass_backfill_depth_total");
	struct model_path p = {.json = j};

	for (size_t i = 0; i < sizeof exits / sizeof *exits; i++)
		json_number(j, cli_model_path(&p, exits[i].path), exit_count(diag, &exits[i]));
	json_number(j, cli_model_path(&p, "bf_queue_len_mean"), queued / all);
	json_number(j, "bf_queue_len_sum", queued);
	json_number(j, "bf_table_size", (int64_t)metric(diag, "muster_pass_backfill_depth"));
	json_number(j, "bf_table_size_sum", planned);
	json_number(j, "bf_table_size_mean", planned / all);
}

static int print_json(struct cli *c, const Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	struct cli_model m = {0};
	struct mu_json *j = &m.json;
	int64_t since = since_usec(c, row, diag);

	cli_model_begin_as(c, &m, "diag_reply");
	json_object(j, "statistics");
	json_number(j, "parts_packed", 1);
	when(j, "req_time", c->now_usec);
	when(j, "req_time_start", since);
	json_number(j, "server_thread_count", (int64_t)metric(diag, "muster_requests_waiting"));
	json_number(j, "agent_queue_size", 0);
	json_number(j, "agent_count", 0);
	json_number(j, "agent_thread_count", 0);
	json_number(j, "dbd_agent_queue_size", 0);
	json_number(j, "gettimeofday_latency", 0);
	json_number(j, "jobs_submitted", (int64_t)row->jobs_submitted);
	json_number(j, "jobs_started", (int64_t)row->jobs_started);
	json_number(j, "jobs_completed", (int64_t)row->jobs_completed);
	json_number(j, "jobs_canceled", (int64_t)row->jobs_cancelled);
	json_number(j, "jobs_failed", (int64_t)row->jobs_failed);
	json_number(j, "jobs_pending", labelled(diag, "muster_jobs", "pending"));
	json_number(j, "jobs_running", labelled(diag, "muster_jobs", "running"));
	when(j, "job_states_ts", c->now_usec);
	put_passes(j, row, diag);
	put_exits_and_sizes(j, diag);
	when(j, "bf_when_last_cycle", c->now_usec); /* A cycle follows every change. */
	json_number(j, "schedule_cycle_per_minute", passes_per_minute(row, diag, c->now_usec));
	sdiag_json_rpcs(c, j, diag);
	for (int k = 0; k < 2; k++) { /* Agents poll, so no request waits to be sent to one. */
		static const char *const empty[] = {"pending_rpcs", "pending_rpcs_by_hostlist"};

		json_array(j, empty[k]);
		json_array_end(j);
	}
	json_array(j, "metrics");
	for (size_t i = 0; i < diag->n_metric; i++) {
		if (is_baseline(diag->metric[i]))
			continue;
		json_object(j, NULL);
		json_text(j, "name", diag->metric[i]->name);
		json_text(j, "labels", diag->metric[i]->labels);
		json_real(j, "value", diag->metric[i]->value);
		json_object_end(j);
	}
	json_array_end(j);
	json_object_end(j);
	return cli_model_end(&m);
}

static int reset(struct cli *c)
{
	struct mu_err err = {0};

	if (cli_reset_statistics(c, &err)) {
		cli_message(c, "slurm_reset_statistics: %s\n", err.text);
		return EXIT_RESET_REFUSED;
	}
	fprintf(c->out, "Reset scheduling statistics\n");
	return 0;
}

/* DIAG is NULL with --at. */
static void print_text(struct cli *c, const Mu__ClusterRow *row, const Mu__DiagReply *diag)
{
	int64_t now_usec = diag ? cli_now_usec() : c->now_usec;

	fprintf(c->out, STARS);
	put_date(c, "sdiag output at", now_usec);
	put_date(c, "Data since", since_usec(c, row, diag));
	fprintf(c->out, STARS);
	/* Agents poll and there is no accounting daemon, so no request waits to be sent to either. */
	if (diag)
		fprintf(c->out, "Server thread count:  %" PRId64 "\nRPC queue enabled:    0\nAgent queue size:     0\nAgent count:          0\n"
		       "Agent thread count:   0\nDBD Agent queue size: 0\n\n",
		       (int64_t)metric(diag, "muster_requests_waiting"));
	fprintf(c->out, "Jobs submitted: %" PRIu64 "\nJobs started:   %" PRIu64 "\nJobs completed: %" PRIu64
	       "\nJobs canceled:  %" PRIu64 "\nJobs failed:    %" PRIu64 "\n\n",
	       row->jobs_submitted, row->jobs_started, row->jobs_completed, row->jobs_cancelled,
	       row->jobs_failed);
	if (!diag) {
		fprintf(c->out, "Main schedule statistics:\n\tTotal cycles: %" PRIu64 "\n\tStarts void: %" PRIu64
		       "\n\tEvents void: %" PRIu64 "\n",
		       row->pass, row->starts_void, row->voided);
		return;
	}
	put_date(c, "Job states ts:", now_usec);
	fprintf(c->out, "Jobs pending:   %" PRId64 "\nJobs running:   %" PRId64 "\n\n", labelled(diag, "muster_jobs", "pending"),
	       labelled(diag, "muster_jobs", "running"));
	print_passes(c, row, diag);
	for (size_t i = 0; i < diag->n_metric; i++)
		if (!is_baseline(diag->metric[i]))
			put_value(c, diag->metric[i]);
	sdiag_print_rpcs(c, diag);
	fprintf(c->out, "\nPending RPC statistics\n\tNo pending RPCs\n");
}

int cli_sdiag(struct cli *c, int argc, char **argv)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DiagAsk ask = MU__DIAG_ASK__INIT;
	struct cli_args args = {0};
	struct mu_err err = {0};
	Mu__ClusterRow *row = NULL;
	Mu__DiagReply none = MU__DIAG_REPLY__INIT;
	Mu__Reply *reply = NULL;
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (args.word_count) {
		cli_error(c, "Unrecognized option: %s", args.words[0]);
		return 1;
	}
	request.ask_case = MU__REQUEST__ASK_DIAG;
	request.diag = &ask;
	if (cli_one_cluster(c, &args, &err) || cli_take_at(c, &args, &err))
		return cli_failed(c, &err);
	if (cli_args_has(&args, OPT_sdiag_reset))
		return reset(c);
	/* What the controllers count of themselves is of the present only. */
	if (load_cluster(c, &row, &err) || (!c->at && cli_ask_done(c, &request, &reply, &err))) {
		cli_message(c, "slurm_get_statistics: %s\n", err.text);
		return 1;
	}
	if (!c->at && reply->answer_case != MU__REPLY__ANSWER_DIAG) {
		cli_error(c, "The controller's reply has no statistics");
		return 1;
	}
	if (!c->at) {
		sdiag_gather(c, &args, reply->diag);
		subtract_baseline(row, reply->diag);
	}
	if (cli_model_wanted(&args))
		return print_json(c, row, c->at ? &none : reply->diag);
	print_text(c, row, c->at ? NULL : reply->diag);
	return 0;
}
