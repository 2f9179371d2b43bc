/* cli/doctor/logins.c: see logins.h. */
#include "cli/doctor/logins.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/doctor/child.h"
#include "cli/doctor/slurm_remains.h"
#include "proto/config/adopt_options.h"
#include "proto/config/conf.h"
#include "proto/config/prolog_flags.h"

#define PAM_DIR "/etc/pam.d/"
#define SESSION_LINE "session required pam_slurm_adopt.so"
#define BLANKS " \t\r"

enum { FILE_BYTES_MAX = 1 << 20, INCLUDES_MAX = 64, SYSTEMD_LIMIT_MSEC = 5000 };

/* What the stack of sshd holds. The pointers are names of files. */
struct stack {
	struct doctor *d;
	unsigned includes;
	const char *adopt;
	const char *systemd; /* a pam_systemd line that no later session line of the module undoes */
	const char *any_systemd;
	bool session_may_fail; /* the module's last session line admits a login that could not join its job */
	bool skips_next;       /* the last session line may jump over the following one */
};

static char *next_word(char **rest)
{
	char *word = *rest + strspn(*rest, BLANKS);
	char *end = word + strcspn(word, *word == '[' ? "]" : BLANKS);

	*rest = end + (*end != 0);
	*end = 0;
	return word;
}

static struct mu_adopt_options check_options(struct doctor *d, const char *file, char *rest)
{
	struct mu_adopt_options options = mu_adopt_options_default();
	const char *run_dir = mu_conf_MusterRunDir(d->config);

	for (const char *word; *(word = next_word(&rest));) {
		struct mu_err err = {0};

		if (mu_adopt_options_set(&options, word, &err) == 0)
			continue;
		report_fault(&d->report, CHECK_LOGINS, "%s: pam_slurm_adopt.so: %s", file, err.text);
		report_fix(&d->report, "correct or remove the option");
	}
	const char *spool =
	    mu_arena_printf(d->arena, "%s/spool.%s", options.run_dir, options.node ? options.node : "");

	if (strcmp(options.run_dir, run_dir) != 0) {
		report_fault(&d->report, CHECK_LOGINS,
			     "%s: pam_slurm_adopt.so looks for jobs in %s, but MusterRunDir is %s", file,
			     options.run_dir, run_dir);
		report_fix(&d->report, "add run_dir=%s to its line", run_dir);
	} else if (options.node && access(spool, F_OK)) {
		report_fault(&d->report, CHECK_LOGINS,
			     "%s: pam_slurm_adopt.so has nodename=%s, but no such agent has run here", file,
			     options.node);
		report_fix(&d->report, "start muster-agent, or remove the option");
	}
	return options;
}

static void take_module(struct stack *s, const char *file, bool is_session, const char *control, char *rest)
{
	const char *path = next_word(&rest), *slash = strrchr(path, '/'), *module = slash ? slash + 1 : path;

	doctor_check_slurm_module(s->d, file, path, rest);
	if (strcmp(module, "pam_slurm_adopt.so") == 0) {
		s->adopt = file;
		s->systemd = is_session ? NULL : s->systemd;
		struct mu_adopt_options options = check_options(s->d, file, rest);

		if (is_session)
			s->session_may_fail =
			    strcasecmp(control, "optional") == 0 || options.adopt_failure != MU_ADOPT_DENY;
	} else if (is_session && strcmp(module, "pam_systemd.so") == 0 && !s->skips_next) {
		s->systemd = s->any_systemd = file;
	}
	if (is_session)
		s->skips_next = strstr(control, "=1") != NULL;
}

/* pam.conf(5): lines of type, control, module and options. Only lines of ONLY_TYPE count, unless it is NULL. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by INCLUDES_MAX
static void read_stack(struct stack *s, const char *name, const char *only_type)
{
	const char *file = mu_arena_printf(s->d->arena, "%s%s", *name == '/' ? "" : PAM_DIR, name);
	char *text = NULL;
	size_t len = 0;

	if (s->includes++ > INCLUDES_MAX ||
	    cli_read_file(file, FILE_BYTES_MAX, s->d->arena, &text, &len, NULL))
		return;
	for (char *p = text; (p = strstr(p, "\\\n"));)
		p[0] = p[1] = ' ';
	for (char *rest; (rest = strsep(&text, "\n"));) {
		rest[strcspn(rest, "#")] = 0;
		const char *type = next_word(&rest), *control = next_word(&rest);

		type += *type == '-';
		if (strcmp(type, "@include") == 0)
			read_stack(s, control, only_type);
		else if (only_type && strcasecmp(type, only_type) != 0)
			continue;
		else if (strcasecmp(control, "include") == 0 || strcasecmp(control, "substack") == 0)
			read_stack(s, next_word(&rest), type);
		else
			take_module(s, file, strcasecmp(type, "session") == 0, control, rest);
	}
}

/* Whether logind is in use, and a command of systemd prints EXPECTED. */
static bool systemd_says(struct doctor *d, char *const *argv, const char *expected)
{
	char *output = NULL;

	return access("/run/systemd/seats", F_OK) == 0 &&
	       child_run_program(argv, SYSTEMD_LIMIT_MSEC, d->arena, &output) == 0 &&
	       strcmp(output, expected) == 0;
}

