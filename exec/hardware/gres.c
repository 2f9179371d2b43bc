/* exec/hardware/gres.c: assigns devices to GRES units. */
#include "exec/hardware/gres.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "proto/base/bits.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"

/* The state of one exe_gres_take. */
struct join {
	bool any_vendor; /* AutoDetect=full */
	struct exe_inventory *inv;
	struct mu_arena *arena;
	const Mu__GpuReport *found;
	const Mu__GpuMap *previous;
	bool detect;			     /* AutoDetect is on and a scan is there */
	bool taken[EXE_GPUS_MAX];	     /* by card of FOUND */
	size_t entry_of[EXE_GRES_UNITS_MAX]; /* by unit: its entry in the configuration */
	int code;			     /* the first error */
	struct mu_err *err;
};

int exe_device_stat(const char *path, struct exe_device *ret, struct mu_err *err)
{
	struct stat st;
	if (stat(path, &st))
		return mu_fail(err, MU_ENOENT, "gres device File=%s: %s", path, strerror(errno));
	if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
		return mu_fail(err, MU_EINVAL, "gres device File=%s is not a device", path);
	*ret = (struct exe_device){S_ISBLK(st.st_mode) ? 'b' : 'c', major(st.st_rdev), minor(st.st_rdev)};
	return 0;
}

/* ---- cards ---- */

static char *with_underscores(const char *product, struct mu_arena *arena)
{
	char *type = mu_arena_strdup(arena, product ? product : "gpu");
	for (char *p = type; *p; p++)
		if (*p == ' ')
			*p = '_';
		else if (*p >= 'A' && *p <= 'Z')
			*p += 'a' - 'A';
	return type;
}

char *exe_gpu_type(const char *product, struct mu_arena *arena)
{
	char *type = with_underscores(product, arena), *mig = strstr(type, "_mig_");
	if (mig)
		memmove(mig, mig + strlen("_mig"), strlen(mig + strlen("_mig")) + 1);
	return type;
}

/* gres.conf(5), Type: a substring of the detected name. Release 0.1.0 kept "_mig" in that name. */
static bool has_type(const struct join *j, const Mu__GpuCard *c, const char *type)
{
	return !*type || strcasestr(exe_gpu_type(c->product, j->arena), type) ||
	       strcasestr(with_underscores(c->product, j->arena), type);
}

/* A card whose UUID is not known is recognized by its bus. Partitions share that, so they need equal names. */
bool exe_gpu_same(const Mu__GpuCard *a, const Mu__GpuCard *b)
{
	if (a->uuid && b->uuid && strcmp(a->uuid, b->uuid) == 0)
		return true;
	return a->private_uuid != b->private_uuid && !a->partition && !b->partition && a->pci && b->pci &&
	       strcmp(a->pci, b->pci) == 0;
}

static const Mu__GpuSlot *slot_of(const struct join *j, const struct exe_unit *u)
{
	for (size_t i = 0; j->previous && strcmp(u->name, "gpu") == 0 && i < j->previous->n_slot; i++) {
		const Mu__GpuSlot *s = j->previous->slot[i];
		if (s->index == u->index && s->card && s->card->uuid && s->card->n_file)
			return s;
	}
	return NULL;
}

/* The cluster's cores whose CPUs are in CPUS, the host's numbers. An emulated node's are taken as they are. */
static char *nearest_cores(const struct join *j, const char *cpus)
{
	const struct exe_inventory *inv = j->inv;
	struct mu_bits near = {0}, cores = {0};
	if (!cpus || mu_bits_parse(&near, cpus, EXE_CPUS_MAX))
		return NULL;
	for (uint32_t k = 0; k < inv->cpus; k++)
		if (mu_bits_test(&near, inv->emulated ? k : inv->host_cpu[k]))
			mu_bits_set(&cores, k / inv->threads_per_core);
	size_t len = mu_bits_print(&cores, NULL, 0);
	char *text = mu_arena_alloc(j->arena, len + 1);
	mu_bits_print(&cores, text, len + 1);
	mu_bits_free(&near);
	mu_bits_free(&cores);
	return *text ? text : NULL;
}

static Mu__GresUnit *row_of(const struct join *j, struct exe_unit *u)
{
	if (!u->row) {
		u->row = mu_arena_alloc(j->arena, sizeof *u->row);
		mu__gres_unit__init(u->row);
	}
	return u->row;
}

/* ---- units ---- */

