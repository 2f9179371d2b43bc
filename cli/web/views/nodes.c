/* cli/web/views/nodes.c: see nodes.h. */
#include "cli/web/views/nodes.h"

#include <string.h>
#include <sys/param.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/format/column.h"
#include "cli/scontrol/reservation.h"
#include "cli/web/views/chart.h"
#include "cli/web/views/common.h"
#include "proto/base/bits.h"
#include "proto/base/compare.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/states.h"

enum { PAGE_NODES = 100, STATE_BYTES = 128 };

static bool is_in_use(const Mu__GresHave *gres, size_t unit)
{
	for (size_t i = 0; i < gres->n_used_index; i++)
		if (gres->used_index[i] == unit)
			return true;
	return !gres->n_used_index && unit < gres->used;
}

struct mu_map view_reserved_gpus(struct web_request *r)
{
	struct mu_map lists = {0};
	Mu__ReservationRow **rows = NULL;
	struct mu_err hidden = {0};
	size_t count = 0;

	if (cli_reservations(&r->cli, &rows, &count, &hidden))
		return lists;
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; rows[i]->active && k < rows[i]->n_cores; k++) {
			const Mu__ResvCores *part = rows[i]->cores[k];
			char *list = part->gpu_list;

			if (!list)
				continue;
			const char *others = mu_map_get_str(&lists, part->node);

			if (others)
				list = mu_arena_printf(&r->arena, "%s,%s", others, list);
			mu_map_put_str(&lists, part->node, list);
		}
	return lists;
}

/* ---- the state of a GPU ---- */

/* For muster gpus, the first is FREE, the next three are USED, and those after GPU_RESERVED are DOWN. */
enum gpu_state {
	GPU_FREE,
	GPU_ALLOCATED,
	GPU_DRAINING,
	GPU_ALLOCATED_DOWN,
	GPU_RESERVED,
	GPU_DRAINED,
	GPU_DOWN,
	GPU_FAULT,
	GPU_UNAVAILABLE
};

static const char *const gpu_state_names[] = {
    [GPU_FREE] = "free",
    [GPU_ALLOCATED] = "allocated",
    [GPU_DRAINING] = "draining",
    [GPU_ALLOCATED_DOWN] = "allocated_down",
    [GPU_RESERVED] = "reserved",
    [GPU_DRAINED] = "drained",
    [GPU_DOWN] = "down",
    [GPU_FAULT] = "fault",
    [GPU_UNAVAILABLE] = "unavailable",
};

struct gpu {
	uint32_t index;
	bool is_allocated; /* as a whole */
	const char *fault;
	enum gpu_state state;
};

static bool is_shared(const Mu__NodeRow *node, uint32_t index)
{
	for (size_t i = 0; i < node->n_gres; i++)
		for (size_t k = 0; k < node->gres[i]->n_share; k++)
			if (node->gres[i]->share[k]->gpu == index)
				return true;
	return false;
}

/* Whether NODE takes no jobs, although it is neither down nor drained. */
static bool is_in_transition(const Mu__NodeRow *node)
{
	uint32_t closed = NODE_FLAG_POWERING_DOWN;

	if (!node->alloc_cpus)
		closed |= NODE_FLAG_REBOOT | NODE_FLAG_POWER_DOWN;
	return node->base_state == NODE_FUTURE || node->flags & closed || node->health_checking;
}

static enum gpu_state state_of(const Mu__NodeRow *node, const struct gpu *gpu, const struct mu_bits *reserved)
{
	enum chart_kind outage = chart_outage_kind(node);
	bool is_drained = outage == CHART_DRAINED || mu_gpu_drain_of(node, gpu->index);
	bool is_held = gpu->is_allocated || is_shared(node, gpu->index);

	if (outage == CHART_DOWN || (is_drained && gpu->fault)) {
		if (is_held)
			return GPU_ALLOCATED_DOWN;
		return gpu->fault ? GPU_FAULT : GPU_DOWN;
	}
	if (is_drained)
		return is_held ? GPU_DRAINING : GPU_DRAINED;
	if (is_held)
		return GPU_ALLOCATED;
	if (is_in_transition(node))
		return GPU_UNAVAILABLE;
	if (node->flags & (NODE_FLAG_MAINT | NODE_FLAG_RES) || mu_bits_test(reserved, gpu->index))
		return GPU_RESERVED;
	return GPU_FREE;
}

