/* cli/submit/salloc.c: an allocation, and a command or shell on the submitting side while it lasts. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/submit/allocate.h"
#include "cli/submit/cluster_choice.h"
#include "cli/submit/environment.h"
#include "cli/submit/filter.h"
#include "cli/submit/het.h"
#include "cli/submit/nearest_request.h"
#include "cli/submit/option_check.h"
#include "cli/submit/refusal.h"
#include "cli/submit/salloc.h"
#include "cli/submit/spank.h"
#include "cli/submit/spec.h"
#include "cli/submit/step_request.h"
#include "cli/submit/submitter.h"
#include "cli/submit/srun_image.h"
#include "cli/submit/x11.h"
#include "log/os/nss.h"
#include "proto/value/mpi_launchers.h"
#include "proto/value/states.h"

struct salloc {
	struct cli *cli;
	const struct cli_args *args;
	const Mu__JobSpec *spec;
	size_t components;	   /* of a heterogeneous job; else 1 */
	struct cli_job *component; /* those behind the first, once they run */
	struct cli_allocation a;
	char **command;
	const char *program; /* the file that COMMAND names */
	bool terminal; /* the command gets it */
	pid_t pid;
	int signals;
	int aborted; /* by this signal */
	bool has_released;
};

/* ---- the command's variables ---- */

static const char *get_variable(void *arg, const char *name)
{
	return getenv(name);
}

static void put_components(struct salloc *s)
{
	struct mu_arena *arena = &s->cli->arena;

	if (s->components < 2)
		return;
	cli_export_variable(s, "SLURM_HET_SIZE", mu_arena_printf(arena, "%zu", s->components));
	cli_export_variable(s, "SLURM_PACK_SIZE", mu_arena_printf(arena, "%zu", s->components));
	for (uint32_t k = 0; k < s->components; k++) {
		const Mu__JobRow *row = k ? s->component[k - 1].row : s->a.job.row;

		if (row)
			mu_het_variables(cli_het_component(row, arena), k, arena, cli_export_variable, s);
	}
}

/* They run, as the first does: where. */
static void ask_components(struct salloc *s)
{
	s->component = mu_arena_alloc(&s->cli->arena, s->components * sizeof *s->component);
	for (size_t k = 1; k < s->components; k++) {
		struct cli_job *j = &s->component[k - 1];
		struct mu_err err = {0};

		*j = (struct cli_job){.job = s->a.job.job + (uint32_t)k};
		if (cli_job_fetch(s->cli, j, &err))
			cli_error(s->cli, "job %u+%zu: %s", s->a.job.job, k, err.text);
	}
}

/* ---- the command ---- */

static const char *user_shell(void)
{
	const char *shell = getenv("SHELL");
	static struct mu_arena arena;

	if (shell && *shell)
		return shell;
	const struct passwd *found = nss_user_by_id(getuid(), &arena);
	return found && *found->pw_shell ? found->pw_shell : "/bin/sh";
}

/* The words of a comma list, as mu_conf has them, are few: one is looked for without taking the list apart.
 */
static bool has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (const char *p = list; (p = strcasestr(p, word)); p += len) {
		if ((p == list || p[-1] == ',') && (!p[len] || p[len] == ','))
			return true;
	}
	return false;
}

/* What runs where the user named nothing: a shell here or, at sites that want it so, in a step on the first
 * node. There it is the shell that reads InteractiveStepOptions, because of the variables in them. */
static void set_shell(struct salloc *s)
{
	static char *here[3], *there[4] = {(char *)"/bin/sh", (char *)"-c"};

	if (has_word(s->cli->conf.launch, "use_interactive_step")) {
		setenv("SHELL", user_shell(), 1);
		there[2] = mu_arena_printf(&s->cli->arena, "exec srun %s", s->cli->conf.interactive_step);
		s->command = there;
		return;
	}
	here[0] = (char *)user_shell();
	here[1] = isatty(STDIN_FILENO) ? (char *)"-i" : NULL;
	s->command = here;
}

