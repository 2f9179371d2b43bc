/* proto/config/conf_text.c: the syntax of slurm.conf: lines, pairs, includes, and the sentences about them. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/text_file.h"
#include "proto/config/conf_impl.h"
#include "proto/config/line_keys.h"
#include "proto/schema/pb.h"
#include "proto/value/units.h"

int conf__fail(struct conf *c, int code, const char *format, ...)
{
	char sentence[MU_ERR_TEXT];
	va_list args;
	va_start(args, format);
	vsnprintf(sentence, sizeof(sentence), format, args);
	va_end(args);
	size_t len = strlen(sentence);
	const char *confusable = mu_text_confusable(sentence, len);
	if (confusable)
		snprintf(sentence + len, sizeof(sentence) - len, " (the text contains %s)", confusable);
	if (!c->file || (c->is_argument && !strcmp(c->file, c->main)))
		return mu_fail(c->err, code, "%s", sentence);
	if (!c->line)
		return mu_fail(c->err, code, "%s: %s", c->file, sentence);
	return mu_fail(c->err, code, "%s line %d: %s", c->file, c->line, sentence);
}

void conf__tell(struct conf *c, enum mu_conf_finding kind, const char *key, const char *note)
{
	if (!*note || (!c->note && !c->report))
		return;
	const char *text = mu_arena_printf(c->arena, "%s: %s", key, note);
	if (mu_map_put_str(&c->notes, text, c))
		return;
	if (c->file && c->line)
		text = mu_arena_printf(c->arena, "%s line %d: %s", c->file, c->line, text);
	else if (c->file)
		text = mu_arena_printf(c->arena, "%s: %s", c->file, text);
	if (c->unsupported && kind == MU_CONF_UNSUPPORTED)
		mu_extra_replace(&c->unsupported->key, &c->unsupported->n_key, key, text, c->arena);
	if (c->report)
		c->report(c->arg, kind, text);
	else
		c->note(c->arg, text);
}

void conf__note(struct conf *c, const char *key, const char *note)
{
	conf__tell(c, MU_CONF_WARNING, key, note);
}

void conf__differs(struct conf *c, const char *setting, const char *effect)
{
	conf__tell(c, MU_CONF_DIFFERENCE, setting, effect);
}

void conf__ignored(struct conf *c, const char *setting)
{
	if (mu_map_put_str(&c->notes, setting, c))
		return;
	if (c->report)
		c->report(c->arg, MU_CONF_IGNORED, setting);
	else
		mu_buf_printf(&c->idle, "%s%s", c->idle.len ? ", " : "", setting);
}

int conf__recover(struct conf *c, int rc)
{
	if (!rc || !c->report || rc == MU_ELIMIT || c->errors == CONF__MAX_ERRORS)
		return rc;
	c->errors++;
	c->report(c->arg, MU_CONF_ERROR, c->err->text);
	return 0;
}

bool conf__list_has(const char *list, const char *word)
{
	size_t len = strcspn(word, ",=");
	for (const char *p = list; *p; p += strcspn(p, ","), p += *p == ',')
		if (strcspn(p, ",=") == len && !strncasecmp(p, word, len))
			return true;
	return false;
}

int conf__number(struct conf *c, const char *name, const char *text, int64_t high, int64_t *ret)
{
	int64_t n = high;
	struct mu_err inner = {0};
	bool unlimited = !strcasecmp(text, "UNLIMITED") || !strcasecmp(text, "INFINITE");
	/* A word given to scontrol, which has no file, must be in range. */
	int64_t most = !c->file ? high : high <= UINT16_MAX ? UINT16_MAX : UINT32_MAX;
	if (!unlimited && mu_number_parse(name, text, 0, most, &n, &inner))
		return conf__fail(c, MU_EINVAL, "%s", inner.text);
	if (n > high)
		conf__note(c, name, mu_arena_printf(c->arena, "%s is above the maximum; %lld is used", text, (long long)high));
	*ret = n < high ? n : high;
	return 0;
}

