/* exec/hardware/gpu_nvml.c: NVIDIA's cards, through NVML. One process uses this: the watcher. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/hardware/gpu.h"
#include "exec/hardware/nvml_library.h"
#include "proto/base/bits.h"

enum { AFFINITY_WORDS = 128, CPU_BITS = 8 * sizeof(unsigned long), FAULTS_A_TURN = 64, SAMPLES = 1024 };

struct card {
	nvml_device_t device, parent; /* of a part of a card its card, else NULL */
	unsigned gpu_instance, compute_instance;
	unsigned long long sampled_usec;
	unsigned char to_switch, links_up;
	bool has_links; /* NVML has given the state of one */
	int failure; /* why there is no handle; 0: there is one */
};

/* The library's functions, and the cards in the order of the report. */
static struct {
#define FIELD(required, name, arguments) int(*name) arguments;
	NVML_CALLS(FIELD)
#undef FIELD
	nvml_event_set_t events;
	bool has_events;
	struct card card[EXE_GPUS_MAX];
	unsigned char link[EXE_GPUS_MAX][EXE_GPUS_MAX];
} nvml;

static enum mu_condition condition_of_code(int code)
{
	switch (code) {
	case NVML_OK:
		return MU_GPU_NONE;
	case NVML_DRIVER_NOT_LOADED:
		return MU_GPU_NO_DRIVER;
	case NVML_VERSION_MISMATCH:
		return MU_GPU_VERSION_MISMATCH;
	case NVML_IN_USE:
	case NVML_NOT_READY:
		return MU_GPU_STARTING;
	case NVML_RESET_REQUIRED:
		return MU_GPU_RESET_REQUIRED;
	case NVML_GPU_IS_LOST:
	case NVML_NOT_FOUND:
		return MU_GPU_LOST;
	default:
		return MU_GPU_DRIVER_ERROR;
	}
}

static const char *error_text(int code)
{
	return mu_condition_rule(condition_of_code(code))->text;
}

/* An error that names no card proves none to be broken. */
static enum mu_condition condition_of_driver(int code)
{
	enum mu_condition condition = condition_of_code(code);
	return mu_condition_rule(condition)->state == MU_DEVICE_BROKEN ? MU_GPU_DRIVER_ERROR : condition;
}

/* Without ALL_CARDS, a card is opened only by asking for its handle, so that the others can be reset. */
static int load(bool all_cards, uint32_t *ret_condition, struct mu_err *err)
{
	struct exe_nvml_calls calls;
	*ret_condition = MU_GPU_NO_LIBRARY;
	if (exe_nvml_load(&calls, err))
		return MU_ENOENT;
	/* The structure begins with these pointers, in this order. */
	memset(&nvml, 0, sizeof nvml);
	memcpy(&nvml, &calls, sizeof calls);
	bool attaches = all_cards || !nvml.nvmlInitWithFlags;
	int code = attaches ? nvml.nvmlInit_v2() : nvml.nvmlInitWithFlags(NVML_INIT_NO_ATTACH);
	*ret_condition = condition_of_driver(code);
	return code ? mu_fail(err, MU_EIO, "cannot initialize NVML: %s (error %d)", error_text(code), code) : 0;
}

/* ---- stock ---- */

