/* exec/agent/launch/agent_container.c: containers of steps, as the agent sees them. Owns: reading oci.conf, and the call
 * that takes away what a container leaves where its shepherd was killed. Leaves to the shepherd: the bundle's
 * copy and the runtime, which run as the job's user (shepherd_container.c). */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <regex.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_container.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/common/shepherd.h"
#include "exec/hardware/nvidia_files.h"
#include "log/os/diag.h"
#include "log/os/offload.h"
#include "proto/base/text_file.h"
#include "proto/value/states.h"

enum { CONF_MAX = 1 << 20, KEY_MAX = 64 };

enum key_kind { TEXT, PATTERN, REGEX, YES, WORD_ENV, QUIET };
static const struct {
	const char *name;
	enum key_kind kind;
	size_t field;
} key_row[] = {{"ContainerPath", PATTERN, offsetof(Mu__ContainerOrder, path)},
	       {"CreateEnvFile", WORD_ENV, offsetof(Mu__ContainerOrder, env_file)},
	       {"DisableCleanup", YES, offsetof(Mu__ContainerOrder, keep)},
	       {"DisableHooks", TEXT, offsetof(Mu__ContainerOrder, disable_hooks)},
	       {"EnvExclude", REGEX, offsetof(Mu__ContainerOrder, env_exclude)},
	       {"IgnoreFileConfigJson", YES, offsetof(Mu__ContainerOrder, ignore_config)},
	       {"ImageDir", TEXT, offsetof(Mu__ContainerOrder, image_dir)},
	       {"ImageHooks", TEXT, offsetof(Mu__ContainerOrder, image_hooks)},
	       {"ImageImport", TEXT, offsetof(Mu__ContainerOrder, import)},
	       {"ImageMounts", TEXT, offsetof(Mu__ContainerOrder, image_mounts)},
	       {"MountSpoolDir", PATTERN, offsetof(Mu__ContainerOrder, spool_at)},
	       {"RunTimeCreate", PATTERN, offsetof(Mu__ContainerOrder, create)},
	       {"RunTimeDelete", PATTERN, offsetof(Mu__ContainerOrder, delete_)},
	       {"RunTimeEnvExclude", REGEX, offsetof(Mu__ContainerOrder, run_env_exclude)},
	       {"RunTimeKill", PATTERN, offsetof(Mu__ContainerOrder, kill)},
	       {"RunTimeQuery", PATTERN, offsetof(Mu__ContainerOrder, query)},
	       {"RunTimeRun", PATTERN, offsetof(Mu__ContainerOrder, run)},
	       {"RunTimeStart", PATTERN, offsetof(Mu__ContainerOrder, start)},
	       /* What they say more of is said in the logs as it is. */
	       {"DebugFlags", QUIET, 0},
	       {"FileDebug", QUIET, 0},
	       {"StdIODebug", QUIET, 0},
	       {"SyslogDebug", QUIET, 0},
	       {"SrunPath", QUIET, 0},
	       {"SrunArgs", QUIET, 0}};

static bool is_one_of(const char *value, const char *const *word)
{
	for (; *word; word++)
		if (strcasecmp(value, *word) == 0)
			return true;
	return false;
}

static int check_regex(const char *key, const char *value, struct mu_err *err)
{
	regex_t re;
	char why[128];
	int code = regcomp(&re, value, REG_EXTENDED | REG_NOSUB);
	if (code) {
		regerror(code, &re, why, sizeof why);
		return mu_fail(err, MU_EINVAL, "oci.conf: %s=\"%s\": %s", key, value, why);
	}
	regfree(&re);
	return 0;
}

static int take_key(Mu__ContainerOrder *c, const char *name, const char *value, struct mu_arena *arena,
		    struct mu_err *err)
{
	static const char *const yes[] = {"true", "yes", "1", NULL}, *const no[] = {"false", "no", "0", NULL},
				 *const env[] = {"null", "newline", "disabled", "true", "false", NULL};
	size_t i = 0;
	while (i < sizeof key_row / sizeof *key_row && strcasecmp(key_row[i].name, name) != 0)
		i++;
	if (i == sizeof key_row / sizeof *key_row)
		return mu_fail(err, MU_EINVAL, "oci.conf: unknown key %s", name);
	void *field = (char *)c + key_row[i].field;
	switch (key_row[i].kind) {
	case QUIET:
		return 0;
	case YES:
		if (!is_one_of(value, yes) && !is_one_of(value, no))
			return mu_fail(err, MU_EINVAL, "oci.conf: %s=%s: expected true or false", name,
				       value);
		*(protobuf_c_boolean *)field = is_one_of(value, yes);
		return 0;
	case WORD_ENV:
		if (!is_one_of(value, env))
			return mu_fail(err, MU_EINVAL, "oci.conf: %s=%s: expected null, newline or disabled",
				       name, value);
		break;
	case REGEX:
		if (check_regex(name, value, err))
			return err->code;
		break;
	case TEXT:
	case PATTERN:
		break;
	}
	*(char **)field = mu_arena_strdup(arena, value);
	return 0;
}

