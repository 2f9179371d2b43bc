/* cli/step/srun_signals.c: see srun_signals.h. */
#include "cli/step/srun_signals.h"

#include <signal.h>
#include <unistd.h>

#include "cli/submit/option_values.h"

int srun_signals_open(const struct srun *s)
{
	static const int handled[] = {SIGINT,  SIGTERM, SIGHUP,	  SIGQUIT, SIGUSR1,
				      SIGUSR2, SIGALRM, SIGWINCH, SIGPIPE};
	const char *list = cli_args_value(s->args, OPT_ignore_signals);
	sigset_t ignored;
	sigset_t received;

	sigemptyset(&ignored);
	if (list) /* It was checked with the other options. */
		(void)cli_ignored_signals(list, &s->cli->arena, &ignored, NULL);
	sigemptyset(&received);
	sigaddset(&received, SIGCONT); /* It announces the end of the job, and is never forwarded. */
	for (size_t i = 0; i < sizeof handled / sizeof *handled; i++)
		if (!sigismember(&ignored, handled[i]))
			sigaddset(&received, handled[i]);
	sigprocmask(SIG_BLOCK, &ignored, NULL);
	sigprocmask(SIG_BLOCK, &received, NULL);
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	return signalfd(-1, &received, SFD_CLOEXEC | SFD_NONBLOCK);
}

bool srun_signal_is_dropped(const struct srun *s, const struct signalfd_siginfo *info)
{
	if (info->ssi_signo == SIGPIPE) /* A failed write of its own is handled where it happens. */
		return s->joins || info->ssi_pid == (uint32_t)getpid();
	return info->ssi_signo == SIGALRM && !s->joins;
}
