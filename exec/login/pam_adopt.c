/* exec/login/pam_adopt.c: pam_slurm_adopt.so, which admits only users with a job on this node and moves their
 * login into that job. It runs inside sshd, reads the agent's spool, and needs no running daemon. */
#include <pwd.h>
#include <security/pam_ext.h>
#include <security/pam_modules.h>
#include <security/pam_modutil.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <syslog.h>

#include "exec/cgroup/cgroup_join.h"
#include "exec/common/extern_step.h"
#include "exec/common/private_mounts.h"
#include "exec/login/caller.h"
#include "exec/login/node_jobs.h"
#include "proto/base/buf.h"
#include "proto/config/adopt_options.h"

/* The name under which the account line leaves the job's spool directory for the session line. */
#define ADOPTED_DATA "muster_adopted_job"

struct login {
	pam_handle_t *pam;
	int flags;
	struct mu_adopt_options options;
	struct mu_arena arena;
	struct exe_cgroup_host host;
	const char *user;
	uid_t uid;
};

__attribute__((format(printf, 3, 4))) static void log_message(const struct login *l, int priority,
							      const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (priority <= l->options.log_level)
		pam_vsyslog(l->pam, priority, format, args);
	va_end(args);
}

/* The result for a login that joins no job. The user is told REASON if it is denied. */
static int apply_action(const struct login *l, enum mu_adopt_action action, const char *reason)
{
	if (action != MU_ADOPT_DENY) {
		log_message(l, LOG_INFO, "%s is not denied, and joins no job: %s", l->user, reason);
		return action == MU_ADOPT_ALLOW ? PAM_SUCCESS : PAM_IGNORE;
	}
	log_message(l, LOG_INFO, "access denied for %s: %s", l->user, reason);
	if (!(l->flags & PAM_SILENT))
		(void)pam_error(l->pam, "Access denied by pam_slurm_adopt: %s", reason);
	return PAM_PERM_DENIED;
}

static int without_job(const struct login *l)
{
	return apply_action(l, l->options.no_jobs, "you have no active jobs on this node");
}

static int set_environment(struct login *l, const struct node_job *job, struct mu_err *err)
{
	const Mu__X11Tunnel *x11 = l->options.disable_x11 ? NULL : exe_x11_find(job->dir, &l->arena);

	if (pam_putenv(l->pam, mu_arena_printf(&l->arena, "SLURM_JOB_ID=%u", job->step->job)) ||
	    (x11 && (pam_putenv(l->pam, mu_arena_printf(&l->arena, "DISPLAY=%s", x11->display)) ||
		     pam_putenv(l->pam, mu_arena_printf(&l->arena, "XAUTHORITY=%s", x11->authority)))))
		return mu_fail(err, MU_EIO, "cannot set the environment");
	return 0;
}

static void free_data(pam_handle_t *pam, void *data, int status)
{
	free(data);
}

static int adopt(struct login *l, const struct node_job *job, bool again, struct mu_err *err)
{
	const Mu__StepOrder *step = job->step;
	struct rlimit rss = {step->mem_mib << 20, step->mem_mib << 20};

	if (exe_cgroup_join(&l->host, step->cgroup, err))
		return err->code;
	if (step->mem_mib)
		(void)setrlimit(RLIMIT_RSS, &rss);
	if (again)
		return 0;
	if ((l->options.join_container && exe_private_mounts_enter(step, err)) ||
	    set_environment(l, job, err))
		return err->code;
	char *dir = strdup(job->dir);

	if (pam_set_data(l->pam, ADOPTED_DATA, dir, free_data))
		free(dir);
	log_message(l, LOG_INFO, "%s joins job %u", l->user, step->job);
	return 0;
}

static const struct node_job *find_by_dir(const struct node_job *jobs, const char *dir)
{
	while (jobs && strcmp(jobs->dir, dir) != 0)
		jobs = jobs->next;
	return jobs;
}