/* KEY = VALUE or KEY = "VALUE"; # begins a remark outside of quotes. */
static int take_line(Mu__ContainerOrder *c, char *line, struct mu_arena *arena, struct mu_err *err)
{
	char *name = line + strspn(line, " \t"), *value, *end;
	if (!*name || *name == '#')
		return 0;
	value = strchr(name, '=');
	if (!value)
		return mu_fail(err, MU_EINVAL, "oci.conf: missing value: %s", name);
	for (end = value; end > name && strchr(" \t", end[-1]); end--) {
	}
	*value++ = 0;
	*end = 0;
	value += strspn(value, " \t");
	if (*value == '"') {
		end = strrchr(++value, '"');
		if (!end)
			return mu_fail(err, MU_EINVAL, "oci.conf: %s: missing closing quote", name);
	} else {
		end = value + strcspn(value, "#");
		while (end > value && strchr(" \t", end[-1]))
			end--;
	}
	*end = 0;
	return take_key(c, name, value, arena, err);
}

static struct {
	char path[sizeof((struct agent *)0)->conf_path + 16];
	struct mu_buf text;
	struct mu_err err;
} last_read;

int agent_container_read_conf(const struct agent *a, struct mu_err *err)
{
	const char *slash = strrchr(a->conf_path, '/');
	snprintf(last_read.path, sizeof last_read.path, "%.*s/oci.conf", (int)(slash - a->conf_path), a->conf_path);
	mu_buf_reset(&last_read.text);
	last_read.err.code = offload_read_file(last_read.path, CONF_MAX, &last_read.text, &last_read.err);
	return last_read.err.code == MU_EBUSY ? mu_fail(err, MU_EBUSY, "%s", last_read.err.text) : 0;
}

static int read_conf(const struct agent *a, Mu__ContainerOrder *c, struct mu_arena *arena, struct mu_err *err)
{
	const char *path = last_read.path;
	char *text, *save = NULL;
	if (last_read.err.code)
		return mu_fail(err, MU_EINVAL, "containers need %s on node %s: %s", path, a->node, last_read.err.text);
	int code = mu_text_clean_bytes(path, (char *)last_read.text.data, last_read.text.len, arena, &text, err);
	if (code)
		return code;
	for (char *line = strtok_r(text, "\n", &save); line && code == 0; line = strtok_r(NULL, "\n", &save))
		code = take_line(c, line, arena, err);
	if (code == 0 && c->image_dir && c->image_dir[0] != '/')
		code = mu_fail(err, MU_EINVAL, "oci.conf: ImageDir=%s: expected an absolute path", c->image_dir);
	if (code == 0 && !c->run && !(c->create && c->start && c->query))
		code = mu_fail(
		    err, MU_EINVAL,
		    "%s defines no runtime: set RunTimeRun, or RunTimeCreate, RunTimeStart and RunTimeQuery",
		    path);
	return code;
}

int agent_container_order(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *o,
			  const char *bundle, Mu__ImageAsk *image, ProtobufCBinaryData work_dir,
			  struct mu_arena *arena, struct mu_err *err)
{
	if (!bundle || !bundle[0])
		return 0;
	Mu__ContainerOrder *c = mu_arena_alloc(arena, sizeof *c);
	mu__container_order__init(c);
	int code = read_conf(a, c, arena, err);
	if (code)
		return code;
	c->has_keep = c->has_ignore_config = c->has_script = 1;
	c->script = o->step == MU_STEP_BATCH;
	c->image = image;
	c->ignore_config = c->ignore_config && !image;
	c->bundle = bundle[0] == '/' || image
			? mu_arena_strdup(arena, bundle)
			: mu_arena_printf(arena, "%.*s/%s", (int)work_dir.len, (char *)work_dir.data, bundle);
	c->spool = mu_arena_strdup(arena, t->dir);
	if (c->image_dir)
		c->image_dir = mu_arena_printf(arena, "%s/%s.%s.%s", c->image_dir, a->cluster, a->node, t->name);
	struct mu_err uvm = {0};
	if (o->n_gres && exe_uvm_make(&uvm))
		diag_error("%s", uvm.text);
	c->n_device = exe_inventory_paths(&a->inventory, o->gres, o->n_gres, arena, &c->device);
	if (t->order->has_imex_channel)
		c->n_device = exe_imex_select(&c->device, c->n_device, t->order->imex_channel, arena);
	o->container = c;
	return 0;
}

void agent_container_clear(struct agent *a, struct agent_attempt *t, const struct agent_step *s)
{
	char word[16];
	struct mu_err err = {0};
	if (!s->order->container && !s->order->pmix)
		return;
	exe_step_word(s->order->step, word);
	if (agent_prog_clear(a, t, a->shepherd, t->dir, word, &err))
		diag_error("%s step %s: container: %s", t->name, word, err.text);
	else
		t->cleaners++;
}

bool agent_images_remove(struct agent *a, struct agent_attempt *t)
{
	char path[sizeof t->dir + 8], target[sizeof path] = "";
	struct mu_err err = {0};
	snprintf(path, sizeof path, "%s/images", t->dir);
	/* With ImageDir it is a link, which is not followed here: its target may hang. */
	if (t->images_removed || (readlink(path, target, sizeof target - 1) < 0 && errno != EINVAL))
		return false;
	t->images_removed = true;
	if (agent_prog_remove(a, t, target[0] ? dirname(target) : path, &err))
		diag_error("%s: %s", t->name, err.text);
	else
		t->cleaners++;
	return t->cleaners > 0;
}
