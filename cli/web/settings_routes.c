/* cli/web/settings_routes.c: see settings_routes.h. */
#include "cli/web/settings_routes.h"

#include <string.h>

#include "cli/web/body.h"
#include "cli/web/convert.h"

/* scontrol shows a user as NAME(ID). */
static void split_user(json_t *shown, const char *key, const char *id_key)
{
	const char *text = json_string_value(json_object_get(shown, key));
	const char *open = text ? strchr(text, '(') : NULL;

	if (!open)
		return;
	json_object_set_new(shown, id_key, json_stringn(open + 1, strcspn(open + 1, ")")));
	json_object_set_new(shown, key, json_stringn(text, (size_t)(open - text)));
}

static json_t *list_controllers(const struct cli_conf *conf)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < conf->controllers; i++)
		json_array_append_new(list, json_pack("{ss ss*}", "machine", conf->controller[i].name,
						      "address", conf->controller[i].addr));
	return list;
}

static int read_settings(struct web_request *r)
{
	if (web_command_route(r))
		return r->err.code;
	MU_CLEANUP(web_json_release) json_t *result = web_take_result(r);
	json_t *shown = json_object_get(result, "configuration");

	split_user(shown, "SlurmUser", "SlurmUserId");
	split_user(shown, "SlurmdUser", "SlurmdUserId");
	json_object_set_new(shown, "controllers", list_controllers(r->caller.conf));
	web_reply_members(r, json_pack("{so so}", "slurm_conf", web_convert(r, "settings", shown),
				       "slurm_conf_meta", web_convert(r, "settings_meta", shown)));
	return 0;
}

static int refuse_database_settings(struct web_request *r)
{
	r->status = 501;
	return mu_fail(&r->err, MU_EDISABLED,
		       "%s is not supported, because Muster has no slurmdbd.conf; read /slurm/v0.0.%u/conf",
		       web_versioned(&r->arena, r->route->operation, r->cli.model), r->cli.model);
}

static const struct web_param settings_params[] = {
    {"update_time", WEB_HINT, NULL, "the reply always has all settings"},
    {0},
};

const struct web_route web_settings_routes[] = {
    {"GET", "/slurm/v0.0.41/conf", "slurm_v0041_get_conf", "The active configuration",
     .reply_schema = "settings_reply", .params = settings_params, .flags = WEB_AT, .first_version = 45,
     .command = "scontrol --json show config", .handle = read_settings},
    {"GET", "/slurmdb/v0.0.41/conf", "slurmdb_v0041_get_conf", "Always refused: Muster has no slurmdbd.conf",
     .reply_schema = "empty_reply", .first_version = 45, .handle = refuse_database_settings},
    {0},
};
