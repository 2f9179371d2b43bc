/* cli/args/man_conf.c: muster.conf(5), out of the table of keys (proto/config/confkeys.def) and of
 * cli/man/muster.conf.man, which says what each key is for that acts on something: text, "@keys", a line for
 * each key, "@cgroup", the same for cgroup.conf, "@end", text. */
#include <string.h>

#include "cli/args/man_conf.h"
#include "cli/args/roff.h"
#include "cli/client/cli.h"
#include "proto/config/keys.h"
#include "proto/schema/version.h"

/* What TEXT says behind KEY at the beginning of a line; NULL: nothing. */
static const char *meaning_of(const char *text, const char *key, size_t *ret_len)
{
	size_t len = strlen(key);

	for (const char *line = text; line && *line && *line != '@';
	     line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL) {
		if (strncmp(line, key, len) != 0 || line[len] != ' ')
			continue;
		*ret_len = strcspn(line + len + 1, "\n");
		return line + len + 1;
	}
	return NULL;
}

/* The words that may be given; of those that are read as another or as nothing, nothing is said. */
static void put_words(const struct mu_conf_key_row *key, FILE *out)
{
	const char *before = key->kind == CONF_WORDS ? " Any of " : " One of ";

	for (const char *p = key->words; *p;) {
		size_t len = strcspn(p, " ");

		if (*p != '-' && !memchr(p, '>', len)) {
			fputs(before, out);
			cli_man_text(out, p, len);
			before = ", ";
		}
		p += len + (p[len] == ' ');
	}
	if (*before == ',')
		fputs(".", out);
}

static void put_option(const struct mu_conf_word_row *word, FILE *out)
{
	int value_len = *word->meaning == '=' ? (int)strcspn(word->meaning, " ") : 0;
	const char *meaning = word->meaning + (value_len > 0);

	fprintf(out, ".RS\n.TP\n.B %s%s%.*s\n", word->name, mu_conf_word_takes_number(word) ? "=N" : "", value_len, word->meaning);
	cli_man_text(out, meaning, strlen(meaning));
	if (word->fallback)
		fprintf(out, ". Default: %lld", (long long)word->fallback);
	fputs(".\n.RE\n", out);
}

static void put_key(const struct mu_conf_key_row *key, const char *meaning, size_t len, FILE *out)
{
	int first = 0;

	while (first < MU_CONF_WORDS && &mu_conf_keys[mu_conf_words[first].key] != key)
		first++;
	fprintf(out, ".TP\n.B %s\n", key->name);
	fwrite(meaning, 1, len, out); /* troff already */
	fputs(".", out);
	if (first < MU_CONF_WORDS)
		fputs(" Separate them with commas. Only those below have an effect.", out);
	else if ((key->kind == CONF_WORD || key->kind == CONF_WORDS) && strchr(key->words, ' '))
		put_words(key, out);
	else if (key->kind == CONF_NUMBER && key->high && key->high < 4294967293)
		fprintf(out, " Range: %lld to %lld.", (long long)key->low, (long long)key->high);
	if (strcmp(key->fallback, "(null)") != 0) {
		fputs(" Default: ", out);
		cli_man_text(out, key->fallback, strlen(key->fallback));
		fputs(".", out);
	}
	fputs("\n", out);
	for (int i = first; i < MU_CONF_WORDS && &mu_conf_keys[mu_conf_words[i].key] == key; i++)
		put_option(&mu_conf_words[i], out);
}

/* Keys of one USE with what TEXT says of them. 0, or the first key that it forgets. */
static const char *put_used(enum mu_conf_use use, const char *text, FILE *out)
{
	for (size_t i = 0; i < MU_CONF_KEYS; i++) {
		size_t len;
		const char *meaning = mu_conf_keys[i].use == use ? meaning_of(text, mu_conf_keys[i].name, &len) : NULL;

		if (meaning)
			put_key(&mu_conf_keys[i], meaning, len, out);
		else if (mu_conf_keys[i].use == use && (use == CONF_USED || !*mu_conf_keys[i].note))
			return mu_conf_keys[i].name;
	}
	return NULL;
}

/* One paragraph that names the keys of USE which TEXT does not explain. */
static void put_idle(enum mu_conf_use use, const char *text, FILE *out)
{
	const char *before = "";
	size_t len;

	for (size_t i = 0; i < MU_CONF_KEYS; i++) {
		if (mu_conf_keys[i].use != use || meaning_of(text, mu_conf_keys[i].name, &len))
			continue;
		fprintf(out, "%s%s", before, mu_conf_keys[i].name);
		before = ",\n";
	}
	fputs(".\n", out);
}

static void put_noted(enum mu_conf_use use, FILE *out)
{
	for (size_t i = 0; i < MU_CONF_KEYS; i++) {
		if (mu_conf_keys[i].use != use || !*mu_conf_keys[i].note)
			continue;
		fprintf(out, ".TP\n.B %s\n", mu_conf_keys[i].name);
		cli_man_text(out, mu_conf_keys[i].note, strlen(mu_conf_keys[i].note));
		fputs(".\n", out);
	}
}

const char *cli_man_conf(const char *prose, FILE *out)
{
	const char *used = strstr(prose, "\n@keys\n"), *cgroup = strstr(prose, "\n@cgroup\n"),
		   *end = strstr(prose, "\n@end\n"), *missing;

	if (!used || !cgroup || !end)
		return "@keys, @cgroup or @end";
	fputs(".TH muster.conf 5 \"\" \"muster " MU_VERSION "\" \"Muster\"\n" CLI_ROFF_LAYOUT
	      ".SH NAME\nmuster.conf \\- configuration of a Muster cluster\n.SH DESCRIPTION\n",
	      out);
	fwrite(prose, 1, (size_t)(used + 1 - prose), out);
	fputs(".SH CONTROLLERS\n.TP\n.B SlurmctldHost=NAME(ADDRESS:PORT:PEERPORT)\n"
	      "One line per controller. The address and ports are optional. PORT defaults to SlurmctldPort.\n"
	      "PEERPORT carries Raft traffic between controllers and defaults to PORT plus 2.\n.SH KEYS\n",
	      out);
	missing = put_used(CONF_USED, used + strlen("\n@keys\n"), out);
	if (missing)
		return missing;
	fputs(".SH IGNORED KEYS\nThese keys are shown by \\fBscontrol show config\\fR but have no effect.\n"
	      "\\fBmusterd \\-t\\fR lists those that a file sets.\n.PP\n",
	      out);
	put_idle(CONF_KEPT, "", out);
	fputs(".SH OBSOLETE KEYS\nThese keys are accepted. Each notice is reported once.\n", out);
	put_noted(CONF_ALIAS, out);
	put_noted(CONF_HOST, out);
	put_noted(CONF_GONE, out);
	fputs(".SH CGROUP.CONF\nJobs always run in cgroups. This file selects what is constrained.\n", out);
	put_used(CONF_CGROUP, cgroup + strlen("\n@cgroup\n"), out);
	fputs(".PP\nThese keys are accepted and ignored:\n", out);
	put_idle(CONF_CGROUP, cgroup + strlen("\n@cgroup\n"), out);
	fputs(end + strlen("\n@end\n"), out);
	return NULL;
}
