/* Converts the records of an export to job and step rows. Results are allocated in the arena that is passed. */
#ifndef CLI_IMPORT_CONVERT_H
#define CLI_IMPORT_CONVERT_H

#include "cli/import/export_file.h"
#include "proto/base/arena.h"
#include "proto/base/map.h"
#include "proto/schema/rows.pb-c.h"

struct convert_context {
	int64_t now_usec;   /* bounds the times */
	bool local_times;   /* also accept dates, in this process's time zone */
	struct mu_map uids; /* user name -> 1 + UID, for exports without that column; the caller clears it */
	struct mu_map logins; /* user name -> login name, which is in NAMES; the caller clears both */
	struct mu_arena names;
};

bool convert_is_step(const struct export_record *record);

/* Of a job that had not ended at the time of the export, only the ID and the submit time are set, and end_usec is 0.
 * 0, or MU_ESYNTAX with the column and its value. */
int convert_job(const struct export_record *record, struct convert_context *context, struct mu_arena *arena,
		Mu__JobRow **ret, struct mu_err *err);

/* *RET is NULL for a later component of a heterogeneous step within one job, which has no step number of its own. */
int convert_step(const struct export_record *record, struct convert_context *context, struct mu_arena *arena,
		 Mu__StepRow **ret, struct mu_err *err);

#endif
