/* sched/state/inventory.c: what a node has: the configuration where it says, else what the node said of itself; and
 * whether what it said is enough. */
#include "proto/config/conf.h"
#include "proto/config/line_keys.h"
#include "proto/base/min_max.h"
#include "proto/config/node_figures.h"
#include "sched/gres/gpu_shares.h"
#include "proto/config/keys.h"
#include "sched/record/released_options.h"
#include "sched/state/digest.h"
#include "sched/record/intern.h"
#include "sched/state/inventory.h"
#include "sched/state/room.h"
#include "sched/record/state.h"

#include <stdlib.h>

static uint32_t conf_cpus(const Mu__NodeConf *c)
{
	if (c->cpus)
		return c->cpus;
	uint64_t product =
	    (uint64_t)c->sockets * c->cores_per_socket * (c->threads_per_core ? c->threads_per_core : 1);
	return product <= SCH_CPUS_PER_NODE ? (uint32_t)product : SCH_CPUS_PER_NODE;
}

/* slurm.conf(5), CPUs: it may count the cores or sockets of a node with several threads per core. */
static bool counts_cores(const struct sch_state *st, const Mu__NodeConf *c)
{
	uint64_t cores = (uint64_t)(c->boards ? c->boards : 1) * c->sockets * c->cores_per_socket;
	return sch__since(st, SCH_LEVEL_CORES_AS_CPUS) && c->cpus && c->cpus <= cores;
}

static bool same_as_configured(const Mu__GresHave *have, const Mu__GresConf *c)
{
	return sch__same(c->name, have->name) && sch__same(c->type, have->type) && c->count == have->count &&
	       (!have->n_gpu_shares ||
		(have->n_gpu_shares == c->n_gpu_shares && have->has_all_sharing == c->has_all_sharing &&
		 have->all_sharing == c->all_sharing &&
		 memcmp(have->gpu_shares, c->gpu_shares, c->n_gpu_shares * sizeof(c->gpu_shares[0])) == 0));
}

/* Shares that an older program configured are not divided by GPU type, so only their totals are compared. */
static bool same_gres(const struct sch_state *st, const Mu__NodeRow *row, const Mu__NodeConf *c)
{
	bool divided_now = false, divided_next = false;
	uint64_t surplus[SCH_SHARE_KINDS] = {0};
	size_t i = 0, k = 0;
	for (size_t g = 0; g < row->n_gres; g++)
		divided_now = divided_now || row->gres[g]->n_gpu_shares;
	for (size_t g = 0; g < c->n_gres; g++)
		divided_next = divided_next || c->gres[g]->n_gpu_shares;
	bool by_totals = sch__since(st, SCH_LEVEL_GPU_SHARES) && !(divided_now && divided_next);
	while (i < row->n_gres || k < c->n_gres) {
		enum sch_share_kind have = i < row->n_gres ? sch__share_kind(row->gres[i]->name) : SCH_SHARE_NONE;
		enum sch_share_kind want = k < c->n_gres ? sch__share_kind(c->gres[k]->name) : SCH_SHARE_NONE;
		if (by_totals && have != SCH_SHARE_NONE)
			surplus[have] += row->gres[i++]->count;
		else if (by_totals && want != SCH_SHARE_NONE)
			surplus[want] -= c->gres[k++]->count;
		else if (i == row->n_gres || k == c->n_gres || !same_as_configured(row->gres[i++], c->gres[k++]))
			return false;
	}
	return !surplus[SCH_SHARE_SHARD] && !surplus[SCH_SHARE_MPS];
}

static bool same_gres_lines(const Mu__NodeConf *a, const Mu__NodeConf *b)
{
	bool same = a && a->n_gres == b->n_gres;
	for (size_t i = 0; same && i < a->n_gres; i++) {
		const Mu__GresConf *x = a->gres[i], *y = b->gres[i];
		same = sch__same(x->name, y->name) && sch__same(x->type, y->type) && x->count == y->count &&
		       x->all_sharing == y->all_sharing && x->n_gpu_shares == y->n_gpu_shares;
		for (size_t k = 0; same && k < x->n_gpu_shares; k++)
			same = x->gpu_shares[k] == y->gpu_shares[k];
	}
	return same;
}

