/* log/ctld/runtime/post.h: interface of post.c. */
#ifndef LOG_CTLD_RUNTIME_POST_H
#define LOG_CTLD_RUNTIME_POST_H

#include "log/ctld/runtime/ctld.h"

void ctl_post(struct ctl *c, ctl_fn fn, void *arg); /* any thread; runs FN on the core thread, in order */
void ctl_post_init(struct ctl *c);
/* For loops over many small items, of which DONE are done. True when this iteration of the event loop has run
 * long enough: the caller stops, and another iteration follows without a wait. */
bool ctl_should_yield(struct ctl *c, unsigned done);
/* For one large piece of work that can wait. True when this iteration has run long enough, unless an earlier
 * iteration has put the work off already. Another iteration then follows without a wait. *PUT_OFF_IN is 0 at first. */
bool ctl_should_put_off(struct ctl *c, uint64_t *put_off_in);
int64_t ctl_mono_msec(void);
int64_t ctl_mono_usec(void);
int64_t ctl_wall_usec(const struct ctl *c);

#endif
