/* See import.h. All files are checked before the first change. */
#include "cli/import/import.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/import/differences.h"
#include "cli/import/export_file.h"
#include "cli/import/filter_trial.h"
#include "cli/import/pilot.h"
#include "cli/import/protection.h"
#include "cli/import/sandbox.h"
#include "cli/import/sync.h"
#include "cli/import/upload.h"
#include "cli/move/back.h"
#include "cli/move/forward.h"
#include "cli/move/move.h"
#include "cli/move/nodes.h"
#include "cli/move/reservations.h"
#include "cli/move/saved.h"
#include "cli/move/snapshot.h"
#include "cli/sacctmgr/import_accounts.h"
#include "log/client/progress.h"

static const char usage[] =
    "Usage: muster import slurm --look DIR [--from TIME]\n"
    "       muster import slurm --pilot [--account LIST] [--into DIR]\n"
    "       muster import slurm --sync [--from TIME] [--plan]\n"
    "       muster import slurm --hand-over LIST|--hand-back LIST [--plan]\n"
    "       muster import slurm --queue [--from TIME] [--plan] [--accept-ambiguous]\n"
    "       muster import slurm --return [--plan] [--into DIR | --without-muster]\n"
    "       muster import slurm [--into DIR --conf FILE] [--accounts FILE] [--qos FILE]\n"
    "                           [--jobs FILE]... [--plan] [--skip-bad-lines]\n"
    "Migrate from Slurm, or back. Each command can be repeated; see muster-import(1).\n"
    "  --look DIR        copy Slurm's history and queue into a sandbox, without root\n"
    "  --pilot           derive /etc/muster/muster.conf from Slurm's configuration\n"
    "  --sync            copy Slurm's accounts, finished jobs and reservations, and take\n"
    "                    the nodes that have an agent, and are empty and closed in Slurm\n"
    "  --hand-over LIST  admit these accounts, or all, and switch their members' new\n"
    "                    shells on this host to Muster; their jobs finish in Slurm\n"
    "  --hand-back LIST  switch those shells back\n"
    "  --queue           the final switch: sync, stop Slurm, and take its pending jobs\n"
    "  --return          give the accounts and pending jobs of a closed Muster to Slurm\n"
    "  --without-muster  return the moved jobs, held, when Muster's controllers are lost\n"
    "  --account LIST    the accounts that --pilot admits\n"
    "  --from TIME       start of the history to copy (default: now-90days)\n"
    "  --into DIR        where --pilot writes the configuration, and --return Muster's\n"
    "                    records; with files, a trial cluster to import into\n"
    "  --conf FILE       the slurm.conf of a new trial cluster; the job_submit.lua\n"
    "                    beside it is run on the imported jobs, with your rights\n"
    "  --accounts FILE   written by: sacctmgr dump CLUSTER file=FILE\n"
    "  --qos FILE        output of: sacctmgr -P show qos\n"
    "  --jobs FILE       output of the export command; - is standard input\n"
    "  --columns LIST    the columns of --jobs files that have no header line\n"
    "  --time-zone ZONE  the zone of dates in --jobs files, such as Europe/Berlin\n"
    "  --export-command  print the sacct command that exports the jobs\n"
    "  --plan, --check   show what would be done, and change nothing\n"
    "  --max-removals N  let a sync or a return remove up to N accounting records\n"
    "  --skip-bad-lines  warn about bad lines of --jobs and import the others\n"
    "  --slurm-bin DIR   Slurm's commands (default: /usr/bin)\n"
    "  --slurm-conf FILE its configuration (default: /etc/slurm/slurm.conf)\n"
    "  --accept-ambiguous  also move jobs with several script arguments, split at\n"
    "                    spaces, or with variables of several lines\n";

#define NO_SELECTION "--queue and --return move all jobs; to move a team, use --hand-over ACCOUNT"

