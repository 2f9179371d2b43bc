/* cli/muster.c: what Muster has beside Slurm's commands. */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/adopt.h"
#include "cli/args/help.h"
#include "cli/args/man_conf.h"
#include "cli/args/verb_help.h"
#include "cli/backup.h"
#include "cli/bench.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/event_request.h"
#include "cli/client/history_exec.h"
#include "cli/client/host.h"
#include "cli/client/read_text.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/doctor/doctor.h"
#include "cli/client/quorum.h"
#include "cli/completion/completion.h"
#include "cli/controller.h"
#include "cli/format/dump.h"
#include "cli/format/model.h"
#include "cli/args/option.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/history/analysis.h"
#include "cli/history/audit.h"
#include "cli/history/diff.h"
#include "cli/history/events.h"
#include "cli/history/forecast.h"
#include "cli/history/idle_gpus.h"
#include "cli/history/interruptions.h"
#include "cli/history/logs.h"
#include "cli/history/life.h"
#include "cli/history/logview.h"
#include "cli/history/slice.h"
#include "cli/history/services_command.h"
#include "cli/web_link.h"
#include "cli/history/suspects.h"
#include "cli/history/rerun.h"
#include "cli/history/undo.h"
#include "cli/history/verify.h"
#include "cli/history/why.h"
#include "cli/import/import.h"
#include "cli/key.h"
#include "cli/muster.h"
#include "cli/accounting/budget.h"
#include "cli/queue/gpus.h"
#include "cli/tunnel/commands.h"
#include "log/auth/auth.h"
#include "log/auth/auth_store.h"
#include "log/client/conf_files.h"
#include "log/client/progress.h"
#include "proto/base/compare.h"
#include "proto/base/hash.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/extra_keys.h"
#include "proto/config/sandbox.h"
#include "proto/schema/reply.h"
#include "proto/schema/version.h"

enum { MEMBER_MSEC = 120000 };

static int usage(struct cli *c, const char *text)
{
	cli_error(c, "usage: muster %s", text);
	return 1;
}

/* Takes --json off the end of the words of a listing. */
static bool take_json(size_t *count, char **words)
{
	bool json = *count && strcmp(words[*count - 1], "--json") == 0;

	*count -= json;
	return json;
}

/* ---- key ---- */

static int key_make(struct cli *c, size_t count, char **words)
{
	struct mu_err err = {0};
	const char *who, *secret, *public;

	if (count == 1 && strcmp(words[0], "rotate") == 0)
		return muster_key_rotate(c);
	if (count < 2 || count > 3 || strcmp(words[0], "make") != 0)
		return usage(c, "key make DIR [NODE] | rotate");
	who = count == 3 ? mu_arena_printf(&c->arena, "node.%s", words[2]) : "cluster";
	secret = mu_arena_printf(&c->arena, "%s/%s.secret", words[1], who);
	public = mu_arena_printf(&c->arena, "%s/%s.pub", words[1], who);
	if (auth_store_new_pair(words[1], who, &err))
		return cli_failed(c, &err);
	if (count == 3)
		printf("%s: private key, for node %s only\n"
		       "%s: public key, to enroll with muster node enroll\n",
		       secret, words[2], public);
	else
		printf("%s: private key, for the controllers only\n"
		       "%s: public key, for all compute and login nodes\n",
		       secret, public);
	return 0;
}

/* ---- controller ---- */

static int ask_members(struct cli *c, Mu__Reply **ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	int rc = cli_ask_done(c, &request, ret, err);
	if (!rc && (*ret)->answer_case != MU__REPLY__ANSWER_PING)
		return mu_fail(err, MU_EPROTO, "The controller's reply does not contain the requested list");
	return rc;
}

/* After a change of membership. With three members the promotions follow by themselves. */
static void warn_no_takeover(struct cli *c)
{
	struct mu_err err = {0};
	Mu__Reply *reply;

	if (ask_members(c, &reply, &err) == 0 && reply->ping->n_controller == 2)
		cli_warning(c, "%s", cli_takeover_warning(c, reply->ping));
}

