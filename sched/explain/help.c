/* sched/explain/help.c: the smallest change of one option that would let a pending job start sooner.
 *
 * It goes through the fields of the job that users can set (job_options.h), and the type of each says what to try: a
 * smaller number, the other value of a switch, or doing without. So a new option needs no code here. What the owner cannot
 * change with scontrol update is tried as a new submission, and is named by its sbatch option. */
#include <inttypes.h>

#include "proto/base/min_max.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/value/units.h"
#include "sched/explain/change_trial.h"
#include "sched/explain/choices.h"
#include "sched/explain/job_options.h"
#include "sched/policy/limit.h"
#include "sched/select/need.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/why.h"

/* After a value that is refused, such as a number of nodes that is no multiple of --segment, so many larger ones are tried. */
enum { HELP_LIST_MAX = 32, REFUSALS_MAX = 72, MINUTE_SEC = 60, STEPS_PER_FIELD = 20 };

struct search {
	struct sch_change_trials t;
	struct sch_job_option o; /* that is being changed */
	size_t entry;		 /* and which of its GRES */
	uint32_t
	    leader_id; /* set while the first component is tried in place of the one that was asked about */
	bool wants_earliest; /* in place of the smallest change that is in time */
	Mu__WhyRow *ret;
};

/* ---- names and results ---- */

static char *number_text(const struct search *s, uint64_t number)
{
	return mu_arena_printf(s->t.arena, "%" PRIu64, number);
}

static bool is_gres_list(const ProtobufCFieldDescriptor *field)
{
	return field->descriptor == &mu__gres_ask__descriptor;
}

static const Mu__GresAsk *gres_entry(const struct search *s)
{
	return mu_field_pointer(&s->t.spec.base, s->o.field, s->entry);
}

static char *name_of(const struct search *s, const struct sch_job_change *change)
{
	bool is_gres = is_gres_list(s->o.field);

	if (change->method == SCH_BY_RELEASE)
		return mu_arena_strdup(s->t.arena, "Hold");
	if (change->method != SCH_BY_RESUBMISSION)
		return mu_arena_strdup(s->t.arena, is_gres ? gres_entry(s)->name : s->o.key);
	if (is_gres && !sch__same(gres_entry(s)->name, "gpu"))
		return mu_arena_strdup(s->t.arena, "--tres-per-task");
	return mu_arena_printf(s->t.arena, "--%s", s->o.option->name);
}

static void note_tried(struct search *s, char *name)
{
	Mu__WhyRow *ret = s->ret;

	for (size_t i = 0; i < ret->n_help_tried_what; i++)
		if (strcmp(ret->help_tried_what[i], name) == 0)
			return;
	if (ret->n_help_tried_what < HELP_LIST_MAX)
		ret->help_tried_what[ret->n_help_tried_what++] = name;
}

static void print_gres(const Mu__JobSpec *set, struct mu_buf *out)
{
	for (size_t i = 0; i < set->n_gres; i++) {
		const Mu__GresAsk *ask = set->gres[i];

		if (i)
			mu_buf_str(out, ",");
		mu_buf_str(out, ask->name);
		if (ask->type)
			mu_buf_printf(out, ":%s", ask->type);
		mu_buf_printf(out, ":%" PRIu64, ask->has_count ? ask->count : 1);
	}
}

static bool is_span(const struct search *s)
{
	return s->o.option && s->o.option->kind == MU_KIND_SPAN;
}

/* CHANGE, which gives the option the value TO, as scontrol update takes it; NULL if it is made in another way. */
static char *update_words(const struct search *s, const struct sch_job_change *change, const char *to)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf words = {0};
	const ProtobufCFieldDescriptor *field = s->o.field;
	char span[32];

	if (change->method == SCH_BY_RELEASE || change->method == SCH_BY_RESUBMISSION)
		return NULL;
	mu_buf_printf(&words, "%s=", s->o.key);
	if (is_gres_list(field)) {
		print_gres(&change->set, &words);
	} else if (field->type == PROTOBUF_C_TYPE_BOOL) {
		mu_buf_str(&words, *to ? to : "no");
	} else if (is_span(s) && *to) {
		mu_span_print(*(int64_t *)mu_field_at(&change->set.base, field, 0), 0, span);
		mu_buf_str(&words, span);
	} else {
		mu_buf_str(&words, to);
	}
	if (change->set.has_ntasks && field->id != PB_JobSpec_ntasks)
		mu_buf_printf(&words, " NumTasks=%u", change->set.ntasks);
	return mu_arena_strdup(s->t.arena, (const char *)words.data);
}

