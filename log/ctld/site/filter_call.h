/* log/ctld/site/filter_call.h: what musterd tells muster-filter about a request and the cluster. Core thread only. */
#ifndef LOG_CTLD_SITE_FILTER_CALL_H
#define LOG_CTLD_SITE_FILTER_CALL_H

#include "log/ctld/runtime/req.h"
#include "log/filter/filter.pb-c.h"

/* The new jobs of a request: the components of a submission, or the entries of a scrontab table. */
struct ctl_filter_input {
	Mu__Author *owner;
	Mu__JobSpec **spec;
	char **label; /* of each entry; NULL for a submission */
	size_t count;
	Mu__Blob **blob;
	size_t blob_count;
	bool no_stored_blobs; /* nobody has checked that the owner may read those that the jobs name */
	char *trial_plugins;  /* instead of JobSubmitPlugins, which a sandbox does not have */
	ctl_fn again;	      /* resumes the request of a table */
};

/* Appends the FilterCall for REQ's filter_input, or else its update, hold or release, to OUT. LAST_SCRIPT may be empty. */
void ctl_filter_pack_call(struct ctl *c, struct ctl_req *req, struct mu_view last_script, struct mu_buf *out);
/* Appends the FilterAnswer to OUT. Returns false instead for a blob that did not come with REQ. */
bool ctl_filter_pack_answer(struct ctl *c, const struct ctl_req *req, const Mu__FilterQuestion *question,
			    struct mu_buf *out);
/* Appends the FilterAnswer with the stored blob HASH to OUT. Reads the disk, so not on the core thread. */
void ctl_filter_pack_stored_blob(struct ctl *c, const struct mu_hash *hash, struct mu_buf *out);

#endif