/* The device file with that INDEX among those of the resource NAME, or NULL. */
static const char *file_of(const Mu__NodeConf *c, const char *name, size_t index)
{
	for (size_t i = 0; i < c->n_gres; i++) {
		if (!sch__same(c->gres[i]->name, name))
			continue;
		if (index < c->gres[i]->n_file)
			return c->gres[i]->file[index];
		index -= c->gres[i]->n_file;
	}
	return NULL;
}

/* Whether B has each device file of A, under the same index. */
static bool keeps_files(const Mu__NodeConf *a, const Mu__NodeConf *b)
{
	for (size_t i = 0; i < a->n_gres; i++) {
		const char *name = a->gres[i]->name, *file;
		for (size_t k = 0; a->gres[i]->n_file && (file = file_of(a, name, k)); k++)
			if (!sch__same(file, file_of(b, name, k)))
				return false;
	}
	return true;
}

bool sch__inventory_same(const struct sch_state *st, const struct sch_node *n, const Mu__NodeConf *c)
{
	bool same_threads = !c->threads_per_core || c->threads_per_core == sch__tpc(n) ||
			    (counts_cores(st, c) && sch__tpc(n) == 1);
	if ((conf_cpus(c) && conf_cpus(c) != n->row->cpus) || !same_threads)
		return false;
	if (!c->n_gres && !(n->row->conf && n->row->conf->n_gres))
		return true;
	if (sch__since(st, SCH_LEVEL_BUSY_FILES) && n->row->conf &&
	    !(keeps_files(n->row->conf, c) && keeps_files(c, n->row->conf)))
		return false;
	/* The row may differ from an unchanged configuration after scontrol update Gres=. */
	return (sch__since(st, SCH_LEVEL_COMMANDS) && same_gres_lines(n->row->conf, c)) || same_gres(st, n->row, c);
}

static void cpu_shape(const struct sch_state *st, Mu__NodeRow *row, const Mu__NodeConf *c,
		      const Mu__NodeRow *said)
{
	uint32_t cpus = conf_cpus(c) ? conf_cpus(c) : said && said->cpus ? said->cpus : row->cpus;
	uint32_t threads = c->threads_per_core				? c->threads_per_core
			   : said && said->threads_per_core && !c->cpus ? said->threads_per_core
			   : row->threads_per_core			? row->threads_per_core
									: 1;
	uint32_t sockets = c->sockets		   ? c->sockets
			   : said && said->sockets ? said->sockets
			   : row->sockets	   ? row->sockets
						   : 1;
	if ((cpus && cpus % threads) || counts_cores(st, c))
		threads = 1;
	/* Earlier releases stored the sockets of all boards if they followed from CPUs. */
	if (c->boards > 1 && c->sockets && (uint64_t)c->boards * sockets <= cpus / threads / MU_MAX(c->cores_per_socket, 1) &&
	    sch__since(st, SCH_LEVEL_LINE_SYNONYMS))
		sockets *= c->boards;
	if (cpus && cpus < sockets * threads)
		sockets = 1;
	SCH_SET(row, cpus, cpus);
	SCH_SET(row, threads_per_core, threads);
	SCH_SET(row, sockets, sockets);
	SCH_SET(row, cores_per_socket, c->cores_per_socket ? c->cores_per_socket : cpus / sockets / threads);
}