static Mu__Help *add_help(struct search *s, const char *what, struct sch_change_result result)
{
	Mu__Help *help = mu_arena_alloc(s->t.arena, sizeof(*help));

	mu__help__init(help);
	help->what = mu_arena_strdup(s->t.arena, what);
	SCH_SET(help, start_usec, result.start_usec);
	SCH_SET(help, decided, result.start_usec <= s->t.st->cluster->now_usec);
	help->nodes = result.nodes;
	SCH_SET(help, preempts, result.preempts);
	SCH_SET(help, own_account_victims, result.own_account_victims);
	SCH_SET(help, job, s->leader_id);
	if (s->ret->n_help == HELP_LIST_MAX)
		return help;
	size_t at = s->ret->n_help++;

	for (; at && s->ret->help[at - 1]->start_usec > help->start_usec; at--)
		s->ret->help[at] = s->ret->help[at - 1];
	s->ret->help[at] = help;
	return help;
}

static bool is_advised(const struct search *s, const char *what, const char *to)
{
	for (size_t i = 0; i < s->ret->n_help; i++)
		if (sch__same(s->ret->help[i]->what, what) && sch__same(s->ret->help[i]->to, to))
			return true;
	return false;
}

/* Adds CHANGE to the advice if it has helped. TO is empty if it removes the option. */
static bool advise(struct search *s, const struct sch_job_change *change, struct sch_change_result result,
		   const char *from, const char *to)
{
	if (result.verdict == SCH_CHANGE_HELPS)
		result = sch__confirm_change(&s->t, change, result);
	if (result.verdict != SCH_CHANGE_HELPS)
		return false;
	if ((s->leader_id || s->wants_earliest) && is_advised(s, name_of(s, change), to))
		return true;
	Mu__Help *help = add_help(s, name_of(s, change), result);

	help->from = mu_arena_strdup(s->t.arena, from);
	help->to = mu_arena_strdup(s->t.arena, to);
	help->update = update_words(s, change, to);
	return true;
}

/* ---- one change ---- */

static struct sch_job_change no_change(void)
{
	return (struct sch_job_change){.set = MU__JOB_SPEC__INIT};
}

static bool is_throttled(const struct sch_job *job)
{
	return job->array && job->array->throttle && sch__throttle_taken(job) >= job->array->throttle;
}

/* A new array would start merely because none of its tasks runs yet. */
static bool may_resubmit(const struct search *s)
{
	return s->o.option && !s->t.job->het_count && !is_throttled(s->t.job);
}

/* Chooses how CHANGE is made, unless it says so, and tries it. */
static struct sch_change_result try_change(struct search *s, struct sch_job_change *change)
{
	if (*s->t.steps_left <= 0) {
		s->t.is_cut = true;
		return (struct sch_change_result){.verdict = SCH_CHANGE_IRRELEVANT};
	}
	bool has_key = s->o.key && (!change->clear || s->o.key_can_clear);

	if (change->method == SCH_BY_UPDATE && !(has_key && sch__owner_may_update(&s->t, change)))
		change->method = SCH_BY_RESUBMISSION;
	if (change->method == SCH_BY_RESUBMISSION && !may_resubmit(s))
		return (struct sch_change_result){.verdict = SCH_CHANGE_IRRELEVANT};
	struct sch_change_result result = sch__try_change(&s->t, change);
	bool only_adds =
	    s->o.field->type == PROTOBUF_C_TYPE_BOOL && !mu_field_count(&s->t.spec.base, s->o.field);

	if (result.verdict == SCH_CHANGE_HELPS || (result.verdict == SCH_CHANGE_FAILS && !only_adds))
		note_tried(s, name_of(s, change));
	return result;
}

static void try_without(struct search *s, enum sch_change_method method, const char *from, const char *to)
{
	struct sch_job_change change = no_change();

	change.method = method;
	change.clear = s->o.field->id;
	struct sch_change_result result = try_change(s, &change);

	advise(s, &change, result, from, to);
}

/* ---- numbers ---- */

