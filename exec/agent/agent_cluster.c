/* exec/agent/agent_cluster.c: what the agent says to controllers and hears from them. Three conversations go on
 * side by side: orders (a long poll, which is the heartbeat too), reports, and blobs, so that none waits for
 * another. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/launch/replica_watch.h"
#include "exec/agent/runtime/agent.h"
#include "exec/agent/agent_cluster.h"
#include "exec/agent/agent_config.h"
#include "exec/agent/agent_reload.h"
#include "exec/agent/agent_dynamic.h"
#include "exec/agent/agent_enroll.h"
#include "exec/agent/handover.h"
#include "exec/agent/launch/idle_watch.h"
#include "exec/agent/munge_check.h"
#include "exec/agent/self_check.h"
#include "exec/agent/agent_gpu.h"
#include "exec/agent/conditions.h"
#include "exec/agent/link_watch.h"
#include "exec/agent/host_check.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/job_groups.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/agent/launch/part_report.h"
#include "exec/agent/launch/phase_report.h"
#include "exec/agent/launch/run_gpus.h"
#include "exec/agent/launch/run_progress.h"
#include "exec/agent/launch/site_files.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/slurm_jobs.h"
#include "exec/agent/runtime/agent_link.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/agent_recover.h"
#include "exec/agent/runtime/agent_wait.h"
#include "exec/agent/resync.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/run_orders.h"
#include "exec/agent/run_report.h"
#include "exec/agent/run_start.h"
#include "exec/agent/run_table.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/blob_cache.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/common/shepherd.h"
#include "exec/common/open_mark.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/base/hash.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/schema/pb.h"
#include "proto/schema/pieces.h"
#include "proto/schema/reply.h"
#include "proto/value/states.h"
#include "proto/schema/version.h"

enum { BLOB_PATIENCE_USEC = 60000000, LOOK_AGAIN_USEC = 200000, EARLY_WAIT_MSEC = 500, CHECK_WAIT_MSEC = 1000 };

enum { SMALL_CLUSTER_NODES = 1000, QUICK_POLL_MSEC = 4000, QUICK_ANSWER_MSEC = 2500 };

/* The longest wait of a poll, and the time beyond it in which a controller must answer. */
static unsigned poll_wait_msec, answer_msec;
static bool clock_fault_sent, munge_fault_sent, slurm_job_sent;
static bool controllers_are_old;
static const char OLD_CONTROLLERS_FAULT[] = "The controllers are too old for this agent: upgrade them to " MU_VERSION;
static bool self_check_changed; /* since the last registration */

static void ask(struct agent_link *l, Mu__Request *r, unsigned timeout_msec)
{
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	uint8_t nonce[16];
	if (getrandom(nonce, sizeof nonce, 0) != (ssize_t)sizeof nonce)
		abort();
	id.has_birth_usec = id.has_nonce = 1;
	id.birth_usec = agent_clock_birth_usec();
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	r->id = &id;
	r->seen = (Mu__LogPosition *)ledger_position();
	r->client = "muster-agent " MU_VERSION;
	unsigned wait_msec = r->ask_case == MU__REQUEST__ASK_POLL ? r->poll->wait_msec : QUICK_ANSWER_MSEC;
	agent_link_ask(l, r, wait_msec + answer_msec, timeout_msec);
}

/* ---- orders and registration ---- */

static bool unordered_alive(const struct agent *a)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->discarded || (run_is_ending(t->record) && t->record->end_cause == END_NO_SUCH_ATTEMPT))
			return true;
	return false;
}

/* Jobs that have ended are reported before the node registers. The registration would release them as lost
 * with the node, and they would run again. */
static bool old_ends_untold(const struct agent *a)
{
	if (a->registered && !a->register_ordered)
		return false;
	for (const struct agent_attempt *t = a->attempt; t; t = t->next) {
		bool final = run_has_ended(t->record);
		const Mu__AttemptEnded *e = final ? t->record->ended : t->early;
		if (e && !(final ? t->record->acknowledged : t->early_delivery == AGENT_CONFIRMED) &&
		    !(t->facts.has_rebooted && e->cause == END_NODE_FAIL))
			return true;
	}
	return false;
}

/* slurm.conf(5): HealthCheckProgram runs before the node registers. But only a registered agent's heartbeats count,
 * so a node that is in service or has jobs registers at once, and again after the check. */
static bool waits_for_health_check(const struct agent *a)
{
	if (a->first_check != FIRST_CHECK_PENDING || a->register_early)
		return false;
	return !run_table_has_running(a);
}

