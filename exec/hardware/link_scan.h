/* exec/hardware/link_scan.h: reads the InfiniBand and RoCE ports and the PCIe links of this host from sysfs.
 *
 * The driver answers most of these reads by asking the adapter's firmware, so every function may hang.
 * The agent calls them only in its link watcher (exec/agent/link_watcher.h). */
#ifndef EXEC_HARDWARE_LINK_SCAN_H
#define EXEC_HARDWARE_LINK_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/value/condition.h"

enum {
	EXE_LINKS_MAX = 192,
	EXE_LINK_NAME_BYTES = 64,
	EXE_LINK_PATH_BYTES = 256,
	EXE_LINK_UNREADABLE = -1, /* for any value: its file is missing, empty or malformed */
	EXE_PORT_ACTIVE = 4,	  /* these two: enum ib_port_state */
	EXE_PORT_ACTIVE_DEFER = 5
};

enum exe_link_counter {
#define EXE_LINK_COUNTER(NAME, ...) EXE_COUNTER_##NAME,
#include "exec/hardware/link_counters.def"
#undef EXE_LINK_COUNTER
	EXE_LINK_COUNTERS
};

struct exe_counter_rule {
	enum { EXE_PLACE_PORT, EXE_PLACE_NET, EXE_PLACE_PCIE } place;
	const char *file, *key;
	int64_t limit, window_sec;
	enum mu_condition condition;
};

extern const struct exe_counter_rule exe_counter_rules[EXE_LINK_COUNTERS];

/* An adapter has one link for its PCIe slot, and one for each port. A GPU has only the first. */
struct exe_link_name {
	char id
	    [EXE_LINK_NAME_BYTES]; /* the PCI address if possible: the others are renumbered when an adapter fails */
	char device[EXE_LINK_NAME_BYTES]; /* "mlx5_0", or the address of a GPU */
	uint32_t port;			  /* 0: the PCIe link */
	bool is_gpu;
};

struct exe_link_reading {
	struct exe_link_name name;
	int32_t state;	     /* of a port */
	int32_t rate, width; /* in tenths of Gb/s or GT/s, and lanes; 0: the device does not know */
	int64_t counter[EXE_LINK_COUNTERS];
};

struct exe_link_scan {
	uint64_t request; /* for the caller's use */
	uint32_t count;
	struct exe_link_reading link[EXE_LINKS_MAX];
};

struct exe_link_source {
	const char *root; /* of sysfs */
	const char *gpus; /* PCI addresses, each followed by a comma */
	char *reading;	  /* EXE_LINK_PATH_BYTES: gets the path below ROOT before each file is opened */
};

/* MUSTER_SYS_ROOT, which is for tests, or /sys. */
const char *exe_link_root(void);

/* Reads all links. Virtual functions are left out where the host has their physical one. */
void exe_link_scan(const struct exe_link_source *source, struct exe_link_scan *ret);

/* Whether a port of SCAN has another state by now. Reads one file for each. */
bool exe_link_states_differ(const struct exe_link_source *source, const struct exe_link_scan *scan);

#endif
