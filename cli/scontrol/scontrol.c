/* cli/scontrol/scontrol.c: the verbs of scontrol, and its prompt. */
#include "cli/scontrol/scontrol.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/filter.h"
#include "cli/args/help.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/clusters.h"
#include "cli/client/conf.h"
#include "cli/client/event_request.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/model.h"
#include "cli/args/prompt.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/history/life.h"
#include "cli/scontrol/local_steps.h"
#include "cli/scontrol/power.h"
#include "log/client/conf_files.h"
#include "proto/config/new_settings.h"
#include "log/os/nss.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/conf_net.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

/* ---- configuration ---- */

static void note(void *arg, const char *sentence)
{
	cli_say(arg, "%s", sentence);
}

/* A configless host, or one of another cluster, has only a copy. The files to apply are those of the first controller. */
static int read_controller_config(struct cli *c, Mu__ReconfigureAsk *ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ReadConfigAsk ask = MU__READ_CONFIG_ASK__INIT;
	Mu__Reply *reply;
	struct cli first;
	int rc = cli_open_one(c, 0, &first, err);

	if (rc)
		return rc;
	request.ask_case = MU__REQUEST__ASK_READ_CONFIG;
	request.read_config = &ask;
	rc = cli_ask_done(&first, &request, &reply, err);
	if (!rc && (reply->answer_case != MU__REPLY__ANSWER_READ_CONFIG || !reply->read_config->config))
		rc = mu_fail(err, MU_EPROTO, "the reply has no configuration");
	if (!rc) {
		struct mu_buf bytes MU_CLEANUP(mu_buf_free) = {0};

		mu_pb_pack(&reply->read_config->base, &bytes);
		*ret = *(Mu__ReconfigureAsk *)mu_pb_unpack(&mu__reconfigure_ask__descriptor,
							   mu_arena_dup(&c->arena, bytes.data, bytes.len), bytes.len, &c->arena);
	}
	cli_done(&first);
	return rc ? mu_wrap(err, "this host has no slurm.conf of its own, so run scontrol reconfigure on a controller "
				 "that is up. That of controller %s cannot be applied",
			    c->conf.controller[0].name)
		  : 0;
}

int scontrol_read_config(struct cli *c, Mu__ReconfigureAsk *ret, struct mu_err *err)
{
	const char *path;

	if (!c->host || c->conf.home || cli_conf_find(&c->arena, &path, err) || conf_files_is_cached(path))
		return read_controller_config(c, ret, err);
	return conf_files_read(path, note, c, &c->arena, ret, err);
}

/* The file may be a stale copy, so the nodes that it drops are named. Dynamic nodes stay without a line. */
static void warn_removed_nodes(struct cli *c, const Mu__Config *config, bool plan)
{
	MU_CLEANUP(mu_map_clear) struct mu_map kept = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct mu_err err = {0};
	size_t count = 0, removed = 0;
	void **rows;

	if (cli_query_rows(c, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count, &err))
		return;
	for (size_t i = 0; i < config->n_node; i++) {
		char **names;
		size_t n;
		if (mu_hostlist_expand(config->node[i]->name, 1 << 20, &c->arena, &names, &n, NULL))
			return;
		while (n--)
			mu_map_put_str(&kept, names[n], names);
	}
	const char **names = mu_arena_alloc(&c->arena, (count + 1) * sizeof *names);
	for (size_t i = 0; i < count; i++)
		if (!(((Mu__NodeRow *)rows[i])->flags & NODE_FLAG_DYNAMIC_NORM) &&
		    !mu_map_get_str(&kept, ((Mu__NodeRow *)rows[i])->name))
			names[removed++] = ((Mu__NodeRow *)rows[i])->name;
	if (!removed)
		return;
	mu_hostlist_fold_sorted(names, removed, &list);
	cli_warning(c, "this configuration %s nodes %s; if that is not intended, this host's slurm.conf is out of date",
		plan ? "would remove" : "removes", (char *)list.data);
}

