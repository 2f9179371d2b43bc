/* sched/explain/help.c: what would have let a waiting job start sooner: the smallest change of one thing that it asks
 * for. Each candidate is tried the way it would happen: State is copied, the change is folded into the copy
 * as an update by the job's owner, and passes are decided and folded until nothing is left to decide. What
 * scontrol cannot update is tried as a new submission, and is named by its sbatch option. */

#include "proto/base/credential.h"
#include "proto/config/keys.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/units.h"
#include "sched/explain/copy.h"
#include "sched/explain/simulate.h"
#include "sched/record/intern.h"
#include "sched/record/merge.h"
#include "sched/state/depend_index.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/update_rights.h"

/* Rows copied for one answer: some seconds of a reader's time. A candidate costs as many as State has. */
enum { HELP_ROWS_MAX = 2000000, HELP_LIST_MAX = 32 };

/* ---- one candidate ---- */

/* How a change is made. */
enum method { BY_UPDATE, BY_START_NOW, BY_RELEASE, BY_RESUBMISSION };

struct search {
	const struct sch_state *st;
	const struct sch_job *j;
	const Mu__JobSpec *spec;
	struct mu_arena *arena;
	int64_t by_usec;
	uint64_t rows;
	int64_t steps_left; /* for simulations */
	size_t entry;	    /* which of the job's GRES is being changed */
	enum method method;
	Mu__WhyRow *ret;
	/* The last that helped: */
	int64_t start_usec;
	char *nodes;
	bool decided;
};

/* When the plans in ST let job ID start; 0: they do not say. */
static int64_t estimated_start(struct search *s, const struct sch_state *st, uint32_t id)
{
	Mu__WaitRow *wait = NULL;
	/* A limit, a dependency or a hold gives no moment. */
	if (sch_explain_wait(st, id, s->arena, &wait) || wait->limit || wait->start_unknown ||
	    (wait->reason != REASON_Resources && wait->reason != REASON_Priority))
		return 0;
	s->nodes = wait->start_nodes;
	return wait->start_usec;
}

/* When job ID starts in ST, which this changes; 0: not in time. */
static int64_t start_in(struct search *s, struct sch_state *st, uint32_t id)
{
	int64_t now_usec = st->cluster->now_usec, slice = SCH_SIMULATION_STEPS;
	int64_t start = sch__simulate_start(st, id, NULL, now_usec, &slice);
	s->decided = start != 0;
	s->nodes = NULL;
	if (!start && s->by_usec > now_usec) {
		int64_t estimate = estimated_start(s, st, id);
		start = sch__simulate_start(st, id, NULL, s->by_usec, &s->steps_left);
		if (!start && s->steps_left <= 0) /* The simulation may have passed the estimate already. */
			return estimate > st->cluster->now_usec ? estimate : 0;
	}
	const struct sch_job *j = sch__job(st, id);
	bool runs = j && j->state == JOB_RUNNING;
	s->nodes = runs ? mu_arena_strdup(s->arena, sch__text(j->run->node_list)) : NULL;
	return start;
}

static const Mu__Author *owner_of(const struct search *s)
{
	const struct sch_person *who = s->j->who;
	Mu__Author *a = mu_arena_alloc(s->arena, sizeof(*a));
	mu__author__init(a);
	SCH_SET(a, uid, who->uid);
	a->has_uid = 1;
	SCH_SET(a, gid, who->gid);
	a->user = (char *)sch__text(who->user);
	a->group = (char *)sch__text(who->group);
	a->groups = (uint32_t *)who->groups;
	a->n_groups = who->group_count;
	a->verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	return a;
}

