/* query/read/answer.h: an answer under construction, and the filters of a Mu__Query. Room-internal. */
#ifndef QUERY_ANSWER_H
#define QUERY_ANSWER_H

#include "proto/schema/why.pb-c.h"
#include "query/store/pick.h"
#include "query/read/rights.h"
#include "query/read/rows.h"
#include "query/read/source.h"

enum {
	ANSWER_PAGE_DEFAULT = 4 * 1024 * 1024,
	ANSWER_PAGE_MAX = 12 * 1024 * 1024, /* stays below the largest message (16 MiB) */
	ANSWER_HOSTS_MAX = 100000,	    /* names in a query's node lists */
	ANSWER_FULL = 1,		    /* a sink's return: the page is full */
};

struct answer {
	struct source source;
	const Mu__Query *query;
	const struct query_caller *caller;
	struct mu_arena *arena;
	struct mu_err *err;
	struct query_rights rights;
	/* Set by filter.h; NULL in an answer that only the server reads. False if the caller gets nothing of ROW. Otherwise
	 * ROW may have been replaced by a copy in the arena. A failure hides the row, and is stored in filter_code. */
	bool (*filter)(struct answer *a, ProtobufCBinaryData *row);
	const struct filter_rule *filter_rule;
	int filter_code;
	struct mu_map nodes; /* names asked for, expanded; empty: no filter */
	int (*each)(struct answer *a, struct mu_view hist_row); /* not NULL: takes what would be rows of accounts */
	void *each_arg;
	uint64_t first_pos;   /* of accounts: where the log stood at the first page */
	struct mu_map hidden; /* partitions whose jobs are left out */
	/* The page. */
	ProtobufCBinaryData *row;
	size_t count, cap, bytes, limit; /* a limit of SIZE_MAX also lifts that of time */
	int64_t first_row_msec;	 /* monotonic */
	struct mu_view last_key; /* of the last row added, in the arena */
	bool more;
};

/* Whether the page must end before a row of LEN bytes, for its size or its time. Never before the first row. */
bool answer_is_full(const struct answer *a, size_t len);
/* Room for a row of LEN bytes in the page, or NULL when the page is full (then a.more is set). The first row
 * always fits. */
uint8_t *answer_room(struct answer *a, size_t len);
/* Adds what was written there, LEN bytes, as the row of page key KEY (copied), as far as filter.h lets it through. */
void answer_add(struct answer *a, uint8_t *row, size_t len, const void *key, size_t key_len);
/* Both for the message M. 0 or ANSWER_FULL. */
int answer_add_message(struct answer *a, const ProtobufCMessage *m, const void *key, size_t key_len);

/* True when the job passes every filter but those of time, and the caller may see it. WITH_STATE false leaves
 * the states filter out. */
bool answer_wants_job(const struct answer *a, const struct pick_job *job, bool with_state);
bool answer_filters_jobs(const struct answer *a); /* by anything but time, state and the caller's rights */
bool answer_may_see(const struct answer *a, uint32_t uid, const char *account); /* a job; ACCOUNT may be NULL */
/* Job ID without its secrets, from the state or else from history; NULL where neither has it. 0 or a database
 * error. */
int answer_find_job(struct answer *a, uint32_t id, Mu__JobRow **ret);
/* Of the jobs that have had ID, the last one that got it by position POS. */
int answer_find_job_at(struct answer *a, uint32_t id, uint64_t pos, Mu__JobRow **ret);
int answer_plain(struct answer *a, struct mu_view key, struct mu_view row);
struct mu_view answer_page_key(const struct answer *a);
bool answer_wants_address(const struct answer *a); /* of some nodes, without their state */
bool answer_on_nodes(const struct answer *a, struct mu_view node_list);

bool answer_any_text(char *const *texts, size_t count, struct mu_view value);
bool answer_any_number(const uint32_t *numbers, size_t count, uint32_t value);

#endif
