/* tests/proto/freeze_rule.c: both sides of proto/value/freeze_rule.h in a simulated cluster, in steps of one time unit.
 * Every node has a run, and the controllers start its successor at the first moment that the rule allows. */
#include "proto/value/freeze_rule.h"

#include <criterion/criterion.h>

#include "proto/base/seed.h"
#include "tests/size.h"

enum { TIMEOUT = 60, NODES_MAX = 80, START = 1000, FAULT_TIME = 12 * TIMEOUT, SEEDS = 300 };

struct node {
	/* What happens to it. */
	unsigned side; /* hosts reach each other if they are on the same side */
	bool has_agent;
	/* Its agent and watchdog. */
	int64_t lease, contact, poll_sent, next_round;
	bool is_frozen, must_register;
	uint32_t witness[MU_WITNESSES_MAX], witnesses, members;
	/* Its row. */
	struct mu_freeze_node row;
	int64_t joined, run_start;
	bool is_heard, has_successor;
};

struct world {
	struct mu_seed seed;
	unsigned number;
	int64_t now, heartbeat;
	struct node node[NODES_MAX];
	uint32_t nodes;
	/* The controllers. Without a leader, they are either stopped or paused. */
	unsigned side;
	bool has_leader, are_stopped;
	int64_t leader_since, last_summary, listened;
	unsigned freezes, thaws, successors, renewals;
};

static uint32_t draw(struct world *w, uint32_t below)
{
	return mu_seed_below(&w->seed, below);
}

/* ---- the controllers ---- */

static int64_t clock_of(const struct world *w)
{
	int64_t passed = w->now - w->last_summary, most = w->heartbeat * 3 / 2;

	return w->listened + (passed < most ? passed : most);
}

static bool is_member(const struct world *w, const struct node *n)
{
	return mu_freeze_is_member(TIMEOUT, &n->row, w->listened);
}

static void end_silence(struct world *w, struct node *n)
{
	if (!is_member(w, n))
		n->joined = w->now;
	n->row.silent_since_usec = 0;
}

static struct mu_freeze_census take_census(const struct world *w)
{
	struct mu_freeze_census census = mu_freeze_census_new(w->last_summary, w->heartbeat);

	for (uint32_t i = 0; i < w->nodes; i++)
		if (is_member(w, &w->node[i]))
			mu_freeze_census_add(&census, w->node[i].joined);
	return census;
}

static void log_summary(struct world *w)
{
	struct mu_freeze_census census = take_census(w);
	int64_t last = w->listened;

	w->listened = clock_of(w);
	bool has_paused = w->listened - last < w->now - w->last_summary;

	w->last_summary = w->now;
	for (struct node *n = w->node; n < w->node + w->nodes; n++) {
		if (n->is_heard) {
			n->row.members = mu_freeze_members_if_heard(&n->row, w->listened, w->heartbeat);
			end_silence(w, n);
		} else if (!n->row.silent_since_usec) {
			n->row.silent_since_usec = last > n->row.returned_usec ? last : n->row.returned_usec;
			n->row.members = mu_freeze_members_if_missed(
			    &n->row, mu_freeze_census_known(&census, n->joined, n->run_start));
		}
		if (has_paused && mu_freeze_census_is_late(&census, n->joined))
			n->joined = w->now;
		n->is_heard = false;
	}
}

static void start_successors(struct world *w)
{
	struct mu_freeze_moment at = {clock_of(w), TIMEOUT, w->heartbeat, w->now - w->leader_since};

	for (struct node *n = w->node; n < w->node + w->nodes; n++) {
		uint32_t vouchers = 0;

		if (n->has_successor || !mu_freeze_is_due(&at, &n->row))
			continue;
		for (uint32_t i = 0; i < w->nodes; i++)
			vouchers += mu_freeze_may_have_vouched(&at, &n->row, &w->node[i].row);
		n->has_successor = mu_freeze_is_certain(&n->row, vouchers);
		w->successors += n->has_successor;
	}
}

static void tell_witnesses(const struct world *w, struct node *n)
{
	uint32_t member = 0;

	n->members = take_census(w).members;
	n->witnesses = 0;
	for (uint32_t i = 0; i < w->nodes && n->witnesses < MU_WITNESSES_MAX; i++)
		if (is_member(w, &w->node[i]) && member++ == mu_freeze_witness(n->members, n->witnesses))
			n->witness[n->witnesses++] = i;
}