/* Cancels the job and submits it again with CHANGE, without the field CLEAR. Returns the new ID; 0: refused. */
static uint32_t resubmit(struct search *s, struct sch_state *st, Mu__JobSpec *change, uint32_t clear,
			 struct sch_changes *changes)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobSignal cancel = MU__JOB_SIGNAL__INIT;
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	Mu__JobSpec spec = *s->spec;
	struct sch_verdict verdict = {0};
	uint32_t id = s->j->id;
	cancel.job = &id;
	cancel.n_job = 1;
	event.author = (Mu__Author *)owner_of(s);
	event.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
	event.job_signal = &cancel;
	if (s->j->het_count || sch__copy_fold(st, &event, changes, NULL))
		return 0;
	sch__merge(&spec.base, &change->base);
	if (clear)
		mu_field_clear(&spec.base, protobuf_c_message_descriptor_get_field(spec.base.descriptor, clear));
	if (sch__depend(s->j) == SCH_DEPEND_MET)
		spec.dependency = NULL;
	spec.has_hold = spec.hold = !s->j->priority;
	submitted.spec = &spec;
	submitted.has_job_key = true;
	submitted.job_key = (ProtobufCBinaryData){sizeof(s->j->job_key), (uint8_t *)s->j->job_key};
	event.kind_case = MU__EVENT__KIND_SUBMITTED;
	event.submitted = &submitted;
	int rc = sch__copy_apply(st, &event, st->cluster->now_usec, changes, &verdict, &(struct mu_err){0});
	return rc || verdict.code ? 0 : verdict.job;
}

/* The same as an update, which keeps the ID. */
static uint32_t update(struct search *s, struct sch_state *st, Mu__JobSpec *change, uint32_t clear,
		       struct sch_changes *changes)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobUpdate asked = MU__JOB_UPDATE__INIT;
	SCH_SET(&asked, job, s->j->id);
	asked.spec = change;
	asked.clear = &clear;
	asked.n_clear = clear ? 1 : 0;
	asked.has_begin_now = asked.begin_now = s->method == BY_START_NOW;
	event.author = (Mu__Author *)owner_of(s);
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &asked;
	if (sch_admit(st, &event, &(struct mu_err){0}) || sch__copy_fold(st, &event, changes, NULL))
		return 0;
	return s->j->id;
}

/* Releases the job as its owner, or as root if the owner may not. */
static uint32_t release(struct search *s, struct sch_state *st, struct sch_changes *changes)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobHold asked = MU__JOB_HOLD__INIT;
	Mu__Author author = *owner_of(s);
	uint32_t id = s->j->id;

	if (s->j->held_by_admin) {
		author.uid = 0;
		author.user = (char *)"root";
	}
	asked.job = &id;
	asked.n_job = 1;
	SCH_SET(&asked, release, true);
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_JOB_HOLD;
	event.job_hold = &asked;
	return sch__copy_fold(st, &event, changes, NULL) ? 0 : id;
}

/* True when the job, changed by CHANGE (NULL: not at all) and without the field CLEAR, starts in time. */
static bool helps(struct search *s, Mu__JobSpec *change, uint32_t clear)
{
	struct sch_changes changes = {0};
	struct sch_state *st = s->rows > HELP_ROWS_MAX ? NULL : sch__copy(s->st, &s->rows);
	uint32_t id = s->j->id;
	if (!st)
		return false;
	s->ret->help_tried++;
	if (s->method == BY_RELEASE)
		id = release(s, st, &changes);
	else if (change)
		id = (s->method == BY_RESUBMISSION ? resubmit : update)(s, st, change, clear, &changes);
	int64_t start = id ? start_in(s, st, id) : 0;
	sch_changes_free(&changes);
	sch_state_free(st);
	bool yes = start && (s->decided || start <= s->by_usec);
	if (yes)
		s->start_usec = start;
	return yes;
}

/* Lists WHAT among the things that were tried, unless the work allowed is used up. */
static void note_tried(struct search *s, const char *what)
{
	Mu__WhyRow *ret = s->ret;
	size_t count = ret->n_help_tried_what;
	bool repeated = count && strcmp(ret->help_tried_what[count - 1], what) == 0;
	if (!repeated && count < HELP_LIST_MAX && s->rows <= HELP_ROWS_MAX)
		ret->help_tried_what[ret->n_help_tried_what++] = mu_arena_strdup(s->arena, what);
}