static Mu__GresHave *have_new(const char *name, const char *type, uint64_t count, char *const *file,
			      size_t n_file, const char *cores)
{
	Mu__GresHave *h = calloc(1, sizeof(*h));
	if (!h)
		abort();
	mu__gres_have__init(h);
	h->name = sch__strdup(name);
	h->type = sch__strdup(type);
	h->cores = sch__strdup(cores);
	SCH_SET(h, count, count);
	h->file = calloc(n_file + 1, sizeof(h->file[0]));
	if (!h->file)
		abort();
	for (size_t i = 0; i < n_file; i++)
		h->file[i] = sch__copy_text(file[i] ? file[i] : "");
	h->n_file = n_file;
	return h;
}

static void set_shares(Mu__GresHave *h, const uint32_t *by_gpu, size_t gpus, bool has_all_sharing, bool all_sharing)
{
	if (!gpus || gpus > SCH_SHARED_GPUS_MAX)
		return;
	h->gpu_shares = calloc(gpus, sizeof(by_gpu[0]));
	if (!h->gpu_shares)
		abort();
	memcpy(h->gpu_shares, by_gpu, gpus * sizeof(by_gpu[0]));
	h->n_gpu_shares = gpus;
	h->has_all_sharing = has_all_sharing;
	h->all_sharing = all_sharing;
}

static void gres_clear(Mu__NodeRow *row)
{
	for (size_t i = 0; i < row->n_gres; i++)
		mu__gres_have__free_unpacked(row->gres[i], NULL);
	free(row->gres);
	row->gres = NULL;
	row->n_gres = 0;
}

void sch__inventory_first_index(Mu__NodeRow *row)
{
	for (size_t i = 0; i < row->n_gres; i++) {
		uint32_t first = 0;
		for (size_t k = 0; k < i; k++)
			if (sch__same(row->gres[k]->name, row->gres[i]->name))
				first += (uint32_t)row->gres[k]->count;
		SCH_SET(row->gres[i], first_index, first);
	}
}

static bool same_entry(const Mu__GresHave *a, const Mu__GresHave *b)
{
	return sch__same(a->name, b->name) && sch__same(a->type, b->type) && a->count == b->count;
}

static void units_clear(Mu__GresHave *h)
{
	for (size_t i = 0; i < h->n_unit; i++)
		mu__gres_unit__free_unpacked(h->unit[i], NULL);
	free(h->unit);
	h->unit = NULL;
	h->n_unit = 0;
}

/* What FROM knows of each of its devices, which are H's too: with their files where the configuration names
 * none. */
static void units_take(Mu__GresHave *h, const Mu__GresHave *from)
{
	if (from->n_unit != h->count || (h->n_file && h->n_file != from->n_unit))
		return;
	units_clear(h);
	h->unit = calloc(from->n_unit + 1, sizeof(h->unit[0]));
	char **file = calloc(from->n_unit + 1, sizeof(file[0]));
	if (!h->unit || !file)
		abort();
	for (; h->n_unit < from->n_unit; h->n_unit++) {
		h->unit[h->n_unit] = sch__copy_message(&from->unit[h->n_unit]->base);
		file[h->n_unit] = sch__copy_text(h->n_unit < from->n_file ? from->file[h->n_unit] : "");
	}
	for (size_t i = 0; i < h->n_file; i++)
		free(h->file[i]);
	free(h->file);
	h->file = file;
	h->n_file = h->n_unit;
}

/* An entry of its own for each that the configuration has, else for each that the node said. What is known of
 * the devices is what was said last. */
static void gres_set(Mu__NodeRow *row, const Mu__NodeConf *c, const Mu__NodeRow *said)
{
	if ((!c->n_gres && !said) || c->gres_updated)
		return;
	const Mu__NodeRow *known = said ? said : row;
	size_t count = c->n_gres ? c->n_gres : said->n_gres;
	Mu__GresHave **list = calloc(count + 1, sizeof(list[0]));
	if (!list)
		abort();
	for (size_t i = 0; i < count; i++) {
		list[i] = c->n_gres
			      ? have_new(c->gres[i]->name, c->gres[i]->type, c->gres[i]->count,
					 c->gres[i]->file, c->gres[i]->n_file, c->gres[i]->cores)
			      : have_new(said->gres[i]->name, said->gres[i]->type, said->gres[i]->count,
					 said->gres[i]->file, said->gres[i]->n_file, said->gres[i]->cores);
		if (c->n_gres)
			set_shares(list[i], c->gres[i]->gpu_shares, c->gres[i]->n_gpu_shares,
				   c->gres[i]->has_all_sharing, c->gres[i]->all_sharing);
		if (i < known->n_gres && same_entry(list[i], known->gres[i]))
			units_take(list[i], known->gres[i]);
	}
	gres_clear(row);
	row->gres = list;
	row->n_gres = count;
	sch__inventory_first_index(row);
}

