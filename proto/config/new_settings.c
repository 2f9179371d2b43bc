/* proto/config/new_settings.c: see new_settings.h. */
#include "proto/config/new_settings.h"

#include <string.h>
#include <strings.h>

#include "proto/config/conf.h"
#include "proto/config/conf_print.h"

static int read_gres(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		     struct mu_err *err)
{
	const struct mu_buf *gres = arg;

	if (strcmp(name, "gres.conf") != 0 || !gres->len)
		return MU_ENOENT;
	*ret_text = (const char *)gres->data;
	return 0;
}

static Mu__KeyList unsupported_in(const Mu__Config *config, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf main_file = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf cgroup = {0};

	mu_conf_print(config, &main_file, &gres, &cgroup);
	return mu_conf_unsupported("slurm.conf", (const char *)main_file.data, read_gres, &gres, arena);
}

static bool has_setting(const Mu__KeyList *list, const char *setting)
{
	for (size_t i = 0; setting && i < list->n_key; i++)
		if (strcasecmp(list->key[i]->key, setting) == 0)
			return true;
	return false;
}

int mu_conf_check_new_settings(const Mu__ReconfigureAsk *ask, const Mu__Config *active, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__KeyList old = MU__KEY_LIST__INIT;

	if (active && ask->n_unsupported)
		old = unsupported_in(active, &arena);
	for (size_t i = 0; i < ask->n_unsupported; i++) {
		const Mu__KeyValue *setting = ask->unsupported[i];

		if (!has_setting(&old, setting->key))
			return mu_fail(err, MU_EINVAL, "%s", setting->value ? setting->value : "");
	}
	return 0;
}