/* Daemons read these keys from their local file, once. */
static void warn_restart(struct cli *c, const Mu__Config *config)
{
	const Mu__ConfigRow *active;

	if (muster_held_config(c, &active, &(struct mu_err){0}))
		return;
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if (mu_conf_keys[i].traits & CONF_RESTART && strcmp(mu_conf_text(active->config, i), mu_conf_text(config, i)) != 0)
			cli_warning(c, "the new %s takes effect when the daemons are restarted with this file", mu_conf_keys[i].name);
	for (size_t i = 0; i < config->n_controller; i++) {
		const Mu__ControllerConf *new = config->controller[i], *old = mu_conf_controller(active->config, new->name);
		if (!old || old->port != new->port || strcmp(old->addr ? old->addr : "", new->addr ? new->addr : "") != 0)
			cli_warning(c, "the new SlurmctldHost=%s takes effect when the daemons are restarted with this file", new->name);
	}
}

/* The controllers load job_submit.lua only for the next job. A host without muster-filter is no controller. */
static void warn_unusable_filter(struct cli *c, const Mu__Config *config)
{
	struct mu_err err = {0};
	const char *path;

	if (!c->host || c->conf.home || cli_conf_find(&c->arena, &path, &err) || conf_files_is_cached(path))
		return;
	const struct passwd *user = nss_user(mu_conf_SlurmUser(config), &c->arena);
	if (user && (geteuid() == 0 || geteuid() == user->pw_uid) &&
	    c->host->filter_script_check(config, path, user->pw_uid, &err) == MU_EFILTER)
		cli_warning(c, "job_submit.lua cannot be loaded on this host: %s; a controller keeps the version "
			   "that it has loaded, and refuses all jobs if it has none that loads under MusterLuaVersion", err.text);
}

/* The leader checks this too, but a plan does not ask it, and one of the previous release does not. */
static int check_new_settings(struct cli *c, const Mu__ReconfigureAsk *ask, struct mu_err *err)
{
	const Mu__ConfigRow *active;

	if (!ask->n_unsupported)
		return 0;
	if (muster_held_config(c, &active, err))
		return err->code;
	Mu__KeyList found = mu_conf_new_settings(ask, active->config, &c->arena);

	for (size_t i = 0; i < found.n_key; i++)
		cli_error(c, "%s", found.key[i]->value);
	if (!found.n_key)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "The configuration is unchanged. Correct the settings above, and run this command again. They have no "
		       "effect now, also if an earlier release has accepted them, so removing them changes nothing for jobs");
}

int scontrol_reconfigure(struct scontrol *s)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ReconfigureAsk ask = MU__RECONFIGURE_ASK__INIT;
	struct mu_err err = {0};
	Mu__Reply *reply;

	if (scontrol_read_config(s->cli, &ask, &err))
		return cli_failed(s->cli, &err);
	if (check_new_settings(s->cli, &ask, &err))
		return cli_failed(s->cli, &err);
	warn_removed_nodes(s->cli, ask.config, cli_args_has(s->args, OPT_reconfigure_plan));
	warn_restart(s->cli, ask.config);
	if (cli_args_has(s->args, OPT_reconfigure_plan))
		return scontrol_plan(s->cli, ask.config, s->json);
	request.ask_case = MU__REQUEST__ASK_RECONFIGURE;
	request.reconfigure = &ask;
	if (cli_ask_done(s->cli, &request, &reply, &err)) {
		cli_message(s->cli, "slurm_reconfigure error: %s\n", err.text);
		return 1;
	}
	warn_unusable_filter(s->cli, ask.config);
	if (reply->text && *reply->text && !s->cli->quiet)
		fprintf(s->cli->out, "%s\n", reply->text);
	return 0;
}

static int control(struct scontrol *s, const char *verb, const char *arg)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	struct mu_err err = {0};
	Mu__Reply *reply;

	ask.verb = (char *)verb;
	ask.arg = (char *)arg;
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	if (cli_ask_done(s->cli, &request, &reply, &err)) {
		cli_message(s->cli, "slurm_%s error: %s\n", verb, err.text);
		return 1;
	}
	if (reply->text && *reply->text)
		fprintf(s->cli->out, "%s\n", reply->text);
	return 0;
}

/* Each controller has its own level and flags: all of them are told. */
static int control_all(struct scontrol *s, const char *verb, const char *arg)
{
	struct mu_err err = {0};
	int rc = 0;

	if (cli_open(s->cli, &err)) {
		cli_message(s->cli, "slurm_%s error: %s\n", verb, err.text);
		return 1;
	}
	for (unsigned i = 0; i < s->cli->conf.controllers; i++) {
		struct cli one;
		struct scontrol to = *s;

		to.cli = &one;
		if (cli_open_one(s->cli, i, &one, &err)) {
			cli_message(s->cli, "slurm_%s error: %s\n", verb, err.text);
			rc = 1;
			continue;
		}
		rc |= control(&to, verb, arg);
		cli_done(&one);
	}
	return rc;
}

