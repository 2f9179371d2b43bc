/* cli/main.c: the multi-call program. Its name, or as "muster" its first word, says which command it is. */
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>

#include "cli/accounting/sacct.h"
#include "cli/accounting/seff.h"
#include "cli/accounting/sreport.h"
#include "cli/accounting/sshare.h"
#include "cli/args/help.h"
#include "cli/args/identity.h"
#include "cli/args/prompt.h"
#include "cli/client/ask.h"
#include "cli/client/cli.h"
#include "cli/client/history_exec.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/main.h"
#include "cli/muster.h"
#include "cli/queue/scancel.h"
#include "cli/queue/sdiag.h"
#include "cli/queue/sinfo.h"
#include "cli/queue/sprio.h"
#include "cli/queue/squeue.h"
#include "cli/queue/sstat.h"
#include "cli/recurring/scrontab.h"
#include "cli/recurring/strigger.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/sackd.h"
#include "cli/scontrol/scontrol.h"
#include "cli/submit/salloc.h"
#include "cli/step/sattach.h"
#include "cli/submit/sbatch.h"
#include "cli/step/sbcast.h"
#include "cli/step/srun.h"
#include "cli/submit/spank.h"
#include "cli/wrappers/bjobs.h"
#include "cli/wrappers/bkill.h"
#include "cli/wrappers/bsub.h"
#include "cli/wrappers/qdel.h"
#include "cli/wrappers/qstat.h"
#include "cli/wrappers/qsub.h"
#include "log/auth/auth_rotation.h"
#include "log/client/filter_program.h"
#include "proto/schema/version.h"

static int refuse_swait(struct cli *c, int argc, char **argv)
{
	cli_error(c, "swait is not supported, nor is srun --async; start srun in the background with &, and use the "
		     "shell's wait");
	return 1;
}

static const struct {
	const char *name;
	int (*run)(struct cli *c, int argc, char **argv);
	const char *translates_to; /* of a PBS or LSF command: the one whose options it uses */
} commands[] = {
    {"sbatch", cli_sbatch, NULL},   {"salloc", cli_salloc, NULL},   {"srun", cli_srun, NULL},	  {"squeue", cli_squeue, NULL}, {"sinfo", cli_sinfo, NULL},
    {"scancel", cli_scancel, NULL}, {"scontrol", cli_scontrol, NULL}, {"sacct", cli_sacct, NULL},	  {"sdiag", cli_sdiag, NULL},
    {"sacctmgr", cli_sacctmgr, NULL}, {"sshare", cli_sshare, NULL}, {"sprio", cli_sprio, NULL},
    {"sreport", cli_sreport, NULL}, {"seff", cli_seff, NULL},
    {"sstat", cli_sstat, NULL}, {"sbcast", cli_sbcast, NULL}, {"sattach", cli_sattach, NULL},
    {"scrontab", cli_scrontab, NULL}, {"strigger", cli_strigger, NULL}, {"swait", refuse_swait, NULL},
    {"qsub", cli_qsub, "sbatch"}, {"qstat", cli_qstat, "squeue"}, {"qdel", cli_qdel, "scancel"},
    {"bsub", cli_bsub, "sbatch"}, {"bjobs", cli_bjobs, "squeue"}, {"bkill", cli_bkill, "scancel"},
};

static const struct cli_host host = {files_write, cli_exec_history, filter_script_check, cli_take_identity, cli_prompt};

static int run(const char *name, int argc, char **argv, bool *ret_known)
{
	*ret_known = true;
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		if (strcmp(commands[i].name, name) == 0) {
			const char *model = commands[i].translates_to ? commands[i].translates_to : name;
			struct cli c = {.name = commands[i].name, .command = mu_command_parse(model), .out = stdout, .host = &host};
			int rc = cli_spank_begin(&c, argc, argv) ? commands[i].run(&c, argc, argv) : 1;

			cli_spank_end(&c);
			cli_as_of(&c);
			cli_done(&c);
			return rc;
		}
	}
	*ret_known = false;
	return 1;
}

/* A socket must not come to be a standard stream that was closed. Reading these ends at once, writing fails.
 */
static void hold_streams(void)
{
	for (int fd = 0; fd < 3; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDONLY | O_CLOEXEC) < 0)
			return;
}

int cli_main(int argc, char **argv)
{
	const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
	const char *name = argc > 0 ? (slash ? slash + 1 : argv[0]) : "muster";
	struct cli c = {.name = "muster", .command = MU_MUSTER, .out = stdout, .host = &host};
	bool known;
	int rc;

	hold_streams();
	auth_rotation_enable_saving();
	if (strcmp(name, "sackd") == 0)
		return cli_sackd(argc, argv);
	if (argc > 1 && strcmp(name, "muster") == 0 && strcmp(argv[1], "sackd") == 0)
		return cli_sackd(argc - 1, argv + 1);
	rc = run(name, argc - 1, argv + 1, &known);
	if (known)
		return rc;
	if (argc > 1) {
		rc = run(argv[1], argc - 2, argv + 2, &known);
		if (known)
			return rc;
	}
	rc = cli_muster(&c, argc - 1, argv + 1);
	cli_done(&c);
	return rc;
}
