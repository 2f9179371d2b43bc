/* cli/web/job_description.c: see job_description.h. */
#include "cli/web/job_description.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "cli/args/filter.h"
#include "cli/client/people.h"
#include "cli/client/query.h"

/* Members that are plain job fields come from the SUBMIT entries of job_fields.def. */
const struct web_member web_job_members[] = {
    {"account_gather_frequency", WEB_STRING, "--acctg-freq=", NULL},
    {"allocation_node_list", WEB_STRING, NULL, NULL},
    {"allocation_node_port", WEB_INTEGER, NULL, NULL},
    {"argv", WEB_LIST, "", NULL},
    {"array", WEB_STRING, "--array=", NULL},
    {"begin_time", WEB_TIMESTAMP, "--begin=", "StartTime="},
    {"burst_buffer", WEB_STRING, NULL, NULL},
    {"cluster_constraint", WEB_STRING, NULL, NULL},
    {"clusters", WEB_STRING, "--clusters=", NULL},
    {"container_type", WEB_STRING, NULL, NULL},
    {"cpu_binding", WEB_STRING, "", NULL},
    {"cpu_binding_flags", WEB_LIST, "", NULL},
    {"cpu_frequency", WEB_STRING, "--cpu-freq=", NULL},
    {"cpus_per_tres", WEB_STRING, "", NULL},
    {"crontab", WEB_OBJECT, NULL, NULL},
    {"distribution", WEB_STRING, "", NULL},
    {"distribution_plane_size", WEB_NUMBER, "", NULL},
    {"end_time", WEB_TIMESTAMP, NULL, "EndTime="},
    {"environment", WEB_LIST, "", NULL},
    {"exclusive", WEB_LIST, "", NULL},
    {"flags", WEB_LIST, "", NULL},
    {"group_id", WEB_STRING, "", NULL},
    {"hetjob_group", WEB_INTEGER, NULL, NULL},
    {"hold", WEB_BOOLEAN, "--hold|", ""},
    {"immediate", WEB_BOOLEAN, NULL, NULL},
    {"job_id", WEB_INTEGER, NULL, ""},
    {"kill_on_node_fail", WEB_BOOLEAN, "|--no-kill", NULL},
    {"kill_warning_delay", WEB_NUMBER, "", NULL},
    {"kill_warning_flags", WEB_LIST, "", NULL},
    {"kill_warning_signal", WEB_STRING, "", NULL},
    {"mail_type", WEB_LIST, "", ""},
    {"maximum_cpus", WEB_INTEGER, "", NULL},
    {"maximum_nodes", WEB_INTEGER, "", ""},
    {"memory_binding", WEB_STRING, NULL, NULL},
    {"memory_binding_type", WEB_LIST, NULL, NULL},
    {"memory_per_tres", WEB_STRING, "", NULL},
    {"memory_update_delay", WEB_INTEGER, NULL, NULL},
    {"memory_update_margin", WEB_INTEGER, NULL, NULL},
    {"minimum_boards_per_node", WEB_INTEGER, "", NULL},
    {"minimum_cpus", WEB_INTEGER, "", "NumCPUs="},
    {"minimum_nodes", WEB_INTEGER, "", ""},
    {"minimum_sockets_per_board", WEB_INTEGER, "", NULL},
    {"nodes", WEB_STRING, "--nodes=", "NumNodes="},
    {"open_mode", WEB_LIST, "", NULL},
    {"overcommit", WEB_BOOLEAN, "--overcommit|", NULL},
    {"power_flags", WEB_LIST, NULL, NULL},
    {"profile", WEB_LIST, "", NULL},
    {"required_switches", WEB_NUMBER, "", "Switches="},
    {"reserve_ports", WEB_INTEGER, NULL, NULL},
    {"resv_mpi_ports", WEB_INTEGER, NULL, NULL},
    {"rlimits", WEB_OBJECT, "", NULL},
    {"script", WEB_STRING, "", NULL},
    {"segment_size", WEB_NUMBER, "", NULL},
    {"selinux_context", WEB_STRING, NULL, NULL},
    {"shared", WEB_LIST, "", NULL},
    {"site_factor", WEB_INTEGER, "", "SiteFactor="},
    {"spank_environment", WEB_LIST, "", NULL},
    {"tasks_per_board", WEB_INTEGER, "", NULL},
    {"tres_freq", WEB_STRING, NULL, NULL},
    {"tres_per_job", WEB_STRING, "", NULL},
    {"tres_per_node", WEB_STRING, "", ""},
    {"tres_per_socket", WEB_STRING, "", NULL},
    {"user_id", WEB_STRING, "", NULL},
    {"wait_all_nodes", WEB_BOOLEAN, "--wait-all-nodes=1|--wait-all-nodes=0", NULL},
    {"wait_for_switch", WEB_INTEGER, "", "wait-for-switch="},
    {"x11", WEB_LIST, NULL, NULL},
    {"x11_magic_cookie", WEB_STRING, NULL, NULL},
    {"x11_target_host", WEB_STRING, NULL, NULL},
    {"x11_target_port", WEB_INTEGER, NULL, NULL},
#define MU_JOB_SUBMIT(id, name, type, word, update_word) {name, WEB_##type, word, update_word},
#include "proto/value/job_outputs.def"
    {0},
};

