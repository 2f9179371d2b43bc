/* See nodes.h.
 *
 * An agent sees only the steps of Slurm, but a job also owns nodes on which it has no step at the moment. So a node
 * is drained here until Slurm has it drained and empty. Two reasons are part of the procedure in the manual. */
#include "cli/move/nodes.h"

#include <string.h>
#include <strings.h>

#include "cli/client/query.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"
#include "proto/schema/released_text.h"
#include "proto/value/states.h"

#define FOR_MUSTER "muster"	    /* in Slurm: the node is to move */
#define FOR_SLURM "In use by Slurm" /* here: it has not moved yet */

enum { NAME, STATE, NOTE, COLUMNS };

/* Why the node must be drained here, or NULL. */
static const char *wanted_drain(const struct move *m, char *const *cell)
{
	const char *state = cell[STATE];
	bool busy = strstr(state, "alloc") || strstr(state, "mixed") || strstr(state, "completing");
	/* A node that is only silent can return to service by itself. */
	bool closed = strstr(state, "drain") || strstr(state, "fail") ||
		      (strstr(state, "down") == state && !strstr(state, "not_responding"));

	if (m->is_snapshot && !closed && !strstr(state, "not_responding"))
		return NULL;
	if (m->is_snapshot || (closed && strcasecmp(cell[NOTE], FOR_MUSTER) != 0))
		return *cell[NOTE] ? cell[NOTE] : "Drained in Slurm";
	return busy || !closed ? FOR_SLURM : NULL;
}

/* The drain for an invalid registration ends by itself. */
static bool is_invalid(const Mu__NodeRow *node)
{
	return node->has_reason_kind ? node->reason_kind == MU__REASON_KIND__INVALID
				     : mu_released_reason_is(node, MU__REASON_KIND__INVALID);
}

/* Returns whether the node belongs to Slurm. */
static bool update_node(struct move *m, const Mu__NodeRow *node, char *const *cell)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *wanted = wanted_drain(m, cell),
		   *name = mu_arena_printf(&arena, "NodeName=%s", node->name);
	const char *note = node->reason ? node->reason : "";
	bool drained = node->flags & NODE_FLAG_DRAIN && !is_invalid(node);
	bool waiting = drained && strcmp(note, FOR_SLURM) == 0,
	     in_use = wanted && strcmp(wanted, FOR_SLURM) == 0;
	struct mu_err why = {0};

	if (wanted && (!drained || (waiting && !in_use))) {
		const char *setting =
		    mu_arena_printf(&arena, "Reason=%s", mu_text_to_utf8(wanted, strlen(wanted), &arena));

		if (!own_scontrol(m, WORDS("update", name, "State=DRAIN", setting), &why) && !in_use)
			move_report("Node %s: %s: %s", node->name, m->plan ? "would be drained" : "drained",
				    wanted);
	} else if (!wanted && waiting && node->flags & NODE_FLAG_INVALID_REG) {
		move_report("Node %s: stays drained: its agent still reports a Slurm job or a fault",
			    node->name);
		return true;
	} else if (!wanted && waiting && !own_scontrol(m, WORDS("update", name, "State=RESUME"), &why)) {
		move_report("Node %s: %s", node->name, m->plan ? "would move" : "moved");
	} else if (!wanted && drained) {
		move_report("Node %s: Slurm has left it, but it is drained here: %s", node->name, note);
	}
	if (why.code) {
		move_report("Node %s: %s", node->name, why.text);
		m->problems++;
	}
	return in_use;
}

int move_nodes(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	struct slurm_table table = {0};
	unsigned in_use = 0, problems = m->problems;
	void **rows;
	size_t count;

	if (slurm_table(m, WORDS("sinfo", "--all", "--local", "--noheader", "--Node"),
			WORDS("NodeList", "StateComplete", "Reason"), &m->cli->arena, &table, err) ||
	    cli_query_rows(m->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count, err))
		return err->code;
	for (size_t i = 0; i < table.rows; i++)
		mu_map_put_str(&by_name, table.cell[i * COLUMNS + NAME], (void *)(table.cell + i * COLUMNS));
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = rows[i];
		char **cell = (char **)mu_map_get_str(&by_name, node->name);

		in_use += cell && update_node(m, node, cell);
	}
	if (!m->is_snapshot)
		move_report("Nodes:    %u of %zu in use by Slurm", in_use, count);
	return m->problems > problems
		   ? mu_fail(err, MU_EINVAL, "no job has moved, because nodes could not be updated")
		   : 0;
}
