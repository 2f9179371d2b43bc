/* proto/value/freeze_rule.h: when a node freezes its runs, and when the controllers may rely on that. Pure.
 *
 * A node holds a lease for three quarters of SlurmdTimeout, and freezes its runs when that expires. Only a registration
 * lets them go on. A heartbeat renews the lease, and so does evidence that the controllers cannot count on the freeze:
 *
 * - All controllers refuse connections. Then there is no leader, and the next one waits a whole time-out.
 * - Most witnesses have lost the controllers too. The witnesses are the members, which are the nodes that responded lately,
 *   or a sample of them. A node that has lost them, or whose agent is stopped, registers when it returns.
 *
 * The controllers take a node for frozen after a whole time-out of silence, unless most members may have been silent at
 * some moment of the last time-out. A node that still runs has renewed its lease in the first three quarters of that
 * period. Each witness of that renewal has either registered since, or is still silent, so the controllers count it.
 *
 * TIMEOUT_USEC is SlurmdTimeout, and is positive. tests/proto/freeze_rule.c simulates both sides together. */
#ifndef PROTO_VALUE_FREEZE_RULE_H
#define PROTO_VALUE_FREEZE_RULE_H

#include <stdbool.h>
#include <stdint.h>

enum { MU_WITNESSES_MAX = 32 };

/* ---- on a node ---- */

enum mu_lease { MU_LEASE_FRESH, MU_LEASE_NEEDS_EVIDENCE, MU_LEASE_EXPIRED };

/* AGE_USEC counts from when the heartbeat was sent, or the questions were asked. */
enum mu_lease mu_freeze_lease(int64_t timeout_usec, int64_t age_usec);

/* A heartbeat is due, and one round of questions is given up, after this time. */
int64_t mu_freeze_round_usec(int64_t timeout_usec);

/* What a witness answers, whose last heartbeat that reached a leader is AGE_USEC old. */
bool mu_freeze_has_lost_contact(int64_t timeout_usec, int64_t age_usec);

/* The answers to one round of questions. A node that is its own witness counts as having lost contact. */
struct mu_freeze_evidence {
	uint32_t controllers, refusing;
	uint32_t witnesses, without_contact;
	bool is_sample; /* there are more members than witnesses */
};

bool mu_freeze_is_outage(const struct mu_freeze_evidence *evidence);

/* ---- on the controllers ---- */

/* The times are positive, and are on a clock that never runs ahead of real time. */
struct mu_freeze_node {
	int64_t returned_usec; /* its last registration */
	int64_t
	    silent_since_usec; /* the last summary of heartbeats that named it; 0: that was the latest one */
	uint32_t members;      /* at least so many had it been told of when it fell silent, itself included */
};

bool mu_freeze_is_member(int64_t timeout_usec, const struct mu_freeze_node *node, int64_t now_usec);

struct mu_freeze_census {
	int64_t told_usec; /* a node that is missed now has heard of all members that had joined by then */
	int64_t last_join_usec;
	uint32_t members, late_members;
};

/* For the summary after the one at LAST_SUMMARY_USEC. The times of a census can be on any one clock. */
struct mu_freeze_census mu_freeze_census_new(int64_t last_summary_usec, int64_t heartbeat_usec);
void mu_freeze_census_add(struct mu_freeze_census *census, int64_t joined_usec);
/* Whether a member may not be known to all. Nobody is told of it while the leader pauses, so it joins again afterwards. */
bool mu_freeze_census_is_late(const struct mu_freeze_census *census, int64_t joined_usec);
/* The members of a node that is missed now, and has been one since JOINED_USEC. Its oldest run, whose order came with
 * witnesses, began at RUN_USEC or later. */
uint32_t mu_freeze_census_known(const struct mu_freeze_census *census, int64_t joined_usec, int64_t run_usec);

/* The next value of NODE->members, for the first summary that misses it, and for one that names it. The first heartbeat
 * after a silence may go unanswered, so the count outlasts the silence for a while. KNOWN is from the census. */
uint32_t mu_freeze_members_if_missed(const struct mu_freeze_node *node, uint32_t known);
uint32_t mu_freeze_members_if_heard(const struct mu_freeze_node *node, int64_t now_usec,
				    int64_t heartbeat_usec);

/* Which of MEMBERS, counted from 0, is witness number INDEX. They are spread evenly, so that no rack has many. */
uint32_t mu_freeze_witness(uint32_t members, uint32_t index);

struct mu_freeze_moment {
	int64_t now_usec, timeout_usec, heartbeat_usec;
	int64_t led_usec; /* for how long the leader has led */
};

/* Whether the time-out of NODE is over. */
bool mu_freeze_is_due(const struct mu_freeze_moment *at, const struct mu_freeze_node *node);

/* Whether OTHER, which may be NODE itself, may have renewed the lease of NODE. Of NODE, only its silence matters. */
bool mu_freeze_may_have_vouched(const struct mu_freeze_moment *at, const struct mu_freeze_node *node,
				const struct mu_freeze_node *other);

/* Whether NODE, which is due, must have frozen its runs if at most VOUCHERS nodes have vouched for it. */
bool mu_freeze_is_certain(const struct mu_freeze_node *node, uint32_t vouchers);

#endif