/* ---- scontrol update Gres= ---- */

static bool is_counter(const char *name, const Mu__GresHave *have)
{
	return !sch__same(name, "gpu") && sch__share_kind(name) == SCH_SHARE_NONE && !(have && (have->n_file || have->n_unit));
}

static bool names_entry(const Mu__GresAsk *ask, const Mu__GresHave *have)
{
	return sch__same(ask->name, have->name) && (!ask->type || sch__same(ask->type, have->type));
}

/* 0 if the update drops the entry. */
static uint64_t updated_count(const Mu__NodeUpdate *u, const Mu__GresHave *have)
{
	for (size_t i = 0; i < u->n_gres; i++)
		if (names_entry(u->gres[i], have))
			return u->gres[i]->count;
	return 0;
}

struct named_entries {
	size_t entries;
	uint64_t units;
	bool counter;
};

static struct named_entries named_entries(const Mu__NodeRow *row, const Mu__GresAsk *ask)
{
	struct named_entries named = {.counter = is_counter(ask->name, NULL)};
	for (size_t i = 0; i < row->n_gres; i++) {
		if (sch__same(ask->name, row->gres[i]->name))
			named.counter = named.counter && is_counter(ask->name, row->gres[i]);
		if (names_entry(ask, row->gres[i])) {
			named.entries++;
			named.units += row->gres[i]->count;
		}
	}
	return named;
}

/* Devices are numbered across the entries of a name, and shares refer to the numbers of GPUs. */
static bool needs_entry(const Mu__GresHave *kept, const Mu__GresHave *dropped)
{
	return !is_counter(dropped->name, dropped) &&
	       (sch__same(kept->name, dropped->name) ||
		(sch__same(dropped->name, "gpu") && sch__share_kind(kept->name) != SCH_SHARE_NONE));
}

/* Allocations refer to entries and units by number, so a node with jobs must keep the numbers in use. */
static bool can_resize_in_use(const struct sch_node *n, size_t entry, uint64_t count)
{
	for (size_t i = entry + 1; i < n->row->n_gres; i++)
		if (sch__same(n->row->gres[i]->name, n->row->gres[entry]->name))
			return false;
	if (count > SCH_CPUS_PER_NODE || n->row->gres[entry]->count > SCH_CPUS_PER_NODE)
		return count > SCH_CPUS_PER_NODE && n->row->gres[entry]->count > SCH_CPUS_PER_NODE && count >= n->room.gres[entry].count;
	return count >= n->room.gres[entry].count && mu_bits_next(&n->room.gres[entry].used, (uint32_t)count) == UINT32_MAX;
}