int conf__preempt_mode(struct conf *c, const char *value, const char **ret)
{
	struct mu_err inner = {0};
	char *rest = mu_arena_strdup(c->arena, value);
	const char *kept = "";
	bool suspends = conf__list_has(value, "SUSPEND") || conf__list_has(value, "ON");
	for (const char *word; (word = strsep(&rest, ","));) {
		c->has_gang = c->has_gang || !strcasecmp(word, "GANG");
		if (!strcasecmp(word, "GANG") && !suspends)
			conf__ignored(c, "PreemptMode=GANG");
		else if (!strcasecmp(word, "PRIORITY"))
			conf__tell(c, MU_CONF_UNSUPPORTED, "PreemptMode=PRIORITY",
				   "a job could also preempt one of higher priority; remove this word, and see "
				   "min_exempt_priority in PreemptParameters");
		else if (*word && strcasecmp(word, "CLUSTER") != 0)
			kept = mu_arena_printf(c->arena, "%s%s%s", kept, *kept ? "," : "",
					       strcasecmp(word, "ON") ? word : "SUSPEND");
	}
	if (mu_preempt_mode_check(kept, &inner))
		return conf__fail(c, MU_EINVAL, "%s", inner.text);
	*ret = kept;
	return 0;
}

bool conf__yes(const char *text, bool *ret)
{
	static const char *const yes[] = {"yes", "true", "up", "on", "1"}, *const no[] = {"no", "false",
											  "down", "off", "0"};
	for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++)
		if (!strcasecmp(text, yes[i]) || !strcasecmp(text, no[i])) {
			*ret = !strcasecmp(text, yes[i]);
			return true;
		}
	return false;
}

/* ---- the nearest name ---- */

enum { MAX_WORD = 48 };

static char lower(char c)
{
	return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static int least(int a, int b)
{
	return a < b ? a : b;
}

/* Edits (insert, delete, change, swap of neighbours) from A to B, without regard to case. */
static int distance(const char *a, size_t a_len, const char *b, size_t b_len)
{
	int row[3][MAX_WORD + 1];
	for (size_t k = 0; k <= b_len; k++)
		row[0][k] = (int)k;
	for (size_t i = 1; i <= a_len; i++) {
		int *now = row[i % 3], *above = row[(i + 2) % 3], *before = row[(i + 1) % 3];
		now[0] = (int)i;
		for (size_t k = 1; k <= b_len; k++) {
			int same = lower(a[i - 1]) == lower(b[k - 1]);
			now[k] = least(least(above[k], now[k - 1]) + 1, above[k - 1] + !same);
			if (i > 1 && k > 1 && lower(a[i - 1]) == lower(b[k - 2]) &&
			    lower(a[i - 2]) == lower(b[k - 1]))
				now[k] = least(now[k], before[k - 2] + 1);
		}
	}
	return row[a_len % 3][b_len];
}

const char *conf__nearest(const char *word, const char *const *names, size_t count)
{
	size_t len = strlen(word);
	const char *found = NULL;
	if (len > MAX_WORD)
		return NULL;
	int best = (int)(len / 3) + 1; /* Further off is no likeness. */
	for (size_t i = 0; i < count; i++) {
		size_t name_len = strlen(names[i]);
		if (name_len > MAX_WORD)
			continue;
		int d = distance(word, len, names[i], name_len);
		if (d < best || (d == best && !found)) {
			best = d;
			found = names[i];
		}
	}
	return found;
}

/* ---- lines and pairs ---- */

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\v' || c == '\f';
}

static bool is_key(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
	       c == '.' || c == '-';
}

/* Adds the character at OFFSET of the written line START to a logical line. */
static void add_character(const char *start, size_t offset, struct mu_buf *out, struct mu_buf *offsets)
{
	mu_buf_add(out, start + offset, 1);
	if (offsets)
		mu_buf_add(offsets, &offset, sizeof(offset));
}

/* One logical line starting at *P, continuation lines joined and the comment removed, into OUT. OFFSETS may be NULL, or gets a
 * size_t for each character of OUT: its distance from the start. */
