/* proto/value/freeze_rule.c: see freeze_rule.h. */
#include "proto/value/freeze_rule.h"

#include "proto/base/min_max.h"

enum mu_lease mu_freeze_lease(int64_t timeout_usec, int64_t age_usec)
{
	if (age_usec >= timeout_usec * 3 / 4)
		return MU_LEASE_EXPIRED;
	if (age_usec >= timeout_usec / 4)
		return MU_LEASE_NEEDS_EVIDENCE;
	return MU_LEASE_FRESH;
}

int64_t mu_freeze_round_usec(int64_t timeout_usec)
{
	return timeout_usec / 12;
}

bool mu_freeze_has_lost_contact(int64_t timeout_usec, int64_t age_usec)
{
	return age_usec >= timeout_usec / 3;
}

bool mu_freeze_is_outage(const struct mu_freeze_evidence *evidence)
{
	if (evidence->controllers && evidence->refusing == evidence->controllers)
		return true;
	/* The margin keeps a minority of the members from being a majority of the sample. */
	if (evidence->is_sample)
		return evidence->without_contact * 4 > evidence->witnesses * 3;
	return evidence->without_contact * 2 > evidence->witnesses;
}

static int64_t membership_usec(int64_t timeout_usec)
{
	return timeout_usec / 3;
}

bool mu_freeze_is_member(int64_t timeout_usec, const struct mu_freeze_node *node, int64_t now_usec)
{
	return !node->silent_since_usec || now_usec - node->silent_since_usec < membership_usec(timeout_usec);
}

/* A node that a summary names has had the answer to a heartbeat since this time. */
static int64_t told_usec(int64_t summary_usec, int64_t heartbeat_usec)
{
	return summary_usec - 2 * heartbeat_usec;
}

struct mu_freeze_census mu_freeze_census_new(int64_t last_summary_usec, int64_t heartbeat_usec)
{
	return (struct mu_freeze_census){.told_usec = told_usec(last_summary_usec, heartbeat_usec)};
}

void mu_freeze_census_add(struct mu_freeze_census *census, int64_t joined_usec)
{
	census->members++;
	if (mu_freeze_census_is_late(census, joined_usec))
		census->late_members++;
	if (joined_usec > census->last_join_usec)
		census->last_join_usec = joined_usec;
}

uint32_t mu_freeze_census_known(const struct mu_freeze_census *census, int64_t joined_usec, int64_t run_usec)
{
	/* It may still have the witnesses of an earlier silence, and those are no longer counted. */
	if (mu_freeze_census_is_late(census, joined_usec) && run_usec < joined_usec)
		return 0;
	return run_usec >= census->last_join_usec ? census->members : census->members - census->late_members;
}

bool mu_freeze_census_is_late(const struct mu_freeze_census *census, int64_t joined_usec)
{
	return joined_usec > census->told_usec;
}

uint32_t mu_freeze_members_if_missed(const struct mu_freeze_node *node, uint32_t known)
{
	return MU_MAX(node->members ? MU_MIN(node->members, known) : known, 1);
}

uint32_t mu_freeze_members_if_heard(const struct mu_freeze_node *node, int64_t now_usec,
				    int64_t heartbeat_usec)
{
	bool was_told =
	    !node->silent_since_usec && node->returned_usec <= told_usec(now_usec, heartbeat_usec);

	return was_told ? 0 : node->members;
}

uint32_t mu_freeze_witness(uint32_t members, uint32_t index)
{
	if (members <= MU_WITNESSES_MAX)
		return index;
	uint32_t first = (uint32_t)((uint64_t)members * index / MU_WITNESSES_MAX);
	uint32_t end = (uint32_t)((uint64_t)members * (index + 1) / MU_WITNESSES_MAX);

	/* The place within the share varies, because nodes may alternate between switches. */
	return first + index % (end - first);
}

bool mu_freeze_is_due(const struct mu_freeze_moment *at, const struct mu_freeze_node *node)
{
	return node->silent_since_usec && at->now_usec - node->silent_since_usec >= at->timeout_usec &&
	       at->led_usec >= at->timeout_usec;
}

bool mu_freeze_may_have_vouched(const struct mu_freeze_moment *at, const struct mu_freeze_node *node,
				const struct mu_freeze_node *other)
{
	if (at->now_usec - other->returned_usec < at->timeout_usec)
		return true;
	/* Its last heartbeat may have gone unanswered, after a silence that was too short to end its membership. */
	int64_t listed_usec =
	    told_usec(node->silent_since_usec, at->heartbeat_usec) - membership_usec(at->timeout_usec);

	return other->silent_since_usec && mu_freeze_is_member(at->timeout_usec, other, listed_usec);
}

bool mu_freeze_is_certain(const struct mu_freeze_node *node, uint32_t vouchers)
{
	return vouchers * 2 <= node->members;
}
