/* log/ctld/policy/release_changes.c: see release_changes.h. */
#include "log/ctld/policy/release_changes.h"

#include <string.h>

#include "log/shared/setup.h"
#include "proto/config/energy.h"
#include "proto/config/extra_keys.h"
#include "proto/config/keys.h"
#include "proto/schema/level.h"
#include "proto/schema/version.h"

enum time { AT_ADOPTION, AT_ONCE };

struct change {
	const char *topic, *text;
	uint32_t feature_version; /* only in the row that begins a release */
	enum time time;
	bool applies;
};

static bool is_set(const Mu__Config *config, enum mu_conf_key key)
{
	if (mu_conf_keys[key].is_extra)
		return mu_conf_extra(config, key) != NULL;
	return strcmp(mu_conf_text(config, key), mu_conf_text(NULL, key)) != 0;
}

static bool has_gres(const Mu__Config *config)
{
	for (size_t i = 0; i < config->n_node; i++)
		if (config->node[i]->n_gres)
			return true;
	return is_set(config, MU_KEY_GresTypes);
}

static bool has_job_size_limit(const Mu__PartitionConf *partition)
{
	return partition->has_max_nodes || partition->min_nodes > 1 ||
	       (partition->has_max_time_sec && partition->max_time_sec >= 0);
}

static bool has_cpu_limit(const Mu__PartitionConf *partition)
{
	return partition->has_max_cpus_node;
}

static bool has_cpu_limit_of_zero(const Mu__PartitionConf *partition)
{
	return (partition->has_max_cpus_node && !partition->max_cpus_node) ||
	       (partition->has_max_cpus_socket && !partition->max_cpus_socket);
}

static bool any_partition(const Mu__Config *config, bool (*test)(const Mu__PartitionConf *))
{
	for (size_t i = 0; i < config->n_partition; i++)
		if (test(config->partition[i]))
			return true;
	return false;
}

/* The conditions of all rows are evaluated, also where there is no file. */
static bool file_has_cpu_limit_of_zero(const struct release_facts *facts)
{
	return facts->file && any_partition(facts->file, has_cpu_limit_of_zero);
}

static bool file_has_unread_yaml(const struct release_facts *facts)
{
	return facts->file && facts->file->topology_name && !facts->config->topology_name;
}

static bool file_has_synonyms(const struct release_facts *facts)
{
	return facts->file && facts->file->earlier;
}

static bool file_changes_priority_type(const struct release_facts *facts)
{
	if (!facts->file || !facts->file->priority_type || !facts->config->priority_type)
		return false;
	return strcmp(facts->file->priority_type, facts->config->priority_type) != 0;
}

#define ALWAYS true
#define FILE_TEST(test) test(facts)
#define FACT(name) facts->name
#define HAS(test) test(facts->config)
#define KEY(name) is_set(facts->config, MU_KEY_##name)
#define OPTION(name) mu_conf_word_given(facts->config, MU_WORD_##name)
#define PARTITION(test) any_partition(facts->config, test)

/* Appends the struct change of each row that concerns the cluster to OUT. */
static void select_changes(const struct release_facts *facts, uint32_t feature_version, enum time time,
			   struct mu_buf *out)
{
	const struct change rows[] = {
#define MU_RELEASE(version, ...) {.feature_version = (version)},
#define MU_NOTE(topic, condition, page, text) {topic, text, 0, AT_ADOPTION, condition},
#define MU_AT_ONCE(topic, condition, page, text) {topic, text, 0, AT_ONCE, condition},
#include "proto/schema/rules.def"
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		if (rows[i].feature_version && rows[i].feature_version <= feature_version)
			return;
		if (rows[i].applies && rows[i].time == time)
			mu_buf_add(out, &rows[i], sizeof rows[i]);
	}
}

const char *release_of_feature_version(uint32_t feature_version)
{
#define MU_RELEASE(version, release, ...) \
	if (feature_version == (version)) \
		return release;
#include "proto/schema/rules.def"
	return MU_VERSION;
}

/* Leaves out the backquotes, which are for the manual. */
static char *plain_text(const char *text, struct mu_arena *arena)
{
	char *plain = mu_arena_strdup(arena, text);
	size_t len = 0;

	for (; *text; text++)
		if (*text != '`')
			plain[len++] = *text;
	plain[len] = '\0';
	return plain;
}

static void add_change(Mu__Adoption *plan, const char *topic, char *text, struct mu_arena *arena)
{
	Mu__AdoptionChange *change = mu_arena_alloc(arena, sizeof *change);

	mu__adoption_change__init(change);
	change->topic = (char *)topic;
	change->text = text;
	plan->change[plan->n_change++] = change;
}

void release_changes_list_adopted(const struct release_facts *facts, uint32_t feature_version,
				  struct mu_arena *arena, Mu__Adoption *plan)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf selected = {0};

	select_changes(facts, feature_version, AT_ADOPTION, &selected);
	const struct change *changes = (const struct change *)selected.data;
	size_t count = selected.len / sizeof *changes;

	plan->change =
	    (Mu__AdoptionChange **)mu_arena_alloc(arena, (count + 1) * sizeof(Mu__AdoptionChange *));
	plan->n_change = 0;
	if (facts->ignored_settings)
		add_change(plan, "Ignored settings",
			   mu_arena_printf(
			       arena, "These settings begin to act: %s. Change those that you do not want.",
			       facts->ignored_settings),
			   arena);
	for (size_t i = 0; i < count; i++)
		add_change(plan, changes[i].topic, plain_text(changes[i].text, arena), arena);
}

static int read_feature_version(const Mu__Config *config, const char *name, uint32_t *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct view *view = NULL;
	int code = ctl_archive_open(ctl_archive_dir(config, name, &arena), NULL, NULL, &arena, &view, err);

	if (!code)
		code = view_feature_version(view, ret, err);
	view_close(view);
	return code;
}

void release_changes_print_immediate(const Mu__Config *config, const char *name, FILE *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf selected = {0};
	struct mu_err err = {0};
	uint32_t feature_version = 0;
	int code = read_feature_version(config, name, &feature_version, &err);

	if (code && code != MU_ENOENT)
		fprintf(out, "Whether an upgrade needs any action was not checked: %s\n\n", err.text);
	if (code || feature_version >= MU_LEVEL)
		return;
	fprintf(out,
		"This cluster has feature version %u, that of Muster %s. After the upgrade, it keeps that "
		"release's "
		"behavior until you run muster adopt.\n",
		feature_version, release_of_feature_version(feature_version));
	select_changes(&(struct release_facts){.config = config}, feature_version, AT_ONCE, &selected);
	const struct change *changes = (const struct change *)selected.data;

	if (selected.len)
		fputs("These changes act as soon as the release is installed:\n", out);
	for (size_t i = 0; i < selected.len / sizeof *changes; i++)
		fprintf(out, "  %s: %s\n", changes[i].topic, plain_text(changes[i].text, &arena));
	fputc('\n', out);
}