static Mu__GpuCard *add_card(Mu__GpuReport *report, struct mu_arena *arena, nvml_device_t device)
{
	char name[128] = "", uuid[128] = "";
	struct nvml_memory memory = {0};
	if (report->n_card >= EXE_GPUS_MAX || nvml.nvmlDeviceGetUUID(device, uuid, sizeof uuid))
		return NULL;
	nvml.nvmlDeviceGetName(device, name, sizeof name);
	nvml.nvmlDeviceGetMemoryInfo(device, &memory);
	Mu__GpuCard *c = mu_arena_alloc(arena, sizeof *c);
	mu__gpu_card__init(c);
	c->uuid = mu_arena_strdup(arena, uuid);
	c->product = mu_arena_strdup(arena, name);
	c->has_mem_mib = c->has_number = c->has_by_nvml = c->by_nvml = 1;
	c->has_numa_node = nvml.nvmlDeviceGetNumaNodeId && nvml.nvmlDeviceGetNumaNodeId(device, &c->numa_node) == NVML_OK;
	c->mem_mib = memory.total >> 20;
	c->file = mu_arena_alloc(arena, EXE_GPU_FILES * sizeof *c->file);
	nvml.card[report->n_card] = (struct card){.device = device};
	report->card[report->n_card++] = c;
	return c;
}

static char *nearest_cpus(nvml_device_t device, struct mu_arena *arena)
{
	unsigned long set[AFFINITY_WORDS] = {0};
	struct mu_bits cpus = {0};
	if (!nvml.nvmlDeviceGetCpuAffinity || nvml.nvmlDeviceGetCpuAffinity(device, AFFINITY_WORDS, set))
		return NULL;
	for (uint32_t i = 0; i < AFFINITY_WORDS * CPU_BITS; i++)
		if (set[i / CPU_BITS] >> (i % CPU_BITS) & 1)
			mu_bits_set(&cpus, i);
	size_t len = mu_bits_print(&cpus, NULL, 0);
	char *text = mu_arena_alloc(arena, len + 1);
	mu_bits_print(&cpus, text, len + 1);
	mu_bits_free(&cpus);
	return *text ? text : NULL;
}

/* The driver names the device file of each right to use a part in lines such as "gpu0/gi3/access 30". */
static void add_capability(const char *minors, const char *right, Mu__GpuCard *c, struct mu_arena *arena)
{
	size_t len = strlen(right);
	for (const char *line = minors; line && *line;
	     line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL)
		if (strncmp(line, right, len) == 0 && line[len] == ' ' && c->n_file < EXE_GPU_FILES)
			c->file[c->n_file++] = mu_arena_printf(arena, "/dev/nvidia-caps/nvidia-cap%lu",
							       strtoul(line + len + 1, NULL, 10));
}

static void part_files(const char *minors, unsigned number, struct card *s, Mu__GpuCard *c,
		       struct mu_arena *arena)
{
	char right[64];
	nvml.nvmlDeviceGetGpuInstanceId(s->device, &s->gpu_instance);
	nvml.nvmlDeviceGetComputeInstanceId(s->device, &s->compute_instance);
	snprintf(right, sizeof right, "gpu%u/gi%u/access", number, s->gpu_instance);
	add_capability(minors, right, c, arena);
	snprintf(right, sizeof right, "gpu%u/gi%u/ci%u/access", number, s->gpu_instance, s->compute_instance);
	add_capability(minors, right, c, arena);
}

/* The parts that DEVICE is cut into; how many. */
static unsigned add_parts(const char *minors, unsigned minor, nvml_device_t device, Mu__GpuCard *whole,
			  Mu__GpuReport *report, struct mu_arena *arena)
{
	unsigned on = 0, pending, most = 0, added = 0;
	if (!nvml.nvmlDeviceGetMigMode || !nvml.nvmlDeviceGetMaxMigDeviceCount ||
	    !nvml.nvmlDeviceGetMigDeviceHandleByIndex || !nvml.nvmlDeviceGetGpuInstanceId ||
	    !nvml.nvmlDeviceGetComputeInstanceId || nvml.nvmlDeviceGetMigMode(device, &on, &pending) || !on ||
	    nvml.nvmlDeviceGetMaxMigDeviceCount(device, &most))
		return 0;
	for (unsigned i = 0; i < most && i < EXE_GPUS_MAX; i++) {
		nvml_device_t part;
		if (nvml.nvmlDeviceGetMigDeviceHandleByIndex(device, i, &part))
			continue;
		Mu__GpuCard *c = add_card(report, arena, part);
		if (!c)
			break;
		struct card *s = &nvml.card[report->n_card - 1];
		s->parent = device;
		c->has_mig = c->mig = 1;
		c->pci = whole->pci;
		c->cpus = whole->cpus;
		c->has_on_fabric = c->on_fabric = whole->on_fabric;
		c->has_not_persistent = c->not_persistent = whole->not_persistent;
		c->file[c->n_file++] = whole->file[0];
		part_files(minors, minor, s, c, arena);
		c->has_gpu_instance = 1;
		c->gpu_instance = s->gpu_instance;
		added++;
	}
	whole->has_no_instances = whole->no_instances = added == 0;
	return added;
}

