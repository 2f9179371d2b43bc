/* exec/hardware/xid.c: Xid policy and parsing. */
#include "exec/hardware/xid.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/bits.h"
#include "proto/value/run_xids.h"

enum {
	KERNEL_PRIORITIES = 8 /* a record's prefix is facility * 8 + level; only the kernel has facility 0 */
};

/* By the column "Immediate Action" of NVIDIA's Xid catalog. */
static const char *const harmless[] = {
    /* IGNORE */
    "14,37,38,43,44,63,66,67,92,93,106-108,121,137,141,152,153,157,160,161",
    /* RESTART_APP */
    "8,11,13,25,31,32,39-41,60,68-72,75-77,80,82-86,88,89,94,96-105,126-135,139",
    /* 45 follows another Xid or a killed process; 162 to 165 are notices about power smoothing. */
    "45,162-165",
    /* The number alone does not say how serious these are. The driver's recovery action does, and that is
     * checked after every Xid. */
    EXE_XIDS_NVLINK, "154"};
/* These ask for a reset or more. No program causes the first kind. The second are time-outs and errors of the firmware. */
static const char hardware[] = "48,54,64,74,79,95,140,155,156";
static const char firmware[] = "46,62,109,110,119,120,136,143,158";

bool exe_xid_is_listed(const char *list, uint32_t xid)
{
	struct mu_bits bits = {0};
	bool listed = list && mu_bits_parse(&bits, list, MU_XID_MAX) == 0 && mu_bits_test(&bits, xid);
	mu_bits_free(&bits);
	return listed;
}

enum mu_condition exe_xid_condition(uint32_t xid, const char *drain, const char *ignore)
{
	bool is_harmless = exe_xid_is_listed(ignore, xid);

	for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
		is_harmless = is_harmless || exe_xid_is_listed(harmless[i], xid);
	if (is_harmless && !exe_xid_is_listed(drain, xid))
		return MU_GPU_NONE;
	if (exe_xid_is_listed(hardware, xid))
		return MU_GPU_HARDWARE_XID;
	return exe_xid_is_listed(firmware, xid) || exe_xid_is_listed(drain, xid) ? MU_GPU_XID
										 : MU_GPU_UNKNOWN_XID;
}

static bool skip(const char **text, const char *word)
{
	bool there = strncmp(*text, word, strlen(word)) == 0;
	*text += there ? strlen(word) : 0;
	return there;
}

static bool read_number(const char **text, int base, unsigned *ret)
{
	char *end;
	*ret = (unsigned)strtoul(*text, &end, base);
	bool there = end != *text;
	*text = end;
	return there;
}

static bool read_address(const char **text, struct exe_xid_record *r)
{
	return read_number(text, 16, &r->domain) && skip(text, ":") && read_number(text, 16, &r->bus) &&
	       skip(text, ":") && read_number(text, 16, &r->device);
}

/* "4,812,93017,-;NVRM: Xid (PCI:0000:3b:00 GPU-I:05 GPU-CI:00): 94, pid=7194, ..." */
bool exe_xid_parse(const char *line, struct exe_xid_record *ret)
{
	struct exe_xid_record r = {.gpu_instance = -1};
	const char *text = strchr(line, ';');
	unsigned number;
	char *end;
	if (!text || !read_number(&line, 10, &number) || number >= KERNEL_PRIORITIES || !skip(&line, ",") ||
	    !skip(&text, ";NVRM: Xid ("))
		return false;
	r.sequence = strtoull(line, &end, 10);
	r.boot_usec = *end == ',' ? strtoll(end + 1, NULL, 10) : 0;
	skip(&text, "PCI:");
	if (!read_address(&text, &r))
		return false;
	if (skip(&text, " GPU-I:") && read_number(&text, 10, &number))
		r.gpu_instance = (int)number;
	text += strcspn(text, ")");
	if (!skip(&text, "): ") || !read_number(&text, 10, &r.xid))
		return false;
	/* ", NETIR_LINK_EVT Fatal XC0 i0 Link 00". A process's name, which a user chooses, may precede that. */
	r.is_fatal = exe_xid_is_listed(EXE_XIDS_NVLINK, r.xid) && strstr(text, " Fatal ") &&
		     !strstr(text, " Nonfatal ");
	*ret = r;
	return true;
}

bool exe_xid_is_at(const struct exe_xid_record *r, const char *pci)
{
	struct exe_xid_record at;
	return pci && read_address(&pci, &at) && at.domain == r->domain && at.bus == r->bus &&
	       at.device == r->device;
}