/* ---- the nodes ---- */

static void take_answer(struct world *w, struct node *n)
{
	tell_witnesses(w, n);
	n->must_register |= mu_freeze_has_lost_contact(TIMEOUT, w->now - n->contact);
	n->contact = n->poll_sent;
	if (n->is_frozen && n->must_register)
		return;
	if (n->has_successor) /* The agent kills the run, and gets another. */
		n->run_start = w->now;
	else
		w->thaws += n->is_frozen;
	n->has_successor = n->is_frozen = false;
	if (n->poll_sent > n->lease)
		n->lease = n->poll_sent;
}

static void run_agent(struct world *w, struct node *n)
{
	if (!n->has_agent || !w->has_leader || n->side != w->side) {
		n->poll_sent = 0;
		return;
	}
	bool has_news = n->is_frozen || n->has_successor;

	if (n->poll_sent && !has_news && w->now - n->poll_sent < mu_freeze_round_usec(TIMEOUT))
		return;
	if (n->poll_sent)
		take_answer(w, n);
	if (n->must_register || !is_member(w, n)) {
		end_silence(w, n);
		n->row.returned_usec = clock_of(w);
		n->must_register = false;
	}
	n->poll_sent = w->now;
	n->is_heard = true;
}

static bool vouches(struct world *w, const struct node *asker, struct node *witness)
{
	if (witness == asker)
		return true;
	if (witness->side != asker->side)
		return false;
	if (witness->has_agent && !mu_freeze_has_lost_contact(TIMEOUT, w->now - witness->contact))
		return false;
	witness->must_register = true;
	return true;
}

static void run_watchdog(struct world *w, struct node *n)
{
	enum mu_lease lease = mu_freeze_lease(TIMEOUT, w->now - n->lease);

	if (n->is_frozen)
		return;
	if (lease == MU_LEASE_EXPIRED) {
		n->is_frozen = n->must_register = true;
		w->freezes++;
	}
	if (lease != MU_LEASE_NEEDS_EVIDENCE || w->now < n->next_round)
		return;
	struct mu_freeze_evidence evidence = {.controllers = 3,
					      .refusing = w->are_stopped && n->side == w->side ? 3 : 0,
					      .witnesses = n->witnesses,
					      .is_sample = n->members > MU_WITNESSES_MAX};

	for (uint32_t i = 0; i < n->witnesses; i++)
		evidence.without_contact += vouches(w, n, &w->node[n->witness[i]]);
	n->next_round = w->now + 1 + draw(w, (uint32_t)mu_freeze_round_usec(TIMEOUT));
	if (mu_freeze_is_outage(&evidence)) {
		n->lease = w->now;
		w->renewals++;
	}
}

/* ---- the world ---- */

static void step(struct world *w)
{
	w->now++;
	for (uint32_t i = 0; i < w->nodes; i++) {
		run_agent(w, &w->node[i]);
		run_watchdog(w, &w->node[i]);
	}
	if (w->has_leader && w->now - w->last_summary >= w->heartbeat)
		log_summary(w);
	if (w->has_leader)
		start_successors(w);
	for (uint32_t i = 0; i < w->nodes; i++)
		if (w->node[i].has_successor && !w->node[i].is_frozen)
			cr_assert_fail("seed %u, time %lld: two runs of the job of node %u write together",
				       w->number, (long long)w->now, i);
}

static void run_for(struct world *w, int64_t time)
{
	while (time-- > 0)
		step(w);
}

static struct world *new_world(unsigned number)
{
	static const uint32_t sizes[] = {1, 2, 2, 3, 3, 3, 4, 4, 5, 5, 6, 7, 9, 16, 33, NODES_MAX};
	static struct world w;

	w = (struct world){
	    .number = number, .now = START, .has_leader = true, .last_summary = START, .listened = START};
	mu_seed_init(&w.seed, number);
	w.nodes = sizes[draw(&w, sizeof sizes / sizeof sizes[0])];
	w.heartbeat = draw(&w, 2) ? TIMEOUT / 6 : TIMEOUT / 12;
	for (uint32_t i = 0; i < w.nodes; i++) {
		w.node[i] =
		    (struct node){.has_agent = true, .lease = START, .contact = START, .run_start = START};
		w.node[i].row.returned_usec = w.node[i].joined = START;
	}
	for (uint32_t i = 0; i < w.nodes; i++)
		tell_witnesses(&w, &w.node[i]);
	run_for(&w, draw(&w, 2 * TIMEOUT));
	return &w;
}

