/* cli/doctor/report.h: the findings of muster doctor, and their output as text or JSON. */
#ifndef CLI_DOCTOR_REPORT_H
#define CLI_DOCTOR_REPORT_H

#include "cli/client/cli.h"

/* In the order of the output. The names are in report.c, and scripts rely on them. */
enum doctor_check {
	CHECK_CONFIG,
	CHECK_HOST,
	CHECK_USERS,
	CHECK_MUNGE,
	CHECK_KEYS,
	CHECK_PROVIDER,
	CHECK_DIRECTORIES,
	CHECK_PROGRAMS,
	CHECK_CGROUPS,
	CHECK_HARDWARE,
	CHECK_GPUS,
	CHECK_LOGINS,
	CHECK_DAEMONS,
	CHECK_NAMES,
	CHECK_PORTS,
	CHECK_QUORUM,
	CHECK_HEALTH,
	CHECK_CLOCKS,
	CHECK_VERSIONS,
	CHECK_ACTIVE_CONFIG,
	CHECK_NODES,
	CHECK_NODE_HOSTS,
	CHECK_QUOTAS,
	CHECK_GPU_DETECTION,
	CHECK_TEST_JOBS,
	CHECK_GPU_ISOLATION,
	CHECK_GPU_NUMBERING,
	CHECK_GPU_ACCOUNTING,
	CHECK_GPU_MONITOR,
	CHECK_CPUS,
	CHECK_MEMORY,
	CHECK_WORK_DIR,
	CHECK_SCRATCH,
	CHECK_PEERS,
	CHECK_CLEANUP,
	CHECK_SERVICES,
	CHECK_COUNT
};

struct doctor_finding;

/* Zero-initialise, then set ARENA, which owns all findings. */
struct doctor_report {
	struct mu_arena *arena;
	struct doctor_finding *first, *last;
};

#define REPORT_FORMAT(n) __attribute__((format(printf, n, (n) + 1)))

/* Says what a check found in order. Only the first is shown, and none if the check has a warning or fault. */
void report_ok(struct doctor_report *r, enum doctor_check check, const char *format, ...) REPORT_FORMAT(3);
/* Says what could not be checked, and why. */
void report_skip(struct doctor_report *r, enum doctor_check check, const char *format, ...) REPORT_FORMAT(3);
/* Something that needs attention, though the cluster works as configured. Follow it with report_fix. */
void report_warning(struct doctor_report *r, enum doctor_check check, const char *format, ...)
    REPORT_FORMAT(3);
/* Something that does not work. Follow it with report_fix. */
void report_fault(struct doctor_report *r, enum doctor_check check, const char *format, ...) REPORT_FORMAT(3);
/* Sets the remedy of the last finding. */
void report_fix(struct doctor_report *r, const char *format, ...) REPORT_FORMAT(2);

bool report_has_fault(const struct doctor_report *r);

/* Adds FINDING, which the nodes of the host list NODES have sent. Its texts must not be NULL. */
void report_from_nodes(struct doctor_report *r, const char *nodes, const Mu__NodeFinding *finding);

/* Writes the warnings and faults that concern only this host to standard output, as a NodeCheck of NODE. */
int report_write_for_agent(const struct doctor_report *r, const char *node);

/* The same for all findings. */
int report_write_all(const struct doctor_report *r, const char *node);

/* Prints the findings to standard output. Returns the exit code: 1 if there is a fault, else 0. */
int report_print(const struct doctor_report *r, struct cli *c, bool json);

#endif