/* Appends a struct gpu for each GPU of NODE to RET. */
static void list_gpus(const Mu__NodeRow *node, const struct mu_map *reserved, struct mu_buf *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
	const char *kept_list = mu_map_get_str(reserved, node->name);

	if (kept_list)
		(void)mu_bits_parse(&kept, kept_list, UINT16_MAX);
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *gres = node->gres[i];
		bool is_gpu = gres->name && strcmp(gres->name, "gpu") == 0;

		for (uint32_t k = 0; is_gpu && k < gres->count && k < UINT16_MAX; k++) {
			struct gpu gpu = {.index = gres->first_index + k,
					  .is_allocated = is_in_use(gres, k),
					  .fault = k < gres->n_unit ? gres->unit[k]->fault : NULL};

			gpu.state = state_of(node, &gpu, &kept);
			mu_buf_add(ret, &gpu, sizeof gpu);
		}
	}
}

static uint64_t free_gpus(const Mu__NodeRow *node, const struct mu_map *reserved)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	uint64_t count = 0;

	list_gpus(node, reserved, &list);
	const struct gpu *gpus = (const void *)list.data;

	for (size_t i = 0; i < list.len / sizeof *gpus; i++)
		count += gpus[i].state == GPU_FREE;
	return count;
}

static void write_gpus(struct mu_json *j, const Mu__NodeRow *node, const struct mu_map *reserved)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	list_gpus(node, reserved, &list);
	const struct gpu *gpus = (const void *)list.data;

	json_array(j, "gpu_devices");
	for (size_t i = 0; i < list.len / sizeof *gpus; i++) {
		json_object(j, NULL);
		json_text(j, "state", gpu_state_names[gpus[i].state]);
		json_bool(j, "allocated", gpus[i].is_allocated);
		if (gpus[i].fault)
			json_text(j, "fault", gpus[i].fault);
		json_object_end(j);
	}
	json_array_end(j);
}

/* ---- nodes ---- */

void view_node_json(struct mu_json *j, const char *name, const Mu__NodeRow *node,
		    const struct view_gpu_use *use, const struct mu_map *reserved)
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
	json_text(j, "outage", chart_outage_name(node));
	json_text(j, "reason", node->reason);
	json_text(j, "suspect", node->suspect_reason);
	json_number(j, "cpus", cli_node_cpus(node));
	json_number(j, "cpus_allocated", node->alloc_cpus);
	json_unsigned(j, "memory_mib", cli_node_memory(node));
	json_unsigned(j, "memory_allocated_mib", node->alloc_mem_mib);
	json_text(j, "gres", (const char *)gres.data);
	json_text(j, "gres_used", (const char *)gres_used.data);
	write_gpus(j, node, reserved);
	json_text(j, "gpus_reserved", mu_map_get_str(reserved, node->name));
	for (size_t i = 0; i < node->n_gpu_drain; i++)
		node->gpu_drain[i]->has_index = true; /* Packed rows leave out 0. */
	view_json_messages(j, "gpu_drains", (void **)node->gpu_drain, node->n_gpu_drain);
	json_text(j, "topology", node->topology);
	json_unsigned(j, "gpus", chart_node_gpus(node));
	json_unsigned(j, "gpus_free", free_gpus(node, reserved));
	view_gpu_use_json(j, use, 0, node->name);
	json_object_end(j);
}

static bool has_any_state(const Mu__NodeRow *node, char *const *wanted, size_t count)
{
	char state[STATE_BYTES];

	if (node->n_gpu_drain && mu_is_among(wanted, count, "drain"))
		return true;
	cli_node_state_flags(node, state);
	for (char *rest, *word = strtok_r(state, "+", &rest); word; word = strtok_r(NULL, "+", &rest))
		for (size_t i = 0; i < count; i++)
			if (strcasecmp(word, wanted[i]) == 0)
				return true;
	return false;
}

static bool needs_attention(const Mu__NodeRow *node)
{
	for (size_t i = 0; i < node->n_gres; i++)
		for (size_t k = 0; k < node->gres[i]->n_unit; k++)
			if (node->gres[i]->unit[k]->fault)
				return true;
	return chart_outage_kind(node) != CHART_KINDS || node->n_gpu_drain || node->suspect_reason;
}

