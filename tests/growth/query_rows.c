/* tests/growth/query_rows.c: the rows of the queries. */
#include "tests/growth/growth.h"

static Mu__Query *query_of(struct site *s, Mu__What what)
{
	Mu__Query *query = NEW(s, Mu__Query, mu__query__init);

	SET(query, what, what);
	return query;
}

static void ask(struct site *s, const Mu__Query *query)
{
	site_measure_query(s, query, by_user(s, USER_CALLER));
}

static void ask_about_job(struct site *s, Mu__What what, uint32_t job)
{
	Mu__Query *query = query_of(s, what);

	APPEND(s, query, job, job);
	ask(s, query);
}

static void ask_about_node(struct site *s, Mu__What what)
{
	Mu__Query *query = query_of(s, what);

	APPEND(s, query, node, TEXT(s, "n%d", NODE_OF_SMALL_JOB));
	ask(s, query);
}

static void ask_about_caller(struct site *s, Mu__What what)
{
	Mu__Query *query = query_of(s, what);

	APPEND(s, query, uid, by_user(s, USER_CALLER)->uid);
	ask(s, query);
}

/* Defines list_WHAT, which asks for everything as root. */
#define LISTING(WHAT)                                                                  \
	static void list_##WHAT(struct site *s)                                        \
	{                                                                              \
		site_measure_query(s, query_of(s, MU__WHAT__WHAT_##WHAT), by_root(s)); \
	}

LISTING(JOBS)
LISTING(STEPS)
LISTING(NODES)
LISTING(PARTITIONS)
LISTING(CONFIG)
LISTING(CLUSTER)
LISTING(ACCT)
LISTING(KEYS)
LISTING(ACCOUNTS)
LISTING(USERS)
LISTING(ASSOCS)
LISTING(QOS)
LISTING(SHARES)
LISTING(PRIORITY)
LISTING(RESERVATIONS)
LISTING(TRIGGERS)
LISTING(CATALOG)
LISTING(GPUS)

static void one_job(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_JOBS, s->waiting_job);
}

static void own_jobs(struct site *s)
{
	ask_about_caller(s, MU__WHAT__WHAT_JOBS);
}

static void jobs_of_node(struct site *s)
{
	ask_about_node(s, MU__WHAT__WHAT_JOBS);
}

static void steps_of_job(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_STEPS, s->small_job);
}

static void own_steps(struct site *s)
{
	ask_about_caller(s, MU__WHAT__WHAT_STEPS);
}

static void one_node(struct site *s)
{
	ask_about_node(s, MU__WHAT__WHAT_NODES);
}

static void one_record(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_ACCT, s->first_ended);
}

static void own_records(struct site *s)
{
	ask_about_caller(s, MU__WHAT__WHAT_ACCT);
}

static void own_shares(struct site *s)
{
	Mu__Query *query = query_of(s, MU__WHAT__WHAT_SHARES);

	APPEND(s, query, user, by_user(s, USER_CALLER)->user);
	ask(s, query);
}

static void set_quota(struct site *s, int64_t cpus)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_ACCOUNTS_CHANGED, by_root(s));
	Mu__AssocPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ASSOC);
	Mu__TresCount *quota = NEW(s, Mu__TresCount, mu__tres_count__init);

	quota->name = "cpu";
	SET(quota, count, cpus);
	put->account = "a0";
	put->limits = NEW(s, Mu__Limits, mu__limits__init);
	APPEND(s, put->limits, quota_tres, quota);
	site_apply(s, event);
}

/* Queries share their site, so the quota is removed again. */
static void all_quotas(struct site *s)
{
	set_quota(s, NODE_CPUS);
	ask(s, query_of(s, MU__WHAT__WHAT_QUOTAS));
	set_quota(s, -1);
}

static void one_priority(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_PRIORITY, s->waiting_job);
}

static void history_of_job(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_MOMENTS, s->first_ended);
}

static void history_of_node(struct site *s)
{
	ask_about_node(s, MU__WHAT__WHAT_MOMENTS);
}

static void recent_actions(struct site *s)
{
	Mu__Query *query = query_of(s, MU__WHAT__WHAT_ACTS);
	Mu__Event *action = request_new(s, MU__EVENT__KIND_ASKED, by_root(s));

	action->asked->what = "setdebug";
	site_log(s, &action, 1);
	SET(query, from_usec, s->now_usec);
	site_measure_query(s, query, by_root(s));
}

static void why_waiting(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_WHY, s->waiting_job);
}

static void trace_start(struct site *s)
{
	ask_about_job(s, MU__WHAT__WHAT_TRACE, s->small_job);
}

static void plan_configuration(struct site *s)
{
	Mu__Query *query = query_of(s, MU__WHAT__WHAT_PLAN);

	query->config = request_config(s, "");
	query->config->partition[1]->state = "DOWN";
	site_measure_query(s, query, by_root(s));
}

static void usage_of_day(struct site *s)
{
	Mu__Query *query = query_of(s, MU__WHAT__WHAT_USAGE);

	SET(query, from_usec, s->now_usec - 24 * HOUR);
	SET(query, to_usec, s->now_usec);
	site_measure_query(s, query, by_root(s));
}

static void own_crontab(struct site *s)
{
	ask_about_caller(s, MU__WHAT__WHAT_CRONTAB);
}

static void last_events(struct site *s)
{
	Mu__Query *query = query_of(s, MU__WHAT__WHAT_EVENTS);

	SET(query, from_pos, sch_pos(s->log.st));
	site_measure_query(s, query, by_root(s));
}

