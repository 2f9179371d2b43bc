/* See filter_trial.h. */
#include "cli/import/filter_trial.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/import/job_request.h"
#include "cli/submit/spec.h"
#include "cli/submit/submitter.h"
#include "log/client/filter_program.h"
#include "log/client/progress.h"
#include "proto/base/printable.h"
#include "proto/config/conf.h"
#include "proto/config/submit_plugins.h"
#include "proto/schema/pb.h"

enum { ERRORS_MAX = 20, LIMIT_MSEC = 120000, EXAMPLE_BYTES = 160 };

struct script_error {
	char text[MU_ERR_TEXT], example[EXAMPLE_BYTES];
	uint64_t jobs;
};

struct trial {
	struct cli *cli;
	const char *plugins;
	uint64_t tried, failed;
	uint32_t last_job; /* or its array */
	bool is_incomplete;
	struct script_error error[ERRORS_MAX];
	size_t error_count;
};

static void count_error(struct trial *t, const Mu__JobRow *job, const char *text)
{
	size_t i = 0;

	t->failed++;
	while (i < t->error_count && strcmp(t->error[i].text, text) != 0)
		i++;
	if (i == ERRORS_MAX)
		return;
	struct script_error *error = &t->error[i];

	if (i == t->error_count) {
		t->error_count++;
		(void)snprintf(error->text, sizeof error->text, "%s", text);
		(void)snprintf(error->example, sizeof error->example, "job %u of %s: %s", job->id, job->user,
			       job->spec->submit_line ? job->spec->submit_line : "(no SubmitLine)");
	}
	error->jobs++;
}

/* 0, MU_EFILTER with the script's error, or another error of the trial cluster. */
static int try_request(const struct trial *t, const Mu__JobRow *job, enum job_request_form form,
		       struct mu_err *err)
{
	static const char script[] = "#!/bin/sh\n", environment[] = "PATH=/usr/bin:/bin";
	struct mu_arena *arena = &t->cli->arena;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__FilterTrial trial = MU__FILTER_TRIAL__INIT;
	Mu__Author owner = MU__AUTHOR__INIT;
	Mu__Blob *blobs[2];
	Mu__Reply *reply;

	ask.spec = job_request_make(job, form, arena);
	if (!ask.spec)
		return 0;
	if (ask.spec->batch) {
		ask.spec->has_script_hash = ask.spec->has_env_hash = true;
		blobs[ask.n_blob++] = cli_blob_make(arena, script, strlen(script), &ask.spec->script_hash);
		blobs[ask.n_blob++] =
		    cli_blob_make(arena, environment, sizeof environment, &ask.spec->env_hash);
		ask.blob = blobs;
	}
	owner.has_uid = owner.has_gid = true;
	owner.uid = job->uid;
	owner.gid = job->gid;
	owner.user = job->user;
	owner.group = job->group;
	trial.owner = &owner;
	trial.plugins = (char *)t->plugins;
	ask.filter_trial = &trial;
	ask.has_test_only = ask.test_only = true;
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	return cli_ask_done(t->cli, &request, &reply, err);
}

/* The tasks of an array, and the chunks of a job with many steps, have one request. */
static int try_job(struct trial *t, const struct mu_buf *packed, struct mu_err *err)
{
	const Mu__ImportedRun *run = (Mu__ImportedRun *)mu_pb_unpack(
	    &mu__imported_run__descriptor, packed->data, packed->len, &t->cli->arena);

	if (!run || !run->job)
		return 0;
	uint32_t id = run->job->array_job ? run->job->array_job : run->job->id;

	if (id == t->last_job)
		return 0;
	t->last_job = id;
	t->tried++;
	int code = try_request(t, run->job, JOB_REQUEST_AS_TYPED, err);

	if (!code)
		code = try_request(t, run->job, JOB_REQUEST_AS_RECORDED, err);
	if (code != MU_EFILTER)
		return code;
	count_error(t, run->job, err->text);
	return 0;
}

