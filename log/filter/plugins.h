/* log/filter/plugins.h: passes one request through the JobSubmitPlugins, in their order. */
#ifndef LOG_FILTER_PLUGINS_H
#define LOG_FILTER_PLUGINS_H

#include "log/filter/filter.pb-c.h"
#include "proto/base/arena.h"

/* Changes the messages in CALL. The result refers to them and to ARENA. PATH names job_submit.lua. */
void plugins_run(Mu__FilterCall *call, const char *path, struct mu_arena *arena, Mu__FilterResult *ret);

#endif