static void print_gres(const Mu__JobSpec *change, struct mu_buf *out)
{
	for (size_t i = 0; i < change->n_gres; i++) {
		const Mu__GresAsk *ask = change->gres[i];

		mu_buf_printf(out, "%s%s%s%s:%llu", i ? "," : " Gres=", ask->name, ask->type ? ":" : "",
			      ask->type ? ask->type : "", (unsigned long long)(ask->has_count ? ask->count : 1));
	}
}

/* CHANGE as scontrol update takes it; NULL if it is made in another way. */
static char *update_words(const struct search *s, const Mu__JobSpec *change)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf words = {0};
	const struct {
		const char *key;
		uint64_t value;
	} numbers[] = {{"NumNodes", change->nodes_min},		 {"NumTasks", change->ntasks},
		       {"TasksPerNode", change->ntasks_per_node}, {"CPUsPerTask", change->cpus_per_task},
		       {"MinMemoryNode", change->mem_node_mib},	 {"MinMemoryCPU", change->mem_cpu_mib}};
	char limit[32];

	mu_span_print(change->time_limit_sec, 0, limit);
	if (change->has_time_limit_sec)
		mu_buf_printf(&words, " TimeLimit=%s", limit);
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		if (numbers[i].value)
			mu_buf_printf(&words, " %s=%llu", numbers[i].key, (unsigned long long)numbers[i].value);
	print_gres(change, &words);
	if (change->n_partition)
		mu_buf_printf(&words, " Partition=%s", change->partition[0]);
	if (change->qos)
		mu_buf_printf(&words, " QOS=%s", change->qos);
	return words.len && s->method == BY_UPDATE ? mu_arena_strdup(s->arena, (const char *)words.data + 1)
						   : NULL;
}

/* The word for scontrol update that removes the option WHAT, which is FIELD; NULL as above. */
static char *removal_word(const struct search *s, const char *what, uint32_t field)
{
	if (s->method != BY_UPDATE)
		return NULL;
	return mu_arena_printf(s->arena, "%s=%s", what, field == PB_JobSpec_contiguous ? "no" : "");
}

static void found(struct search *s, const char *what, char *from, char *to, char *words)
{
	Mu__Help *h = mu_arena_alloc(s->arena, sizeof(*h));
	mu__help__init(h);
	h->what = mu_arena_strdup(s->arena, what);
	h->from = from;
	h->to = to;
	h->update = words;
	SCH_SET(h, start_usec, s->start_usec);
	SCH_SET(h, decided, s->decided);
	h->nodes = s->nodes;
	if (s->ret->n_help < HELP_LIST_MAX)
		s->ret->help[s->ret->n_help++] = h;
}

/* ---- the largest number below the present one that helps ---- */

typedef void (*number_fn)(const struct search *s, Mu__JobSpec *change, uint64_t value);

static void set_limit(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->has_time_limit_sec = 1;
	change->time_limit_sec = (int64_t)value * 60;
}

static void set_nodes(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->has_nodes_min = change->has_nodes_max = 1;
	change->nodes_min = change->nodes_max = (uint32_t)value;
	if (s->spec->has_ntasks && s->spec->ntasks_per_node) {
		change->has_ntasks = 1;
		change->ntasks = (uint32_t)value * s->spec->ntasks_per_node;
	}
}

static void set_tasks(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->has_ntasks = 1;
	change->ntasks = (uint32_t)value;
}

static void set_task_cpus(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->has_cpus_per_task = 1;
	change->cpus_per_task = (uint32_t)value;
}

static void set_memory(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	if (s->j->mem_cpu_mib) {
		change->has_mem_cpu_mib = 1;
		change->mem_cpu_mib = value;
	} else {
		change->has_mem_node_mib = 1;
		change->mem_node_mib = value;
	}
}

static void set_node_tasks(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	SCH_SET(change, ntasks_per_node, (uint32_t)value);
	if (s->spec->has_ntasks)
		SCH_SET(change, ntasks, (uint32_t)value * s->j->nodes_min);
}

