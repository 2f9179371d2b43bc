/* cli/sacctmgr/cluster_events.c: see cluster_events.h. */
#include "cli/sacctmgr/cluster_events.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "proto/base/map.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"

static int by_position(const void *a, const void *b)
{
	const Mu__Moment *x = *(Mu__Moment *const *)a, *y = *(Mu__Moment *const *)b;

	return (x->pos > y->pos) - (x->pos < y->pos);
}

static int by_name(const void *a, const void *b)
{
	return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

static bool same_size(const Mu__NodeRow *a, const Mu__NodeRow *b)
{
	bool same = a->cpus == b->cpus && a->real_memory_mib == b->real_memory_mib && a->n_gres == b->n_gres;

	for (size_t i = 0; same && i < a->n_gres; i++)
		same = a->gres[i]->count == b->gres[i]->count;
	return same;
}

/* Puts NODE's new state into NODES. True if that may change their sum. A removed node has the state FUTURE. */
static bool update(struct mu_map *nodes, Mu__NodeRow *node)
{
	const Mu__NodeRow *old = mu_map_get_str(nodes, node->name);

	if (node->base_state == NODE_FUTURE) {
		mu_map_del(nodes, node->name, strlen(node->name));
		return old != NULL;
	}
	mu_map_put_str(nodes, node->name, node);
	return !old || !same_size(old, node);
}

static struct cluster_event add_up(const struct mu_map *nodes, struct mu_arena *arena)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0}, tres = {0};
	const char **names = (const char **)mu_arena_alloc(&scratch, (nodes->count + 1) * sizeof *names);
	struct mu_tres sum = {0};
	const uint8_t *key = NULL;
	size_t len = 0, count = 0;

	for (const Mu__NodeRow *node; (node = mu_map_seek(nodes, key, len, key != NULL, &key, &len));) {
		names[count++] = node->name;
		mu_tres_add(&sum, &scratch, "billing", node->cpus);
		mu_tres_add(&sum, &scratch, "cpu", node->cpus);
		mu_tres_add(&sum, &scratch, "mem", node->real_memory_mib);
		mu_tres_add(&sum, &scratch, "node", 1);
		for (size_t i = 0; i < node->n_gres; i++)
			mu_tres_add(&sum, &scratch, mu_arena_printf(&scratch, "gres/%s", node->gres[i]->name),
				    node->gres[i]->count);
	}
	qsort((void *)names, count, sizeof *names, by_name);
	mu_buf_str(&list, "");
	mu_buf_str(&tres, "");
	mu_hostlist_fold(names, count, &list);
	mu_tres_print(&sum, MU_TRES_BY_NAME, 0, &tres);
	return (struct cluster_event){.nodes = mu_arena_strdup(arena, (char *)list.data),
				      .tres = mu_arena_strdup(arena, (char *)tres.data),
				      .cpus = mu_tres_get(&sum, "cpu")};
}

int cluster_events_load(struct cli *c, struct cluster_event **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	struct cluster_event head = {.nodes = "", .tres = ""}, *last = &head;
	Mu__Query ask = MU__QUERY__INIT;
	bool changed = false;
	void **rows;
	size_t count;

	ask.has_what = ask.has_slim = ask.slim = ask.has_all_nodes = ask.all_nodes = 1;
	ask.what = MU__WHAT__WHAT_MOMENTS;
	int rc = cli_query_all(c, &ask, &mu__moment__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	if (count)
		qsort((void *)rows, count, sizeof *rows, by_position);
	for (size_t i = 0; i < count; i++) {
		const Mu__Moment *at = rows[i], *next = rows[i + 1 < count ? i + 1 : i];

		if (at->node && at->node->name && update(&nodes, at->node))
			changed = true;
		if (!changed || (next != at && next->time_usec / 1000000 == at->time_usec / 1000000))
			continue;
		struct cluster_event event = add_up(&nodes, &c->arena);

		changed = false;
		if (strcmp(event.nodes, last->nodes) == 0 && strcmp(event.tres, last->tres) == 0)
			continue;
		event.start_usec = last->end_usec = at->time_usec;
		last->next = mu_arena_dup(&c->arena, &event, sizeof event);
		last = last->next;
	}
	*ret = head.next;
	return 0;
}
