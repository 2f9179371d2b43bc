/* log/tools/whatif/event_summary.h: a few words about an administrative event, for muster bisect. */
#ifndef LOG_TOOLS_WHATIF_EVENT_SUMMARY_H
#define LOG_TOOLS_WHATIF_EVENT_SUMMARY_H

#include "proto/base/buf.h"
#include "proto/schema/event.pb-c.h"

/* Appends them, unmasked; nothing where the event's kind says as much. */
void event_summary(const Mu__Event *e, struct mu_buf *out);

#endif
