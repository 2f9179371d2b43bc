/* log/ctld/rpc/gauges.c: figures for people and for Prometheus. The core refreshes a text once a second at most; the page's thread copies it. */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>

#include "log/ctld/metrics/endpoint.h"
#include "log/ctld/metrics/slurm_endpoint.h"
#include "log/ctld/rpc/gauges.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/quota.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/traffic.h"
#include "log/ctld/view/project.h"
#include "log/os/diag.h"
#include "log/net/metrics.h"
#include "proto/config/conf.h"
#include "proto/schema/message_new.h"

enum { GAUGES_MAX = 96 };

/* One figure. VALUE counts units, or millionths of them where MICRO is set (seconds in microseconds). */
struct gauge {
	const char *name, *label, *word, *help;
	enum metrics_type type;
	int64_t value;
	bool micro;
};

static void add(struct gauge *g, size_t *n, const char *name, const char *label, const char *word, enum metrics_type type, const char *help,
		uint64_t value)
{
	if (*n < GAUGES_MAX)
		g[(*n)++] = (struct gauge){name, label, word, help, type, (int64_t)value, strstr(name, "_seconds") != NULL};
}

static size_t gather_state(struct ctl *c, struct gauge *g, size_t n)
{
	struct sch_counts k;

	sch_counts(c->st, &k);
	add(g, &n, "muster_jobs", "state", "pending", METRICS_GAUGE, "Jobs in controller memory, by state.",
	    k.jobs_pending);
	add(g, &n, "muster_jobs", "state", "running", METRICS_GAUGE, NULL, k.jobs_running);
	add(g, &n, "muster_jobs", "state", "completing", METRICS_GAUGE, NULL, k.jobs_completing);
	add(g, &n, "muster_nodes", "state", "idle", METRICS_GAUGE, "Nodes by state.", k.nodes_idle);
	add(g, &n, "muster_nodes", "state", "mixed", METRICS_GAUGE, NULL, k.nodes_mixed);
	add(g, &n, "muster_nodes", "state", "allocated", METRICS_GAUGE, NULL, k.nodes_allocated);
	add(g, &n, "muster_nodes", "state", "down", METRICS_GAUGE, NULL, k.nodes_down);
	add(g, &n, "muster_nodes", "state", "drain", METRICS_GAUGE, NULL, k.nodes_drain);
	add(g, &n, "muster_gpus", "state", "total", METRICS_GAUGE, "GPUs.", k.gpus_total);
	add(g, &n, "muster_gpus", "state", "allocated", METRICS_GAUGE, NULL, k.gpus_allocated);
	add(g, &n, "muster_cpus", "state", "total", METRICS_GAUGE, "CPUs.", k.cpus_total);
	add(g, &n, "muster_cpus", "state", "allocated", METRICS_GAUGE, NULL, k.cpus_allocated);
	add(g, &n, "muster_state_bytes", NULL, NULL, METRICS_GAUGE,
	    "Memory used by the cluster state, in bytes.", k.state_bytes);
	add(g, &n, "muster_position", NULL, NULL, METRICS_GAUGE, "Log entries applied.", sch_pos(c->st));
	return n;
}

