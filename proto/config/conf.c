/* proto/config/conf.c: slurm.conf, gres.conf and cgroup.conf to Mu__Config. See conf.h. The syntax is in
 * conf_text.c, keys in conf_key.c, nodes and partitions in conf_node.c, devices in conf_gres.c,
 * switches in conf_topology.c. */
#include "proto/config/conf.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/config/conf_effect.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_power.h"
#include "proto/config/conf_repair.h"
#include "proto/schema/pb.h"

static int finish_topology(struct conf *c)
{
	Mu__Config *config = c->config;
	struct mu_err *err = c->err;
	struct mu_err cause = {0};

	if (!c->is_local)
		return conf__finish_topology(c);
	c->err = &cause;
	if (conf__finish_topology(c)) {
		config->local_error = mu_arena_strdup(c->arena, cause.text);
		config->topology_name = NULL;
		config->n_topology = 0;
		config->n_block_size = 0;
		config->n_other_topology = 0;
	}
	c->err = err;
	return 0;
}

static int parse(struct conf *c, const char *text)
{
	int rc = conf__read(c, c->main, text, conf__take_keys);
	if (!rc)
		rc = conf__companion(c, "cgroup.conf", conf__take_cgroup);
	if (rc && rc != MU_ENOENT)
		return rc;
	c->file = c->main;
	c->line = 0;
	rc = conf__finish_keys(c);
	if (!rc)
		rc = conf__finish_nodes(c);
	if (!rc)
		rc = conf__finish_gres(c);
	if (!rc)
		rc = conf__finish_partitions(c);
	if (!rc)
		rc = finish_topology(c);
	if (rc)
		return rc;
	c->file = c->main;
	c->line = 0;
	rc = conf__recover(c, conf__check_confinement(c));
	if (rc)
		return rc;
	rc = conf__recover(c, conf__check_repair(c));
	if (rc)
		return rc;
	conf__report_effects(c);
	conf__report_power(c);
	if (c->idle.len && c->note)
		c->note(c->arg, mu_arena_printf(c->arena, "%s: accepted, but without effect: %s", c->main,
						(const char *)c->idle.data));
	if (c->report)
		conf__report_confinement(c);
	return 0;
}

static int run(struct conf *c, const char *text, Mu__Config **ret_config)
{
	c->config = mu_arena_alloc(c->arena, sizeof(*c->config));
	mu__config__init(c->config);
	c->value = mu_arena_alloc(c->arena, MU_CONF_KEYS * sizeof(*c->value));
	c->nodes.end = &c->nodes.first;
	c->partitions.end = &c->partitions.first;
	c->sets.end = &c->sets.first;
	c->downs.end = &c->downs.first;
	c->switches.end = &c->switches.first;
	mu_buf_str(&c->idle, "");
	mu_hasher_init(&c->hash);
	int rc = parse(c, text);
	if (!rc) {
		struct mu_hash hash;
		mu_hasher_done(&c->hash, &hash);
		c->config->has_source_hash = 1;
		c->config->source_hash.len = sizeof(hash.b);
		c->config->source_hash.data = mu_arena_dup(c->arena, hash.b, sizeof(hash.b));
		*ret_config = c->config;
	}
	mu_map_clear(&c->notes);
	mu_map_clear(&c->node_at);
	mu_map_clear(&c->set_at);
	mu_map_clear(&c->switch_at);
	mu_buf_free(&c->idle);
	return rc == MU_ESYNTAX || !rc ? rc : MU_EINVAL;
}

int mu_conf_parse(const char *file, const char *text, mu_conf_reader reader, mu_conf_note note, void *arg,
		  struct mu_arena *arena, Mu__Config **ret_config, struct mu_err *err)
{
	struct conf c = {.reader = reader,
			 .note = note,
			 .arg = arg,
			 .arena = arena,
			 .err = err,
			 .main = file,
			 .file = file};
	return run(&c, text, ret_config);
}

int mu_conf_parse_local(const char *file, const char *text, mu_conf_reader reader, mu_conf_note note, void *arg,
			struct mu_arena *arena, Mu__Config **ret_config, struct mu_err *err)
{
	struct conf c = {.reader = reader,
			 .note = note,
			 .is_local = true,
			 .arg = arg,
			 .arena = arena,
			 .err = err,
			 .main = file,
			 .file = file};
	return run(&c, text, ret_config);
}

int mu_conf_parse_argument(const char *name, const char *text, mu_conf_reader reader, void *arg, struct mu_arena *arena,
			   Mu__Config **ret_config, struct mu_err *err)
{
	struct conf c = {
	    .reader = reader, .is_argument = true, .arg = arg, .arena = arena, .err = err, .main = name, .file = name};
	return run(&c, text, ret_config);
}

Mu__Config *mu_conf_check(const char *file, const char *text, mu_conf_reader reader, mu_conf_report report,
			  void *arg, struct mu_arena *arena)
{
	struct mu_err err = {0};
	struct conf c = {
	    .reader = reader, .report = report, .arg = arg, .arena = arena, .err = &err, .main = file, .file = file};
	Mu__Config *config = NULL;
	if (run(&c, text, &config))
		report(arg, MU_CONF_ERROR, err.text);
	return config;
}

static void ignore_finding(void *arg, enum mu_conf_finding kind, const char *text)
{
}

Mu__KeyList mu_conf_unsupported(const char *file, const char *text, mu_conf_reader reader, void *arg, struct mu_arena *arena)
{
	Mu__KeyList list = MU__KEY_LIST__INIT;
	struct mu_err err = {0};
	struct conf c = {.reader = reader,
			 .report = ignore_finding,
			 .unsupported = &list,
			 .arg = arg,
			 .arena = arena,
			 .err = &err,
			 .main = file,
			 .file = file};
	Mu__Config *config = NULL;

	(void)run(&c, text, &config);
	return list;
}