/* Leadership goes to the controller that is named, by its name or its place in the file, or else to the other
 * one that is furthest. Nobody stops for it: the one that led follows. */
static int takeover(struct scontrol *s, char **words, size_t count)
{
	enum { TAKEOVER_TRIES = 4 };
	Mu__Request request = MU__REQUEST__INIT;
	Mu__MemberAsk ask = MU__MEMBER_ASK__INIT;
	struct mu_err err = {0};
	int64_t place;

	if (cli_open(s->cli, &err)) {
		cli_message(s->cli, "slurm_takeover error: %s\n", err.text);
		return 1;
	}
	ask.verb = (char *)"transfer";
	if (count &&
	    mu_number_parse("takeover", words[0], 0, s->cli->conf.controllers - 1, &place, NULL) == 0)
		ask.name = (char *)s->cli->conf.controller[place].name;
	else if (count)
		ask.name = words[0];
	request.ask_case = MU__REQUEST__ASK_MEMBER;
	request.member = &ask;
	/* The leader waits for one election's time only, and a single slow sync of the heir takes that. */
	int rc = MU_ETIMEOUT;
	for (int i = 0; i < TAKEOVER_TRIES && rc == MU_ETIMEOUT; i++) {
		Mu__Request fresh = request;

		rc = cli_ask_done(s->cli, &fresh, NULL, &err);
	}
	if (rc) {
		cli_message(s->cli, "slurm_takeover error: %s\n", err.text);
		return 1;
	}
	return 0;
}

/* Ends the controllers. A supervisor that is told to keep them up starts them again. What goes on without
 * them is said once they end. */
static int shutdown_all(struct scontrol *s, char **words, size_t count)
{
	bool alone =
	    count == 1 && (strcasecmp(words[0], "slurmctld") == 0 || strcasecmp(words[0], "controller") == 0);

	if (count && !alone) {
		cli_error(s->cli, "shutdown: invalid argument \"%s\"; expected slurmctld or controller",
			  words[0]);
		return 1;
	}
	if (control_all(s, "shutdown", ""))
		return 1;
	if (!alone)
		cli_say(s->cli, "the controllers are shutting down; nodes and jobs keep running (to stop an "
				"agent, run systemctl stop muster-agent on its node)");
	return 0;
}

/* ---- words ---- */

static int do_ping(struct scontrol *s, char **words, size_t count)
{
	return scontrol_ping(s, s->cli->out);
}

static int do_reconfigure(struct scontrol *s, char **words, size_t count)
{
	return scontrol_reconfigure(s);
}

static int do_setdebug(struct scontrol *s, char **words, size_t count)
{
	return control_all(s, s->verb, words[0]);
}

/* The scheduler log is always off, as in a Slurm without SlurmSchedLogFile. */
static int do_schedloglevel(struct scontrol *s, char **words, size_t count)
{
	if (cli_in_list("0,1,disable,enable", words[0]))
		cli_message(s->cli, "slurm_set_schedlog_level error: Requested operation is presently disabled\n");
	else
		cli_message(s->cli, "invalid schedlog level: %s\n", words[0]);
	return 1;
}

static int do_dampening(struct scontrol *s, char **words, size_t count)
{
	int64_t factor;

	if (mu_number_parse("factor", words[0], 1, UINT16_MAX, &factor, NULL)) {
		cli_message(s->cli, "invalid dampening factor: %s\n", words[0]);
		return 1;
	}
	if (factor != 1)
		cli_warning(s->cli, "fsdampeningfactor has no effect: fair share always uses the Fair Tree algorithm");
	return 0;
}

static int do_cluster(struct scontrol *s, char **words, size_t count)
{
	struct mu_err err = {0};

	s->cluster_unknown = cli_reach(s->cli, count ? words[0] : NULL, &err) != 0;
	if (s->cluster_unknown)
		cli_error(s->cli, "%s", err.text);
	return s->cluster_unknown;
}

static int do_completing(struct scontrol *s, char **words, size_t count)
{
	return scontrol_completing(s);
}

static int do_errnumstr(struct scontrol *s, char **words, size_t count)
{
	return scontrol_errnumstr(s, words[0]);
}