static size_t gather(struct ctl *c, struct gauge *g)
{
	struct log_stats s;
	Mu__Quorum quorum;
	size_t n = gather_state(c, g, 0);
	uint64_t shown_pos = view_pos(c->view);

	log_replica_stats(c->replica, &s, false);
	add(g, &n, "muster_leader", NULL, NULL, METRICS_GAUGE,
	    "1 if this controller is the leader, otherwise 0.", c->role == LOG_LEADER && c->leader_ready);
	add(g, &n, "muster_term", NULL, NULL, METRICS_GAUGE, "Raft term.", c->term);
	add(g, &n, "muster_quorum", NULL, NULL, METRICS_GAUGE, "1 if this controller reaches a majority, otherwise 0.",
	    ctl_quorum_now(c, &quorum) && quorum.voters);
	add(g, &n, "muster_voters", "state", "total", METRICS_GAUGE, "Voting controllers.", quorum.voters);
	add(g, &n, "muster_voters", "state", "reachable", METRICS_GAUGE, NULL, quorum.reachable);
	add(g, &n, "muster_projector_lag_entries", NULL, NULL, METRICS_GAUGE,
	    "Log entries applied but not yet written to the query database.", (sch_pos(c->st) - shown_pos));
	add(g, &n, "muster_projector_bytes", NULL, NULL, METRICS_GAUGE,
	    "Bytes queued for writing to the query database.", ctl_project_bytes(c));
	add(g, &n, "muster_commit_seconds", NULL, NULL, METRICS_GAUGE,
	    "Commit latency of the last proposed log entry.", s.last_commit_latency_usec);
	add(g, &n, "muster_proposed_total", NULL, NULL, METRICS_COUNTER,
	    "Log entries proposed by this controller.", s.proposed);
	add(g, &n, "muster_committed_total", NULL, NULL, METRICS_COUNTER,
	    "Committed log entries received by this controller.", s.committed);
	add(g, &n, "muster_log_bytes_total", NULL, NULL, METRICS_COUNTER,
	    "Bytes of committed log entries received by this controller.", s.bytes);
	add(g, &n, "muster_elections_total", NULL, NULL, METRICS_COUNTER,
	    "Leader elections seen by this controller.", s.elections);
	add(g, &n, "muster_snapshots_total", NULL, NULL, METRICS_COUNTER,
	    "Snapshots taken by this controller.", s.snapshots);
	add(g, &n, "muster_installs_total", NULL, NULL, METRICS_COUNTER,
	    "Snapshots installed on this controller.", s.installs);
	add(g, &n, "muster_loop_stalls_total", NULL, NULL, METRICS_COUNTER,
	    "Main thread stalls longer than 10 ms.", s.loop_stalls);
	add(g, &n, "muster_loop_stall_max_seconds", NULL, NULL, METRICS_GAUGE,
	    "Duration of the longest main thread stall.", s.loop_stall_usec_max);
	add(g, &n, "muster_loop_stall_cpu_max_seconds", NULL, NULL, METRICS_GAUGE,
	    "Most CPU time used by the main thread during one stall.", s.loop_stall_cpu_usec_max);
	add(g, &n, "muster_requests_total", NULL, NULL, METRICS_COUNTER, "Requests received.", c->n.requests);
	add(g, &n, "muster_queries_total", NULL, NULL, METRICS_COUNTER, "Queries received.", c->n.queries);
	add(g, &n, "muster_queries_abandoned_total", NULL, NULL, METRICS_COUNTER,
	    "Queries dropped because their client had left.", c->n.abandoned);
	add(g, &n, "muster_submits_total", NULL, NULL, METRICS_COUNTER, "Submissions seen by this leader.", c->n.submits);
	add(g, &n, "muster_refused_total", "kind", "busy", METRICS_COUNTER, "Requests rejected, by kind.",
	    c->n.refused_busy);
	add(g, &n, "muster_refused_total", "kind", "auth", METRICS_COUNTER, NULL, c->n.refused_auth);
	add(g, &n, "muster_refused_total", "kind", "admission", METRICS_COUNTER, NULL, c->n.refused_admit);
	add(g, &n, "muster_refused_total", "kind", "disk", METRICS_COUNTER, NULL, c->n.refused_disk);
	add(g, &n, "muster_refused_total", "kind", "malformed", METRICS_COUNTER, NULL, c->n.refused_bad);
	for (enum ctl_quota quota = 0; quota < CTL_QUOTA_COUNT; quota++)
		add(g, &n, "muster_quota_refused_total", "quota", ctl_quota_name(quota), METRICS_COUNTER,
		    quota == 0 ? "Requests rejected because their user had reached a quota." : NULL, ctl_quota_refusals(quota));
	add(g, &n, "muster_passes_total", NULL, NULL, METRICS_COUNTER,
	    "Scheduling cycles run by this controller.", c->n.passes);
	add(g, &n, "muster_pass_seconds", NULL, NULL, METRICS_GAUGE, "Duration of the last scheduling cycle.",
	    c->n.pass_usec_last);
	add(g, &n, "muster_pass_max_seconds", NULL, NULL, METRICS_GAUGE,
	    "Duration of the longest scheduling cycle.", c->n.pass_usec_max);
	add(g, &n, "muster_pass_steps_total", NULL, NULL, METRICS_COUNTER,
	    "Units of scheduler work in all scheduling cycles.", c->n.pass_steps);
	add(g, &n, "muster_pass_slices_total", NULL, NULL, METRICS_COUNTER,
	    "Slices (bounded parts of a scheduling cycle) run.", c->n.pass_slices);
	add(g, &n, "muster_pass_seconds_total", NULL, NULL, METRICS_COUNTER,
	    "Total duration of all scheduling cycles.", c->n.pass_usec);
	add(g, &n, "muster_pass_steps", NULL, NULL, METRICS_GAUGE,
	    "Units of scheduler work in the last cycle that produced a decision.", c->n.pass_steps_last);
	add(g, &n, "muster_pass_steps_max", NULL, NULL, METRICS_GAUGE,
	    "Most units of scheduler work in one cycle.", c->n.pass_steps_max);
	add(g, &n, "muster_pass_queue_depth", NULL, NULL, METRICS_GAUGE,
	    "Pending jobs at the last scheduling cycle.", c->n.pass_depth);
	add(g, &n, "muster_pass_backfill_depth", NULL, NULL, METRICS_GAUGE,
	    "Jobs with a planned start time at the last scheduling cycle.", c->n.pass_planned);
	add(g, &n, "muster_pass_queue_depth_total", NULL, NULL, METRICS_COUNTER,
	    "Sum of muster_pass_queue_depth over all cycles.", c->n.pass_depth_sum);
	add(g, &n, "muster_pass_backfill_depth_total", NULL, NULL, METRICS_COUNTER,
	    "Sum of muster_pass_backfill_depth over all cycles.", c->n.pass_planned_sum);
	add(g, &n, "muster_passes_plan_limit_total", NULL, NULL, METRICS_COUNTER,
	    "Cycles in which bf_max_job_test jobs had a planned start and more were pending.", c->n.passes_plan_limit);
	add(g, &n, "muster_starts_total", NULL, NULL, METRICS_COUNTER,
	    "Jobs started by this controller's scheduler.", c->n.starts);
	add(g, &n, "muster_requests_waiting", NULL, NULL, METRICS_GAUGE, "Open requests and long polls.",
	    atomic_load(&c->requests));
	add(g, &n, "muster_disk_low", NULL, NULL, METRICS_GAUGE,
	    "1 while submissions are rejected because disk space is low.", c->disk_low);
	return n;
}

