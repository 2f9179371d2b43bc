/* cli/format/column_node.c: the columns of sinfo. A cell is a group of nodes of one partition. Where nodes of a
 * group differ in a number and -e was not asked, the least is shown with a "+". */
#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "cli/client/people.h"
#include "cli/format/column.h"
#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/config/line_keys.h"
#include "proto/config/node_features.h"
#include "proto/config/node_figures.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"

/* What registered, else what the configuration says. */
static uint32_t known(uint32_t said, bool has_conf, uint32_t conf, uint32_t otherwise)
{
	return said ? said : has_conf && conf ? conf : otherwise;
}

uint32_t cli_node_sockets(const Mu__NodeRow *n)
{
	return known(n->sockets, n->conf, n->conf ? n->conf->sockets : 0, 1);
}

uint32_t cli_node_threads(const Mu__NodeRow *n)
{
	/* The row has the CPUs of a core, which is 1 if CPUs counts cores. */
	if (n->conf && n->conf->threads_per_core > 1 && n->cpus <= n->conf->sockets * n->conf->cores_per_socket)
		return n->conf->threads_per_core;
	return known(n->threads_per_core, n->conf, n->conf ? n->conf->threads_per_core : 0, 1);
}

uint32_t cli_node_cpus(const Mu__NodeRow *n)
{
	return mu_node_cpus(n);
}

uint32_t cli_node_cores(const Mu__NodeRow *n)
{
	uint32_t each = cli_node_cpus(n) / (cli_node_sockets(n) * cli_node_threads(n));

	return known(n->cores_per_socket, n->conf, n->conf ? n->conf->cores_per_socket : 0, each ? each : 1);
}

uint64_t cli_node_memory(const Mu__NodeRow *n)
{
	return mu_node_memory_mib(n);
}

uint32_t cli_node_shown_base(const Mu__NodeRow *n)
{
	return mu_node_shown_base(n);
}

uint32_t cli_node_state_rank(const Mu__NodeRow *n)
{
	/* In ascending order of weight. */
	static const uint32_t flags[] = {
	    NODE_FLAG_RES,	    NODE_FLAG_CLOUD,	     NODE_FLAG_DRAIN,	      NODE_FLAG_COMPLETING,
	    NODE_FLAG_NO_RESPOND,   NODE_FLAG_POWERED_DOWN,  NODE_FLAG_FAIL,	      NODE_FLAG_POWERING_UP,
	    NODE_FLAG_MAINT,	    NODE_FLAG_REBOOT,	     NODE_FLAG_POWERING_DOWN, NODE_FLAG_REBOOT_ISSUED,
	    NODE_FLAG_PLANNED,	    NODE_FLAG_INVALID_REG,   NODE_FLAG_POWER_DOWN,    NODE_FLAG_POWER_UP};
	uint32_t rank = cli_node_shown_base(n);

	for (unsigned i = 0; i < sizeof flags / sizeof *flags; i++)
		rank |= n->flags & flags[i] ? 0x100u << i : 0;
	return rank;
}

const char *cli_node_address(const Mu__NodeRow *n)
{
	if (n->flags & (NODE_FLAG_DYNAMIC_NORM | NODE_FLAG_DYNAMIC_FUTURE) && !n->set_addr && n->addr && *n->addr)
		return n->addr;
	return n->set_addr ? n->set_addr : n->conf && n->conf->addr && *n->conf->addr ? n->conf->addr : n->name;
}

const char *cli_node_hostname(const Mu__NodeRow *n)
{
	const char *configured = n->conf && n->conf->hostname && *n->conf->hostname ? n->conf->hostname : n->name;

	return n->set_hostname ? n->set_hostname : n->future_host ? n->future_host : configured;
}

const char *cli_node_next_state(const Mu__NodeRow *n)
{
	bool reboots = n->flags & (NODE_FLAG_REBOOT | NODE_FLAG_REBOOT_ISSUED);

	return n->next_state ? n->next_state : reboots && n->power_marks & MU_POWER_DRAINED ? "UNDRAIN" : NULL;
}

uint32_t cli_node_boards(const Mu__NodeRow *n)
{
	return n->conf && n->conf->boards ? n->conf->boards : 1;
}

