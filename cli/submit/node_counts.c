/* cli/submit/node_counts.c: see node_counts.h. */
#include "cli/submit/node_counts.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/submit/spec.h"
#include "proto/base/bits.h"
#include "proto/layout/request.h"
#include "proto/value/loose_list.h"
#include "proto/value/units.h"

/* A count of nodes, times 1024 with k and 1048576 with m. 0 if TEXT starts with no such count. */
static unsigned long node_count(const char *text, char **ret_end)
{
	unsigned long count = strtoul(text, ret_end, 10);
	int suffix = tolower((unsigned char)**ret_end);

	if (!isdigit((unsigned char)*text) || count > INT_MAX)
		return 0;
	if (suffix != 'k' && suffix != 'm')
		return count;
	++*ret_end;
	return count << (suffix == 'k' ? 10 : 20);
}

int cli_spec_range(const char *what, const char *text, uint32_t *ret_min, uint32_t *ret_max,
		   struct mu_err *err)
{
	char *end = (char *)text;
	unsigned long min = *text == '-' ? 1 : node_count(text, &end), max = min;

	if (*end == '-')
		max = node_count(end + 1, &end);
	if (*end || min < 1 || max < min || max > INT_MAX)
		goto bad;
	*ret_min = (uint32_t)min;
	*ret_max = (uint32_t)max;
	return 0;
bad:
	return mu_fail_cause(err, MU_ENODECOUNT, MU_CAUSE_OPTION_VALUE,
			     "Invalid %s specification: \"%s\" (a count, or min-max)", what, text);
}

/* TEXT is "FIRST-END:STEP". */
static bool read_steps(char *text, struct mu_bits *counts)
{
	const char *first_text = strsep(&text, "-"), *end_text = strsep(&text, ":");
	int64_t first = 0, end = 0, step = 0;

	if (!text || mu_number_parse("", first_text, 0, MU_LISTED_NODES_MAX, &first, NULL) ||
	    mu_number_parse("", end_text, first, MU_LISTED_NODES_MAX, &end, NULL) ||
	    mu_number_parse("", text, 1, MU_LISTED_NODES_MAX, &step, NULL))
		return false;
	for (int64_t count = first; count < end; count += step)
		mu_bits_set(counts, (uint32_t)count);
	return true;
}

static bool read_list(const char *text, struct mu_arena *arena, struct mu_bits *counts)
{
	if (strchr(text, ':'))
		return read_steps(mu_arena_strdup(arena, text), counts);
	if (*text == ',')
		return false;
	text = mu_list_rejoin(mu_numbers_trim(text, arena), ",", ',', arena);
	return mu_bits_parse(counts, text, MU_LISTED_NODES_MAX) == 0;
}

static int set_list(const char *text, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits counts = {0};
	char list[MU_NODE_COUNTS_BYTES_MAX];

	if (!read_list(text, arena, &counts) || mu_bits_next(&counts, 1) == UINT32_MAX)
		return mu_fail_cause(
		    err, MU_ENODECOUNT, MU_CAUSE_OPTION_VALUE,
		    "Invalid --nodes specification: \"%s\" (counts such as 1,2,4, or FIRST-END:STEP)", text);
	mu_bits_clear(&counts, 0);
	if (mu_bits_print(&counts, list, sizeof list) >= sizeof list)
		return mu_fail_cause(
		    err, MU_ENODECOUNT, MU_CAUSE_OPTION_VALUE,
		    "Invalid --nodes specification: \"%.64s\" has too many counts; give fewer, or a range",
		    text);
	spec->nodes_min = mu_bits_next(&counts, 0);
	for (uint32_t count = spec->nodes_min; count != UINT32_MAX; count = mu_bits_next(&counts, count + 1))
		spec->nodes_max = count;
	spec->node_counts = mu_arena_strdup(arena, list);
	return 0;
}

int cli_node_counts_set(const char *text, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	if (strcmp(text, "0") == 0)
		return mu_fail_cause(err, MU_ENODECOUNT, MU_CAUSE_OPTION_NUMBER,
				     "Node count specification invalid: --nodes=0; give at least 1");
	spec->node_counts = NULL;
	int rc = strpbrk(text, ",:")
		     ? set_list(text, arena, spec, err)
		     : cli_spec_range("--nodes", text, &spec->nodes_min, &spec->nodes_max, err);

	spec->has_nodes_min = spec->has_nodes_max = rc == 0;
	return rc;
}
