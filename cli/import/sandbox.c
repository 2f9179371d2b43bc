/* See sandbox.h. */
#include "cli/import/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/people.h"
#include "log/os/files.h"
#include "log/os/rmtree.h"
#include "log/os/spawn.h"

enum { DAY_SEC = 86400, DATE_BYTES = 32, ADDRESS_BYTES = 256 };
#define USEC INT64_C(1000000)

static char *path_in(struct cli *c, const char *dir, const char *name)
{
	return mu_arena_printf(&c->arena, "%s/%s", dir, name);
}

/* Runs muster fork with these words. It prints its own errors. */
static bool run_fork(struct cli *c, size_t count, const char **words)
{
	char **argv = mu_arena_alloc(&c->arena, (count + 3) * sizeof *argv);
	struct spawn s = {.program = "/proc/self/exe", .argv = argv, .fd[1] = SPAWN_NULL};
	int status = 1;

	argv[0] = "muster";
	argv[1] = "fork";
	memcpy(argv + 2, words, count * sizeof *words);
	(void)fflush(NULL);
	return spawn_run(&s, NULL, &status) == 0 && status == 0;
}

/* The host may have Slurm's commands in its PATH, so the sandbox has links to this program. */
static int add_commands(struct cli *c, const char *dir, struct mu_err *err)
{
	static const char *const names[] = {"muster",  "sacct", "sacctmgr", "sreport",	"sshare",
					    "seff",    "sinfo", "squeue",   "scontrol", "sbatch",
					    "scancel", "sprio", "sdiag",    "srun",	"salloc"};
	char self[PATH_MAX] = "";
	const char *bin = path_in(c, dir, "bin");
	bool failed = readlink("/proc/self/exe", self, sizeof self - 1) < 0 || mkdir(bin, 0700);

	for (size_t i = 0; i < sizeof names / sizeof *names && !failed; i++)
		failed = symlink(self, path_in(c, bin, names[i]));
	FILE *env = failed ? NULL : fopen(path_in(c, dir, "env.sh"), "ae");
	if (env)
		fprintf(env, "export PATH=\"%s:$PATH\"\n", bin);
	if (!env || fclose(env))
		return mu_fail(err, MU_EIO, "cannot create the commands in %s: %s", bin, strerror(errno));
	return 0;
}

static int create(struct cli *c, struct sandbox *s, const char *conf, int64_t since_usec, struct mu_err *err)
{
	const char *words[] = {s->dir, "--empty", conf, "--at",
			       mu_arena_printf(&c->arena, "=%" PRId64, since_usec)};

	if (!conf)
		return mu_fail(err, MU_EINVAL, "a new trial cluster needs --conf slurm.conf");
	if (!run_fork(c, sizeof words / sizeof *words, words))
		return mu_fail(err, MU_EIO, "cannot create a trial cluster in %s", s->dir);
	s->is_new = true;
	return 0;
}

static int restart(struct cli *c, const struct sandbox *s, struct mu_err *err)
{
	if (!run_fork(c, 2, (const char *[]){"stop", s->dir}) ||
	    !run_fork(c, 2, (const char *[]){"start", s->dir}))
		return mu_fail(err, MU_EIO, "cannot start the trial cluster in %s", s->dir);
	return 0;
}

int sandbox_open(struct cli *c, const char *dir, const char *conf, int64_t since_usec, struct sandbox *ret,
		 struct mu_err *err)
{
	char here[PATH_MAX];

	if (*dir != '/' && !getcwd(here, sizeof here))
		return mu_fail(err, MU_EIO, "cannot get the current directory: %s", strerror(errno));
	*ret = (struct sandbox){.dir = *dir == '/' ? dir : path_in(c, here, dir)};
	bool exists = access(path_in(c, ret->dir, "web-address"), F_OK) == 0;
	int code = exists ? restart(c, ret, err) : create(c, ret, conf, since_usec, err);

	if (!code && access(path_in(c, ret->dir, "bin"), F_OK))
		code = add_commands(c, ret->dir, err);
	if (!code &&
	    (setenv("SLURM_CONF", path_in(c, ret->dir, "muster.conf"), 1) || unsetenv("SLURM_CLUSTERS")))
		abort();
	return code;
}