static void heal_controllers(struct world *w)
{
	if (w->are_stopped || (!w->has_leader && draw(w, 2)))
		w->leader_since = w->now;
	w->has_leader = true;
	w->are_stopped = false;
	w->side = 0;
}

static void disturb_controllers(struct world *w)
{
	heal_controllers(w);
	switch (draw(w, 3)) {
	case 0:
		w->are_stopped = true;
		w->has_leader = false;
		break;
	case 1:
		w->has_leader = false;
		break;
	default:
		w->side = 1;
	}
}

static void set_agent(struct node *n, bool is_up)
{
	n->must_register = n->must_register || !n->has_agent;
	n->has_agent = is_up;
}

static void heal(struct world *w)
{
	heal_controllers(w);
	for (uint32_t i = 0; i < w->nodes; i++) {
		w->node[i].side = 0;
		set_agent(&w->node[i], true);
	}
}

/* It hits one node, or a range of them such as a rack. */
static void disturb_nodes(struct world *w)
{
	uint32_t first = draw(w, w->nodes), count = draw(w, 2) ? 1 : 1 + draw(w, w->nodes - first);
	uint32_t kind = draw(w, 5), side = draw(w, 3);

	for (uint32_t i = first; i < first + count; i++) {
		if (kind < 2)
			set_agent(&w->node[i], kind);
		else
			w->node[i].side = kind == 2 ? 3 + i : side;
	}
}

static unsigned seed_count(void)
{
	return size_row("MUSTER_SIZE_FREEZE_SEEDS", SEEDS);
}

Test(freeze_rule, no_two_runs_write_together)
{
	unsigned successors = 0, thaws = 0, renewals = 0;

	for (unsigned number = first_seed(); number < first_seed() + seed_count(); number++) {
		struct world *w = new_world(number);

		for (int64_t end = w->now + FAULT_TIME; w->now < end;
		     run_for(w, draw(w, draw(w, 2) ? TIMEOUT : 8))) {
			uint32_t kind = draw(w, 12);

			if (kind == 0)
				heal(w);
			else if (kind == 1)
				disturb_controllers(w);
			else if (kind < 4)
				heal_controllers(w);
			else
				disturb_nodes(w);
		}
		heal(w);
		run_for(w, TIMEOUT);
		for (uint32_t i = 0; i < w->nodes; i++)
			cr_assert(!w->node[i].is_frozen, "seed %u: node %u stays frozen", number, i);
		successors += w->successors;
		thaws += w->thaws;
		renewals += w->renewals;
	}
	cr_assert(successors && thaws && renewals, "the faults had no effect");
}

Test(freeze_rule, an_outage_stops_nothing)
{
	for (unsigned number = first_seed(); number < first_seed() + seed_count(); number++) {
		struct world *w = new_world(number);

		for (int round = 0; round < 4; round++) {
			bool stops_agents = draw(w, 4) == 0;

			disturb_controllers(w);
			for (uint32_t i = 0; i < w->nodes; i++)
				set_agent(&w->node[i], !stops_agents);
			run_for(w, 1 + draw(w, 4 * TIMEOUT));
			heal(w);
			run_for(w, TIMEOUT / 3 + draw(w, TIMEOUT));
		}
		cr_assert(!w->freezes && !w->successors, "seed %u: %u freezes and %u repeated runs", number,
			  w->freezes, w->successors);
	}
}

Test(freeze_rule, the_jobs_of_a_lost_minority_run_again)
{
	for (unsigned number = first_seed(); number < first_seed() + seed_count(); number++) {
		struct world *w = new_world(number);
		uint32_t lost = draw(w, w->nodes / 2 + 1), kind = draw(w, 2);

		run_for(w, TIMEOUT);
		for (uint32_t i = 0; i < lost; i++) {
			w->node[i].side = kind;
			set_agent(&w->node[i], kind);
		}
		run_for(w, TIMEOUT + 2 * w->heartbeat);
		cr_assert_eq(w->successors, lost, "seed %u: %u of %u jobs run again", number, w->successors,
			     lost);
	}
}