int sch__inventory_check_update(const struct sch_state *st, const struct sch_node *n, const Mu__NodeUpdate *u,
				struct mu_err *err)
{
	const Mu__NodeRow *row = n->row;
	size_t added = 0;
	bool needs_idle = false;
	for (size_t i = 0; i < u->n_gres; i++) {
		const Mu__GresAsk *ask = u->gres[i];
		if (!ask->name || i >= SCH_GRES_PER_NODE)
			return sch__refuse(err, MU_EGRES);
		struct named_entries named = named_entries(row, ask);
		if (!named.entries && !mu_list_has(mu_conf_GresTypes(sch__conf(st)), ask->name))
			return mu_fail(err, MU_EGRES, "%s: %s is not in GresTypes", mu_strerror(MU_EGRES), ask->name);
		if (ask->count && ask->count != named.units && (!named.counter || named.entries > 1))
			return mu_fail(err, MU_EGRES, "%s: %s of %s can only be kept or set to 0; use slurm.conf and scontrol reconfigure",
				       mu_strerror(MU_EGRES), ask->name, row->name);
		for (size_t k = 0; k < row->n_gres && ask->count != named.units; k++)
			needs_idle = needs_idle || (names_entry(ask, row->gres[k]) && !can_resize_in_use(n, k, ask->count));
		added += ask->count && !named.entries;
	}
	for (size_t i = 0; i < row->n_gres; i++) {
		if (updated_count(u, row->gres[i]))
			continue;
		needs_idle = true;
		for (size_t k = 0; k < row->n_gres; k++)
			if (updated_count(u, row->gres[k]) && needs_entry(row->gres[k], row->gres[i]))
				return mu_fail(err, MU_EGRES, "%s: remove all %s devices of %s, and their shares, or none",
					       mu_strerror(MU_EGRES), row->gres[i]->name, row->name);
	}
	if (row->n_gres + added > SCH_GRES_PER_NODE)
		return mu_fail(err, MU_ELIMIT, "Node %s can have at most %u generic resources", row->name, SCH_GRES_PER_NODE);
	if (n->hold_count && (needs_idle || added))
		return mu_fail(err, MU_EBUSY, "Node %s has jobs; drain it before adding or removing a resource, or taking "
					      "away units that are in use", row->name);
	return 0;
}

static void add_and_drop_entries(Mu__NodeRow *row, const Mu__NodeUpdate *u)
{
	Mu__GresHave **list = calloc(row->n_gres + u->n_gres + 1, sizeof(Mu__GresHave *));
	size_t count = 0;
	if (!list)
		abort();
	for (size_t i = 0; i < row->n_gres; i++)
		if (updated_count(u, row->gres[i]))
			list[count++] = sch__copy_message(&row->gres[i]->base);
	for (size_t i = 0; i < u->n_gres; i++)
		if (u->gres[i]->count && !named_entries(row, u->gres[i]).entries)
			list[count++] = have_new(u->gres[i]->name, u->gres[i]->type, u->gres[i]->count, NULL, 0, NULL);
	gres_clear(row);
	row->gres = list;
	row->n_gres = count;
}

void sch__inventory_update(struct sch_node *n, const Mu__NodeUpdate *u)
{
	Mu__NodeRow *row = n->row;
	SCH_SET(row->conf, gres_updated, true);
	for (size_t i = 0; i < u->n_gres; i++)
		for (size_t k = 0; k < row->n_gres; k++)
			if (u->gres[i]->count && names_entry(u->gres[i], row->gres[k]) && named_entries(row, u->gres[i]).entries == 1)
				SCH_SET(row->gres[k], count, u->gres[i]->count);
	if (n->hold_count)
		return;
	sch__room_free(&n->room, n);
	add_and_drop_entries(row, u);
	sch__inventory_first_index(row);
	free(n->sharing);
	n->sharing = sch__sharing_new(row);
	sch__room_init(&n->room, n);
}

/* ---- faults ---- */

static bool holds_unit(struct sch_job *j, uint32_t attempt, const struct sch_node *n, uint32_t entry,
		       uint32_t index)
{
	const struct sch_alloc *a = sch__alloc_on(j, attempt, n);
	for (uint32_t i = 0; a && i < a->got_count; i++) {
		if (a->got[i].entry == entry && mu_bits_test(&a->got[i].index, index))
			return true;
		for (uint32_t k = 0; k < a->got[i].share_count; k++)
			if (a->got[i].share[k].gpu == index && sch__same(n->row->gres[entry]->name, "gpu"))
				return true;
	}
	return false;
}