static int controller_list(struct cli *c, bool json)
{
	struct mu_err err = {0};
	Mu__Reply *reply;

	if (ask_members(c, &reply, &err))
		return cli_failed(c, &err);
	if (reply->ping->quorum && reply->ping->quorum->lost)
		cli_say(c, "%s", cli_quorum_text(c, reply->ping->quorum));
	if (json)
		return cli_model_messages(c, "controllers", (void **)reply->ping->controller,
					  reply->ping->n_controller);
	printf("%-16s %-24s %-10s %-6s %-6s %12s %6s %s\n", "NAME", "ADDRESS", "ROLE", "VOTER", "TERM",
	       "POSITION", "LEVEL", "REPLICA");
	for (size_t i = 0; i < reply->ping->n_controller; i++) {
		const Mu__ControllerState *s = reply->ping->controller[i];

		printf("%-16s %-24s %-10s %-6s %-6" PRIu64 " %12" PRIu64 " %6u %" PRIu64 "%s%s",
		       s->name ? s->name : "?", s->address ? s->address : "?", s->role ? s->role : "?",
		       s->voter ? "yes" : "no", s->term, s->pos, s->level, s->replica, s->tie_breaker ? " (tie-breaker)" : "",
		       s->holds_level ? " (feature version held)" : "");
		if (s->supported_level)
			printf(" (supports feature version %u)", s->supported_level);
		if (s->has_history_percent)
			printf(" (copying history: %u%%)", s->history_percent);
		printf("%s\n", s->repairing ? " (repairing storage)" : "");
	}
	return 0;
}

static int controller(struct cli *c, size_t count, char **words)
{
	static const char text[] = "controller list | token [--ttl TIME | --revoke] | join [--tie-breaker] TOKEN | "
				   "add NAME [ADDRESS:PORT [REPLICA]] | promote NAME | "
				   "remove NAME | transfer NAME | confirm outage|clock|removals | "
				   "recover DIR --i-have-lost-the-others";
	Mu__Request request = MU__REQUEST__INIT;
	Mu__MemberAsk ask = MU__MEMBER_ASK__INIT;
	const char *verb = count ? words[0] : "list";
	struct mu_err err = {0};
	Mu__Reply *reply;

	bool json = strcmp(verb, "list") == 0 && take_json(&count, words);
	if (strcmp(verb, "list") == 0 && count <= 1)
		return controller_list(c, json);
	if (strcmp(verb, "token") == 0)
		return muster_controller_token(c, count - 1, words + 1);
	if (strcmp(verb, "join") == 0)
		return muster_controller_join(c, count - 1, words + 1);
	if (strcmp(verb, "recover") == 0)
		return muster_history(c, "controller", count, words);
	if (strcmp(verb, "add") == 0
		? count < 2 || count > 4
		: count != 2 || (strcmp(verb, "promote") != 0 && strcmp(verb, "remove") != 0 &&
				 strcmp(verb, "transfer") != 0 && strcmp(verb, "confirm") != 0))
		return usage(c, text);
	ask.verb = words[0];
	ask.name = words[1];
	if (count > 2)
		ask.address = words[2];
	if (count > 3) {
		ask.has_replica = 1;
		ask.replica = strtoull(words[3], NULL, 10);
	} else if (strcmp(verb, "add") != 0 && words[1][0] >= '0' && words[1][0] <= '9') {
		ask.has_replica = 1; /* by its number where it has lost its name */
		ask.replica = strtoull(words[1], NULL, 10);
	}
	request.ask_case = MU__REQUEST__ASK_MEMBER;
	request.member = &ask;
	bool changes_members = strcmp(verb, "transfer") != 0 && strcmp(verb, "confirm") != 0;
	if (changes_members ? cli_ask_within(c, &request, MEMBER_MSEC, &reply, &err) : cli_ask(c, &request, &reply, &err))
		return cli_failed(c, &err);
	if (reply->code) {
		cli_error(c, "%s", reply->text ? reply->text : mu_strerror(reply->code));
		return 1;
	}
	if (reply->text && *reply->text)
		printf("%s\n", reply->text);
	if (changes_members)
		warn_no_takeover(c);
	return 0;
}

/* ---- node ---- */

static int node_list(struct cli *c, bool json)
{
	struct mu_err err = {0};
	void **rows;
	size_t n;

	if (cli_query_rows(c, MU__WHAT__WHAT_KEYS, &mu__node_key_row__descriptor, &rows, &n, &err))
		return cli_failed(c, &err);
	if (json)
		return cli_model_messages(c, "nodes", rows, n);
	for (size_t i = 0; i < n; i++) {
		const Mu__NodeKeyRow *k = rows[i];
		char hex[65] = "?";

		if (k->public_key.len == 32)
			auth_public_print(k->public_key.data, hex);
		printf("%-24s %s @%" PRIu64 " by %s\n", k->node ? k->node : "?", hex, k->since_pos,
		       k->author ? k->author : "?");
	}
	return 0;
}