/* Controllers of 0.7.0 read it. */
static Mu__AgentRelease *describe_release(struct mu_arena *arena)
{
	Mu__AgentRelease *release = mu_arena_alloc(arena, sizeof *release);

	mu__agent_release__init(release);
	release->has_supported_level = true;
	release->supported_level = MU_LEVEL;
	return release;
}

static void ask_register(struct agent *a, struct agent_link *link)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RegisterAsk ask_body = MU__REGISTER_ASK__INIT;
	Mu__NodeRegistered node = MU__NODE_REGISTERED__INIT;
	Mu__NodeRow row = MU__NODE_ROW__INIT;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	exe_inventory_row(&a->inventory, &row);
	row.name = a->node;
	row.version = MU_SLURM_VERSION;
	row.has_agent_start_usec = row.has_port = 1;
	row.agent_start_usec = a->start_usec;
	row.addr = a->conf->addr && a->conf->addr[0] ? a->conf->addr : a->node;
	row.port = a->conf->port;
	row.topology = a->topology;
	row.has_confirms_runs = row.confirms_runs = true;
	row.has_freezes_runs = row.freezes_runs = keeper_is_open();
	row.host_name = a->host_name;
	if (!a->registered) { /* scontrol may change them later. */
		row.extra = a->extra;
		row.instance_id = a->instance_id;
		row.instance_type = a->instance_type;
	}
	node.inventory = &row;
	if (a->first_check == FIRST_CHECK_ENDED)
		a->first_check = FIRST_CHECK_SENT;
	node.has_health_checking = node.health_checking = a->first_check == FIRST_CHECK_PENDING;
	node.has_health_checked = node.health_checked = a->first_check == FIRST_CHECK_SENT;
	node.has_booted = node.booted = a->reports_boot;
	a->listen_fault_sent = a->listen_fault[0];
	node.fault = a->listen_fault_sent ? a->listen_fault : (char *)agent_clock_fault();
	clock_fault_sent = agent_clock_fault() != NULL;
	if (a->cgroup_fault)
		node.fault = a->cgroup_fault;
	const char *munge_fault = munge_check_fault();
	munge_fault_sent = munge_fault != NULL;
	if (!node.fault)
		node.fault = (char *)munge_fault;
	if (controllers_are_old)
		node.fault = (char *)OLD_CONTROLLERS_FAULT;
	if (self_check_fault())
		node.fault = (char *)self_check_fault();
	node.has_check_failed = node.check_failed = self_check_fault() != NULL;
	self_check_changed = false;
	node.has_slurm_job = node.slurm_job = slurm_job_sent = slurm_jobs_present(a->node);
	if (!node.fault && node.slurm_job)
		node.fault = "A Slurm job runs here; the node takes jobs when it has ended";
	conditions_describe(a, &arena, &node);
	node.has_seen_pos = a->seen_pos != 0;
	node.seen_pos = a->seen_pos;
	node.held = mu_arena_alloc(&arena, (a->attempt_count + 1) * sizeof *node.held);
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (run_has_ended(t->record))
			continue;
		Mu__HeldAttempt *h = mu_arena_alloc(&arena, sizeof *h);
		mu__held_attempt__init(h);
		h->has_job = h->has_attempt = 1;
		h->job = t->order->job;
		h->attempt = t->order->attempt;
		h->has_awaits_gpus = h->awaits_gpus = t->awaits_gpus;
		node.held[node.n_held++] = h;
	}
	ask_body.node = &node;
	ask_body.version = MU_VERSION;
	ask_body.release = describe_release(&arena);
	ask_body.has_conf_hash = a->config_hash_len > 0;
	ask_body.conf_hash = (ProtobufCBinaryData){a->config_hash_len, a->config_hash};
	r.ask_case = MU__REQUEST__ASK_REGISTER;
	r.register_ = &ask_body;
	a->gpu.changed = false;
	if (link == a->poll_link) {
		a->asked = AGENT_ASKED_REGISTER;
		keeper_ask_register();
	}
	ask(link, &r, AGENT_ASK_MSEC);
}

