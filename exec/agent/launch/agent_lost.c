/* exec/agent/launch/agent_lost.c: FenceProgram, which this node runs for others that were lost. Owns each from its order
 * until it is ordered no more. A restarted agent takes the result of the earlier call from its record. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"

enum { AGAIN_USEC = 30 * 1000000 };

struct agent_lost {
	struct agent_lost *next;
	enum { LOST_WAITS, LOST_RUNS, LOST_OFF, LOST_SENT } phase;
	bool ordered;	       /* in the last orders */
	int64_t due_boot_usec; /* when it waits no longer */
	Mu__NodeFenced word;
	char name[240]; /* of the program's record */
	char node[];
};

static struct agent_lost *find_or_add(struct agent *a, const Mu__FenceOrder *o)
{
	struct agent_lost *l = a->lost;
	while (l && (l->word.lost_usec != o->lost_usec || strcmp(l->node, o->node) != 0))
		l = l->next;
	if (l)
		return l;
	l = calloc(1, sizeof *l + strlen(o->node) + 1);
	if (!l)
		abort();
	memcpy(l->node, o->node, strlen(o->node));
	mu__node_fenced__init(&l->word);
	l->word.node = l->node;
	l->word.how = "FenceProgram";
	l->word.has_lost_usec = 1;
	l->word.lost_usec = o->lost_usec;
	snprintf(l->name, sizeof l->name, "fence_%lld_%.200s", (long long)o->lost_usec, o->node);
	l->next = a->lost;
	return a->lost = l;
}

void agent_lost_apply(struct agent *a, const Mu__OrderSet *set)
{
	for (struct agent_lost *l = a->lost; l; l = l->next)
		l->ordered = false;
	for (size_t i = 0; i < set->n_fence; i++)
		if (set->fence[i]->node)
			find_or_add(a, set->fence[i])->ordered = true;
	for (struct agent_lost **at = &a->lost, *l; (l = *at);) {
		if (l->ordered || l->phase == LOST_RUNS) {
			at = &l->next;
			continue;
		}
		*at = l->next;
		program_store_remove_of_node(a, l->name);
		free(l);
	}
}

void agent_lost_ended(struct agent_lost *l, bool off)
{
	l->phase = off ? LOST_OFF : LOST_WAITS;
	l->due_boot_usec = exe_boot_usec() + AGAIN_USEC;
}

void agent_lost_start(struct agent *a)
{
	for (struct agent_lost *l = a->lost; l; l = l->next) {
		struct mu_err err = {0};
		bool running = false;
		if (!l->ordered || l->phase != LOST_WAITS || exe_boot_usec() < l->due_boot_usec)
			continue;
		diag_info("node %s is not responding; running FenceProgram", l->node);
		if (l->due_boot_usec) /* The last call has failed. */
			program_store_remove_of_node(a, l->name);
		if (agent_prog_fence(a, l, l->name, l->node, &running, &err))
			diag_error("%s", err.text);
		if (running)
			l->phase = LOST_RUNS;
		else
			agent_lost_ended(l, false);
	}
}

Mu__NodeFenced *agent_lost_report(struct agent *a)
{
	for (struct agent_lost *l = a->lost; l; l = l->next)
		if (l->phase == LOST_OFF) {
			l->phase = LOST_SENT;
			return &l->word;
		}
	return NULL;
}

/* Where the word was taken its order goes; where it was refused and the order stands, all begins anew. */
void agent_lost_told(struct agent *a, bool done)
{
	for (struct agent_lost *l = a->lost; l; l = l->next)
		if (l->phase == LOST_SENT)
			agent_lost_ended(l, !done);
}
