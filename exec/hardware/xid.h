/* exec/hardware/xid.h: NVIDIA's Xid errors: what each means, and their lines in the kernel log.
 * Pure. */
#ifndef EXEC_HARDWARE_XID_H
#define EXEC_HARDWARE_XID_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/value/gpu_condition.h"

enum { EXE_XID_DOUBLE_BIT = 48, EXE_XID_CONTAINED_ECC = 94, EXE_XID_MAX = 9999 };

/* The condition that XID stands for, if any. DRAIN and IGNORE are lists such as "63,92-94", or NULL. They
 * override NVIDIA's catalog, and DRAIN wins over IGNORE. */
enum mu_gpu_condition exe_xid_condition(uint32_t xid, const char *drain, const char *ignore);

struct exe_xid_record {
	uint64_t sequence; /* of the record in this boot */
	uint32_t xid;
	unsigned domain, bus, device; /* the card's PCI address */
	int gpu_instance;	      /* of a MIG instance; -1: the whole card */
};
/* Parses one record of /dev/kmsg. False if it is not an Xid, or was not written by the kernel. */
bool exe_xid_parse(const char *line, struct exe_xid_record *ret);
/* Whether R is about the card at PCI, "00000000:3B:00.0". */
bool exe_xid_is_at(const struct exe_xid_record *r, const char *pci);

#endif
