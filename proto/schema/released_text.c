/* proto/schema/released_text.c: see released_text.h. */
#include "proto/schema/released_text.h"

#include <string.h>

/* PATTERN is the whole text, "start*" or "*part*". Unlike fnmatch, this does not depend on the locale. */
static bool matches(const char *text, const char *pattern)
{
	size_t len = strlen(pattern);

	if (!text)
		return false;
	if (pattern[0] == '*')
		return memmem(text, strlen(text), pattern + 1, len - 2) != NULL;
	return strncmp(text, pattern, pattern[len - 1] == '*' ? len - 1 : len + 1) == 0;
}

enum mu_cause mu_released_cause(int code, const char *text)
{
	static const struct {
		int code;
		enum mu_cause cause;
		const char *pattern;
	} known[] = {
	    {MU_EBUSY, MU_CAUSE_ACTIVE_JOBS, "Job(s) active, *"},
	    {MU_EINVAL, MU_CAUSE_UNKNOWN_CHANGE, "A change of a kind that this version does not know"},
	    {MU_EAUTH, MU_CAUSE_MUNGE_TIME, "*: Expired credential*"},
	    {MU_EAUTH, MU_CAUSE_MUNGE_TIME, "*: Rewound credential*"},
	    {MU_EAUTH, MU_CAUSE_MUNGE_KEY, "*: Invalid credential*"},
	    {MU_EAUTH, MU_CAUSE_MUNGE_DOWN, "*MUNGE rejected the credential: Failed to *"},
	    {MU_EAUTH, MU_CAUSE_CLUSTER_KEY, "* cluster key*"},
	};

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (known[i].code == code && matches(text, known[i].pattern))
			return known[i].cause;
	return MU_CAUSE_NONE;
}

bool mu_released_reason_is(const Mu__NodeRow *node, Mu__ReasonKind kind)
{
	if (kind == MU__REASON_KIND__NOT_RESPONDING)
		return matches(node->reason, "Not responding") ||
		       matches(node->reason, "Not responding : reboot issued*");
	return matches(node->reason_user, "slurmd") ||
	       (matches(node->reason_user, "slurm") &&
		(matches(node->reason, "Low *") || matches(node->reason, "gres/*")));
}

uint32_t mu_released_reason_own_bytes(const Mu__NodeRow *node)
{
	const char *note = node->reason ? strstr(node->reason, " : reboot issued") : NULL;

	return note ? (uint32_t)(note - node->reason) : 0;
}

bool mu_released_reason_is_fault(const Mu__NodeRow *node, const char *fault)
{
	return node->reason && strncmp(node->reason, fault, 200) == 0;
}

bool mu_released_reason_is_move(const char *reason)
{
	return matches(reason, "In use by Slurm") || matches(reason, "muster") || matches(reason, "Muster") ||
	       matches(reason, "muster : Not responding");
}

bool mu_released_reason_is_return(const char *reason)
{
	return matches(reason, "slurm");
}

void mu_released_failed_node(const Mu__JobRow *job, struct mu_buf *out)
{
	const char *name = matches(job->end_detail, "node *") ? job->end_detail + strlen("node ") : "";

	if (matches(strchr(name, ' '), " failed"))
		mu_buf_add(out, name, strcspn(name, " "));
}

bool mu_released_names_preemptor(const char *detail)
{
	return matches(detail, "preempted by job *");
}

size_t mu_released_node_list_offset(const char *detail)
{
	return matches(detail, "UnavailableNodes:*") ? strlen("UnavailableNodes:") : 0;
}
