/* exec/hardware/inventory.c: taking stock of a node. */
#include "exec/hardware/inventory.h"

#include <errno.h>
#include <glob.h>
#include <hwloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <time.h>

#include "exec/hardware/gres.h"
#include "log/os/offload.h"
#include "proto/base/bits.h"
#include "proto/config/conf.h"

/* Nodes that go with a device of the name's kind. */
static const struct {
	const char *prefix, *glob;
} companion[] = {{"/dev/nvidia", "/dev/nvidiactl"},
		 {"/dev/nvidia", "/dev/nvidia-uvm*"},
		 {"/dev/nvidia", "/dev/nvidia-modeset"},
		 {"/dev/nvidia", "/dev/nvidia-caps-imex-channels/*"},
		 {"/dev/dri/render", "/dev/kfd"}};

/* ---- processors ---- */

/* slurm.conf(5), CPUs: the number may count threads, cores or sockets. A line that says nothing of threads
 * counts cores if the host has that many, so that no core is idle while two CPUs share another. */
static hwloc_obj_type_t cpu_type(hwloc_topology_t t, const Mu__NodeConf *conf)
{
	uint32_t sockets = conf->sockets * (conf->boards ? conf->boards : 1);
	uint32_t cores = sockets * conf->cores_per_socket;
	hwloc_obj_type_t type = HWLOC_OBJ_CORE;
	if (!conf->cpus || (conf->threads_per_core > 1 && conf->cpus >= cores * conf->threads_per_core))
		return HWLOC_OBJ_PU;
	if (conf->cpus == sockets && conf->cpus < cores)
		type = HWLOC_OBJ_PACKAGE;
	int count = hwloc_get_nbobjs_by_type(t, type);
	bool fits = count >= (int)conf->cpus && count < hwloc_get_nbobjs_by_type(t, HWLOC_OBJ_PU);
	return fits ? type : HWLOC_OBJ_PU;
}

/* Makes each object of TYPE, a core or a socket, one CPU. */
static void group_threads(struct exe_inventory *inv, hwloc_topology_t t, hwloc_obj_type_t type)
{
	inv->cpus = (uint32_t)hwloc_get_nbobjs_by_type(t, type);
	inv->threads_per_core = 1;
	inv->cores_per_socket = type == HWLOC_OBJ_CORE ? inv->cores_per_socket : 1;
	inv->host_threads = mu_arena_alloc(&inv->arena, inv->cpus * sizeof *inv->host_threads);
	for (uint32_t k = 0; k < inv->cpus; k++) {
		hwloc_const_cpuset_t set = hwloc_get_obj_by_type(t, type, k)->cpuset;
		size_t size = (size_t)hwloc_bitmap_list_snprintf(NULL, 0, set) + 1;
		inv->host_threads[k] = mu_arena_alloc(&inv->arena, size);
		hwloc_bitmap_list_snprintf(inv->host_threads[k], size, set);
		inv->host_cpu[k] = (uint32_t)hwloc_bitmap_first(set);
	}
}

static int take_cpus(struct exe_inventory *inv, const Mu__NodeConf *conf, struct mu_err *err)
{
	hwloc_topology_t t;
	if (hwloc_topology_init(&t))
		return mu_fail(err, MU_EIO, "cannot initialize hwloc: %s", strerror(errno));
	if (hwloc_topology_load(t)) {
		hwloc_topology_destroy(t);
		return mu_fail(err, MU_EIO, "hwloc cannot read this host's topology: %s", strerror(errno));
	}
	int cpus = hwloc_get_nbobjs_by_type(t, HWLOC_OBJ_PU),
	    cores = hwloc_get_nbobjs_by_type(t, HWLOC_OBJ_CORE);
	int sockets = hwloc_get_nbobjs_by_type(t, HWLOC_OBJ_PACKAGE);
	int code = 0;
	if (cpus <= 0 || cpus > EXE_CPUS_MAX) {
		code = mu_fail(err, MU_EIO, "hwloc reports %d processors", cpus);
	} else {
		inv->cpus = (uint32_t)cpus;
		inv->sockets = sockets > 0 ? (uint32_t)sockets : 1;
		cores = cores > 0 ? cores : cpus;
		inv->cores_per_socket = (uint32_t)cores / inv->sockets ? (uint32_t)cores / inv->sockets : 1;
		inv->threads_per_core = inv->cpus / (uint32_t)cores ? inv->cpus / (uint32_t)cores : 1;
		inv->host_cpu = mu_arena_alloc(&inv->arena, (size_t)cpus * sizeof *inv->host_cpu);
		/* Logical order: the threads of one core are neighbours, the cores of one socket too. */
		for (int i = 0; i < cpus; i++)
			inv->host_cpu[i] = hwloc_get_obj_by_type(t, HWLOC_OBJ_PU, (unsigned)i)->os_index;
		hwloc_obj_type_t type = inv->emulated ? HWLOC_OBJ_PU : cpu_type(t, conf);
		if (type != HWLOC_OBJ_PU)
			group_threads(inv, t, type);
	}
	hwloc_topology_destroy(t);
	return code;
}