const char *sch__inventory_held_fault(struct sch_job *j, const struct sch_node *n, uint32_t *ret_index)
{
	for (uint32_t g = 0; g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		for (uint32_t u = 0; u < have->n_unit; u++) {
			if (sch__same(have->unit[u]->fault, NULL) || !holds_unit(j, j->attempt, n, g, have->first_index + u))
				continue;
			*ret_index = have->first_index + u;
			return have->unit[u]->fault;
		}
	}
	return NULL;
}

/* The job with the device is told; it may go on. */
static void tell_holders(struct sch_ev *ev, const struct sch_node *n, uint32_t entry, uint32_t index,
			 const char *what)
{
	for (uint32_t i = 0; i < n->hold_count; i++) {
		struct sch_job *j = n->hold[i].job;
		if (!holds_unit(j, n->hold[i].attempt, n, entry, index))
			continue;
		sch__str_set(ev->st, &j->run->note,
			     mu_arena_printf(ev->arena, "node %s, %s", n->row->name, what));
		sch__touch(ev->st, &j->rec);
	}
}

/* sinfo -R shows 20 characters of a reason, which a UUID would fill. */
static bool puts_fault_first(const struct sch_state *st)
{
	if (sch__since(st, SCH_LEVEL_COMPAT_DRAIN_REASON) && sch__released_option_acts(st, SCH_COMPAT_DRAIN_REASON))
		return false;
	return sch__since(st, SCH_LEVEL_RESUME);
}

const char *sch__inventory_faults(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRow *said)
{
	const char *all = NULL;
	for (uint32_t g = 0; g < n->row->n_gres && g < said->n_gres; g++) {
		Mu__GresHave *have = n->row->gres[g];
		const Mu__GresHave *now = said->gres[g];
		if (!same_entry(have, now) || now->n_unit != have->count)
			continue;
		for (uint32_t u = 0; u < now->n_unit; u++) {
			const Mu__GresUnit *unit = now->unit[u];
			const char *old = u < have->n_unit ? have->unit[u]->fault : NULL;
			if (!unit->fault || !*unit->fault || sch__same(old, unit->fault))
				continue;
			const char *what =
			    mu_arena_printf(ev->arena, "%s %u (%s): %s", have->name, have->first_index + u,
					    unit->uuid ? unit->uuid : "no UUID", unit->fault);
			tell_holders(ev, n, g, have->first_index + u, what);
			if (puts_fault_first(ev->st))
				what = mu_arena_printf(ev->arena, "%s %u: %s (%s)", have->name, have->first_index + u,
						       unit->fault, unit->uuid ? unit->uuid : "no UUID");
			all = all ? mu_arena_printf(ev->arena, "%s; %s", all, what) : what;
		}
		units_take(have, now);
	}
	return all;
}

/* Whole cores: of those a job could use only a part, it gets none. */
void sch__inventory_spec(struct sch_node *n)
{
	const Mu__NodeConf *c = n->row->conf;
	uint32_t tpc = sch__tpc(n), cpus = n->row->cpus, count = c ? c->core_spec_count * tpc : 0;
	struct mu_bits named = {0};
	const char *list = mu_node_CPUSpecList(c);
	mu_bits_free(&n->spec);
	if (list && mu_bits_parse(&named, list, SCH_CPUS_PER_NODE - 1))
		mu_bits_free(&named);
	for (uint32_t b = 0; count && b < cpus && !list; b++)
		if (mu_node_cpu_is_specialized(n->row, cpus, count, b))
			mu_bits_set(&named, b);
	for (uint32_t b = mu_bits_next(&named, 0); b < cpus; b = mu_bits_next(&named, (b / tpc + 1) * tpc))
		for (uint32_t t = b / tpc * tpc; t < b / tpc * tpc + tpc && t < cpus; t++)
			mu_bits_set(&n->spec, t);
	mu_bits_free(&named);
	n->spec_cpus = mu_bits_count(&n->spec);
}