static void check_remove_ipc(struct doctor *d)
{
	char *argv[] = {"busctl",
			"get-property",
			"org.freedesktop.login1",
			"/org/freedesktop/login1",
			"org.freedesktop.login1.Manager",
			"RemoveIPC",
			NULL};

	if (!systemd_says(d, argv, "b true\n"))
		return;
	report_warning(&d->report, CHECK_LOGINS,
		       "systemd-logind runs with RemoveIPC=yes, so logging out removes the shared memory of "
		       "the user's jobs");
	report_fix(&d->report,
		   "set RemoveIPC=no in the last file that systemd-analyze cat-config systemd/logind.conf "
		   "lists, and run systemctl restart systemd-logind");
}

/* Users can start their service manager without pam_systemd too, with loginctl enable-linger. */
static void check_user_manager(struct doctor *d, const struct stack *s)
{
	char *argv[] = {"systemctl", "show", "--value", "--property=LoadState", "user@65534.service", NULL};
	char target[sizeof "/dev/null"] = "";
	bool is_masked = readlink("/etc/systemd/system/user@.service", target, sizeof target - 1) > 0 &&
			 strcmp(target, "/dev/null") == 0;

	if (!(s->any_systemd && !is_masked) && !systemd_says(d, argv, "loaded\n"))
		return;
	report_warning(&d->report, CHECK_LOGINS,
		       "user@.service is not masked, so a login can leave its job and use every GPU with "
		       "systemd-run --user");
	report_fix(&d->report, "run systemctl mask user@.service, then systemctl stop 'user@*.service'");
}

static void check_adoption(struct doctor *d)
{
	const Mu__Config *config = d->active ? d->active : d->config;
	struct stack s = {.d = d};

	read_stack(&s, "sshd", NULL);
	if (!s.adopt)
		return;
	if (!mu_conf_has_extern_step(config)) {
		report_fault(
		    &d->report, CHECK_LOGINS,
		    "%s uses pam_slurm_adopt.so, but jobs have no extern step, so no login can join one",
		    s.adopt);
		report_fix(&d->report, "add Contain to PrologFlags and run scontrol reconfigure");
	}
	if (s.systemd) {
		report_fault(
		    &d->report, CHECK_LOGINS,
		    "pam_systemd.so in %s moves SSH logins out of the job that pam_slurm_adopt.so chose",
		    s.systemd);
		report_fix(&d->report, "remove that line, or end " PAM_DIR "sshd with: " SESSION_LINE);
	} else {
		check_user_manager(d, &s);
	}
	if (s.session_may_fail) {
		report_warning(
		    &d->report, CHECK_LOGINS,
		    "%s: the session line of pam_slurm_adopt.so admits a login that cannot join its job",
		    s.adopt);
		report_fix(&d->report, "write: " SESSION_LINE);
	}
	report_ok(&d->report, CHECK_LOGINS, "SSH logins join the user's job");
}

void doctor_check_logins(struct doctor *d)
{
	bool is_node = false;

	for (size_t i = 0; i < d->roles; i++)
		is_node = is_node || d->role[i].node;
	if (!is_node)
		return;
	doctor_check_slurm_commands(d);
	check_remove_ipc(d);
	check_adoption(d);
	if (mu_conf_UsePAM(d->config) && access(PAM_DIR "slurm", F_OK)) {
		report_warning(&d->report, CHECK_LOGINS,
			       "UsePAM is set, but " PAM_DIR
			       "slurm does not exist, so steps use the rules in " PAM_DIR "other");
		report_fix(&d->report, "create it with the line: session required pam_limits.so");
	}
}
