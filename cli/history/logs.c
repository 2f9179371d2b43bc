/* cli/history/logs.c: see logs.h. */
#include "cli/history/logs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/args/filter.h"
#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/history/life.h"
#include "cli/history/runs.h"
#include "proto/base/printable.h"
#include "proto/value/states.h"

enum { TAIL_BYTES = 256, CHUNK_BYTES = 65536, READ_EVERY_NSEC = 250000000, ASK_EVERY_MSEC = 2000 };

struct output_file {
	struct output_file *next;
	const char *path, *node;
	FILE *to;
	uint32_t owner;	       /* of the job */
	const char *not_owned; /* the trouble with a file of somebody else */
	bool masks;	       /* another user must not send escape sequences to the caller's terminal */
	off_t printed;
	uint8_t tail[TAIL_BYTES]; /* the last bytes printed, which show whether the file was begun anew */
	size_t tail_len;
	const char *trouble; /* why the last try to read it failed; NULL if it did not */
	bool is_hopeless;    /* waiting will not end the trouble */
};

struct logs {
	struct cli *cli;
	const char *word;
	struct cli_job_id asked;
	uint32_t job;
	bool has_own_record; /* a pending task may still share the record of its array */
	bool ended;
	uint32_t attempt; /* the last one whose files are known */
	struct output_file *files;
	struct mu_arena arena;
};

static void add_file(struct logs *l, const Mu__JobRow *run, ProtobufCBinaryData pattern, FILE *to)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};
	struct output_file **at = &l->files;

	cli_job_path(run, pattern, cli_job_output(run), &path);
	for (; *at; at = &(*at)->next)
		if (strcmp((*at)->path, (char *)path.data) == 0)
			return;
	*at = mu_arena_alloc(&l->arena, sizeof **at);
	**at =
	    (struct output_file){.path = mu_arena_strdup(&l->arena, (char *)path.data),
				 .node = mu_arena_strdup(&l->arena, run->batch_host ? run->batch_host : "?"),
				 .to = to,
				 .owner = run->uid,
				 .masks = run->uid != getuid() && isatty(fileno(to))};
	(*at)->not_owned = mu_arena_printf(
	    &l->arena, "it does not belong to the job's owner; to see it, run this command as %s",
	    cli_user_name(&l->arena, run->uid));
}

static int check_job(const struct logs *l, const Mu__JobRow *job, struct mu_err *err)
{
	if (!l->asked.has_task && job->array_job == job->id)
		return mu_fail(err, MU_EINVAL, "Job %s is an array; name one of its tasks, as in %u_%u",
			       l->word, job->id, cli_job_first_task(job));
	if (!cli_job_spec(job)->batch)
		return mu_fail(err, MU_EINVAL, "Job %s has no batch script, so it has no output file",
			       l->word);
	if (!cli_job_spec(job)->work_dir.len)
		return mu_fail(err, MU_EPERM, "The output path of job %s is not recorded, or is private",
			       l->word);
	return 0;
}

static int add_runs(struct logs *l, struct mu_err *err)
{
	struct job_run *runs = NULL;
	size_t count = 0;
	int rc = runs_fetch(l->cli, l->job, &runs, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__JobRow *run = runs[i].record->job;
		const Mu__JobSpec *spec = cli_job_spec(run);

		rc = check_job(l, run, err);
		if (!rc)
			add_file(l, run, spec->std_out, stdout);
		if (!rc && spec->std_err.len)
			add_file(l, run, spec->std_err, stderr);
		l->attempt = MAX(l->attempt, run->attempt);
	}
	return rc;
}

/* *RET is NULL if the job has left the queue. */
static int find_in_queue(struct logs *l, const Mu__JobRow **ret, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	void **rows = NULL;
	size_t count = 0;

	query.has_what = true;
	query.what = MU__WHAT__WHAT_JOBS;
	cli_filter_job(l->cli, &query, l->has_own_record ? l->job : l->asked.job);
	int rc = cli_query_all(l->cli, &query, &mu__job_row__descriptor, &rows, &count, err);

	if (rc && rc != MU_EJOBID)
		return rc;
	*ret = NULL;
	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__JobRow *job = rows[i];

		if (l->has_own_record ? job->id == l->job : cli_id_names(&l->asked, job))
			*ret = job;
	}
	return 0;
}

/* Finds out whether the job has ended, and the files of its new runs. */
static int update(struct logs *l, struct mu_err *err)
{
	const Mu__JobRow *job = NULL;
	int rc = find_in_queue(l, &job, err);

	if (!rc && job)
		rc = check_job(l, job, err);
	if (rc)
		return rc;
	if (job && !l->has_own_record) {
		l->job = job->id;
		l->has_own_record = job->has_array_task;
	}
	if (!job || job->attempt != l->attempt)
		rc = add_runs(l, err);
	l->ended = !rc && (!job || mu_job_state_ended(job->state));
	return rc;
}

/* Replies get an arena of their own, since a job may be followed for weeks. An outage is waited out. */
static int update_again(struct logs *l, struct mu_err *err)
{
	struct cli *c = l->cli;
	struct mu_arena lasting = c->arena;

	c->arena = (struct mu_arena){0};
	int rc = update(l, err);

	mu_arena_free(&c->arena);
	c->arena = lasting;
	return rc == MU_ECONNECT || rc == MU_ETIMEOUT || rc == MU_ENOQUORUM ? 0 : rc;
}

