/* sched/node/power.c: see power.h. */
#include "sched/node/power.h"

#include <assert.h>

#include "proto/config/conf.h"
#include "proto/config/repair_settings.h"
#include "proto/value/handover.h"
#include "proto/value/repair.h"
#include "sched/node/power_programs.h"
#include "sched/node/power_settings.h"
#include "sched/node/reboot.h"
#include "sched/record/intern.h"
#include "sched/record/released_options.h"
#include "sched/state/digest.h"

/* Reservations and plans change a node's state without asking for a review. */
enum { EXCLUDED_STATE_REVIEW_SEC = 10, RATE_WINDOW_SEC = 60 };

struct review {
	struct sch_ev *ev;
	const struct sch_node_effects *effects;
	struct sch_power_settings settings;
	uint32_t suspend_rate, resume_rate; /* nodes a minute; 0: no limit */
	uint32_t powered;		    /* nodes that are not POWERED_DOWN */
	const struct sch_node *needed;	    /* must stay up */
	int64_t next_usec;
};

/* ---- cloud nodes ---- */

static void mark_cloud_node(struct sch_ev *ev, struct sch_node *n)
{
	bool cloud = sch__same(n->row->conf->state, "CLOUD");
	bool starts_off = cloud && n->row->base_state == NODE_UNKNOWN && sch__power_saves(ev->st);

	if (cloud == !!(n->row->flags & NODE_FLAG_CLOUD) && !starts_off)
		return;
	n->row->flags = cloud ? n->row->flags | NODE_FLAG_CLOUD : n->row->flags & ~(uint32_t)NODE_FLAG_CLOUD;
	if (starts_off) {
		n->row->base_state = NODE_IDLE;
		sch__power_enter(ev, n, NODE_FLAG_POWERED_DOWN);
	}
	sch__node_changed(ev->st, n);
}

void sch__power_configure(struct sch_ev *ev)
{
	if (!sch__since(ev->st, SCH_LEVEL_POWER))
		return;
	for (uint32_t i = 0; i < ev->st->node_count; i++)
		mark_cloud_node(ev, ev->st->node[i]);
	sch__power_inherit_suspends(ev);
	if (sch__power_saves(ev->st))
		sch__power_review_soon(ev->st);
}

/* The next instance will be another one. */
static void forget_instance(struct sch_node *n)
{
	sch__replace(&n->row->addr, NULL);
	sch__replace(&n->row->set_addr, NULL);
	sch__replace(&n->row->set_hostname, NULL);
	sch__replace(&n->row->instance_id, NULL);
	sch__replace(&n->row->instance_type, NULL);
}

/* ---- time ---- */

/* Whether MOMENT has come. If not, the next review is no later. */
static bool has_come(struct review *r, int64_t moment)
{
	if (moment > r->ev->now && moment < r->next_usec)
		r->next_usec = moment;
	return moment <= r->ev->now;
}

static bool has_passed(struct review *r, const struct sch_node *n, int64_t since_usec,
		       enum sch_power_time which)
{
	int64_t sec = sch__power_time_sec(&r->settings, n, which);

	return sec != SCH_POWER_NEVER && has_come(r, since_usec + sec * SCH_USEC);
}

/* No node can register while there is no leader. */
static bool boot_timed_out(struct review *r, const struct sch_node *n)
{
	int64_t elected = r->ev->st->cluster->leader_since_usec;
	int64_t since_usec = n->row->power_usec > elected ? n->row->power_usec : elected;

	/* Few servers boot within the default ResumeTimeout. */
	if (mu_repair_of(n->row)->phase == MU_PHASE(REBOOTING) &&
	    !has_come(r, since_usec + mu_repair_settings(sch__conf(r->ev->st)).timeout_sec * SCH_USEC))
		return false;
	return has_passed(r, n, since_usec, SCH_RESUME_TIMEOUT);
}

