/* cli/scontrol/dynamic_nodes.c: see dynamic_nodes.h. */
#include "cli/scontrol/dynamic_nodes.h"

#include <string.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "log/client/node_line.h"
#include "proto/config/conf_fold.h"

static int send_change(struct cli *c, Mu__NodesChanged *change, struct mu_err *err)
{
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_NODES_CHANGED;
	event.nodes_changed = change;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, err);
}

/* The shell has removed the quotes around a value with spaces. */
static const char *join_words(struct cli *c, char **words, size_t count, size_t name_at)
{
	const char *line = mu_arena_printf(&c->arena, "NodeName%s", strchr(words[name_at], '='));

	for (size_t i = 0; i < count; i++) {
		const char *value = strchr(words[i], '=');

		if (i != name_at && value && strpbrk(value, " \t#") && value[1] != '"')
			line = mu_arena_printf(&c->arena, "%s %.*s=\"%s\"", line, (int)(value - words[i]),
					       words[i], value + 1);
		else if (i != name_at)
			line = mu_arena_printf(&c->arena, "%s %s", line, words[i]);
	}
	return line;
}

static int create_nodes(struct cli *c, const char *line, struct mu_err *err)
{
	Mu__NodesChanged change = MU__NODES_CHANGED__INIT;
	const Mu__ConfigRow *active;
	Mu__Config *parsed;
	int rc = muster_held_config(c, &active, err);

	if (!rc)
		rc = node_line_parse(line, active->config, c->conf.path, &c->arena, &parsed, err);
	if (rc)
		return rc;
	if (strcmp(parsed->node[0]->state, "FUTURE") != 0 && strcmp(parsed->node[0]->state, "CLOUD") != 0) {
		cli_error(c, "Only State=FUTURE and State=CLOUD allowed for nodes created by scontrol");
		return mu_fail(err, MU_EINVAL, "Invalid node state specified");
	}
	parsed = mu_conf_fold(parsed, &c->arena);
	change.create = parsed->node;
	change.n_create = parsed->n_node;
	return send_change(c, &change, err);
}

int scontrol_create_nodes(struct cli *c, char **words, size_t count, size_t name_at)
{
	struct mu_err err = {0};

	if (!create_nodes(c, join_words(c, words, count, name_at), &err))
		return 0;
	cli_message(c, "Error creating node(s): %s\n", err.text);
	return 1;
}

int scontrol_delete_nodes(struct cli *c, char **words, size_t count)
{
	Mu__NodesChanged change = MU__NODES_CHANGED__INIT;
	struct mu_err err = {0};
	char *value = strchr(words[0], '=');

	if (count != (value ? 1 : 2)) {
		cli_error(c, "delete takes one list of nodes, as in NodeName=d[1-4]");
		return 1;
	}
	change.remove = value ? value + 1 : words[1];
	if (!send_change(c, &change, &err))
		return 0;
	if (err.code != MU_EUSER)
		cli_error(c, "failed to delete nodes %s", change.remove);
	cli_message(c, "delete_node %s: %s\n", words[0], err.text);
	return 1;
}