enum { BASELINE_MAX = 16 };

/* Main thread only. Empty until the first reset. */
static struct baseline {
	const char *name;
	double value;
} baseline[BASELINE_MAX];

static double at_reset(const char *name)
{
	for (size_t i = 0; i < BASELINE_MAX && baseline[i].name; i++)
		if (strcmp(baseline[i].name, name) == 0)
			return baseline[i].value;
	return 0;
}

static int64_t since_reset(const char *name, uint64_t value)
{
	return (int64_t)value - (int64_t)at_reset(name);
}

static struct ctl_scheduler_figures scheduler_figures(struct ctl *c)
{
	const Mu__ClusterRow *row = sch_cluster(c->st);
	struct sch_counts counts;

	sch_counts(c->st, &counts);
	return (struct ctl_scheduler_figures){
	    .now_sec = ctl_wall_usec(c) / 1000000,
	    .since_sec = (int64_t)at_reset("time_usec") / 1000000,
	    .submitted = since_reset("jobs_submitted", row->jobs_submitted),
	    .started = since_reset("jobs_started", row->jobs_started),
	    .completed = since_reset("jobs_completed", row->jobs_completed),
	    .canceled = since_reset("jobs_cancelled", row->jobs_cancelled),
	    .failed = since_reset("jobs_failed", row->jobs_failed),
	    .pending = (int64_t)counts.jobs_pending,
	    .running = (int64_t)counts.jobs_running,
	    .backfilled = (int64_t)row->jobs_backfilled,
	    .backfilled_components = (int64_t)row->het_backfilled,
	    .backfilled_since_reset = since_reset("jobs_backfilled", row->jobs_backfilled),
	    .cycles = since_reset("passes_total", c->n.passes),
	    .limited_cycles = since_reset("passes_plan_limit_total", c->n.passes_plan_limit),
	    .last_usec = (int64_t)c->n.pass_usec_last,
	    .max_usec = (int64_t)c->n.pass_usec_max,
	    .sum_usec = (int64_t)c->n.pass_usec - (int64_t)(at_reset("pass_seconds_total") * 1e6 + 0.5),
	    .steps = since_reset("pass_steps_total", c->n.pass_steps),
	    .queued = (int64_t)c->n.pass_depth,
	    .queued_sum = since_reset("pass_queue_depth_total", c->n.pass_depth_sum),
	    .planned = (int64_t)c->n.pass_planned,
	    .planned_sum = since_reset("pass_backfill_depth_total", c->n.pass_planned_sum),
	    .requests = (int64_t)atomic_load(&c->requests),
	    .is_in_cycle = row->cursor != 0,
	};
}

