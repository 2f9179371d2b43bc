/* cli/history/audit.c: see audit.h. */
#include "cli/history/audit.h"

#include <string.h>

#include "cli/history/analysis.h"
#include "cli/history/life.h"
#include "cli/history/trace.h"

int muster_audit(struct cli *c, size_t count, char **words)
{
	if (count && strcmp(words[0], "acts") == 0)
		return muster_acts(c, count - 1, words + 1);
	if (count && strcmp(words[0], "replay") == 0 && trace_is_requested(count - 1, words + 1))
		return muster_trace(c, count - 1, words + 1);
	return muster_analysis(c, "audit", count, words);
}