struct options {
	const char *into, *conf, *accounts, *qos, *columns, *time_zone, *look, *since, *hand_over, *hand_back;
	const char **jobs;
	size_t job_files;
	bool check, skip_bad_lines, export_command, help, queue, pilot;
	struct move move;
	struct sync_options sync;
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
		     {"--look", .value = &o->look},
		     {"--from", .value = &o->since},
		     {"--pilot", .flag = &o->pilot},
		     {"--sync", .flag = &o->move.without_jobs},
		     {"--hand-over", .value = &o->hand_over},
		     {"--hand-back", .value = &o->hand_back},
		     {"--account", .value = &o->move.accounts},
		     {"--without-muster", .flag = &o->move.without_muster},
		     {"--return", .flag = &o->move.back},
		     {"--slurm-bin", .value = &o->move.slurm_bin},
		     {"--slurm-conf", .value = &o->move.slurm_conf},
		     {"--accept-ambiguous", .flag = &o->move.accept_ambiguous},
		     {"--max-removals", .value = &o->sync.max_removals},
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
		const char *value = "";

		if (word[len])
			value = word + len + 1;
		else if (*at + 1 < count)
			value = words[++*at];
		if (!*value)
			return mu_fail(err, MU_EINVAL, "option '%s' requires an argument", known[i].name);
		*known[i].value = value;
		if (o->jobs[o->job_files])
			o->job_files++;
		return 0;
	}
	bool is_selection =
	    len > 2 && (strncmp(word, "--partition", len) == 0 || strncmp(word, "--user", len) == 0);

	if (is_selection)
		return mu_fail(err, MU_EINVAL, "%.*s: " NO_SELECTION, (int)len, word);
	if (*word != '-')
		return mu_fail(
		    err, MU_EINVAL,
		    "unexpected argument '%s'; name files with --conf, --accounts, --qos and --jobs", word);
	return mu_fail(err, MU_EINVAL, "unrecognized option '%s'; see muster import --help", word);
}

static int check_options(const struct options *o, bool has_source, struct mu_err *err)
{
	const struct move *m = &o->move;
	bool files = o->accounts || o->qos || o->job_files;
	const char *shells = o->hand_over ? o->hand_over : o->hand_back;
	int modes = (o->look != NULL) + o->pilot + m->without_jobs + (o->hand_over != NULL) +
		    (o->hand_back != NULL) + o->queue + m->back;
	const char *lists[] = {m->accounts, shells};
	const struct {
		bool is_wrong;
		const char *text;
	} rules[] = {
	    {!modes && (m->slurm_bin || m->slurm_conf || m->accept_ambiguous || (o->check && !files)),
	     "add --queue to move jobs from a running Slurm, or --return to give them back"},
	    {!has_source || (!files && !modes),
	     "usage: muster import slurm --look DIR|--pilot|--sync|--hand-over LIST|--queue|--return, or "
	     "--accounts FILE --jobs FILE"},
	    {modes > 1,
	     "--look, --pilot, --sync, --hand-over, --hand-back, --queue and --return cannot be combined"},
	    {modes && files && !o->queue,
	     "only --queue can be combined with files to import; --account, without an s, names accounts"},
	    {o->into && (o->queue || m->without_jobs || o->look || shells || m->without_muster),
	     "--into cannot be combined with that; --look DIR copies the queue into a sandbox"},
	    {o->conf && modes && !o->look, "name the configuration of a running Slurm with --slurm-conf"},
	    {o->conf && !o->into && !o->look,
	     "--conf is for a trial cluster: add --into DIR, or omit it to import into this cluster"},
	    {o->check && (o->into || o->look || o->pilot),
	     "--plan and --check cannot be combined with --into, --look or --pilot"},
	    {o->sync.max_removals && !m->without_jobs && !o->queue && !m->back,
	     "--max-removals is for --sync, --queue and --return"},
	    {o->since && !o->look && !m->without_jobs && !o->queue,
	     "--from is for --look, --sync and --queue"},
	    {m->accounts && !o->pilot, "--account is for --pilot; " NO_SELECTION},
	    {m->without_muster && !m->back, "--without-muster is for --return"},
	};

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (rules[i].is_wrong)
			return mu_fail(err, MU_EINVAL, "%s", rules[i].text);
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		if (lists[i] && strpbrk(lists[i], " \t\r\n#"))
			return mu_fail(err, MU_EINVAL,
				       "invalid list '%s'; separate the names with commas only", lists[i]);
	return 0;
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
	return check_options(o, has_source, err);
}

