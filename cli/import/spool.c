/* See spool.h. */
#include "cli/import/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/import/convert.h"
#include "cli/move/queue.h"
#include "log/client/progress.h"
#include "log/os/files.h"
#include "proto/base/printable.h"
#include "proto/schema/import_limits.h"
#include "proto/schema/pb.h"

enum { CHUNK_STEP_BYTES = 32 << 10, RUN_BYTES_MAX = MU_IMPORT_EVENT_BYTES - 1024, WARNINGS_MAX = 20 };

/* The job whose steps are being read. The two encodings together are an ImportedRun. */
struct reader {
	struct spool *spool;
	struct mu_arena arena; /* of one record */
	struct convert_context context;
	struct spool_chunk chunk;
	struct mu_buf job, steps;
	bool unwritten;
	bool skipping; /* the steps that follow belong to a job that is not imported */
};

static void reader_done(struct reader *r)
{
	mu_arena_free(&r->arena);
	mu_map_clear(&r->context.uids);
	mu_map_clear(&r->context.logins);
	mu_arena_free(&r->context.names);
	mu_buf_free(&r->job);
	mu_buf_free(&r->steps);
}

static const char *directory(void)
{
	const char *dir = getenv("TMPDIR");

	return dir && *dir ? dir : "/var/tmp";
}

static int io_error(struct mu_err *err)
{
	return mu_fail(err, MU_EIO, "cannot use a temporary file in %s: %s; set TMPDIR to another directory",
		       directory(), strerror(errno));
}

static int create_file(struct spool *s, struct mu_arena *arena, struct mu_err *err)
{
	char *path = mu_arena_printf(arena, "%s/muster-import-XXXXXX", directory());
	int fd = mkostemp(path, O_CLOEXEC);

	if (fd < 0)
		return io_error(err);
	(void)unlink(path);
	s->file = fdopen(fd, "w+");
	if (!s->file)
		abort();
	return 0;
}

void spool_done(struct spool *s)
{
	if (s->file)
		(void)fclose(s->file);
	free(s->cluster);
}

/* ---- writing ---- */

static int write_chunk(struct reader *r, struct mu_err *err)
{
	FILE *file = r->spool->file;

	if (!r->unwritten)
		return 0;
	r->unwritten = false;
	r->chunk.bytes = (uint32_t)(r->job.len + r->steps.len);
	r->spool->bytes += sizeof r->chunk + r->chunk.bytes;
	bool written = fwrite(&r->chunk, sizeof r->chunk, 1, file) == 1 &&
		       (!r->job.len || fwrite(r->job.data, r->job.len, 1, file) == 1) &&
		       (!r->steps.len || fwrite(r->steps.data, r->steps.len, 1, file) == 1);
	mu_buf_reset(&r->steps);
	return written ? 0 : io_error(err);
}

static int check_cluster(struct spool *s, const char *name, struct mu_arena *arena, struct mu_err *err)
{
	if (*name && !s->cluster && !(s->cluster = strdup(name)))
		abort();
	if (!*name || strcasecmp(name, s->cluster) == 0)
		return 0;
	return mu_fail(
	    err, MU_ESYNTAX, "%s; export one cluster at a time",
	    mu_mask_string(mu_arena_printf(
		arena, "the job is of cluster %.64s, and earlier ones are of %.64s", name, s->cluster)));
}

static void count_job(struct spool *s, const Mu__JobRow *j)
{
	if (j->id > s->max_id) {
		s->max_id = j->id;
		s->max_id_usec = j->submit_usec;
	}
	s->unfinished += !j->end_usec;
	if (!j->end_usec)
		return;
	if (!s->runs++ || j->submit_usec < s->first_usec)
		s->first_usec = j->submit_usec;
	if (j->end_usec > s->last_usec)
		s->last_usec = j->end_usec;
}

static int take_job(struct reader *r, const struct export_record *record, struct mu_err *err)
{
	Mu__ImportedRun run = MU__IMPORTED_RUN__INIT;
	int code = write_chunk(r, err);

	code = code ? code : convert_job(record, &r->context, &r->arena, &run.job, err);
	code = code ? code : check_cluster(r->spool, record->field[COLUMN_Cluster], &r->arena, err);
	if (code)
		return code;
	const Mu__JobRow *j = run.job;
	/* The copy of a job that has moved is no run. */
	r->skipping = !j->start_usec && queue_has_mark(record->field[COLUMN_AdminComment]);
	if (r->skipping)
		return 0;
	mu_buf_reset(&r->job);
	if (j->end_usec && mu_pb_pack(&run.base, &r->job) > RUN_BYTES_MAX)
		return mu_fail(err, MU_ESYNTAX, "the job's texts exceed %d bytes", RUN_BYTES_MAX);
	r->chunk = (struct spool_chunk){j->id, j->node_count, .submit_usec = j->submit_usec,
					.start_usec = j->start_usec};
	r->unwritten = true;
	r->skipping = !j->end_usec;
	count_job(r->spool, j);
	return 0;
}

