/* cli/format/model_schema.c: see model_schema.h. */
#include "cli/format/model_schema.h"

#include <string.h>

#include "cli/args/option.h"
#include "cli/client/caller.h"
#include "cli/client/conf.h"

bool cli_model_is_exact(unsigned version, const struct cli_conf *conf)
{
	return cli_model_has(version, FORM_EXACT) ||
	       (conf && cli_conf_has_option(conf, MU_WORD_SlurmctldParameters_exact_data_models));
}

uint32_t cli_model_variant(unsigned version, bool is_exact)
{
	const unsigned *oldest = cli_model_versions;

	while (oldest[1])
		oldest++;
	uint32_t with_additions = UINT32_C(1) << 2 * ((version ? version : MODEL) - *oldest);

	return is_exact ? with_additions << 1 : with_additions;
}

bool cli_model_wants_exact(const struct cli *c)
{
	const struct cli_conf *conf = cli_caller() ? cli_caller()->conf : &c->conf;

	return !c->model_additions && cli_model_is_exact(c->model, conf);
}

uint32_t cli_model_variant_of(const struct cli *c)
{
	return cli_model_variant(c->model, cli_model_wants_exact(c));
}

const struct mu_json_omission *cli_model_omissions(const char *schema)
{
	const struct mu_json_omission *row = mu_json_omission_find(cli_model_schemas, schema, strlen(schema));

	return row ? row->within : NULL;
}
