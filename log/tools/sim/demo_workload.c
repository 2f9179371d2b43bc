/* log/tools/sim/demo_workload.c: see demo_workload.h. */
#include "log/tools/sim/demo_workload.h"

#include <string.h>

#include "proto/base/seed.h"
#include "proto/value/demo_gpus.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { MINUTE = 60, HOUR = 3600, USERS = 15, ACTS_MAX = 16, CPUS_PER_GPU = 8, GPUS_PER_NODE = 8 };
/* The mean time between submissions that would keep one node about three quarters busy. */
enum { NODE_GAP_SEC = 8800 };

static const int64_t usec_per_sec = 1000000;
static const struct account {
	const char *name;
	uint32_t quota_gpus;
} accounts[] = {{"language", 32}, {"vision", 20}, {"speech", 16}, {"robotics", 8}, {"biology", 4}};
enum { ACCOUNTS = sizeof accounts / sizeof *accounts };

static const struct job_class {
	const char *name;
	uint32_t percent, nodes, gpus_per_node, shortest_sec, longest_sec;
	bool is_batch; /* an allocation without a script or steps leaves its GPUs idle */
} classes[] = {
    {"pretrain", 1, 4, 8, 4 * HOUR, 12 * HOUR, true}, {"train", 3, 2, 8, 3 * HOUR, 10 * HOUR, true},
    {"finetune", 12, 1, 8, HOUR, 8 * HOUR, true},     {"ablation", 22, 1, 4, HOUR, 6 * HOUR, true},
    {"eval", 40, 1, 2, 20 * MINUTE, 3 * HOUR, true},  {"notebook", 22, 1, 1, HOUR, 8 * HOUR, false},
};

static const struct outage {
	uint32_t node, from_hour, to_hour;
	const char *state, *reason;
} outages[] = {
    {2, 30, 39, "DOWN", "power supply"},
    {6, 80, 101, "DRAIN", "ECC errors on GPU 3"},
    {4, 154, 159, "DOWN", "network adapter"},
};

static const struct maintenance {
	const char *name;
	uint32_t first_node, nodes, announced_hour, from_hour, to_hour;
} maintenances[] = {{"firmware", 0, 4, 62, 110, 114}, {"driver-update", 6, 2, 122, 170, 173}};

/* The incident: a user with a deadline has two jobs for the same node. While the second waits for the first, an
 * operator who means gpu[01,10] reserves gpu[01-10]. */
static const struct urgent_job {
	uint32_t hour;
	struct job_class class;
} urgent_jobs[] = {{128, {"warm-up", 0, 1, 8, 14 * HOUR, 14 * HOUR, true}},
		   {140, {"final-run", 0, 1, 8, 7 * HOUR, 7 * HOUR, true}}};
static const struct maintenance mistake = {"fans-gpu01-and-gpu10", 0, 10, 141, 148, 152};
static const struct account urgent_account = {"release", 16};
enum { URGENT_USER = USERS, URGENT_FIRST_NODE = 2, URGENT_PRIORITY = 100000 };

static const char faulty_node[] = "gpu11";
enum { FAULTY_GPU = 5, FIRST_UID = 60001, ADMINISTRATOR = 2 };