static void emulate_cpus(struct exe_inventory *inv, const Mu__NodeConf *conf)
{
	uint32_t host = inv->cpus, *host_cpu = inv->host_cpu;
	if (conf->cpus == 0 || conf->cpus > EXE_CPUS_MAX)
		return;
	inv->cpus = conf->cpus;
	inv->sockets = conf->sockets ? conf->sockets : 1;
	inv->threads_per_core = conf->threads_per_core ? conf->threads_per_core : 1;
	inv->cores_per_socket = conf->cores_per_socket ? conf->cores_per_socket
						       : conf->cpus / inv->sockets / inv->threads_per_core;
	inv->host_cpu = mu_arena_alloc(&inv->arena, inv->cpus * sizeof *inv->host_cpu);
	for (uint32_t k = 0; k < inv->cpus; k++)
		inv->host_cpu[k] = host_cpu[k % host];
}

/* ---- memory, disk, boot ---- */

static uint64_t meminfo_kib(const char *key)
{
	FILE *f = fopen("/proc/meminfo", "re");
	char line[128], name[64];
	unsigned long long value, found = 0;
	while (f && !found && fgets(line, sizeof line, f))
		if (sscanf(line, "%63[^:]: %llu", name, &value) == 2 && strcmp(name, key) == 0)
			found = value;
	if (f)
		fclose(f);
	return found;
}