static void ask_poll(struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__PollAsk p = MU__POLL_ASK__INIT;
	Mu__NodeBeat beat = MU__NODE_BEAT__INIT;
	beat.node = p.node = a->node;
	beat.has_load_centi = beat.has_free_mem_mib = 1;
	exe_inventory_beat(&beat.load_centi, &beat.free_mem_mib);
	agent_gpu_beat(a, &arena, &beat);
	run_gpus_describe(a, &beat);
	site_files_report_stall(a, &beat);
	agent_prog_report_stall(a, &arena, &beat);
	beat.release = describe_release(&arena);
	p.beat = &beat;
	p.has_boot_id = p.has_base_pos = p.has_wait_msec = p.has_agent_start_usec = p.has_base_digest = 1;
	p.boot_id = (ProtobufCBinaryData){sizeof a->inventory.boot_id, a->inventory.boot_id};
	p.has_folded_orders = p.folded_orders = 1;
	p.base_pos = a->base_pos;
	p.base_digest = (ProtobufCBinaryData){a->base_digest_len, a->base_digest};
	p.agent_start_usec = a->registered ? a->start_usec : 0; /* Until then it is no heartbeat. */
	p.has_steady_usec = p.has_steady_checked = 1;
	p.steady_usec = agent_clock_usec();
	p.steady_checked = agent_clock_is_checked();
	p.wait_msec = a->registered ? poll_wait_msec : a->looked ? EARLY_WAIT_MSEC : 0;
	p.check = host_check_result();
	if (host_check_is_running())
		p.wait_msec = MIN(p.wait_msec, (uint32_t)CHECK_WAIT_MSEC);
	keeper_ask_poll(&p);
	r.ask_case = MU__REQUEST__ASK_POLL;
	r.poll = &p;
	a->asked = AGENT_ASKED_POLL;
	ask(a->poll_link, &r, 2 * p.wait_msec + AGENT_POLL_SLACK_MSEC);
}

static void ask_config(struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__Query q = MU__QUERY__INIT;
	q.has_what = 1;
	q.what = MU__WHAT__WHAT_CONFIG;
	r.ask_case = MU__REQUEST__ASK_QUERY;
	r.query = &q;
	a->asked = AGENT_ASKED_CONFIG;
	ask(a->poll_link, &r, AGENT_ASK_MSEC);
}

static void follow_orders(struct agent *a, const Mu__OrderSet *set, const Mu__LogPosition *origin)
{
	ledger_advance(origin, set->pos);
	ledger_follow(set);
	resync_runs(a, set);
	agent_strays_end(a, true);
	job_cgroup_prepare(a);
	agent_gpu_follow_resume(a, set->gpu_resume_pos);
	link_watch_follow_resume(a, set->gpu_resume_pos);
	run_orders_apply(a, set);
	handover_save_drain(a, set);
	if (set->suspect_since_usec > a->suspect_since_usec)
		a->health_wanted = true;
	a->suspect_since_usec = set->suspect_since_usec;
}

static void take_orders(struct agent *a, const Mu__OrderSet *set, const Mu__LogPosition *origin)
{
	/* A controller that has not yet seen the registration asks for what is done. */
	bool behind = set->has_pos && set->pos < a->register_pos;
	if (set->register_ && !a->register_wanted && !behind) {
		diag_info("the controller requested node registration");
		a->register_wanted = a->register_ordered = true;
	}
	a->register_early = set->register_early;
	/* No orders yet: the node is to say first that it is there. */
	if (!set->has_pos) {
		a->looked = true;
		return;
	}
	a->seen_pos = set->pos;
	size_t len = set->config_hash.len;
	if (len && len <= sizeof a->config_hash &&
	    (len != a->config_hash_len || memcmp(a->config_hash, set->config_hash.data, len) != 0)) {
		a->config_wanted |= a->config_hash_len > 0 || a->configless;
		a->config_differs = len != a->config->source_hash.len ||
				    memcmp(a->config->source_hash.data, set->config_hash.data, len) != 0;
		a->config_hash_len = len;
		memcpy(a->config_hash, set->config_hash.data, len);
	}
	agent_reload_follow(a, set->config_pos);
	if (!set->unchanged)
		follow_orders(a, set, origin);
	else
		a->looked = true;
	if (a->registered && !a->config_wanted && set->pos >= a->base_pos)
		agent_lost_start(a);
}

static void take_registered(struct agent *a, const Mu__Reply *reply)
{
	ledger_registered(a);
	ledger_save(a);
	a->registered = true;
	if (a->first_check == FIRST_CHECK_SENT)
		a->first_check = FIRST_CHECK_OVER;
	a->register_wanted = a->register_ordered = a->first_check == FIRST_CHECK_ENDED;
	a->register_pos = reply->pos;
	a->base_pos = 0;
	a->base_digest_len = 0;
	diag_info("registered %s: %u CPUs, %llu MiB, at log position %llu", a->node, a->inventory.cpus,
		  (unsigned long long)a->inventory.real_memory_mib, (unsigned long long)reply->pos);
	agent_enroll_registered(a);
}

