/* tests/growth/cluster_rows.c: the rows of the events about the cluster, its accounts and its triggers. */
#include "proto/value/trigger.h"
#include "sched/record/state.h"
#include "tests/growth/growth.h"

/* ---- configuration ---- */

static void found(struct site *s)
{
	fake_log_init(&s->log, 1);
	site_measure(s, request_found(s));
}

const struct growth_row growth_founded[] = {
    {"a cluster", found, SCH_ROW_NODE, NODES, FLAT},
    {0},
};

static void reconfigure(struct site *s, const char *lines)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_CONFIG_SET, by_root(s));

	event->config_set->config = request_config(s, lines);
	site_measure(s, event);
}

static void change_little(struct site *s)
{
	reconfigure(s, "BatchStartTimeout=20\n");
}

static void change_priorities(struct site *s)
{
	reconfigure(s, "PriorityWeightJobSize=1000\nAccountingStorageTRES=gres/gpu\nKillWait=60\n");
}

const struct growth_row growth_config_set[] = {
    {"a time-out", change_little, SCH_ROW_CONFIG, NODES | ASSOCIATIONS | RESERVATIONS, FLAT},
    {"priorities and tracked resources", change_priorities, SCH_ROW_CONFIG,
     NODES | ASSOCIATIONS | RESERVATIONS | QUEUE, FLAT},
    {0},
};

static Mu__Event *update_partition(struct site *s, const char *name)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_PARTITION_UPDATE, by_root(s));

	event->partition_update->conf = NEW(s, Mu__PartitionConf, mu__partition_conf__init);
	event->partition_update->conf->name = (char *)name;
	return event;
}

static void close_partition(struct site *s)
{
	Mu__Event *event = update_partition(s, "full");

	event->partition_update->conf->state = "DOWN";
	site_measure(s, event);
}

static void create_partition(struct site *s)
{
	Mu__Event *event = update_partition(s, "new");

	event->partition_update->conf->nodes = "ALL";
	event->partition_update->conf->qos = "normal";
	SET(event->partition_update, create, true);
	site_measure(s, event);
}

const struct growth_row growth_partition_update[] = {
    {"State=DOWN", close_partition, SCH_ROW_PARTITION, NODES | RESERVATIONS, FLAT},
    {"create one with a QOS", create_partition, SCH_ROW_PARTITION, NODES | RESERVATIONS | QUEUE, FLAT},
    {0},
};

/* ---- accounts ---- */

static Mu__Event *change_accounts(struct site *s)
{
	return request_new(s, MU__EVENT__KIND_ACCOUNTS_CHANGED, by_root(s));
}

static void add_users(struct site *s, uint32_t count)
{
	Mu__Event *event = change_accounts(s);

	for (uint32_t i = 0; i < count; i++)
		request_add_user(s, event, s->users + i, i / USERS_PER_ACCOUNT);
	site_measure(s, event);
}

static void add_one_user(struct site *s)
{
	add_users(s, 1);
}

static void add_many_users(struct site *s)
{
	add_users(s, s->users / 10);
}

static void delete_many_users(struct site *s)
{
	Mu__Event *event = change_accounts(s);

	for (uint32_t user = s->users - s->users / 10; user < s->users; user++) {
		Mu__AccountsRemove *remove = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_REMOVE);

		remove->user = TEXT(s, "u%u", user);
	}
	site_measure(s, event);
}

static void limit_many_users(struct site *s)
{
	Mu__Event *event = change_accounts(s);

	for (uint32_t user = 0; user < s->users / 10; user++) {
		Mu__AssocPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ASSOC);

		put->user = TEXT(s, "u%u", user);
		put->account = TEXT(s, "a%u", user / USERS_PER_ACCOUNT);
		put->limits = NEW(s, Mu__Limits, mu__limits__init);
		SET(put->limits, max_jobs, 1000);
	}
	site_measure(s, event);
}

static void move_account(struct site *s)
{
	Mu__Event *event = change_accounts(s);
	Mu__AssocPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ASSOC);

	put->account = "a1";
	put->parent = "a0";
	site_measure(s, event);
}

static void add_many_qos(struct site *s)
{
	Mu__Event *event = change_accounts(s);

	for (uint32_t i = 0; i < s->users / 100; i++) {
		Mu__QosPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_QOS);

		put->name = TEXT(s, "q%u", i);
		SET(put, create, true);
	}
	site_measure(s, event);
}