uint64_t cli_node_disk(const Mu__NodeRow *n)
{
	return n->conf && n->conf->tmp_disk_mib ? n->conf->tmp_disk_mib : n->tmp_disk_mib;
}

void cli_node_state_flags(const Mu__NodeRow *n, char out[128])
{
	mu_node_state_scontrol(cli_node_shown_base(n), n->flags, mu_node_busy_cpus(n), cli_node_cpus(n), out);
}

uint32_t cli_node_specialized_cpus(const Mu__NodeRow *n, struct mu_buf *list)
{
	return mu_node_specialized_cpus(n, list);
}

void cli_node_device(const Mu__GresHave *g, size_t k, struct mu_buf *out)
{
	const Mu__GresUnit *u = g->unit[k];

	mu_buf_printf(out, "GresIdx=%s:%zu", g->name ? g->name : "", g->first_index + k);
	if (u->uuid && *u->uuid)
		mu_buf_printf(out, " UUID=%s", u->uuid);
	if (u->pci && *u->pci)
		mu_buf_printf(out, " PCI=%s", u->pci);
	if (k < g->n_file && *g->file[k])
		mu_buf_printf(out, " File=%s", g->file[k]);
	for (size_t i = 0; i < u->n_file; i++)
		mu_buf_printf(out, ",%s", u->file[i]);
	if (u->mem_mib)
		mu_buf_printf(out, " Memory=%" PRIu64 "M", u->mem_mib);
	if (u->cores && *u->cores)
		mu_buf_printf(out, " Cores=%s", u->cores);
	for (size_t i = 0; i < u->n_link; i++)
		mu_buf_printf(out, "%s%d", i ? "," : " Links=", u->link[i]);
	if (u->fault && *u->fault)
		mu_buf_printf(out, " Fault=%s", u->fault);
}

void cli_partition_job_defaults(const Mu__PartitionConf *p, struct mu_buf *out)
{
	static const enum mu_partition_extra keys[] = {MU_PARTITION_EXTRA_DefCpuPerGPU,
						       MU_PARTITION_EXTRA_DefMemPerGPU};
	const char *all = mu_partition_JobDefaults(p);
	size_t from = out->len;

	mu_buf_str(out, all ? all : "");
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		const char *value = mu_partition_extra(p, keys[i]);

		if (value)
			mu_buf_printf(out, "%s%s=%s", out->len > from ? "," : "", mu_partition_extra_name(keys[i]), value);
	}
}

#define GET(column) static void get_##column(const struct cli_cell *c, struct mu_buf *out)
static const Mu__PartitionConf no_part = MU__PARTITION_CONF__INIT;

static const Mu__PartitionConf *part_of(const struct cli_cell *c)
{
	const Mu__PartitionRow *p = c->group->partition;

	return p && p->conf ? p->conf : &no_part;
}

static const Mu__NodeRow *first(const struct cli_cell *c)
{
	return c->group->count ? c->group->node[0] : NULL;
}

static void put_mark(struct mu_buf *out, const char *text, bool differ)
{
	mu_buf_printf(out, "%s%s", text, differ ? "+" : "");
}

/* The least value of FN over the group, with "+" when they differ. */
static void put_least(const struct cli_cell *c, struct mu_buf *out, uint64_t (*fn)(const Mu__NodeRow *))
{
	uint64_t least = 0, most = 0;
	char text[24];

	for (size_t i = 0; i < c->group->count; i++) {
		uint64_t v = fn(c->group->node[i]);

		least = i == 0 || v < least ? v : least;
		most = v > most ? v : most;
	}
	snprintf(text, sizeof text, "%" PRIu64, least);
	put_mark(out, text, most > least);
}

static uint64_t value_cpus(const Mu__NodeRow *n)
{
	return cli_node_cpus(n);
}
static uint64_t value_memory(const Mu__NodeRow *n)
{
	return cli_node_memory(n);
}
static uint64_t value_sockets(const Mu__NodeRow *n)
{
	return cli_node_sockets(n);
}
static uint64_t value_cores(const Mu__NodeRow *n)
{
	return cli_node_cores(n);
}
static uint64_t value_threads(const Mu__NodeRow *n)
{
	return cli_node_threads(n);
}
static uint64_t value_weight(const Mu__NodeRow *n)
{
	return n->conf && n->conf->has_weight ? n->conf->weight : 1;
}

