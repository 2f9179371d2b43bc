/* cli/web/views/chart.c: see chart.h. */
#include "cli/web/views/chart.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/format/column.h"
#include "cli/web/views/job_json.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { ROWS_MAX = 48, EXTRA_ROWS_MAX = 16, COLUMNS = 160, SPANS_MAX = 5000, HOSTS_MAX = 1 << 20 };

static const char *const kind_names[CHART_KINDS] = {"job", "planned", "reserved", "drained", "down"};

struct chart_row {
	const char *name;
	uint64_t nodes, cpus, gpus;
	/* For each kind NULL, or the differences between the shares of neighbouring columns. */
	double *steps[CHART_KINDS];
};

struct chart_node {
	struct chart_row *row;
	uint64_t cpus, gpus;
	bool is_unknown; /* removed or private: its size is the largest allocation seen */
};

static bool is_gpu(const char *name)
{
	return name && strcmp(name, "gpu") == 0;
}

uint64_t chart_node_gpus(const Mu__NodeRow *node)
{
	uint64_t count = 0;

	for (size_t i = 0; i < node->n_gres; i++)
		count += is_gpu(node->gres[i]->name) ? node->gres[i]->count : 0;
	return count;
}

static uint64_t allocated_gpus(const Mu__AllocNode *alloc)
{
	uint64_t count = 0;

	for (size_t i = 0; i < alloc->n_gres; i++)
		count += is_gpu(alloc->gres[i]->name) ? alloc->gres[i]->count : 0;
	return count;
}

enum chart_kind chart_outage_kind(const Mu__NodeRow *node)
{
	bool is_silent = node->base_state == NODE_UNKNOWN || node->flags & NODE_FLAG_NO_RESPOND;
	bool saves_power =
	    node->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN | NODE_FLAG_POWERING_UP);

	if (node->base_state == NODE_FUTURE)
		return CHART_KINDS;
	if (node->base_state == NODE_DOWN || node->flags & NODE_FLAG_INVALID_REG ||
	    (is_silent && !saves_power))
		return CHART_DOWN;
	return node->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) ? CHART_DRAINED : CHART_KINDS;
}

const char *chart_outage_name(const Mu__NodeRow *node)
{
	enum chart_kind kind = chart_outage_kind(node);

	return kind == CHART_KINDS ? "" : kind_names[kind];
}

/* ---- rows ---- */

static int compare_nodes(const void *a, const void *b)
{
	return strverscmp((*(Mu__NodeRow *const *)a)->name, (*(Mu__NodeRow *const *)b)->name);
}

static struct chart_node *add_node(struct chart *c, const char *name, struct chart_node node)
{
	struct chart_node *copy = mu_arena_dup(&c->request->arena, &node, sizeof node);

	node.row->nodes++;
	node.row->cpus += node.cpus;
	node.row->gpus += node.gpus;
	mu_map_put_str(&c->nodes, name, copy);
	return copy;
}

static void make_rows(struct chart *c, Mu__NodeRow **nodes, size_t count)
{
	struct mu_arena *arena = &c->request->arena;
	size_t per_row = (count + ROWS_MAX - 1) / ROWS_MAX;

	if (count)
		qsort((void *)nodes, count, sizeof *nodes, compare_nodes);
	c->names = (char **)mu_arena_alloc(arena, (count + 1) * sizeof *c->names);
	c->name_count = count;
	c->is_aggregated = per_row > 1;
	for (size_t first = 0; first < count; first += per_row) {
		MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};
		struct chart_row *row = &c->rows[c->row_count++];

		for (size_t i = first; i < count && i < first + per_row; i++) {
			c->names[i] = nodes[i]->name;
			add_node(c, nodes[i]->name,
				 (struct chart_node){row, cli_node_cpus(nodes[i]), chart_node_gpus(nodes[i]),
						     false});
		}
		mu_hostlist_fold((const char *const *)c->names + first, row->nodes, &name);
		row->name = mu_arena_strdup(arena, (const char *)name.data);
	}
}