static int take_step(struct reader *r, const struct export_record *record, struct mu_err *err)
{
	Mu__ImportedRun run = MU__IMPORTED_RUN__INIT;
	Mu__StepRow *step = NULL;

	if (r->skipping)
		return 0;
	int code = convert_step(record, &r->context, &r->arena, &step, err);
	if (code || !step)
		return code;
	if (!r->chunk.job || step->job != r->chunk.job)
		return mu_fail(err, MU_ESYNTAX,
			       "a step of job %u does not follow that job; keep sacct's order of lines",
			       step->job);
	run.step = &step;
	run.n_step = 1;
	size_t bytes = mu__imported_run__get_packed_size(&run);
	if (r->job.len + bytes > RUN_BYTES_MAX)
		return mu_fail(err, MU_ESYNTAX, "the texts of the step and its job exceed %d bytes",
			       RUN_BYTES_MAX);
	if (r->steps.len > CHUNK_STEP_BYTES || r->job.len + r->steps.len + bytes > RUN_BYTES_MAX)
		code = write_chunk(r, err);
	mu_pb_pack(&run.base, &r->steps);
	r->unwritten = true;
	r->chunk.steps++;
	r->spool->steps++;
	return code;
}

static int bad_line(struct spool *s, struct cli *c, const char *path, uint64_t line, struct mu_err *err)
{
	int code = mu_wrap(err, "%s:%llu", path, (unsigned long long)line);

	if (!s->skip_bad_lines)
		return code;
	if (s->bad_lines++ < WARNINGS_MAX) {
		progress_pause();
		cli_warning(c, "%s", err->text);
		progress_resume();
	}
	*err = (struct mu_err){0};
	return 0;
}

static int read_records(struct reader *r, struct cli *c, struct export_file *file, const char *path,
			struct mu_err *err)
{
	struct export_record record = {0};

	for (int code; (code = export_next(file, &record, err));) {
		bool is_step = code > 0 && convert_is_step(&record);

		mu_arena_reset(&r->arena);
		if (code > 0)
			code = is_step ? take_step(r, &record, err) : take_job(r, &record, err);
		if (code == MU_ESYNTAX) {
			r->skipping = r->skipping || !is_step;
			code = bad_line(r->spool, c, path, record.line, err);
		}
		if (code)
			return code;
	}
	return write_chunk(r, err);
}

/* The C library takes a zone that it does not know for UTC. */
static int check_zone(const char *zone, struct mu_arena *arena, struct mu_err *err)
{
	char magic[sizeof "TZif"];

	if (!zone || strcmp(zone, "UTC") == 0 ||
	    (files_read_start(mu_arena_printf(arena, "/usr/share/zoneinfo/%s", zone), magic, sizeof magic) >
		 0 &&
	     strcmp(magic, "TZif") == 0))
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "unknown time zone '%s'; use a name in /usr/share/zoneinfo, such as Europe/Berlin",
		       zone);
}

static void set_zone(const char *zone)
{
	if (zone ? setenv("TZ", zone, 1) : unsetenv("TZ"))
		abort();
	tzset();
}

int spool_add(struct spool *s, struct cli *c, const char *path, struct mu_err *err)
{
	MU_CLEANUP(reader_done)
	struct reader r = {.spool = s,
			   .context = {.now_usec = cli_now_usec(), .local_times = s->time_zone != NULL}};
	MU_CLEANUP(export_close) struct export_file *file = NULL;
	int code = s->file ? 0 : create_file(s, &r.arena, err);

	const char *own_zone = mu_arena_strdup(&c->arena, getenv("TZ"));

	code = code ? code : check_zone(s->time_zone, &r.arena, err);
	set_zone(s->time_zone ? s->time_zone : own_zone);
	progress_begin("Checking the export");
	code = code ? code : export_open(path, s->columns, &file, err);
	code = code ? code : read_records(&r, c, file, path, err);
	progress_end();
	set_zone(own_zone);
	return code || fflush(s->file) == 0 ? code : io_error(err);
}

/* ---- reading ---- */

int spool_rewind(struct spool *s, struct mu_err *err)
{
	return fseek(s->file, 0, SEEK_SET) ? io_error(err) : 0;
}

int spool_next(struct spool *s, struct spool_chunk *ret, struct mu_buf *run, struct mu_err *err)
{
	mu_buf_reset(run);
	if (fread(ret, sizeof *ret, 1, s->file) != 1)
		return ferror(s->file) ? io_error(err) : 0;
	return !ret->bytes || fread(mu_buf_grow(run, ret->bytes), ret->bytes, 1, s->file) == 1
		   ? 1
		   : io_error(err);
}

/* Slurm starts again at FirstJobId after MaxJobId. It has done so if the highest ID is in the last tenth of the range,
 * and jobs with IDs below that tenth were submitted later. IDs of a federation are above MaxJobId, and do not count. */
int spool_next_job_id(struct spool *s, uint32_t max_job_id, uint32_t *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf run = {0};
	uint32_t last_tenth = max_job_id - max_job_id / 10, wrapped = 0;
	struct spool_chunk chunk;
	int more = s->max_id < last_tenth ? 0 : spool_rewind(s, err);

	while (s->max_id >= last_tenth && more >= 0 && (more = spool_next(s, &chunk, &run, err)) > 0)
		if (chunk.job < last_tenth && chunk.job > wrapped && chunk.submit_usec > s->max_id_usec)
			wrapped = chunk.job;
	if (more < 0)
		return more;
	*ret = wrapped ? wrapped + 1 : s->max_id < max_job_id ? s->max_id + 1 : 0;
	return 0;
}
