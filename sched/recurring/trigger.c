/* sched/recurring/trigger.c: see trigger.h. */
#include "sched/recurring/trigger.h"

#include "proto/config/conf.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/trigger.h"
#include "sched/record/numbered.h"
#include "sched/recurring/shared_row.h"
#include "sched/recurring/trigger_watch.h"
#include "sched/state/queue.h"

enum { TEXT_BYTES_MAX = 4096, TRIGGERS_MAX = 10000 };

/* For each user. Triggers without a job cost more: every change of a node's state visits their node lists. */
static size_t user_limit(bool privileged, bool of_job)
{
	return privileged ? (of_job ? TRIGGERS_MAX : 1000) : (of_job ? 1000 : 32);
}

static const Mu__TriggerRow *find_equal(const struct sch_state *st, const Mu__TriggerRow *t, uint32_t uid)
{
	for (const Mu__TriggerRow *o = sch__next_job_trigger(st, t->job, 0); o;
	     o = sch__next_job_trigger(st, t->job, o->id + UINT64_C(1)))
		if (o->uid == uid && o->types == t->types && o->offset_sec == t->offset_sec &&
		    sch__same(o->nodes, t->nodes) && sch__same(o->program, t->program))
			return o;
	return NULL;
}

static int check_count(const struct sch_state *st, const Mu__TriggerSet *set, uint32_t uid,
		       struct mu_err *err)
{
	bool of_job = set->trigger->job != 0;
	size_t own = sch__trigger_count(st, uid, of_job), limit = user_limit(set->privileged, of_job);

	if (own >= limit)
		return mu_fail(err, MU_ELIMIT,
			       "You have %zu triggers %s a job, which is the limit; clear some", own,
			       of_job ? "with" : "without");
	if (!set->privileged && sch__numbered_map(st, SCH_ROW_TRIGGER)->count >= TRIGGERS_MAX)
		return mu_fail(err, MU_ELIMIT, "The cluster has %d triggers, which is the limit",
			       TRIGGERS_MAX);
	return 0;
}

static int check_nodes(const struct sch_state *st, const char *list, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names = NULL;
	size_t count = 0;

	if (mu_hostlist_expand(list, st->node_count, &arena, &names, &count, NULL) || !count)
		return sch__refuse(err, MU_ENODENAME);
	for (size_t i = 0; i < count; i++)
		if (!sch__node(st, names[i]))
			return sch__refuse(err, MU_ENODENAME);
	return 0;
}

/* A trigger would tell its owner what PrivateData hides. */
static int check_subject(const struct sch_state *st, const Mu__TriggerRow *t, const Mu__Author *author,
			 struct mu_err *err)
{
	const struct sch_job *j = sch__job(st, t->job);
	bool private_jobs = !author->operator_ && mu_conf_PrivateData_jobs(sch__conf(st));
	bool private_nodes = !author->operator_ && mu_conf_PrivateData_nodes(sch__conf(st));

	if ((t->job || t->types & MU_TRIGGERS_OF_JOBS) &&
	    (!j || (private_jobs && j->who->uid != author->uid)))
		return sch__refuse(err, MU_EJOBID);
	if (private_nodes && t->types & ~(uint32_t)(MU_TRIGGERS_OF_JOBS | MU_TRIGGERS_OF_CONTROLLERS))
		return mu_fail(err, MU_EPERM, "%s: nodes are private on this cluster", mu_strerror(MU_EPERM));
	return t->nodes && !t->job ? check_nodes(st, t->nodes, err) : 0;
}

static int check_set(const struct sch_state *st, const Mu__TriggerSet *set, const Mu__Author *author,
		     struct mu_err *err)
{
	const Mu__TriggerRow *t = set->trigger;

	if (!t || !t->types || t->types & ~(uint32_t)MU_TRIGGERS_ALL || !t->program || *t->program != '/' ||
	    t->offset_sec > MU_TRIGGER_OFFSET_MAX_SEC || t->offset_sec < -MU_TRIGGER_OFFSET_MAX_SEC)
		return mu_fail(err, MU_EINVAL,
			       "A trigger needs a known event, an absolute path and a valid offset");
	if (strlen(t->program) > TEXT_BYTES_MAX || (t->nodes && strlen(t->nodes) > TEXT_BYTES_MAX))
		return mu_fail(err, MU_ELIMIT, "--program and --node take at most %d bytes", TEXT_BYTES_MAX);
	int rc = check_subject(st, t, author, err);