static int do_version(struct scontrol *s, char **words, size_t count)
{
	cli_version(s->cli->out);
	return 0;
}

static void print_commands(FILE *out);

static int do_help(struct scontrol *s, char **words, size_t count)
{
	cli_help(s->cli, s->cli->out);
	print_commands(s->cli->out);
	return 0;
}

/* Words of the prompt that hold for the lines behind them. */
static int do_mode(struct scontrol *s, char **words, size_t count)
{
	s->oneline = s->oneline || strcmp(s->verb, "oneliner") == 0;
	s->details = s->details || strcmp(s->verb, "details") == 0;
	s->all = strcmp(s->verb, "all") == 0 || (s->all && strcmp(s->verb, "hide") != 0);
	s->cli->quiet = s->cli->quiet || strcmp(s->verb, "quiet") == 0;
	return 0;
}

/* Ends the prompt, which looks for it itself; behind the command's name there is nothing to end. */
static int do_nothing(struct scontrol *s, char **words, size_t count)
{
	return 0;
}

/* "token revoke [username=USER]" */
static int revoke_tokens(struct scontrol *s, char **words, size_t count)
{
	Mu__TokensRevoked revoked = MU__TOKENS_REVOKED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};
	int rc = 0;

	revoked.has_uid = count > 0;
	if (count && strncasecmp(words[0], "username=", 9) != 0)
		rc = mu_fail(&err, MU_EINVAL, "token revoke takes username=USER, not \"%s\"", words[0]);
	else if (count)
		rc = cli_user_id(words[0] + 9, &revoked.uid, &err);
	event.kind_case = MU__EVENT__KIND_TOKENS_REVOKED;
	event.tokens_revoked = &revoked;
	if (rc || cli_ask_done(s->cli, cli_event_request(s->cli, &event), NULL, &err))
		return cli_failed(s->cli, &err);
	return 0;
}

/* "token [lifespan=SECONDS] [username=USER]": for SLURM_JWT of commands on hosts without MUNGE. */
static int do_token(struct scontrol *s, char **words, size_t count)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	struct mu_err err = {0};
	int64_t sec = 0;
	const char *user = NULL;
	uint32_t uid = 0;
	Mu__Reply *reply;
	int rc = 0;

	if (count && strcasecmp(words[0], "revoke") == 0)
		return revoke_tokens(s, words + 1, count - 1);
	for (size_t i = 0; i < count && !rc; i++) {
		const char *value = strchr(words[i], '=') ? strchr(words[i], '=') + 1 : "";

		if (strncasecmp(words[i], "lifespan=", 9) == 0)
			rc = mu_number_parse("lifespan", value, 1, 365 * 86400, &sec, &err);
		else if (strncasecmp(words[i], "username=", 9) == 0)
			rc = cli_user_id(user = value, &uid, &err);
		else
			rc = mu_fail(&err, MU_EINVAL,
				     "token takes lifespan=SECONDS and username=USER, not \"%s\"", words[i]);
	}
	ask.verb = (char *)"token";
	if (user && uid != getuid())
		ask.arg = mu_arena_printf(&s->cli->arena, "%lld %u", (long long)(sec ? sec : 1800), uid);
	else if (sec) /* the controller's default depends on max_token_lifespan */
		ask.arg = mu_arena_printf(&s->cli->arena, "%lld", (long long)sec);
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	if (rc || cli_ask_done(s->cli, &request, &reply, &err))
		return cli_failed(s->cli, &err);
	fprintf(s->cli->out, "SLURM_JWT=%s\n", reply->text);
	return 0;
}

