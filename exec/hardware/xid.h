/* exec/hardware/xid.h: NVIDIA's Xid errors: what each means, and their lines in the kernel log.
 * Pure. */
#ifndef EXEC_HARDWARE_XID_H
#define EXEC_HARDWARE_XID_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/value/condition.h"

enum { EXE_XID_CHANNEL_REMOVED = 45, EXE_XID_DOUBLE_BIT = 48, EXE_XID_CONTAINED_ECC = 94 };
enum { EXE_XID_PEER_ACCESS = 137 }; /* a program's illegal access to another GPU */
#define EXE_XIDS_NVLINK "144-150"

/* LIST may be NULL. */
bool exe_xid_is_listed(const char *list, uint32_t xid);

/* The condition that XID stands for, if any. DRAIN and IGNORE are lists such as "63,92-94", or NULL. They
 * override NVIDIA's catalog, and DRAIN wins over IGNORE. */
enum mu_condition exe_xid_condition(uint32_t xid, const char *drain, const char *ignore);

struct exe_xid_record {
	uint64_t sequence; /* of the record in this boot */
	int64_t boot_usec; /* by the kernel log's clock */
	bool is_fatal;	   /* an NVLink error that the driver calls so */
	uint32_t xid;
	unsigned domain, bus, device; /* the card's PCI address */
	int gpu_instance;	      /* of a MIG instance; -1: the whole card */
};
/* Parses one record of /dev/kmsg. False if it is not an Xid, or was not written by the kernel. */
bool exe_xid_parse(const char *line, struct exe_xid_record *ret);
/* Whether R is about the card at PCI, "00000000:3B:00.0". */
bool exe_xid_is_at(const struct exe_xid_record *r, const char *pci);

#endif
