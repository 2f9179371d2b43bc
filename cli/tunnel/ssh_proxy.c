/* cli/tunnel/ssh_proxy.c: muster ssh-proxy, a ProxyCommand that connects ssh to an sshd in the user's job. */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/tunnel/commands.h"
#include "cli/tunnel/job.h"
#include "cli/tunnel/session.h"
#include "cli/tunnel/ssh_keys.h"
#include "cli/tunnel/step.h"
#include "proto/config/conf.h"

#define HOST_SUFFIX ".job"

struct request {
	char *job;
	const char *node, *idle, *key_file;
	int64_t idle_sec;
	char **job_options;
	size_t job_option_count;
};

/* Takes "--NAME=VALUE" or "--NAME VALUE" at WORDS[*AT]. A missing value is empty. */
static bool take_option(const char *name, char **words, size_t count, size_t *at, const char **ret_value)
{
	const char *word = words[*at];
	size_t len = strlen(name);

	if (strncmp(word, name, len) != 0 || (word[len] && word[len] != '='))
		return false;
	if (word[len])
		*ret_value = word + len + 1;
	else
		*ret_value = *at + 1 < count ? words[++*at] : "";
	return true;
}

static int parse_request(struct cli *c, size_t count, char **words, struct request *r, struct mu_err *err)
{
	r->job_options = mu_arena_alloc(&c->arena, (count + 1) * sizeof *r->job_options);
	for (size_t i = 0; i < count; i++) {
		if (take_option("--node", words, count, &i, &r->node) ||
		    take_option("--idle", words, count, &i, &r->idle) ||
		    take_option("--authorized-keys", words, count, &i, &r->key_file))
			continue;
		if (r->job)
			r->job_options[r->job_option_count++] = words[i];
		else if (words[i][0] != '-')
			r->job = words[i];
		else
			return mu_fail(err, MU_ESYNTAX, "give the job's name or ID before %s", words[i]);
	}
	if (!r->job || !*r->job)
		return mu_fail(err, MU_ESYNTAX,
			       "usage: muster ssh-proxy JOB [SRUN_OPTION...]; see its --help");
	char *suffix = strrchr(r->job, '.');

	if (suffix && suffix != r->job && strcmp(suffix, HOST_SUFFIX) == 0)
		r->job = mu_arena_printf(&c->arena, "%.*s", (int)(suffix - r->job), r->job);
	if (mu_pause_parse(r->idle ? r->idle : "10", &r->idle_sec, NULL) || !r->idle_sec)
		return mu_fail(err, MU_EINVAL,
			       "--idle: \"%s\" is no time span; give minutes, M:S, H:M:S or UNLIMITED",
			       r->idle);
	if (r->idle && !r->job_option_count)
		return mu_fail(err, MU_EINVAL,
			       "--idle applies only to a new job; add its options, such as --gpus=1");
	return tunnel_job_check_options(c, r->job_options, r->job_option_count, err);
}

static int check_usable(struct cli *c, struct mu_err *err)
{
	const Mu__ConfigRow *active = NULL;
	int code = muster_held_config(c, &active, err);

	if (code)
		return code;
	if (mu_conf_LaunchParameters_disable_ssh_proxy(active->config))
		return mu_fail(
		    err, MU_EDISABLED,
		    "ssh-proxy is turned off on this cluster by LaunchParameters=disable_ssh_proxy");
	if (isatty(STDIN_FILENO) || isatty(STDOUT_FILENO))
		return mu_fail(
		    err, MU_EINVAL,
		    "ssh-proxy does not work on a terminal; run it as: ssh -o ProxyCommand='muster "
		    "ssh-proxy JOB' JOB.job");
	return 0;
}

/* No job is submitted or waited for unless there are keys to log in with. */
static int get_job_and_keys(struct cli *c, const struct request *r, struct cli_job *job, struct mu_buf *keys,
			    struct mu_err *err)
{
	int code = cli_job_lookup_active(c, r->job, &job->job, err);
	bool allocates = code == MU_EJOBID && r->job_option_count;

	if (!code || allocates)
		code = ssh_keys_collect(c, r->key_file, keys, err);
	if (!code && allocates)
		code = tunnel_job_allocate(c, r->job, r->job_options, r->job_option_count, r->idle_sec,
					   &job->job, err);
	return code ? code : tunnel_job_await(c, job, STDIN_FILENO, err);
}

static int relay(struct tunnel_step *step, const struct cli_job *job, struct mu_buf *setup,
		 struct mu_err *err)
{
	bool is_open = true;

	session_add_job_variables(setup);
	/* ssh sends this when it exits, perhaps before its last bytes have been passed on. */
	sigaction(SIGHUP, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	tunnel_link_open(step->link, STDIN_FILENO, STDOUT_FILENO, (struct mu_view){setup->data, setup->len});
	while (is_open && tunnel_link_count(step->link))
		is_open = tunnel_step_run_once(step, NULL, 0);
	tunnel_step_done(step);
	return is_open ? 0 : mu_fail(err, MU_ECONNECT, "the connection to job %u has ended", job->job);
}

int muster_ssh_proxy(struct cli *c, size_t count, char **words)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf keys = {0};
	struct request request = {0};
	struct cli_job job = {0};
	struct tunnel_step step;
	struct mu_err err = {0};

	if (parse_request(c, count, words, &request, &err) || check_usable(c, &err) ||
	    get_job_and_keys(c, &request, &job, &keys, &err) ||
	    tunnel_step_start(c, &job, request.node, "ssh", 0, &step, &err) ||
	    relay(&step, &job, &keys, &err)) {
		cli_error(c, "%s", err.text);
		return 1;
	}
	return 0;
}