static int hex(int c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int exe_inventory_boot(struct exe_inventory *inv, struct mu_err *err)
{
	char text[64] = "";
	FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");
	size_t n = f ? fread(text, 1, sizeof text - 1, f) : 0, used = 0;
	if (f)
		fclose(f);
	for (size_t i = 0; i + 1 < n && used < sizeof inv->boot_id; i++)
		if (hex(text[i]) >= 0 && hex(text[i + 1]) >= 0) {
			inv->boot_id[used++] = (uint8_t)(hex(text[i]) << 4 | hex(text[i + 1]));
			i++;
		}
	if (used != sizeof inv->boot_id)
		return mu_fail(err, MU_EIO, "/proc/sys/kernel/random/boot_id cannot be read");
	struct timespec now, up;
	clock_gettime(CLOCK_REALTIME, &now);
	clock_gettime(CLOCK_BOOTTIME, &up);
	inv->boot_usec = ((int64_t)now.tv_sec - up.tv_sec) * 1000000;
	return 0;
}

static int read_size_mib(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	struct statvfs fs;
	uint64_t mib = statvfs(path, &fs) ? 0 : (uint64_t)fs.f_blocks * fs.f_frsize >> 20;
	mu_buf_add(out, &mib, sizeof mib);
	return 0;
}

static void take_system(struct exe_inventory *inv, const Mu__NodeConf *conf, const char *tmp_fs)
{
	struct utsname u;
	MU_CLEANUP(mu_buf_free) struct mu_buf size = {0};
	if (uname(&u) == 0) {
		snprintf(inv->arch, sizeof inv->arch, "%s", u.machine);
		snprintf(inv->os, sizeof inv->os, "%s %s", u.sysname, u.release);
	}
	int code = offload_call(&(struct offload){.work = read_size_mib, .name = tmp_fs, .wait_msec = 3000}, &size, NULL);
	if (code == 0)
		memcpy(&inv->tmp_disk_mib, size.data, sizeof inv->tmp_disk_mib);
	if (code == MU_EBUSY) /* An agent must be able to restart while TmpFS hangs. */
		inv->tmp_disk_mib = conf->tmp_disk_mib;
	inv->real_memory_mib = meminfo_kib("MemTotal") >> 10;
	if (inv->emulated && conf->real_memory_mib)
		inv->real_memory_mib = conf->real_memory_mib;
	if (inv->emulated && conf->tmp_disk_mib)
		inv->tmp_disk_mib = conf->tmp_disk_mib;
}

int exe_inventory_take(const Mu__NodeConf *conf, bool emulate, const char *tmp_fs, const Mu__GpuReport *gpus,
		       struct exe_inventory *ret, struct mu_err *err)
{
	memset(ret, 0, sizeof *ret);
	ret->emulated = emulate;
	int code = take_cpus(ret, conf, err);
	if (code == 0)
		code = exe_inventory_boot(ret, err);
	if (code == 0) {
		if (emulate)
			emulate_cpus(ret, conf);
		take_system(ret, conf, tmp_fs);
		code = exe_gres_take(ret, conf, gpus, NULL, err);
	}
	if (code)
		exe_inventory_free(ret);
	return code;
}

void exe_inventory_free(struct exe_inventory *inv)
{
	mu_arena_free(&inv->gres_arena);
	mu_arena_free(&inv->arena);
	memset(inv, 0, sizeof *inv);
}

void exe_inventory_row(const struct exe_inventory *inv, Mu__NodeRow *row)
{
	row->has_cpus = row->has_sockets = row->has_cores_per_socket = row->has_threads_per_core = 1;
	row->has_real_memory_mib = row->has_tmp_disk_mib = row->has_boot_id = row->has_boot_usec = 1;
	row->cpus = inv->cpus;
	row->sockets = inv->sockets;
	row->cores_per_socket = inv->cores_per_socket;
	row->threads_per_core = inv->threads_per_core;
	row->real_memory_mib = inv->real_memory_mib;
	row->tmp_disk_mib = inv->tmp_disk_mib;
	row->boot_id = (ProtobufCBinaryData){sizeof inv->boot_id, (uint8_t *)inv->boot_id};
	row->boot_usec = inv->boot_usec;
	row->arch = (char *)inv->arch;
	row->os = (char *)inv->os;
	row->gres = inv->gres;
	row->n_gres = inv->gres_count;
	row->has_emulated = inv->emulated;
	row->emulated = inv->emulated;
}

/* ---- what jobs get ---- */

static void add_threads(const char *list, uint32_t max_count, struct mu_bits *host)
{
	struct mu_bits all = {0};
	mu_bits_parse(&all, list, EXE_CPUS_MAX);
	for (uint32_t cpu = mu_bits_next(&all, 0); cpu != UINT32_MAX && max_count-- > 0;
	     cpu = mu_bits_next(&all, cpu + 1))
		mu_bits_set(host, cpu);
	mu_bits_free(&all);
}

int exe_inventory_cpus(const struct exe_inventory *inv, const char *list, struct mu_buf *out,
		       struct mu_err *err)
{
	return exe_inventory_threads(inv, list, 0, out, err);
}

int exe_inventory_threads(const struct exe_inventory *inv, const char *list, uint32_t threads,
			  struct mu_buf *out, struct mu_err *err)
{
	struct mu_bits asked = {0}, host = {0};
	char text[8192];
	int code = mu_bits_parse(&asked, list, EXE_CPUS_MAX);
	if (code)
		code = mu_fail(err, MU_ESYNTAX, "CPU list \"%s\" is not of the form 0-3,8", list);
	for (uint32_t k = mu_bits_next(&asked, 0); code == 0 && k != UINT32_MAX;
	     k = mu_bits_next(&asked, k + 1)) {
		if (k >= inv->cpus)
			code = mu_fail(err, MU_EINVAL, "CPU %u was allocated, but this node has %u CPUs", k,
				       inv->cpus);
		else if (inv->host_threads)
			add_threads(inv->host_threads[k], threads ? threads : EXE_CPUS_MAX, &host);
		else
			mu_bits_set(&host, inv->host_cpu[k]);
	}
	if (code == 0 && mu_bits_print(&host, text, sizeof text) < sizeof text)
		mu_buf_str(out, text);
	mu_bits_free(&asked);
	mu_bits_free(&host);
	return code;
}

struct exe_unit *exe_inventory_unit(struct exe_inventory *inv, const char *name, uint32_t index)
{
	for (size_t i = 0; i < inv->unit_count; i++)
		if (inv->unit[i].index == index && strcmp(inv->unit[i].name, name) == 0)
			return &inv->unit[i];
	return NULL;
}

bool exe_unit_is_among(const struct exe_unit *u, Mu__GresGot *const *got, size_t got_count)
{
	for (size_t g = 0; g < got_count; g++)
		for (size_t i = 0; got[g]->name && strcmp(got[g]->name, u->name) == 0 && i < got[g]->n_index; i++)
			if (got[g]->index[i] == u->index)
				return true;
	for (size_t g = 0; g < got_count; g++)
		for (size_t i = 0; i < got[g]->n_share; i++)
			if (got[g]->share[i]->gpu == u->index && strcmp(u->name, "gpu") == 0)
				return true;
	return false;
}

/* Appends the devices of U that LIST does not have yet; returns the new count. */
static size_t add_devices(struct exe_device *list, size_t count, const struct exe_unit *u)
{
	for (size_t k = 0; k < u->device_count; k++) {
		const struct exe_device *d = &u->device[k];
		size_t i = 0;
		while (i < count &&
		       !(list[i].kind == d->kind && list[i].major == d->major && list[i].minor == d->minor))
			i++;
		if (i == count)
			list[count++] = *d;
	}
	return count;
}

size_t exe_inventory_denied(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			    struct mu_arena *arena, const struct exe_device **ret)
{
	struct exe_device *list = mu_arena_alloc(arena, (inv->unit_count * EXE_GPU_FILES + 1) * sizeof *list);
	size_t own = 0;
	for (size_t i = 0; i < inv->unit_count; i++)
		if (exe_unit_is_among(&inv->unit[i], got, got_count))
			own = add_devices(list, own, &inv->unit[i]);
	size_t all = own;
	for (size_t i = 0; i < inv->unit_count; i++)
		all = add_devices(list, all, &inv->unit[i]);
	*ret = list + own;
	return all - own;
}

/* Appends PATH if it is a device that LIST, of EXE_DEVICES_MAX, does not have yet; returns the new count. */
static size_t add_path(char **list, size_t count, const char *path, struct mu_arena *arena)
{
	struct exe_device d;
	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i], path) == 0)
			return count;
	if (count < EXE_DEVICES_MAX && exe_device_stat(path, &d, NULL) == 0)
		list[count++] = mu_arena_strdup(arena, path);
	return count;
}