static void set_gpu_cpus(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	SCH_SET(change, cpus_per_gpu, (uint32_t)value);
}

static void set_gpu_memory(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	SCH_SET(change, mem_gpu_mib, value);
}

/* A copy of LIST in which the entry that is being changed has that count. */
static Mu__GresAsk **with_count(const struct search *s, Mu__GresAsk **list, size_t count, uint64_t value)
{
	Mu__GresAsk **copy = mu_arena_dup(s->arena, list, count * sizeof(void *));
	copy[s->entry] = mu_arena_dup(s->arena, list[s->entry], sizeof(Mu__GresAsk));
	SCH_SET(copy[s->entry], count, value);
	return copy;
}

static void set_node_devices(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->n_gres = s->spec->n_gres;
	change->gres = with_count(s, s->spec->gres, change->n_gres, value);
}

static void set_job_devices(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->n_gres_job = s->spec->n_gres_job;
	change->gres_job = with_count(s, s->spec->gres_job, change->n_gres_job, value);
}

static void set_task_devices(const struct search *s, Mu__JobSpec *change, uint64_t value)
{
	change->n_gres_task = s->spec->n_gres_task;
	change->gres_task = with_count(s, s->spec->gres_task, change->n_gres_task, value);
}

static bool number_helps(struct search *s, number_fn set, uint64_t value)
{
	Mu__JobSpec change = MU__JOB_SPEC__INIT;
	set(s, &change, value);
	return helps(s, &change, 0);
}

/* Fewer is never worse, so halves find it: LEAST is tried first. */
static bool largest(struct search *s, number_fn set, uint64_t least, uint64_t present, uint64_t *ret)
{
	if (present <= least || !number_helps(s, set, least))
		return false;
	uint64_t good = least, bad = present;
	int64_t start = s->start_usec;
	char *nodes = s->nodes;
	bool decided = s->decided;
	while (bad - good > (good >> 6) + 1 || (good < 64 && bad - good > 1)) {
		uint64_t middle = good + (bad - good) / 2;
		if (number_helps(s, set, middle)) {
			good = middle;
			start = s->start_usec;
			nodes = s->nodes;
			decided = s->decided;
		} else {
			bad = middle;
		}
	}
	s->start_usec = start;
	s->nodes = nodes;
	s->decided = decided;
	*ret = good;
	return true;
}

static void try_number(struct search *s, const char *what, number_fn set, uint64_t least, uint64_t present)
{
	Mu__JobSpec change = MU__JOB_SPEC__INIT;
	uint64_t value;
	if (present > least)
		note_tried(s, what);
	if (!largest(s, set, least, present, &value))
		return;
	set(s, &change, value);
	found(s, what, mu_arena_printf(s->arena, "%llu", (unsigned long long)present),
	      mu_arena_printf(s->arena, "%llu", (unsigned long long)value), update_words(s, &change));
}

/* What the job takes of a node's memory. Without an amount, that is all of it. */
static uint64_t node_memory(const struct search *s)
{
	const struct mu_bits *nodes = &sch__first_part(s->st, s->j)->nodes;
	uint64_t most_mib = 0;

	if (s->j->mem_node_mib || s->spec->mem_gpu_mib || !s->st->config.memory)
		return s->j->mem_node_mib;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (s->st->by_rank[r]->row->real_memory_mib > most_mib)
			most_mib = s->st->by_rank[r]->row->real_memory_mib;
	return most_mib;
}