/* Counts one node against RATE, in a window of a minute that opens with its first node. */
static bool rate_allows(struct review *r, uint32_t rate, Mu__RateWindow **window)
{
	static const Mu__RateWindow empty = MU__RATE_WINDOW__INIT;

	if (!rate)
		return true;
	if (!*window)
		*window = sch__copy_message(&empty.base);
	Mu__RateWindow *w = *window;
	int64_t end_usec = w->start_usec + RATE_WINDOW_SEC * SCH_USEC;

	if (w->count >= rate && !has_come(r, end_usec))
		return false;
	if (end_usec <= r->ev->now) {
		SCH_SET(w, start_usec, r->ev->now);
		w->count = 0;
	}
	SCH_SET(w, count, w->count + 1);
	assert(w->count <= rate);
	return true;
}

/* ---- transitions ---- */

/* Whether a node keeps its state when it is forced off, and its address when it fails to boot. */
static bool keeps_state_when_off(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_FAILED_BOOT_ADDRESS) &&
	       !sch__released_option_acts(st, SCH_COMPAT_POWER_DOWN);
}

static void start_suspend(struct review *r, struct sch_node *n)
{
	struct sch_ev *ev = r->ev;
	bool reset = (n->row->power_marks & MU_POWER_FORCED && !keeps_state_when_off(ev->st)) ||
		     mu_conf_SlurmctldParameters_idle_on_node_suspend(sch__conf(ev->st));
	/* The reason of a request stays until the node is up again. */
	bool keeps_reason =
	    sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS) && !(reset && n->row->base_state == NODE_DOWN) &&
	    (n->row->flags & (NODE_FLAG_POWER_DOWN | NODE_FLAG_REBOOT)) == NODE_FLAG_POWER_DOWN;

	assert(!sch__node_is_busy(n) && !(n->row->flags & NODE_FLAG_POWERING_DOWN));
	if (!rate_allows(r, r->suspend_rate, &ev->st->cluster->suspend_window))
		return;
	r->powered += !!(n->row->flags & NODE_FLAG_POWERED_DOWN);
	n->row->flags &= ~(uint32_t)(NODE_FLAG_POWER_DOWN | NODE_FLAG_INVALID_REG);
	if (n->row->power_marks & MU_POWER_FORCED)
		n->row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (reset)
		n->row->flags &= ~(uint32_t)(NODE_FLAG_DRAIN | NODE_FLAG_FAIL);
	if (reset || n->row->base_state == NODE_UNKNOWN)
		n->row->base_state = NODE_IDLE;
	sch__power_enter(ev, n, NODE_FLAG_POWERING_DOWN);
	if (keeps_reason)
		sch__power_undrain(n);
	else
		sch__reboot_cancel(ev, n); /* It boots anyway when it is needed again. */
	sch__power_mark(n, 0, UINT32_MAX);
	sch__power_run(ev, n, MU_POWER_RUN_SUSPEND);
	sch__node_changed(ev->st, n);
	r->effects->move_errands(ev, n->row->name);
}

static void set_powered_down(struct sch_ev *ev, struct sch_node *n)
{
	sch__power_enter(ev, n, NODE_FLAG_POWERED_DOWN);
	n->row->load_centi = 0;
	n->row->free_mem_mib = 0;
	n->row->watts = n->row->average_watts = 0;
}

void sch__power_finish_suspend(struct sch_ev *ev, struct sch_node *n)
{
	set_powered_down(ev, n);
	if (n->row->flags & NODE_FLAG_CLOUD)
		forget_instance(n);
}

static void start_resume(struct review *r, struct sch_node *n)
{
	struct sch_state *st = r->ev->st;

	assert(n->row->flags & NODE_FLAG_POWERED_DOWN && !(n->row->power_marks & MU_POWER_RUN_ANY));
	if ((st->config.max_powered_nodes && r->powered >= st->config.max_powered_nodes) ||
	    !rate_allows(r, r->resume_rate, &st->cluster->resume_window))
		return;
	r->powered++;
	n->row->flags &= ~(uint32_t)NODE_FLAG_POWER_UP;
	sch__power_enter(r->ev, n, NODE_FLAG_POWERING_UP);
	sch__power_run(r->ev, n, MU_POWER_RUN_RESUME);
	sch__node_changed(st, n);
}