/* clang-format off */
#define ROW(what, run, grows) {what, run, 0, grows, FLAT}
/* clang-format on */
#define RETURN_ROWS(...)                                                    \
	do {                                                                \
		static const struct growth_row rows[] = {__VA_ARGS__, {0}}; \
		return rows;                                                \
	} while (0)

/* A kind of query without a case does not compile. */
#pragma GCC diagnostic error "-Wswitch"

const struct growth_row *growth_query_rows(Mu__What what)
{
	static const struct growth_row none[] = {{0}};

	switch (what) {
	case MU__WHAT__WHAT_JOBS:
		RETURN_ROWS(ROW("squeue", list_JOBS, QUEUE | NODES), ROW("squeue -j", one_job, FLAT),
			    ROW("squeue --me", own_jobs, FLAT), ROW("squeue -w", jobs_of_node, FLAT));
	case MU__WHAT__WHAT_STEPS:
		RETURN_ROWS(ROW("squeue -s", list_STEPS, STEPS), ROW("squeue -s -j", steps_of_job, FLAT),
			    ROW("squeue -s --me", own_steps, FLAT));
	case MU__WHAT__WHAT_NODES:
		RETURN_ROWS(ROW("sinfo", list_NODES, NODES), ROW("scontrol show node NAME", one_node, FLAT));
	case MU__WHAT__WHAT_PARTITIONS:
		RETURN_ROWS(ROW("all", list_PARTITIONS, NODES));
	case MU__WHAT__WHAT_CONFIG:
		RETURN_ROWS(ROW("all", list_CONFIG, FLAT));
	case MU__WHAT__WHAT_CLUSTER:
		RETURN_ROWS(ROW("all", list_CLUSTER, FLAT));
	case MU__WHAT__WHAT_ACCT:
		RETURN_ROWS(ROW("sacct -a", list_ACCT, QUEUE | HISTORY | STEPS | NODES),
			    ROW("sacct -j", one_record, FLAT), ROW("sacct", own_records, FLAT));
	case MU__WHAT__WHAT_KEYS:
		RETURN_ROWS(ROW("all", list_KEYS, NODES));
	case MU__WHAT__WHAT_ACCOUNTS:
		RETURN_ROWS(ROW("all", list_ACCOUNTS, ASSOCIATIONS));
	case MU__WHAT__WHAT_USERS:
		RETURN_ROWS(ROW("all", list_USERS, ASSOCIATIONS));
	case MU__WHAT__WHAT_ASSOCS:
		RETURN_ROWS(ROW("all", list_ASSOCS, ASSOCIATIONS));
	case MU__WHAT__WHAT_QOS:
		RETURN_ROWS(ROW("all", list_QOS, FLAT));
	case MU__WHAT__WHAT_SHARES: /* A user's share depends on the whole tree. */
		RETURN_ROWS(ROW("sshare -a", list_SHARES, ASSOCIATIONS),
			    ROW("sshare -U", own_shares, ASSOCIATIONS));
	case MU__WHAT__WHAT_QUOTAS: /* Of the jobs, only the running ones are read. */
		RETURN_ROWS(ROW("all", all_quotas, JOBS | ASSOCIATIONS | NODES));
	case MU__WHAT__WHAT_PRIORITY: /* A job's size counts as a part of all nodes. */
		RETURN_ROWS(ROW("sprio", list_PRIORITY, QUEUE | ASSOCIATIONS | NODES),
			    ROW("sprio -j", one_priority, ASSOCIATIONS | NODES));
	case MU__WHAT__WHAT_MOMENTS:
		RETURN_ROWS(ROW("of a job", history_of_job, FLAT), ROW("of a node", history_of_node, FLAT));
	case MU__WHAT__WHAT_ACTS:
		RETURN_ROWS(ROW("the last one", recent_actions, FLAT));
	case MU__WHAT__WHAT_WHY: /* This and the next run the scheduler on a copy of the state, on a reader's thread. */
		RETURN_ROWS(ROW("muster why", why_waiting, EVERY_SIZE));
	case MU__WHAT__WHAT_GPUS:
		RETURN_ROWS(ROW("muster gpus", list_GPUS, EVERY_SIZE));
	case MU__WHAT__WHAT_TRACE:
		RETURN_ROWS(ROW("muster audit replay --job", trace_start, EVERY_SIZE));
	case MU__WHAT__WHAT_PLAN:
		RETURN_ROWS(ROW("scontrol reconfigure --plan", plan_configuration, EVERY_SIZE));
	case MU__WHAT__WHAT_USAGE:
		RETURN_ROWS(
		    ROW("sreport for a day", usage_of_day, QUEUE | HISTORY | NODES | RESERVATIONS | STEPS));
	case MU__WHAT__WHAT_RESERVATIONS:
		RETURN_ROWS(ROW("all", list_RESERVATIONS, RESERVATIONS));
	case MU__WHAT__WHAT_CRONTAB:
		RETURN_ROWS(ROW("scrontab -l", own_crontab, FLAT));
	case MU__WHAT__WHAT_TRIGGERS:
		RETURN_ROWS(ROW("all", list_TRIGGERS, TRIGGERS));
	case MU__WHAT__WHAT_CATALOG:
		RETURN_ROWS(ROW("all", list_CATALOG, FLAT));
	case MU__WHAT__WHAT_EVENTS:
		RETURN_ROWS(ROW("the last two", last_events, FLAT));
	case MU__WHAT__WHAT_FOLLOWED: /* A history server lists its clusters, and reads nothing of them. */
	case _MU__WHAT_IS_INT_SIZE:
		break;
	}
	return none;
}