void ctl_gauges_refresh(struct ctl *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct gauge g[GAUGES_MAX];
	size_t n;
	static int64_t last_msec;

	if (ctl_mono_msec() - last_msec < 1000)
		return;
	last_msec = ctl_mono_msec();
	ctl_slurm_metrics_publish(c, scheduler_figures);
	if (!ctl_metrics_served())
		return;
	n = gather(c, g);
	for (size_t i = 0; i < n; i++) {
		const char *const labels[] = {g[i].label, g[i].word, NULL};

		if (g[i].help)
			metrics_family(&text, g[i].name, g[i].type, g[i].help);
		(g[i].micro ? metrics_micro : metrics_i64)(&text, g[i].name, labels, g[i].value);
	}
	ctl_metrics_publish(c, (struct mu_view){text.data, text.len});
}

void ctl_diag_reset(struct ctl *c)
{
	static const Mu__ClusterRow unfounded = MU__CLUSTER_ROW__INIT;
	const Mu__ClusterRow *row = sch_founded(c->st) ? sch_cluster(c->st) : &unfounded;
	const struct baseline now[BASELINE_MAX] = {
	    {"time_usec", (double)ctl_wall_usec(c)},
	    {"jobs_submitted", (double)row->jobs_submitted},
	    {"jobs_started", (double)row->jobs_started},
	    {"jobs_completed", (double)row->jobs_completed},
	    {"jobs_cancelled", (double)row->jobs_cancelled},
	    {"jobs_failed", (double)row->jobs_failed},
	    {"jobs_backfilled", (double)row->jobs_backfilled},
	    {"pass", (double)row->pass},
	    {"passes_total", (double)c->n.passes},
	    {"passes_plan_limit_total", (double)c->n.passes_plan_limit},
	    {"pass_queue_depth_total", (double)c->n.pass_depth_sum},
	    {"pass_backfill_depth_total", (double)c->n.pass_planned_sum},
	    {"pass_steps_total", (double)c->n.pass_steps},
	    {"pass_slices_total", (double)c->n.pass_slices},
	    {"pass_seconds_total", (double)c->n.pass_usec / 1e6},
	};

	struct log_stats stats;

	memcpy(baseline, now, sizeof baseline);
	log_replica_stats(c->replica, &stats, true);
	c->n.pass_usec_max = c->n.pass_steps_max = 0;
	ctl_traffic_reset();
}

static void add_baseline(Mu__DiagReply *d, struct baseline b, struct mu_arena *arena)
{
	Mu__Metric *m = d->metric[d->n_metric++] = mu_message_new(&mu__metric__descriptor, arena);

	m->name = (char *)"sdiag_baseline";
	m->labels = (char *)b.name;
	m->has_value = 1;
	m->value = b.value;
}

void ctl_diag_ask(struct ctl *c, struct ctl_req *req)
{
	struct gauge g[GAUGES_MAX];
	size_t n = gather(c, g);
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__DiagReply d = MU__DIAG_REPLY__INIT;

	d.metric = mu_arena_alloc(&req->arena, (n + BASELINE_MAX + 1) * sizeof *d.metric);
	for (size_t i = 0; i < n; i++) {
		Mu__Metric *m = mu_message_new(&mu__metric__descriptor, &req->arena);

		m->name = (char *)g[i].name;
		m->labels = g[i].label ? mu_arena_printf(&req->arena, "%s=\"%s\"", g[i].label, g[i].word) : NULL;
		m->has_value = 1;
		m->value = g[i].micro ? (double)g[i].value / 1e6 : (double)g[i].value;
		d.metric[d.n_metric++] = m;
	}
	for (size_t i = 0; i < BASELINE_MAX && baseline[i].name; i++)
		add_baseline(&d, baseline[i], &req->arena);
	add_baseline(&d, (struct baseline){"requests_since_usec", (double)(ctl_wall_usec(c) - ctl_traffic_age_usec())}, &req->arena);
	const Mu__Config *config = sch_founded(c->st) ? sch_config(c->st) : c->conf;
	bool users_hidden = mu_conf_PrivateData_jobs(config) || mu_conf_PrivateData_users(config) || mu_conf_PrivateData_usage(config);
	ctl_traffic_report(users_hidden && !sch_is_operator(c->st, req->author) ? &req->author->uid : NULL, &req->arena, &d);
	reply.answer_case = MU__REPLY__ANSWER_DIAG;
	reply.diag = &d;
	ctl_req_answer(c, req, &reply);
}