int chart_init(struct chart *c, struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_NODES);
	const char *hostlist = web_query(r, "nodes");
	const char *at = r->cli.at;
	void **nodes = NULL;
	size_t count = 0;

	*c = (struct chart){.request = r};
	c->span_writer = (struct mu_json){.out = &c->spans, .depth = 1, .compact = true};
	c->rows = mu_arena_alloc(&r->arena, (ROWS_MAX + EXTRA_ROWS_MAX) * sizeof *c->rows);
	if (view_period(r, &c->period))
		return r->err.code;
	if (hostlist &&
	    mu_hostlist_expand(hostlist, HOSTS_MAX, &r->arena, &query.node, &query.n_node, &r->err))
		return r->err.code = MU_EINVAL;
	query.partition = view_list(r, "partition", &query.n_partition);
	c->is_filtered = query.n_node || query.n_partition;
	r->cli.at = NULL;
	int code = cli_query_all(&r->cli, &query, &mu__node_row__descriptor, &nodes, &count, &r->err);
	r->cli.at = at;
	if (code && code != MU_EPERM) /* With PrivateData=nodes, the caller's own jobs still have rows. */
		return code;
	r->err = (struct mu_err){0};
	make_rows(c, (Mu__NodeRow **)nodes, code ? 0 : count);
	return 0;
}

void chart_done(struct chart *c)
{
	mu_map_clear(&c->nodes);
	mu_buf_free(&c->spans);
}

static struct chart_node *add_unknown_node(struct chart *c, const char *name)
{
	if (c->row_count < ROWS_MAX + EXTRA_ROWS_MAX) {
		c->rows[c->row_count++].name = mu_arena_strdup(&c->request->arena, name);
	} else {
		c->rows[c->row_count - 1].name = "others";
		c->is_aggregated = true;
	}
	return add_node(c, name, (struct chart_node){.row = &c->rows[c->row_count - 1], .is_unknown = true});
}

static void grow_to_fit(struct chart_node *node, const struct chart_span *span)
{
	if (span->cpus > node->cpus) {
		node->row->cpus += span->cpus - node->cpus;
		node->cpus = span->cpus;
	}
	if (span->gpus > node->gpus) {
		node->row->gpus += span->gpus - node->gpus;
		node->gpus = span->gpus;
	}
}

/* ---- spans ---- */

/* Raises the row by SHARE from USEC on. The column that contains USEC gets its part of that. */
static void add_step(const struct chart *c, double *steps, int64_t usec, double share)
{
	double x = (double)(usec - c->period.from_usec) * COLUMNS /
		   (double)(c->period.to_usec - c->period.from_usec);

	if (x >= COLUMNS)
		return;
	size_t column = x > 0 ? (size_t)x : 0;
	double before = x > 0 ? x - (double)column : 0;
	steps[column] += share * (1 - before);
	steps[column + 1] += share * before;
}

static double share_of(const struct chart_node *node, const struct chart_span *span)
{
	if (!span->job && !span->drain)
		return 1;
	if (node->gpus)
		return (double)span->gpus / (double)node->gpus;
	return node->cpus ? (double)span->cpus / (double)node->cpus : 0;
}

static void write_gpu_indexes(struct mu_json *j, const Mu__AllocNode *alloc)
{
	json_array(j, "gpu_indexes");
	for (size_t i = 0; alloc && i < alloc->n_gres; i++)
		for (size_t k = 0; is_gpu(alloc->gres[i]->name) && k < alloc->gres[i]->n_index; k++)
			json_number(j, NULL, alloc->gres[i]->index[k]);
	json_array_end(j);
}

static void write_span(struct mu_json *j, const struct chart_span *span)
{
	json_object(j, NULL);
	json_text(j, "kind", kind_names[span->kind]);
	json_text(j, "node", span->node);
	json_number(j, "from_usec", span->from_usec);
	view_json_time(j, "to_usec", span->to_usec);
	if (span->job) {
		json_object(j, "job");
		view_job_label(j, span->job);
		json_unsigned(j, "cpus", span->cpus);
		json_unsigned(j, "gpus", span->gpus);
		json_text(j, "cpu_list", span->alloc ? span->alloc->cpu_list : NULL);
		write_gpu_indexes(j, span->alloc);
		json_object_end(j);
	} else {
		json_text(j, "label", span->label);
		if (span->drain)
			json_number(j, "gpu", span->drain->index);
	}
	json_object_end(j);
}

