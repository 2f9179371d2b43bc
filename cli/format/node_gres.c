/* cli/format/node_gres.c: the generic resources of a node, and those that a job holds on it, as text.
 *
 * A node has an entry for each line of gres.conf. Entries of the same name and type are printed as one. */
#include <inttypes.h>

#include "cli/format/column.h"
#include "proto/base/bits.h"
#include "proto/base/compare.h"
#include "proto/value/gpu_drain.h"

/* All entries of one name and type. */
struct kind {
	const char *name, *type;
	uint64_t count, used;
	bool has_devices;
	struct mu_bits cores, used_index, faulty_index;
};

static void kind_done(struct kind *k)
{
	mu_bits_free(&k->cores);
	mu_bits_free(&k->used_index);
	mu_bits_free(&k->faulty_index);
}

static void add_cores(struct mu_bits *cores, const char *list)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits more = {0};

	if (list && mu_bits_parse(&more, list, UINT16_MAX) == 0)
		mu_bits_or(cores, &more);
}

/* Adds up the kind of entry FIRST. Returns false if an earlier entry is of that kind. */
static bool sum_kind(const Mu__NodeRow *node, size_t first, struct kind *ret)
{
	ret->name = node->gres[first]->name;
	ret->type = node->gres[first]->type;
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *entry = node->gres[i];

		if (!mu_same_text(entry->name, ret->name) || !mu_same_text(entry->type, ret->type))
			continue;
		if (i < first)
			return false;
		ret->count += entry->count;
		ret->used += entry->used;
		ret->has_devices = ret->has_devices || cli_gres_has_devices(entry);
		add_cores(&ret->cores, entry->cores);
		for (size_t k = 0; k < entry->n_used_index; k++)
			mu_bits_set(&ret->used_index, entry->first_index + entry->used_index[k]);
		for (size_t k = 0; k < node->n_gpu_drain; k++)
			if (mu_gpu_entry_of(node, node->gpu_drain[k]->index) == entry)
				mu_bits_set(&ret->faulty_index, node->gpu_drain[k]->index);
		for (uint32_t k = 0; k < entry->n_unit; k++) {
			add_cores(&ret->cores, entry->unit[k]->cores);
			if (entry->unit[k]->fault && *entry->unit[k]->fault)
				mu_bits_set(&ret->faulty_index, entry->first_index + k);
		}
	}
	return true;
}

/* GPUs are numbered even without device files, because jobs get the numbers in CUDA_VISIBLE_DEVICES. */
bool cli_gres_has_devices(const Mu__GresHave *entry)
{
	return entry->n_file || entry->n_unit || mu_same_text(entry->name, "gpu");
}

/* "gpu:a100", after a comma unless OUT still ends at FROM. */
static void put_name(const char *name, const char *type, size_t from, struct mu_buf *out)
{
	mu_buf_printf(out, "%s%s%s%s", out->len > from ? "," : "", name ? name : "", type && *type ? ":" : "",
		      type ? type : "");
}

static void put_bits(const char *label, const struct mu_bits *bits, struct mu_buf *out)
{
	size_t len = mu_bits_print(bits, NULL, 0);

	mu_buf_printf(out, "(%s:%s", label, len ? "" : "N/A");
	mu_bits_print(bits, (char *)mu_buf_grow(out, len), len + 1);
	mu_buf_str(out, ")");
}

/* "(2/4,0/4)": the shares that are allocated, and all, on each GPU. */
static void put_shares(Mu__GpuShare *const *share, size_t count, struct mu_buf *out)
{
	for (size_t i = 0; i < count; i++)
		mu_buf_printf(out, "%s%u/%u%s", i ? "," : "(", share[i]->count, share[i]->total,
			      i + 1 == count ? ")" : "");
}

static void put_shares_used(const Mu__GresHave *entry, struct mu_buf *out)
{
	const char *before = "(";

	put_shares(entry->share, entry->n_share, out);
	for (size_t i = 0; !entry->n_share && i < entry->n_gpu_shares; i++)
		if (entry->gpu_shares[i]) {
			mu_buf_printf(out, "%s0/%u", before, entry->gpu_shares[i]);
			before = ",";
		}
	mu_buf_str(out, *before == ',' ? ")" : "");
}

static void put_sockets(const Mu__NodeRow *node, const struct mu_bits *cores, struct mu_buf *out)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits sockets = {0};
	uint32_t each = node->cores_per_socket ? node->cores_per_socket
			: node->conf	       ? node->conf->cores_per_socket
					       : 0;

	for (uint32_t core = mu_bits_next(cores, 0); core != UINT32_MAX; core = mu_bits_next(cores, core + 1))
		mu_bits_set(&sockets, each ? core / each : 0);
	if (mu_bits_count(&sockets))
		put_bits("S", &sockets, out);
}

