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
	for (size_t i = 0; i < list->n_key; i++)
		if (strcasecmp(list->key[i]->key, setting) == 0)
			return true;
	return false;
}

static bool has_same_source(const Mu__Config *a, const Mu__Config *b)
{
	ProtobufCBinaryData hash = a->source_hash;

	return hash.len && hash.len == b->source_hash.len &&
	       memcmp(hash.data, b->source_hash.data, hash.len) == 0;
}

Mu__KeyList mu_conf_new_settings(const Mu__ReconfigureAsk *ask, const Mu__Config *active,
				 struct mu_arena *arena)
{
	Mu__KeyList old = MU__KEY_LIST__INIT, found = MU__KEY_LIST__INIT;
	/* The active configuration does not store every setting of its files. */
	bool has_active_files = active && ask->config && has_same_source(ask->config, active);

	if (active && ask->n_unsupported)
		old = unsupported_in(active, arena);
	found.key = (Mu__KeyValue **)mu_arena_alloc(arena, (ask->n_unsupported + 1) * sizeof(Mu__KeyValue *));
	for (size_t i = 0; i < ask->n_unsupported; i++) {
		Mu__KeyValue *setting = ask->unsupported[i];
		bool has_key = setting->key && *setting->key;
		bool is_old = has_key && (has_active_files || has_setting(&old, setting->key));

		if (setting->value && !is_old)
			found.key[found.n_key++] = setting;
	}
	return found;
}

int mu_conf_check_new_settings(const Mu__ReconfigureAsk *ask, const Mu__Config *active, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__KeyList found = mu_conf_new_settings(ask, active, &arena);

	if (!found.n_key)
		return 0;
	if (found.n_key == 1)
		return mu_fail(err, MU_EINVAL, "%s", found.key[0]->value);
	return mu_fail(err, MU_EINVAL, "%s. Run musterd -t to see the others", found.key[0]->value);
}