static void take_config(struct agent *a, const Mu__Reply *reply)
{
	bool wanted = a->config_wanted;
	a->config_wanted = a->config_differs = false;
	if (!reply->rows || reply->rows->n_row == 0)
		return;
	struct mu_arena arena = {0};
	const ProtobufCBinaryData *row = &reply->rows->row[0];
	Mu__ConfigRow *c =
	    (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, row->data, row->len, &arena);
	/* The node's own file applies until the next reconfiguration, but must not make jobs skip plugins. */
	if (!c || !c->config || (!wanted && !plugin_host_misses_stack(a, c->config))) {
		mu_arena_free(&arena);
		return;
	}
	mu_arena_free(&a->live_arena);
	a->live_arena = arena;
	a->live = c->config;
	job_groups_reset_cache(a);
	agent_config_follow(a, c->config);
	agent_config_changed(a, c);
	plugin_host_restart(a);
	diag_info("the cluster's configuration has changed: KillWait=%u, heartbeat every %u s",
		  a->kill_wait_sec, a->heartbeat_sec);
}

/* A node with a wrong clock keeps its jobs, and takes no new ones. */
static void follow_clock_fault(struct agent *a)
{
	struct mu_err cause = {0};

	if (clock_fault_sent == (agent_clock_fault() != NULL))
		return;
	a->register_wanted = true;
	if (clock_fault_sent)
		return;
	mu_fail(&cause, MU_EAUTH, "%s", agent_clock_fault());
	agent_wait_report(&cause);
}

/* Under controllers that are behind the previous release, the node likewise keeps its jobs and takes no new ones. */
static void follow_controller_release(struct agent *a, const Mu__Reply *reply)
{
	bool is_founded = !reply->has_feature_version || reply->feature_version;
	bool are_old = is_founded && reply->feature_version < MU_PREVIOUS_LEVEL;

	if (are_old == controllers_are_old)
		return;
	controllers_are_old = are_old;
	a->register_wanted = true;
	if (are_old)
		diag_error("%s", OLD_CONTROLLERS_FAULT);
	else
		a->config_wanted = true; /* Their upgrade stores the keys that they ignored, under the same hash. */
}

/* The controllers drop the parts of a registration that their feature version does not have. */
static void follow_feature_version(struct agent *a, const Mu__Reply *reply)
{
	static uint32_t known;

	if (reply->feature_version <= known)
		return;
	known = reply->feature_version;
	if (keeper_is_open() && !reply->watchdog)
		a->register_wanted = true;
}

static void take_poll_answer(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Reply *reply;
	int code;
	if (!agent_link_take(a->poll_link, &arena, &code, &reply, &err))
		return;
	int asked = a->asked;
	a->asked = AGENT_ASKED_NOTHING;
	if (code == 0)
		code = resync_check_reply(a, reply, &err);
	if (code == MU_ECONNECT || code == MU_ETIMEOUT)
		agent_strays_end(a, false);
	if (code == 0 && reply->code != 0)
		code = mu_reply_error(reply, &err);
	if (code == 0 && reply->answer_case == MU__REPLY__ANSWER_ORDERS && !exe_orders_unfold(reply->orders, &arena))
		code = mu_fail(&err, MU_EPROTO, "the node list of a job is malformed");
	if (code) {
		if (!agent_enroll_handles(a, code) && code != a->last_code)
			diag_error("%s: %s",
				   asked == AGENT_ASKED_REGISTER ? "registration" : "polling the controller",
				   err.text);
		bool is_sent_away = code == MU_ENOTREADY && !a->last_code; /* Another controller may serve at once. */
		a->last_code = code;
		/* An earlier registration may have been applied. The next must rest on newer orders. */
		a->looked = a->looked && asked != AGENT_ASKED_REGISTER;
		a->poll_again_usec = exe_boot_usec() + (is_sent_away ? 0 : AGENT_RETRY_USEC);
		return;
	}
	a->last_code = 0;
	a->answered_boot_usec = exe_boot_usec();
	if (asked == AGENT_ASKED_POLL) {
		follow_controller_release(a, reply);
		host_check_follow(a, reply->check_id);
		agent_dynamic_find_address(a);
	}
	if (asked == AGENT_ASKED_REGISTER)
		take_registered(a, reply);
	else if (asked == AGENT_ASKED_CONFIG)
		take_config(a, reply);
	else if (reply->answer_case == MU__REPLY__ANSWER_ORDERS)
		take_orders(a, reply->orders, reply->origin);
	if (asked == AGENT_ASKED_REGISTER) {
		keeper_registered();
	} else if (asked == AGENT_ASKED_POLL) {
		keeper_polled(a, reply);
		follow_feature_version(a, reply);
	}
	follow_clock_fault(a);
	if (slurm_job_sent != slurm_jobs_present(a->node) || munge_fault_sent != (munge_check_fault() != NULL))
		a->register_wanted = true;
	/* What waits for an unordered attempt's end looks again soon; else the next long poll follows at
	 * once. */
	bool soon = a->register_wanted && (unordered_alive(a) || old_ends_untold(a) || agent_dynamic_awaits_address(a));
	soon |= agent_reload_holds_starts();
	a->poll_again_usec = soon ? exe_boot_usec() + LOOK_AGAIN_USEC : 0;
	/* Until the check has ended, polls are answered at once. */
	if (a->first_check == FIRST_CHECK_PENDING && asked == AGENT_ASKED_POLL &&
	    (!a->register_wanted || waits_for_health_check(a)))
		a->poll_again_usec = exe_boot_usec() + AGENT_RETRY_USEC;
}