/* False if the card is not on an NVLink fabric. */
static bool read_fabric(nvml_device_t device, struct nvml_fabric *ret)
{
	*ret = (struct nvml_fabric){.version = NVML_FABRIC_V2};
	return nvml.nvmlDeviceGetGpuFabricInfoV && nvml.nvmlDeviceGetGpuFabricInfoV(device, ret) == NVML_OK &&
	       ret->state != NVML_FABRIC_NONE;
}

/* On NVSwitch systems CUDA cannot start until the fabric manager has registered the card. */
static enum mu_condition fabric_condition(nvml_device_t device)
{
	struct nvml_fabric fabric;
	if (!read_fabric(device, &fabric))
		return MU_GPU_NONE;
	if (fabric.state != NVML_FABRIC_COMPLETED)
		return MU_GPU_FABRIC_REGISTERING;
	return fabric.status == NVML_OK ? MU_GPU_NONE : MU_GPU_FABRIC_FAILED;
}

static bool health_shows(const struct nvml_fabric *fabric, unsigned shift)
{
	return (fabric->health_mask >> shift & 3) == 1;
}

static enum mu_condition fabric_health(nvml_device_t device)
{
	struct nvml_fabric fabric;
	if (!read_fabric(device, &fabric) || fabric.state != NVML_FABRIC_COMPLETED)
		return MU_GPU_NONE;
	if (health_shows(&fabric, NVML_HEALTH_ROUTE_UNHEALTHY) || (fabric.health_mask >> NVML_HEALTH_CONFIGURATION & 15) > 1)
		return MU_GPU_FABRIC_UNHEALTHY;
	bool recovers = health_shows(&fabric, NVML_HEALTH_ROUTE_RECOVERY) || health_shows(&fabric, NVML_HEALTH_TIMEOUT_RECOVERY);
	if (health_shows(&fabric, NVML_HEALTH_DEGRADED_BANDWIDTH))
		return MU_FABRIC_NVLINK_DEGRADED;
	return recovers ? MU_GPU_FABRIC_RECOVERING : MU_GPU_NONE;
}

/* A scan cannot tell which of the cards that it lacks had which error, so a doubt about one counts for all. */
static void note_missing(Mu__GpuReport *report, int code, struct mu_arena *arena)
{
	if (code != NVML_GPU_IS_LOST)
		report->trouble = mu_arena_printf(arena, "%s (NVML error %d)", error_text(code), code);
	if (report->has_missing_condition &&
	    mu_condition_rule(report->missing_condition)->state != MU_DEVICE_BROKEN)
		return;
	report->has_missing_condition = 1;
	report->missing_condition = condition_of_code(code);
}

