/* log/ctld/policy/remote_admin.c: see remote_admin.h. */
#include "log/ctld/policy/remote_admin.h"

#include <string.h>

#include "log/client/conf_files.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"

/* The settings of the active configuration that make a controller run a program or write a file. A controller takes
 * all its other paths from its own file. */
static const struct {
	enum mu_conf_key key;
	enum mu_conf_word word; /* of SlurmctldParameters */
} host_settings[] = {
    {.key = MU_KEY_JobCompType},
    {.key = MU_KEY_JobSubmitPlugins},
    {.key = MU_KEY_MusterNodeRepair},
    {.key = MU_KEY_RebootProgram},
    {.key = MU_KEY_ResumeFailProgram},
    {.key = MU_KEY_ResumeProgram},
    {.key = MU_KEY_ResvEpilog},
    {.key = MU_KEY_ResvProlog},
    {.key = MU_KEY_SuspendProgram},
    {.key = MU_KEY_SlurmctldParameters, .word = MU_WORD_SlurmctldParameters_allow_user_triggers},
    {.key = MU_KEY_SlurmctldParameters, .word = MU_WORD_SlurmctldParameters_reboot_from_controller},
};

struct check {
	struct ctl_req *req;
	const char *action;
	Mu__Config *file;
	ctl_remote_admin_fn *done;
};

/* As it is written in the file; "" if it is off. */
static const char *host_setting(const Mu__Config *config, size_t row, struct mu_arena *arena)
{
	enum mu_conf_key key = host_settings[row].key;
	enum mu_conf_word word = host_settings[row].word;
	const char *extra = mu_conf_extra(config, key), *value = extra ? extra : mu_conf_text(config, key);

	if (key == MU_KEY_SlurmctldParameters)
		value = mu_conf_word_given(config, word) ? mu_conf_words[word].name : "";
	if (key == MU_KEY_JobCompType && *value) /* The two have a meaning only together. */
		value = mu_arena_printf(arena, "%s JobCompLoc=%s", value, mu_conf_JobCompLoc(config));
	return *value ? mu_arena_printf(arena, "%s=%s", mu_conf_keys[key].name, value) : "";
}

/* The first setting of the request that is neither active nor in the file, or NULL. */
static const char *new_host_setting(const struct ctl *c, const struct check *k)
{
	const Mu__Config *wanted = k->req->request->reconfigure->config;
	struct mu_arena *arena = &k->req->arena;

	for (size_t i = 0; wanted && i < sizeof host_settings / sizeof *host_settings; i++) {
		const char *setting = host_setting(wanted, i, arena);
		bool is_active =
		    sch_founded(c->st) && strcmp(setting, host_setting(sch_config(c->st), i, arena)) == 0;

		if (*setting && !is_active && strcmp(setting, host_setting(k->file, i, arena)) != 0)
			return setting;
	}
	return NULL;
}

static const char *find_refusal(const struct ctl *c, const struct check *k)
{
	struct mu_arena *arena = &k->req->arena;

	if (mu_conf_SlurmctldParameters_trust_remote_admins(k->file))
		return NULL;
	if (k->req->request->ask_case != MU__REQUEST__ASK_RECONFIGURE)
		return mu_arena_printf(arena,
				       "%s: %s on a controller's host, without SLURM_JWT, or add "
				       "SlurmctldParameters=trust_remote_admins to the controllers' files",
				       mu_strerror(MU_EPERM), k->action);
	const char *setting = new_host_setting(c, k);

	if (!setting)
		return NULL;
	return mu_arena_printf(
	    arena,
	    "%s: %.100s is not in the file of controller %s; add it there first, or %s on a "
	    "controller's host",
	    mu_strerror(MU_EPERM), setting, c->opt.name, k->action);
}

static void decide(struct ctl *c, void *arg)
{
	const struct check *k = arg;

	k->done(c, k->req, find_refusal(c, k));
}

/* Task thread. */
static void read_file(struct ctl *c, void *arg)
{
	struct check *k = arg;
	struct mu_err err = {0};

	if (conf_files_parse(c->opt.conf_path, NULL, NULL, &k->req->arena, &k->file, &err)) {
		diag_error("Checking a remote request against the file as it was at start: %s", err.text);
		k->file = c->conf;
	}
	ctl_post(c, decide, k);
}

static const char *host_action(const Mu__Request *r)
{
	if (r->ask_case == MU__REQUEST__ASK_RECONFIGURE)
		return "reconfigure";
	if (r->ask_case == MU__REQUEST__ASK_CONTROL && r->control->verb &&
	    strcmp(r->control->verb, "backup") == 0)
		return "take the backup";
	if (r->ask_case == MU__REQUEST__ASK_EVENT && r->event->event &&
	    r->event->event->kind_case == MU__EVENT__KIND_TRIGGER_SET)
		return "set the trigger";
	return NULL;
}

bool ctl_remote_admin_check(struct ctl *c, struct ctl_req *req, ctl_remote_admin_fn *done)
{
	struct check k = {.req = req, .action = host_action(req->request), .done = done};

	/* Other users can at most set triggers that run as themselves, and only with allow_user_triggers. */
	if (!k.action || !req->author->operator_ || req->who.credential == MU_CREDENTIAL_SOCKET)
		return false;
	ctl_read_task(c, read_file, mu_arena_dup(&req->arena, &k, sizeof k));
	return true;
}