enum { MANY = 65535 };
/* The first one that fits: a word with at least LEAST letters that begins NAME. */
static const struct verb {
	const char *name;
	unsigned least, from, to; /* how many words may stand behind it */
	int (*run)(struct scontrol *s, char **words, size_t count);
	const char *args, *help;
} verbs[] = {
    {"show", 3, 1, MANY, scontrol_show,
     "ENTITY [NAME]", "show job, step, node, partition, reservation, licenses, config, topology, "
     "assoc_mgr, daemons, slurmd, hostnames, hostlist or hostlistsorted"},
    {"ping", 3, 0, 0, do_ping, "", "show which controllers respond"},
    {"update", 1, 0, MANY, scontrol_update,
     "KEY=VALUE...", "modify a JobId=, StepId=, NodeName=, PartitionName= or ReservationName="},
    {"create", 2, 0, MANY, scontrol_create, "KEY=VALUE...", "create a PartitionName= or ReservationName="},
    {"delete", 1, 0, MANY, scontrol_delete, "KEY=VALUE", "remove a PartitionName= or ReservationName="},
    {"hold", 4, 1, MANY, scontrol_jobs, "JOBS", "keep pending jobs from starting"},
    {"uhold", 5, 1, MANY, scontrol_jobs, "JOBS", "place a hold that the owner can release"},
    {"release", 3, 1, MANY, scontrol_jobs, "JOBS|restored", "release held jobs, or those held by a restore"},
    {"requeue", 3, 1, MANY, scontrol_jobs, "JOBS", "return batch jobs to the queue"},
    {"requeuehold", 8, 1, MANY, scontrol_jobs, "JOBS", "requeue and hold batch jobs"},
    {"suspend", 2, 1, MANY, scontrol_jobs, "JOBS", "pause running jobs"},
    {"resume", 3, 1, MANY, scontrol_jobs, "JOBS", "continue suspended jobs"},
    {"top", 3, 1, MANY, scontrol_jobs, "JOBS", "move jobs ahead of their owner's other jobs"},
    {"reboot", 3, 0, MANY, scontrol_reboot,
     "[ASAP] [nextstate=RESUME|DOWN] [reason=TEXT] NODES", "reboot nodes once they are idle"},
    {"cancel_reboot", 3, 0, 1, scontrol_cancel_reboot, "NODES", "cancel reboots that are not issued yet"},
    {"power", 3, 1, MANY, scontrol_power, "up|down [asap|force] NODES", "power nodes up or down"},
    {"reconfigure", 3, 0, 0, do_reconfigure, "[--plan]", "apply this host's configuration file"},
    {"setdebug", 4, 1, 1, do_setdebug, "LEVEL", "set the controllers' log level"},
    {"setdebugflags", 9, 1, 1, do_setdebug, "FLAGS", "set the controllers' debug flags"},
    {"schedloglevel", 3, 1, 1, do_schedloglevel, "LEVEL", "fails: there is no scheduler log; see muster events"},
    {"fsdampeningfactor", 3, 1, 1, do_dampening, "FACTOR", "accepted; has no effect on Fair Tree"},
    {"cluster", 3, 0, 1, do_cluster, "[NAME]", "at the prompt: use another cluster, or this one again"},
    {"completing", 4, 0, 0, do_completing, "", "list jobs that are still being cleaned up"},
    {"errnumstr", 3, 1, 1, do_errnumstr, "NUMBER", "print the message for an error number"},
    {"takeover", 4, 0, 1, takeover, "[NAME|INDEX]", "transfer leadership to another controller"},
    {"shutdown", 2, 0, 1, shutdown_all, "", "stop all controllers; jobs keep running"},
    {"write", 2, 1, 3, scontrol_write,
     "batch_script JOB [FILE] | config [FILE]", "save a job's script or the active configuration"},
    {"token", 5, 0, 2, do_token,
     "[revoke | lifespan=SECONDS] [username=USER]", "create an authentication token, or revoke all of a user's"},
    {"wait_job", 4, 1, 1, scontrol_wait_job, "JOB", "wait until a job is running"},
    {"listpids", 5, 0, 2, scontrol_listpids, "[JOB[.STEP] [NODE]]", "list the processes of jobs"},
    {"listjobs", 5, 0, 1, scontrol_listjobs, "[NODE]", "list the jobs that have steps on this host"},
    {"liststeps", 5, 0, 1, scontrol_liststeps, "[NODE]", "list the steps on this host"},
    {"getent", 6, 0, 1, scontrol_getent, "[NODE]", "show the user and groups that nss_slurm gives each step on this host"},
    {"pidinfo", 3, 1, 1, scontrol_pidinfo, "PID", "show the job of a process and when it ends"},
    {"notify", 1, 2, MANY, scontrol_notify, "JOB MESSAGE", "write a message to a job's error output"},
    {"version", 2, 0, MANY, do_version, "", "print the version"},
    {"help", 1, 0, MANY, do_help, "", "print this help"},
    {"oneliner", 1, 0, 0, do_mode, "", "at the prompt: turn on --oneliner"},
    {"details", 3, 0, 0, do_mode, "", "at the prompt: turn on --details"},
    {"all", 1, 0, 0, do_mode, "", "at the prompt: include hidden partitions"},
    {"quiet", 4, 0, 0, do_mode, "", "at the prompt: turn on --quiet"},
    {"verbose", 4, 0, 0, do_mode, "", "accepted and ignored"},
    {"hide", 2, 0, 0, do_mode, "", "at the prompt: omit hidden partitions"},
    {"exit", 3, 0, 0, do_nothing, "", "leave the prompt"},
    {"quit", 4, 0, 0, do_nothing, "", "same as exit"},
};