static void take_card(const char *minors, unsigned index, Mu__GpuReport *report, struct mu_arena *arena)
{
	nvml_device_t device;
	struct nvml_pci pci = {0};
	struct nvml_fabric fabric;
	char uuid[128];
	unsigned minor = index, persistent = 1;
	int code = nvml.nvmlDeviceGetHandleByIndex_v2(index, &device);
	if (!code)
		code = nvml.nvmlDeviceGetUUID(device, uuid, sizeof uuid);
	if (code)
		note_missing(report, code, arena);
	Mu__GpuCard *c = code ? NULL : add_card(report, arena, device);
	if (!c)
		return;
	nvml.nvmlDeviceGetPciInfo_v3(device, &pci);
	nvml.nvmlDeviceGetMinorNumber(device, &minor);
	if (nvml.nvmlDeviceGetPersistenceMode && nvml.nvmlDeviceGetPersistenceMode(device, &persistent) == NVML_OK)
		c->has_not_persistent = c->not_persistent = !persistent;
	c->has_on_fabric = c->on_fabric = read_fabric(device, &fabric);
	c->pci = mu_arena_strdup(arena, pci.bus_id);
	c->cpus = nearest_cpus(device, arena);
	c->file[c->n_file++] = mu_arena_printf(arena, "/dev/nvidia%u", minor);
	/* A card in parts is not itself given out; its place goes to the first part. */
	size_t at = report->n_card - 1;
	if (add_parts(minors, minor, device, c, report, arena)) {
		memmove(&report->card[at], &report->card[at + 1],
			(report->n_card - at - 1) * sizeof *report->card);
		memmove(&nvml.card[at], &nvml.card[at + 1], (report->n_card - at - 1) * sizeof *nvml.card);
		report->n_card--;
	}
}

static int card_at(const Mu__GpuReport *report, const char *pci)
{
	for (size_t i = 0; i < report->n_card; i++)
		if (!report->card[i]->mig && report->card[i]->pci &&
		    strcasecmp(report->card[i]->pci, pci) == 0)
			return (int)i;
	return -1;
}

static bool link_sleeps(nvml_device_t device, unsigned link)
{
	struct nvml_field field = {.id = NVML_FIELD_LINK_STATE, .scope = link};
	return nvml.nvmlDeviceGetFieldValues && nvml.nvmlDeviceGetFieldValues(device, 1, &field) == NVML_OK && !field.code &&
	       field.value.number == NVML_LINK_ASLEEP;
}

/* Links go from card to card, or all to a switch that joins every card on it. */
static void count_links(const Mu__GpuReport *report, size_t at)
{
	struct nvml_pci far;
	unsigned active;
	for (unsigned link = 0; link < NVML_LINKS; link++) {
		if (nvml.nvmlDeviceGetNvLinkState(nvml.card[at].device, link, &active))
			continue;
		nvml.card[at].has_links = true;
		if (active || link_sleeps(nvml.card[at].device, link))
			nvml.card[at].links_up++;
		if (!active || nvml.nvmlDeviceGetNvLinkRemotePciInfo_v2(nvml.card[at].device, link, &far))
			continue;
		int to = card_at(report, far.bus_id);
		if (to >= 0 && to != (int)at)
			nvml.link[at][to]++;
		else if (to < 0)
			nvml.card[at].to_switch++;
	}
}

/* NVML does not say how many links a card should have, but the cards on NVSwitches all have as many. MIG mode turns links off,
 * and without persistence mode they may still be training. */
static bool lacks_links(const Mu__GpuReport *report, size_t at)
{
	const Mu__GpuCard *c = report->card[at];
	size_t better = 0;
	if (!nvml.card[at].has_links || c->no_instances || c->not_persistent)
		return false;
	for (size_t i = 0; i < report->n_card; i++)
		if (nvml.card[i].to_switch && nvml.card[i].links_up > nvml.card[at].links_up &&
		    strcmp(report->card[i]->product, c->product) == 0)
			better++;
	return 2 * better > report->n_card;
}