static void take_line(const char **p, int *number, struct mu_buf *out, struct mu_buf *offsets)
{
	bool quoted = false, comment = false;
	const char *s = *p;
	mu_buf_reset(out);
	mu_buf_add(out, "", 0);
	for (; *s && *s != '\n'; s++) {
		if (comment) /* It ends with its line, whatever its last character. */
			continue;
		const char *end = *s == '\\' ? s + 1 + strspn(s + 1, " \t") : s;
		if (*s == '\\' && end > s + 1 && *end == '#' && !quoted)
			end += strcspn(end, "\n");
		if (*s == '\\' && (*end == '\n' || !*end)) { /* The next line goes on here. */
			s = *end ? end : end - 1;
			++*number;
			continue;
		}
		if (*s == '\\' && s[1] == '#') {
			s++;
			add_character(*p, (size_t)(s - *p), out, offsets);
			continue;
		}
		if (*s == '"')
			quoted = !quoted;
		if (*s == '#' && !quoted)
			comment = true;
		else
			add_character(*p, (size_t)(s - *p), out, offsets);
	}
	*p = *s ? s + 1 : s;
}

/* The value at *P, quotes removed. */
static int take_value(struct conf *c, const char *key, const char **p, const char **ret)
{
	const char *s = *p, *end;
	size_t len = 0;
	bool quoted = false;
	while (is_blank(*s))
		s++;
	for (end = s; *end && (quoted || !is_blank(*end)); end++)
		if (*end == '"')
			quoted = !quoted;
	if (quoted)
		return conf__fail(c, MU_ESYNTAX, "the value of %s has no closing quotation mark", key);
	char *value = mu_arena_alloc(c->arena, (size_t)(end - s) + 1);
	for (const char *q = s; q < end; q++)
		if (*q != '"')
			value[len++] = *q;
	if (end == s && !c->visit)
		return conf__fail(c, MU_ESYNTAX, "%s has no value; write %s=VALUE, or leave the key out", key,
				  key);
	*p = end;
	*ret = value;
	return 0;
}

static int refuse_shell(struct conf *c, const char *key, const char *value)
{
	if (conf__list_has("InteractiveStepOptions,SallocDefaultCommand,Reason", key))
		return 0;
	if (!strstr(value, "$(") && !strstr(value, "${") && !strchr(value, '`'))
		return 0;
	return conf__fail(c, MU_EINVAL,
			  "%s=%.80s: this looks like an unexpanded shell expression on line %d; replace it "
			  "with its value%s",
			  key, value, c->line,
			  strstr(value, "hostname") ? " (the output of: hostname -s)" : "");
}

/* The KEY=VALUE at *P. */
static int take_pair(struct conf *c, const char **p, struct conf__pair *ret)
{
	size_t len = 0;
	while (is_key((*p)[len]))
		len++;
	const char *after = *p + len;
	while (is_blank(*after))
		after++;
	if (!len || *after != '=') {
		int word = (int)strcspn(*p, " \t\r");
		char shown[81];
		snprintf(shown, sizeof(shown), "%.*s", word, *p);
		int rc = refuse_shell(c, "parameter", shown);
		return rc ? rc : conf__fail(c, MU_ESYNTAX, "invalid parameter \"%s\"; expected KEY=VALUE", shown);
	}
	ret->key = memcpy(mu_arena_alloc(c->arena, len + 1), *p, len);
	*p = after + 1;
	return take_value(c, ret->key, p, &ret->value);
}

static const char *skip_blanks(const char *text)
{
	while (is_blank(*text))
		text++;
	return text;
}

/* After an error, PAIR holds the LINE->count pairs before it. */
static int take_pairs(struct conf *c, const char *text, struct conf__line *line, struct conf__pair *pair)
{
	for (const char *p = skip_blanks(text); *p; p = skip_blanks(p)) {
		if (line->count == CONF__MAX_PAIRS)
			return conf__fail(c, MU_ELIMIT, "the line has more than %d parameters",
					  CONF__MAX_PAIRS);
		struct conf__pair *now = &pair[line->count];
		int rc = take_pair(c, &p, now);
		if (!rc)
			rc = refuse_shell(c, now->key, now->value);
		if (rc)
			return rc;
		line->count++;
	}
	return 0;
}

/* ---- files ---- */

/* A walk may join files that are too many or too deep for a configuration into one. */
enum { WALK_MAX_DEPTH = 16 };

static int read_text(struct conf *c, const char *file, const char *text, int depth,
		     int (*take)(struct conf *, struct conf__line *));