/* Gives CHANGE the job's list of GRES, and returns the entry that may be changed. */
static Mu__GresAsk *copy_gres_entry(const struct search *s, struct sch_job_change *change)
{
	const ProtobufCMessage *spec = &s->t.spec.base;
	size_t count = mu_field_count(spec, s->o.field);
	Mu__GresAsk **list =
	    mu_arena_dup(s->t.arena, mu_field_at(spec, s->o.field, 0), count * sizeof(void *));

	list[s->entry] = mu_arena_dup(s->t.arena, list[s->entry], sizeof(Mu__GresAsk));
	mu_field_set(&change->set.base, s->o.field, (const void *)list, count);
	return list[s->entry];
}

/* Times count in minutes. */
static struct sch_job_change with_number(const struct search *s, uint64_t number)
{
	const ProtobufCFieldDescriptor *field = s->o.field;
	const Mu__JobSpec *spec = &s->t.spec;
	struct sch_job_change change = no_change();
	uint64_t wide = is_span(s) ? number * MINUTE_SEC : number;
	uint32_t narrow = (uint32_t)number;

	if (is_gres_list(field)) {
		Mu__GresAsk *ask = copy_gres_entry(s, &change);

		SCH_SET(ask, count, number);
	} else if (field->type == PROTOBUF_C_TYPE_UINT32) {
		mu_field_set(&change.set.base, field, &narrow, 1);
	} else {
		mu_field_set(&change.set.base, field, &wide, 1);
	}
	if (field->id == PB_JobSpec_nodes_min)
		SCH_SET(&change.set, nodes_max, narrow);
	if (field->id == PB_JobSpec_nodes_min && spec->has_ntasks && spec->ntasks_per_node)
		SCH_SET(&change.set, ntasks, narrow * spec->ntasks_per_node);
	if (field->id == PB_JobSpec_ntasks_per_node && spec->has_ntasks)
		SCH_SET(&change.set, ntasks, narrow * s->t.job->nodes_min);
	return change;
}

struct number_trial {
	uint64_t number;
	struct sch_job_change change;
	struct sch_change_result result;
};

/* Tries the first number from FROM on and below BELOW that is not refused. */
static struct number_trial try_from(struct search *s, uint64_t from, uint64_t below)
{
	struct number_trial trial = {.number = from};

	for (uint64_t number = from; number < below && number < from + REFUSALS_MAX; number++) {
		trial.number = number;
		trial.change = with_number(s, number);
		trial.result = try_change(s, &trial.change);
		if (trial.result.verdict != SCH_CHANGE_REFUSED)
			break;
	}
	return trial;
}

/* Finds the largest number below PRESENT that helps, to within a 64th. Less is never worse, so LEAST is tried first. */
static struct number_trial largest_below(struct search *s, uint64_t least, uint64_t present)
{
	struct number_trial good = try_from(s, least, present);
	int64_t by_usec = s->t.by_usec;

	if (s->wants_earliest && good.result.verdict == SCH_CHANGE_HELPS)
		s->t.by_usec = good.result.start_usec;
	for (uint64_t bad = present;
	     good.result.verdict == SCH_CHANGE_HELPS && bad - good.number > good.number / 64 + 1;) {
		uint64_t middle = good.number + (bad - good.number) / 2;
		struct number_trial trial = try_from(s, middle, bad);

		if (trial.result.verdict == SCH_CHANGE_HELPS)
			good = trial;
		else
			bad = middle;
	}
	s->t.by_usec = by_usec;
	return good;
}

static bool try_smaller(struct search *s, uint64_t least, uint64_t present)
{
	struct number_trial good = largest_below(s, least, present);

	return advise(s, &good.change, good.result, number_text(s, present), number_text(s, good.number));
}

/* Without --segment, a job in blocks is like one segment of all its nodes. */
static void try_segments(struct search *s)
{
	const struct sch_job *job = s->t.job;
	struct sch_need need;

	sch__need(s->t.st, job->shape, sch__first_part(s->t.st, job), job->who->uid, &need);
	if (job->nodes_min < 2 || !need.by_blocks)
		return;
	struct number_trial good = largest_below(s, 1, job->nodes_min);

	advise(s, &good.change, good.result, "none", number_text(s, good.number));
}

static uint64_t divide_up(uint64_t amount, uint64_t unit)
{
	return (amount + unit - 1) / unit;
}