static void take_links(Mu__GpuReport *report, struct mu_arena *arena)
{
	bool any = false;
	for (size_t i = 0;
	     i < report->n_card && nvml.nvmlDeviceGetNvLinkState && nvml.nvmlDeviceGetNvLinkRemotePciInfo_v2;
	     i++)
		if (!report->card[i]->mig)
			count_links(report, i);
	for (uint32_t i = 0; i < report->n_card; i++)
		if (lacks_links(report, i))
			exe_gpu_condition(report, arena, i, MU_FABRIC_NVLINK_DEGRADED);
	for (size_t i = 0; i < report->n_card; i++)
		for (size_t k = 0; k < report->n_card; k++) {
			unsigned a = nvml.card[i].to_switch, b = nvml.card[k].to_switch;
			nvml.link[i][k] += i == k ? 0 : a < b ? (unsigned char)a : (unsigned char)b;
			any = any || nvml.link[i][k];
		}
	for (size_t i = 0; i < report->n_card && any; i++) {
		Mu__GpuCard *c = report->card[i];
		c->link = mu_arena_alloc(arena, report->n_card * sizeof *c->link);
		c->n_link = report->n_card;
		for (size_t k = 0; k < report->n_card; k++)
			c->link[k] = i == k ? -1 : nvml.link[i][k];
	}
}

/* CUDA_DEVICE_ORDER=PCI_BUS_ID; neither the minor number nor NVML's index has to follow it. */
static void number_by_bus(Mu__GpuReport *report)
{
	for (size_t i = 0; i < report->n_card; i++)
		for (size_t k = 0; k < report->n_card; k++) {
			int order = strcasecmp(report->card[k]->pci, report->card[i]->pci);
			report->card[i]->number += order < 0 || (order == 0 && k < i);
		}
}

static void watch_card(size_t at, size_t card_count)
{
	const struct card *s = &nvml.card[at];
	nvml_device_t device = s->parent ? s->parent : s->device;
	/* The other events of a fault repeat an Xid, the ECC count or the recovery action, and name no instance. */
	unsigned long long types = NVML_EVENT_XID, can = types;
	for (size_t k = 0; s->parent && k < card_count; k++)
		if (k != at && nvml.card[k].parent == s->parent && !nvml.card[k].failure)
			return; /* Another part has registered the card. */
	if (nvml.nvmlDeviceGetSupportedEventTypes && nvml.nvmlDeviceGetSupportedEventTypes(device, &can) == NVML_OK)
		types &= can;
	if (nvml.has_events && types)
		nvml.nvmlDeviceRegisterEvents(device, types, nvml.events);
}

static void begin_watch(const Mu__GpuReport *report)
{
	nvml.has_events = nvml.nvmlEventSetCreate && nvml.nvmlDeviceRegisterEvents &&
			  nvml.nvmlEventSetWait_v2 && nvml.nvmlEventSetCreate(&nvml.events) == NVML_OK;
	for (size_t i = 0; i < report->n_card; i++)
		if (!nvml.card[i].failure)
			watch_card(i, i);
}

static int open_nvml(const char *root, struct mu_arena *arena, Mu__GpuReport *report, struct mu_err *err)
{
	static char minors[1 << 18];
	unsigned count = 0;
	int code = load(true, &report->driver_condition, err);
	if (code)
		return code;
	code = nvml.nvmlDeviceGetCount_v2(&count);
	report->driver_condition = condition_of_driver(code);
	if (code)
		return mu_fail(err, MU_EIO, "cannot get the GPU count from NVML: error %d", code);
	exe_gpu_read(root, "/proc/driver/nvidia-caps/mig-minors", minors, sizeof minors);
	report->card = mu_arena_alloc(arena, EXE_GPUS_MAX * sizeof *report->card);
	for (unsigned i = 0; i < count && i < EXE_GPUS_MAX; i++)
		take_card(minors, i, report, arena);
	number_by_bus(report);
	take_links(report, arena);
	begin_watch(report);
	return 0;
}

/* 0, NVML_NOT_FOUND if DEVICE is another one, or NVML's error. */
static int check_uuid(nvml_device_t device, const char *uuid)
{
	char own[128];
	int code = nvml.nvmlDeviceGetUUID(device, own, sizeof own);
	if (code)
		return code;
	return strcmp(own, uuid) == 0 ? NVML_OK : NVML_NOT_FOUND;
}