static void try_numbers(struct search *s)
{
	const struct sch_job *j = s->j;
	int64_t limit = sch__job_limit_in(j, sch__first_part(s->st, j));
	/* A year stands for no limit. */
	try_number(s, "TimeLimit", set_limit, 1,
		   limit < 0 ? (uint64_t)SCH_NO_LIMIT_SEC / 60 : (uint64_t)(limit + 59) / 60);
	try_number(s, "Nodes", set_nodes, 1, j->nodes_min);
	if (s->spec->ntasks > 1)
		try_number(s, "Tasks", set_tasks, j->nodes_min > 0 ? j->nodes_min : 1, s->spec->ntasks);
	if (s->spec->cpus_per_task > 1)
		try_number(s, "CPUs/Task", set_task_cpus, 1, s->spec->cpus_per_task);
	try_number(s, j->mem_cpu_mib ? "MinMemoryCPU" : "MinMemoryNode", set_memory, 1,
		   j->mem_cpu_mib ? j->mem_cpu_mib : node_memory(s));
	if (sch__owner_may_update_all(s->st))
		try_number(s, "TasksPerNode", set_node_tasks, 1, s->spec->ntasks_per_node);
	for (s->entry = 0; s->entry < s->spec->n_gres; s->entry++)
		try_number(s, s->spec->gres[s->entry]->name, set_node_devices, 1, s->spec->gres[s->entry]->count);
}

/* ---- without an option ---- */

/* VALUE is what the job has now, or NULL. */
static void try_without(struct search *s, const char *what, uint32_t field, const char *value)
{
	Mu__JobSpec change = MU__JOB_SPEC__INIT;
	if (!value || !*value)
		return;
	note_tried(s, what);
	if (helps(s, &change, field))
		found(s, what, mu_arena_strdup(s->arena, value), mu_arena_strdup(s->arena, ""),
		      removal_word(s, what, field));
}

static void try_fewer_options(struct search *s)
{
	const Mu__JobSpec *spec = s->spec;
	try_without(s, "Features", PB_JobSpec_features, spec->features);
	try_without(s, "ReservationName", PB_JobSpec_reservation, spec->reservation);
	try_without(s, "ReqNodeList", PB_JobSpec_nodes_required, spec->nodes_required);
	try_without(s, "ExcNodeList", PB_JobSpec_nodes_excluded, spec->nodes_excluded);
	try_without(s, "Licenses", PB_JobSpec_licenses, spec->licenses);
	try_without(s, "Contiguous", PB_JobSpec_contiguous, spec->contiguous ? "yes" : NULL);
}

static void try_resubmissions(struct search *s)
{
	const Mu__JobSpec *spec = s->spec;
	s->method = BY_RESUBMISSION;
	for (s->entry = 0; s->entry < spec->n_gres_job; s->entry++)
		try_number(s, "--gpus", set_job_devices, spec->nodes_min ? spec->nodes_min : 1, spec->gres_job[s->entry]->count);
	for (s->entry = 0; s->entry < spec->n_gres_task; s->entry++) {
		const Mu__GresAsk *ask = spec->gres_task[s->entry];
		try_number(s, sch__same(ask->name, "gpu") ? "--gpus-per-task" : "--tres-per-task", set_task_devices, 1,
			   ask->count);
	}
	if (!sch__owner_may_update_all(s->st))
		try_number(s, "--ntasks-per-node", set_node_tasks, 1, spec->ntasks_per_node);
	try_number(s, "--cpus-per-gpu", set_gpu_cpus, 1, spec->cpus_per_gpu);
	try_number(s, "--mem-per-gpu", set_gpu_memory, 1, spec->mem_gpu_mib);
	try_without(s, "--exclusive", PB_JobSpec_exclusive, spec->exclusive ? "yes" : NULL);
	try_without(s, "--exclusive", PB_JobSpec_exclusive_user, spec->exclusive_user ? "user" : NULL);
	try_without(s, "--exclusive", PB_JobSpec_exclusive_topo, spec->exclusive_topo ? "topo" : NULL);
	if (spec->switches)
		try_without(s, "--switches", PB_JobSpec_switches, mu_arena_printf(s->arena, "%u", spec->switches));
	s->method = BY_UPDATE;
}

/* ---- what keeps it from being eligible ---- */