/* Tries as much more than PRESENT as a minimum that the job misses would need. */
static bool try_larger(struct search *s, uint64_t present)
{
	enum { LIMITS_MAX = 32 };
	const struct sch_part *part = sch__first_part(s->t.st, s->t.job);
	struct sch_blame blame[LIMITS_MAX];
	struct sch_demand demand;

	sch__demand_waiting(s->t.st, s->t.job, part, &demand);
	size_t count = sch__limit_blame(s->t.st, s->t.job, part, &demand, blame, LIMITS_MAX);

	for (const struct sch_blame *b = blame; b < blame + count; b++) {
		if (!b->of_job || b->wanted <= 0 || b->wanted >= b->limit)
			continue;
		uint64_t number = divide_up(present * (uint64_t)b->limit, (uint64_t)b->wanted);
		struct number_trial trial = try_from(s, number, number + 1);

		return advise(s, &trial.change, trial.result, number_text(s, present),
			      number_text(s, number));
	}
	return false;
}

/* What the job takes of a node's memory. Without an amount, that is all of it. */
static uint64_t node_memory_mib(const struct search *s)
{
	const struct sch_state *st = s->t.st;
	const struct mu_bits *nodes = &sch__first_part(st, s->t.job)->nodes;
	uint64_t most_mib = 0;

	if (s->t.job->mem_cpu_mib || s->t.spec.mem_gpu_mib)
		return 0;
	if (s->t.job->mem_node_mib || !st->config.memory)
		return s->t.job->mem_node_mib;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		most_mib = MU_MAX(most_mib, st->by_rank[r]->row->real_memory_mib);
	return most_mib;
}

/* Includes the defaults that the job has got. */
static uint64_t present_number(const struct search *s)
{
	const struct sch_job *job = s->t.job;
	const void *value = mu_field_at(&s->t.spec.base, s->o.field, 0);
	int64_t limit_sec = sch__job_limit_in(job, sch__first_part(s->t.st, job));

	switch (s->o.field->id) {
	case PB_JobSpec_time_limit_sec:
		return divide_up(limit_sec < 0 ? SCH_NO_LIMIT_SEC : limit_sec, MINUTE_SEC);
	case PB_JobSpec_nodes_min:
		return job->nodes_min;
	case PB_JobSpec_mem_node_mib:
		return node_memory_mib(s);
	case PB_JobSpec_mem_cpu_mib:
		return job->mem_cpu_mib;
	default:
		break;
	}
	if (s->o.field->type == PROTOBUF_C_TYPE_UINT32)
		return *(const uint32_t *)value;
	return is_span(s) ? divide_up(*(const uint64_t *)value, MINUTE_SEC) : *(const uint64_t *)value;
}

/* Every job has these in some amount. */
static bool is_essential(uint32_t field)
{
	return field == PB_JobSpec_time_limit_sec || field == PB_JobSpec_nodes_min ||
	       field == PB_JobSpec_ntasks || field == PB_JobSpec_cpus_per_task ||
	       field == PB_JobSpec_mem_node_mib || field == PB_JobSpec_mem_cpu_mib;
}

static void try_number(struct search *s)
{
	uint64_t present = present_number(s);
	uint64_t least = s->o.field->id == PB_JobSpec_ntasks ? MU_MAX(s->t.job->nodes_min, 1) : 1;

	if (!present || try_smaller(s, least, present) || try_larger(s, present))
		return;
	if (!is_essential(s->o.field->id))
		try_without(s, SCH_BY_UPDATE, number_text(s, present), "");
}

/* Fewer devices, and devices of any type. */
static void try_gres(struct search *s)
{
	const Mu__GresAsk *ask = gres_entry(s);
	uint64_t count = ask->has_count ? ask->count : 1;
	struct sch_job_change change = no_change();

	if (!try_smaller(s, s->o.field->id == PB_JobSpec_gres_job ? MU_MAX(s->t.spec.nodes_min, 1) : 1,
			 count))
		try_larger(s, count);
	if (!ask->type)
		return;
	copy_gres_entry(s, &change)->type = NULL;
	struct sch_change_result result = try_change(s, &change);

	advise(s, &change, result, mu_arena_printf(s->t.arena, "%s:%" PRIu64, ask->type, count),
	       number_text(s, count));
}

/* ---- switches and names ---- */

static const char *word_of_switch(const ProtobufCFieldDescriptor *field)
{
	switch (field->id) {
	case PB_JobSpec_exclusive_user:
		return "user";
	case PB_JobSpec_exclusive_topo:
		return "topo";
	case PB_JobSpec_near_gpus:
		return "enforce-binding";
	default:
		return "yes";
	}
}

