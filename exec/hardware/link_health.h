/* exec/hardware/link_health.h: the conditions (proto/value/conditions.def) that follow from scans of the links. Pure.
 *
 * A link is compared with the best that it has been, so a port that was never active has no condition, and neither has a
 * card in a narrow slot. Flaps and errors are events, whose condition ends when they have ceased for a while.
 *
 * The times are those of gpud (components/accelerator/nvidia/infiniband): a port has dropped after 4 minutes, flaps if it goes
 * down three times in 12 hours, and is trusted again after 10 minutes. */
#ifndef EXEC_HARDWARE_LINK_HEALTH_H
#define EXEC_HARDWARE_LINK_HEALTH_H

#include "exec/hardware/link_scan.h"

enum {
	EXE_LINK_FLAPS = 3,
	EXE_LINK_EVENTS = 3, /* kinds that one link can have */
	EXE_LINK_TEXT_BYTES = 160,
	EXE_LINK_GRACE_UNITS = 4, /* these two: of exe_link_policy.unit_usec */
	EXE_LINK_CALM_UNITS = 10
};

struct exe_link_policy {
	int64_t unit_usec;    /* a minute by default */
	uint64_t report_only; /* conditions that do not act */
};

struct exe_link_event {
	enum mu_condition condition; /* MU_GPU_NONE: unused */
	int64_t usec;		     /* of the last one */
	char detail[EXE_LINK_TEXT_BYTES];
};

struct exe_link_count {
	bool is_known;
	int64_t value;
	int64_t sum, since_usec; /* of its rises in the present window */
};

struct exe_link_health {
	struct exe_link_name name;
	/* These outlast a reboot, which must not hide a dead port. */
	bool was_up; /* for a PCIe link: it is that of a GPU, or a port of its adapter was up */
	int32_t best_rate, best_width;
	/* These outlast the agent. */
	int64_t down_usec[EXE_LINK_FLAPS]; /* when the port last went down, the latest first; 0: never */
	struct exe_link_event event[EXE_LINK_EVENTS];
	/* The rest does not. */
	bool is_present;
	int32_t state, rate, width; /* as last known */
	bool has_been_active;
	int64_t downs_seen, downs; /* in STATE, and the most that it or any counter shows */
	int64_t loss_usec;	   /* when DOWNS last rose, or the port was not active */
	struct exe_link_count count[EXE_LINK_COUNTERS];
	const char *unreadable; /* a file that the last scans could not read */
	uint32_t unreadable_scans;
	bool ignores_unreadable;
	uint64_t conditions;
	int64_t unready_usec; /* since when the grace period runs; 0: it does not */
};

/* All zero at first. */
struct exe_links {
	uint32_t count;
	struct exe_link_health link[EXE_LINKS_MAX];
};

/* What to report of a link. */
struct exe_link_verdict {
	enum mu_condition
	    condition; /* the gravest that acts, else the gravest; MU_GPU_NONE if there is none */
	bool holds, drains;
	char device[EXE_LINK_NAME_BYTES + 16], detail[2 * EXE_LINK_TEXT_BYTES];
};

/* NOW_USEC is positive, and on a clock that does not step. */
void exe_links_update(struct exe_links *links, const struct exe_link_scan *scan,
		      const struct exe_link_policy *policy, int64_t now_usec);

/* False if H has no condition. */
bool exe_link_judge(const struct exe_link_health *h, const struct exe_link_policy *policy, int64_t now_usec,
		    struct exe_link_verdict *ret);

/* Takes the links as they are now for healthy. */
void exe_links_overrule(struct exe_links *links);

#endif