/* By bus, because a search by UUID or index opens other cards too. 0 or NVML's error. */
static int find_by_bus(const char *bus_id, nvml_device_t *ret)
{
	struct nvml_pci pci;
	unsigned count = 0;
	if (nvml.nvmlDeviceGetHandleByPciBusId_v2)
		return nvml.nvmlDeviceGetHandleByPciBusId_v2(bus_id, ret);
	nvml.nvmlDeviceGetCount_v2(&count);
	for (unsigned i = 0; i < count; i++)
		if (nvml.nvmlDeviceGetHandleByIndex_v2(i, ret) == NVML_OK &&
		    nvml.nvmlDeviceGetPciInfo_v3(*ret, &pci) == NVML_OK && strcasecmp(pci.bus_id, bus_id) == 0)
			return NVML_OK;
	return NVML_NOT_FOUND;
}

static int find_card(const Mu__GpuCard *c, struct card *s)
{
	unsigned most = 0;
	int code = find_by_bus(c->pci, &s->device);
	if (code || !c->mig)
		return code ? code : check_uuid(s->device, c->uuid);
	s->parent = s->device;
	s->gpu_instance = c->gpu_instance;
	if (nvml.nvmlDeviceGetMaxMigDeviceCount && nvml.nvmlDeviceGetMigDeviceHandleByIndex)
		nvml.nvmlDeviceGetMaxMigDeviceCount(s->parent, &most);
	for (unsigned i = 0; i < most && i < EXE_GPUS_MAX; i++)
		if (nvml.nvmlDeviceGetMigDeviceHandleByIndex(s->parent, i, &s->device) == NVML_OK &&
		    check_uuid(s->device, c->uuid) == NVML_OK)
			return NVML_OK;
	return NVML_NOT_FOUND;
}

static int attach_nvml(const char *root, const Mu__GpuReport *cards, struct mu_err *err)
{
	(void)root;
	uint32_t condition;
	int code = load(false, &condition, err);
	if (code)
		return code;
	for (size_t i = 0; i < cards->n_card; i++) {
		nvml.card[i] = (struct card){0};
		nvml.card[i].failure = find_card(cards->card[i], &nvml.card[i]);
	}
	begin_watch(cards);
	return 0;
}

/* ---- health ---- */

/* An event names a card: all of its parts are concerned, unless it names one of them. */
static void take_event(const struct nvml_event *e, const Mu__GpuReport *cards, struct mu_arena *arena,
		       Mu__GpuReport *report)
{
	const unsigned any = ~0U;
	for (uint32_t i = 0; i < cards->n_card; i++) {
		const struct card *s = &nvml.card[i];
		if (s->failure || (s->parent ? s->parent : s->device) != e->device ||
		    (s->parent && e->gpu_instance != any && e->gpu_instance != s->gpu_instance))
			continue;
		Mu__GpuFault *f = exe_gpu_fault(report, arena, i);
		f->has_xid = 1;
		f->xid = (uint32_t)e->data;
	}
}

static void wait_nvml(unsigned msec, const Mu__GpuReport *cards, struct mu_arena *arena,
		      Mu__GpuReport *report)
{
	int code = NVML_NOT_SUPPORTED;
	for (int n = 0; n < FAULTS_A_TURN && nvml.has_events; n++) {
		struct nvml_event e = {0};
		code = nvml.nvmlEventSetWait_v2(nvml.events, &e, n ? 0 : msec);
		if (code)
			break;
		take_event(&e, cards, arena, report);
	}
	/* Without events, or where waiting for them fails at once, the pace is ours. */
	if (code && code != NVML_TIMEOUT)
		poll(NULL, 0, (int)msec);
}

