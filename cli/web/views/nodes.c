/* cli/web/views/nodes.c: see nodes.h. */
#include "cli/web/views/nodes.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/format/column.h"
#include "cli/web/views/common.h"

enum { PAGE_NODES = 100, STATE_BYTES = 128 };

void view_node_json(struct mu_json *j, const char *name, const Mu__NodeRow *node)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres_used = {0};
	char state[STATE_BYTES];

	cli_node_state_flags(node, state);
	cli_node_gres(node, &gres);
	cli_node_gres_used(node, &gres_used);
	json_object(j, name);
	json_text(j, "name", node->name);
	json_text(j, "state", state);
	json_text(j, "reason", node->reason);
	json_number(j, "cpus", cli_node_cpus(node));
	json_number(j, "cpus_allocated", node->alloc_cpus);
	json_unsigned(j, "memory_mib", cli_node_memory(node));
	json_unsigned(j, "memory_allocated_mib", node->alloc_mem_mib);
	json_text(j, "gres", (const char *)gres.data);
	json_text(j, "gres_used", (const char *)gres_used.data);
	json_object_end(j);
}

static bool has_any_state(const Mu__NodeRow *node, char *const *wanted, size_t count)
{
	char state[STATE_BYTES];

	cli_node_state_flags(node, state);
	for (char *rest, *word = strtok_r(state, "+", &rest); word; word = strtok_r(NULL, "+", &rest))
		for (size_t i = 0; i < count; i++)
			if (strcasecmp(word, wanted[i]) == 0)
				return true;
	return false;
}

int view_nodes(struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_NODES);
	Mu__NodeRow **nodes = NULL;
	size_t count = 0, total = 0, state_count = 0;
	char **states = view_list(r, "state", &state_count);
	const char *search = web_query(r, "search");
	int64_t offset = 0;

	if (view_number(r, "offset", 0, INT32_MAX, &offset) ||
	    cli_query_all(&r->cli, &query, &mu__node_row__descriptor, (void ***)&nodes, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if ((!search || strcasestr(nodes[i]->name, search)) &&
		    (!state_count || has_any_state(nodes[i], states, state_count)))
			nodes[total++] = nodes[i];
	size_t first = (size_t)offset < total ? (size_t)offset : 0;
	struct mu_json j = view_reply(r);
	json_unsigned(&j, "total", total);
	json_unsigned(&j, "offset", first);
	json_array(&j, "nodes");
	for (size_t i = first; i < total && i < first + PAGE_NODES; i++)
		view_node_json(&j, NULL, nodes[i]);
	json_array_end(&j);
	return 0;
}
