/* tests/exec/fake_nvml.c: a library that answers as NVML does, for machines without a card. What it answers
 * is in the text file that FAKE_NVML names, read anew on every call, so that a test changes it by putting
 * another in its place (rename). One thing a line, words KEY=VALUE; in names _ stands for a blank:
 *   card uuid=GPU-0 pci=00000000:10:00.0 minor=0 name=NVIDIA_H100 mem=81920 cpus=0-1 links=1:6,2:6 mig=1
 *                           links=99:18: a number that no card has is a switch; asleep=18: so many links sleep
 *   part card=0 uuid=MIG-0 gi=3 ci=0 name=NVIDIA_H100_MIG_1g.10gb mem=9728       a part of a card with mig=1
 *   use card=0 pid=4711 mem=512 util=37   MiB, percent; part=0: of that part
 *                           list=1: a graphics process; list=2: an MPS client
 *   fabric card=0 state=2 status=0   its registration with the NVLink fabric: 1 not started, 2 in progress, 3 done
 *                           register=MSEC: it is in progress for so long after each initialization of the card
 *                           health=0x9a: its health mask
 *   persistence card=0 mode=0 init=MSEC   persistence mode is off: the first process that opens the card initializes it,
 *                           which takes that long (default 1000)
 *   resetting card=0 at=MSEC takes=MSEC   a reset began at that time since 1970. Calls on the card fail while it takes
 *                           (default 3000); then the card is initialized
 *   upgraded driver=1       the library is newer than the kernel module. A process that has loaded the old one goes on
 *   energy card=0 mj=5000   its energy counter; without this line it has none
 *                           watts=300 at=MSEC: it has risen at that rate from this value since that time since 1970
 *   numa card=0 node=1      its memory is a NUMA node
 *   xid card=2 code=79      an event, once for each process that registered for the card; gi=3: of that part
 *   event card=2 type=0x2   an event of another type, likewise
 *   device card=3 error=15  all calls on it return that code; memory: only that for its memory; driver: NVML's start
 *   lost card=3             it fell off the bus
 *   ecc card=1 count=1      uncorrected errors
 *   remap card=1            a row could not be remapped; pending=1: it will be at the next reset; failed=0: none
 *   reset card=1            calls on it fail with "reset required"
 *   recovery card=1 action=2   the driver's recovery action
 *   attach all=1            the driver attaches all cards, whatever the flags of nvmlInitWithFlags
 *   hang driver=1           calls block until this line is removed
 * With error=CODE, the query behind a line ecc, remap, recovery, fabric or persistence returns that code.
 * Replay: a line with after=MSEC takes effect that long after the file was written. It replaces the earlier lines of its
 * kind about its card, unless it is an event, which only the processes get that had registered by then.
 * muster-agent --record-gpus writes such files. Lines of other kinds, such as those that begin with #, have no effect.
 * links: card:number of links; a card that is not there is a switch. An empty file: no driver is loaded.
 * A MIG change is a change of the part lines, or of mig=. A restart of the fabric manager is a change of the state.
 *
 * From NVIDIA's documents:
 *   NVML API reference      all return codes, fabric states and recovery actions; 18 for an upgraded library; a pending
 *                           remap affects no work; remapped rows cannot be read on a card with MIG instances; energy is in
 *                           millijoules since the driver was loaded, and a card without a counter returns 3
 *   Driver Persistence      a card is initialized for its first client, in 1 to 3 s, and shut down after its last
 *   Fabric Manager guide    the state is "in progress" until the card has registered, and the status is valid only then
 *   nvidia-smi(1)           recovery action 4 follows a contained memory error, and running work may go on
 *   MIG User Guide          instances are gone after a reset, and a card in MIG mode without any runs nothing
 * Assumptions, for which those documents give no figure or code:
 *   - A reset takes 3 s, and calls on the card return 999 meanwhile.
 *   - Every initialization starts the registration anew. Tests choose its duration.
 *   - A restart of the fabric manager shows as "not started" or "in progress", and running work survives it.
 *   - An upgrade does not affect a process that has initialized NVML.
 *   - Calls on a MIG instance that has been destroyed return 6.
 *   - A card in MIG mode has an energy counter, and its instances have none.
 *
 * A process that got the handle of card N, or that attached all cards at its start, holds a shared flock on FILE.N
 * until it exits. An exclusive flock
 * thus stands in for nvidia-smi --gpu-reset, which fails while the card is open. It also keeps a descriptor of the
 * card's device file below MUSTER_GPU_ROOT. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#include "exec/hardware/nvml.h"

#define DECLARE(required, name, arguments) int name arguments;
NVML_CALLS(DECLARE)

enum { INIT_MSEC = 1000, RESET_MSEC = 3000 };
enum { LINES = 2048, LINE_CAP = 512, PART_BASE = 10000, SLICE_MSEC = 20, SUCCESS = 0, SWITCH_BUS = 0xf0 };

static char line[LINES][LINE_CAP];
static int lines, events_told;
static long written_msec;
static int device_fd[LINES];
static bool opened[LINES];
static struct {
	unsigned long long types;
	long msec;
} registered[LINES];
static long initialized_msec[LINES]; /* when this process initialized the card; 0: it did not */