static void fail_resume(struct review *r, struct sch_node *n)
{
	assert(n->row->flags & NODE_FLAG_POWERING_UP && !(n->row->power_marks & MU_POWER_REBOOTING));
	if (n->row->base_state != NODE_DOWN)
		sch__node_set_reason(r->ev, n, "ResumeTimeout reached");
	n->row->base_state = NODE_DOWN;
	/* The instance may still exist, and the site's programs find it by what they have stored on the node. */
	if (keeps_state_when_off(r->ev->st))
		set_powered_down(r->ev, n);
	else
		sch__power_finish_suspend(r->ev, n);
	sch__power_mark(n, 0, MU_POWER_RUN_RESUME);
	sch__power_run(r->ev, n, MU_POWER_RUN_RESUME_FAIL);
	sch__node_changed(r->ev->st, n);
	r->effects->fail_jobs(r->ev, n);
}

/* Power saving was turned off. A node that is off must now be started by other means. */
static void abandon(struct review *r, struct sch_node *n)
{
	const uint32_t off = NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN;
	bool was_off = n->row->flags & off;

	if (!(n->row->flags & (off | NODE_FLAG_POWER_UP | NODE_FLAG_POWER_DOWN)))
		return;
	n->row->flags &= ~(uint32_t)(off | NODE_FLAG_POWER_UP | NODE_FLAG_POWER_DOWN);
	sch__power_undrain(n);
	sch__power_mark(n, 0, MU_POWER_FORCED | MU_POWER_SUSPEND_FAILED | MU_POWER_DOWN_ON_IDLE);
	if (was_off && n->row->base_state == NODE_IDLE)
		n->row->base_state = NODE_UNKNOWN;
	sch__node_settle_reason(r->ev, n);
	sch__node_changed(r->ev->st, n);
	if (was_off)
		r->effects->fail_jobs(r->ev, n);
}

/* ---- the review ---- */

static void end_phase(struct review *r, struct sch_node *n)
{
	uint32_t marks = n->row->power_marks;

	if (marks & MU_POWER_REBOOTING) {
		if (boot_timed_out(r, n))
			sch__reboot_time_out(r->ev, n, r->effects);
	} else if (n->row->flags & NODE_FLAG_POWERING_UP) {
		if (boot_timed_out(r, n))
			fail_resume(r, n);
	} else if (n->row->flags & NODE_FLAG_POWERING_DOWN && !(marks & MU_POWER_RUN_SUSPEND) &&
		   has_passed(r, n, n->row->power_usec, SCH_SUSPEND_TIMEOUT)) {
		sch__power_finish_suspend(r->ev, n);
		sch__power_mark(n, 0, MU_POWER_SUSPEND_FAILED);
		sch__node_changed(r->ev->st, n);
		if (!(marks & MU_POWER_SUSPEND_FAILED))
			r->effects->release_jobs(r->ev, n);
	}
}

static bool is_spared_for_repair(const Mu__NodeRow *row)
{
	return mu_repair_hold(row) && row->repair->phase != MU_PHASE(GIVEN_UP);
}

static bool is_idle_too_long(struct review *r, struct sch_node *n)
{
	const struct sch_power_settings *s = &r->settings;

	if (!n->row->power_usec) { /* Its idle time counts from when power saving first sees it. */
		SCH_SET(n->row, power_usec, r->ev->now);
		sch__touch(r->ev->st, &n->rec);
	}
	int64_t since =
	    n->row->last_busy_usec > n->row->power_usec ? n->row->last_busy_usec : n->row->power_usec;
	if (n->hold_count && n->row->reason_usec > since) /* It was busy until it went down. */
		since = n->row->reason_usec;
	if (is_spared_for_repair(n->row))
		return false;
	if (n == r->needed || mu_node_is_of_slurm(n->row) || !has_passed(r, n, since, SCH_SUSPEND_TIME))
		return false;
	if (n->row->flags & s->excluded_flags & ~(uint32_t)(NODE_FLAG_CLOUD | NODE_FLAG_DRAIN) ||
	    (s->excluded_flags & NODE_FLAG_PLANNED && s->st->plans.count))
		(void)has_come(r, r->ev->now + EXCLUDED_STATE_REVIEW_SEC * SCH_USEC);
	return !mu_bits_test(&s->excluded, n->rank) && !(n->row->flags & s->excluded_flags) &&
	       !(s->excludes_down && n->row->base_state == NODE_DOWN);
}