/* ---- reports ---- */

/* An event must fit into one log entry, however many steps ended while no controller answered. */
enum { REPORT_ROW_BYTES = 128 << 10 };

static bool row_fits(const Mu__StepRow *row, size_t *used_bytes)
{
	if (*used_bytes >= REPORT_ROW_BYTES)
		return false;
	*used_bytes += mu__step_row__get_packed_size(row);
	return true;
}

/* E, or a copy with those of its rows that fit. The copy does not release the job's resources. */
static Mu__AttemptEnded *fitting_part(Mu__AttemptEnded *e, size_t *used_bytes, struct mu_arena *arena)
{
	size_t count = 0;
	while (count < e->n_step && row_fits(e->step[count], used_bytes))
		count++;
	if (count == e->n_step)
		return e;
	Mu__AttemptEnded *part = mu_arena_dup(arena, e, sizeof *e);
	part->n_step = count;
	part->released = false;
	return part;
}

/* A drain is reported once, since an operator may resume the node before the final report. */
static Mu__AttemptEnded *without_repeated_drain(const struct agent_attempt *t, Mu__AttemptEnded *e, struct mu_arena *arena)
{
	if (!t->early || t->early_delivery != AGENT_CONFIRMED || !t->early->drain || !e->drain || strcmp(t->early->drain, e->drain) != 0)
		return e;
	Mu__AttemptEnded *copy = mu_arena_dup(arena, e, sizeof *e);
	copy->drain = NULL;
	return copy;
}

static void put_ended(struct agent *a, Mu__ReportAsk *report, size_t *used_bytes, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended < AGENT_REPORT_BATCH && *used_bytes < REPORT_ROW_BYTES; t = t->next)
		if (run_has_ended(t->record) && !t->record->acknowledged && !t->discarded) {
			Mu__AttemptEnded *e = fitting_part(t->record->ended, used_bytes, arena);
			report->ended[report->n_ended++] = without_repeated_drain(t, e, arena);
			t->ended_rows_sent = e == t->record->ended ? 0 : e->n_step;
			t->report_sent = true;
		} else if (run_is_ending(t->record) && t->early && t->early_delivery != AGENT_CONFIRMED && !t->discarded) {
			/* The final report repeats these rows, and has those that did not fit. */
			report->ended[report->n_ended++] = fitting_part(t->early, used_bytes, arena);
			t->early_delivery = AGENT_SENT;
		}
}

static bool step_is_news(const struct agent *a, const struct agent_attempt *t, const struct agent_step *s)
{
	struct exe_open_mark mark;
	bool batch = s->order->step == MU_STEP_BATCH;
	/* A batch script that is over within the second is told with the attempt's end alone. */
	bool old = agent_step_age_usec(s->order) >= AGENT_STEP_REPORT_USEC;
	/* The controllers take a running script for a successful launch, so a slow failure is corrected at once. */
	bool misleads = s->logged && step_has_ended(&s->record) && s->end->cause == END_LAUNCH_FAILED;
	if (batch && old && !s->logged && (s->record.phase == STEP_PHASE(KILLING) || exe_open_mark_read(a->spool_dir, t->name, &mark)))
		return false;
	return (!s->logged && (!batch || (old && !step_has_ended(&s->record)))) || (step_has_ended(&s->record) && s->logged != STEP_ROW_ENDED && (!batch || misleads));
}

static Mu__StepsReported *steps_of(struct agent *a, struct agent_attempt *t, size_t *used_bytes,
				   struct mu_arena *arena)
{
	Mu__StepsReported *r = NULL;
	size_t cap = 0;
	for (struct agent_step *s = t->step; s; s = s->next)
		cap += step_is_news(a, t, s);
	Mu__StepRow *outer = mu_arena_alloc(arena, sizeof *outer);
	if (t->extern_told || !run_is_running(t->record) || !agent_extern_row(a, t, false, outer))
		outer = NULL;
	if (cap == 0 || *used_bytes >= REPORT_ROW_BYTES)
		return NULL;
	r = mu_arena_alloc(arena, sizeof *r);
	mu__steps_reported__init(r);
	r->has_job = r->has_attempt = 1;
	r->job = t->order->job;
	r->attempt = t->order->attempt;
	r->step = mu_arena_alloc(arena, (cap + 1) * sizeof *r->step);
	if (outer)
		r->step[r->n_step++] = outer;
	t->extern_told = true;
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (!step_is_news(a, t, s))
			continue;
		Mu__StepRow *row = mu_arena_alloc(arena, sizeof *row);
		agent_step_row(a, s, row);
		if (!row_fits(row, used_bytes))
			break;
		r->step[r->n_step++] = row;
		s->sent = step_has_ended(&s->record) ? STEP_ROW_ENDED : STEP_ROW_STARTED;
	}
	return r;
}