static long number(const char *from, const char *key, long otherwise);
static long now_msec(void);

static bool is_event(const char *l)
{
	return strncmp(l, "xid ", 4) == 0 || strncmp(l, "event ", 6) == 0;
}

/* Adds the line that was read last, or puts it in the place of the one that it replaces. */
static void add_timed_line(void)
{
	const char *l = line[lines];
	for (int i = 0; i < lines && !is_event(l); i++)
		if (strncmp(line[i], l, strcspn(l, " ") + 1) == 0 && number(line[i], "card", -1) == number(l, "card", -1)) {
			memcpy(line[i], l, LINE_CAP);
			return;
		}
	lines++;
}

static void read_file(void)
{
	const char *path = getenv("FAKE_NVML");
	FILE *f = path ? fopen(path, "re") : NULL;
	struct stat status;
	if (f && fstat(fileno(f), &status) == 0)
		written_msec = status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
	long age_msec = now_msec() - written_msec;
	lines = 0;
	while (f && lines < LINES && fgets(line[lines], LINE_CAP, f)) {
		long after_msec = number(line[lines], "after", -1);
		if (after_msec < 0)
			lines++;
		else if (after_msec <= age_msec)
			add_timed_line();
	}
	if (f)
		fclose(f);
}

/* The Nth line that begins with KIND, or NULL. */
static const char *nth(const char *kind, int n)
{
	size_t len = strlen(kind);
	for (int i = 0; i < lines; i++)
		if (strncmp(line[i], kind, len) == 0 && line[i][len] == ' ' && n-- == 0)
			return line[i];
	return NULL;
}

static void read_all(void)
{
	for (read_file(); nth("hang", 0); read_file())
		nanosleep(&(struct timespec){0, SLICE_MSEC * 1000000L}, NULL);
}

static const char *text(const char *from, const char *key, char *out, size_t cap)
{
	char word[64];
	snprintf(word, sizeof word, " %s=", key);
	const char *p = from ? strstr(from, word) : NULL;
	size_t n = p ? strcspn(p + strlen(word), " \n") : 0;
	snprintf(out, cap, "%.*s", (int)n, p ? p + strlen(word) : "");
	return p ? out : NULL;
}

static long number(const char *from, const char *key, long otherwise)
{
	char out[64];
	return text(from, key, out, sizeof out) ? strtol(out, NULL, 0) : otherwise;
}

static long id_of(nvml_device_t d)
{
	return (long)(intptr_t)d - 1;
}

static nvml_device_t handle(long id)
{
	return (nvml_device_t)(intptr_t)(id + 1);
}

static const char *line_of(nvml_device_t d)
{
	long id = id_of(d);
	return id >= PART_BASE ? nth("part", (int)(id - PART_BASE)) : nth("card", (int)id);
}

static long card_of(nvml_device_t d)
{
	return id_of(d) >= PART_BASE ? number(line_of(d), "card", 0) : id_of(d);
}

/* The first line of KIND about CARD, or NULL. */
static const char *about(const char *kind, long card)
{
	const char *l;
	for (int i = 0; (l = nth(kind, i)); i++)
		if (number(l, "card", -1) == card)
			return l;
	return NULL;
}

/* What a line of KIND says of the card, or OTHERWISE. */
static long said(const char *kind, nvml_device_t d, const char *key, long otherwise)
{
	const char *l = about(kind, card_of(d));
	return l ? number(l, key, 1) : otherwise;
}

