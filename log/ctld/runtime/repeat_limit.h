/* log/ctld/runtime/repeat_limit.h: limits how often the same thing is logged or reported. Any thread. */
#ifndef LOG_CTLD_RUNTIME_REPEAT_LIMIT_H
#define LOG_CTLD_RUNTIME_REPEAT_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

enum { CTL_REPEAT_SLOTS = 4096 };

/* Starts as zero. Keys share slots, so memory and the total rate are bounded whatever arrives. */
struct ctl_repeat_limit {
	_Atomic int64_t next_msec[CTL_REPEAT_SLOTS];
};

/* True at most once in EVERY_MSEC for each KEY. */
bool ctl_repeat_limit_allows(struct ctl_repeat_limit *limit, const char *key, int64_t every_msec);

#endif
