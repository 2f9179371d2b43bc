/* log/ctld/runtime/req.h: interface of req.c. */
#ifndef LOG_CTLD_RUNTIME_REQ_H
#define LOG_CTLD_RUNTIME_REQ_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/pacing.h"
#include "log/ctld/runtime/req_quota.h"

/* What a script or environment of a submission hashes to, made on another thread than the core's. */
struct ctl_hashed {
	struct mu_hash whole;
	struct mu_hash *piece; /* of those that ride in pieces; NULL: it is small */
	struct mu_view list;   /* the blob that names the pieces, and its hash */
	struct mu_hash list_hash;
};

/* A request inside the core: from the edge of this controller, or forwarded by another. */
struct ctl_req {
	struct ctl_req *next;
	struct mu_arena arena;
	Mu__Author *author;	   /* in arena */
	Mu__Request *request;	   /* in arena */
	struct mu_view raw;	   /* its bytes, in arena */
	struct wire_call *call;	   /* answered here when not NULL */
	struct log_reply_to *peer; /* else answered there */
	struct auth_who who;
	struct ctl_req_quota quota;
	struct ctl_pacing pacing;
	int64_t deadline_msec; /* monotonic */
	unsigned parts_left;   /* events of it not yet committed */
	int code;	       /* worst verdict so far */
	struct sch_verdict verdict;
	uint64_t pos;
	void (*on_position)(struct ctl *c, struct ctl_req *req); /* see ctl_read_position */
	void (*on_free)(struct ctl *c);
	void (*after_token_gate)(struct ctl *c, struct ctl_req *req);
	ctl_fn on_view;	       /* if set, ctl_read runs it on a reader thread once the view is up to date */
	int64_t received_usec; /* monotonic; 0: it is not counted in the traffic statistics */
	bool seal_in_place;    /* its reply is sealed by the thread that answers it */
	bool maybe_in_log;     /* proposed at least once: a give-up answer is "unknown" */
	bool leader_confirmed; /* since it arrived, a majority has confirmed that this controller leads */
	bool flying;	       /* its id is in ctl.flying */
	struct ctl_hashed *hashed; /* one for each blob of a submission, in arena */
	Mu__Event *event;	   /* admitted, its large blobs on their way before it; in arena */
	uint64_t sent_term;	   /* they are, in this term */
	unsigned sent;		   /* so many pieces */
	struct ctl_split *split;   /* its events, if it takes several (commit/split.h); in arena */
	struct ctl_past *past;	   /* what history said of jobs that it depends on (resolve.c), in arena */
	/* Of the submit filter (site/filter.h), all in arena. */
	const struct ctl_filter_input *filter_input; /* the new jobs; NULL for a change */
	struct mu_view filter_result;		     /* empty: it has not run */
	const Mu__Request *filter_applied;	     /* the decoded request that has the result in it */
	ProtobufCBinaryData script_hash; /* under which the submitted script would be in the log */
	Mu__Filtered *filtered;		 /* for the event; NULL: nothing was changed */
	char **user_message;		 /* for the reply */
	size_t user_message_count;
	/* For the reply: the named jobs that refuse a request which others accept. In arena. */
	Mu__JobVerdict **refusals;
	size_t refusal_count;
	bool refusals_of_tasks; /* they are of an update, and are also sent if all tasks refuse it */
};

struct ctl_req *ctl_req_new(void);
/* A copy of REQUEST, which this controller makes in the name of NODE. Nobody gets its answer. CREDENTIAL and HOST, which
 * may be empty, are those of the agent's request that has caused it. Any thread. */
struct ctl_req *ctl_req_new_for_node(struct ctl *c, const Mu__Request *request, const char *node,
				     enum mu_credential credential, const char *host);
/* Frees REQ and all that lies in its arena, and returns a new request that takes over its client and its quotas. */
struct ctl_req *ctl_req_move(struct ctl_req *req);
void ctl_req_free(struct ctl *c, struct ctl_req *req);
void ctl_req_answer(struct ctl *c, struct ctl_req *req, const Mu__Reply *reply); /* answers and frees */
/* Refuses REQ, of which nothing was done; the client may repeat it after RETRY_MSEC. */
void ctl_req_busy(struct ctl *c, struct ctl_req *req, unsigned retry_msec, const char *text);
/* Refuses REQ, of which nothing was done, because OWNER has used up QUOTA. */
void ctl_req_over_quota(struct ctl *c, struct ctl_req *req, enum ctl_quota quota, uint64_t owner);
void ctl_req_fail(struct ctl *c, struct ctl_req *req, int code,
		  const char *text); /* the same with a refusal */

/* Sets c->founded: the controller has a cluster's state, and its log lists it as a member. Core thread. */
void ctl_member_refresh(struct ctl *c);
/* Why REQUEST must be answered by others: this controller is no member of a cluster, or none any more; then it knows nothing of today's
 * jobs and nodes. NULL: it may answer. Any thread. */
const char *ctl_member_not(const struct ctl *c, const Mu__Request *request);
void ctl_req_answer_bytes(struct ctl *c, struct ctl_req *req, struct mu_view body);

#endif