static long now_msec(void)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* When the card's last reset ends, or 0. */
static long reset_end_msec(nvml_device_t d)
{
	const char *l = about("resetting", card_of(d));
	return l ? number(l, "at", 0) + number(l, "takes", RESET_MSEC) : 0;
}

/* Begins every call on a device. */
static int look(nvml_device_t d)
{
	read_all();
	if (!line_of(d))
		return NVML_NOT_FOUND;
	if (now_msec() < reset_end_msec(d))
		return NVML_UNKNOWN;
	if (said("device", d, "error", 0))
		return (int)said("device", d, "error", 0);
	return said("lost", d, "x", 0) ? NVML_GPU_IS_LOST : said("reset", d, "x", 0) ? NVML_RESET_REQUIRED : SUCCESS;
}

/* Begins the query that lines of KIND answer. */
static int query(const char *kind, nvml_device_t d)
{
	int code = look(d);
	return code ? code : (int)number(about(kind, card_of(d)), "error", SUCCESS);
}

/* Without persistence mode, a card that no process has open is shut down. FD is that of its lock. */
static void initialize(unsigned index, int fd)
{
	const char *l = about("persistence", index);
	if (!l || number(l, "mode", 1) || flock(fd, LOCK_EX | LOCK_NB))
		return;
	long msec = number(l, "init", INIT_MSEC);
	nanosleep(&(struct timespec){msec / 1000, msec % 1000 * 1000000}, NULL);
	initialized_msec[index] = now_msec();
}

static void open_card(unsigned index)
{
	char path[4096];
	if (opened[index])
		return;
	opened[index] = true;
	snprintf(path, sizeof path, "%s.%u", getenv("FAKE_NVML"), index);
	int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
	initialize(index, fd);
	flock(fd, LOCK_SH);
	if (!getenv("MUSTER_GPU_ROOT"))
		return;
	snprintf(path, sizeof path, "%s/dev/nvidia%ld", getenv("MUSTER_GPU_ROOT"),
		 number(nth("card", (int)index), "minor", 0));
	device_fd[index] = open(path, O_PATH | O_CLOEXEC);
}

int nvmlInitWithFlags(unsigned flags)
{
	const unsigned no_attach = 1 << 1; /* NVML_INIT_FLAG_NO_ATTACH in NVIDIA's API reference */
	read_all();
	if (nth("upgraded", 0))
		return NVML_VERSION_MISMATCH;
	if (number(nth("driver", 0), "error", SUCCESS))
		return (int)number(nth("driver", 0), "error", SUCCESS);
	bool attaches = !(flags & no_attach) || nth("attach", 0);
	for (unsigned i = 0; attaches && nth("card", (int)i); i++)
		open_card(i);
	return lines ? SUCCESS : NVML_DRIVER_NOT_LOADED;
}

int nvmlInit_v2(void)
{
	return nvmlInitWithFlags(0);
}

int nvmlDeviceGetCount_v2(unsigned *count)
{
	read_all();
	for (*count = 0; nth("card", (int)*count); ++*count)
		;
	return SUCCESS;
}

int nvmlDeviceGetHandleByIndex_v2(unsigned index, nvml_device_t *ret)
{
	*ret = handle((long)index);
	int code = look(*ret);
	if (code == SUCCESS)
		open_card(index);
	return code;
}

int nvmlDeviceGetHandleByPciBusId_v2(const char *bus_id, nvml_device_t *ret)
{
	char pci[32];
	read_all();
	for (int i = 0; nth("card", i); i++)
		if (text(nth("card", i), "pci", pci, sizeof pci) && strcmp(pci, bus_id) == 0)
			return nvmlDeviceGetHandleByIndex_v2((unsigned)i, ret);
	return NVML_NOT_FOUND;
}

int nvmlDeviceGetFieldValues(nvml_device_t d, int count, struct nvml_field *field)
{
	int code = look(d);
	for (int i = 0; i < count; i++) {
		field[i].code = field[i].id == NVML_FIELD_RECOVERY_ACTION ? query("recovery", d) : NVML_NOT_SUPPORTED;
		field[i].value.number = (unsigned)said("recovery", d, "action", 0);
		if (field[i].id == NVML_FIELD_LINK_STATE && field[i].scope < number(line_of(d), "asleep", 0)) {
			field[i].code = SUCCESS;
			field[i].value.number = NVML_LINK_ASLEEP;
		}
	}
	return code;
}

