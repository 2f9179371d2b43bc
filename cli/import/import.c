/* See import.h. All files are checked before the first change. */
#include "cli/import/import.h"

#include <inttypes.h>
#include <string.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/import/differences.h"
#include "cli/import/export_file.h"
#include "cli/import/filter_trial.h"
#include "cli/import/sandbox.h"
#include "cli/import/upload.h"
#include "cli/move/move.h"
#include "cli/sacctmgr/import_accounts.h"

static const char usage[] =
    "Usage: muster import slurm [--into DIR --conf FILE] [--accounts FILE] [--qos FILE]\n"
    "                           [--jobs FILE]... [--plan] [--skip-bad-lines]\n"
    "       muster import slurm --queue|--return [--plan] [--slurm-bin DIR]\n"
    "                           [--slurm-conf FILE] [--accept-ambiguous]\n"
    "       muster import slurm --export-command\n"
    "Import Slurm's accounts, finished jobs and queue. What the cluster already has\n"
    "is left out, so an import can be repeated.\n"
    "  --into DIR        import into a trial cluster in DIR, which needs no root and\n"
    "                    no nodes (default: this cluster, as an administrator)\n"
    "  --conf FILE       the slurm.conf of a new trial cluster; the job_submit.lua\n"
    "                    beside it is run on the imported jobs, with your rights\n"
    "  --accounts FILE   written by: sacctmgr dump CLUSTER file=FILE\n"
    "  --qos FILE        output of: sacctmgr -P show qos\n"
    "  --jobs FILE       output of the export command; - is standard input\n"
    "  --columns LIST    the columns of --jobs files that have no header line\n"
    "  --time-zone ZONE  the zone of dates in --jobs files, such as Europe/Berlin\n"
    "  --export-command  print the sacct command that exports the jobs\n"
    "  --plan, --check   show what would be done, and change nothing\n"
    "  --skip-bad-lines  warn about bad lines of --jobs and import the others\n"
    "  --queue           take pending jobs, drains, reservations and free nodes from\n"
    "                    a running Slurm\n"
    "  --return          give the jobs that have not started back to Slurm\n"
    "  --slurm-bin DIR   Slurm's commands (default: /usr/bin)\n"
    "  --slurm-conf FILE its configuration (default: /etc/slurm/slurm.conf)\n"
    "  --accept-ambiguous  also move jobs with several script arguments, split at\n"
    "                    spaces, or with variables of several lines\n";

struct options {
	const char *into, *conf, *accounts, *qos, *columns, *time_zone;
	const char **jobs;
	size_t job_files;
	bool check, skip_bad_lines, export_command, help, queue;
	struct move move;
};

/* Reads the option at WORDS[*AT], and moves *AT to its last word. */
static int read_option(struct options *o, size_t count, char **words, size_t *at, struct mu_err *err)
{
	const struct {
		const char *name, **value;
		bool *flag;
	} known[] = {{"--into", .value = &o->into},
		     {"--conf", .value = &o->conf},
		     {"--accounts", .value = &o->accounts},
		     {"--qos", .value = &o->qos},
		     {"--jobs", .value = &o->jobs[o->job_files]},
		     {"--check", .flag = &o->check},
		     {"--columns", .value = &o->columns},
		     {"--time-zone", .value = &o->time_zone},
		     {"--plan", .flag = &o->check},
		     {"--queue", .flag = &o->queue},
		     {"--return", .flag = &o->move.back},
		     {"--slurm-bin", .value = &o->move.slurm_bin},
		     {"--slurm-conf", .value = &o->move.slurm_conf},
		     {"--accept-ambiguous", .flag = &o->move.accept_ambiguous},
		     {"--skip-bad-lines", .flag = &o->skip_bad_lines},
		     {"--export-command", .flag = &o->export_command},
		     {"--help", .flag = &o->help},
		     {"-h", .flag = &o->help}};
	const char *word = words[*at];
	size_t len = strcspn(word, "=");

	for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
		if (strlen(known[i].name) != len || strncmp(word, known[i].name, len) != 0 ||
		    (known[i].flag && word[len]))
			continue;
		if (known[i].flag) {
			*known[i].flag = true;
			return 0;
		}
		if (*known[i].value)
			return mu_fail(err, MU_EINVAL, "%s is given twice", known[i].name);
		*known[i].value = word[len] ? word + len + 1 : *at + 1 < count ? words[++*at] : "";
		o->job_files += o->jobs[o->job_files] != NULL;
		return **known[i].value
			   ? 0
			   : mu_fail(err, MU_EINVAL, "option '%s' requires an argument", known[i].name);
	}
	if (*word != '-')
		return mu_fail(
		    err, MU_EINVAL,
		    "unexpected argument '%s'; name files with --conf, --accounts, --qos and --jobs", word);
	return mu_fail(err, MU_EINVAL, "unrecognized option '%s'; see muster import --help", word);
}

