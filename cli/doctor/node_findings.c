/* cli/doctor/node_findings.c: see node_findings.h. */
#include "cli/doctor/node_findings.h"

#include <string.h>

#include "proto/base/hash.h"
#include "proto/value/hostlist.h"

enum { GROUPS_SHOWN = 200 };

struct member {
	const char *node;
	struct member *next;
};

/* The nodes that have the same finding. */
struct finding_group {
	Mu__NodeFinding finding;
	struct member *members;
	size_t count;
	struct finding_group *next;
};

static char *copy_text(struct node_findings *f, const char *text)
{
	return mu_arena_strdup(f->arena, text ? text : "");
}

void node_findings_add(struct node_findings *f, const char *node, const Mu__NodeFinding *finding)
{
	const char *text = finding->text ? finding->text : "";
	struct mu_hash key;

	mu_hash_bytes(text, strlen(text), &key);
	struct finding_group *group = mu_map_get(&f->group_by_text, key.b, sizeof key.b);

	if (!group) {
		group = mu_arena_alloc(f->arena, sizeof *group);
		group->finding.check = copy_text(f, finding->check);
		group->finding.status = copy_text(f, finding->status);
		group->finding.text = copy_text(f, text);
		group->finding.fix = copy_text(f, finding->fix);
		mu_map_put(&f->group_by_text, key.b, sizeof key.b, group);
		*(f->last ? &f->last->next : &f->first) = group;
		f->last = group;
	}
	group->members =
	    mu_arena_dup(f->arena, &(struct member){node, group->members}, sizeof(struct member));
	group->count++;
}

static void report_group(struct node_findings *f, const struct finding_group *group,
			 struct doctor_report *report)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char **names = (const char **)mu_arena_alloc(f->arena, group->count * sizeof *names);
	size_t count = 0;

	for (const struct member *member = group->members; member; member = member->next)
		names[count++] = member->node;
	mu_hostlist_fold_sorted(names, count, &list);
	report_from_nodes(report, (char *)list.data, &group->finding);
}

void node_findings_report(struct node_findings *f, struct doctor_report *report)
{
	const struct finding_group *group = f->first;
	bool omits_fault = false;

	for (size_t shown = 0; group && shown < GROUPS_SHOWN; group = group->next, shown++)
		report_group(f, group, report);
	for (const struct finding_group *rest = group; rest; rest = rest->next)
		omits_fault |= strcmp(rest->finding.status, "fault") == 0;
	if (group) {
		(omits_fault ? report_fault : report_warning)(report, CHECK_NODES,
							      "%zu more findings of nodes are left out",
							      f->group_by_text.count - GROUPS_SHOWN);
		report_fix(report, "name fewer nodes with --nodes=LIST");
	}
	mu_map_clear(&f->group_by_text);
}
