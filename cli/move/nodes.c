/* See nodes.h.
 *
 * switch-node records the manager itself. This covers the other nodes: those that have not moved, that boot from an image,
 * or that returned while no controller answered. Slurm's drain is copied only when a node is handed over. */
#include "cli/move/nodes.h"

#include <string.h>
#include <strings.h>

#include "cli/client/query.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"
#include "proto/value/handover.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/states.h"

enum { NAME, STATE, NOTE, COLUMNS };

/* What Slurm says of a node. */
struct slurm_node {
	bool has_jobs, is_silent;
	bool is_closed; /* drained, failing or down */
	const char *
	    drain; /* why it must stay out of service; NULL if it is closed only for its silence or the move */
};

/* Removes what Slurm has appended to a reason. */
static void strip_remarks(char *note)
{
	static const char *const remarks[] = {" : Not responding", " : Node unexpectedly rebooted"};

	for (size_t i = 0; i < sizeof remarks / sizeof *remarks; i++) {
		char *remark = strstr(note, remarks[i]);

		if (remark)
			*remark = '\0';
	}
}

/* ask_slurm in switch-node has the same rule, because it runs before Muster is installed. */
static struct slurm_node read_node(char *const *cell, struct mu_arena *arena)
{
	static const char silence[] = "Not responding"; /* Slurm has no field for why a node is down */
	const char *state = cell[STATE];
	char *note = mu_arena_strdup(arena, mu_text_to_utf8(cell[NOTE], strlen(cell[NOTE]), arena));
	struct slurm_node node = {
	    .has_jobs = strstr(state, "alloc") || strstr(state, "mixed") || strstr(state, "completing"),
	    .is_silent = strstr(state, "not_responding") != NULL,
	    .is_closed = strstr(state, "drain") || strstr(state, "fail") || strstr(state, "down") == state};

	strip_remarks(note);
	if (node.is_closed && strcmp(note, silence) != 0 && strcasecmp(note, "muster") != 0)
		node.drain = *note ? note : "Drained in Slurm";
	return node;
}

static bool has_agent(const Mu__NodeRow *node)
{
	return node->boot_id.len && !node->refusal && node->base_state != NODE_UNKNOWN &&
	       !(node->flags & (NODE_FLAG_NO_RESPOND | MU_NODE_OFF));
}

/* An agent sees only the steps of Slurm, but a job also owns nodes on which it has no step at the moment. So a host that runs
 * both daemons is Slurm's until Slurm has it closed and empty. */
static Mu__NodeManager find_manager(const Mu__NodeRow *node, const struct slurm_node *in_slurm)
{
	bool slurm_can_use = in_slurm->has_jobs || !(in_slurm->is_closed || in_slurm->is_silent);
	bool is_leaving = node->given_back && node->agent_start_usec < node->manager_usec;

	if (node->manager == MU_MANAGER(MUSTER)) {
		/* Slurm may take long to notice that slurmd is gone, or never check. */
		bool has_returned = !has_agent(node) && slurm_can_use && !in_slurm->is_silent;

		return has_returned ? MU_MANAGER(SLURM) : MU_MANAGER(MUSTER);
	}
	if (has_agent(node) && !slurm_can_use && !is_leaving)
		return MU_MANAGER(MUSTER);
	return MU_MANAGER(SLURM);
}

/* Gives NODE the MANAGER and the DRAIN in one event. Either may be unset. Returns whether that has succeeded. */
static bool update(struct move *m, const Mu__NodeRow *node, Mu__NodeManager manager, const char *drain)
{
	struct mu_arena *arena = &m->cli->arena;
	const char *words[6] = {"update", mu_arena_printf(arena, "NodeName=%s", node->name)};
	size_t count = 2;
	struct mu_err why = {0};

	if (manager != MU_MANAGER(UNSET))
		words[count++] = mu_arena_printf(arena, "ManagedBy=%s", mu_node_manager_name(manager));
	if (drain) {
		words[count++] = "State=DRAIN";
		words[count++] = mu_arena_printf(arena, "Reason=%s", drain);
	}
	if (own_scontrol(m, words, &why) == 0)
		return true;
	move_report("Node %s: %s", node->name, why.text);
	m->problems++;
	return false;
}

static void copy_drain(struct move *m, const Mu__NodeRow *node, char *const *cell)
{
	struct slurm_node in_slurm = read_node(cell, &m->cli->arena);
	const char *drain = in_slurm.drain;

	if (!in_slurm.is_closed && !in_slurm.is_silent)
		return;
	if (!drain)
		drain = *cell[NOTE] ? cell[NOTE] : "Drained in Slurm";
	if (update(m, node, MU_MANAGER(UNSET), drain))
		move_report("Node %s: drained: %s", node->name, drain);
}

static void hand_over(struct move *m, const Mu__NodeRow *node, const char *slurm_drain)
{
	const char *own_drain = mu_node_lasting_drain(node, &m->cli->arena);
	const char *verb = m->plan ? "would move" : "moved";

	if (!update(m, node, MU_MANAGER(MUSTER), own_drain ? NULL : slurm_drain))
		return;
	if (own_drain || slurm_drain)
		move_report("Node %s: %s, and stays drained: %s", node->name, verb,
			    own_drain ? own_drain : slurm_drain);
	else
		move_report("Node %s: %s", node->name, verb);
}

/* NAMES is an array of texts. A first sync finds nearly all nodes so, which is why they share a line. */
static void report_given_to_slurm(const struct move *m, struct mu_buf *names)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	if (!names->len)
		return;
	mu_hostlist_fold_sorted((const char **)names->data, names->len / sizeof(char *), &list);
	move_report("Node %s: %s by Slurm", (char *)list.data, m->plan ? "would be managed" : "now managed");
}

/* Returns whether the node is Slurm's. If that is new, adds its name to the array GIVEN. */
static bool follow_manager(struct move *m, const Mu__NodeRow *node, char *const *cell, struct mu_buf *given)
{
	struct slurm_node in_slurm = read_node(cell, &m->cli->arena);
	Mu__NodeManager manager = find_manager(node, &in_slurm);

	if (manager == MU_MANAGER(SLURM)) {
		if (node->manager != manager && update(m, node, manager, NULL))
			mu_buf_add(given, (const void *)&node->name, sizeof(char *));
		return true;
	}
	if (node->manager != manager)
		hand_over(m, node, in_slurm.drain);
	else if (!in_slurm.is_closed && !in_slurm.is_silent)
		move_report("Node %s: Muster manages it, but Slurm has it in service too; drain it in Slurm",
			    node->name);
	return false;
}

int move_nodes(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf given = {0};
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

		if (!cell)
			continue;
		if (m->is_snapshot)
			copy_drain(m, node, cell);
		else if (follow_manager(m, node, cell, &given))
			in_use++;
	}
	report_given_to_slurm(m, &given);
	if (!m->is_snapshot)
		move_report("Nodes:    %u of %zu in use by Slurm", in_use, count);
	if (m->problems > problems)
		return mu_fail(err, MU_EINVAL, "no job has moved, because nodes could not be updated");
	return 0;
}