/* What the driver says must happen before the card is used again (Xid 154). */
static enum mu_condition recovery_action(nvml_device_t device)
{
	static const enum mu_condition action[] = {MU_GPU_NONE, MU_GPU_RESET_REQUIRED, MU_GPU_REBOOT_REQUIRED,
						       MU_GPU_DRAIN_P2P, MU_GPU_DRAIN_AND_RESET, MU_GPU_IMEX_RECOVERY};
	struct nvml_field field = {.id = NVML_FIELD_RECOVERY_ACTION};
	if (!nvml.nvmlDeviceGetFieldValues || nvml.nvmlDeviceGetFieldValues(device, 1, &field) || field.code)
		return MU_GPU_NONE;
	return field.value.number < sizeof action / sizeof *action ? action[field.value.number]
								   : MU_GPU_RECOVERY_REQUIRED;
}

/* All of them, because a site may disregard any. A pending row remap does not affect work on the card (NVML's
 * reference, nvmlDeviceGetRemappedRows). */
static uint64_t conditions_of(const struct card *s)
{
	nvml_device_t device = s->parent ? s->parent : s->device;
	struct nvml_memory memory;
	unsigned corrected, remapped, pending, failed = 0;
	int code = s->failure ? s->failure : nvml.nvmlDeviceGetMemoryInfo(s->device, &memory);
	if (code == NVML_NOT_FOUND && s->parent)
		return MU_CONDITION_BIT(MU_GPU_MIG_CHANGED);
	/* GPUs without memory of their own, and MIG cards for some callers, refuse this one query. */
	if (s->failure || (code && code != NVML_NOT_SUPPORTED && code != NVML_NO_PERMISSION))
		return MU_CONDITION_BIT(condition_of_code(code));
	uint64_t set = MU_CONDITION_BIT(recovery_action(device)) | MU_CONDITION_BIT(fabric_condition(device)) |
		       MU_CONDITION_BIT(fabric_health(device));
	if (nvml.nvmlDeviceGetRemappedRows &&
	    nvml.nvmlDeviceGetRemappedRows(device, &corrected, &remapped, &pending, &failed) == NVML_OK && failed)
		set |= MU_CONDITION_BIT(MU_GPU_REMAP_FAILED);
	return set;
}

/* A card that was being reset when the monitor started may have returned. */
static void find_again(const Mu__GpuReport *cards, uint32_t at)
{
	struct card *s = &nvml.card[at];
	s->failure = find_card(cards->card[at], s);
	if (!s->failure)
		watch_card(at, cards->n_card);
}

static void check_nvml(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report)
{
	for (uint32_t i = 0; i < cards->n_card; i++) {
		const struct card *s = &nvml.card[i];
		unsigned long long count;
		if (s->failure)
			find_again(cards, i);
		uint64_t set = conditions_of(s);
		for (uint32_t condition = MU_GPU_NONE + 1; condition < MU_CONDITION_COUNT; condition++)
			if (set & MU_CONDITION_BIT(condition))
				exe_gpu_condition(report, arena, i, condition);
		if (s->failure || !nvml.nvmlDeviceGetTotalEccErrors ||
		    nvml.nvmlDeviceGetTotalEccErrors(s->parent ? s->parent : s->device, NVML_UNCORRECTED,
						     NVML_VOLATILE, &count))
			continue;
		Mu__GpuFault *f = exe_gpu_fault(report, arena, i);
		f->has_uncorrected = 1;
		f->uncorrected = count;
	}
}

/* ---- use ---- */

/* What PID did on the card since the last look: the most of its samples. */
static unsigned util_of(const struct nvml_process_sample *sample, unsigned count, unsigned pid)
{
	unsigned most = 0;
	for (unsigned i = 0; i < count; i++)
		if (sample[i].pid == pid && sample[i].sm_util > most && sample[i].sm_util <= 100)
			most = sample[i].sm_util;
	return most;
}