/* What the values of list members stand for. */
static const struct {
	const char *member, *value, *word;
} choices[] = {
    {"exclusive", "true", "--exclusive"},
    {"exclusive", "false", "--oversubscribe"},
    {"exclusive", "user", "--exclusive=user"},
    {"exclusive", "mcs", "--exclusive=mcs"},
    {"exclusive", "topo", "--exclusive=topo"},
    {"shared", "none", "--exclusive"},
    {"shared", "oversubscribe", "--oversubscribe"},
    {"shared", "user", "--exclusive=user"},
    {"shared", "mcs", "--exclusive=mcs"},
    {"shared", "topo", "--exclusive=topo"},
    {"open_mode", "APPEND", "--open-mode=append"},
    {"open_mode", "TRUNCATE", "--open-mode=truncate"},
    {"flags", "KILL_INVALID_DEPENDENCY", "--kill-on-invalid-dep=yes"},
    {"flags", "NO_KILL_INVALID_DEPENDENCY", "--kill-on-invalid-dep=no"},
    {"flags", "GRES_BINDING_ENFORCED", "--gres-flags=enforce-binding"},
    {"flags", "GRES_BINDING_DISABLED", "--gres-flags=disable-binding"},
    {"flags", "GRES_ALLOW_TASK_SHARING", "--gres-flags=allow-task-sharing"},
    {"flags", "SPREAD_JOB", "--spread-job"},
    {"flags", "PREFER_MINIMUM_NODE_COUNT", "--use-min-nodes"},
    {"flags", "SPREAD_SEGMENTS", "--spread-segments"},
    {"flags", "CONSOLIDATE_SEGMENTS", "--consolidate-segments"},
    {"flags", "EXPEDITED_REQUEUE", "--requeue=expedite"},
    {"cpu_binding_flags", "CPU_BIND_TO_THREADS", "threads"},
    {"cpu_binding_flags", "CPU_BIND_TO_CORES", "cores"},
    {"cpu_binding_flags", "CPU_BIND_TO_SOCKETS", "sockets"},
    {"cpu_binding_flags", "CPU_BIND_TO_LDOMS", "ldoms"},
    {"cpu_binding_flags", "CPU_BIND_NONE", "none"},
    {"cpu_binding_flags", "CPU_BIND_RANK", "rank"},
    {"cpu_binding_flags", "CPU_BIND_MAP", "map_cpu:"},
    {"cpu_binding_flags", "CPU_BIND_MASK", "mask_cpu:"},
    {"cpu_binding_flags", "CPU_BIND_LDRANK", "rank_ldom"},
    {"cpu_binding_flags", "CPU_BIND_LDMAP", "map_ldom:"},
    {"cpu_binding_flags", "CPU_BIND_LDMASK", "mask_ldom:"},
    {"cpu_binding_flags", "VERBOSE", "verbose"},
    {"kill_warning_flags", "BATCH_JOB", "B:"},
    {"mail_type", "BEGIN", "BEGIN"},
    {"mail_type", "END", "END"},
    {"mail_type", "FAIL", "FAIL"},
    {"mail_type", "REQUEUE", "REQUEUE"},
    {"mail_type", "TIME=100%", "TIME_LIMIT"},
    {"mail_type", "TIME=90%", "TIME_LIMIT_90"},
    {"mail_type", "TIME=80%", "TIME_LIMIT_80"},
    {"mail_type", "TIME=50%", "TIME_LIMIT_50"},
    {"mail_type", "STAGE_OUT", "STAGE_OUT"},
    {"mail_type", "ARRAY_TASKS", "ARRAY_TASKS"},
    {"mail_type", "INVALID_DEPENDENCY", "INVALID_DEPEND"},
};