GET(cpus)
{
	put_least(c, out, value_cpus);
}
GET(memory)
{
	put_least(c, out, value_memory);
}
GET(sockets)
{
	put_least(c, out, value_sockets);
}
GET(cores)
{
	put_least(c, out, value_cores);
}
GET(threads)
{
	put_least(c, out, value_threads);
}
GET(weight)
{
	put_least(c, out, value_weight);
}
GET(disk)
{
	put_least(c, out, cli_node_disk);
}

GET(sct)
{
	put_least(c, out, value_sockets);
	mu_buf_str(out, ":");
	put_least(c, out, value_cores);
	mu_buf_str(out, ":");
	put_least(c, out, value_threads);
}

GET(load)
{
	uint32_t least = 0, most = 0;

	for (size_t i = 0; i < c->group->count; i++) {
		uint32_t v = c->group->node[i]->load_centi;

		least = i == 0 || v < least ? v : least;
		most = v > most ? v : most;
	}
	if (!c->group->count)
		mu_buf_str(out, "N/A");
	else if (most == least)
		mu_buf_printf(out, "%u.%02u", least / 100, least % 100);
	else
		mu_buf_printf(out, "%u.%02u-%u.%02u", least / 100, least % 100, most / 100, most % 100);
}

GET(free_mem)
{
	uint64_t least = 0, most = 0;

	for (size_t i = 0; i < c->group->count; i++) {
		uint64_t v = c->group->node[i]->free_mem_mib;

		least = i == 0 || v < least ? v : least;
		most = v > most ? v : most;
	}
	if (!most)
		mu_buf_str(out, "N/A");
	else if (most == least)
		mu_buf_printf(out, "%" PRIu64, least);
	else
		mu_buf_printf(out, "%" PRIu64 "-%" PRIu64, least, most);
}

GET(alloc_mem)
{
	mu_buf_printf(out, "%" PRIu64, first(c) ? first(c)->alloc_mem_mib : 0);
}
GET(partition)
{
	mu_buf_printf(out, "%s%s", part_of(c)->name ? part_of(c)->name : "N/A",
		      part_of(c)->is_default ? "*" : "");
}
GET(partition_name)
{
	mu_buf_str(out, part_of(c)->name ? part_of(c)->name : "N/A");
}
GET(nodes)
{
	mu_buf_printf(out, "%zu", c->group->count);
}
GET(comment)
{
	mu_buf_str(out, first(c) && first(c)->comment ? first(c)->comment : "(null)");
}
GET(extra)
{
	mu_buf_str(out, first(c) && first(c)->extra ? first(c)->extra : "(null)");
}
GET(reservation)
{
	mu_buf_str(out, first(c) && first(c)->reservation ? first(c)->reservation : "");
}
GET(cluster)
{
	mu_buf_str(out, c->cluster ? c->cluster : "N/A");
}
GET(root)
{
	mu_buf_str(out, part_of(c)->root_only ? "yes" : "no");
}
GET(alloc_nodes)
{
	mu_buf_str(out, part_of(c)->alloc_nodes ? part_of(c)->alloc_nodes : "all");
}
GET(preempt)
{
	for (const char *mode = part_of(c)->preempt_mode ? part_of(c)->preempt_mode : "OFF"; *mode; mode++)
		mu_buf_printf(out, "%c", toupper((unsigned char)*mode));
}
GET(job_factor)
{
	mu_buf_printf(out, "%u", part_of(c)->has_priority_job_factor ? part_of(c)->priority_job_factor : 1);
}
GET(tier)
{
	mu_buf_printf(out, "%u", part_of(c)->has_priority_tier ? part_of(c)->priority_tier : 1);
}

GET(avail)
{
	const char *state = part_of(c)->state;

	mu_buf_str(out, !part_of(c)->name	      ? "n/a"
			: !state		      ? "up"
			: strcmp(state, "UP") == 0    ? "up"
			: strcmp(state, "DOWN") == 0  ? "down"
			: strcmp(state, "DRAIN") == 0 ? "drain"
						      : "inactive");
}

static void put_limit(struct mu_buf *out, bool has, int64_t sec, const char *unlimited)
{
	char text[32];

	if (!has || sec < 0) {
		mu_buf_str(out, unlimited);
		return;
	}
	mu_span_print(sec, 1, text);
	mu_buf_str(out, text);
}