static int node(struct cli *c, size_t count, char **words)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__NodeEnrolled enrolled = MU__NODE_ENROLLED__INIT;
	struct mu_err err = {0};
	uint8_t key[32];

	bool json = count && strcmp(words[0], "list") == 0 && take_json(&count, words);
	if (count == 1 && strcmp(words[0], "list") == 0)
		return node_list(c, json);
	if (count == 3 && strcmp(words[0], "enroll") == 0) {
		/* The key as hex, or the file that holds it. */
		if (auth_public_parse(words[2], key) && auth_load_public(words[2], key, &err))
			return cli_failed(c, &err);
		enrolled.has_public_key = 1;
		enrolled.public_key = (ProtobufCBinaryData){sizeof key, key};
	} else if (count == 2 && strcmp(words[0], "remove") == 0) {
		enrolled.has_remove = enrolled.remove = 1;
	} else {
		return usage(c, "node list | enroll NODE PUBLIC_KEY_OR_FILE | remove NODE");
	}
	enrolled.node = words[1];
	event.kind_case = MU__EVENT__KIND_NODE_ENROLLED;
	event.node_enrolled = &enrolled;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, &err) ? cli_failed(c, &err) : 0;
}

/* ---- config ---- */

static void no_note(void *arg, const char *sentence)
{
}

static char **sorted_lines(struct cli *c, const Mu__Config *config, size_t *ret_count)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	char **lines, *rest, *line;
	size_t count = 0, cap = 1;

	mu_buf_add(&text, "", 0);
	cli_dump_lines(&config->base, "", &text);
	for (size_t i = 0; i < text.len; i++)
		cap += text.data[i] == '\n';
	lines = mu_arena_alloc(&c->arena, cap * sizeof *lines);
	rest = mu_arena_strdup(&c->arena, (char *)text.data);
	while ((line = strsep(&rest, "\n"))) {
		/* The hash of the text differs with every remark in it. */
		if (*line && strncmp(line, "source_hash", 11) != 0)
			lines[count++] = line;
	}
	qsort(lines, count, sizeof *lines, mu_compare_texts);
	*ret_count = count;
	return lines;
}

static void put_difference(struct mu_json *j, bool in_file, const char *line)
{
	if (!j) {
		printf("%c %s\n", in_file ? '+' : '-', line);
		return;
	}
	json_object(j, NULL);
	json_text(j, "only_in", in_file ? "file" : "cluster");
	json_text(j, "line", line);
	json_object_end(j);
}

static size_t put_file_differences(struct cli *c, struct mu_json *j, const char *path, const Mu__ConfigRow *held)
{
	struct conf_files_difference *d;
	size_t count = conf_files_compare(path, held, &c->arena, &d);

	for (size_t i = 0; i < count; i++) {
		if (d[i].active)
			put_difference(j, false, mu_arena_printf(&c->arena, "file %s: %s", d[i].name, d[i].active));
		if (d[i].local)
			put_difference(j, true, mu_arena_printf(&c->arena, "file %s: %s", d[i].name, d[i].local));
	}
	return count;
}

static int config_diff(struct cli *c, const Mu__ConfigRow *held, bool json)
{
	struct mu_err err = {0};
	Mu__Config *mine;
	const char *path, *text;
	char **a, **b;
	size_t na, nb, i = 0, k = 0, differ = 0;

	if (cli_conf_find(&c->arena, &path, &err) ||
	    cli_read_conf(path, &c->arena, &text, &err) ||
	    mu_conf_parse(path, text, cli_read_conf_beside, no_note, (void *)path, &c->arena, &mine, &err))
		return cli_failed(c, &err);
	a = sorted_lines(c, mu_conf_fold(mu_config_without_removed_keys(held->config, &c->arena), &c->arena), &na);
	ProtobufCBinaryData active_hash = held->config->source_hash;
	bool is_same_file = active_hash.len == mine->source_hash.len &&
			    memcmp(active_hash.data, mine->source_hash.data, active_hash.len) == 0;
	if (is_same_file)
		mine->extra = held->config->extra; /* Each release notes the presence of more keys. */
	b = sorted_lines(c, mu_conf_fold(mine, &c->arena), &nb);
	struct mu_json *j = json ? cli_model_list(c, "differences") : NULL;
	while (i < na || k < nb) {
		int d = i == na ? 1 : k == nb ? -1 : strcmp(a[i], b[k]);

		if (d)
			put_difference(j, d > 0, d > 0 ? b[k] : a[i]);
		differ += d != 0;
		i += d <= 0;
		k += d >= 0;
	}
	differ += put_file_differences(c, j, path, held);
	if (!differ && !json)
		printf("%s matches the active configuration, set at @%" PRIu64 "\n", path, held->since_pos);
	return cli_model_list_end(c, differ != 0);
}