/* A member whose type web_body_words has checked. NULL if it is absent or empty. */
static const char *member(struct web_request *r, const json_t *job, const char *name)
{
	const struct web_member *row = web_job_members;
	const char *text = NULL;

	while (strcmp(row->name, name) != 0)
		row++;
	(void)web_body_text(r, job, name, row->type, &text);
	return text && *text ? text : NULL;
}

static int add_choice(struct web_request *r, const char *name, const char *value, struct web_words *words)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};

	for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
		if (strcmp(choices[i].member, name) != 0)
			continue;
		if (strcasecmp(choices[i].value, value) == 0) {
			web_words_add(r, words, "%s", choices[i].word);
			return 0;
		}
		mu_buf_printf(&known, "%s%s", known.len ? ", " : "", choices[i].value);
	}
	return mu_fail(&r->err, MU_EINVAL, "Unsupported value \"%.64s\" in %s; use %s", value, name,
		       (char *)known.data);
}

static int add_choices(struct web_request *r, const json_t *job, const char *name, struct web_words *words)
{
	char *rest = mu_arena_strdup(&r->arena, member(r, job, name));

	for (const char *value; (value = strsep(&rest, ","));)
		if (add_choice(r, name, value, words))
			return MU_EINVAL;
	return 0;
}

static int add_mail_type(struct web_request *r, const json_t *job, const char *word, struct web_words *words)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct web_words types = {0};

	if (add_choices(r, job, "mail_type", &types))
		return MU_EINVAL;
	for (size_t i = 0; i < types.count; i++)
		mu_buf_printf(&list, "%s%s", i ? "," : "", types.word[i]);
	if (list.len)
		web_words_add(r, words, "%s%s", word, (char *)list.data);
	return 0;
}

static void add_node_range(struct web_request *r, const json_t *job, const char *word,
			   struct web_words *words)
{
	const char *least = member(r, job, "minimum_nodes");
	const char *most = member(r, job, "maximum_nodes");

	if (least || most)
		web_words_add(r, words, "%s%s-%s", word, least ? least : "1", most ? most : least);
}

/* "gres/gpu:a100=2,gres:nic:1" becomes "gpu:a100:2,nic:1". With ONLY_GPUS, "gpu:" is dropped too. */
static int add_tres(struct web_request *r, const json_t *job, const char *name, bool only_gpus,
		    const char *word, struct web_words *words)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	char *rest = mu_arena_strdup(&r->arena, member(r, job, name));

	for (char *item; (item = strsep(&rest, ","));) {
		char *equals = strchr(item, '=');

		if (equals)
			*equals = ':';
		if (strncmp(item, "gres/", 5) == 0 || strncmp(item, "gres:", 5) == 0)
			item += 5;
		if (only_gpus && strncmp(item, "gpu:", 4) != 0)
			return mu_fail(&r->err, MU_EINVAL,
				       "Invalid %s: \"%.64s\"; expected gres/gpu[:TYPE]:COUNT", name,
				       member(r, job, name));
		mu_buf_printf(&list, "%s%s", list.len ? "," : "", only_gpus ? item + 4 : item);
	}
	if (list.len)
		web_words_add(r, words, "%s%s", word, (char *)list.data);
	return 0;
}

static int add_signal(struct web_request *r, const json_t *job, struct web_words *words)
{
	const char *signal_name = member(r, job, "kill_warning_signal");
	const char *delay = member(r, job, "kill_warning_delay");
	struct web_words flags = {0};

	if (add_choices(r, job, "kill_warning_flags", &flags))
		return MU_EINVAL;
	if (signal_name)
		web_words_add(r, words, "--signal=%s%s%s%s", flags.count ? flags.word[0] : "", signal_name,
			      delay ? "@" : "", delay ? delay : "");
	return 0;
}

/* The leading number of a member, or 0. sbatch checks the whole value. */
static int64_t count_of(struct web_request *r, const json_t *job, const char *name)
{
	const char *text = member(r, job, name);
	long long count = text ? strtoll(text, NULL, 10) : 0;

	return count > 0 && count <= INT32_MAX ? count : 0;
}

/* The mean number of CPUs on the nodes of the job's partition, or of the default one; 0 if that is unknown. */
static int64_t cpus_of_a_node(struct web_request *r, const char *partitions)
{
	void **rows = NULL;
	size_t count = 0;

	if (cli_query_rows(&r->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, &rows, &count,
			   &(struct mu_err){0}))
		return 0;
	for (size_t i = 0; i < count; i++) {
		const Mu__PartitionRow *p = rows[i];

		if (p->conf && p->total_nodes &&
		    (partitions ? cli_in_list(partitions, p->conf->name) : p->conf->is_default))
			return p->total_cpus / p->total_nodes;
	}
	return 0;
}

