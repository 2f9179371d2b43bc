/* cli/queue/unknown_fields.h: reports the unknown fields of a format. As in Slurm, the listing goes on without them. */
#ifndef CLI_QUEUE_UNKNOWN_FIELDS_H
#define CLI_QUEUE_UNKNOWN_FIELDS_H

#include <string.h>

#include "cli/client/message.h"
#include "cli/format/table.h"

/* KIND is what the format lists, such as "job step". */
static inline void cli_report_unknown_fields(struct cli *c, const struct cli_format *format, const char *kind)
{
	for (const char *p = format->unknown; p && *p; p += strcspn(p, "\n") + 1)
		cli_error(c, "Invalid %s format specification: %.*s", kind, (int)strcspn(p, "\n"), p);
}

#endif
