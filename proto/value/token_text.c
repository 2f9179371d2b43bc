/* proto/value/token_text.c: see token_text.h. */
#include "proto/value/token_text.h"

#include <stdbool.h>
#include <string.h>

void mu_text_remove_tokens(char *text)
{
	static const char assignment[] = "SLURM_JWT=";
	char *to = text ? strstr(text, assignment) : NULL;

	if (!to)
		return;
	for (const char *from = to; (*to = *from);) {
		if (strncmp(from, assignment, strlen(assignment)) != 0) {
			to++;
			from++;
			continue;
		}
		size_t name_len = strlen(assignment) - 1;

		bool is_quoted = to > text && (to[-1] == '"' || to[-1] == '\'');
		size_t len = strcspn(from, ", ");

		/* The quote that closes "SLURM_JWT=..." stays. */
		if (is_quoted && from[len - 1] == to[-1])
			len--;
		memmove(to, from, name_len);
		to += name_len;
		from += len;
	}
}

void mu_spec_remove_tokens(Mu__JobSpec *spec)
{
	mu_text_remove_tokens(spec->submit_line);
	mu_text_remove_tokens(spec->export);
}