void chart_add(struct chart *c, const struct chart_span *span)
{
	if (!span->node || span->from_usec >= c->period.to_usec ||
	    (span->to_usec && span->to_usec <= c->period.from_usec))
		return;
	struct chart_node *node = mu_map_get_str(&c->nodes, span->node);
	if (!node && (c->is_filtered || !span->job))
		return;
	if (!node)
		node = add_unknown_node(c, span->node);
	if (node->is_unknown)
		grow_to_fit(node, span);

	double **steps = &node->row->steps[span->kind];
	if (!*steps)
		*steps = mu_arena_alloc(&c->request->arena, (COLUMNS + 1) * sizeof **steps);
	add_step(c, *steps, span->from_usec, share_of(node, span));
	if (span->to_usec)
		add_step(c, *steps, span->to_usec, -share_of(node, span));
	if (++c->span_count > SPANS_MAX)
		c->is_aggregated = true;
	if (!c->is_aggregated)
		write_span(&c->span_writer, span);
}

void chart_add_to_nodes(struct chart *c, const char *hostlist, struct chart_span span)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names = NULL;
	size_t count = 0;

	if (!hostlist || mu_hostlist_expand(hostlist, HOSTS_MAX, &arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		span.node = names[i];
		chart_add(c, &span);
	}
}

void chart_add_job(struct chart *c, const Mu__JobRow *job, int64_t to_usec)
{
	for (size_t i = 0; job->start_usec && i < job->n_alloc; i++) {
		const Mu__AllocNode *alloc = job->alloc[i];

		chart_add(c, &(struct chart_span){CHART_JOB, alloc->node, job->start_usec, to_usec,
						  .job = job, .alloc = alloc, .cpus = alloc->cpus,
						  .gpus = allocated_gpus(alloc)});
	}
}

void chart_add_outage(struct chart *c, const char *name, const Mu__NodeRow *node, struct view_period period)
{
	enum chart_kind kind = chart_outage_kind(node);

	if (kind != CHART_KINDS)
		chart_add(c, &(struct chart_span){kind, name, period.from_usec, period.to_usec,
						  .label = node->reason});
	for (size_t i = 0; kind == CHART_KINDS && i < node->n_gpu_drain; i++)
		chart_add(c, &(struct chart_span){CHART_DRAINED, name, period.from_usec, period.to_usec,
						  .label = node->gpu_drain[i]->reason,
						  .drain = node->gpu_drain[i], .gpus = 1});
}

/* ---- the reply ---- */

static void write_percentages(struct mu_json *j, const struct chart_row *row, enum chart_kind kind)
{
	double sum = 0;

	json_array(j, kind_names[kind]);
	for (size_t column = 0; column < COLUMNS; column++) {
		sum += row->steps[kind][column];
		double percent = 100 * sum / (double)row->nodes + 0.5;
		json_number(j, NULL, percent > 100 ? 100 : (int64_t)percent);
	}
	json_array_end(j);
}

void chart_write(const struct chart *c, struct mu_json *j)
{
	json_number(j, "from_usec", c->period.from_usec);
	json_number(j, "to_usec", c->period.to_usec);
	json_bool(j, "aggregated", c->is_aggregated);
	json_array(j, "rows");
	for (const struct chart_row *row = c->rows; row < c->rows + c->row_count; row++) {
		json_object(j, NULL);
		json_text(j, "name", row->name);
		json_unsigned(j, "nodes", row->nodes);
		json_unsigned(j, "cpus", row->cpus);
		json_unsigned(j, "gpus", row->gpus);
		json_object(j, "percent");
		for (enum chart_kind kind = 0; c->is_aggregated && kind < CHART_KINDS; kind++)
			if (row->steps[kind])
				write_percentages(j, row, kind);
		json_object_end(j);
		json_object_end(j);
	}
	json_array_end(j);
	view_json_elements(j, "spans", c->is_aggregated ? &(struct mu_buf){0} : &c->spans);
}
