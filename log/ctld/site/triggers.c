/* log/ctld/site/triggers.c: see triggers.h. */
#include "log/ctld/site/triggers.h"

#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/site/program.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/value/trigger.h"
#include "sched/recurring.h"

enum {
	CHECK_EVERY_MSEC = 500,
	IDLE_EVERY_MSEC = 5000,
	IDLE_PER_CHECK = 4,	 /* searches for idle nodes, each of which visits all nodes */
	DOWN_AFTER_MSEC = 5000,	 /* of a controller's silence */
	COMMIT_WAIT_MSEC = 5000, /* before runs that did not come about are proposed again */
	PROGRAM_LIMIT_SEC = 300, /* strigger(1) */
	RUNNING_MAX = CTL_PROGRAMS_MAX / 4,
	USERS_RUNNING_MAX = RUNNING_MAX / 2, /* ordinary users cannot hold up the administrators' programs */
	FORGET_MAX = 1000
};

static struct {
	unsigned running, users_running;
	uint64_t term;
	int64_t next_check_msec;
	int64_t next_idle_msec;
	uint32_t idle_after; /* ID of the last trigger that the present round of idle searches has visited */
	struct {
		uint64_t id;
		int64_t since_msec;
	} silent[LOG_MEMBERS_MAX];
} triggers;

static bool is_ordinary(const struct ctl *c, uint32_t uid)
{
	return uid != 0 && uid != c->slurm_uid;
}

/* ---- controllers ---- */

static bool is_down_in(const Mu__ControllerStatus *status, const char *name)
{
	for (size_t i = 0; status && i < status->n_down; i++)
		if (strcmp(status->down[i], name) == 0)
			return true;
	return false;
}

/* A controller that was down already stays so until it answers. INDEX is its place among the members. */
static bool is_down(struct ctl *c, size_t index, const struct log_member *m)
{
	bool up = m->id == c->replica_id || log_replica_peer_up(c->replica, m->id);
	int64_t now_msec = ctl_mono_msec();

	if (up || triggers.silent[index].id != m->id) {
		triggers.silent[index].id = m->id;
		triggers.silent[index].since_msec = now_msec;
	}
	return !up && (now_msec - triggers.silent[index].since_msec >= DOWN_AFTER_MSEC ||
		       is_down_in(sch_recurring(c->st)->controllers, m->name));
}

/* Follows the controllers. With PUBLISH, logs their state if it has changed. */
static void watch_controllers(struct ctl *c, bool publish)
{
	const Mu__ControllerStatus *logged = sch_recurring(c->st)->controllers;
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	char *down[LOG_MEMBERS_MAX];
	Mu__ControllerStatus status = MU__CONTROLLER_STATUS__INIT;
	Mu__Event event = MU__EVENT__INIT;
	bool same = logged && logged->leader && strcmp(logged->leader, c->opt.name) == 0;

	status.leader = c->opt.name;
	status.down = down;
	for (size_t i = 0; i < count; i++)
		if (is_down(c, i, &members[i])) {
			down[status.n_down++] = members[i].name;
			same = same && is_down_in(logged, members[i].name);
		}
	if (!publish || (same && status.n_down == logged->n_down))
		return;
	event.kind_case = MU__EVENT__KIND_CONTROLLERS_SEEN;
	event.controllers_seen = &status;
	ctl_propose_own(c, &event);
}

/* ---- requests ---- */

int ctl_triggers_authorize(struct ctl *c, Mu__Event *event, struct mu_err *err)
{
	const Mu__Author *author = event->author;
	Mu__TriggerSet *set = event->trigger_set;

	if (event->kind_case == MU__EVENT__KIND_TRIGGER_CLEAR) {
		event->trigger_clear->has_privileged = event->trigger_clear->privileged = author->operator_;
		return 0;
	}
	set->has_privileged = set->privileged = author->operator_;
	if (!author->operator_ && !mu_conf_SlurmctldParameters_allow_user_triggers(sch_config(c->st)))
		return mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
	if (!ctl_program_can_run_as(author->uid))
		return mu_fail(err, MU_EPERM,
			       "%s: the controllers can run programs only as SlurmUser (%s); set the trigger "
			       "as that user",
			       mu_strerror(MU_EPERM), mu_conf_SlurmUser(sch_config(c->st)));
	/* What happened while no trigger waited for it must not fire the new one. */
	if (set->trigger && set->trigger->types & MU_TRIGGERS_OF_CONTROLLERS)
		watch_controllers(c, true);
	return 0;
}

/* ---- finding what is due ---- */

struct round {
	Mu__TriggersRun event;
	uint32_t run[RUNNING_MAX], forget[FORGET_MAX];
	unsigned users, idle_searches;
	bool idle_round, idle_left;
};

