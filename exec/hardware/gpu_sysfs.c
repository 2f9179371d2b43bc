/* exec/hardware/gpu_sysfs.c: cards by what their drivers show below /proc and /sys: AMD's by the compute driver's
 * topology, NVIDIA's without NVML by the driver's list. Names of files and their words are the kernels'
 * public interface. */
#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/hardware/amd_energy.h"
#include "exec/hardware/gpu.h"

enum { LINK_XGMI = 11, ENTRIES_MAX = 4096, PATH_CAP = 512 };

static const char *root_dir;

static Mu__GpuCard *add_card(Mu__GpuReport *report, struct mu_arena *arena)
{
	Mu__GpuCard *c = mu_arena_alloc(arena, sizeof *c);
	mu__gpu_card__init(c);
	c->file = mu_arena_alloc(arena, EXE_GPU_FILES * sizeof *c->file);
	c->has_number = 1;
	c->number = (uint32_t)report->n_card;
	if (!report->card)
		report->card = mu_arena_alloc(arena, EXE_GPUS_MAX * sizeof *report->card);
	report->card[report->n_card++] = c;
	return c;
}

static int by_number(const void *a, const void *b)
{
	unsigned long x = *(const unsigned long *)a, y = *(const unsigned long *)b;
	return x < y ? -1 : x > y;
}

/* Entries of folder PATH that are numbers, ascending; how many. */
static size_t numbers_in(const char *path, unsigned long *ret, size_t cap)
{
	char whole[4096], *end;
	size_t n = 0;
	snprintf(whole, sizeof whole, "%s%s", root_dir, path);
	DIR *d = opendir(whole);
	for (struct dirent *e; d && n < cap && (e = readdir(d));) {
		unsigned long v = strtoul(e->d_name, &end, 10);
		if (e->d_name[0] >= '0' && e->d_name[0] <= '9' && !*end)
			ret[n++] = v;
	}
	if (d)
		closedir(d);
	qsort(ret, n, sizeof *ret, by_number);
	return n;
}

/* The number behind WORD at the beginning of a line of TEXT. */
static uint64_t number_of(const char *text, const char *word)
{
	size_t len = strlen(word);
	for (const char *p = text; p; p = strchr(p, '\n') ? strchr(p, '\n') + 1 : NULL)
		if (strncmp(p, word, len) == 0 && p[len] == ' ')
			return strtoull(p + len + 1, NULL, 10);
	return 0;
}

static uint64_t number_in(const char *folder, const char *file)
{
	char path[PATH_CAP + 64], text[64];
	snprintf(path, sizeof path, "%s/%s", folder, file);
	return exe_gpu_read(root_dir, path, text, sizeof text) ? strtoull(text, NULL, 10) : 0;
}

static char *text_in(const char *folder, const char *file, struct mu_arena *arena)
{
	char path[PATH_CAP + 64], text[512];
	snprintf(path, sizeof path, "%s/%s", folder, file);
	return exe_gpu_read(root_dir, path, text, sizeof text) && *text ? mu_arena_strdup(arena, text) : NULL;
}

static char *bus_of(const char *folder, struct mu_arena *arena)
{
	char path[4096], *end;
	snprintf(path, sizeof path, "%s%s", root_dir, folder);
	char *real = realpath(path, NULL), *slash = real ? strrchr(real, '/') : NULL;
	char *bus = slash && strtoul(slash + 1, &end, 16) + 1 && *end == ':'
			? mu_arena_strdup(arena, slash + 1)
			: NULL;
	free(real);
	return bus;
}

/* ---- AMD ---- */

static const char nodes_dir[] = "/sys/class/kfd/kfd/topology/nodes";

/* The PCI address of a topology node. A partition's number stands in the function bits of location_id. */
static char *bus_of_node(const char *properties, struct mu_arena *arena)
{
	unsigned location = (unsigned)number_of(properties, "location_id") & 0xffff;
	return mu_arena_printf(arena, "%04x:%02x:%02x.0", (unsigned)number_of(properties, "domain"),
			       location >> 8, location >> 3 & 0x1f);
}