static void *new_message(struct sim_work *w, const ProtobufCMessageDescriptor *type)
{
	void *message = mu_arena_alloc(&w->arena, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

static void *list_of_one(struct sim_work *w, const void *pointer)
{
	return mu_arena_dup(&w->arena, (const void *)&pointer, sizeof pointer);
}

static int64_t at_hour(const struct sim_work *w, uint32_t hour)
{
	return w->begin_usec + (int64_t)hour * HOUR * usec_per_sec;
}

static char *user_name(struct sim_work *w, uint32_t user)
{
	return mu_arena_printf(&w->arena, "user%02u", user + 1);
}

static Mu__Event *add_act(struct sim_work *w, uint32_t hour, Mu__Event__KindCase kind)
{
	Mu__Event *event = new_message(w, &mu__event__descriptor);

	event->kind_case = kind;
	event->author = sim_work_user(w, "root", 0);
	SCH_SET(event->author, operator_, true);
	w->act[w->acts++] = (struct sch_sim_act){at_hour(w, hour), event};
	return event;
}

static Mu__AccountsChange *add_change(struct sim_work *w, Mu__AccountsChanged *list,
				      Mu__AccountsChange__KindCase kind)
{
	Mu__AccountsChange *change = new_message(w, &mu__accounts_change__descriptor);

	change->kind_case = kind;
	list->change[list->n_change++] = change;
	return change;
}

static Mu__AssocPut *add_association(struct sim_work *w, Mu__AccountsChanged *list, const char *account,
				     char *user)
{
	Mu__AssocPut *put = new_message(w, &mu__assoc_put__descriptor);

	put->account = (char *)account;
	put->user = user;
	SCH_SET(put, create, true);
	add_change(w, list, MU__ACCOUNTS_CHANGE__KIND_ASSOC)->assoc = put;
	return put;
}

static Mu__Limits *quota_of(struct sim_work *w, const struct account *account)
{
	Mu__Limits *limits = new_message(w, &mu__limits__descriptor);
	Mu__TresCount *gpus = new_message(w, &mu__tres_count__descriptor);

	gpus->name = (char *)"gres/gpu";
	SCH_SET(gpus, count, account->quota_gpus);
	limits->quota_tres = (Mu__TresCount **)list_of_one(w, gpus);
	limits->n_quota_tres = 1;
	return limits;
}

static void add_user(struct sim_work *w, Mu__AccountsChanged *list, const char *name, const char *account)
{
	Mu__UserPut *put = new_message(w, &mu__user_put__descriptor);

	put->name = (char *)name;
	put->default_account = (char *)account;
	SCH_SET(put, create, true);
	add_change(w, list, MU__ACCOUNTS_CHANGE__KIND_USER)->user = put;
	add_association(w, list, account, put->name);
}

static void add_account(struct sim_work *w, Mu__AccountsChanged *list, const struct account *account,
			bool with_quota)
{
	Mu__AccountPut *put = new_message(w, &mu__account_put__descriptor);

	put->name = (char *)account->name;
	SCH_SET(put, create, true);
	add_change(w, list, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)->account = put;
	add_association(w, list, put->name, NULL)->limits = with_quota ? quota_of(w, account) : NULL;
}

static Mu__AccountsChanged *add_changes(struct sim_work *w, uint32_t hour)
{
	Mu__AccountsChanged *list = new_message(w, &mu__accounts_changed__descriptor);

	list->change =
	    (Mu__AccountsChange **)mu_arena_alloc(&w->arena, sizeof(void *) * 2 * (ACCOUNTS + USERS + 2));
	add_act(w, hour, MU__EVENT__KIND_ACCOUNTS_CHANGED)->accounts_changed = list;
	return list;
}

/* At the very end, so that the week's fair shares are the same whoever starts the demo. The first of the two events is
 * rejected if a generated user has that name. */
static void add_administrator(struct sim_work *w, const char *name, const char *account)
{
	Mu__UserPut *put = new_message(w, &mu__user_put__descriptor);

	add_user(w, add_changes(w, DEMO_DAYS * 24), name, account);
	put->name = (char *)name;
	SCH_SET(put, admin, ADMINISTRATOR);
	add_change(w, add_changes(w, DEMO_DAYS * 24), MU__ACCOUNTS_CHANGE__KIND_USER)->user = put;
}

static void add_accounts(struct sim_work *w, bool is_full_size, const char *admin)
{
	Mu__AccountsChanged *list = add_changes(w, 0);

	for (size_t i = 0; i < ACCOUNTS; i++)
		add_account(w, list, &accounts[i], is_full_size);
	if (is_full_size) {
		add_account(w, list, &urgent_account, true);
		add_user(w, list, user_name(w, URGENT_USER), urgent_account.name);
	}
	for (uint32_t i = 0; i < USERS; i++)
		add_user(w, list, user_name(w, i), accounts[i * ACCOUNTS / USERS].name);
	if (admin)
		add_administrator(w, admin, is_full_size ? urgent_account.name : accounts[0].name);
}

static void set_node_state(struct sim_work *w, uint32_t hour, const char *node, const char *state,
			   const char *reason)
{
	Mu__NodeUpdate *update = new_message(w, &mu__node_update__descriptor);

	update->node = (char **)list_of_one(w, node);
	update->n_node = 1;
	update->state = (char *)state;
	update->reason = (char *)reason;
	update->has_fenced = update->fenced = strcmp(state, "DOWN") == 0;
	add_act(w, hour, MU__EVENT__KIND_NODE_UPDATE)->node_update = update;
}

static char *node_list(struct sim_work *w, const Mu__Config *conf, uint32_t first, uint32_t count)
{
	const char **names = (const char **)mu_arena_alloc(&w->arena, count * sizeof *names);
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (uint32_t i = 0; i < count; i++)
		names[i] = conf->node[first + i]->name;
	mu_hostlist_fold(names, count, &list);
	return mu_arena_strdup(&w->arena, (char *)list.data);
}

static void add_maintenance(struct sim_work *w, const Mu__Config *conf, const struct maintenance *m)
{
	Mu__ReservationChanged *change = new_message(w, &mu__reservation_changed__descriptor);
	Mu__ReservationRow *row = change->row = new_message(w, &mu__reservation_row__descriptor);

	row->name = (char *)m->name;
	row->user = (char **)list_of_one(w, "root");
	row->n_user = 1;
	row->nodes = node_list(w, conf, m->first_node, m->nodes);
	SCH_SET(row, start_usec, at_hour(w, m->from_hour));
	SCH_SET(row, end_usec, at_hour(w, m->to_hour));
	SCH_SET(row, flags, RESV_FLAG_MAINT | RESV_FLAG_IGNORE_JOBS);
	SCH_SET(change, create, true);
	SCH_SET(change, set_users, true);
	add_act(w, m->announced_hour, MU__EVENT__KIND_RESERVATION_CHANGED)->reservation_changed = change;
}

static const struct job_class *draw_class(struct mu_seed *random)
{
	const struct job_class *class = classes;

	for (uint32_t left = mu_seed_below(random, 100); left >= class->percent; class ++)
		left -= class->percent;
	return class;
}

static void add_job(struct sim_work *w, const struct job_class *class, struct mu_seed *random,
		    int64_t submit_usec)
{
	uint32_t run_sec =
	    class->shortest_sec + mu_seed_below(random, class->longest_sec - class->shortest_sec);
	uint32_t user = mu_seed_below(random, USERS);
	uint32_t other_user = mu_seed_below(random, USERS);
	Mu__JobSpec *spec = new_message(w, &mu__job_spec__descriptor);
	Mu__GresAsk *gpus = new_message(w, &mu__gres_ask__descriptor);

	user = user < other_user ? user : other_user; /* the first accounts submit most */
	gpus->name = (char *)"gpu";
	SCH_SET(gpus, count, class->gpus_per_node);
	spec->name = (char *)class->name;
	spec->gres = (Mu__GresAsk **)list_of_one(w, gpus);
	spec->n_gres = 1;
	SCH_SET(spec, nodes_min, class->nodes);
	SCH_SET(spec, ntasks, class->nodes);
	SCH_SET(spec, cpus_per_task, class->gpus_per_node * CPUS_PER_GPU);
	SCH_SET(spec, time_limit_sec, (int64_t)(run_sec / HOUR + 1 + mu_seed_below(random, 2)) * HOUR);
	SCH_SET(spec, batch, class->is_batch);
	Mu__Author *author = sim_work_user(w, user_name(w, user), FIRST_UID + user);
	*sim_work_add(w) = (struct sch_sim_job){spec, author, submit_usec, run_sec * usec_per_sec,
						.exit_code = mu_seed_below(random, 40) == 0};
}

static void add_urgent_job(struct sim_work *w, const Mu__Config *conf, struct mu_seed *random,
			   const struct urgent_job *urgent)
{
	const Mu__Author *user = sim_work_user(w, user_name(w, URGENT_USER), FIRST_UID + URGENT_USER);

	add_job(w, &urgent->class, random, at_hour(w, urgent->hour));
	struct sch_sim_job *job = &w->job[w->count - 1];

	job->exit_code = 0;
	job->author = mu_arena_dup(&w->arena, user, sizeof *user);
	SCH_SET(job->author, operator_, true); /* Only an operator may set the priority. */
	SCH_SET(job->spec, priority, URGENT_PRIORITY);
	SCH_SET(job->spec, time_limit_sec, urgent->class.longest_sec + 10 * MINUTE);
	job->spec->nodes_required = node_list(w, conf, URGENT_FIRST_NODE, urgent->class.nodes);
}

void demo_workload(const Mu__Config *conf, uint64_t seed, const char *admin, struct sim_work *w)
{
	bool is_full_size = conf->n_node >= DEMO_NODES;
	/* The urgent account has no other work for its nodes. */
	uint32_t busy_nodes =
	    (uint32_t)conf->n_node - (is_full_size ? urgent_account.quota_gpus / GPUS_PER_NODE : 0);
	struct mu_seed random;

	w->act = mu_arena_alloc(&w->arena, ACTS_MAX * sizeof *w->act);
	add_accounts(w, is_full_size, admin);
	for (const struct outage *o = outages; o < outages + sizeof outages / sizeof *outages; o++) {
		set_node_state(w, o->from_hour, conf->node[o->node]->name, o->state, o->reason);
		set_node_state(w, o->to_hour, conf->node[o->node]->name, "RESUME", NULL);
	}
	for (size_t i = 0; i < sizeof maintenances / sizeof *maintenances; i++)
		add_maintenance(w, conf, &maintenances[i]);
	if (is_full_size)
		add_maintenance(w, conf, &mistake);
	mu_seed_init(&random, seed);
	for (int64_t sec = MINUTE; sec < (int64_t)DEMO_DAYS * 24 * HOUR;) {
		/* Each day, and so the week, ends with its busy half. */
		uint32_t mean_gap_sec = NODE_GAP_SEC / busy_nodes * (sec / HOUR % 24 < 12 ? 9 : 4) / 6;

		add_job(w, draw_class(&random), &random, w->begin_usec + sec * usec_per_sec);
		int64_t next_sec = sec + 1 + mu_seed_below(&random, 2 * mean_gap_sec);

		for (size_t i = 0; is_full_size && i < sizeof urgent_jobs / sizeof *urgent_jobs; i++)
			if (sec / HOUR < urgent_jobs[i].hour && urgent_jobs[i].hour <= next_sec / HOUR)
				add_urgent_job(w, conf, &random, &urgent_jobs[i]);
		sec = next_sec;
	}
}

static bool has_faulty_gpu(const char *node, const struct mu_demo_run *run)
{
	for (uint32_t i = 0; i < run->gpu_count; i++)
		if (run->gpu[i] == FAULTY_GPU && strcmp(node, faulty_node) == 0)
			return true;
	return false;
}

void demo_amend_end(const Mu__JobRow *job, int64_t now_usec, Mu__AttemptEnded *report, struct mu_arena *arena)
{
	bool may_fail = report->batch && job->state == JOB_RUNNING;

	for (size_t i = 0; i < job->n_alloc; i++) {
		struct mu_demo_run run =
		    mu_demo_run(job->id, job->spec->batch, job->start_usec, job->alloc[i]);

		if (strcmp(job->alloc[i]->node, report->node) == 0)
			report->gpu_usage = mu_demo_gpu_usage(&run, now_usec, arena);
		if (may_fail && has_faulty_gpu(job->alloc[i]->node, &run))
			SCH_SET(report, exit_code, 1);
	}
}