static void note_trouble(const struct join *j, const char *text)
{
	if (!j->inv->gres_trouble)
		j->inv->gres_trouble = mu_arena_strdup(j->arena, text);
}

/* Gives U the COUNT files. If one is missing, U is not counted. */
static void set_files(struct join *j, struct exe_unit *u, char **file, size_t count)
{
	u->file = file[0];
	u->counted = true;
	u->device_count = 0;
	for (size_t i = 0; i < count && i < EXE_GPU_FILES; i++) {
		struct mu_err err = {0};
		const char *path = mu_arena_printf(j->arena, "%s%s", exe_gpu_root(), file[i]);
		u->path[u->device_count] = access(path, F_OK) == 0 ? path : file[i];
		int code = exe_device_stat(u->path[u->device_count], &u->device[u->device_count], &err);
		if (code == 0) {
			u->device_count++;
			continue;
		}
		u->counted = false;
		note_trouble(j, err.text);
		if (code == MU_EINVAL && !j->code)
			j->code = mu_fail(j->err, code, "%s", err.text);
	}
	if (count > 1) {
		row_of(j, u)->file = file + 1;
		u->row->n_file = count - 1;
	}
}

static void set_card(const struct join *j, struct exe_unit *u, const Mu__GpuCard *c)
{
	u->card = c;
	if (!j->detect)
		return;
	if (j->any_vendor && !c->has_kfd_id)
		u->env &= ~(uint32_t)MU_GPU_ENV_AMD;
	Mu__GresUnit *row = row_of(j, u);
	row->uuid = c->uuid;
	row->pci = c->pci;
	row->product = c->product;
	row->has_mem_mib = c->has_mem_mib;
	row->mem_mib = c->mem_mib;
	row->cores = nearest_cores(j, c->cpus);
}

static void take_card(struct join *j, struct exe_unit *u, size_t at)
{
	Mu__GpuCard *c = j->found->card[at];
	j->taken[at] = true;
	u->card_index = (uint32_t)at;
	set_card(j, u, c);
	if (!u->file)
		set_files(j, u, c->file, c->n_file);
}

/* U stays the card of SLOT, which was not found. Its files are kept unless they now lead to another card. */
static void keep_missing(struct join *j, struct exe_unit *u, const Mu__GpuSlot *slot)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	bool reused = false;
	mu_pb_pack(&slot->card->base, &packed);
	Mu__GpuCard *c =
	    (Mu__GpuCard *)mu_pb_unpack(&mu__gpu_card__descriptor, packed.data, packed.len, j->arena);
	note_trouble(j, mu_arena_printf(j->arena, "GPU %u (%s) was not found", u->index, c->uuid));
	for (size_t i = 0; i < j->found->n_card; i++)
		reused = reused || strcmp(j->found->card[i]->file[0], c->file[0]) == 0;
	if (!u->file && !reused)
		set_files(j, u, c->file, c->n_file);
	u->file = u->file ? u->file : c->file[0];
	set_card(j, u, c);
	u->missing = true;
	u->counted = slot->expected;
}

/* A unit of MultipleFiles is stored as its files joined by commas. */
static void take_listed(struct join *j, struct exe_unit *u, const char *files)
{
	char **file = mu_arena_alloc(j->arena, EXE_GPU_FILES * sizeof *file);
	size_t count = 0;
	for (char *rest = mu_arena_strdup(j->arena, files); rest && count < EXE_GPU_FILES;)
		file[count++] = strsep(&rest, ",");
	set_files(j, u, file, count);
	for (size_t at = 0; j->found && strcmp(u->name, "gpu") == 0 && at < j->found->n_card; at++) {
		const Mu__GpuCard *c = j->found->card[at];
		size_t listed = 0;
		for (size_t i = 0; i < c->n_file * count; i++)
			listed += strcmp(c->file[i / count], file[i % count]) == 0;
		/* Without NVML a card is seen whole, but several files of NVIDIA's are one MIG instance of it. */
		if (j->taken[at] || listed < c->n_file || (!c->mig && strstr(files, "/nvidia-caps/")))
			continue;
		take_card(j, u, at);
		u->counted = u->counted && !c->no_instances;
		return;
	}
	if (j->detect && slot_of(j, u))
		keep_missing(j, u, slot_of(j, u));
}

static bool is_free(const struct join *j, size_t at)
{
	return !j->taken[at] && !j->found->card[at]->no_instances;
}