static void run_child(struct salloc *s)
{
	sigset_t none;

	setpgid(0, 0);
	if (s->terminal)
		tcsetpgrp(STDIN_FILENO, getpid());
	sigaction(SIGTTOU, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	cli_allocation_export(s->cli, s->spec, s->a.job.row);
	put_components(s);
	mu_mpi_launcher_variables(s->cli->conf.mpi_params, get_variable, cli_export_variable, s);
	cli_image_export(s->cli, s->args, cli_setenv, NULL);
	cli_spank_export(s->args);
	if (cli_args_has(s->args, OPT_chdir) && chdir((char *)s->spec->work_dir.data)) {
		cli_error(s->cli, "%s: %s", (char *)s->spec->work_dir.data, strerror(errno));
		_exit(1);
	}
	execvp(s->program, s->command);
	cli_error(s->cli, "%s: %s", s->command[0], strerror(errno));
	_exit(1);
}

/* Looks along PATH and then in salloc's own directory, whatever --chdir says. NULL if NAME is in neither. */
static const char *find_command(struct mu_arena *arena, const char *name)
{
	const char *found = cli_find_program(arena, name);

	if (!found && access(name, X_OK) == 0)
		found = name;
	return found ? cli_absolute_path(arena, found) : NULL;
}

static void end_command(struct salloc *s)
{
	const struct cli_given *g = cli_args_last(s->args, OPT_kill_command);
	uint32_t number = SIGTERM;

	if (g && g->value)
		cli_signal_parse(g->value, &number, NULL);
	if (!g && !s->terminal && !s->aborted)
		return; /* it goes on: nobody asked for its end */
	pid_t group = s->pid;

	if (!g && !s->aborted) {
		/* The user keeps the shell, and loses only the program in its foreground. */
		group = tcgetpgrp(STDIN_FILENO);
		if (group <= 1 || group == s->pid || group == getpgrp())
			return;
	}
	kill(-group, g ? (int)number : SIGHUP);
	kill(-group, SIGCONT);
}

static void say_over(struct salloc *s, uint32_t cause)
{
	if (cause == END_TIME_LIMIT)
		cli_say(s->cli, "Job %u has exceeded its time limit and its allocation has been revoked.",
			s->a.job.job);
	else
		cli_say(s->cli, "Job allocation %u has been revoked.", s->a.job.job);
}

static void release(struct salloc *s, int status)
{
	if (s->has_released)
		return;
	s->has_released = true;
	if (!cli_session_is_over(s->a.session, NULL) && !s->cli->quiet)
		cli_say(s->cli, "Relinquishing job allocation %u", s->a.job.job);
	cli_allocation_release(s->cli, &s->a, status);
}

static void take_signals(struct salloc *s)
{
	struct signalfd_siginfo info;

	while (read(s->signals, &info, sizeof info) == (ssize_t)sizeof info) {
		int number = (int)info.ssi_signo;

		if (number == SIGHUP || number == SIGTERM) {
			if (!s->aborted)
				cli_say(s->cli, "Job aborted due to signal");
			s->aborted = number;
			kill(-s->pid, number);
			kill(-s->pid, SIGCONT);
		}
		/* As in Slurm, the nodes are given back at once, whatever the command does. */
		if (number != SIGCHLD)
			release(s, number == SIGHUP ? 0 : number << 8);
	}
}

/* True when it has ended. A command that stops stops salloc as well, and both go on together. */
static bool reap(struct salloc *s, int *ret_status)
{
	while (waitpid(s->pid, ret_status, WNOHANG | WUNTRACED) == s->pid) {
		if (!WIFSTOPPED(*ret_status))
			return true;
		if (!s->terminal)
			continue;
		tcsetpgrp(STDIN_FILENO, getpgrp());
		raise(SIGTSTP); /* It has no effect if no shell could continue salloc. */
		tcsetpgrp(STDIN_FILENO, s->pid);
		kill(-s->pid, SIGCONT);
	}
	return false;
}

static int open_signals(const struct salloc *s)
{
	static const int numbers[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGPIPE, SIGUSR1, SIGUSR2};
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		sigaddset(&set, numbers[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Runs the command to its end; 256 times a signal, or its exit code. */
static int run_command(struct salloc *s)
{
	int status = 0;

	s->terminal = isatty(STDIN_FILENO) && tcgetpgrp(STDIN_FILENO) == getpgrp();
	s->signals = open_signals(s);
	sigaction(SIGTTOU, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	fflush(NULL);
	s->pid = fork();
	if (s->pid == 0)
		run_child(s);
	if (s->pid < 0) {
		cli_error(s->cli, "fork: %s", strerror(errno));
		return 1;
	}
	setpgid(s->pid, s->pid);
	for (bool revoked = false; !reap(s, &status);) {
		struct pollfd p[2] = {{s->signals, POLLIN, 0}, {revoked ? -1 : cli_session_fd(s->a.session), POLLIN, 0}};
		uint32_t cause;

		if (poll(p, 2, -1) < 0 && errno != EINTR)
			break;
		if (p[0].revents)
			take_signals(s);
		revoked = revoked || s->has_released;
		if (!revoked && cli_session_is_over(s->a.session, &cause)) {
			revoked = true;
			say_over(s, cause);
			end_command(s);
		}
	}
	if (s->terminal && tcsetpgrp(STDIN_FILENO, getpgrp()) && !s->aborted)
		s->aborted = SIGHUP; /* The terminal is gone, and the command noticed that first. */
	close(s->signals);
	return WIFSIGNALED(status) ? WTERMSIG(status) << 8 : WEXITSTATUS(status);
}

/* The job's result, in the form of run_command. Closing the window is an ordinary way to end a session. */
static int job_status(struct salloc *s, int command_status)
{
	if (s->aborted == SIGHUP)
		return 0;
	return s->aborted ? s->aborted << 8 : command_status;
}

static int work(struct salloc *s, bool shell)
{
	const Mu__JobRow *row = s->a.job.row;
	int code = 1;

	if (!s->cli->quiet && s->components == 1)
		cli_say(s->cli, "Nodes %s are ready for job", row->node_list ? row->node_list : "");
	cli_filter_submitted(s->cli, s->a.job.job, CLI_FILTER_NO_STEP);
	cli_allocation_threads(s->cli, s->spec, s->a.job.row);
	ask_components(s);
	if (cli_args_has(s->args, OPT_no_shell))
		return 0;
	if (cli_args_has(s->args, OPT_bell) && !cli_args_has(s->args, OPT_no_bell) && isatty(STDOUT_FILENO))
		fputc('\a', stdout);
	if (shell)
		set_shell(s);
	s->program = shell ? s->command[0] : find_command(&s->cli->arena, s->command[0]);
	if (!s->program)
		cli_error(s->cli, "_fork_command: Unable to find command \"%s\"", s->command[0]);
	else
		code = run_command(s);
	release(s, job_status(s, code));
	if (s->aborted)
		return 1;
	/* salloc(1), RETURN VALUE: these signals are ordinary ways to leave a shell. */
	if (code == SIGHUP << 8 || code == SIGINT << 8 || code == SIGKILL << 8 || code == SIGQUIT << 8)
		return 0;
	return code > 255 ? 1 : code;
}

/* Gives the allocation back if a display cannot be forwarded. */
static bool forward_displays(struct salloc *s, const struct cli_part *parts)
{
	struct mu_err err = {0};

	for (size_t k = 0; k < s->components; k++)
		if (cli_x11_forward(s->cli, &parts[k].args, s->a.job.job + (uint32_t)k, &err)) {
			cli_error(s->cli, "%s", err.text);
			cli_allocation_release(s->cli, &s->a, 1);
			return false;
		}
	return true;
}

int cli_salloc(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct salloc s = {.cli = c};
	struct cli_part *parts;
	struct mu_err err = {0};
	size_t count;
	int rc;

	if (cli_begin(c, argc, argv, true, &args, &rc))
		return rc;
	if (c->verbose)
		cli_spec_dump(c, &args);
	if (cli_parts_split(c, &args, false, &parts, &count, &err) || cli_filter_parts(c, parts, count, NULL, &err) ||
	    cli_select_candidates(c, parts, count, &err) || cli_prepare_parts(c, parts, count, &err) || cli_parts_specs(c, parts, count, &err))
		return cli_report_bad_options(c, &err);
	const struct cli_args *first = s.args = &parts[0].args;
	Mu__JobSpec *spec = &parts[0].spec;

	s.command = first->word_count ? first->words : NULL;
	if (!spec->name)
		spec->name = (char *)(cli_args_has(first, OPT_no_shell) ? "no-shell" : "interactive");
	rc = cli_spec_surroundings(c, "salloc", argc, argv, spec, &err);
	cli_parts_carry(parts, count);
	for (size_t i = 1; i < count && !rc; i++)
		rc = cli_spec_surroundings(c, "salloc", argc, argv, &parts[i].spec, &err);
	if (rc)
		return cli_report_refusal(c, spec, err.code, err.text, false);
	for (size_t i = 0; i < count; i++)
		parts[i].spec.has_by_salloc = parts[i].spec.by_salloc = true;
	s.spec = spec;
	s.components = count;
	Mu__JobSpec **others = cli_parts_others(c, parts, count);

	if (!cli_choose_cluster(c, &(Mu__SubmitAsk){.spec = spec, .component = others, .n_component = count - 1}))
		return cli_error_exit_code();
	if (cli_allocate(c, first, spec, others, count - 1, !cli_args_has(first, OPT_no_shell), &s.a, &rc) == 0)
		rc = forward_displays(&s, parts) ? work(&s, !first->word_count) : 1;
	if (!s.a.job.job)
		cli_print_nearest_request(c, parts, count, NULL);
	cli_allocation_done(c, &s.a);
	return rc;
}