const struct growth_row growth_accounts_changed[] = {
    {"add a user", add_one_user, SCH_ROW_ASSOC, FLAT, FLAT},
    {"add a tenth more users", add_many_users, SCH_ROW_ASSOC, ASSOCIATIONS, FLAT},
    {"delete a tenth of the users", delete_many_users, SCH_ROW_ASSOC, ASSOCIATIONS, FLAT},
    {"limit a tenth of the users", limit_many_users, SCH_ROW_ASSOC, ASSOCIATIONS, FLAT},
    {"move an account with jobs", move_account, SCH_ROW_ASSOC, ASSOCIATIONS, FLAT},
    {"add a QOS for each hundred users", add_many_qos, SCH_ROW_QOS, ASSOCIATIONS, FLAT},
    {0},
};

/* ---- the controllers' own events ---- */

static void elect(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_LEADER_ELECTED, by_leader(s));

	SET(event->leader_elected, replica, 2);
	site_measure(s, event);
}

const struct growth_row growth_leader_elected[] = {
    {"a leader", elect, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void report_level(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_REPLICA_LEVEL, by_leader(s));

	SET(event->replica_level, replica, 2);
	SET(event->replica_level, level, MU_LEVEL);
	site_measure(s, event);
}

const struct growth_row growth_replica_level[] = {
    {"a controller", report_level, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void end_previous_protocol(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_PREVIOUS_PROTOCOL_SET, by_leader(s));

	SET(event->previous_protocol_set, until_usec, 1);
	site_measure(s, event);
}

const struct growth_row growth_previous_protocol_set[] = {
    {"the end of an upgrade", end_previous_protocol, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void raise_level(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_LEVEL_RAISED, by_leader(s));

	s->log.st->cluster->level--; /* No event lowers it. */
	SET(event->level_raised, level, MU_LEVEL);
	site_measure(s, event);
}

const struct growth_row growth_level_raised[] = {
    {"an upgrade", raise_level, SCH_ROW_CLUSTER, NODES | ASSOCIATIONS, FLAT},
    {0},
};

static void tick_after(struct site *s, int64_t usec)
{
	s->now_usec += usec;
	site_measure(s, request_new(s, MU__EVENT__KIND_TICK, by_leader(s)));
}

static void tick_for_begin_time(struct site *s)
{
	Mu__Event *event = request_submit(s, USER_CALLER, "main");

	SET(event->submitted->spec, begin_usec, s->now_usec + SECOND);
	site_apply(s, event);
	tick_after(s, SECOND);
}

static void tick_for_priorities(struct site *s)
{
	tick_after(s, 600 * SECOND);
}

static void tick_for_purge(struct site *s)
{
	site_apply(s, request_end(s, s->job_with_steps, NODE_OF_STEPS));
	tick_after(s, 61 * SECOND);
}

static void tick_for_reservation_end(struct site *s)
{
	Mu__Event *event = request_reserve(s, "new", s->now_usec);
	Mu__Event *submission = request_submit(s, USER_CALLER, "main");

	event->reservation_changed->row->nodes = TEXT(s, "n%d", NODE_FREE);
	event->reservation_changed->duration_sec = 10;
	site_apply(s, event);
	submission->submitted->spec->reservation = "new";
	site_apply(s, submission);
	tick_after(s, 10 * SECOND);
}

const struct growth_row growth_tick[] = {
    {"a job's begin time", tick_for_begin_time, SCH_ROW_JOB, FLAT, FLAT},
    {"new priorities", tick_for_priorities, SCH_ROW_JOB, QUEUE | ASSOCIATIONS, QUEUE},
    {"purge the job with the steps", tick_for_purge, SCH_ROW_STEP, STEPS, FLAT},
    {"a reservation ends that a job waits for", tick_for_reservation_end, SCH_ROW_JOB, RESERVATIONS | NODES,
     FLAT},
    {0},
};

static void announce_digest(struct site *s)
{
	site_measure(s, request_new(s, MU__EVENT__KIND_DIGEST_ANNOUNCED, by_leader(s)));
}

const struct growth_row growth_digest_announced[] = {
    {"a digest", announce_digest, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void record_skip(struct site *s)
{
	site_measure(s, request_new(s, MU__EVENT__KIND_VOIDED, by_leader(s)));
}

const struct growth_row growth_voided[] = {
    {"a position", record_skip, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void record_action(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_ASKED, by_root(s));

	event->asked->what = "setdebug";
	site_measure(s, event);
}

const struct growth_row growth_asked[] = {
    {"an action", record_action, SCH_ROW_ANSWER, FLAT, FLAT},
    {0},
};

static void log_completions(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_COMPLETIONS_LOGGED, by_leader(s));

	SET(event->completions_logged, pos, sch_pos(s->log.st));
	site_measure(s, event);
}

const struct growth_row growth_completions_logged[] = {
    {"the whole history", log_completions, SCH_ROW_CLUSTER, FLAT, FLAT},
    {0},
};

static void extend_timeouts(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TIMEOUTS_EXTENDED, by_leader(s));

	SET(event->timeouts_extended, unheard_usec, 10 * SECOND);
	site_measure(s, event);
}

static void step_clock(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TIMEOUTS_EXTENDED, by_leader(s));

	s->now_usec += 30 * SECOND;
	SET(event->timeouts_extended, step_usec, 30 * SECOND);
	SET(event->timeouts_extended, never_passed, true);
	site_measure(s, event);
}

/* Both move the time limits of running jobs. */
const struct growth_row growth_timeouts_extended[] = {
    {"after an outage", extend_timeouts, SCH_ROW_CLUSTER, NODES | JOBS, FLAT},
    {"after a clock step", step_clock, SCH_ROW_JOB, NODES | JOBS | ASSOCIATIONS, FLAT},
    {0},
};

static void set_time_zone(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TIME_ZONE_SET, by_leader(s));
	Mu__ZoneSpan *span = NEW(s, Mu__ZoneSpan, mu__zone_span__init);

	SET(span, offset_sec, 3600);
	APPEND(s, event->time_zone_set, span, span);
	site_measure(s, event);
}

const struct growth_row growth_time_zone_set[] = {
    {"another offset", set_time_zone, SCH_ROW_RECURRING, RESERVATIONS, FLAT},
    {0},
};

/* ---- access ---- */

static void revoke_tokens(struct site *s)
{
	site_measure(s, request_new(s, MU__EVENT__KIND_TOKENS_REVOKED, by_root(s)));
}

const struct growth_row growth_tokens_revoked[] = {
    {"one user's", revoke_tokens, SCH_ROW_ACCESS, FLAT, FLAT},
    {0},
};

static void remove_job_owner(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_USER_OBSERVED, by_leader(s));

	SET(event->user_observed, uid, sch_job(s->log.st, s->waiting_job)->uid);
	SET(event->user_observed, fact, MU__USER_OBSERVED__FACT__REMOVED);
	site_measure(s, event);
}

const struct growth_row growth_user_observed[] = {
    {"the removal of a user with jobs", remove_job_owner, SCH_ROW_ACCESS, FLAT, FLAT},
    {0},
};

/* ---- triggers ---- */

static void set_trigger(struct site *s)
{
	site_measure(s, request_trigger(s, MU_TRIGGER_FINI, s->small_job));
}

const struct growth_row growth_trigger_set[] = {
    {"for a job", set_trigger, SCH_ROW_TRIGGER, FLAT, FLAT},
    {0},
};

static Mu__Event *clear_triggers(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TRIGGER_CLEAR, by_root(s));

	SET(event->trigger_clear, privileged, true);
	return event;
}