/* A job has no total of CPUs apart from its tasks, so each of its nodes gets an equal share. */
static int add_minimum_cpus(struct web_request *r, const json_t *job, struct web_words *words)
{
	const char *text = member(r, job, "minimum_cpus");
	int64_t nodes = MAX(count_of(r, job, "nodes"), count_of(r, job, "minimum_nodes"));
	int64_t tasks = MAX(count_of(r, job, "tasks"), 1);
	int64_t cpus = 0;

	if (text && mu_number_parse("minimum_cpus", text, 0, INT32_MAX, &cpus, &r->err))
		return MU_EINVAL;
	if (cpus <= tasks * MAX(count_of(r, job, "cpus_per_task"), 1))
		return 0;
	if (!nodes) {
		int64_t size = cpus_of_a_node(r, member(r, job, "partition"));
		int64_t most = count_of(r, job, "maximum_nodes");

		nodes = size ? howmany(cpus, size) : 1;
		if (most && nodes > most)
			nodes = most;
		if (count_of(r, job, "tasks") && nodes > tasks)
			nodes = tasks;
		if (nodes > 1)
			web_words_add(r, words, "--nodes=%lld", (long long)nodes);
	}
	int64_t share = nodes > 1 ? howmany(cpus, nodes) : cpus;

	if (share > count_of(r, job, "minimum_cpus_per_node"))
		web_words_add(r, words, "--mincpus=%lld", (long long)share);
	return 0;
}

/* As in Slurm, the bound is at least what the tasks need. The scheduler knows no such bound, so a job whose size it
 * would choose is refused. */
static int check_maximum_cpus(struct web_request *r, const json_t *job, const struct web_words *words)
{
	static const char *const sizing[] = {"--exclusive",
					     "--cpus-per-gpu=", "--core-spec=", "--thread-spec="};
	int64_t most = count_of(r, job, "maximum_cpus");
	int64_t nodes = MAX(MAX(count_of(r, job, "nodes"), count_of(r, job, "minimum_nodes")), 1);
	int64_t least =
	    MAX(count_of(r, job, "minimum_cpus"), nodes * count_of(r, job, "minimum_cpus_per_node"));
	const char *range = member(r, job, "nodes");
	bool open = (range && strpbrk(range, "-,")) || count_of(r, job, "maximum_nodes") > nodes;

	if (!most)
		return 0;
	if (least > MAX(most, count_of(r, job, "tasks") * MAX(count_of(r, job, "cpus_per_task"), 1)))
		return mu_fail(&r->err, MU_ENODECONFIG, "maximum_cpus is %lld, but the job needs %lld CPUs",
			       (long long)most, (long long)least);
	for (size_t i = 0; i < words->count; i++)
		for (size_t k = 0; k < sizeof sizing / sizeof *sizing; k++)
			open = open || strncmp(words->word[i], sizing[k], strlen(sizing[k])) == 0;
	if (open)
		return mu_fail(
		    &r->err, MU_EINVAL,
		    "maximum_cpus is not supported with a range of nodes, whole nodes or CPUs per GPU; "
		    "remove it from the request");
	return 0;
}

int web_job_cpu_binding(struct web_request *r, const json_t *job, const char **ret)
{
	const char *list = member(r, job, "cpu_binding");
	const char *verbose = "", *type = "";
	struct web_words flags = {0};

	if (add_choices(r, job, "cpu_binding_flags", &flags))
		return MU_EINVAL;
	for (size_t i = 0; i < flags.count; i++) {
		if (strcmp(flags.word[i], "verbose") == 0)
			verbose = flags.word[i];
		else if (*type)
			return mu_fail(&r->err, MU_EINVAL,
				       "cpu_binding_flags has two types of binding; give one");
		else
			type = flags.word[i];
	}
	if (!list != !strchr(type, ':'))
		return mu_fail(
		    &r->err, MU_EINVAL,
		    "cpu_binding is the list for a map or mask in cpu_binding_flags; give both or neither");
	*ret = mu_arena_printf(&r->arena, "%s%s%s%s", verbose, *verbose && *type ? "," : "", type,
			       list ? list : "");
	return 0;
}