static int copy(nvml_device_t d, const char *key, char *out, unsigned length)
{
	int code = look(d);
	return code ? code : text(line_of(d), key, out, length) ? SUCCESS : NVML_NOT_FOUND;
}

int nvmlDeviceGetUUID(nvml_device_t d, char *uuid, unsigned length)
{
	return copy(d, "uuid", uuid, length);
}

int nvmlDeviceGetName(nvml_device_t d, char *name, unsigned length)
{
	int code = copy(d, "name", name, length);
	for (char *p = name; !code && *p; p++)
		*p = *p == '_' ? ' ' : *p;
	return code;
}

int nvmlDeviceGetMinorNumber(nvml_device_t d, unsigned *minor)
{
	int code = look(d);
	*minor = (unsigned)number(line_of(d), "minor", id_of(d));
	return code;
}

int nvmlDeviceGetPciInfo_v3(nvml_device_t d, struct nvml_pci *pci)
{
	memset(pci, 0, sizeof *pci);
	return copy(d, "pci", pci->bus_id, sizeof pci->bus_id);
}

int nvmlDeviceGetMemoryInfo(nvml_device_t d, struct nvml_memory *memory)
{
	int code = query("memory", d);
	memory->total = memory->free = (unsigned long long)number(line_of(d), "mem", 0) << 20;
	memory->used = 0;
	return code;
}

int nvmlDeviceGetCpuAffinity(nvml_device_t d, unsigned words, unsigned long *set)
{
	char cpus[64];
	int code = look(d), first, last;
	memset(set, 0, words * sizeof *set);
	if (code || !text(line_of(d), "cpus", cpus, sizeof cpus))
		return code ? code : NVML_NOT_SUPPORTED;
	int n = sscanf(cpus, "%d-%d", &first, &last);
	for (int i = first; n > 0 && i <= (n == 2 ? last : first); i++)
		set[i / 64] |= 1UL << (i % 64);
	return SUCCESS;
}

/* Card at the far end of LINK; -1: there is none. */
static long far_end(nvml_device_t d, unsigned link)
{
	char links[256];
	if (!text(line_of(d), "links", links, sizeof links))
		return -1;
	for (const char *p = links; p && *p; p = strchr(p, ',') ? strchr(p, ',') + 1 : NULL) {
		unsigned to, count;
		if (sscanf(p, "%u:%u", &to, &count) != 2)
			return -1;
		if (link < count)
			return to;
		link -= count;
	}
	return -1;
}

int nvmlDeviceGetNvLinkState(nvml_device_t d, unsigned link, unsigned *active)
{
	int code = look(d);
	*active = code == 0 && far_end(d, link) >= 0;
	return code;
}

int nvmlDeviceGetNvLinkRemotePciInfo_v2(nvml_device_t d, unsigned link, struct nvml_pci *pci)
{
	int code = look(d);
	long to = code ? -1 : far_end(d, link);
	memset(pci, 0, sizeof *pci);
	if (to < 0)
		return code ? code : NVML_NOT_SUPPORTED;
	if (!text(nth("card", (int)to), "pci", pci->bus_id, sizeof pci->bus_id))
		snprintf(pci->bus_id, sizeof pci->bus_id, "00000000:%02X:00.0", SWITCH_BUS);
	return SUCCESS;
}

int nvmlDeviceGetMigMode(nvml_device_t d, unsigned *current, unsigned *pending)
{
	int code = look(d);
	*current = *pending = (unsigned)number(line_of(d), "mig", 0);
	return code;
}

int nvmlDeviceGetMaxMigDeviceCount(nvml_device_t d, unsigned *count)
{
	*count = 7;
	return look(d);
}

int nvmlDeviceGetMigDeviceHandleByIndex(nvml_device_t d, unsigned index, nvml_device_t *ret)
{
	int code = look(d);
	const char *l;
	for (int i = 0; !code && (l = nth("part", i)); i++)
		if (number(l, "card", -1) == id_of(d) && index-- == 0) {
			*ret = handle(PART_BASE + i);
			return SUCCESS;
		}
	return code ? code : NVML_NOT_FOUND;
}

