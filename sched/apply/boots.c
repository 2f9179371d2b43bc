/* sched/apply/boots.c: see boots.h and sched/boot_status.h. */
#include "sched/apply/boots.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/schema/bytes.h"
#include "proto/value/power.h"
#include "sched/boot_status.h"
#include "sched/fault/drain.h"
#include "sched/policy/enroll.h"
#include "sched/state/digest.h"

enum { OTHER_BOOTS_MAX = 4, BOOT_ID_BYTES_MAX = 64, SHOWN_BOOT_BYTES = 4 };

/* Within the registered boot, agents differ by their start time. */
static Mu__NodeBoot *find_other(const Mu__NodeRow *row, ProtobufCBinaryData boot_id, int64_t start_usec)
{
	bool registered_boot = mu_same_bytes(row->boot_id, boot_id);

	if (!row->boot_id.len || (registered_boot && (!start_usec || start_usec == row->agent_start_usec)))
		return NULL;
	for (size_t i = row->n_other_boot; i-- > 0;) {
		Mu__NodeBoot *other = row->other_boot[i];

		if (mu_same_bytes(other->boot_id, boot_id) &&
		    (!registered_boot || other->agent_start_usec == start_usec))
			return other;
	}
	return NULL;
}

static void forget_other(Mu__NodeRow *row, const Mu__NodeBoot *other)
{
	size_t kept = 0;

	for (size_t i = 0; i < row->n_other_boot; i++) {
		if (row->other_boot[i] == other)
			mu__node_boot__free_unpacked(row->other_boot[i], NULL);
		else
			row->other_boot[kept++] = row->other_boot[i];
	}
	row->n_other_boot = kept;
}

static Mu__NodeBoot *remember_other(Mu__NodeRow *row, ProtobufCBinaryData boot_id, int64_t start_usec,
				    char *host)
{
	Mu__NodeBoot other = MU__NODE_BOOT__INIT;

	other.has_boot_id = true;
	other.boot_id = boot_id;
	SCH_SET(&other, agent_start_usec, start_usec);
	other.host = host;
	while (row->n_other_boot >= OTHER_BOOTS_MAX)
		forget_other(row, row->other_boot[0]);
	Mu__NodeBoot **list = (Mu__NodeBoot **)realloc((void *)row->other_boot,
						       (row->n_other_boot + 1) * sizeof(Mu__NodeBoot *));

	if (!list)
		abort();
	row->other_boot = list;
	list[row->n_other_boot] = sch__copy_message(&other.base);
	return list[row->n_other_boot++];
}

/* Jobs keep their agent until its silence has lasted for SlurmdTimeout. */
static bool may_take_over(const struct sch_state *st, const struct sch_node *n, const Mu__NodeBoot *other,
			  int64_t now_usec)
{
	bool has_jobs = n->hold_count && n->row->base_state != NODE_DOWN && !(n->row->flags & MU_NODE_OFF);

	return other->conflicts && !has_jobs && !sch__node_in_service(st, n->row, now_usec);
}

static bool is_refused(const struct sch_state *st, const struct sch_node *n, const Mu__NodeBoot *other,
		       int64_t now_usec)
{
	return other->conflicts && n->row->flags & NODE_FLAG_DRAIN && !may_take_over(st, n, other, now_usec);
}

enum sch_boot_status sch_boot_status(const struct sch_state *st, const char *node,
				     ProtobufCBinaryData boot_id, int64_t start_usec, int64_t now_usec)
{
	const struct sch_node *n = sch__node(st, node);

	assert(n);
	const Mu__NodeBoot *other = find_other(n->row, boot_id, start_usec);

	if (other)
		return is_refused(st, n, other, now_usec) ? SCH_BOOT_REFUSED : SCH_BOOT_REPLACED;
	return mu_same_bytes(n->row->boot_id, boot_id) ? SCH_BOOT_CURRENT : SCH_BOOT_NEW;
}

bool sch_node_is_heard(const struct sch_state *st, const char *node, int64_t now_usec)
{
	const struct sch_node *n = sch__node(st, node);

	assert(n);
	return sch__node_in_service(st, n->row, now_usec);
}

/* Hosts behind one address still differ by their boot. */
static char *describe_host(const char *host, ProtobufCBinaryData boot_id, struct mu_arena *arena)
{
	uint32_t start = 0;

	for (size_t i = 0; i < SHOWN_BOOT_BYTES && i < boot_id.len; i++)
		start = start << 8 | boot_id.data[i];
	return mu_arena_printf(arena, "%.63s (boot %08x)", host ? host : "an unknown address", start);
}

char *sch_boot_conflict_text(const Mu__NodeRow *row, const Mu__NodeBoot *other, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "Two hosts use this node's name: %s is registered, %s is refused",
			       describe_host(row->boot_host, row->boot_id, arena),
			       describe_host(other->host, other->boot_id, arena));
}

static void record_conflict(struct sch_ev *ev, struct sch_node *n, Mu__NodeBoot *other)
{
	SCH_SET(other, conflicts, true);
	sch__touch(ev->st, &n->rec);
	sch__node_drain(ev, n, sch_boot_conflict_text(n->row, other, ev->arena));
}

static bool tracks_boots(const struct sch_ev *ev)
{
	return sch__since(ev->st, SCH_LEVEL_CLONES) && ev->author->host && *ev->author->host;
}

bool sch__boots_reject(struct sch_ev *ev, struct sch_node *n, int *ret_code)
{
	const Mu__NodeRow *said = ev->event->node_registered->inventory;
	Mu__NodeBoot *other = find_other(n->row, said->boot_id, said->agent_start_usec);

	if (!tracks_boots(ev) || !other || may_take_over(ev->st, n, other, ev->now))
		return false;
	if (is_refused(ev->st, n, other, ev->now)) {
		*ret_code =
		    mu_fail(&ev->err, MU_EEXIST, "%s", sch_boot_conflict_text(n->row, other, ev->arena));
		return true;
	}
	sch__replace(&other->host, ev->author->host);
	record_conflict(ev, n, other);
	*ret_code = 0;
	return true;
}

void sch__boots_replace(struct sch_ev *ev, struct sch_node *n)
{
	const Mu__NodeRow *said = ev->event->node_registered->inventory;
	Mu__NodeRow *row = n->row;

	if (!tracks_boots(ev))
		return;
	bool same_agent =
	    mu_same_bytes(row->boot_id, said->boot_id) && row->agent_start_usec == said->agent_start_usec;

	forget_other(row, find_other(row, said->boot_id, said->agent_start_usec));
	if (row->boot_id.len && !same_agent)
		remember_other(row, row->boot_id, row->agent_start_usec, row->boot_host);
	sch__replace(&row->boot_host, ev->author->host);
}

void sch__boots_note_rival(struct sch_ev *ev, struct sch_node *n)
{
	const Mu__NodeBoot *rival = ev->event->node_registered->rival;

	if (!tracks_boots(ev) || !rival || !rival->boot_id.len || rival->boot_id.len > BOOT_ID_BYTES_MAX ||
	    mu_same_bytes(rival->boot_id, n->row->boot_id))
		return;
	forget_other(n->row, find_other(n->row, rival->boot_id, 0));
	record_conflict(ev, n, remember_other(n->row, rival->boot_id, 0, rival->host));
}