static int read_options(struct cli *c, size_t count, char **words, struct options *o, struct mu_err *err)
{
	bool has_source = count && strcmp(words[0], "slurm") == 0;

	o->jobs = mu_arena_alloc(&c->arena, (count + 1) * sizeof *o->jobs);
	for (size_t i = has_source; i < count; i++)
		if (read_option(o, count, words, &i, err))
			return err->code;
	if (o->help || (has_source && o->export_command))
		return 0;
	bool files = o->accounts || o->qos || o->job_files, moves = o->queue || o->move.back;

	if (!moves &&
	    (o->move.slurm_bin || o->move.slurm_conf || o->move.accept_ambiguous || (o->check && !files)))
		return mu_fail(
		    err, MU_EINVAL,
		    "add --queue to move jobs from a running Slurm, or --return to give them back");
	if (moves && o->into)
		return mu_fail(
		    err, MU_EINVAL,
		    "a trial cluster runs no jobs, so --into cannot be combined with --queue or --return");
	if (o->move.back && (files || o->queue))
		return mu_fail(err, MU_EINVAL,
			       "--return cannot be combined with --queue or with files to import");
	if (!has_source || (!files && !moves))
		return mu_fail(
		    err, MU_EINVAL,
		    "usage: muster import slurm [--into DIR --conf FILE] --accounts FILE --jobs FILE");
	if (o->conf && !o->into)
		return mu_fail(
		    err, MU_EINVAL,
		    "--conf is for a trial cluster: add --into DIR, or omit it to import into this cluster");
	if (o->check && o->into)
		return mu_fail(
		    err, MU_EINVAL,
		    "--check cannot be combined with --into, which changes no real cluster anyway");
	return 0;
}

static void print_export(const struct spool *s)
{
	char first[32], last[32];

	mu_date_print(s->first_usec, &cli_zone, first);
	mu_date_print(s->last_usec, &cli_zone, last);
	printf("Export:   %" PRIu64 " finished job records with %" PRIu64 " steps", s->runs, s->steps);
	if (s->runs)
		printf(", from %s to %s", first, last);
	printf("\n");
	if (s->unfinished)
		printf("          %" PRIu64
		       " pending or running jobs are left out; a later export adds them\n"
		       "          Slurm may have more, with higher IDs: sacct omits held and deferred jobs; "
		       "see --queue\n",
		       s->unfinished);
	if (s->bad_lines)
		printf("          %" PRIu64 " bad lines are left out\n", s->bad_lines);
}

static int import_jobs(struct cli *c, struct spool *s, struct mu_err *err)
{
	struct upload_result result;
	int code = upload_spool(c, s, &result, err);

	if (code && result.added)
		return mu_wrap(err,
			       "stopped after %" PRIu64 " records; repeat the command to import the rest",
			       result.added);
	if (code)
		return code;
	printf("Jobs:     %" PRIu64 " records added, %" PRIu64 " already present; the next job ID is %u\n",
	       result.added, s->runs - result.added - result.expired, result.next_job_id);
	if (result.expired)
		printf("          %" PRIu64
		       " records are left out, because MusterKeepJobs has purged their period\n",
		       result.expired);
	if (!result.ids_continue)
		cli_warning(c, "job IDs do not continue, because the export has ID %u and MaxJobId is %u",
			    s->max_id, result.max_job_id);
	return 0;
}

static int import(struct cli *c, const struct options *o, struct sandbox *sandbox, struct mu_err *err)
{
	MU_CLEANUP(spool_done)
	struct spool s = {
	    .skip_bad_lines = o->skip_bad_lines, .columns = o->columns, .time_zone = o->time_zone};
	int64_t now_usec = cli_now_usec();
	struct move move = o->move;

	move.cli = c;
	move.plan = o->check;
	int code = o->queue || move.back ? move_check(&move, err) : 0;

	for (size_t i = 0; i < o->job_files && !code; i++)
		code = spool_add(&s, c, o->jobs[i], err);
	int64_t first_usec = s.runs && s.first_usec < now_usec ? s.first_usec : now_usec;
	if (!code && o->into)
		code = sandbox_open(c, o->into, o->conf, first_usec, sandbox, err);
	if (!code && (o->accounts || o->qos))
		code = mgr_import_accounts(c, o->accounts, o->qos, o->check, err);
	if (!code && o->job_files)
		print_export(&s);
	if (!code && o->job_files && !o->check)
		code = import_jobs(c, &s, err);
	if (!code && (o->queue || move.back))
		code = move_run(&move, err);
	if (!code && o->conf) {
		const Mu__Config *config = import_print_differences(o->conf, &c->arena);

		if (config)
			filter_trial_run(c, sandbox, o->conf, config, &s);
	}
	if (!code && o->into)
		sandbox_describe(c, sandbox, first_usec, s.runs ? s.last_usec : now_usec);
	return code;
}

int muster_import(struct cli *c, size_t count, char **words)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf command = {0};
	struct sandbox sandbox = {0};
	struct options o = {0};
	struct mu_err err = {0};
	int code = read_options(c, count, words, &o, &err);

	if (!code && o.help) {
		fputs(usage, stdout);
	} else if (!code && o.export_command) {
		export_command(&command);
		puts((char *)command.data);
	} else if (!code) {
		code = import(c, &o, &sandbox, &err);
	}
	if (!code)
		return 0;
	(void)fflush(stdout);
	cli_error(c, "import: %s", err.text);
	sandbox_discard(c, &sandbox);
	return 1;
}