int nvmlDeviceGetGpuInstanceId(nvml_device_t d, unsigned *id)
{
	int code = look(d);
	*id = (unsigned)number(line_of(d), "gi", 0);
	return code;
}

int nvmlDeviceGetComputeInstanceId(nvml_device_t d, unsigned *id)
{
	int code = look(d);
	*id = (unsigned)number(line_of(d), "ci", 0);
	return code;
}

int nvmlDeviceGetTotalEccErrors(nvml_device_t d, unsigned type, unsigned counter, unsigned long long *count)
{
	int code = query("ecc", d);
	*count = type == NVML_UNCORRECTED && counter == NVML_VOLATILE
		     ? (unsigned long long)said("ecc", d, "count", 0)
		     : 0;
	return code;
}

int nvmlDeviceGetRemappedRows(nvml_device_t d, unsigned *corrected, unsigned *uncorrected, unsigned *pending,
			      unsigned *failed)
{
	int code = query("remap", d);
	const char *l = about("remap", card_of(d));
	for (int i = 0; !code && nth("part", i); i++)
		if (number(nth("part", i), "card", -1) == card_of(d))
			return NVML_NOT_SUPPORTED;
	*corrected = 0;
	*uncorrected = *pending = (unsigned)number(l, "pending", 0);
	*failed = (unsigned)number(l, "failed", l && !*pending);
	return code;
}

/* Begins a call that MIG does not support. */
static int check_whole_card(nvml_device_t d)
{
	int code = look(d);
	return !code && (id_of(d) >= PART_BASE || number(line_of(d), "mig", 0)) ? NVML_NOT_SUPPORTED : code;
}

int nvmlDeviceGetGpuFabricInfoV(nvml_device_t d, struct nvml_fabric *fabric)
{
	int code = query("fabric", d);
	if (fabric->version != (sizeof *fabric | 2 << 24))
		return NVML_ARGUMENT_VERSION_MISMATCH;
	const char *l = about("fabric", card_of(d));
	long own_msec = initialized_msec[card_of(d) % LINES], reset_msec = reset_end_msec(d);
	long since_msec = now_msec() - (own_msec > reset_msec ? own_msec : reset_msec);
	fabric->state = (unsigned char)number(l, "state", NVML_FABRIC_NONE);
	fabric->status = (int)number(l, "status", 0);
	fabric->health_mask = (unsigned)number(l, "health", 0);
	if (l && since_msec < number(l, "register", 0))
		fabric->state = NVML_FABRIC_IN_PROGRESS;
	return code;
}

int nvmlDeviceGetPersistenceMode(nvml_device_t d, unsigned *enabled)
{
	int code = query("persistence", d);
	*enabled = (unsigned)said("persistence", d, "mode", 1);
	return code;
}

int nvmlDeviceGetNumaNodeId(nvml_device_t d, unsigned *node)
{
	int code = look(d);
	if (code || said("numa", d, "node", -1) < 0)
		return code ? code : NVML_NOT_SUPPORTED;
	*node = (unsigned)said("numa", d, "node", 0);
	return SUCCESS;
}

int nvmlDeviceGetUtilizationRates(nvml_device_t d, struct nvml_utilization *use)
{
	int code = check_whole_card(d);
	if (code)
		return code;
	use->gpu = (unsigned)said("use", d, "util", 0);
	use->memory = 0;
	return code;
}

int nvmlDeviceGetTotalEnergyConsumption(nvml_device_t d, unsigned long long *millijoules)
{
	int code = look(d);
	const char *l = about("energy", card_of(d));
	if (code || !l || id_of(d) >= PART_BASE)
		return code ? code : NVML_NOT_SUPPORTED;
	*millijoules = (unsigned long long)(number(l, "mj", 0) + number(l, "watts", 0) * (now_msec() - number(l, "at", 0)));
	return SUCCESS;
}

/* The Nth use of just this card or part. */
static const char *use_of(nvml_device_t d, unsigned n)
{
	const char *l;
	for (int i = 0; (l = nth("use", i)); i++) {
		long part = number(l, "part", -1);
		bool mine = part >= 0 ? id_of(d) == PART_BASE + part : number(l, "card", -1) == id_of(d);
		if (mine && n-- == 0)
			return l;
	}
	return NULL;
}

