/* log/ctld/runtime/reply.h: interface of reply.c. */
#ifndef LOG_CTLD_RUNTIME_REPLY_H
#define LOG_CTLD_RUNTIME_REPLY_H

#include "log/ctld/runtime/ctld.h"

int ctl_reply_start(struct ctl *c, struct mu_err *err);
void ctl_reply_stop(struct ctl *c); /* after the readers: sends what is queued, joins */
/* Answers CALL of WHO with BODY (copied). Any thread; seals on another where it must be sealed. */
void ctl_reply(struct ctl *c, struct wire_call *call, const struct auth_who *who, struct mu_view body);
/* As ctl_reply, but encrypts on the calling thread. */
void ctl_reply_now(struct ctl *c, struct wire_call *call, const struct auth_who *who, struct mu_view body);

#endif
