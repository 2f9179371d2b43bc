/* cli/drmaa/result.h: a job's ID, state and end in the standard's terms. The public functions that read a status
 * are in result.c too. */
#ifndef CLI_DRMAA_RESULT_H
#define CLI_DRMAA_RESULT_H

#include <stdbool.h>

#include "cli/drmaa/lists.h"
#include "proto/base/err.h"
#include "proto/schema/wire.pb-c.h"

/* A job, or one task of an array. IDs sort by job and then by task, and 0 is none. */
typedef uint64_t dr_id;
enum { DR_ID_BYTES = 24 };

dr_id dr_id_of_job(uint32_t job);
dr_id dr_id_of_task(uint32_t array, uint32_t task);
/* ROW is one job or one task. */
dr_id dr_id_of_row(const Mu__JobRow *row);
uint32_t dr_id_job(dr_id id);
bool dr_id_has_task(dr_id id);
uint32_t dr_id_task(dr_id id);
int dr_id_parse(const char *text, dr_id *ret, struct mu_err *err);
/* Returns BUFFER. */
char *dr_id_text(dr_id id, char buffer[DR_ID_BYTES]);

/* A DRMAA_PS_ value. A job whose nodes are still cleaning up is running. */
int dr_state_of_row(const Mu__JobRow *row);

/* How a job has ended. Zeroed, it means that the cluster has no record of the job any more. */
struct dr_result {
	bool has_record;
	uint32_t job_state; /* enum mu_job_state */
	int status;	    /* for drmaa_wifexited and its like */
	int64_t submit_usec, start_usec, end_usec, wall_usec, cpu_usec;
	uint64_t max_rss_kib, max_vsize_kib;
};

struct dr_result dr_result_of_record(const Mu__HistRow *record);
int dr_result_state(const struct dr_result *result);
/* The list of drmaa_wait. The caller owns it. */
drmaa_attr_values_t *dr_result_usage(const struct dr_result *result);

#endif