static void print_export(const struct spool *s, bool is_live)
{
	char first[32], last[32];

	mu_date_print(s->first_usec, &cli_zone, first);
	mu_date_print(s->last_usec, &cli_zone, last);
	printf("Export:   %" PRIu64 " finished job records with %" PRIu64 " steps", s->runs, s->steps);
	if (s->runs)
		printf(", from %s to %s", first, last);
	printf("\n");
	if (s->unfinished && !is_live)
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
		printf("          %" PRIu64 " records are left out, because %s has purged their period\n",
		       result.expired, result.expired_by);
	if (!result.ids_continue)
		cli_warning(c, "job IDs do not continue, because the export has ID %u and MaxJobId is %u",
			    s->max_id, result.max_job_id);
	return 0;
}

/* An unnamed file that lasts as long as this process. */
static int temporary_file(struct mu_arena *arena, const char **ret_path, struct mu_err *err)
{
	char *path =
	    mu_arena_printf(arena, "%s/muster.XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/var/tmp");
	int fd = mkostemp(path, O_CLOEXEC);

	*ret_path = mu_arena_printf(arena, "/proc/%d/fd/%d", getpid(), fd);
	if (fd < 0 || unlink(path))
		return mu_fail(err, MU_EIO, "cannot create a temporary file: %m; set TMPDIR");
	return 0;
}

/* Writes the finished jobs of a running Slurm to a temporary file, which it adds to S. ACCOUNTS and QOS name further
 * files to write, or are NULL. */
static int export_slurm(struct move *m, const struct options *o, const char *accounts, const char *qos,
			struct spool *s, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf columns = {0};
	const char *since = o->since ? o->since : "now-90days", *jobs;

	if (temporary_file(&m->cli->arena, &jobs, err))
		return err->code;
	for (enum export_column i = 0; i < EXPORT_COLUMNS; i++)
		mu_buf_printf(&columns, "%s%s", i ? "," : "", export_column_name(i));
	move_report("Reading:  Slurm's jobs since %s", since);
	progress_begin("Waiting for Slurm's database");
	int code =
	    move_script(m, WORDS("import-export", since, (char *)columns.data, jobs, accounts, qos), err);

	progress_end();
	return code ? code : spool_add(s, m->cli, jobs, err);
}

static int64_t first_usec_of(const struct spool *s)
{
	int64_t now_usec = cli_now_usec();

	return s->runs && s->first_usec < now_usec ? s->first_usec : now_usec;
}

static void describe_sandbox(struct cli *c, struct sandbox *sandbox, const struct spool *s)
{
	sandbox_describe(c, sandbox, first_usec_of(s), s->runs ? s->last_usec : cli_now_usec());
}

static int import_files(struct cli *c, const struct options *o, struct sandbox *sandbox, struct mu_err *err)
{
	MU_CLEANUP(spool_done)
	struct spool s = {
	    .skip_bad_lines = o->skip_bad_lines, .columns = o->columns, .time_zone = o->time_zone};

	for (size_t i = 0; i < o->job_files; i++)
		if (spool_add(&s, c, o->jobs[i], err))
			return err->code;
	if (o->into && sandbox_open(c, o->into, o->conf, first_usec_of(&s), sandbox, err))
		return err->code;
	if ((o->accounts || o->qos) && mgr_import_accounts(c, o->accounts, o->qos, o->check, err))
		return err->code;
	if (o->job_files)
		print_export(&s, false);
	if (o->job_files && !o->check && import_jobs(c, &s, err))
		return err->code;
	if (o->conf) {
		const Mu__Config *config = import_print_differences(o->conf, "", &c->arena).config;

		if (config)
			filter_trial_run(c, sandbox, o->conf, config, &s);
	}
	if (o->into)
		describe_sandbox(c, sandbox, &s);
	return 0;
}