static void take_amd(unsigned long node, const char *properties, Mu__GpuReport *report,
		     struct mu_arena *arena)
{
	unsigned long minor = (unsigned long)number_of(properties, "drm_render_minor");
	unsigned long long unique_id = number_of(properties, "unique_id");
	Mu__GpuCard *c = add_card(report, arena);
	const char *folder = mu_arena_printf(arena, "%s/%lu", nodes_dir, node);
	c->sysfs = mu_arena_printf(arena, "/sys/class/drm/renderD%lu/device", minor);
	c->pci = bus_of(c->sysfs, arena);
	/* Partitions after the first are platform devices: the card's own files are at its PCI address. */
	if (!c->pci) {
		c->pci = bus_of_node(properties, arena);
		c->sysfs = mu_arena_printf(arena, "/sys/bus/pci/devices/%s", c->pci);
	}
	c->has_kfd_id = c->has_private_uuid = c->has_partition = c->has_mem_mib = 1;
	c->kfd_id = number_in(folder, "gpu_id");
	c->private_uuid = unique_id == 0;
	c->uuid = unique_id ? mu_arena_printf(arena, "GPU-%016llx", unique_id)
			    : mu_arena_printf(arena, "PCI-%s", c->pci);
	c->product = text_in(c->sysfs, "product_name", arena);
	if (!c->product)
		c->product = text_in(folder, "name", arena);
	c->cpus = text_in(c->sysfs, "local_cpulist", arena);
	c->mem_mib = number_in(c->sysfs, "mem_info_vram_total") >> 20;
	c->file[c->n_file++] = mu_arena_printf(arena, "/dev/dri/renderD%lu", minor);
}

/* If card AT shares its PCI device, it has only its own memory bank, and older kernels give it the same
 * unique_id as the others. Called from the last card to the first, as it renames AT. */
static void take_partition(unsigned long node, size_t at, Mu__GpuReport *report, struct mu_arena *arena)
{
	char path[PATH_CAP], text[1024];
	Mu__GpuCard *c = report->card[at];
	size_t same_before = 0;
	for (size_t k = 0; k < report->n_card; k++) {
		Mu__GpuCard *other = report->card[k];
		c->partition = c->partition || (k != at && strcmp(other->pci, c->pci) == 0);
		if (k < at && strcmp(other->uuid, c->uuid) == 0) {
			other->private_uuid = c->private_uuid = 1;
			same_before++;
		}
	}
	if (same_before)
		c->uuid = mu_arena_printf(arena, "%s-%zu", c->uuid, same_before);
	snprintf(path, sizeof path, "%s/%lu/mem_banks/0/properties", nodes_dir, node);
	if ((c->partition || !c->mem_mib) && exe_gpu_read(root_dir, path, text, sizeof text))
		c->mem_mib = number_of(text, "size_in_bytes") >> 20;
}

/* Connections of the card on topology node NODE; NODE_OF has the node of each card. */
static void take_xgmi(unsigned long node, const unsigned long *node_of, Mu__GpuCard *c, size_t cards,
		      struct mu_arena *arena)
{
	unsigned long number[64];
	char path[PATH_CAP], text[1024];
	snprintf(path, sizeof path, "%s/%lu/io_links", nodes_dir, node);
	size_t n = numbers_in(path, number, sizeof number / sizeof *number);
	int32_t *link = mu_arena_alloc(arena, cards * sizeof *link);
	bool any = false;
	for (size_t i = 0; i < n; i++) {
		snprintf(path, sizeof path, "%s/%lu/io_links/%lu/properties", nodes_dir, node, number[i]);
		if (!exe_gpu_read(root_dir, path, text, sizeof text) || number_of(text, "type") != LINK_XGMI)
			continue;
		for (size_t k = 0; k < cards; k++)
			if (node_of[k] == number_of(text, "node_to") && node_of[k] != node) {
				link[k]++;
				any = true;
			}
	}
	for (size_t k = 0; k < cards && any; k++)
		if (node_of[k] == node)
			link[k] = -1;
	c->link = any ? link : NULL;
	c->n_link = any ? cards : 0;
}

static int open_kfd(const char *root, struct mu_arena *arena, Mu__GpuReport *report, struct mu_err *err)
{
	unsigned long node[ENTRIES_MAX], node_of[EXE_GPUS_MAX];
	char path[PATH_CAP], text[4096];
	root_dir = root;
	size_t n = numbers_in(nodes_dir, node, ENTRIES_MAX);
	if (n == 0)
		return mu_fail(err, MU_ENOENT, "%s%s: the AMD compute driver is not loaded", root, nodes_dir);
	for (size_t i = 0; i < n && report->n_card < EXE_GPUS_MAX; i++) {
		snprintf(path, sizeof path, "%s/%lu/properties", nodes_dir, node[i]);
		if (!exe_gpu_read(root, path, text, sizeof text) || number_of(text, "simd_count") == 0)
			continue; /* the processor's own node */
		node_of[report->n_card] = node[i];
		take_amd(node[i], text, report, arena);
	}
	for (size_t i = report->n_card; i-- > 0;) {
		take_partition(node_of[i], i, report, arena);
		take_xgmi(node_of[i], node_of, report->card[i], report->n_card, arena);
	}
	return 0;
}

static int attach_sysfs(const char *root, const Mu__GpuReport *cards, struct mu_err *err)
{
	(void)cards, (void)err;
	root_dir = root;
	return 0;
}

static void wait_sysfs(unsigned msec, const Mu__GpuReport *cards, struct mu_arena *arena,
		       Mu__GpuReport *report)
{
	(void)cards, (void)arena, (void)report; /* These files announce no events. */
	poll(NULL, 0, (int)msec);
}