	if (rc)
		return rc;
	const Mu__TriggerRow *equal = find_equal(st, t, author->uid);

	if (equal)
		return equal->spent ? 0 : mu_fail(err, MU_EEXIST, "Duplicate event trigger");
	return check_count(st, set, author->uid, err);
}

static bool is_named(const Mu__TriggerClear *clear, const Mu__TriggerRow *t)
{
	return (!clear->has_id || clear->id == t->id) && (!clear->has_job || clear->job == t->job) &&
	       (!clear->has_uid || clear->uid == t->uid);
}

/* The first trigger from the ID FROM on that CLEAR may name. */
static const Mu__TriggerRow *next_candidate(const struct sch_state *st, const Mu__TriggerClear *clear,
					    uint64_t from)
{
	if (clear->has_id)
		return from <= clear->id ? sch__numbered_row(st, SCH_ROW_TRIGGER, clear->id) : NULL;
	if (clear->has_job)
		return sch__next_job_trigger(st, clear->job, from);
	return sch_next_trigger(st, from);
}

static int check_clear(const struct sch_state *st, const Mu__TriggerClear *clear, uint32_t uid,
		       struct mu_err *err)
{
	bool found = false;

	if (!clear->has_id && !clear->has_job && !clear->has_uid)
		return mu_fail(err, MU_EINVAL, "The request names no trigger");
	for (const Mu__TriggerRow *t = next_candidate(st, clear, 0); t;
	     t = next_candidate(st, clear, t->id + UINT64_C(1))) {
		if (t->spent || !is_named(clear, t))
			continue;
		if (clear->privileged || t->uid == uid)
			return 0;
		found = true;
	}
	return found ? sch__refuse(err, MU_EPERM)
		     : mu_fail(err, MU_ENOENT, "No such process"); /* Slurm's text */
}

int sch__trigger_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	int rc = sch__recurring_check_level(st, "strigger", err);

	if (rc)
		return rc;
	if (!event->author)
		return sch__refuse(err, MU_EPERM);
	return event->kind_case == MU__EVENT__KIND_TRIGGER_SET
		   ? check_set(st, event->trigger_set, event->author, err)
		   : check_clear(st, event->trigger_clear, event->author->uid, err);
}

/* A program that sets its trigger again misses nothing: the new trigger takes over what the old one collected. */
int sch__evolve_trigger_set(struct sch_ev *ev)
{
	int rc = sch__trigger_check(ev->st, ev->event, &ev->err);

	if (rc)
		return rc;
	const Mu__TriggerRow *asked = ev->event->trigger_set->trigger;
	const Mu__TriggerRow *old = find_equal(ev->st, asked, ev->author->uid);
	Mu__TriggerRow t = old ? *old : (Mu__TriggerRow)MU__TRIGGER_ROW__INIT;
	Mu__RecurringRow shared = *sch_recurring(ev->st);

	SCH_SET(&shared, last_trigger_id, shared.last_trigger_id + 1);
	SCH_SET(&t, id, shared.last_trigger_id);
	SCH_SET(&t, types, asked->types);
	SCH_SET(&t, job, asked->job);
	SCH_SET(&t, offset_sec, asked->offset_sec);
	SCH_SET(&t, permanent, asked->permanent);
	SCH_SET(&t, uid, ev->author->uid);
	SCH_SET(&t, gid, ev->author->gid);
	SCH_SET(&t, spent, false);
	SCH_SET(&t, run_pos, 0);
	SCH_SET(&t, run_attempt, 0);
	t.nodes = asked->job ? NULL : asked->nodes;
	t.program = asked->program;
	t.user = ev->author->user;
	sch__recurring_store(ev->st, &shared);
	sch__trigger_add(ev, &t);
	if (old)
		sch__trigger_remove(ev->st, old);
	return 0;
}