static void put_configured(const Mu__NodeConf *conf, struct mu_buf *out)
{
	size_t from = out->len;

	for (size_t i = 0; i < conf->n_gres; i++) {
		const Mu__GresConf *entry = conf->gres[i];
		uint64_t count = 0;
		bool first = true;

		for (size_t k = 0; k < conf->n_gres; k++) {
			if (mu_same_text(conf->gres[k]->name, entry->name) &&
			    mu_same_text(conf->gres[k]->type, entry->type)) {
				first = first && k >= i;
				count += conf->gres[k]->count;
			}
		}
		if (!first)
			continue;
		put_name(entry->name, entry->type, from, out);
		mu_buf_printf(out, ":%" PRIu64, count);
	}
}

void cli_node_gres(const Mu__NodeRow *n, struct mu_buf *out)
{
	size_t from = out->len;

	if (!n->n_gres && n->conf && !n->conf->gres_updated)
		put_configured(n->conf, out);
	for (size_t i = 0; i < n->n_gres; i++) {
		MU_CLEANUP(kind_done) struct kind kind = {0};

		if (!sum_kind(n, i, &kind))
			continue;
		put_name(kind.name, kind.type, from, out);
		mu_buf_printf(out, ":%" PRIu64, kind.count);
		put_sockets(n, &kind.cores, out);
	}
}

static bool is_shares(const Mu__GresHave *entry)
{
	return entry->n_share || entry->n_gpu_shares;
}

void cli_node_gres_used(const Mu__NodeRow *n, struct mu_buf *out)
{
	size_t from = out->len;
	bool shared = false;

	for (size_t i = 0; i < n->n_gres; i++)
		shared = shared || is_shares(n->gres[i]);
	for (size_t i = 0; i < n->n_gres; i++) {
		MU_CLEANUP(kind_done) struct kind kind = {0};

		if (!sum_kind(n, i, &kind))
			continue;
		bool typed = kind.type && *kind.type;
		/* Slurm lists indexes only for devices that have a type, are shared or are bound to cores. */
		bool indexes = kind.has_devices && (typed || shared || mu_bits_count(&kind.cores));

		put_name(kind.name, typed || !(indexes || is_shares(n->gres[i])) ? kind.type : "(null)", from,
			 out);
		mu_buf_printf(out, ":%" PRIu64, kind.used);
		if (indexes)
			put_bits("IDX", &kind.used_index, out);
		put_shares_used(n->gres[i], out);
	}
}

void cli_node_gres_drain(const Mu__NodeRow *n, struct mu_buf *out)
{
	size_t from = out->len;

	for (size_t i = 0; i < n->n_gres; i++) {
		MU_CLEANUP(kind_done) struct kind kind = {0};

		if (!sum_kind(n, i, &kind) || !mu_bits_count(&kind.faulty_index))
			continue;
		put_name(kind.name, kind.type, from, out);
		mu_buf_printf(out, ":%u", mu_bits_count(&kind.faulty_index));
		put_bits("IDX", &kind.faulty_index, out);
	}
	if (out->len == from)
		mu_buf_str(out, "N/A");
}

void cli_node_gres_given(const Mu__AllocNode *n, struct mu_buf *out)
{
	size_t from = out->len;

	for (size_t i = 0; i < n->n_gres; i++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits index = {0};
		const Mu__GresGot *entry = n->gres[i];
		uint64_t count = 0;
		bool first = true;

		for (size_t k = 0; k < n->n_gres; k++) {
			if (!mu_same_text(n->gres[k]->name, entry->name) ||
			    !mu_same_text(n->gres[k]->type, entry->type))
				continue;
			first = first && k >= i;
			count += n->gres[k]->count;
			for (size_t m = 0; m < n->gres[k]->n_index; m++)
				mu_bits_set(&index, n->gres[k]->index[m]);
		}
		if (!first)
			continue;
		put_name(entry->name, entry->type, from, out);
		if (entry->n_share) {
			mu_buf_printf(out, ":%" PRIu64, count);
			put_shares(entry->share, entry->n_share, out);
			continue;
		}
		mu_buf_printf(out, entry->n_index ? ":%" PRIu64 : "(CNT:%" PRIu64 ")", count);
		if (entry->n_index)
			put_bits("IDX", &index, out);
	}
}
