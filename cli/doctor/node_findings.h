/* cli/doctor/node_findings.h: collects the findings of many nodes, so that each is reported once, with its nodes. */
#ifndef CLI_DOCTOR_NODE_FINDINGS_H
#define CLI_DOCTOR_NODE_FINDINGS_H

#include "cli/doctor/report.h"
#include "proto/base/map.h"

struct finding_group;

/* Zero-initialise, then set ARENA. */
struct node_findings {
	struct mu_arena *arena;
	struct mu_map group_by_text;
	struct finding_group *first, *last;
};

/* FINDING is copied, and NODE borrowed. */
void node_findings_add(struct node_findings *f, const char *node, const Mu__NodeFinding *finding);

/* Adds the findings to REPORT, and frees what is not in the arena. */
void node_findings_report(struct node_findings *f, struct doctor_report *report);

#endif