bool sch__inventory_spreads_spec(const struct sch_state *st, const struct sch_node *n)
{
	const Mu__NodeRow *row = n->row;
	bool has_equal_sockets = (uint64_t)row->sockets * row->cores_per_socket * sch__tpc(n) == row->cpus;

	if (!has_equal_sockets || !(row->conf->core_spec_count || mu_node_CPUSpecList(row->conf) || st->config.spec_usage))
		return false;
	return sch__since(st, SCH_LEVEL_SPREAD_CORE_SPEC) &&
	       !sch__released_option_acts(st, SCH_COMPAT_CORE_SPEC);
}

/* Only for a node on which nothing is held: its room is made anew. A node with jobs keeps what it has. */
void sch__inventory_set(const struct sch_state *st, struct sch_node *n, const Mu__NodeRow *said)
{
	const Mu__NodeConf *c = n->row->conf;
	uint64_t mem = c->real_memory_mib	       ? c->real_memory_mib
		       : said && said->real_memory_mib ? said->real_memory_mib
						       : n->row->real_memory_mib;
	uint64_t tmp = c->tmp_disk_mib		    ? c->tmp_disk_mib
		       : said && said->tmp_disk_mib ? said->tmp_disk_mib
						    : n->row->tmp_disk_mib;
	SCH_SET(n->row, real_memory_mib, mem);
	SCH_SET(n->row, tmp_disk_mib, tmp);
	if (n->hold_count) {
		sch__inventory_spec(n);
		return;
	}
	sch__room_free(&n->room, n);
	cpu_shape(st, n->row, c, said);
	SCH_SET(n->row, spreads_core_spec, sch__inventory_spreads_spec(st, n));
	gres_set(n->row, c, said);
	free(n->sharing);
	n->sharing = sch__sharing_new(n->row);
	sch__inventory_spec(n);
	sch__room_init(&n->room, n);
	n->inventory_level = st->cluster->level;
}

/* Why what the node said is less than its configuration promises, in ARENA; NULL when it is enough. */
const char *sch__inventory_short(const struct sch_state *st, const struct sch_node *n, const Mu__NodeRow *said,
				 struct mu_arena *arena)
{
	const Mu__NodeConf *c = n->row->conf;
	uint32_t percent = n->row->flags & NODE_FLAG_CLOUD ? 90 : 100; /* slurm.conf(5), node_reg_mem_percent */
	if (st->config.reg_mem_percent && st->config.reg_mem_percent <= 100 && sch__since(st, SCH_LEVEL_POWER))
		percent = st->config.reg_mem_percent;
	if (conf_cpus(c) && said->cpus < conf_cpus(c))
		return mu_arena_printf(arena,
				       "Low socket*core*thread count, Low CPUs (reported:%u, configured:%u)",
				       said->cpus, conf_cpus(c));
	if (c->real_memory_mib && said->real_memory_mib < c->real_memory_mib - c->real_memory_mib / 100 * (100 - percent))
		return mu_arena_printf(arena, "Low RealMemory (reported:%llu < %u.00%% of configured:%llu)",
				       (unsigned long long)said->real_memory_mib, percent,
				       (unsigned long long)c->real_memory_mib);
	if (c->tmp_disk_mib && said->tmp_disk_mib < c->tmp_disk_mib)
		return "Low TmpDisk";
	for (size_t i = 0; i < c->n_gres; i++) {
		uint64_t want = 0, have = 0;
		for (size_t k = 0; k < c->n_gres; k++)
			want += sch__same(c->gres[k]->name, c->gres[i]->name) ? c->gres[k]->count : 0;
		for (size_t k = 0; k < said->n_gres; k++)
			have += sch__same(said->gres[k]->name, c->gres[i]->name) ? said->gres[k]->count : 0;
		if (have < want)
			return mu_arena_printf(
			    arena, "gres/%s count reported lower than configured (%llu < %llu)",
			    c->gres[i]->name, (unsigned long long)have, (unsigned long long)want);
	}
	return NULL;
}