static int choose_and_adopt(struct login *l, const struct node_job *jobs)
{
	const struct node_job *job = jobs;
	const void *adopted = NULL;
	struct mu_err err = {0};

	if (pam_get_data(l->pam, ADOPTED_DATA, &adopted) == PAM_SUCCESS && adopted) {
		job = find_by_dir(jobs, adopted);
	} else if (jobs && jobs->next) {
		job = caller_find(jobs, pam_getenv(l->pam, "SSH_CONNECTION"));
		log_message(l, LOG_DEBUG, "%s has several jobs; the connection comes from %s of them",
			    l->user, job ? "one" : "none");
		if (!job && l->options.unknown != MU_ADOPT_NEWEST)
			return apply_action(
			    l, l->options.unknown,
			    "you have several jobs on this node; connect from within one of them");
		job = job ? job : jobs;
	}
	if (!job)
		return without_job(l);
	if (adopt(l, job, adopted != NULL, &err) == 0)
		return PAM_SUCCESS;
	/* A login must not get in without limits because its job ended at that moment. */
	if (!node_job_is_running(job->dir, &l->host, l->uid))
		return without_job(l);
	log_message(l, LOG_ERR, "%s cannot join job %u: %s", l->user, job->step->job, err.text);
	return apply_action(l, l->options.adopt_failure, "your login could not be added to your job");
}

static int decide(struct login *l)
{
	const struct passwd *entry = pam_modutil_getpwnam(l->pam, l->user);
	struct node_job *jobs = NULL;
	struct mu_err err = {0};
	const char *spool = NULL;

	if (!entry)
		return PAM_USER_UNKNOWN;
	if (entry->pw_uid == 0)
		return PAM_SUCCESS;
	l->uid = entry->pw_uid;
	(void)exe_cgroup_probe(&l->host, NULL); /* Without a hierarchy, only jobs that need none are found. */
	if (node_spool_find(l->options.run_dir, l->options.node, &l->arena, &spool, &err) ||
	    node_jobs_list(spool, &l->host, l->uid, &l->arena, &jobs, &err)) {
		log_message(l, LOG_ERR, "cannot list this node's jobs: %s", err.text);
		return apply_action(l, l->options.generic_failure, "this node's jobs cannot be listed");
	}
	return choose_and_adopt(l, jobs);
}

static int check_login(pam_handle_t *pam, int flags, int argc, const char **argv)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena words = {0};
	struct login l = {.pam = pam, .flags = flags, .options = mu_adopt_options_default()};
	const void *service = NULL;

	for (int i = 0; i < argc; i++) {
		struct mu_err err = {0};
		/* PAM leaves the CR of a CRLF line in the last word. */
		const char *word = mu_arena_printf(&words, "%.*s", (int)strcspn(argv[i], "\r"), argv[i]);

		if (*word && mu_adopt_options_set(&l.options, word, &err))
			pam_syslog(pam, LOG_ERR, "%s", err.text);
	}
	if (pam_get_item(pam, PAM_SERVICE, &service) || !service || pam_get_user(pam, &l.user, NULL) ||
	    !l.user)
		return PAM_SERVICE_ERR;
	if (strcmp(l.options.service, "*") != 0 && strcmp(l.options.service, service) != 0)
		return PAM_IGNORE;
	/* By name, so that root gets in while the user directory hangs. */
	if (strcmp(l.user, "root") == 0)
		return PAM_SUCCESS;
	int result = decide(&l);

	mu_arena_free(&l.arena);
	return result;
}

__attribute__((visibility("default"))) int pam_sm_acct_mgmt(pam_handle_t *pamh, int flags, int argc,
							    const char **argv)
{
	return check_login(pamh, flags, argc, argv);
}

/* Joins the job again after pam_systemd has moved the login, or for the first time if sshd ran the account line
 * in another process, as it does for keyboard-interactive authentication. */
__attribute__((visibility("default"))) int pam_sm_open_session(pam_handle_t *pamh, int flags, int argc,
							       const char **argv)
{
	int result = check_login(pamh, flags | PAM_SILENT, argc, argv);

	return result == PAM_PERM_DENIED ? PAM_SESSION_ERR : result;
}

__attribute__((visibility("default"))) int pam_sm_close_session(pam_handle_t *pamh, int flags, int argc,
								const char **argv)
{
	return PAM_SUCCESS;
}