static void ask_report(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__ReportAsk report = MU__REPORT_ASK__INIT;
	int64_t now = exe_boot_usec();
	report.ended = mu_arena_alloc(&arena, AGENT_REPORT_BATCH * sizeof *report.ended);
	report.steps = mu_arena_alloc(&arena, (7 * a->attempt_count + 1) * sizeof *report.steps);
	size_t used_bytes = 0;
	put_ended(a, &report, &used_bytes, &arena);
	if (now - a->steps_told_usec >= AGENT_STEP_REPORT_USEC)
		for (struct agent_attempt *t = a->attempt;
		     t && report.n_ended + report.n_steps < AGENT_REPORT_BATCH; t = t->next) {
			Mu__StepsReported *s = run_has_ended(t->record) || t->discarded ? NULL : steps_of(a, t, &used_bytes, &arena);
			if (s)
				report.steps[report.n_steps++] = s;
		}
	if (report.n_steps && used_bytes < REPORT_ROW_BYTES) /* a backlog goes on at once */
		a->steps_told_usec = now;
	idle_watch_report(a, &report, &arena);
	run_progress_report(a, &report, &arena);
	replica_watch_report(a, &report, &arena);
	run_gpus_report(a, &report, &arena);
	phase_report_add(a, &report, &arena);
	part_report_add(a, &report, &arena);
	agent_errands_report(a, &report, &arena);
	run_report_limits(a, &report, &arena);
	if (report.n_ended == 0 && report.n_steps == 0 && report.n_errand == 0 && report.n_time_limit == 0 &&
	    !(report.fenced = agent_lost_report(a)))
		return;
	report.has_boot_id = report.has_agent_start_usec = true;
	report.boot_id = (ProtobufCBinaryData){sizeof a->inventory.boot_id, a->inventory.boot_id};
	report.agent_start_usec = a->start_usec;
	r.ask_case = MU__REQUEST__ASK_REPORT;
	r.report = &report;
	a->report_asked_usec = now;
	ask(a->report_link, &r, AGENT_ASK_MSEC);
}

/* Whether sending the same again could help. */
static bool worth_retrying(int code)
{
	switch (code) {
	case MU_EVOID:
	case MU_EJOBID:
	case MU_EALREADYDONE:
	case MU_EINVAL:
	case MU_EPERM:
	case MU_ENODENAME:
	case MU_ELIMIT:
		return false;
	default:
		return code != 0;
	}
}

static void settle_steps(struct agent_attempt *t, bool done)
{
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (done && s->sent > s->logged)
			s->logged = s->sent;
		s->sent = STEP_ROW_NONE;
	}
}

/* Nobody else has it yet: it must outlive a power cut. */
static void keep_end(struct agent_attempt *t)
{
	if (t->end_on_disk)
		return;
	agent_attempt_save(t, true);
	t->end_on_disk = true;
	diag_info("job %u run %u: completion not yet acknowledged by a controller; it is saved in the spool "
		  "directory",
		  t->order->job, t->order->attempt);
}

static void keep_slow_ends(struct agent *a, int64_t now)
{
	if (agent_link_idle(a->report_link) || now - a->report_asked_usec < AGENT_REPORT_SLOW_USEC)
		return;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (run_has_ended(t->record) && !t->record->acknowledged)
			keep_end(t);
}

