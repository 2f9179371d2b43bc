/* cli/doctor/cluster.h: checks of what the controllers report: quorum, clocks, versions and nodes. */
#ifndef CLI_DOCTOR_CLUSTER_H
#define CLI_DOCTOR_CLUSTER_H

#include "cli/doctor/context.h"

#define DOCTOR_CLOCK_REMEDY "synchronize all hosts with NTP; timedatectl shows whether this one is"
#define DOCTOR_UPGRADE_REMEDY "finish the upgrade: controllers, then nodes, then login hosts"

/* Runs these checks, or reports them as skipped if no controller answered. Contacts nobody. */
void doctor_check_cluster(struct doctor *d);

/* How the controller NAME becomes a member. */
const char *doctor_join_remedy(struct doctor *d, const char *name);
/* True if the node's agent has registered and still sends heartbeats. */
bool doctor_node_responds(const Mu__NodeRow *node);
/* The state and reason of a node that is out of service; otherwise NULL. */
const char *doctor_describe_state(struct doctor *d, const Mu__NodeRow *node);
/* NAMES as a host list such as "n[1-3]", cut if it is long. */
const char *doctor_fold_names(struct doctor *d, const char *const *names, size_t count);
/* Whether NODE was drained before it ever had an agent, like those that Slurm keeps during a pilot. */
bool doctor_node_is_withheld(const Mu__NodeRow *node);

#endif