static void try_begin_time(struct search *s)
{
	Mu__JobSpec change = MU__JOB_SPEC__INIT;
	/* While a dependency is open, the eligible time does not show the begin time. */
	int64_t begin_usec = sch__depend(s->j) == SCH_DEPEND_MET ? s->j->eligible_usec : s->spec->begin_usec;

	if (begin_usec <= s->st->cluster->now_usec)
		return;
	note_tried(s, "StartTime");
	s->method = BY_START_NOW;
	if (helps(s, &change, 0))
		found(s, "StartTime", mu_arena_printf(s->arena, "%lld", (long long)(begin_usec / SCH_USEC)),
		      mu_arena_strdup(s->arena, "now"), mu_arena_strdup(s->arena, "StartTime=now"));
	s->method = BY_UPDATE;
}

static void try_eligibility(struct search *s)
{
	s->method = BY_RELEASE;
	try_without(s, "Hold", PB_JobSpec_hold, s->j->priority ? NULL : "yes");
	s->method = BY_UPDATE;
	try_begin_time(s);
	if (sch__depend(s->j) != SCH_DEPEND_MET)
		try_without(s, "Dependency", PB_JobSpec_dependency, s->spec->dependency);
}

/* ---- another partition, another QOS ---- */

static void try_partitions(struct search *s)
{
	const struct sch_part *own = sch__first_part(s->st, s->j);
	for (uint32_t i = 0; i < s->st->part_count; i++) {
		const struct sch_part *p = s->st->part[i];
		Mu__JobSpec change = MU__JOB_SPEC__INIT;
		char *name = p->row->conf->name;
		if (p == own || p->state != SCH_PART_UP)
			continue;
		note_tried(s, "Partition");
		change.partition = &name;
		change.n_partition = 1;
		if (helps(s, &change, 0))
			found(s, "Partition", mu_arena_strdup(s->arena, own->row->conf->name),
			      mu_arena_strdup(s->arena, name), update_words(s, &change));
	}
}

static void try_qos(struct search *s)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	const struct mu_map *all = &s->st->accounts.qos;
	if (!s->st->accounts.policy.qos)
		return;
	for (const struct sch_qos *q = mu_map_seek(all, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(all, key, len, 1, &key, &len)) {
		Mu__JobSpec change = MU__JOB_SPEC__INIT;
		if (sch__same(q->row->name, sch__text(s->j->qos)))
			continue;
		note_tried(s, "QOS");
		change.qos = q->row->name;
		if (helps(s, &change, 0))
			found(s, "QOS", mu_arena_strdup(s->arena, sch__text(s->j->qos)),
			      mu_arena_strdup(s->arena, q->row->name), update_words(s, &change));
	}
}

int sch_explain_help(const struct sch_state *st, uint32_t id, int64_t by_usec, struct mu_arena *arena,
		     Mu__WhyRow *ret)
{
	const struct sch_job *j = sch__job(st, id);
	struct search s = {.st = st, .j = j, .arena = arena, .by_usec = by_usec, .ret = ret};
	if (!j || j->state != JOB_PENDING || !sch__first_part(st, j))
		return MU_ENOENT;
	s.spec = sch__spec_open(j->spec, arena);
	ret->help = mu_arena_alloc(arena, HELP_LIST_MAX * sizeof(ret->help[0]));
	ret->n_help = 0;
	ret->help_tried_what = mu_arena_alloc(arena, HELP_LIST_MAX * sizeof(ret->help_tried_what[0]));
	s.steps_left = 4 * (int64_t)SCH_SIMULATION_STEPS;
	ret->has_help_tried = ret->has_help_pos = ret->has_help_by_usec = 1;
	ret->help_tried = 0;
	ret->help_pos = st->cluster->entries;
	ret->help_by_usec = by_usec;
	if (helps(&s, NULL, 0)) {
		found(&s, "nothing", NULL, NULL, NULL);
		return 0;
	}
	try_eligibility(&s);
	try_numbers(&s);
	try_fewer_options(&s);
	try_resubmissions(&s);
	try_partitions(&s);
	try_qos(&s);
	return 0;
}