static void start_phase(struct review *r, struct sch_node *n)
{
	struct sch_state *st = r->ev->st;
	uint32_t flags = n->row->flags, marks = n->row->power_marks;

	if (marks & (MU_POWER_RUN_ANY | MU_POWER_REBOOTING) || flags & NODE_FLAG_POWERING_DOWN)
		return;
	bool idle =
	    !sch__node_is_busy(n) && (marks & MU_POWER_FORCED || !sch__node_has_errands(st, n->row->name));

	if (flags & NODE_FLAG_POWER_DOWN && idle) {
		start_suspend(r, n);
	} else if (flags & NODE_FLAG_POWERED_DOWN) {
		if (flags & NODE_FLAG_POWER_UP || sch__node_booting_jobs(n))
			start_resume(r, n);
	} else if (flags & NODE_FLAG_POWERING_UP) {
		return;
	} else if (sch__reboot_issue(r->ev, n)) {
		sch__node_changed(st, n);
	} else if (idle && sch__power_saves(st) && is_idle_too_long(r, n)) {
		start_suspend(r, n);
	}
}

/* Mail, EpilogSlurmctld and FenceProgram run on some node. If all are off, the first in service is woken. */
static void keep_one_node_up(struct review *r)
{
	struct sch_state *st = r->ev->st;
	struct sch_node *first = NULL;

	r->needed = sch__first_awake(st);
	for (uint32_t rank = mu_bits_next(&st->usable, 0); !r->needed && rank != UINT32_MAX;
	     rank = mu_bits_next(&st->usable, rank + 1)) {
		if (!mu_bits_test(&st->asleep, rank))
			return; /* That one is on its way. */
		first = first ? first : st->by_rank[rank];
	}
	if (!first)
		return;
	first->row->flags |= NODE_FLAG_POWER_UP;
	sch__node_changed(st, first);
}

bool sch__power_review_is_due(const struct sch_ev *ev)
{
	return ev->st->cluster->power_due_usec && ev->st->cluster->power_due_usec <= ev->now;
}

static void review_nodes(struct review *r, bool fencing)
{
	struct sch_state *st = r->ev->st;

	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];

		mark_cloud_node(r->ev, n);
		if (!sch__power_saves(st))
			abandon(r, n);
		end_phase(r, n);
		r->powered += n->row->base_state != NODE_FUTURE && !(n->row->flags & NODE_FLAG_POWERED_DOWN);
	}
	if (sch__power_saves(st) && (fencing || sch__node_has_errands(st, NULL)))
		keep_one_node_up(r);
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		int64_t before = n->row->power_usec;

		if (n->row->base_state != NODE_FUTURE)
			start_phase(r, n);
		if (n->row->power_usec != before && n->row->flags & MU_NODE_OFF)
			(void)has_come(r, r->ev->now + SCH_USEC); /* The next review finds its timeout. */
	}
}

void sch__power_review(struct sch_ev *ev, bool fencing, const struct sch_node_effects *effects)
{
	struct sch_state *st = ev->st;
	struct review r = {.ev = ev,
			   .effects = effects,
			   .suspend_rate = (uint32_t)mu_conf_SuspendRate(sch__conf(st)),
			   .resume_rate = (uint32_t)mu_conf_ResumeRate(sch__conf(st)),
			   .next_usec = INT64_MAX};

	if (!st->imagined) {
		sch__power_settings_init(&r.settings, st, ev->arena);
		review_nodes(&r, fencing);
		sch__power_settings_done(&r.settings);
	}
	assert(r.next_usec > ev->now || r.next_usec == INT64_MAX); /* or the leader would tick without end */
	SCH_SET(st->cluster, power_review_usec, ev->now);
	SCH_SET(st->cluster, power_due_usec, r.next_usec == INT64_MAX ? 0 : r.next_usec);
}