int muster_config(struct cli *c, size_t count, char **words)
{
	const Mu__ConfigRow *held = NULL;
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	struct mu_err err = {0};
	bool json = take_json(&count, words);

	if (count < 1 || count + json > 2 ||
	    (strcmp(words[0], "get") != 0 && (strcmp(words[0], "diff") != 0 || count != 1)))
		return usage(c, "config get [KEY|--json] | diff [--json]");
	if (muster_held_config(c, &held, &err))
		return cli_failed(c, &err);
	if (strcmp(words[0], "diff") == 0)
		return config_diff(c, held, json);
	if (json)
		return cli_model_messages(c, "configurations", (void *[]){(void *)held}, 1);
	if (count == 2) {
		const char *value = mu_conf_stored_by_name(held->config, words[1]);
		int key = mu_conf_find_key(words[1]);

		if (!value && key >= 0)
			value = mu_conf_extra(held->config, key);
		if (!value) {
			cli_error(c, "The configuration has no key %s", words[1]);
			return 1;
		}
		printf("%s\n", value);
		return 0;
	}
	cli_dump_lines(&held->config->base, "", &text);
	fwrite(text.data ? (char *)text.data : "", 1, text.len, stdout);
	return 0;
}

/* ---- capture ---- */

/* muster-history takes only IDs. Another archive has other jobs than this cluster, so names are not looked up for it. */
static int capture(struct cli *c, size_t count, char **words)
{
	bool names_job = count > 1 && !strchr("@-", words[0][0]) && strcmp(words[0], "check") != 0;
	struct mu_err err = {0};

	if (count == 1 && strcmp(words[0], "--help") == 0)
		return cli_print_history_help(c, "capture");
	for (size_t i = 1; i < count; i++)
		if (strncmp(words[i], "--from", strlen("--from")) == 0)
			names_job = false;
	if (names_job && cli_job_lookup(c, words[0], (const char **)&words[0], &err))
		return cli_failed(c, &err);
	return muster_history(c, "capture", count, words);
}

/* ---- the commands ---- */

/* muster --help only names the DETAILS, most of which are single checks of verify. */
enum task { JOBS, HISTORY, HEALTH, SIMULATION, ADMINISTRATION, DETAILS };
static const char *const group_titles[] = {
    [JOBS] = "Follow a job",
    [HISTORY] = "See and revert changes",
    [HEALTH] = "Find faults",
    [SIMULATION] = "Try a change",
    [ADMINISTRATION] = "Administer the cluster",
};

