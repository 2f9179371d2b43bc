/* Converts the records of an export to job and step rows. Results are allocated in the arena that is passed. */
#ifndef CLI_IMPORT_CONVERT_H
#define CLI_IMPORT_CONVERT_H

#include "cli/import/export_file.h"
#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

bool convert_is_step(const struct export_record *record);

/* Of a job that had not ended at the time of the export, only the ID and the submit time are set, and end_usec is 0.
 * NOW_USEC bounds the times. 0, or MU_ESYNTAX with the column and its value. */
int convert_job(const struct export_record *record, int64_t now_usec, struct mu_arena *arena,
		Mu__JobRow **ret, struct mu_err *err);

/* *RET is NULL for a later component of a heterogeneous step within one job, which has no step number of its own. */
int convert_step(const struct export_record *record, int64_t now_usec, struct mu_arena *arena,
		 Mu__StepRow **ret, struct mu_err *err);

#endif