/* Typed clients send 0 for a count that they do not use. */
static const char *nonzero_member(struct web_request *r, const json_t *job, const char *name)
{
	const char *text = member(r, job, name);

	return text && strcmp(text, "0") != 0 ? text : NULL;
}

static void add_placement(struct web_request *r, const json_t *job, struct web_words *words)
{
	static const char *const boards[] = {"minimum_boards_per_node", "minimum_sockets_per_board",
					     "tasks_per_board"};
	const char *segment = nonzero_member(r, job, "segment_size");
	const char *distribution = member(r, job, "distribution");
	const char *plane_size = nonzero_member(r, job, "distribution_plane_size");
	const char *switches = nonzero_member(r, job, "required_switches");
	const char *wait_sec = member(r, job, "wait_for_switch");

	for (size_t i = 0; i < sizeof boards / sizeof *boards; i++)
		if (nonzero_member(r, job, boards[i]))
			web_warn(r, "%s is ignored: jobs are not placed by boards", boards[i]);
	if (segment)
		web_words_add(r, words, "--segment=%s", segment);
	if (plane_size)
		web_words_add(r, words, "--distribution=plane=%s", plane_size);
	else if (distribution)
		web_words_add(r, words, "--distribution=%s", distribution);
	if (switches)
		web_words_add(r, words, "--switches=%s%s%s", switches, wait_sec ? "@0:" : "",
			      wait_sec ? wait_sec : "");
}

static int check_owner(struct web_request *r, const json_t *job)
{
	const char *user = member(r, job, "user_id");
	const char *group = member(r, job, "group_id");
	uint32_t id = 0;

	if (user && strcmp(user, r->user) != 0 && (cli_user_id(user, &id, NULL) || id != r->caller.uid))
		return mu_fail(
		    &r->err, MU_EPERM,
		    "user_id is %s, but the job would belong to %s; only root and SlurmUser can name "
		    "another user, who must be the same in all components and in X-SLURM-USER-NAME",
		    user, r->user);
	if (group && (cli_group_id(group, &id, NULL) || id != r->caller.gid))
		return mu_fail(&r->err, MU_EPERM,
			       "group_id is %s, but the job would run with its user's primary group, %u",
			       group, r->caller.gid);
	return 0;
}

/* For a new job, an empty text is the same as none. */
static void drop_empty_options(struct web_words *words)
{
	size_t kept = 0;

	for (size_t i = 0; i < words->count; i++) {
		const char *equals = strchr(words->word[i], '=');

		if (!equals || equals[1])
			words->word[kept++] = words->word[i];
	}
	words->count = kept;
}

int web_job_options(struct web_request *r, json_t *job, struct web_words *words)
{
	if (web_body_words(r, job, web_job_members, false, words) || check_owner(r, job) ||
	    add_choices(r, job, "exclusive", words) || add_choices(r, job, "shared", words) ||
	    add_choices(r, job, "open_mode", words) || add_choices(r, job, "flags", words) ||
	    add_mail_type(r, job, "--mail-type=", words) || add_signal(r, job, words) ||
	    add_tres(r, job, "tres_per_node", false, "--gres=", words) ||
	    add_tres(r, job, "tres_per_job", true, "--gpus=", words) ||
	    add_tres(r, job, "tres_per_socket", true, "--gpus-per-socket=", words) ||
	    add_tres(r, job, "cpus_per_tres", true, "--cpus-per-gpu=", words) ||
	    add_tres(r, job, "memory_per_tres", true, "--mem-per-gpu=", words))
		return r->err.code;
	add_node_range(r, job, "--nodes=", words);
	const char *profile = member(r, job, "profile");

	if (profile && strcmp(profile, "NOT_SET") != 0)
		web_words_add(r, words, "--profile=%s", profile);
	add_placement(r, job, words);
	drop_empty_options(words);
	return check_maximum_cpus(r, job, words) ? r->err.code : add_minimum_cpus(r, job, words);
}

int web_job_update_keys(struct web_request *r, json_t *job, struct web_words *words)
{
	if (web_body_words(r, job, web_job_members, true, words) ||
	    add_mail_type(r, job, "MailType=", words) ||
	    add_tres(r, job, "tres_per_node", false, "Gres=", words))
		return r->err.code;
	const char *id = member(r, job, "job_id");
	if (id && strcmp(id, "0") != 0 && strcmp(id, r->path_param) != 0)
		return mu_fail(&r->err, MU_EINVAL, "job_id is %s, but the path names job %s", id,
			       r->path_param);
	add_node_range(r, job, "NumNodes=", words);
	return 0;
}