static bool still_has_tail(const struct output_file *f, int fd)
{
	uint8_t now[TAIL_BYTES];
	ssize_t len = pread(fd, now, f->tail_len, f->printed - (off_t)f->tail_len);

	return len < 0 || ((size_t)len == f->tail_len && memcmp(now, f->tail, f->tail_len) == 0);
}

/* Returns NULL, or why FD cannot be read. */
static const char *print_from(const struct cli *c, struct output_file *f, int fd)
{
	uint8_t chunk[CHUNK_BYTES];
	struct stat st;

	if (fstat(fd, &st))
		return strerror(errno);
	if (!still_has_tail(f, fd)) {
		cli_say(c, "%s was truncated; showing it from its start", f->path);
		f->printed = 0;
		f->tail_len = 0;
	}
	while (f->printed < st.st_size) {
		ssize_t len = pread(fd, chunk, sizeof chunk, f->printed);

		if (len < 0)
			return strerror(errno);
		if (len == 0)
			break;
		f->printed += len;
		f->tail_len = MIN((size_t)len, sizeof f->tail);
		memcpy(f->tail, chunk + len - f->tail_len, f->tail_len);
		size_t shown = f->masks ? mu_mask_unprintable(chunk, (size_t)len, true) : (size_t)len;

		if (fwrite(chunk, shown, 1, f->to) != 1)
			break;
	}
	(void)fflush(f->to);
	return NULL;
}

/* Returns NULL, or why the file PINNED must not be opened. The job's owner has chosen it. Merely opening a device
 * can act on it, and the caller may be able to read files that the owner cannot. */
static const char *refusal(const struct output_file *f, int pinned)
{
	bool may_have_more_rights = f->owner != geteuid() && f->owner != 0;
	struct stat st;

	if (fstat(pinned, &st) || !S_ISREG(st.st_mode))
		return "it is not a regular file";
	if (may_have_more_rights && st.st_uid != f->owner)
		return f->not_owned;
	return NULL;
}

/* Returns -1 after noting the trouble. The file that is checked is the one that is opened, whatever becomes of its
 * path in between. */
static int open_output(struct output_file *f)
{
	int pinned = open(f->path, O_PATH | O_CLOEXEC), fd = -1;
	char again[32];

	f->trouble = pinned >= 0 ? refusal(f, pinned) : NULL;
	f->is_hopeless = f->trouble != NULL;
	if (pinned >= 0 && !f->trouble) {
		snprintf(again, sizeof again, "/proc/self/fd/%d", pinned);
		fd = open(again, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	}
	if (fd < 0 && !f->trouble) {
		f->is_hopeless = errno == EACCES;
		f->trouble = strerror(errno);
	}
	if (pinned >= 0)
		close(pinned);
	return fd;
}

/* Each file is opened anew, because only that shows what another host has written over NFS. */
static void print_news(const struct logs *l)
{
	for (struct output_file *f = l->files; f; f = f->next) {
		int fd = open_output(f);

		if (fd < 0)
			continue;
		f->trouble = print_from(l->cli, f, fd);
		close(fd);
	}
}

static bool is_worth_following(const struct logs *l)
{
	if (l->ended || ferror(stdout))
		return false;
	for (const struct output_file *f = l->files; f; f = f->next)
		if (!f->is_hopeless)
			return true;
	return l->files == NULL;
}

static int follow_job(struct logs *l, struct mu_err *err)
{
	int64_t asked_msec = cli_mono_msec();
	int rc = 0;

	while (!rc && is_worth_following(l)) {
		nanosleep(&(struct timespec){.tv_nsec = READ_EVERY_NSEC}, NULL);
		if (cli_mono_msec() - asked_msec >= ASK_EVERY_MSEC) {
			rc = update_again(l, err);
			asked_msec = cli_mono_msec();
		}
		print_news(l);
	}
	return rc;
}

static int report_trouble(const struct logs *l)
{
	int code = ferror(stdout) ? 1 : 0;

	if (!l->files) {
		cli_error(l->cli,
			  l->ended ? "Job %s ended before it ran, or is unknown"
				   : "Job %s has not started; muster logs -f waits for it",
			  l->word);
		return 1;
	}
	for (const struct output_file *f = l->files; f; f = f->next) {
		if (!f->trouble)
			continue;
		cli_error(l->cli, "cannot read %s, the job's output on node %s: %s", f->path, f->node,
			  f->trouble);
		code = 1;
	}
	return code;
}

int muster_logs(struct cli *c, size_t count, char **words)
{
	static char long_form[] = "--follow";
	const char *follow = NULL;
	const struct muster_word list[] = {{"follow", MUSTER_FLAG, &follow}};
	struct mu_err err = {0};

	for (size_t i = 0; i < count; i++)
		if (strcmp(words[i], "-f") == 0)
			words[i] = long_form;
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0)
		return 1;
	if (left != 1) {
		cli_error(c, "usage: muster logs [-f] JOB");
		return 1;
	}
	struct logs l = {.cli = c, .word = words[0]};

	if (life_id(c, l.word, false, &l.job) || cli_job_id_parse(&c->arena, l.word, &l.asked, NULL))
		return 1;
	l.has_own_record = !l.asked.has_task;
	int rc = update(&l, &err);

	if (!rc)
		print_news(&l);
	if (!rc && follow)
		rc = follow_job(&l, &err);
	if (rc)
		cli_error(c, "%s", err.text);
	int code = rc ? 1 : report_trouble(&l);

	mu_arena_free(&l.arena);
	return code;
}