/* BY_NAME has the nodes that the caller may see. */
static void write_partition(struct mu_json *j, const Mu__PartitionConf *partition,
			    const struct mu_map *by_name, const struct mu_map *reserved)
{
	uint64_t gpus = 0;
	uint64_t gpus_free = 0;
	uint64_t most_free = 0;

	for (size_t i = 0; i < partition->n_node; i++) {
		const Mu__NodeRow *node = mu_map_get_str(by_name, partition->node[i]);

		if (!node || node->base_state == NODE_FUTURE)
			continue;
		uint64_t count = free_gpus(node, reserved);

		gpus += chart_node_gpus(node);
		gpus_free += count;
		most_free = count > most_free ? count : most_free;
	}
	json_object(j, NULL);
	json_text(j, "name", partition->name);
	json_unsigned(j, "gpus", gpus);
	json_unsigned(j, "gpus_free", gpus_free);
	json_unsigned(j, "most_gpus_free", most_free);
	json_object_end(j);
}

/* Appends an element for each partition that the caller may see to OUT. */
static int sum_partitions(struct web_request *r, Mu__NodeRow **nodes, size_t node_count,
			  const struct mu_map *reserved, struct mu_buf *out)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	Mu__Query query = view_query(MU__WHAT__WHAT_PARTITIONS);
	struct mu_json j = {.out = out, .depth = 1, .compact = true};
	Mu__PartitionRow **partitions = NULL;
	struct mu_err err = {0};
	size_t count = 0;
	int code = cli_query_all(&r->cli, &query, &mu__partition_row__descriptor, (void ***)&partitions,
				 &count, &err);

	if (code)
		return code == MU_EPERM ? 0 : mu_fail(&r->err, code, "%s", err.text);
	for (size_t i = 0; i < node_count; i++)
		mu_map_put_str(&by_name, nodes[i]->name, nodes[i]);
	for (size_t i = 0; i < count; i++)
		if (partitions[i]->conf)
			write_partition(&j, partitions[i]->conf, &by_name, reserved);
	return 0;
}

int view_nodes(struct web_request *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf partitions = {0};
	Mu__Query query = view_query(MU__WHAT__WHAT_NODES);
	Mu__NodeRow **nodes = NULL;
	size_t count = 0, total = 0, state_count = 0;
	char **states = view_list(r, "state", &state_count);
	const char *search = web_query(r, "search");
	const Mu__ConfigRow *config = NULL;
	bool all = web_query_flag(r, "all");
	bool only_problems = web_query_flag(r, "problems");
	int64_t offset = 0;
	int64_t least_free = 0;

	if (view_number(r, "offset", 0, INT32_MAX, &offset) ||
	    view_number(r, "gpus_free", 0, INT32_MAX, &least_free) ||
	    (all && muster_held_config(&r->cli, &config, &r->err)) ||
	    cli_query_all(&r->cli, &query, &mu__node_row__descriptor, (void ***)&nodes, &count, &r->err))
		return r->err.code;
	MU_CLEANUP(mu_map_clear) struct mu_map reserved = view_reserved_gpus(r);

	if (web_query_flag(r, "partitions") && sum_partitions(r, nodes, count, &reserved, &partitions))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if ((!search || strcasestr(nodes[i]->name, search)) &&
		    (!only_problems || needs_attention(nodes[i])) &&
		    (!least_free || free_gpus(nodes[i], &reserved) >= (uint64_t)least_free) &&
		    (!state_count || has_any_state(nodes[i], states, state_count)))
			nodes[total++] = nodes[i];
	size_t first = (size_t)offset < total ? (size_t)offset : 0;
	size_t listed = all ? total - first : MIN(total - first, PAGE_NODES);
	struct view_gpu_use use = view_gpu_use_of_nodes(r, nodes + first, all ? 0 : listed);
	struct mu_json j = view_reply(r);
	json_unsigned(&j, "total", total);
	json_unsigned(&j, "offset", first);
	view_json_elements(&j, "partitions", &partitions);
	if (config && total)
		view_json_messages(&j, "topology", (void **)config->config->topology,
				   config->config->n_topology);
	json_array(&j, "nodes");
	for (size_t i = first; i < first + listed; i++)
		view_node_json(&j, NULL, nodes[i], &use, &reserved);
	json_array_end(&j);
	return 0;
}