static const struct scontrol_absent absent[] = {
    {"abort", "stop the controller with its service manager"},
    {"getaddrs", "scontrol show node NAME shows a node's address"},
    {"gethost", "scontrol show node NAME shows a node's address"},
    {"checkpoint", "jobs are not checkpointed; requeue restarts a job from the beginning"},
};

void scontrol_syntax(struct mu_buf *out)
{
	for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
		mu_buf_printf(out, "%s %s\n", verbs[i].name, verbs[i].args);
	scontrol_show_syntax(out);
}

static void print_commands(FILE *out)
{
	fputs("\n    Valid <COMMAND> values are:\n", out);
	for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
		cli_help_entry(out, verbs[i].name, verbs[i].args, verbs[i].help);
}

static const struct verb *verb_of(const char *word)
{
	size_t len = strlen(word);

	for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
		const struct verb *v = &verbs[i];

		if (len >= v->least && strncasecmp(word, v->name, len) == 0)
			return v;
	}
	if (strcasecmp(word, "reboot_nodes") == 0)
		return verb_of("reboot");
	return strcasecmp(word, "holdu") == 0 ? verb_of("hold") : NULL;
}

static int run(struct scontrol *s, char **words, size_t count)
{
	const struct verb *v = verb_of(words[0]);

	if (!v) {
		if (!scontrol_is_absent(s, "", absent, sizeof absent / sizeof *absent, words[0]))
			cli_message(s->cli, "invalid keyword: %s\n", words[0]);
		return 1;
	}
	if (count - 1 < v->from || count - 1 > v->to) {
		if (count - 1 < v->from)
			scontrol_complain(s, "too few arguments for keyword:%s\n", v->name);
		else
			cli_message(s->cli, "too many arguments for keyword:%s\n", v->name);
		return 1;
	}
	/* Commands that were meant for another cluster must not reach this one. */
	bool elsewhere = s->cluster_unknown || (s->cli->followed && v->run != scontrol_show);

	if (elsewhere && v->run != do_cluster && v->run != do_mode && v->run != do_help) {
		cli_error(s->cli, "%s does not reach the chosen cluster, which must be up and listed in MusterClusters%s", v->name,
			  s->args->word_count ? "" : "; enter \"cluster\" to return to this one");
		return 1;
	}
	s->verb = v->name;
	return v->run(s, words + 1, count - 1);
}

static int prompt_line(void *arg, char **words, size_t count)
{
	const struct verb *v = verb_of(words[0]);

	return v && v->run == do_nothing ? CLI_PROMPT_END : run(arg, words, count);
}

int cli_scontrol(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct scontrol s = {.cli = c, .args = &args};
	struct mu_err err = {0};
	int rc;

	/* Behind this command, "-Backfill" is a flag to remove and not an option. */
	bool flags = argc && strcasecmp(argv[0], "setdebugflags") == 0;
	if (cli_begin(c, argc, argv, flags, &args, &rc)) {
		if (!rc && cli_args_has(&args, OPT_help_h))
			print_commands(c->out);
		return rc;
	}
	s.oneline = cli_args_has(&args, OPT_oneliner);
	s.details = cli_args_has(&args, OPT_details);
	s.json = cli_model_wanted(&args);
	s.history = cli_args_has(&args, OPT_history);
	s.trail = cli_args_has(&args, OPT_trail);
	s.all = cli_args_has(&args, OPT_all) && !cli_args_has(&args, OPT_hide);
	if ((cli_args_has(&args, OPT_at) && cli_set_at(c, cli_args_value(&args, OPT_at), &err)) ||
	    cli_one_cluster(c, &args, &err))
		return cli_failed(c, &err);
	if (args.word_count)
		return run(&s, args.words, args.word_count);
	return c->host ? c->host->prompt(c, prompt_line, &s) : 1;
}