/* ---- jobs ---- */

static void request_power_down_on_idle(const struct sch_state *st, struct sch_node *n)
{
	if (!(n->row->flags & NODE_FLAG_POWER_DOWN) && sch__since(st, SCH_LEVEL_NODE_REPAIRS))
		sch__power_mark(n, MU_POWER_DOWN_ON_IDLE, 0);
	n->row->flags |= NODE_FLAG_POWER_DOWN;
}

void sch__power_follow_repair(struct sch_node *n)
{
	if (!(n->row->power_marks & MU_POWER_DOWN_ON_IDLE))
		return;
	if (is_spared_for_repair(n->row))
		n->row->flags &= ~(uint32_t)NODE_FLAG_POWER_DOWN;
	else
		n->row->flags |= NODE_FLAG_POWER_DOWN;
}

void sch__power_job_started(struct sch_ev *ev, struct sch_job *j, const struct sch_part *p)
{
	struct sch_state *st = ev->st;

	if (!sch__since(st, SCH_LEVEL_POWER) || st->imagined || j->is_node_test)
		return;
	bool down_after = sch__power_saves(st) && sch__power_down_on_idle(p);
	bool reboot = *mu_conf_RebootProgram(sch__conf(st)) && sch__spec_open(j->spec, ev->arena)->reboot;

	for (uint32_t i = 0; (down_after || reboot) && i < j->run->alloc_count; i++) {
		struct sch_node *n = j->run->alloc[i].node;

		if (down_after)
			request_power_down_on_idle(st, n);
		if (reboot && !(n->row->flags & MU_NODE_OFF))
			sch__power_mark(n, MU_POWER_JOB_REBOOT, 0);
		sch__node_changed(st, n);
	}
}

bool sch__power_job_can_begin(const struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t i = 0; !st->imagined && i < j->run->alloc_count; i++) {
		const struct sch_node *n = j->run->alloc[i].node;

		if (n && (n->row->flags & MU_NODE_OFF || n->row->power_marks & MU_POWER_JOB_REBOOT))
			return false;
		if (n && n->test.job && n->test.job != j) /* It is yielding. */
			return false;
	}
	return true;
}

/* ---- registration ---- */

bool sch__power_expects_boot(const struct sch_node *n)
{
	return n->row->flags & (MU_NODE_OFF | NODE_FLAG_REBOOT);
}

void sch__power_registered(struct sch_ev *ev, struct sch_node *n, bool restarted, bool rebooted)
{
	uint32_t flags = n->row->flags;

	if (n->row->power_marks & MU_POWER_REBOOTING ||
	    (flags & NODE_FLAG_REBOOT && !(flags & MU_NODE_OFF))) {
		if (rebooted)
			sch__reboot_complete(ev, n);
	} else if (flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_UP) && restarted) {
		n->row->flags &= ~(uint32_t)NODE_FLAG_POWER_UP;
		sch__power_enter(ev, n, 0);
		sch__power_mark(n, 0, MU_POWER_RUN_RESUME | MU_POWER_SUSPEND_FAILED);
		if (n->row->reason && sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS))
			sch__node_settle_reason(ev, n);
	}
	if (flags != n->row->flags)
		sch__node_changed(ev->st, n);
}

/* ---- simulations ---- */

void sch__power_mirror(struct sch_state *imagined, const struct sch_state *real)
{
	for (uint32_t r = mu_bits_next(&real->off, 0); r != UINT32_MAX; r = mu_bits_next(&real->off, r + 1)) {
		struct sch_node *n = sch__node(imagined, real->by_rank[r]->row->name);

		if (!n || n->row->flags & MU_NODE_OFF & ~(uint32_t)NODE_FLAG_POWERING_DOWN)
			continue;
		n->row->flags &= ~(uint32_t)(MU_NODE_OFF | MU_NODE_POWER_REQUESTS | NODE_FLAG_NO_RESPOND);
		n->row->flags |= NODE_FLAG_POWERED_DOWN;
		sch__power_undrain(n);
		sch__node_changed(imagined, n);
	}
}
