/* cli/drmaa/settings.c: see settings.h. */
#include "cli/drmaa/settings.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/drmaa/drmaa.h"
#include "cli/drmaa/warning.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "proto/base/text_file.h"

#define BLANKS " \t\r\n"

enum { FILE_BYTES_MAX = 1 << 20, DEPTH_MAX = 16 };

struct parser {
	struct dr_settings *settings;
	const char *path, *text, *at;
	unsigned depth;
	struct mu_err *err;
};

/* Reads the value of KEY, which is next in the text. */
typedef int (*value_reader)(struct parser *p, const char *key);

static int fail_expecting(const struct parser *p, const char *expected)
{
	unsigned line = 1;

	for (const char *c = p->text; c < p->at; c++)
		if (*c == '\n')
			line++;
	if (!*p->at)
		return mu_fail(p->err, DRMAA_ERRNO_DRMS_INIT_FAILED, "%s: expected %s at the end", p->path,
			       expected);
	return mu_fail(p->err, DRMAA_ERRNO_DRMS_INIT_FAILED, "%s line %u: expected %s at \"%.*s\"", p->path,
		       line, expected, (int)strcspn(p->at, "\r\n"), p->at);
}

/* Skips blanks and comments, and returns the next character. */
static char peek(struct parser *p)
{
	p->at += strspn(p->at, BLANKS);
	while (*p->at == '#') {
		p->at += strcspn(p->at, "\r\n");
		p->at += strspn(p->at, BLANKS);
	}
	return *p->at;
}

static bool take(struct parser *p, char wanted)
{
	if (peek(p) != wanted)
		return false;
	p->at++;
	return true;
}

/* A string or a number. NULL after an error. */
static char *read_string(struct parser *p)
{
	char first = peek(p);
	bool is_quoted = first == '"' || first == '\'';
	const char *start = is_quoted ? p->at + 1 : p->at;
	const char *end = is_quoted ? strchr(start, first) : start + strcspn(start, BLANKS ":,{}");

	if (!end || end == p->at) {
		fail_expecting(p, is_quoted ? "a closing quote for the text" : "a word or a quoted text");
		return NULL;
	}
	p->at = is_quoted ? end + 1 : end;
	return mu_arena_printf(&p->settings->arena, "%.*s", (int)(end - start), start);
}

/* Stops at a closing brace or at the end of the text. */
static int read_entries(struct parser *p, value_reader read_value)
{
	while (peek(p) && peek(p) != '}') {
		const char *start = p->at;
		const char *key = read_string(p);

		if (!key)
			return p->err->code;
		if (!take(p, ':')) {
			p->at = start;
			return fail_expecting(p, "NAME: VALUE");
		}
		if (read_value(p, key))
			return p->err->code;
		if (!take(p, ',') && peek(p) && peek(p) != '}')
			return fail_expecting(p, "a comma, or quotes around the whole value,");
	}
	return 0;
}

static int read_dictionary(struct parser *p, value_reader read_value)
{
	if (p->depth == DEPTH_MAX)
		return fail_expecting(p, "fewer nested braces");
	if (!take(p, '{'))
		return fail_expecting(p, "an opening brace");
	p->depth++;
	if (read_entries(p, read_value))
		return p->err->code;
	p->depth--;
	return take(p, '}') ? 0 : fail_expecting(p, "a closing brace");
}

static int skip_value(struct parser *p, const char *key)
{
	if (peek(p) == '{')
		return read_dictionary(p, skip_value);
	return read_string(p) ? 0 : p->err->code;
}

static int read_category(struct parser *p, const char *key)
{
	char *options = read_string(p);

	if (!options)
		return p->err->code;
	mu_map_put_str(&p->settings->categories, key, options);
	return 0;
}

static int read_compatibility(struct parser *p)
{
	(void)peek(p);
	const char *start = p->at;
	const char *value = read_string(p);

	if (!value)
		return p->err->code;
	if (strcasecmp(value, "slurm-drmaa") == 0) {
		p->settings->compatibility = DR_AS_SLURM_DRMAA;
	} else if (strcasecmp(value, "muster") == 0) {
		p->settings->compatibility = DR_AS_MUSTER;
	} else {
		p->at = start;
		return fail_expecting(p, "the compatibility slurm-drmaa or muster");
	}
	return 0;
}

static int read_setting(struct parser *p, const char *key)
{
	if (strcasecmp(key, "job_categories") == 0)
		return read_dictionary(p, read_category);
	if (strcasecmp(key, "compatibility") == 0)
		return read_compatibility(p);
	if (strcasecmp(key, "cache_job_state") != 0) /* A current state is as good as a cached one. */
		dr_warn("%s: \"%.100s\" has no effect; drmaa(3) lists the settings", p->path, key);
	return skip_value(p, key);
}

static int parse(struct parser *p)
{
	if (peek(p) == '{' ? read_dictionary(p, read_setting) : read_entries(p, read_setting))
		return p->err->code;
	return peek(p) ? fail_expecting(p, "the end of the file") : 0;
}

static int read_file(struct dr_settings *settings, const char *path, bool is_optional, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	int error = files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, &content);
	struct mu_view view;
	struct mu_err cause = {0};

	/* Programs that ran before the library had a file must still start. */
	if (error && (!is_optional || access(path, F_OK) == 0))
		dr_warn("cannot read %s: %s; its settings do not apply", path, strerror(-error));
	if (error || !content.len)
		return 0;
	if (mu_text_verbatim(path, (struct mu_view){content.data, content.len}, &view, &cause))
		return mu_fail(err, DRMAA_ERRNO_DRMS_INIT_FAILED, "%s", cause.text);
	const char *text = (const char *)view.data;

	return parse(
	    &(struct parser){.settings = settings, .path = path, .text = text, .at = text, .err = err});
}

static const char *home_directory(struct mu_arena *arena)
{
	const char *home = secure_getenv("HOME");

	if (home && *home)
		return home;
	const struct passwd *user = nss_user_by_id(geteuid(), arena);

	return user ? user->pw_dir : NULL;
}

int dr_settings_read(struct dr_settings *settings, struct mu_err *err)
{
	const char *home = home_directory(&settings->arena);
	const char *named = secure_getenv("SLURM_DRMAA_CONF");
	int code = read_file(settings, "/etc/slurm_drmaa.conf", true, err);

	if (!code && home)
		code = read_file(settings, mu_arena_printf(&settings->arena, "%s/.slurm_drmaa.conf", home),
				 true, err);
	if (!code && named && *named)
		code = read_file(settings, named, false, err);
	return code;
}

void dr_settings_done(struct dr_settings *settings)
{
	mu_map_clear(&settings->categories);
	mu_arena_free(&settings->arena);
	*settings = (struct dr_settings){0};
}
