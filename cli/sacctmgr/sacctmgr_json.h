/* Accounting records in Slurm's data model. This header can be included beside jansson.h. */
#ifndef CLI_SACCTMGR_JSON_H
#define CLI_SACCTMGR_JSON_H

#include "cli/sacctmgr/sacctmgr.h"

/* Where a record has a limit, such as "max.jobs.active". Each list ends with a zeroed row. */
struct mgr_json_limit {
	const char *path;
	enum mgr_limit limit;
};
extern const struct mgr_json_limit mgr_json_assoc_limits[], mgr_json_qos_limits[];
bool mgr_json_limit_is_tres(enum mgr_limit limit);

/* Appends the JSON object of one record to OUT. */
void mgr_json_assoc(struct mgr *m, const struct mgr_assoc *assoc, bool inherited, struct mu_buf *out);
void mgr_json_qos(struct mgr *m, const Mu__QosRow *qos, struct mu_buf *out);

/* Writes one answer with the records of every kind. Returns the exit code. */
int mgr_json_all(struct mgr *m);
/* The same for show stats. */
int mgr_json_stats(struct mgr *m, const Mu__DiagReply *diag);

#endif
