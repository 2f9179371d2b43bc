/* log/client/job_container.c: see job_container.h. */
#include "log/client/job_container.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

enum { NODES_MAX = 65536 };

struct line {
	char *pairs;
	bool is_global; /* it has no NodeName */
	char **node;
	size_t node_count;
};

bool job_container_is_used(const Mu__Config *config)
{
	return strcmp(mu_conf_JobContainerType(config), "job_container/tmpfs") == 0;
}

static int parse_bool(const char *key, const char *value, bool *ret, struct mu_err *err)
{
	static const char *const words[] = {"false", "true", "no", "yes", "0", "1"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(value, words[i]) == 0) {
			*ret = i % 2;
			return 0;
		}
	return mu_fail(err, MU_EINVAL, "%s is \"%.80s\", but must be true or false", key, value);
}

static int set_key(struct job_container *c, const char *key, const char *value, struct mu_err *err)
{
	if (strcasecmp(key, "BasePath") == 0) {
		(void)snprintf(c->base, sizeof c->base, "%s", value);
	} else if (strcasecmp(key, "Dirs") == 0) {
		(void)snprintf(c->dirs, sizeof c->dirs, "%s", value);
	} else if (strcasecmp(key, "Size") == 0) {
		return mu_mem_parse(value, &c->size_mib, err) ? mu_wrap(err, "Size") : 0;
	} else if (strcasecmp(key, "AutoBasePath") == 0) {
		return parse_bool("AutoBasePath", value, &c->creates_base, err);
	} else if (strcasecmp(key, "Shared") == 0) {
		bool is_shared = false;
		int rc = parse_bool("Shared", value, &is_shared, err);

		c->shared = is_shared ? CONTAINER_SHARED_YES : CONTAINER_SHARED_NO;
		return rc;
	} else if (strcasecmp(key, "NodeName") != 0) {
		size_t len = strlen(c->ignored);

		(void)snprintf(c->ignored + len, sizeof c->ignored - len, " %s", key);
	}
	return 0;
}

static char *without_quotes(char *value)
{
	size_t len = strlen(value);

	if (len < 2 || value[0] != '"' || value[len - 1] != '"')
		return value;
	value[len - 1] = '\0';
	return value + 1;
}

static int set_keys(struct job_container *c, char *pairs, struct mu_err *err)
{
	int rc = 0;

	for (char *value; !rc && (value = strsep(&pairs, " \t"));) {
		const char *key = strsep(&value, "=");

		if (*key)
			rc = set_key(c, key, value ? without_quotes(value) : "", err);
	}
	return rc;
}

/* Advances *REST past the line. */
static struct line next_line(const char **rest, struct mu_arena *arena)
{
	const char *text = *rest;
	struct line line = {.pairs = mu_arena_printf(arena, "%.*s", (int)strcspn(text, "#\n"), text)};
	const char *nodes = strcasestr(line.pairs, "NodeName=");

	text += strcspn(text, "\n");
	*rest = text + strspn(text, "\n");
	line.is_global = !nodes;
	if (nodes) {
		nodes += strlen("NodeName=");
		char *list = mu_arena_printf(arena, "%.*s", (int)strcspn(nodes, " \t"), nodes);

		(void)mu_hostlist_expand(without_quotes(list), NODES_MAX, arena, &line.node, &line.node_count,
					 NULL);
	}
	return line;
}

static bool names_node(const struct line *line, const char *node)
{
	for (size_t i = 0; i < line->node_count; i++)
		if (strcmp(line->node[i], node) == 0)
			return true;
	return false;
}

static int check_base(const char *base, struct mu_err *err)
{
	if (*base == '/' || strcasecmp(base, "none") == 0)
		return 0;
	return mu_fail(err, MU_EINVAL, "BasePath is \"%.80s\", but must be an absolute path or none", base);
}

static int fail_without_base(const char *node, struct mu_err *err)
{
	return mu_fail(err, MU_EINVAL,
		       "JobContainerType=job_container/tmpfs needs this file with BasePath=/... for node %s",
		       node);
}

int job_container_parse(const char *text, const char *node, struct job_container *ret, struct mu_err *err)
{
	struct job_container c = {.dirs = "/tmp,/dev/shm"};

	/* The node's lines override the global ones wherever they stand. */
	for (int pass = 0; pass < 2; pass++)
		for (const char *rest = text; *rest;) {
			MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
			struct line line = next_line(&rest, &arena);
			bool applies = pass == 0 ? line.is_global : names_node(&line, node);

			if (applies && set_keys(&c, line.pairs, err))
				return err->code;
		}
	if (!c.base[0])
		return fail_without_base(node, err);
	if (check_base(c.base, err))
		return err->code;
	if (c.base[0] != '/')
		c.base[0] = '\0';
	*ret = c;
	return 0;
}

int job_container_check(const char *text, const Mu__Config *config, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map with_base = {0};
	bool has_global_base = false;

	while (*text) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		struct line line = next_line(&text, &arena);
		struct job_container c = {0};

		if (set_keys(&c, line.pairs, err) || (c.base[0] && check_base(c.base, err)))
			return err->code;
		if (!c.base[0])
			continue;
		has_global_base |= line.is_global;
		for (size_t i = 0; i < line.node_count; i++)
			mu_map_put_str(&with_base, line.node[i], &with_base);
	}
	for (size_t i = 0; config && !has_global_base && i < config->n_node; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		char **node = NULL;
		size_t count = 0;

		if (mu_hostlist_expand(config->node[i]->name, NODES_MAX, &arena, &node, &count, err))
			return err->code;
		for (size_t k = 0; k < count; k++)
			if (!mu_map_get_str(&with_base, node[k]))
				return fail_without_base(node[k], err);
	}
	return 0;
}

const char *job_container_ignored_keys(const char *file, struct mu_arena *arena)
{
	struct job_container c = {0};
	struct mu_err err = {0};
	char *clean;

	if (mu_text_clean_bytes(JOB_CONTAINER_FILE, file, strlen(file), arena, &clean, &err))
		return "";
	for (const char *text = clean; *text;)
		(void)set_keys(&c, next_line(&text, arena).pairs, &err);
	return mu_arena_strdup(arena, c.ignored);
}
