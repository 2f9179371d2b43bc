/* query/read/rollup_builder.h: a thread that builds the missing usage roll-ups of finished days, so that the first
 * report does not have to. It looks at its start and then every few minutes. */
#ifndef QUERY_READ_ROLLUP_BUILDER_H
#define QUERY_READ_ROLLUP_BUILDER_H

#include "query/store/view.h"

struct rollup_builder;

/* Called on the builder's thread after a pass that built DAYS roll-ups or failed. ERROR is NULL on success. */
typedef void (*rollup_report_fn)(unsigned days, const char *error);

/* Called on that thread before each pass, to complete the job records. It returns soon after *STOP is set.
 * Once it has returned true, it is not called again. */
typedef bool (*rollup_prepare_fn)(struct view *v, const _Atomic bool *stop);

/* NULL if no thread can be started; queries then build what they need. V must outlive the builder. */
struct rollup_builder *rollup_builder_start(struct view *v, rollup_prepare_fn prepare,
					    rollup_report_fn report);
/* Waits for the day that is being built. Accepts and returns NULL. */
struct rollup_builder *rollup_builder_stop(struct rollup_builder *b);

#endif
