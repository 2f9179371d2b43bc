/* cli/web/views/common.h: what the page's routes share: typed parameters, queries and the reply.
 *
 * Functions that return int give 0, or a code with r->err set. */
#ifndef CLI_WEB_VIEWS_COMMON_H
#define CLI_WEB_VIEWS_COMMON_H

#include "cli/web/core/request.h"
#include "proto/value/json.h"

struct view_period {
	int64_t from_usec, to_usec;
};

/* Query parameter NAME. *VALUE holds the default, and keeps it if the parameter is absent. */
int view_number(struct web_request *r, const char *name, int64_t min, int64_t max, int64_t *value);
/* The parameters from and to. By default the period is the day that ends now. */
int view_period(struct web_request *r, struct view_period *ret);
/* The comma-separated words of parameter NAME, in the request's arena; none if it is absent. */
char **view_list(struct web_request *r, const char *name, size_t *ret_count);
/* Gives QUERY the users of the parameter "user", in any of their spellings. */
void view_filter_users(struct web_request *r, Mu__Query *query);

Mu__Query view_query(Mu__What what);
Mu__Query view_query_period(Mu__What what, struct view_period period);
/* Limits QUERY to the jobs that squeue lists by default. */
void view_query_active_jobs(struct web_request *r, Mu__Query *query);
/* A usage query that counts no job, for its rows about the cluster and its reservations. */
Mu__Query view_query_usage_without_jobs(struct web_request *r, struct view_period period);

/* The job in the path, which may be a task or a component. */
int view_job_id(struct web_request *r, uint32_t *ret);
/* The latest record of the job in the path; NULL with r->err set. SLIM is as in a query. */
const Mu__JobRow *view_find_job(struct web_request *r, bool slim);

/* Values of UsageRow.kind. */
enum { VIEW_USAGE_JOBS = 1, VIEW_USAGE_CLUSTER = 3, VIEW_USAGE_DOWN = 4, VIEW_USAGE_RESERVATION = 6 };

/* A writer for the members of the reply. Call it only when nothing can fail any more. */
struct mu_json view_reply(struct web_request *r);
/* Writes array NAME, whose comma-separated elements are already JSON. */
void view_json_elements(struct mu_json *j, const char *name, const struct mu_buf *elements);
/* Writes array NAME of protobuf messages, with the fields that are set. */
void view_json_messages(struct mu_json *j, const char *name, void *const *messages, size_t count);
/* Writes null for 0. */
void view_json_time(struct mu_json *j, const char *name, int64_t usec);

#endif