static void try_switch(struct search *s)
{
	protobuf_c_boolean other = !*(protobuf_c_boolean *)mu_field_at(&s->t.spec.base, s->o.field, 0);
	bool is_flag = s->o.option && s->o.option->kind == MU_KIND_ON;
	struct sch_job_change change = no_change();

	if (!s->o.key) {
		if (!other)
			try_without(s, SCH_BY_RESUBMISSION, word_of_switch(s->o.field), "");
		return;
	}
	mu_field_set(&change.set.base, s->o.field, &other, 1);
	struct sch_change_result result = try_change(s, &change);

	if (other)
		advise(s, &change, result, "no", "yes");
	else
		advise(s, &change, result, "yes", is_flag ? "" : "no");
}

/* Gives the option the value NAME in place of PRESENT, which may be NULL. */
static void try_name(struct search *s, const char *present, const char *name)
{
	struct sch_job_change change = no_change();

	if (sch__same(present, name))
		return;
	mu_field_set(&change.set.base, s->o.field, (const void *)&name, 1);
	struct sch_change_result result = try_change(s, &change);

	advise(s, &change, result, present ? present : "", name);
}

static void select_field(struct search *s, uint32_t number)
{
	sch__job_option(protobuf_c_message_descriptor_get_field(&mu__job_spec__descriptor, number),
			s->t.arena, &s->o);
}

static void try_other_names(struct search *s)
{
	const struct sch_state *st = s->t.st;
	const struct sch_job *job = s->t.job;
	const uint8_t *key = NULL;
	size_t len = 0;

	select_field(s, PB_JobSpec_partition);
	for (uint32_t i = 0; i < st->part_count; i++)
		if (st->part[i]->state == SCH_PART_UP)
			try_name(s, sch__first_part(st, job)->row->conf->name, st->part[i]->row->conf->name);
	select_field(s, PB_JobSpec_qos);
	for (const struct sch_qos *qos;
	     st->accounts.policy.qos &&
	     (qos = mu_map_seek(&st->accounts.qos, key, len, key != NULL, &key, &len));)
		try_name(s, sch__text(job->qos), qos->row->name);
	select_field(s, PB_JobSpec_account);
	for (const char **account = sch__accounts_of(st, s->t.owner.user, s->t.arena); *account; account++)
		try_name(s, sch__text(job->account), *account);
	select_field(s, PB_JobSpec_reservation);
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (sch__resv_is_offered(st, r, s->t.by_usec))
			try_name(s, s->t.spec.reservation, r->row->name);
}

/* ---- all options ---- */

static void try_throttle(struct search *s)
{
	const struct sch_array *array = s->t.job->array;
	struct sch_job_change change = no_change();

	if (!array || !array->throttle)
		return;
	change.throttle = sch__throttle_taken(s->t.job) + s->t.earlier_tasks + 1;
	if (change.throttle <= array->throttle)
		return;
	select_field(s, PB_JobSpec_array);
	s->o.key = "ArrayTaskThrottle";
	struct sch_change_result result = try_change(s, &change);

	advise(s, &change, result, number_text(s, array->throttle), number_text(s, change.throttle));
}

/* False unless the field has a way of its own to be changed. */
static bool try_special_field(struct search *s)
{
	const Mu__JobSpec *spec = &s->t.spec;

	switch (s->o.field->id) {
	case PB_JobSpec_hold:
		if (spec->hold)
			try_without(s, SCH_BY_RELEASE, "yes", "");
		return true;
	case PB_JobSpec_begin_usec:
		s->o.key = "StartTime";
		if (spec->begin_usec)
			try_without(s, SCH_BY_START_NOW,
				    number_text(s, (uint64_t)spec->begin_usec / SCH_USEC), "now");
		return true;
	case PB_JobSpec_segment:
		if (!spec->segment)
			try_segments(s);
		return !spec->segment;
	case PB_JobSpec_account:
	case PB_JobSpec_qos:
	case PB_JobSpec_partition:
		return true; /* See try_other_names. */
	default:
		return false;
	}
}

