/* tests/bench/teams.c: simulates the jobs of several teams on nodes of 8 GPUs, for bench_quotas.py.
 *
 *     bench_teams CONFIGURATION END_SEC [TEAM:SHARES:[LIMIT=VALUE]]... <JOBS
 *
 * CONFIGURATION is the text of a muster.conf, and a LIMIT is one of sacctmgr's. Each line of JOBS has the index of a team, the
 * submission time, the run time and the time limit in seconds, the nodes, and the GPUs on each. Prints "start JOB SEC"
 * and "end JOB SEC" for each run, until END_SEC. A job that is preempted loses all its work. */
#include <stdio.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "proto/value/limit_fields.h"
#include "sched/sim/sim.h"

enum { JOBS_MAX = 1000000, TEAMS_MAX = 64, FIELDS = 6, LINE_BYTES = 256, CPUS_PER_GPU = 8, FINISHED = 1 };
static const int64_t BEGIN_USEC = INT64_C(1790000000) * SCH_USEC;

struct bench {
	struct mu_arena arena;
	struct sch_sim *sim;
	Mu__Author *user[TEAMS_MAX];
	uint32_t teams;
	int64_t end_sec;
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): an initializer cannot stand in parentheses. */
#define NEW(b, type, init) ((type *)mu_arena_dup(&(b)->arena, &(type)init, sizeof(type)))

static void require(bool ok, const char *what)
{
	if (ok)
		return;
	fprintf(stderr, "bench_teams: %s\n", what);
	exit(1);
}

static Mu__Limits *read_limit(struct bench *b, char *text)
{
	Mu__Limits *limits = NEW(b, Mu__Limits, MU__LIMITS__INIT);
	const struct mu_limit_field *field = mu_limit_field_find(strsep(&text, "="), MU_LIMIT_OF_A);
	struct mu_err err = {0};

	require(field && text, "a limit is written as in sacctmgr");
	require(mu_limit_field_parse(field, text, &b->arena, limits, &err) == 0, err.text);
	return limits;
}

/* An account with one user of the same name. */
static void add_team(struct bench *b, char *text)
{
	char *name = strsep(&text, ":"), *shares = strsep(&text, ":");
	Mu__AccountPut account = MU__ACCOUNT_PUT__INIT;
	Mu__UserPut user = MU__USER_PUT__INIT;
	Mu__AssocPut own = MU__ASSOC_PUT__INIT;
	Mu__AccountsChange change[4], *list[4];
	Mu__AccountsChanged changed = MU__ACCOUNTS_CHANGED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};

	require(shares && text && b->teams < TEAMS_MAX, "a team is written NAME:SHARES:[LIMIT=VALUE]");
	account.name = user.name = user.default_account = own.account = name;
	account.has_create = account.create = user.has_create = user.create = own.has_create = own.create = 1;
	Mu__AssocPut member = own;

	member.user = name;
	SCH_SET(&own, shares, (uint32_t)strtoul(shares, NULL, 10));
	own.limits = *text ? read_limit(b, text) : NULL;
	for (size_t i = 0; i < 4; i++) {
		mu__accounts_change__init(&change[i]);
		change[i].kind_case = MU__ACCOUNTS_CHANGE__KIND_ASSOC;
		list[i] = &change[i];
	}
	change[0].kind_case = MU__ACCOUNTS_CHANGE__KIND_ACCOUNT;
	change[0].account = &account;
	change[1].kind_case = MU__ACCOUNTS_CHANGE__KIND_USER;
	change[1].user = &user;
	change[2].assoc = &own;
	change[3].assoc = &member;
	changed.change = list;
	changed.n_change = 4;
	event.kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	event.accounts_changed = &changed;
	event.author = NEW(b, Mu__Author, MU__AUTHOR__INIT);
	event.author->verifier = (char *)"controller";
	event.author->user = name;
	SCH_SET(event.author, uid, 2000 + b->teams);
	require(sch_sim_event(b->sim, &event, &err) == 0, err.text);
	b->user[b->teams++] = event.author;
}

static struct sch_sim_job read_job(struct bench *b, char *line)
{
	enum { TEAM, SUBMIT, RUN, LIMIT, NODES, GPUS };
	Mu__JobSpec *spec = NEW(b, Mu__JobSpec, MU__JOB_SPEC__INIT);
	Mu__GresAsk *gpus = NEW(b, Mu__GresAsk, MU__GRES_ASK__INIT);
	uint32_t field[FIELDS];

	for (size_t i = 0; i < FIELDS; i++)
		field[i] = (uint32_t)strtoul(line, &line, 10);
	require(field[TEAM] < b->teams && field[GPUS], "a job has no team or no GPUs");
	gpus->name = (char *)"gpu";
	SCH_SET(gpus, count, field[GPUS]);
	spec->gres = mu_arena_dup(&b->arena, &gpus, sizeof(void *));
	spec->n_gres = 1;
	SCH_SET(spec, batch, true);
	SCH_SET(spec, nodes_min, field[NODES]);
	SCH_SET(spec, nodes_max, field[NODES]);
	SCH_SET(spec, cpus_per_task, field[GPUS] * CPUS_PER_GPU);
	SCH_SET(spec, time_limit_sec, field[LIMIT]);
	return (struct sch_sim_job){.spec = spec,
				    .author = b->user[field[TEAM]],
				    .submit_usec = BEGIN_USEC + field[SUBMIT] * SCH_USEC,
				    .run_usec = field[RUN] * SCH_USEC};
}

static int print_run(void *arg, enum sch_sim_what what, uint32_t job, const Mu__Start *start,
		     const uint8_t *event, size_t len)
{
	const struct bench *b = arg;
	int64_t sec = (sch_now_usec(sch_sim_state(b->sim)) - BEGIN_USEC) / SCH_USEC;

	if (sec > b->end_sec)
		return FINISHED;
	if (what != SCH_SIM_EVENT)
		printf("%s %u %lld\n", what == SCH_SIM_STARTED ? "start" : "end", job, (long long)sec);
	return 0;
}

int main(int argc, char **argv)
{
	struct bench b = {0};
	struct sch_sim_watch watch = {&b, print_run};
	struct sch_sim_figures figures;
	struct mu_err err = {0};
	Mu__Config *config = NULL;
	char line[LINE_BYTES];
	uint32_t count = 0;

	require(argc > 3, "usage: bench_teams CONFIGURATION END_SEC TEAM:SHARES:[LIMIT=VALUE]... <JOBS");
	require(mu_conf_parse("bench", argv[1], NULL, NULL, NULL, &b.arena, &config, &err) == 0, err.text);
	require(sch_sim_new(config, BEGIN_USEC, &b.sim, &err) == 0, err.text);
	b.end_sec = strtoll(argv[2], NULL, 10);
	for (int i = 3; i < argc; i++)
		add_team(&b, argv[i]);
	struct sch_sim_job *jobs = calloc(JOBS_MAX, sizeof(*jobs));

	require(jobs, "out of memory");
	while (count < JOBS_MAX && fgets(line, sizeof line, stdin))
		jobs[count++] = read_job(&b, line);
	sch_sim_digest_on_demand(b.sim);
	int rc = sch_sim_run(b.sim, jobs, count, 0, &watch, &figures, &err);

	require((rc == 0 || rc == FINISHED) && !figures.refused, err.text);
	sch_sim_free(b.sim);
	free(jobs);
	mu_arena_free(&b.arena);
	return 0;
}