/* In the order of muster --help. Options and examples are in cli/man/muster.man. */
static const struct command {
	const char *name;
	enum task group;
	const char *what;
	int (*run)(struct cli *c, size_t count, char **words); /* NULL: muster-history does it */
	bool own_help;					       /* it lists its options itself */
	bool has_period;				       /* its --from and --to are times */
	bool anywhere;					       /* a controller can run it for an operator */
} commands[] = {
    {"why", JOBS, "explain when a job starts, and why it waits", .run = muster_why},
    {"wait", JOBS, "wait for a job state", .run = muster_wait},
    {"logs", JOBS, "print the output of a job or array, across its restarts", .run = muster_logs},
    {"rerun", JOBS, "run the failed tasks of an array again", .run = muster_rerun},
    {"web", JOBS, "print a link that logs you in to the web page", .run = muster_web},
    {"ssh-proxy", JOBS, "connect ssh, scp or an editor to a job, as a ProxyCommand", .run = muster_ssh_proxy},
    {"forward", JOBS, "forward a port of a job, such as a notebook's, to this host", .run = muster_forward},
    {"services", JOBS, "list services and their addresses; wait for a release, or roll it back", .run = muster_services},
    {"gpus", JOBS, "show free GPUs, the largest request that can start now, and who holds the rest", .run = muster_gpus},
    {"budget", JOBS, "show what is left of your budgets of GPU-hours and other resources", .run = muster_budget},
    {"forecast", JOBS, "estimate start times from past run times, or score earlier estimates", .run = muster_forecast, .has_period = true},
    {"events", HISTORY, "print cluster events, one per line", .run = muster_events, .has_period = true},
    {"diff", HISTORY, "show changes between two times", .run = muster_diff, .has_period = true},
    {"audit", HISTORY, "list administrative actions, or explain a scheduling decision", .run = muster_audit, .has_period = true},
    {"undo", HISTORY, "revert an administrative action or a cancellation", .run = muster_undo},
    {"doctor", HEALTH, "check this host and its cluster, and print the fix for each fault", .run = muster_doctor},
    {"suspects", HEALTH, "list nodes and GPUs on which jobs fail more often than chance", .run = muster_suspects, .has_period = true},
    {"idle-gpus", HEALTH, "list the runs that were preempted for idle GPUs, or would have been",
     .run = muster_idle_gpus, .has_period = true},
    {"interruptions", HEALTH, "report the GPU-hours of runs ended by faults, preemption and hangs",
     .run = muster_interruptions, .has_period = true},
    {"verify", HEALTH, "verify the cluster's history, a backup, an export or a receipt", .run = muster_verify},
    {"capture", HEALTH, "save an anonymized scheduling decision, or reproduce one", .run = capture, .own_help = true},
    {"whatif", SIMULATION, "replay history with a different configuration", .own_help = true, .anywhere = true, .has_period = true},
    {"bisect", SIMULATION, "find the event that changed wait times", .own_help = true, .anywhere = true},
    {"sim", SIMULATION, "simulate the scheduler on a workload", .own_help = true, .has_period = true},
    {"fork", SIMULATION, "run a sandbox copy of the cluster with simulated nodes", .own_help = true},
    {"config", ADMINISTRATION, "show the active configuration, or compare it with the file", .run = muster_config},
    {"adopt", ADMINISTRATION, "show what holds back the feature version, and wait until it rises", .run = muster_adopt},
    {"controller", ADMINISTRATION, "manage controller membership and leadership", .run = controller},
    {"node", ADMINISTRATION, "manage node keys", .run = node},
    {"key", ADMINISTRATION, "generate a key pair, or replace the cluster's", .run = key_make},
    {"backup", ADMINISTRATION, "back up the local controller to DIR", .run = muster_backup},
    {"restore", ADMINISTRATION, "restore a controller's state or keys from a backup", .own_help = true},
    {"archive", ADMINISTRATION, "export history to a signed file, or import one", .own_help = true, .has_period = true},
    {"import", ADMINISTRATION, "look at a Slurm cluster, pilot Muster beside it, switch to Muster, or return",
     .run = muster_import, .own_help = true, .has_period = true},
    {"bench", ADMINISTRATION, "measure job submissions per second", .run = muster_bench},
    {"log", DETAILS, "print, verify or export the replicated log", .run = muster_log, .has_period = true},
    {"replay", DETAILS, "rebuild the state from an archive and verify its digests", .anywhere = true, .has_period = true},
    {"digest", DETAILS, "show each controller's log position, state digest and chain hash", .run = muster_digest},
    {"receipt", DETAILS, "verify a receipt from sbatch --receipt offline", .run = muster_receipt},
};
enum { COMMANDS = sizeof commands / sizeof *commands };

const char *muster_verb(size_t i)
{
	return i < COMMANDS ? commands[i].name : NULL;
}

