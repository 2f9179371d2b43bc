/* log/ctld/site/filter.h: passes a submission, update, hold or release through the JobSubmitPlugins before the leader
 * admits it. The plugins run in muster-filter; their result replaces the request, so replay never runs them. */
#ifndef LOG_CTLD_SITE_FILTER_H
#define LOG_CTLD_SITE_FILTER_H

#include "log/ctld/runtime/req.h"

enum ctl_filter_outcome {
	CTL_FILTER_PASSED,    /* REQ->request, REQ->filtered and the messages are ready */
	CTL_FILTER_NEW_BLOBS, /* the same, but the blobs must be hashed again */
	CTL_FILTER_TAKEN      /* REQ was refused, or comes back through RESUME */
};

/* Call it on the core thread of the leader, for every request, each time before it is admitted. */
enum ctl_filter_outcome ctl_filter(struct ctl *c, struct ctl_req *req,
				   void (*resume)(struct ctl *c, struct ctl_req *req));

/* One of several independent jobs in a request. The hashes in SPEC are the caller's to set afterwards. */
struct ctl_filter_job {
	Mu__JobSpec *spec;
	ProtobufCBinaryData script, environment;
	const char *label;	/* "line 3" */
	Mu__Filtered *filtered; /* a result */
};

/* The same for the COUNT JOBS of OWNER in a scrontab table, which it changes in place; all memory is REQ's. False if
 * REQ was taken. */
bool ctl_filter_jobs(struct ctl *c, struct ctl_req *req, Mu__Author *owner, struct ctl_filter_job *jobs,
		     size_t count, ctl_fn again);

#endif