static void take_report_answer(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Reply *reply;
	int code;
	if (!agent_link_take(a->report_link, &arena, &code, &reply, &err))
		return;
	if (code == 0 && reply->code != 0)
		code = mu_reply_error(reply, &err);
	bool done = !worth_retrying(code);
	/* A restarted agent repeats reports that the controller may have applied already. */
	if (code == MU_EVOID)
		diag_info("status report no longer applies: %s", err.text);
	else if (code)
		diag_error("status report to the controller failed: %s%s", err.text,
			   done ? " (dropped)" : "");
	a->report_again_usec = done ? 0 : exe_boot_usec() + AGENT_RETRY_USEC;
	agent_errands_told(a, done);
	agent_lost_told(a, done);
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		settle_steps(t, done);
		run_gpus_reported(t, done);
		run_progress_reported(t, done);
		replica_watch_reported(t, done);
		phase_report_answered(t, done);
		part_report_answered(t, done);
		run_table_prune_steps(t);
		if (t->report_sent && done && t->ended_rows_sent) {
			t->record->ended->step += t->ended_rows_sent;
			t->record->ended->n_step -= t->ended_rows_sent;
		} else if (t->report_sent && done) {
			t->record->has_acknowledged = 1;
			t->record->acknowledged =
			    true; /* another agent would say it again, which harms nobody */
		} else if (t->report_sent) {
			keep_end(t);
		}
		t->report_sent = false;
		if (t->early_delivery == AGENT_SENT)
			t->early_delivery = done ? AGENT_CONFIRMED : AGENT_UNSENT;
	}
}

/* ---- blobs ---- */

static void ask_blob(struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__BlobAsk b = MU__BLOB_ASK__INIT;
	/* The list is newest first: the last one found has waited longest. One that fails lets the others
	 * pass. */
	a->blob_for = NULL;
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (run_needs_blob(a, t) && (!a->blob_for || t->blob_failures <= a->blob_for->blob_failures))
			a->blob_for = t;
	}
	struct agent_attempt *t = a->blob_for;
	if (!t)
		return;
	a->blob_is_env = !t->wants_script;
	if (!t->blob_since_usec)
		t->blob_since_usec = exe_boot_usec();
	b.has_hash = b.has_offset = b.has_job = 1;
	b.hash = a->blob_is_env ? t->order->spec->env_hash : t->order->spec->script_hash;
	b.offset = a->blob_is_env ? t->env.len : t->script.len;
	b.job = t->order->job;
	b.has_also = !a->blob_is_env && t->wants_env && !b.offset && !t->env.len;
	b.also = t->order->spec->env_hash;
	r.ask_case = MU__REQUEST__ASK_BLOB;
	r.blob = &b;
	ask(a->blob_link, &r, AGENT_ASK_MSEC);
}

static bool blob_is_right(const struct mu_buf *b, const ProtobufCBinaryData *hash)
{
	return hash->len == MU_HASH_BYTES && mu_pieces_match(b->data, b->len, hash->data);
}

static void blob_failed(struct agent *a, struct agent_attempt *t, const char *text)
{
	char detail[MU_ERR_TEXT + 64];
	t->blob_failures++;
	a->blob_again_usec = exe_boot_usec() + AGENT_RETRY_USEC / 2;
	if (exe_boot_usec() - t->blob_since_usec < BLOB_PATIENCE_USEC)
		return;
	snprintf(detail, sizeof detail, "cannot fetch the %s: %s", a->blob_is_env ? "environment" : "script",
		 text);
	run_request_failure(t, MU_FAILURE_FETCH, detail);
}

/* The environment came with the script. */
static void take_other(struct agent *a, struct agent_attempt *t, const Mu__BlobReply *got)
{
	struct mu_buf other = {.data = got->also.data, .len = got->also.len};
	if (!got->has_also || !t->wants_env || t->env.len ||
	    !blob_is_right(&other, &t->order->spec->env_hash))
		return;
	mu_buf_add(&t->env, other.data, other.len);
	agent_blob_keep(a, &t->order->spec->env_hash, &t->env);
	t->wants_env = false;
}

/* A fault of a GPU or of the self-check must not wait for the long poll, so its registration borrows the blob link. The controller
 * refuses one from a node that has not seen the previous one. */
static void register_gpus(struct agent *a)
{
	if (!(a->gpu.changed || self_check_changed) || !a->registered || a->register_wanted || a->seen_pos < a->register_pos ||
	    unordered_alive(a) || a->first_check != FIRST_CHECK_OVER)
		return;
	a->gpu.registering = true;
	ask_register(a, a->blob_link);
}

static void take_gpus_answer(struct agent *a, const Mu__Reply *reply)
{
	a->gpu.registering = false;
	if (reply && reply->code == 0 && a->registered) {
		take_registered(a, reply);
		return;
	}
	a->gpu.changed = true;
	a->blob_again_usec = exe_boot_usec() + AGENT_RETRY_USEC;
}