static const struct command *find_command(const char *name)
{
	for (size_t i = 0; i < COMMANDS; i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

static void list_commands(FILE *out)
{
	fprintf(out, "\nCommands:\n");
	for (size_t i = 0; i < COMMANDS && commands[i].group != DETAILS; i++) {
		if (!i || commands[i].group != commands[i - 1].group)
			fprintf(out, "\n%s:\n", group_titles[commands[i].group]);
		cli_help_entry(out, commands[i].name, "", commands[i].what);
	}
	fprintf(out, "\nRarely needed:");
	for (size_t i = 0; i < COMMANDS; i++)
		if (commands[i].group == DETAILS)
			fprintf(out, " %s", commands[i].name);
	fprintf(out, "\n\nmuster COMMAND --help explains a command's options, with an example.\n"
		     "Slurm-compatible commands can also be run this way, as in: muster squeue\n");
}

static int label_estimates(struct cli *c, int exit_code)
{
	const Mu__ClusterRow *cluster = !exit_code && cli_is_sandbox(c) ? cli_cluster_row(c, &(struct mu_err){0}) : NULL;

	if (cluster && cluster->took_slurm_jobs && fflush(stdout) == 0)
		cli_warning(c, SANDBOX_ESTIMATE_NOTE);
	return exit_code;
}

/* Wherever --from and --to bound a period, --since and --until are other names for them. */
static char *standard_period_option(char *word, struct mu_arena *arena)
{
	static const struct {
		const char *alias, *name;
	} aliases[] = {{"--since", "--from"}, {"--until", "--to"}};
	size_t len = strcspn(word, "=");

	for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
		if (len == strlen(aliases[i].alias) && strncmp(word, aliases[i].alias, len) == 0)
			return mu_arena_printf(arena, "%s%s", aliases[i].name, word + len);
	return word;
}

/* WORDS begin with the name of a command that exists. */
static int run_command(struct cli *c, size_t count, char **words)
{
	const struct command *command = find_command(words[0]);

	for (size_t i = 1; i < count && command->has_period; i++)
		words[i] = standard_period_option(words[i], &c->arena);
	if (command->run && command->group == JOBS)
		return label_estimates(c, command->run(c, count - 1, words + 1));
	if (command->run)
		return command->run(c, count - 1, words + 1);
	return (command->anywhere ? muster_analysis : muster_history)(c, words[0], count - 1, words + 1);
}

static int print_command_help(struct cli *c, const struct command *command)
{
	int code = 0;

	if (command->own_help && command->run) {
		code = command->run(c, 1, (char *[]){"--help"});
	} else if (command->own_help) {
		code = cli_print_history_help(c, command->name);
	} else {
		printf("muster %s: %s\n\nUsage:", command->name, command->what);
		cli_verb_help(command->name, stdout);
	}
	cli_verb_examples(command->name, stdout);
	return code;
}

static bool asks_help(size_t count, char **words)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--help") == 0 || strcmp(words[i], "-h") == 0)
			return true;
	}
	return false;
}

int cli_muster(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	/* muster works on one cluster, and so must the commands that it runs. */
	unsetenv("SLURM_CLUSTERS");
	unsetenv("SBATCH_CLUSTERS");
	if (cli_begin(c, argc, argv, true, &args, &rc)) {
		if (cli_args_has(&args, OPT_help_h))
			list_commands(stdout);
		return rc;
	}
	if (args.word_count == 1 && strcmp(args.words[0], "version") == 0) {
		cli_muster_version(stdout);
		return 0;
	}
	if (args.word_count == 1 && strcmp(args.words[0], "help") == 0) {
		cli_help(c, stdout);
		list_commands(stdout);
		return 0;
	}
	const struct command *command = args.word_count ? find_command(args.words[0]) : NULL;

	if (command && asks_help(args.word_count - 1, args.words + 1))
		return print_command_help(c, command);
	if (command)
		return run_command(c, args.word_count, args.words);
	/* What the build makes manual pages and completions from. */
	if (args.word_count == 3 && strcmp(args.words[0], "man") == 0 &&
	    (strcmp(args.words[1], "muster.conf") == 0 || mu_command_parse(args.words[1]))) {
		struct mu_err err = {0};
		char *prose;
		size_t len;

		if (cli_read_file(args.words[2], 1 << 20, &c->arena, &prose, &len, &err))
			return cli_failed(c, &err);
		if (strcmp(args.words[1], "muster.conf") == 0) {
			const char *missing = cli_man_conf(prose, stdout);

			if (missing)
				cli_error(c, "%s has no entry for %s", args.words[2], missing);
			return missing != NULL;
		}
		cli_man(mu_command_parse(args.words[1]), prose, stdout);
		return 0;
	}
	if (args.word_count == 2 && strcmp(args.words[0], "completion") == 0 &&
	    strcmp(args.words[1], "bash") == 0) {
		cli_completion_script(stdout);
		return 0;
	}
	if (args.word_count == 4 && strcmp(args.words[0], "completion") == 0 && strcmp(args.words[1], "line") == 0)
		return cli_complete_line(c, muster_verb, args.words[2], args.words[3]);
	if (args.word_count && strcmp(args.words[0], "tunnel-end") == 0)
		return muster_tunnel_end(c, args.word_count - 1, args.words + 1);
	if (args.word_count && strcmp(args.words[0], "completion") == 0)
		cli_error(c, "usage: muster completion bash; no other shell is supported");
	else if (args.word_count)
		cli_error(c, "unknown command \"%s\"; see muster --help", args.words[0]);
	else
		cli_error(c, "no command given; see muster --help");
	return 1;
}