static int list_processes(nvml_device_t d, long list, unsigned *count, struct nvml_process *process)
{
	int code = look(d);
	const char *l;
	unsigned cap = *count;
	*count = 0;
	for (unsigned i = 0; !code && (l = use_of(d, i)); i++)
		if (number(l, "list", 0) == list && ++*count <= cap)
			process[*count - 1] = (struct nvml_process){.pid = (unsigned)number(l, "pid", 0),
				.used_memory = (unsigned long long)number(l, "mem", 0) << 20};
	return *count > cap ? NVML_INSUFFICIENT_SIZE : code;
}

int nvmlDeviceGetComputeRunningProcesses_v3(nvml_device_t d, unsigned *count, struct nvml_process *process)
{
	return list_processes(d, 0, count, process);
}

int nvmlDeviceGetGraphicsRunningProcesses_v3(nvml_device_t d, unsigned *count, struct nvml_process *process)
{
	return list_processes(d, 1, count, process);
}

int nvmlDeviceGetMPSComputeRunningProcesses_v3(nvml_device_t d, unsigned *count, struct nvml_process *process)
{
	return list_processes(d, 2, count, process);
}

int nvmlDeviceGetProcessUtilization(nvml_device_t d, struct nvml_process_sample *sample, unsigned *count,
				    unsigned long long since_usec)
{
	int code = check_whole_card(d);
	const char *l;
	unsigned cap = *count;
	for (*count = 0; !code && *count < cap && (l = use_of(d, *count)); ++*count) {
		sample[*count] = (struct nvml_process_sample){.pid = (unsigned)number(l, "pid", 0)};
		sample[*count].time_usec = since_usec + 1;
		sample[*count].sm_util = (unsigned)number(l, "util", 0);
		sample[*count].mem_util = (unsigned)number(l, "copies", 0);
		sample[*count].enc_util = (unsigned)number(l, "encodes", 0);
		sample[*count].dec_util = (unsigned)number(l, "decodes", 0);
	}
	return code ? code : *count ? SUCCESS : NVML_NOT_FOUND;
}

int nvmlEventSetCreate(nvml_event_set_t *set)
{
	*set = (nvml_event_set_t)(intptr_t)1;
	return SUCCESS;
}

int nvmlDeviceGetSupportedEventTypes(nvml_device_t d, unsigned long long *types)
{
	*types = NVML_EVENTS_OF_FAULTS;
	return look(d);
}

int nvmlDeviceRegisterEvents(nvml_device_t d, unsigned long long types, nvml_event_set_t set)
{
	if (!set || types & ~(unsigned long long)NVML_EVENTS_OF_FAULTS || id_of(d) >= LINES)
		return NVML_NOT_SUPPORTED;
	registered[id_of(d)].types = types;
	registered[id_of(d)].msec = now_msec();
	return look(d);
}

/* The next event that this process is to get, or NULL. */
static const char *next_event(void)
{
	for (int i = 0, n = 0; i < lines; i++) {
		if (!is_event(line[i]) || n++ < events_told)
			continue;
		events_told++;
		long card = number(line[i], "card", 0) % LINES, after_msec = number(line[i], "after", -1);
		/* The time of a file lags by a clock tick. */
		bool is_past = after_msec >= 0 && written_msec + after_msec + SLICE_MSEC < registered[card].msec;
		if (registered[card].types & (unsigned long long)number(line[i], "type", NVML_EVENT_XID) && !is_past)
			return line[i];
	}
	return NULL;
}

int nvmlEventSetWait_v2(nvml_event_set_t set, struct nvml_event *event, unsigned msec)
{
	const struct timespec slice = {.tv_nsec = SLICE_MSEC * 1000000};
	for (unsigned spent = 0; set; spent += SLICE_MSEC) {
		read_all();
		const char *l = next_event();
		if (l) {
			*event = (struct nvml_event){.device = handle(number(l, "card", 0)),
						     .type = (unsigned long long)number(l, "type", NVML_EVENT_XID),
						     .data = (unsigned long long)number(l, "code", 0)};
			event->gpu_instance = (unsigned)number(l, "gi", -1);
			event->compute_instance = ~0U;
			return SUCCESS;
		}
		if (spent >= msec)
			break;
		nanosleep(&slice, NULL);
	}
	return NVML_TIMEOUT;
}
