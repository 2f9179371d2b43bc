/* The fields of sacctmgr's listings, from proto/value/columns.def and limits.def. As in Slurm, every field can be
 * named in every listing; one that does not apply is empty. */
#ifndef CLI_SACCTMGR_COLUMNS_H
#define CLI_SACCTMGR_COLUMNS_H

#include "cli/format/table.h"
#include "cli/sacctmgr/sacctmgr.h"

/* Values of the listings that have no record of their own. */
enum mgr_text {
	T_NAME,
	T_TYPE,
	T_ID,
	T_USER,
	T_ACCOUNT,
	T_FLAGS,
	T_DESCRIPTION,
	T_TIME,
	T_START,
	T_END,
	T_DURATION,
	T_NODES,
	T_CLUSTER_NODES,
	T_ASSOCS,
	T_NODE_COUNT,
	T_TRES,
	T_STATE,
	T_STATE_RAW,
	T_REASON,
	T_EVENT,
	T_EVENT_RAW,
	T_ACTION,
	T_ACTOR,
	T_WHERE,
	T_INFO,
	T_PROBLEM,
	T_UNUSED,
	T_SERVER,
	T_SERVER_TYPE,
	T_COUNT,
	T_ALLOCATED,
	T_ALLOWED,
	T_LAST_CONSUMED,
	T_NONE,
	MGR_TEXTS
};

/* One line. Any member but M may be NULL; all are borrowed. */
struct cli_mgr_cell {
	struct mgr *m;
	enum mgr_entity entity;
	const struct mgr_cluster *cluster;
	const Mu__AccountRow *account;
	const Mu__UserRow *user;
	const struct mgr_assoc *assoc;
	const Mu__AssocRow *shown; /* of ASSOC: its row as it is to be shown */
	const Mu__QosRow *qos;
	const char *text[MGR_TEXTS];
};

/* Reads "Name[%[-]width],..." for a listing of E. Fails with Slurm's message for an unknown field. */
int mgr_format(struct mgr *m, enum mgr_entity e, const char *text, struct cli_format *ret,
	       struct mu_err *err);

/* Appends the path of A in the tree, such as "/lab/0-alice/". */
void mgr_lineage(const struct mgr_assoc *a, struct mu_buf *out);

#endif