/* Makes FILE the current one, and cleans its TEXT. */
static int enter_file(struct conf *c, const char *file, const char **text)
{
	char *clean;
	c->files++;
	c->file = mu_arena_strdup(c->arena, file);
	c->line = 0;
	mu_hasher_add(&c->hash, file, strlen(file) + 1);
	mu_hasher_add(&c->hash, *text, strlen(*text) + 1);
	int rc = c->visit ? mu_text_clean_bytes(file, *text, strlen(*text), c->arena, &clean, c->err)
			  : mu_text_clean(file, *text, strlen(*text), c->arena, &clean, c->err);
	if (!rc)
		*text = clean;
	return rc;
}

static int fetch(struct conf *c, const char *name, const char **ret_text)
{
	struct mu_err inner = {0};
	if (c->files == CONF__MAX_FILES && !c->visit)
		return conf__fail(c, MU_ELIMIT, "more than %d files are included", CONF__MAX_FILES);
	int rc = c->reader ? c->reader(c->arg, name, c->arena, ret_text, &inner) : MU_ENOENT;
	if (rc == MU_ENOENT)
		return rc;
	if (rc)
		return conf__fail(c, rc, "%s: %s", name, *inner.text ? inner.text : mu_strerror(rc));
	return 0;
}

static int include(struct conf *c, const char *text, int depth,
		   int (*take)(struct conf *, struct conf__line *))
{
	const char *p = text + strlen("include"), *content;
	while (is_blank(*p))
		p++;
	size_t len = strlen(p);
	while (len && is_blank(p[len - 1]))
		len--;
	char *name = mu_arena_alloc(c->arena, len + 1);
	memcpy(name, p, len);
	if (!len)
		return conf__fail(c, MU_ESYNTAX, "Include requires a file name");
	/* slurm.conf(5), INCLUDE MODIFIERS */
	for (char *at = strstr(name, "%c"); at;) {
		const char *cluster = c->cluster_name;
		if (!cluster || strchr(cluster, '%'))
			return conf__fail(c, MU_EINVAL, "Include %s needs a valid ClusterName line above it", name);
		size_t start = (size_t)(at - name);
		name = mu_arena_printf(c->arena, "%.*s%s%s", (int)start, name, cluster, at + 2);
		for (size_t i = start; i < start + strlen(cluster); i++)
			name[i] = lower(name[i]);
		at = strstr(name + start + strlen(cluster), "%c");
	}
	int rc = refuse_shell(c, "Include", name);
	if (rc)
		return rc;
	if (depth == (c->visit ? WALK_MAX_DEPTH : CONF__MAX_DEPTH))
		return conf__fail(c, MU_ELIMIT,
				  "Include %s is nested more than %d files deep; does a file include itself?",
				  name, depth);
	rc = fetch(c, name, &content);
	if (rc == MU_ENOENT)
		return conf__fail(c, MU_EINVAL, "the included file %s was not found", name);
	const char *file = c->file;
	int line = c->line;
	if (!rc)
		rc = read_text(c, name, content, depth + 1, take);
	if (!rc) {
		c->file = file;
		c->line = line;
	}
	return rc;
}

static bool is_include(const char *text)
{
	size_t n = strlen("include");
	return !strncasecmp(text, "include", n) && is_blank(text[n]);
}

static int read_line(struct conf *c, const char *text, int depth,
		     int (*take)(struct conf *, struct conf__line *))
{
	while (is_blank(*text))
		text++;
	if (!*text)
		return 0;
	if (is_include(text))
		return include(c, text, depth, take);
	struct conf__line *line = mu_arena_alloc(c->arena, sizeof(*line));
	line->file = c->file;
	line->number = c->line;
	struct conf__pair pair[CONF__MAX_PAIRS];
	int rc = conf__recover(c, take_pairs(c, text, line, pair));
	line->pair = mu_arena_dup(c->arena, pair, (size_t)line->count * sizeof(pair[0]));
	return rc || !line->count ? rc : take(c, line);
}

/* COUNT lines of TEXT, joined by LF. Those after its end are empty, so a continuation there cannot reach into other text. */
static const char *copy_lines(const char *text, int count, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};
	for (int i = 0; i < count; i++) {
		size_t len = strcspn(text, "\n");
		mu_buf_printf(&copy, "%s%.*s", i ? "\n" : "", (int)len, text);
		text += text[len] ? len + 1 : len;
	}
	return mu_arena_strdup(arena, (const char *)copy.data);
}