int sandbox_configure(struct cli *c, const char *lines, struct mu_err *err)
{
	if (cli_open(c, err))
		return err->code;
	if (files_write(AT_FDCWD, c->conf.path, O_APPEND, 0, lines, strlen(lines)))
		return mu_fail(err, MU_EIO, "cannot write %s: %s", c->conf.path, strerror(errno));
	return 0;
}

int sandbox_claim(struct cli *c, const char *dir, struct mu_err *err)
{
	const char *link = path_in(c, dir, "env.sh"), *target = SANDBOX_OF_LOOK "/env.sh";
	char found[PATH_MAX] = "";

	(void)rmdir(dir);
	if (mkdir(dir, 0700) ? errno != EEXIST : symlink(target, link))
		return mu_fail(err, MU_EIO, "cannot create %s: %s", dir, strerror(errno));
	if (readlink(link, found, sizeof found - 1) < 0 || strcmp(found, target) != 0)
		return mu_fail(err, MU_EINVAL, "%s was not made by --look; name a new directory", dir);
	if (flock(open(path_in(c, dir, "lock"), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600),
		  LOCK_EX | LOCK_NB))
		return mu_fail(err, MU_EBUSY, "cannot lock %s; wait until the other --look has ended", dir);
	return 0;
}

void sandbox_discard(struct cli *c, const struct sandbox *s)
{
	if (s->is_new &&
	    (access(path_in(c, s->dir, "run"), F_OK) || run_fork(c, 2, (const char *[]){"stop", s->dir})))
		(void)rmtree(s->dir);
}

/* The link opens the timeline at the history's last day. */
static void print_link(struct cli *c, const struct sandbox *s, int64_t first_usec, int64_t last_usec)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	int64_t to = last_usec / USEC + 1,
		from = to - first_usec / USEC > DAY_SEC ? to - DAY_SEC : first_usec / USEC;
	struct mu_err err = {0};
	Mu__Reply *reply;
	char *address;
	size_t len;

	ask.verb = (char *)"token";
	ask.arg = mu_arena_printf(&c->arena, "%d", DAY_SEC);
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	if (cli_read_file(path_in(c, s->dir, "web-address"), ADDRESS_BYTES, &c->arena, &address, &len,
			  &err) ||
	    cli_ask_done(c, &request, &reply, &err)) {
		printf("No web page: %s\n", err.text);
		return;
	}
	printf("Timeline: http://%s/#/?from=%" PRId64 "&to=%" PRId64 "&token=%s\n"
	       "          The link logs in for a day; scontrol token makes another token.\n",
	       address, from, to, reply->text);
}

/* TEXT as one word of a shell command. */
static const char *shell_word(struct cli *c, const char *text)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._+-";
	MU_CLEANUP(mu_buf_free) struct mu_buf word = {0};

	if (!text[strspn(text, plain)])
		return text;
	for (; *text; text++)
		mu_buf_printf(&word, *text == '\'' ? "'\\'%c" : "%c", *text);
	return mu_arena_printf(&c->arena, "'%s'", (char *)word.data);
}

void sandbox_describe(struct cli *c, const struct sandbox *s, int64_t first_usec, int64_t last_usec)
{
	char first[DATE_BYTES], week[DATE_BYTES];
	int64_t week_usec = last_usec - USEC * 7 * DAY_SEC;

	mu_date_print(first_usec, &cli_zone, first);
	mu_date_print(week_usec > first_usec ? week_usec : first_usec, &cli_zone, week);
	printf("\nThe trial cluster is running. Its nodes are simulated. Try:\n"
	       "    . %s/env.sh\n"
	       "    sacct -a -X -S %s\n"
	       "    sreport cluster AccountUtilizationByUser start=%.10s end=now\n"
	       "    muster whatif --from %s --set PriorityWeightFairshare=0\n",
	       shell_word(c, s->dir), week, first, week);
	print_link(c, s, first_usec, last_usec);
	printf("Stop:     muster fork stop %s\n", shell_word(c, s->dir));
}
