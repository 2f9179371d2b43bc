/* exec/hardware/inventory.h: what this node is: CPUs, memory, devices, identity of the boot.
 * Owns: reading the host (hwloc, /proc, device nodes) and the map from the cluster's CPU numbers to the
 * host's. An emulated node is what its configuration says; its CPU k is host CPU k modulo the host's count.
 */
#ifndef EXEC_INVENTORY_H
#define EXEC_INVENTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "exec/cgroup/cgroup.h"
#include "exec/hardware/gpu.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"
#include "proto/schema/rows.pb-c.h"

enum { EXE_CPUS_MAX = 65536, EXE_GRES_UNITS_MAX = 256 /* of one node, all kinds together */ };

/* One unit of a generic resource. */
struct exe_unit {
	const char *name, *type;		 /* "gpu", "a100" or "" */
	uint32_t index;				 /* within its name on this node */
	const char *file;			 /* its first; NULL: no card was found for it */
	struct exe_device device[EXE_GPU_FILES]; /* its own first */
	const char *path[EXE_GPU_FILES];	 /* of each device */
	size_t device_count;
	const Mu__GpuCard *card; /* NULL: nothing is known of it */
	uint32_t card_index;	 /* in the scan, unless MISSING */
	bool missing;		 /* CARD was there once, but not in the last scan */
	bool counted;		 /* it is registered: present, or missing with a fault */
	uint32_t env;	   /* MU_GPU_ENV_* */
	Mu__GresUnit *row; /* as registered; set at least for every card that AutoDetect found */
};

struct exe_inventory {
	struct mu_arena arena;
	bool emulated;
	uint32_t cpus, sockets, cores_per_socket, threads_per_core;
	uint32_t *host_cpu; /* host CPU of CPU k, k < cpus */
	/* If CPU k is a whole core or socket: all its threads, "0,64", of which host_cpu[k] is the first. Else NULL. */
	char **host_threads;
	uint64_t real_memory_mib, tmp_disk_mib;
	uint8_t boot_id[16];
	int64_t boot_usec;
	char arch[72], os[200];
	struct exe_unit unit[EXE_GRES_UNITS_MAX];
	size_t unit_count;
	Mu__GresHave **gres; /* as registered */
	size_t gres_count;
	const Mu__GpuReport *gpus; /* the scan that the units were made from, or NULL */
	const char *gres_trouble;  /* why the first device that is missing is so; NULL: none is */
	struct mu_arena gres_arena;
};

/* Takes stock. CONF and GPUS (what the watcher found; NULL: nothing is looked for) are borrowed for as long
 * as RET; see exe_gres_take for the devices. 0, MU_EIO, MU_EINVAL, MU_ELIMIT. */
int exe_inventory_take(const Mu__NodeConf *conf, bool emulate, const char *tmp_fs, const Mu__GpuReport *gpus,
		       struct exe_inventory *ret, struct mu_err *err);
bool exe_unit_is_among(const struct exe_unit *u, Mu__GresGot *const *got, size_t got_count);
/* The unit of NAME with INDEX, or NULL. */
struct exe_unit *exe_inventory_unit(struct exe_inventory *inv, const char *name, uint32_t index);
void exe_inventory_free(struct exe_inventory *inv);

/* The fields that a node says of itself, in ROW (borrowed from INV). */
void exe_inventory_row(const struct exe_inventory *inv, Mu__NodeRow *row);
/* Appends the host's CPUs for the cluster's "0-3,8" to OUT as "0-3,8". 0, MU_ESYNTAX, MU_EINVAL (a CPU the
 * node has not). */
int exe_inventory_cpus(const struct exe_inventory *inv, const char *list, struct mu_buf *out,
		       struct mu_err *err);
/* Likewise with at most THREADS threads of each CPU that is a whole core; 0: all. */
int exe_inventory_threads(const struct exe_inventory *inv, const char *list, uint32_t threads,
			  struct mu_buf *out, struct mu_err *err);
/* The devices that a step which was allocated GOT must not open: those of all other GRES units, except files
 * that they share with one of its own (the parent of MIG instances). Returns how many; RET is in ARENA. */
size_t exe_inventory_denied(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			    struct mu_arena *arena, const struct exe_device **ret);
/* The device files that a container needs for GOT: those of its units, their drivers' control files, and
 * InfiniBand. Returns how many; RET is in ARENA. */
size_t exe_inventory_paths(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			   struct mu_arena *arena, char ***ret);

/* Fills in only the boot ID and the boot time. */
int exe_inventory_boot(struct exe_inventory *inv, struct mu_err *err);

/* Now: load average times 100 and free memory. */
void exe_inventory_beat(uint32_t *ret_load_centi, uint64_t *ret_free_mib);

#endif