static size_t add_matches(char **list, size_t count, const char *pattern, struct mu_arena *arena)
{
	glob_t found;
	if (glob(mu_arena_printf(arena, "%s%s", exe_gpu_root(), pattern), 0, NULL, &found))
		return count;
	for (size_t i = 0; i < found.gl_pathc; i++)
		count = add_path(list, count, found.gl_pathv[i], arena);
	globfree(&found);
	return count;
}

size_t exe_inventory_paths(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			   struct mu_arena *arena, char ***ret)
{
	char **list = *ret = mu_arena_alloc(arena, EXE_DEVICES_MAX * sizeof *list);
	size_t count = 0;
	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		if (!u->file || !exe_unit_is_among(u, got, got_count))
			continue;
		for (size_t k = 0; k < u->device_count; k++)
			count = add_path(list, count, u->path[k], arena);
		for (size_t k = 0; k < sizeof companion / sizeof *companion; k++)
			if (strncmp(u->file, companion[k].prefix, strlen(companion[k].prefix)) == 0)
				count = add_matches(list, count, companion[k].glob, arena);
	}
	return add_matches(list, count, "/dev/infiniband/*", arena);
}

void exe_inventory_beat(uint32_t *ret_load_centi, uint64_t *ret_free_mib)
{
	double load = 0;
	*ret_load_centi = getloadavg(&load, 1) == 1 ? (uint32_t)(load * 100) : 0;
	*ret_free_mib = meminfo_kib("MemFree") >> 10;
}