static void take_blob_answer(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Reply *reply;
	int code;
	if (!agent_link_take(a->blob_link, &arena, &code, &reply, &err))
		return;
	if (a->gpu.registering) {
		take_gpus_answer(a, code ? NULL : reply);
		return;
	}
	struct agent_attempt *t = a->blob_for;
	a->blob_for = NULL;
	if (!t || t->record->ending || !(a->blob_is_env ? t->wants_env : t->wants_script))
		return; /* ended meanwhile */
	struct mu_buf *b = a->blob_is_env ? &t->env : &t->script;
	const Mu__BlobReply *got = code == 0 && reply->code == 0 ? reply->blob : NULL;
	if (!got) {
		blob_failed(a, t, code ? err.text : reply->text ? reply->text : mu_strerror(reply->code));
		return;
	}
	if (got->total > AGENT_BLOB_MAX || got->data.len > got->total - b->len ||
	    (got->data.len == 0 && b->len < got->total)) {
		blob_failed(a, t, "inconsistent chunks received");
		return;
	}
	take_other(a, t, got);
	mu_buf_add(b, got->data.data, got->data.len);
	if (b->len < got->total)
		return;
	const ProtobufCBinaryData *hash =
	    a->blob_is_env ? &t->order->spec->env_hash : &t->order->spec->script_hash;
	if (!blob_is_right(b, hash)) {
		mu_buf_reset(b);
		blob_failed(a, t, "its hash does not match the launch request");
		return;
	}
	agent_blob_keep(a, hash, b);
	if (a->blob_is_env)
		t->wants_env = false;
	else
		t->wants_script = false;
	agent_attempt_continue(t, RUN_PHASE(WAITING));
	run_advance(a, t);
}

/* ---- the turn ---- */

/* Runs of another log or boot wait for the first orders. The spool may be the copy of a host on which they still run. */
static bool may_report(const struct agent *a)
{
	if (a->looked)
		return true;
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->facts.has_rebooted)
			return false;
	return !ledger_is_resyncing();
}

void agent_cluster_turn(struct agent *a)
{
	int64_t now = exe_boot_usec();
	take_poll_answer(a);
	take_blob_answer(a);
	take_report_answer(a);
	keep_slow_ends(a, now);
	if (self_check_turn(a))
		self_check_changed = true;
	if (agent_link_idle(a->blob_link) && now >= a->blob_again_usec)
		ask_blob(a);
	if (agent_link_idle(a->blob_link) && now >= a->blob_again_usec)
		register_gpus(a);
	if (agent_link_idle(a->report_link) && now >= a->report_again_usec && may_report(a))
		ask_report(a);
	if (!agent_link_idle(a->poll_link) || now < a->poll_again_usec)
		return;
	if (a->register_wanted && a->looked && !unordered_alive(a) && !old_ends_untold(a) &&
	    !waits_for_health_check(a) && !agent_dynamic_awaits_address(a))
		ask_register(a, a->poll_link);
	else if (a->config_wanted || a->config_differs)
		ask_config(a);
	else
		ask_poll(a);
}

int64_t agent_cluster_due(struct agent *a)
{
	int64_t due = INT64_MAX, now = exe_boot_usec();
	if (agent_link_idle(a->poll_link))
		due = a->poll_again_usec > now ? a->poll_again_usec : now;
	if (agent_link_idle(a->blob_link) && a->blob_again_usec > now && a->blob_again_usec < due)
		due = a->blob_again_usec;
	if (agent_link_idle(a->report_link) && a->report_again_usec > now && a->report_again_usec < due)
		due = a->report_again_usec;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (run_has_ended(t->record) && !t->record->acknowledged && !t->end_on_disk &&
		    !agent_link_idle(a->report_link) && a->report_asked_usec + AGENT_REPORT_SLOW_USEC < due)
			due = a->report_asked_usec + AGENT_REPORT_SLOW_USEC;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->steps_changed && !run_has_ended(t->record) && now + AGENT_STEP_REPORT_USEC < due)
			due = now + AGENT_STEP_REPORT_USEC;
	return MIN(due, self_check_due());
}

void agent_config_follow(struct agent *a, const Mu__Config *config)
{
	a->kill_wait_sec = mu_config_kill_wait_sec(config);
	a->heartbeat_sec = mu_config_heartbeat_sec(config);
	poll_wait_msec = mu_conf_heartbeat_msec(config);
	answer_msec = AGENT_POLL_SLACK_MSEC / 2;
	/* Where the controllers can afford it, a hung one is left within seconds. */
	if (a->config->n_node <= SMALL_CLUSTER_NODES) {
		poll_wait_msec = poll_wait_msec < QUICK_POLL_MSEC ? poll_wait_msec : QUICK_POLL_MSEC;
		answer_msec = QUICK_ANSWER_MSEC;
	}
	if (config->slurmd_timeout_sec && config->slurmd_timeout_sec * 250 < answer_msec)
		answer_msec = config->slurmd_timeout_sec * 250;
	a->config->unkillable_timeout_sec = mu_config_unkillable_timeout_sec(config);
	a->config->job_file_append = config->job_file_append;
}