/* Gives the visitor the line at *AT, and advances *AT and *NUMBER as take_line does. */
static int visit_line(struct conf *c, const char **at, int *number, int depth)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf logical = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf positions = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf settings = {0};
	const char *begin = *at;
	int first_number = *number;
	take_line(at, number, &logical, &positions);
	const char *written = copy_lines(begin, *number - first_number + 1, c->arena);
	const char *text = (const char *)logical.data, *p = skip_blanks(text);
	const size_t *offsets = (const size_t *)positions.data;
	if (is_include(p)) {
		c->visit(c->arg, &(struct mu_conf_line){.text = written, .is_include = true});
		return include(c, p, depth, NULL);
	}
	for (; *p; p = skip_blanks(p)) {
		size_t start = offsets[p - text];
		struct conf__pair pair = {0};
		if (take_pair(c, &p, &pair))
			break;
		struct mu_conf_setting setting = {pair.key, pair.value, start, offsets[p - text - 1] + 1};
		mu_buf_add(&settings, &setting, sizeof(setting));
	}
	c->visit(c->arg, &(struct mu_conf_line){.text = written,
						.setting = (const struct mu_conf_setting *)settings.data,
						.count = settings.len / sizeof(struct mu_conf_setting)});
	return 0;
}

static void note_characters(struct conf *c, const struct mu_buf *line, bool latin1)
{
	size_t ascii = 0;
	while (ascii < line->len && line->data[ascii] < 0x80)
		ascii++;
	if (ascii == line->len)
		return;
	const char *confusable = mu_text_confusable((const char *)line->data, line->len);
	const char *start = mu_arena_printf(c->arena, "%.*s...", (int)(ascii < 40 ? ascii : 40), (const char *)line->data);
	if (confusable)
		conf__note(c, start, mu_arena_printf(c->arena, "the line contains %s, which is taken literally", confusable));
	else if (latin1)
		conf__note(c, start, "the file is not UTF-8, so it is read as Latin-1");
}

static int read_text(struct conf *c, const char *file, const char *text, int depth,
		     int (*take)(struct conf *, struct conf__line *))
{
	MU_CLEANUP(mu_buf_free) struct mu_buf buf = {0};
	int number = 0, rc = 0;
	bool latin1 = !mu_pb_is_text(text);
	rc = enter_file(c, file, &text);
	for (const char *p = text; *p && !rc;) {
		c->line = ++number;
		if (++c->lines > CONF__MAX_LINES)
			return conf__fail(c, MU_ELIMIT, "the configuration has more than %d lines",
					  CONF__MAX_LINES);
		if (c->visit) {
			rc = visit_line(c, &p, &number, depth);
			continue;
		}
		take_line(&p, &number, &buf, NULL);
		note_characters(c, &buf, latin1);
		rc = conf__recover(c, read_line(c, (const char *)buf.data, depth, take));
	}
	return rc;
}

int conf__read(struct conf *c, const char *file, const char *text, int (*take)(struct conf *, struct conf__line *))
{
	return read_text(c, file, text, 0, take);
}

int mu_conf_walk_lines(const struct mu_conf_walk *walk, const char *file, const char *text,
		       struct mu_arena *arena, struct mu_err *err)
{
	struct mu_err cause = {0}; /* also gets the syntax errors that a walk passes */
	struct conf c = {.cluster_name = walk->cluster_name,
			 .reader = walk->reader,
			 .visit = walk->visit,
			 .arg = walk->arg,
			 .arena = arena,
			 .err = &cause,
			 .main = file};
	mu_hasher_init(&c.hash);
	int rc = read_text(&c, file, text, 0, NULL);
	return rc ? mu_fail(err, rc, "%s", cause.text) : 0;
}

int conf__companion(struct conf *c, const char *name, int (*take)(struct conf *, struct conf__line *))
{
	const char *text;
	int rc = fetch(c, name, &text);
	return rc ? rc : conf__read(c, name, text, take);
}

int conf__companion_text(struct conf *c, const char *name, const char **ret_text)
{
	int rc = fetch(c, name, ret_text);
	return rc ? rc : enter_file(c, name, ret_text);
}