GET(time)
{
	put_limit(out, part_of(c)->has_max_time_sec, part_of(c)->max_time_sec,
		  part_of(c)->name ? "infinite" : "n/a");
}
GET(default_time)
{
	put_limit(out, part_of(c)->has_default_time_sec, part_of(c)->default_time_sec, "n/a");
}

GET(max_cpus)
{
	if (part_of(c)->has_max_cpus_node)
		mu_buf_printf(out, "%u", part_of(c)->max_cpus_node);
	else
		mu_buf_str(out, "UNLIMITED");
}

GET(size)
{
	const Mu__PartitionConf *p = part_of(c);
	uint32_t min = p->min_nodes ? p->min_nodes : 1;

	if (!p->has_max_nodes)
		mu_buf_printf(out, "%u-infinite", min);
	else if (p->max_nodes == min)
		mu_buf_printf(out, "%u", min);
	else
		mu_buf_printf(out, "%u-%u", min, p->max_nodes);
}

GET(groups)
{
	const Mu__PartitionConf *p = part_of(c);

	for (size_t i = 0; i < p->n_allow_groups; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", p->allow_groups[i]);
	if (!p->n_allow_groups)
		mu_buf_str(out, "all");
}

void cli_partition_node_sets(const Mu__PartitionConf *p, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map members = {0};
	size_t count, sets = 0;
	char **names;

	if (!p->nodes || mu_hostlist_expand(p->nodes, 1 << 20, &arena, &names, &count, NULL))
		return;
	for (size_t i = 0; strcasecmp(p->nodes, "ALL") != 0 && i < p->n_node; i++)
		mu_map_put_str(&members, p->node[i], p->node[i]);
	for (size_t i = 0; i < count; i++)
		if (!mu_map_get_str(&members, names[i]))
			mu_buf_printf(out, "%s%s", sets++ ? "," : "", names[i]);
}

const char *cli_partition_exclusive(const Mu__PartitionConf *p)
{
	if (mu_partition_ExclusiveTopo(p))
		return "TOPO";
	if (p->exclusive_user)
		return "USER";
	return p->oversubscribe && strcmp(p->oversubscribe, "EXCLUSIVE") == 0 ? "NODE" : "NO";
}

GET(exclusive)
{
	mu_buf_str(out, cli_partition_exclusive(part_of(c)));
}

GET(oversubscribe)
{
	const char *o = part_of(c)->oversubscribe;

	mu_buf_str(out, o && *o ? o : "NO");
}

static void put_state(const struct cli_cell *c, struct mu_buf *out, bool compact)
{
	const Mu__NodeRow *n = first(c);
	char text[64];

	if (!n) {
		mu_buf_str(out, "n/a");
		return;
	}
	mu_node_state_print(cli_node_shown_base(n), n->flags, mu_node_busy_cpus(n), cli_node_cpus(n), compact, text);
	mu_buf_str(out, text);
}

GET(state)
{
	put_state(c, out, true);
}
GET(state_long)
{
	put_state(c, out, false);
}
GET(state_complete)
{
	const Mu__NodeRow *n = first(c);
	char text[128];

	if (!n) {
		mu_buf_str(out, "n/a");
		return;
	}
	cli_node_state_flags(n, text);
	for (char *p = text; *p; p++)
		*p = *p >= 'A' && *p <= 'Z' ? (char)(*p + 32) : *p;
	mu_buf_str(out, text);
}

GET(node_list)
{
	const char **names = mu_arena_alloc(c->arena, (c->group->count + 1) * sizeof *names);

	for (size_t i = 0; i < c->group->count; i++)
		names[i] = c->group->node[i]->name;
	mu_hostlist_fold_sorted(names, c->group->count, out);
}

GET(host)
{
	const Mu__NodeRow *n = first(c);

	mu_buf_str(out, !n						     ? ""
			: n->set_hostname ? n->set_hostname
			: n->conf && n->conf->hostname && *n->conf->hostname ? n->conf->hostname
									     : n->name);
}

GET(addr)
{
	const Mu__NodeRow *n = first(c);

	mu_buf_str(out, n ? cli_node_address(n) : "");
}

GET(port)
{
	mu_buf_printf(out, "%u", first(c) ? first(c)->port : 0);
}
GET(version)
{
	mu_buf_str(out, first(c) && first(c)->version ? first(c)->version : "");
}

GET(features)
{
	const Mu__NodeRow *n = first(c);

	if (!n || !n->conf || !n->conf->n_feature)
		mu_buf_str(out, "(null)");
	for (size_t i = 0; n && n->conf && i < n->conf->n_feature; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", n->conf->feature[i]);
}

GET(active_features)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **active;
	size_t count = mu_active_features(first(c) ? first(c)->conf : NULL, &arena, &active);

	mu_buf_str(out, count ? "" : "(null)");
	for (size_t i = 0; i < count; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", active[i]);
}

GET(gres)
{
	size_t before = out->len;

	if (first(c))
		cli_node_gres(first(c), out);
	if (out->len == before)
		mu_buf_str(out, "(null)");
}

GET(gres_used)
{
	size_t before = out->len;

	if (first(c))
		cli_node_gres_used(first(c), out);
	if (out->len == before)
		mu_buf_str(out, "(null)");
}

GET(reason)
{
	const Mu__NodeRow *n = first(c);

	mu_buf_str(out, n && n->reason && *n->reason ? n->reason : "none");
}

static bool has_reason(const Mu__NodeRow *n)
{
	return n && n->reason && *n->reason;
}

GET(timestamp)
{
	char text[CLI_DATE_MAX];

	if (!has_reason(first(c)) || !first(c)->reason_usec) {
		mu_buf_str(out, "Unknown");
		return;
	}
	cli_date_print(first(c)->reason_usec, text);
	mu_buf_str(out, text);
}

GET(user)
{
	if (has_reason(first(c)))
		mu_buf_str(out, first(c)->reason_user ? first(c)->reason_user
						      : cli_user_name(c->arena, first(c)->reason_uid));
	else
		mu_buf_str(out, "Unknown");
}

GET(user_long)
{
	const Mu__NodeRow *n = first(c);

	if (has_reason(n))
		mu_buf_printf(out, "%s(%u)",
			      n->reason_user ? n->reason_user : cli_user_name(c->arena, n->reason_uid),
			      n->reason_uid);
	else
		mu_buf_str(out, "Unknown");
}

void cli_group_nodes(const struct cli_group *g, size_t ret[4])
{
	for (size_t i = 0; i < g->count; i++) {
		const Mu__NodeRow *n = g->node[i];

		if (n->base_state == NODE_IDLE && (n->alloc_cpus || (n->flags & NODE_FLAG_COMPLETING)))
			ret[0]++;
		else if (n->base_state == NODE_IDLE && !(n->flags & NODE_FLAG_DRAIN))
			ret[1]++;
		else
			ret[2]++;
		ret[3]++;
	}
}

void cli_group_cpus(const struct cli_group *g, size_t ret[4])
{
	for (size_t i = 0; i < g->count; i++) {
		const Mu__NodeRow *n = g->node[i];
		uint32_t cpus = cli_node_cpus(n), used = MU_MIN(n->alloc_cpus - MU_MIN(n->alloc_cpus, n->completing_cpus), cpus);
		bool other = n->base_state != NODE_IDLE || n->flags & NODE_FLAG_DRAIN;

		ret[3] += cpus;
		ret[0] += used;
		ret[other ? 2 : 1] += cpus - used;
	}
}

GET(node_ai)
{
	size_t n[4] = {0};

	cli_group_nodes(c->group, n);
	mu_buf_printf(out, "%zu/%zu", n[0], n[1]);
}

GET(node_aiot)
{
	size_t n[4] = {0};

	cli_group_nodes(c->group, n);
	mu_buf_printf(out, "%zu/%zu/%zu/%zu", n[0], n[1], n[2], n[3]);
}

GET(cpu_aiot)
{
	size_t n[4] = {0};

	cli_group_cpus(c->group, n);
	mu_buf_printf(out, "%zu/%zu/%zu/%zu", n[0], n[1], n[2], n[3]);
}

static const struct cli_column node_columns[] = {
#define MU_COLUMN_NODE(letter, name, heading, flags, getter, ...) {letter, name, heading, 20, flags, get_##getter},
#include "proto/value/columns.def"
};
const struct cli_columns cli_node_columns = {node_columns, sizeof node_columns / sizeof *node_columns};