static void try_field(struct search *s)
{
	const ProtobufCFieldDescriptor *field = s->o.field;
	const ProtobufCMessage *spec = &s->t.spec.base;
	size_t count = mu_field_count(spec, field);

	if (is_gres_list(field)) {
		for (s->entry = 0; s->entry < count; s->entry++)
			try_gres(s);
	} else if (field->label == PROTOBUF_C_LABEL_REPEATED || try_special_field(s)) {
		return;
	} else if (field->type == PROTOBUF_C_TYPE_BOOL) {
		try_switch(s);
	} else if (field->type == PROTOBUF_C_TYPE_UINT32 || field->type == PROTOBUF_C_TYPE_UINT64 ||
		   is_span(s)) {
		try_number(s);
	} else if (field->type == PROTOBUF_C_TYPE_STRING && count) {
		try_without(s, SCH_BY_UPDATE, mu_field_pointer(spec, field, 0), "");
	} else if (field->type == PROTOBUF_C_TYPE_SINT32 && count) {
		struct sch_job_change change = no_change();

		mu_field_set(&change.set.base, field, &(int32_t){0}, 1);
		advise(s, &change, try_change(s, &change),
		       mu_arena_printf(s->t.arena, "%d", *(int32_t *)mu_field_at(spec, field, 0)), "0");
	}
}

static void try_all_options(struct search *s)
{
	MU_FIELD_EACH (field, &s->t.spec.base) {
		*s->t.steps_left -= STEPS_PER_FIELD;
		if (sch__job_option(field, s->t.arena, &s->o))
			try_field(s);
	}
	try_throttle(s);
	try_other_names(s);
}

/* What the components of a heterogeneous job share, such as Borrow, is changed through the first. */
static void try_options_of_leader(struct search *own)
{
	const struct sch_state *st = own->t.st;
	const struct sch_job *leader = own->t.job->het_offset ? sch__het_leader(st, own->t.job) : NULL;

	if (!leader || leader->state != JOB_PENDING || !sch__first_part(st, leader))
		return;
	struct search s = {.leader_id = leader->id, .wants_earliest = own->wants_earliest, .ret = own->ret};

	sch__change_trials_init(st, sch__job_task(leader, NULL), own->t.by_usec, own->t.steps_left,
				own->t.arena, &s.t);
	try_all_options(&s);
	own->t.count += s.t.count;
	own->t.is_cut = own->t.is_cut || s.t.is_cut;
}

int sch_explain_help(const struct sch_state *st, const struct sch_wait_question *question, int64_t by_usec,
		     int64_t *steps_left, struct mu_arena *arena, Mu__WhyRow *ret)
{
	const struct sch_job *job = sch__job(st, question->job);
	struct search s = {.ret = ret};

	if (!job || job->state != JOB_PENDING || !sch__first_part(st, job))
		return MU_ENOENT;
	sch__change_trials_init(st, sch__job_task(job, question->task),
				MU_MAX(by_usec, st->cluster->now_usec), steps_left, arena, &s.t);
	ret->help = mu_arena_alloc(arena, HELP_LIST_MAX * sizeof(void *));
	ret->help_tried_what = mu_arena_alloc(arena, HELP_LIST_MAX * sizeof(void *));
	ret->n_help = ret->n_help_tried_what = 0;
	struct sch_change_result unchanged = sch__try_no_change(&s.t);

	if (unchanged.verdict == SCH_CHANGE_HELPS) {
		add_help(&s, "nothing", unchanged);
	} else {
		try_all_options(&s);
		try_options_of_leader(&s);
	}
	ret->has_help_tried = ret->has_help_pos = ret->has_help_by_usec = true;
	ret->help_tried = s.t.count;
	ret->help_pos = st->cluster->entries;
	ret->help_by_usec = by_usec;
	SCH_SET(ret, help_cut, s.t.is_cut);
	return 0;
}

void sch_explain_sooner(const struct sch_state *st, const struct sch_wait_question *question,
			int64_t start_usec, int64_t *steps_left, struct mu_arena *arena, Mu__WhyRow *ret)
{
	int64_t now_usec = st->cluster->now_usec;
	int64_t wait_usec = MU_MIN(start_usec - now_usec, SCH_NO_LIMIT_SEC / 2 * SCH_USEC);
	struct search s = {.wants_earliest = true, .ret = ret};

	if (wait_usec < MINUTE_SEC * SCH_USEC || (ret->n_help && !ret->help[0]->to))
		return;
	sch__change_trials_init(st, sch__job_task(sch__job(st, question->job), question->task),
				now_usec + wait_usec / 10 * 9, steps_left, arena, &s.t);
	try_all_options(&s);
	try_options_of_leader(&s);
	ret->help_tried += s.t.count;
	SCH_SET(ret, help_cut, ret->help_cut || s.t.is_cut);
	SCH_SET(ret, help_any_sooner, true);
	for (size_t i = 0; i < ret->n_help && start_usec != INT64_MAX; i++)
		SCH_SET(ret->help[i], saved_usec, start_usec - ret->help[i]->start_usec);
}
