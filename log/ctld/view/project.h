/* log/ctld/view/project.h: interface of project.c. */
#ifndef LOG_CTLD_VIEW_PROJECT_H
#define LOG_CTLD_VIEW_PROJECT_H

#include "log/ctld/runtime/ctld.h"
#include "query/store/live.h"

int ctl_project_start(struct ctl *c, struct mu_err *err);
void ctl_project_stop(struct ctl *c); /* writes what is queued, joins */
void ctl_project_push(struct ctl *c, uint64_t pos, const struct log_entry *entry,
		      const struct sch_changes *changes);
/* After everything queued so far is applied, runs WORK(c, arg) on the projector's thread (the view's only writer), then posts DONE
 * (may be NULL) to the core with the same ARG. */
void ctl_project_work(struct ctl *c, ctl_fn work, ctl_fn done, void *arg);
/* As view_wait, and has the entries up to POS written without delay. Any thread but the core and the projector. */
bool ctl_project_wait(struct ctl *c, uint64_t pos, unsigned timeout_msec);
/* While much is queued, gives a snapshot of the rows at POS or later without waiting for the database. Release it with
 * live_done. On false, use ctl_project_wait. Threads as for that. */
bool ctl_project_preview(struct ctl *c, uint64_t pos, struct live *ret);
size_t ctl_project_bytes(const struct ctl *c);
/* The part of those bytes that the projector has not put off by choice. */
size_t ctl_project_backlog_bytes(const struct ctl *c);

#endif