static void clear_last_trigger(struct site *s)
{
	Mu__Event *event = clear_triggers(s);

	SET(event->trigger_clear, id, s->size[SIZE_TRIGGERS]);
	site_measure(s, event);
}

static void clear_all_triggers(struct site *s)
{
	Mu__Event *event = clear_triggers(s);

	SET(event->trigger_clear, uid, 0);
	site_measure(s, event);
}

const struct growth_row growth_trigger_clear[] = {
    {"one", clear_last_trigger, SCH_ROW_TRIGGER, FLAT, FLAT},
    {"all", clear_all_triggers, SCH_ROW_TRIGGER, TRIGGERS, FLAT},
    {0},
};

static void run_new_trigger(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TRIGGERS_RUN, by_leader(s));

	APPEND(s, event->triggers_run, run, s->size[SIZE_TRIGGERS] + 1);
	site_measure(s, event);
}

static void run_job_trigger(struct site *s)
{
	site_apply(s, request_trigger(s, MU_TRIGGER_FINI, s->waiting_job));
	site_apply(s, request_cancel(s, s->waiting_job, 1));
	run_new_trigger(s);
}

static void run_idle_trigger(struct site *s)
{
	site_apply(s, request_trigger(s, MU_TRIGGER_IDLE, 0));
	run_new_trigger(s);
}

const struct growth_row growth_triggers_run[] = {
    {"for a job's end", run_job_trigger, SCH_ROW_TRIGGER, FLAT, FLAT},
    {"for idle nodes", run_idle_trigger, SCH_ROW_TRIGGER, NODES, FLAT},
    {0},
};

static Mu__Event *see_leader(struct site *s, const char *name)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_CONTROLLERS_SEEN, by_leader(s));

	event->controllers_seen->leader = (char *)name;
	return event;
}

static void see_failover(struct site *s)
{
	site_apply(s, see_leader(s, "c1"));
	site_apply(s, request_trigger(s, MU_TRIGGER_BACKUP_CONTROL, 0));
	site_measure(s, see_leader(s, "c2"));
}

const struct growth_row growth_controllers_seen[] = {
    {"a failover", see_failover, SCH_ROW_TRIGGER, FLAT, FLAT},
    {0},
};