/* Compute, graphics and MPS processes, each once. False: NVML gives none of the lists. */
static bool list_processes(nvml_device_t device, struct nvml_process process[SAMPLES], unsigned *ret_count)
{
	int (*const list[])(nvml_device_t, unsigned *, struct nvml_process *) = {
	    nvml.nvmlDeviceGetComputeRunningProcesses_v3, nvml.nvmlDeviceGetGraphicsRunningProcesses_v3,
	    nvml.nvmlDeviceGetMPSComputeRunningProcesses_v3};
	unsigned count = 0;
	bool listed = false;
	for (size_t i = 0; i < sizeof list / sizeof *list; i++) {
		unsigned first = count, more = SAMPLES - count;
		if (!list[i] || list[i](device, &more, process + first))
			continue;
		listed = true;
		for (unsigned k = first; k < first + more && k < SAMPLES; k++) {
			unsigned at = 0;
			while (at < count && process[at].pid != process[k].pid)
				at++;
			if (at == count)
				process[count++] = process[k];
		}
	}
	*ret_count = count;
	return listed;
}

static void sample_card(uint32_t at, struct mu_arena *arena, Mu__GpuReport *report)
{
	static struct nvml_process process[SAMPLES];
	static struct nvml_process_sample sample[SAMPLES];
	struct card *s = &nvml.card[at];
	unsigned count, samples = SAMPLES;
	struct nvml_utilization use = {0};
	bool listed = list_processes(s->device, process, &count);
	/* NVML has no utilization for MIG instances. */
	bool has_rate = !s->parent && nvml.nvmlDeviceGetUtilizationRates &&
			nvml.nvmlDeviceGetUtilizationRates(s->device, &use) == NVML_OK;
	if (s->parent || !nvml.nvmlDeviceGetProcessUtilization ||
	    nvml.nvmlDeviceGetProcessUtilization(s->device, sample, &samples, s->sampled_usec))
		samples = 0;
	for (unsigned k = 0; k < samples; k++)
		s->sampled_usec =
		    sample[k].time_usec > s->sampled_usec ? sample[k].time_usec : s->sampled_usec;
	/* Where processes are not told apart, they share the card's rate. */
	for (unsigned k = 0; k < count; k++)
		exe_gpu_use(report, arena, at, process[k].pid,
			    process[k].used_memory == ~0ULL ? 0 : process[k].used_memory,
			    samples ? util_of(sample, samples, process[k].pid) : use.gpu / count);
	Mu__GpuProcess *total = exe_gpu_total(report, arena, at);
	total->has_mem_bytes = listed;
	total->has_util_percent = has_rate || samples;
	if (use.gpu) /* It covers less time than the processes' samples, so 0 may have missed a kernel. */
		total->util_percent = use.gpu;
	/* The rates cover only kernels, but a card that copies or codes video for a process is not idle. */
	for (unsigned k = 0; k < samples && !total->util_percent; k++)
		if (sample[k].sm_util || sample[k].mem_util || sample[k].enc_util || sample[k].dec_util)
			total->util_percent = 1;
}

static void sample_nvml(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report)
{
	for (uint32_t i = 0; i < cards->n_card; i++)
		if (!nvml.card[i].failure)
			sample_card(i, arena, report);
}

/* Volta and later cards count millijoules since the driver was loaded. */
static bool energy_nvml(const Mu__GpuReport *cards, uint32_t at, uint64_t *ret_mj)
{
	const struct card *s = &nvml.card[at];
	unsigned long long millijoules;
	(void)cards;
	if (s->failure || !nvml.nvmlDeviceGetTotalEnergyConsumption ||
	    nvml.nvmlDeviceGetTotalEnergyConsumption(s->parent ? s->parent : s->device, &millijoules))
		return false;
	*ret_mj = millijoules;
	return true;
}

const struct exe_gpu_source exe_gpu_nvml = {"nvml", open_nvml, attach_nvml, wait_nvml, check_nvml, sample_nvml, energy_nvml};