static void check_sysfs(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report)
{
	for (uint32_t i = 0; i < cards->n_card; i++)
		if (access(mu_arena_printf(arena, "%s%s", root_dir, cards->card[i]->sysfs), F_OK))
			exe_gpu_condition(report, arena, i, MU_GPU_LOST);
}

static void sample_kfd(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report)
{
	unsigned long pid[ENTRIES_MAX];
	char path[PATH_CAP];
	size_t n = numbers_in("/sys/class/kfd/kfd/proc", pid, ENTRIES_MAX);
	for (size_t k = 0; k < n; k++)
		for (uint32_t i = 0; i < cards->n_card; i++) {
			const Mu__GpuCard *c = cards->card[i];
			char file[64];
			snprintf(path, sizeof path, "/sys/class/kfd/kfd/proc/%lu", pid[k]);
			snprintf(file, sizeof file, "vram_%llu", (unsigned long long)c->kfd_id);
			uint64_t bytes = number_in(path, file);
			/* gpu_busy_percent is of the whole card, so it says nothing of a partition. */
			if (bytes)
				exe_gpu_use(report, arena, i, (uint32_t)pid[k], bytes,
					    c->partition ? 0 : (uint32_t)number_in(c->sysfs, "gpu_busy_percent"));
		}
	for (uint32_t i = 0; i < cards->n_card; i++) {
		const char *busy = cards->card[i]->partition ? NULL : text_in(cards->card[i]->sysfs, "gpu_busy_percent", arena);
		Mu__GpuProcess *total = exe_gpu_total(report, arena, i);
		total->has_mem_bytes = 1;
		total->has_util_percent = busy && *busy;
		total->util_percent = busy ? (uint32_t)strtoul(busy, NULL, 10) : 0;
	}
}

static bool energy_kfd(const Mu__GpuReport *cards, uint32_t at, uint64_t *ret_mj)
{
	return exe_amd_energy(root_dir, cards->card[at]->sysfs, ret_mj);
}

const struct exe_gpu_source exe_gpu_kfd = {"rsmi", open_kfd, attach_sysfs, wait_sysfs, check_sysfs, sample_kfd, energy_kfd};

/* ---- NVIDIA without NVML ---- */

static char *word_behind(const char *text, const char *word, struct mu_arena *arena)
{
	const char *p = strstr(text, word);
	p = p ? p + strlen(word) : "";
	p += strspn(p, " \t");
	size_t len = strcspn(p, "\n");
	return len ? mu_arena_printf(arena, "%.*s", (int)len, p) : NULL;
}

static int open_proc(const char *root, struct mu_arena *arena, Mu__GpuReport *report, struct mu_err *err)
{
	static const char dir[] = "/proc/driver/nvidia/gpus";
	char path[4096], text[4096];
	struct dirent **entry = NULL;
	root_dir = root;
	snprintf(path, sizeof path, "%s%s", root, dir);
	int n = scandir(path, &entry, NULL, alphasort);
	if (n < 0)
		return mu_fail(err, MU_ENOENT, "%s: the NVIDIA driver is not loaded", path);
	for (int i = 0; i < n; i++) {
		uint32_t at = (uint32_t)report->n_card;
		snprintf(path, sizeof path, "%s/%s/information", dir, entry[i]->d_name);
		if (entry[i]->d_name[0] == '.' || at >= EXE_GPUS_MAX ||
		    !exe_gpu_read(root, path, text, sizeof text))
			continue;
		Mu__GpuCard *c = add_card(report, arena);
		const char *minor = word_behind(text, "Device Minor:", arena);
		c->pci = mu_arena_strdup(arena, entry[i]->d_name);
		c->uuid = word_behind(text, "GPU UUID:", arena);
		c->product = word_behind(text, "Model:", arena);
		c->file[c->n_file++] =
		    mu_arena_printf(arena, "/dev/nvidia%lu", minor ? strtoul(minor, NULL, 10) : at);
		/* The driver prints question marks until it has initialized the card. */
		if (!c->uuid || strchr(c->uuid, '?')) {
			c->uuid = mu_arena_printf(arena, "PCI-%s", c->pci);
			c->has_private_uuid = c->private_uuid = 1;
		}
		c->cpus = text_in(mu_arena_printf(arena, "/sys/bus/pci/devices/%s", c->pci), "local_cpulist", arena);
		c->sysfs = mu_arena_printf(arena, "%s/%s", dir, c->pci);
	}
	for (int i = 0; i < n; i++)
		free(entry[i]);
	free(entry);
	return 0;
}

static void sample_proc(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report)
{
	(void)cards, (void)arena, (void)report; /* The driver's list does not say who uses a card. */
}

const struct exe_gpu_source exe_gpu_proc = {"nvidia", open_proc, attach_sysfs, wait_sysfs, check_sysfs, sample_proc, NULL};