int sch__evolve_trigger_clear(struct sch_ev *ev)
{
	const Mu__TriggerClear *clear = ev->event->trigger_clear;
	int rc = sch__trigger_check(ev->st, ev->event, &ev->err);

	for (const Mu__TriggerRow *t = rc ? NULL : next_candidate(ev->st, clear, 0); t;
	     t = next_candidate(ev->st, clear, t->id + UINT64_C(1)))
		if (is_named(clear, t) && (clear->privileged || t->uid == ev->author->uid))
			sch__trigger_remove(ev->st, t);
	return rc;
}

/* ---- running ---- */

static bool is_idle_since(const struct sch_node *n, int64_t since_usec)
{
	return n->usable && !n->hold_count && !(n->row->flags & (NODE_FLAG_MAINT | MU_NODE_OFF)) &&
	       n->row->last_busy_usec <= since_usec && n->row->agent_start_usec <= since_usec;
}

static const char *idle_nodes(const struct sch_state *st, const Mu__TriggerRow *t, int64_t now_usec,
			      struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map idle = {0};
	int64_t since_usec = now_usec - (t->offset_sec > 0 ? t->offset_sec : 0) * SCH_USEC;

	for (uint32_t i = 0; i < st->node_count; i++)
		if (is_idle_since(st->node[i], since_usec))
			mu_map_put_str(&idle, st->node[i]->row->name, (void *)(uintptr_t)MU_TRIGGER_IDLE);
	return sch__trigger_nodes(st, t, &idle, NULL, arena);
}

static bool time_is_up(const struct sch_job *j, const Mu__TriggerRow *t, int64_t now_usec)
{
	return j && j->state == JOB_RUNNING && t->run_attempt != j->attempt &&
	       now_usec - t->offset_sec * SCH_USEC >= sch__job_end_usec(j);
}

const char *sch_trigger_due(const struct sch_state *st, const Mu__TriggerRow *t, int64_t now_usec,
			    bool with_idle, struct mu_arena *arena)
{
	const char *argument = NULL;

	if (t->spent || (t->run_usec && now_usec < t->run_usec + SCH_TRIGGER_INTERVAL_USEC))
		return NULL;
	if (t->due_usec && t->due_usec <= now_usec)
		argument = t->due_nodes ? t->due_nodes : mu_trigger_name(t->due_types & -t->due_types);
	else if (t->types & MU_TRIGGER_TIME && time_is_up(sch__job(st, t->job), t, now_usec))
		argument = "";
	else if (t->types & MU_TRIGGER_IDLE && with_idle)
		argument = idle_nodes(st, t, now_usec, arena);
	return argument && t->job ? mu_arena_printf(arena, "%u", t->job) : argument;
}

static void mark_run(struct sch_ev *ev, const Mu__TriggerRow *old, const char *argument)
{
	const struct sch_job *j = sch__job(ev->st, old->job);
	Mu__TriggerRow t = *old;

	SCH_SET(&t, run_usec, ev->now);
	SCH_SET(&t, run_pos, ev->at->pos);
	t.run_argument = (char *)argument;
	if (time_is_up(j, old, ev->now))
		SCH_SET(&t, run_attempt, j->attempt);
	SCH_SET(&t, spent, !t.permanent || (t.job && (!j || mu_job_state_ended(j->state))));
	if (t.due_usec <= ev->now) {
		SCH_SET(&t, due_usec, 0);
		SCH_SET(&t, due_types, 0);
		t.due_nodes = NULL;
	}
	sch__trigger_store(ev->st, &t);
}

int sch__evolve_triggers_run(struct sch_ev *ev)
{
	const Mu__TriggersRun *e = ev->event->triggers_run;

	for (size_t i = 0; i < e->n_run; i++) {
		const Mu__TriggerRow *t = sch__numbered_row(ev->st, SCH_ROW_TRIGGER, e->run[i]);
		const char *argument = t ? sch_trigger_due(ev->st, t, ev->now, true, ev->arena) : NULL;

		if (argument)
			mark_run(ev, t, argument);
	}
	for (size_t i = 0; i < e->n_forget; i++) {
		const Mu__TriggerRow *t = sch__numbered_row(ev->st, SCH_ROW_TRIGGER, e->forget[i]);

		if (t && sch_trigger_expired(t, ev->now))
			sch__trigger_remove(ev->st, t);
	}
	return 0;
}
