/* cli/history/node_events.c: see node_events.h. */
#include "cli/history/node_events.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/history/life.h"
#include "proto/schema/fields.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { NODES_MAX = 1 << 20, DEPTH_MAX = 8, STATE_BYTES = 256 };

static int compare_place(const Mu__Moment *m, uint64_t pos, uint32_t part)
{
	return m->pos != pos ? (m->pos < pos ? -1 : 1) : (m->part > part) - (m->part < part);
}

static int by_place(const void *a, const void *b)
{
	const Mu__Moment *x = *(Mu__Moment *const *)a, *y = *(Mu__Moment *const *)b;
	int order = compare_place(x, y->pos, y->part);

	return order ? order : strcmp(x->node->name, y->node->name);
}

static int add_moments(struct cli *c, char *name, struct mu_buf *list, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_MOMENTS);
	size_t count = 0;
	void **rows;

	query.node = &name;
	query.n_node = 1;
	int rc = cli_query_all(c, &query, &mu__moment__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		Mu__NodeRow *node = ((Mu__Moment *)rows[i])->node;

		if (!node)
			continue;
		node->name = name; /* A moment has only the state. */
		mu_buf_add(list, &rows[i], sizeof *rows);
	}
	return rc;
}

int node_events_open(struct node_events *n, struct cli *c, const char *list, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf moments = {0};
	char **names;
	size_t count = 0;
	int rc = mu_hostlist_expand(list, NODES_MAX, &c->arena, &names, &count, err);

	if (rc)
		return mu_wrap(err, "--node");
	for (size_t i = 0; !rc && i < count; i++)
		if (!mu_map_put_str(&n->names, names[i], names))
			rc = add_moments(c, names[i], &moments, err);
	if (!rc && !moments.len)
		cli_warning(c, "--node: no change of state is recorded for %.80s; sinfo -N lists the nodes",
			    list);
	if (rc || !moments.len)
		return rc;
	n->moment = mu_arena_dup(&c->arena, moments.data, moments.len);
	n->moment_count = moments.len / sizeof(void *);
	qsort(n->moment, n->moment_count, sizeof(void *), by_place);
	return 0;
}

void node_events_done(struct node_events *n)
{
	mu_map_clear(&n->names);
}

/* The number of moments that ROW caused. *RET is the index of the first. */
static size_t find_moments(const struct node_events *n, const Mu__EventRow *row, size_t *ret)
{
	size_t low = 0, high = n->moment_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_place(n->moment[middle], row->pos, row->part) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	while (high < n->moment_count && !compare_place(n->moment[high], row->pos, row->part))
		high++;
	*ret = low;
	return high - low;
}

static bool lists_node(const struct node_events *n, const char *list)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;
	size_t count = 0;

	if (!strpbrk(list, "[,"))
		return mu_map_get_str(&n->names, list);
	if (mu_hostlist_expand(list, NODES_MAX, &arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++)
		if (mu_map_get_str(&n->names, names[i]))
			return true;
	return false;
}

/* Jobs, accounts and partitions have a "name" too. */
static bool holds_node_names(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *f)
{
	if (strcmp(f->name, "name") == 0)
		return type == &mu__node_conf__descriptor;
	if (strcmp(f->name, "remove") == 0)
		return type == &mu__nodes_changed__descriptor;
	return strcmp(f->name, "node") == 0 || strcmp(f->name, "nodes") == 0;
}

static bool mentions(const struct node_events *n, const ProtobufCMessage *m, int depth)
{
	MU_FIELD_EACH (f, m) {
		bool nested = f->type == PROTOBUF_C_TYPE_MESSAGE;

		if (nested ? depth >= DEPTH_MAX
			   : f->type != PROTOBUF_C_TYPE_STRING || !holds_node_names(m->descriptor, f))
			continue;
		for (size_t k = 0; k < mu_field_count(m, f); k++)
			if (nested ? mentions(n, mu_field_pointer(m, f, k), depth + 1)
				   : lists_node(n, mu_field_pointer(m, f, k)))
				return true;
	}
	return false;
}

bool node_events_match(const struct node_events *n, const Mu__EventRow *row)
{
	size_t first;

	return n->names.count && (find_moments(n, row, &first) || mentions(n, &row->event->base, 0));
}

void node_events_describe(const struct node_events *n, const Mu__EventRow *row, struct mu_arena *arena,
			  struct event_changes *changes)
{
	size_t first, count = find_moments(n, row, &first);

	if (!count || row->event->kind_case != MU__EVENT__KIND_TICK)
		return;
	changes->item = mu_arena_alloc(arena, count * sizeof *changes->item);
	changes->count = count;
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = n->moment[first + i]->node;
		struct event_change *change = &changes->item[i];
		char state[STATE_BYTES];

		*change = (struct event_change){
		    .action = "update", .object = "node", .name = node->name, .settings.arena = arena};
		life_node_state(node, state);
		settings_add(&change->settings, "State", mu_arena_strdup(arena, state));
		settings_add(&change->settings, "Reason", node->reason);
	}
}