static void take_previous(struct join *j, struct exe_unit *u)
{
	const Mu__GpuSlot *slot = slot_of(j, u);
	for (size_t at = 0; slot && !u->card && at < j->found->n_card; at++)
		if (is_free(j, at) && exe_gpu_same(j->found->card[at], slot->card))
			take_card(j, u, at);
}

/* Whole cards first: the name of a MIG instance has its card's in it. */
static void take_any(struct join *j, struct exe_unit *u)
{
	const Mu__GpuSlot *slot = slot_of(j, u);
	size_t cards = slot && slot->pinned ? 0 : j->found->n_card;
	for (size_t i = 0; i < 2 * cards; i++) {
		const Mu__GpuCard *c = j->found->card[i % cards];
		if (is_free(j, i % cards) && (i >= cards || !c->mig) && has_type(j, c, u->type)) {
			take_card(j, u, i % cards);
			return;
		}
	}
	if (slot)
		keep_missing(j, u, slot);
	else
		note_trouble(j, mu_arena_printf(j->arena,
						"no card%s%s was found for GPU %u; muster-agent -C "
						"lists the detected types",
						*u->type ? " of type " : "", u->type, u->index));
}

static uint32_t units_of(const struct exe_inventory *inv, const char *name)
{
	uint32_t count = 0;
	for (size_t i = 0; i < inv->unit_count; i++)
		count += strcmp(inv->unit[i].name, name) == 0;
	return count;
}

/* An entry without files after one with files of the same kind is what Gres= counts beyond gres.conf. */
static bool lacks_devices(const struct exe_inventory *inv, const Mu__GresHave *have)
{
	const struct exe_unit *last = inv->unit_count ? &inv->unit[inv->unit_count - 1] : NULL;
	return last && !strcmp(last->name, have->name) && !strcmp(last->type, have->type ? have->type : "");
}

/* A counter (licences of a tool, bandwidth) may be large; only what has a device is kept unit by unit. */
static void add_entry(struct join *j, const Mu__GresConf *g)
{
	struct exe_inventory *inv = j->inv;
	Mu__GresHave *have = mu_arena_alloc(j->arena, sizeof *have);
	mu__gres_have__init(have);
	have->name = g->name ? g->name : mu_arena_strdup(j->arena, "");
	have->type = g->type;
	have->cores = g->cores;
	have->has_count = have->has_first_index = 1;
	have->first_index = units_of(inv, have->name);
	uint64_t units = g->n_file ? g->n_file : j->detect && strcmp(have->name, "gpu") == 0 ? g->count : 0;
	have->count = units || lacks_devices(inv, have) ? 0 : g->count;
	if (units > EXE_GRES_UNITS_MAX - inv->unit_count) {
		j->code =
		    mu_fail(j->err, MU_ELIMIT, "more than %d gres devices on one node", EXE_GRES_UNITS_MAX);
		units = 0;
	}
	for (uint32_t i = 0; i < units; i++) {
		j->entry_of[inv->unit_count] = inv->gres_count;
		struct exe_unit *u = &inv->unit[inv->unit_count++];
		*u = (struct exe_unit){.name = have->name,
				       .type = g->type ? g->type : "",
				       .index = have->first_index + i,
				       .env = g->has_env ? g->env : MU_GPU_ENV_ALL};
		if (g->n_file)
			take_listed(j, u, g->file[i]);
	}
	have->file = mu_arena_alloc(j->arena, (units + 1) * sizeof *have->file);
	have->unit = mu_arena_alloc(j->arena, (units + 1) * sizeof *have->unit);
	inv->gres[inv->gres_count++] = have;
}

/* ---- links ---- */

static void configured_links(const struct join *j, struct exe_unit *u, const Mu__GresConf *g, size_t at)
{
	const char *p = at < g->n_links ? g->links[at] : NULL;
	if (!p || !*p)
		return;
	Mu__GresUnit *row = row_of(j, u);
	row->cores = row->cores ? row->cores : g->cores;
	row->link = mu_arena_alloc(j->arena, EXE_GRES_UNITS_MAX * sizeof *row->link);
	for (; *p && row->n_link < EXE_GRES_UNITS_MAX; p += strcspn(p, ","), p += *p == ',')
		row->link[row->n_link++] = (int32_t)strtol(p, NULL, 10);
}