static bool takes_idle_turn(struct round *r, const Mu__TriggerRow *t)
{
	if (!(t->types & MU_TRIGGER_IDLE) || !r->idle_round || t->id <= triggers.idle_after)
		return false;
	r->idle_left = r->idle_searches == IDLE_PER_CHECK;
	if (r->idle_left)
		return false;
	r->idle_searches++;
	triggers.idle_after = t->id;
	return true;
}

static void consider(struct ctl *c, struct round *r, const Mu__TriggerRow *t, int64_t now_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool ordinary = is_ordinary(c, t->uid);

	if (sch_trigger_expired(t, now_usec) && r->event.n_forget < FORGET_MAX)
		r->forget[r->event.n_forget++] = t->id;
	if (ctl_revocations_of(t->uid).removed)
		return;
	if (t->spent || triggers.running + r->event.n_run >= RUNNING_MAX ||
	    (ordinary && triggers.users_running + r->users >= USERS_RUNNING_MAX) ||
	    !sch_trigger_due(c->st, t, now_usec, takes_idle_turn(r, t), &arena))
		return;
	r->run[r->event.n_run++] = t->id;
	r->users += ordinary;
}

void ctl_triggers_housekeeping(struct ctl *c)
{
	int64_t now_msec = ctl_mono_msec();

	if (!c->leader_ready || c->suspect || c->in_flight >= CTL_IN_FLIGHT)
		return;
	if (triggers.term != c->term) {
		memset(triggers.silent, 0, sizeof triggers.silent);
		triggers.term = c->term;
	} else if (now_msec < triggers.next_check_msec) {
		return;
	}
	struct round r = {.event = MU__TRIGGERS_RUN__INIT, .idle_round = now_msec >= triggers.next_idle_msec};
	const Mu__TriggerRow *t = sch_next_trigger(c->st, 0);
	int64_t now_usec = t ? ctl_stamp(c) : 0;
	Mu__Event event = MU__EVENT__INIT;
	uint32_t types = 0;

	for (; t; t = sch_next_trigger(c->st, t->id + UINT64_C(1))) {
		types |= t->types;
		consider(c, &r, t, now_usec);
	}
	if (r.idle_round && !r.idle_left) {
		triggers.next_idle_msec = now_msec + IDLE_EVERY_MSEC;
		triggers.idle_after = 0;
	}
	watch_controllers(c, types & MU_TRIGGERS_OF_CONTROLLERS);
	triggers.next_check_msec = now_msec + (r.event.n_run ? COMMIT_WAIT_MSEC : CHECK_EVERY_MSEC);
	if (!r.event.n_run && !r.event.n_forget)
		return;
	r.event.run = r.run;
	r.event.forget = r.forget;
	event.kind_case = MU__EVENT__KIND_TRIGGERS_RUN;
	event.triggers_run = &r.event;
	ctl_propose_own(c, &event);
}

/* ---- running ---- */

/* ARG is not NULL for an ordinary user's program. */
static void on_program_done(struct ctl *c, const struct ctl_program_result *result, void *arg)
{
	triggers.running--;
	triggers.users_running -= arg != NULL;
}

static void start(struct ctl *c, const Mu__TriggerRow *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char **argv =
	    (const char **)mu_arena_alloc(&arena, (strlen(t->program) / 2 + 3) * sizeof(char *));
	char *rest = mu_arena_strdup(&arena, t->program);
	bool ordinary = is_ordinary(c, t->uid);
	struct mu_err err = {0};
	size_t count = 0;

	for (const char *word; (word = strsep(&rest, " "));)
		if (*word)
			argv[count++] = word;
	argv[count++] = t->run_argument;
	argv[count] = NULL;
	struct ctl_program program = {.name = mu_arena_printf(&arena, "Trigger %u", t->id),
				      .argv = argv,
				      .as_user = true,
				      .uid = t->uid,
				      .gid = t->gid,
				      .limit_sec = PROGRAM_LIMIT_SEC,
				      .done = on_program_done,
				      .arg = ordinary ? &triggers : NULL};

	if (ctl_program_start(c, &program, &err)) {
		diag_error("%s did not run: %s", program.name, err.text);
		return;
	}
	triggers.running++;
	triggers.users_running += ordinary;
}

/* Entries of earlier terms are all applied before a leader is ready, so it never repeats a predecessor's run. */
void ctl_triggers_committed(struct ctl *c, uint64_t pos)
{
	for (size_t i = 0; c->leader_ready && i < c->changes.count; i++) {
		const struct sch_key *key = &c->changes.v[i].key;
		const Mu__TriggerRow *t =
		    key->kind == SCH_ROW_TRIGGER ? sch_next_trigger(c->st, mu_get_be32(key->bytes)) : NULL;

		if (!t || t->id != mu_get_be32(key->bytes) || t->run_pos != pos)
			continue;
		start(c, t);
		triggers.next_check_msec = ctl_mono_msec() + CHECK_EVERY_MSEC;
	}
}