/* It does not try the submit filter, which would run the site's code unasked. */
static int look(struct move *m, const struct options *o, struct sandbox *sandbox, struct mu_err *err)
{
	MU_CLEANUP(spool_done) struct spool s = {.skip_bad_lines = o->skip_bad_lines};
	struct cli *c = m->cli;
	const char *dir = mu_arena_printf(&c->arena, "%s/" SANDBOX_OF_LOOK, o->look);
	const char *accounts = NULL, *qos = NULL;
	struct protection protection = {0};

	m->is_snapshot = true;
	if (move_read_config(m, err) || sandbox_claim(c, o->look, err) ||
	    protection_read(m, NULL, &protection, err))
		return err->code;
	if (m->slurm_has_database &&
	    (temporary_file(&c->arena, &accounts, err) || temporary_file(&c->arena, &qos, err) ||
	     export_slurm(m, o, accounts, qos, &s, err)))
		return err->code;
	const char *conf = o->conf ? o->conf : m->slurm_conf;
	const char *protection_text = protection_lines(m, &protection);

	sandbox_discard(c, &(struct sandbox){.dir = dir, .is_new = true});
	if (sandbox_open(c, dir, conf, first_usec_of(&s), sandbox, err) ||
	    sandbox_configure(c, protection_text, err))
		return err->code;
	if (m->slurm_has_database) {
		if (mgr_import_accounts(c, accounts, qos, false, err))
			return err->code;
		print_export(&s, true);
		if (import_jobs(c, &s, err))
			return err->code;
	}
	if (move_snapshot(m, err))
		return err->code;
	const Mu__Config *config = import_print_differences(conf, protection_text, &c->arena).config;

	if (config && o->conf)
		filter_trial_run(c, sandbox, conf, config, &s);
	describe_sandbox(c, sandbox, &s);
	return 0;
}

/* The accounts come first, so that a revocation does not depend on the export of the jobs. */
static int copy_from_slurm(struct move *m, const struct options *o, struct mu_err *err)
{
	MU_CLEANUP(spool_done) struct spool s = {.skip_bad_lines = o->skip_bad_lines};
	struct sync_options options = o->sync;
	struct protection protection = {0};

	if (protection_read(m, NULL, &protection, err) || protection_check(m, &protection, err))
		return err->code;
	options.without_coordinators = protection.disables_coordinators;
	if (sync_accounts(m, options, err))
		return err->code;
	if (m->slurm_has_database) {
		if (export_slurm(m, o, NULL, NULL, &s, err))
			return err->code;
		print_export(&s, true);
		if (!m->plan && import_jobs(m->cli, &s, err))
			return err->code;
	}
	if (move_reservations(m, err) || move_nodes(m, err))
		return err->code;
	return m->plan ? 0 : move_hand_over(m, "refresh", NULL, err);
}

static int run_sync(struct move *m, const struct options *o, struct mu_err *err)
{
	if (move_check(m, err) || copy_from_slurm(m, o, err))
		return err->code;
	return move_result(m, err);
}

static int run_queue(struct move *m, const struct options *o, struct mu_err *err)
{
	if (move_has_stopped_slurm(m)) {
		move_report("Slurm:    was stopped by an earlier --queue");
	} else {
		if (move_check(m, err) || move_check_switch(m, err) || import_files(m->cli, o, NULL, err) ||
		    copy_from_slurm(m, o, err) || move_forward(m, err))
			return err->code;
		if (m->plan || m->problems)
			return move_result(m, err);
	}
	if (move_saved_submit(m, err) || move_result(m, err))
		return err->code;
	return m->plan ? 0 : move_hand_over(m, "finish", NULL, err);
}

static int run_return(struct move *m, const struct options *o, struct mu_err *err)
{
	const char *muster = spawn_find("muster", ":", &m->cli->arena);

	if (move_check(m, err))
		return err->code;
	if (m->without_muster)
		return move_back_without_muster(m, err) ? err->code : move_result(m, err);
	if (!m->plan && move_check_return(m, err))
		return err->code;
	if (sync_accounts(m, o->sync, err))
		return err->code;
	int code = move_back(m, err);

	if (o->into && move_script(m, WORDS("import-records", o->into, muster), err))
		return err->code;
	return code ? code : move_result(m, err);
}

static int import(struct cli *c, const struct options *o, struct sandbox *sandbox, struct mu_err *err)
{
	MU_CLEANUP(move_done) struct move m = o->move;

	m.cli = c;
	m.plan = o->check;
	if (o->look)
		return look(&m, o, sandbox, err);
	if (o->pilot)
		return pilot_configure(&m, o->into ? o->into : "/etc/muster", err);
	if (o->hand_over)
		return move_hand_over(&m, "over", o->hand_over, err);
	if (o->hand_back)
		return move_hand_over(&m, "back", o->hand_back, err);
	if (!o->queue && !m.back && !m.without_jobs)
		return import_files(c, o, sandbox, err);
	if (move_lock(err))
		return err->code;
	if (o->queue)
		return run_queue(&m, o, err);
	return m.back ? run_return(&m, o, err) : run_sync(&m, o, err);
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