/* What is counted by card becomes counted by unit. */
static void detected_links(const struct join *j, struct exe_unit *u)
{
	const struct exe_inventory *inv = j->inv;
	if (!j->detect || !u->card || u->missing || !u->card->n_link || u->row->n_link)
		return;
	u->row->n_link = units_of(inv, u->name);
	u->row->link = mu_arena_alloc(j->arena, u->row->n_link * sizeof *u->row->link);
	for (size_t k = 0; k < inv->unit_count; k++) {
		const struct exe_unit *v = &inv->unit[k];
		if (v->card && !v->missing && v->card_index < u->card->n_link)
			u->row->link[v->index] = u->card->link[v->card_index];
	}
}

/* ---- the whole ---- */

/* Fills the entries that are registered. They describe each unit if anything is known of one. */
static void fill_entries(struct join *j, const Mu__NodeConf *conf)
{
	struct exe_inventory *inv = j->inv;
	for (size_t i = 0; i < inv->unit_count; i++) {
		struct exe_unit *u = &inv->unit[i];
		Mu__GresHave *have = inv->gres[j->entry_of[i]];
		configured_links(j, u, conf->gres[j->entry_of[i]], u->index - have->first_index);
		detected_links(j, u);
		if (!u->counted)
			continue;
		bool known = have->n_unit || u->row;
		have->unit[have->n_file] = row_of(j, u);
		have->file[have->n_file++] = mu_arena_strdup(j->arena, u->file);
		have->count++;
		have->n_unit = known ? have->n_file : 0;
	}
}

static char *layout_of(const Mu__NodeConf *conf, struct mu_arena *arena)
{
	char *text = mu_arena_strdup(arena, conf->gpu_detect ? conf->gpu_detect : "off");
	for (size_t i = 0; i < conf->n_gres; i++) {
		const Mu__GresConf *g = conf->gres[i];
		if (!g->name || strcmp(g->name, "gpu") != 0)
			continue;
		text = mu_arena_printf(arena, "%s %s:%llu", text, g->type ? g->type : "",
				       (unsigned long long)g->count);
		for (size_t k = 0; k < g->n_file; k++)
			text = mu_arena_printf(arena, "%s:%s", text, g->file[k]);
	}
	return text;
}

int exe_gres_take(struct exe_inventory *inv, const Mu__NodeConf *conf, const Mu__GpuReport *found,
		  const Mu__GpuMap *previous, struct mu_err *err)
{
	struct mu_arena arena = {0};
	struct join j = {
	    .inv = inv, .arena = &arena, .found = found, .detect = found && conf->gpu_detect, .err = err};
	j.any_vendor = conf->gpu_detect && strcmp(conf->gpu_detect, EXE_GPU_ANY) == 0;
	if (previous && previous->layout && strcmp(previous->layout, layout_of(conf, &arena)) == 0)
		j.previous = previous;
	inv->unit_count = inv->gres_count = 0;
	inv->gres_trouble = NULL;
	inv->gpus = found;
	inv->gres = mu_arena_alloc(&arena, (conf->n_gres + 1) * sizeof *inv->gres);
	for (size_t i = 0; i < conf->n_gres; i++)
		add_entry(&j, conf->gres[i]);
	for (size_t i = 0; found && i < inv->unit_count; i++)
		if (!inv->unit[i].file)
			take_previous(&j, &inv->unit[i]);
	for (size_t i = 0; found && i < inv->unit_count; i++)
		if (!inv->unit[i].file)
			take_any(&j, &inv->unit[i]);
	fill_entries(&j, conf);
	mu_arena_free(&inv->gres_arena); /* only now: PREVIOUS may borrow from it */
	inv->gres_arena = arena;
	return j.code;
}

Mu__GpuMap *exe_gres_map(const struct exe_inventory *inv, const Mu__NodeConf *conf, struct mu_arena *arena)
{
	Mu__GpuMap *map = mu_arena_alloc(arena, sizeof *map);
	mu__gpu_map__init(map);
	map->layout = layout_of(conf, arena);
	map->slot = mu_arena_alloc(arena, (inv->unit_count + 1) * sizeof *map->slot);
	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		if (!u->card || u->card->no_instances)
			continue;
		Mu__GpuSlot *slot = map->slot[map->n_slot++] = mu_arena_alloc(arena, sizeof *slot);
		mu__gpu_slot__init(slot);
		slot->has_index = 1;
		slot->index = u->index;
		slot->card = mu_arena_dup(arena, u->card, sizeof *u->card);
	}
	return map;
}