static int try_jobs(struct trial *t, struct spool *jobs, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	int64_t deadline_msec = cli_mono_msec() + LIMIT_MSEC;
	struct spool_chunk chunk;
	int code = spool_rewind(jobs, err);

	while (!code && (code = spool_next(jobs, &chunk, &packed, err)) == 1) {
		struct mu_arena lasting = t->cli->arena;

		t->is_incomplete = cli_mono_msec() > deadline_msec;
		if (t->is_incomplete)
			return 0;
		t->cli->arena = (struct mu_arena){0};
		code = chunk.bytes ? try_job(t, &packed, err) : 0;
		mu_arena_free(&t->cli->arena);
		t->cli->arena = lasting;
		progress_set(t->tried, jobs->runs);
	}
	return code;
}

static void print_result(struct trial *t)
{
	uint64_t listed = 0;

	printf("Filter:   " MU_SUBMIT_SCRIPT " failed for %" PRIu64 " of %" PRIu64 " jobs\n", t->failed,
	       t->tried);
	if (t->is_incomplete)
		printf("          The others were not tried within %d s; try a shorter export for them.\n",
		       LIMIT_MSEC / 1000);
	if (t->failed)
		printf("          Muster refuses a job after such an error, so correct the script first.\n");
	for (size_t i = 0; i < t->error_count; i++) {
		struct script_error *error = &t->error[i];

		printf("%8" PRIu64 "  %s\n          first in %s\n", error->jobs, mu_mask_string(error->text),
		       mu_mask_string(error->example));
		listed += error->jobs;
	}
	if (listed < t->failed)
		printf("%8" PRIu64 "  other errors\n", t->failed - listed);
}

static int link_script(const char *script, const char *link_path, struct mu_err *err)
{
	struct stat st;

	if (geteuid() == 0 && stat(script, &st) == 0 && st.st_uid != 0)
		return mu_fail(
		    err, MU_EPERM,
		    "%s belongs to uid %u, and would run as root; make the trial as an ordinary user", script,
		    st.st_uid);
	if (lstat(link_path, &st) == 0 && S_ISLNK(st.st_mode))
		(void)unlink(link_path);
	if (symlink(script, link_path))
		return mu_fail(err, MU_EIO, "cannot create %s: %s", link_path, strerror(errno));
	return 0;
}

/* Links the script, and the modules beside it, into the trial cluster, which runs them with the caller's rights. */
static int link_scripts(struct cli *c, const struct sandbox *sandbox, const char *conf_path,
			struct mu_err *err)
{
	const char *script = cli_absolute_path(&c->arena, filter_script_path(conf_path, &c->arena));
	const char *directory = mu_arena_printf(&c->arena, "%.*s", (int)(basename(script) - script), script);
	DIR *listing = access(script, R_OK) ? NULL : opendir(directory);
	int code = 0;

	if (!listing)
		return mu_fail(err, MU_ENOENT, "%s: %s; copy it there from Slurm's controller", script,
			       strerror(errno));
	for (const struct dirent *entry; !code && (entry = readdir(listing));)
		if (fnmatch("*.lua", entry->d_name, 0) == 0)
			code = link_script(mu_arena_printf(&c->arena, "%s%s", directory, entry->d_name),
					   mu_arena_printf(&c->arena, "%s/%s", sandbox->dir, entry->d_name),
					   err);
	closedir(listing);
	return code;
}

void filter_trial_run(struct cli *c, const struct sandbox *sandbox, const char *conf_path,
		      const Mu__Config *config, struct spool *jobs)
{
	struct trial t = {.cli = c, .plugins = mu_conf_JobSubmitPlugins(config)};
	struct mu_err err = {0};

	if (!jobs->runs || !mu_submit_plugin_listed(t.plugins, MU_SUBMIT_LUA))
		return;
	(void)fflush(stdout);
	progress_begin("Trying " MU_SUBMIT_SCRIPT);
	bool failed = link_scripts(c, sandbox, conf_path, &err) || try_jobs(&t, jobs, &err);

	progress_end();
	if (failed)
		printf("Filter:   not tried: %s\n", mu_mask_string(err.text));
	else
		print_result(&t);
}
