/* log/tools/archive/capture_main.c: see capture.h. Where the decision stands is looked up here; what of State it needs is
 * sched/sim/capture's. */
#include "log/tools/archive/capture.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/progress.h"
#include "log/os/files.h"
#include "log/shared/setup.h"
#include "log/tools/common/here.h"
#include "log/tools/common/words.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/units.h"
#include "query/audit/history.h"
#include "sched/sim/capture.h"

static const char USAGE[] =
    "Usage: muster capture JOB|@POSITION FILE [--from DIR] [--tries N]\n"
    "       muster capture check FILE\n"
    "Save a scheduling decision and the minimal state needed to reproduce it: the\n"
    "decision that started JOB, the latest one about a pending JOB, or everything\n"
    "decided at POSITION. Names are anonymized; free text, paths, scripts and keys\n"
    "are removed. check reproduces the decision and reports equal or different.\n"
    "  --from DIR   a backup or StateSaveLocation (default: the local controller,\n"
    "               which requires an administrator and is logged)\n"
    "  --tries N    maximum scheduler runs used to minimize the state (default: 600)\n"
    "  --name NAME  controller name\n"
    "  -f FILE      configuration file\n";

enum { TRIES = 600, ASK_MSEC = 30000, RECORD_HEAD = 12, HIST_HEAD = 17, FILE_MAX = 1 << 30 };

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: capture: %s\n", err->text);
	return 1;
}

/* ---- which decision ---- */
struct search {
	uint32_t job; /* 0: any */
	Mu__Event *found;
	struct mu_arena *arena;
};

static bool speaks_of(const Mu__Decided *d, uint32_t job)
{
	bool yes = !job;

	for (size_t i = 0; i < d->n_start; i++) {
		yes = yes || d->start[i]->job == job;
		for (size_t k = 0; k < d->start[i]->n_with; k++)
			yes = yes || d->start[i]->with[k]->job == job;
	}
	for (size_t i = 0; i < d->n_reason; i++)
		yes = yes || d->reason[i]->job == job;
	for (size_t i = 0; i < d->n_plan; i++)
		yes = yes || d->plan[i]->job == job;
	return yes;
}

static int look(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	struct search *s = arg;

	for (size_t i = 0; i < count && !s->found; i++) {
		Mu__Event *e =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, event[i].data, event[i].len, s->arena);

		if (e && e->kind_case == MU__EVENT__KIND_DECIDED && speaks_of(e->decided, s->job))
			s->found = e;
	}
	return 0;
}

/* The position at which JOB was last started, and the one at which it was submitted; 0 where it was not, or
 * where nobody knows. *RET_ARRAY: its array, or 0. */
static int places(struct view *v, uint32_t job, uint64_t *ret_start, uint64_t *ret_submit,
		  uint32_t *ret_array, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf page = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf cursor = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_state *st = NULL;
	bool more;
	int code = view_load_state(v, &st, err);
	const Mu__JobRow *j = code ? NULL : sch_job(st, job);

	/* The first record of the latest job that has had the ID. */
	mu_put_be64(mu_buf_grow(&cursor, 8), (uint64_t)job << 32);
	for (more = !j; more && !code; mu_buf_reset(&page)) {
		code = view_hist_read(v, &cursor, 1, &page, &more, err);
		if (code || page.len <= RECORD_HEAD + HIST_HEAD || mu_get_be32(page.data) != job)
			break;
		size_t len = mu_get_be32(page.data + 8) - HIST_HEAD;
		const Mu__HistRow *h = (Mu__HistRow *)mu_pb_unpack(
		    &mu__hist_row__descriptor, mu_arena_dup(&arena, page.data + RECORD_HEAD + HIST_HEAD, len), len, &arena);
		if (h && h->job && (!j || h->job->id_pos > j->id_pos))
			j = h->job;
	}
	if (!code && !j)
		code = mu_fail(err, MU_EJOBID, "job %u not found in the recorded history", job);
	if (!code) {
		*ret_start = j->start_pos;
		*ret_submit = j->submit_pos;
		*ret_array = j->array_job;
	}
	sch_state_free(st);
	return code;
}

static int find_job(struct view *v, uint32_t job, struct search *s, struct mu_err *err)
{
	uint64_t start = 0, submit = 0, first = view_archive_first(v);
	uint32_t array = 0;
	int code = places(v, job, &start, &submit, &array, err);

	s->job = job;
	if (!code && start) {
		code = hist_entries(v, start, start, look, s, err);
		if (code || s->found || !array)
			return code;
		s->job = array; /* A task gets its id as it starts: the decision names the row in which it
				   waited. */
		return hist_entries(v, start, start, look, s, err);
	}
	for (uint64_t pos = view_pos(v); !code && !s->found && pos >= submit && pos >= first && pos; pos--)
		code = hist_entries(v, pos, pos, look, s, err);
	return code;
}

/* ---- the verb ---- */
/* The controller of this host writes down who takes what, and refuses those who may not; of another directory
 * the files' owner does. */
static int leave_word(const char *what, const char *path, const char *file, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Config *conf = NULL;
	int code = ctl_load_conf(ctl_conf_path(file), &arena, &conf, err);

	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;

	ask.verb = "taken";
	ask.arg = mu_arena_printf(&arena, "Capture of %s to %s", what, path);
	return code ? code : ctl_here_control(conf, &ask, ASK_MSEC, &arena, err);
}

static int write_file(const char *path, const struct mu_buf *bytes, struct mu_err *err)
{
	FILE *f = fopen(path, "wxe");

	if (!f)
		return mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	bool bad = fwrite(bytes->data, 1, bytes->len, f) != bytes->len;
	if (!fclose(f) && !bad)
		return 0;
	(void)unlink(path);
	return mu_fail(err, MU_EIO, "%s cannot be written", path);
}

static int capture(struct view *v, const char *what, const char *path, uint32_t tries, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct search s = {.arena = &arena};
	struct sch_capture_figures done;
	struct sch_state *basis = NULL;
	int64_t number = 0;
	bool at = *what == '@';
	int code = mu_number_parse(at ? "the position" : "the job", what + at, 1, at ? INT64_MAX : UINT32_MAX,
				   &number, err);

	if (!code)
		code = at ? hist_entries(v, (uint64_t)number, (uint64_t)number, look, &s, err)
			  : find_job(v, (uint32_t)number, &s, err);
	if (!code && !s.found)
		code = mu_fail(err, MU_ENOENT,
			       at ? "no scheduling decision at position %lld"
				  : "no scheduling decision involves job %lld yet",
			       (long long)number);
	if (!code)
		code = view_state_at(v, s.found->decided->basis, &basis, err);
	if (!code)
		code = sch_capture_make(basis, s.found, s.job, tries, &out, &done, err);
	if (!code)
		code = write_file(path, &out, err);
	progress_pause();
	if (!code) {
		printf("%s: scheduling cycle %llu at position %llu, reduced to %u of %u jobs and %u of %u "
		       "nodes in %u scheduler runs\n",
		       path, (unsigned long long)s.found->decided->pass,
		       (unsigned long long)s.found->decided->basis, done.jobs, done.jobs_before, done.nodes,
		       done.nodes_before, done.tries);
	}
	sch_state_free(basis);
	return code;
}

/* ---- checking ---- */
static int read_file(const char *path, struct mu_buf *out, struct mu_err *err)
{
	struct stat st;

	if (stat(path, &st) || !S_ISREG(st.st_mode) || st.st_size > FILE_MAX || files_read(AT_FDCWD, path, 0, FILE_MAX, out))
		return mu_fail(err, MU_EIO, "%s cannot be read", path);
	return 0;
}

bool capture_is(const char *path)
{
	uint8_t head[8];
	struct stat st;
	FILE *f = stat(path, &st) || !S_ISREG(st.st_mode) ? NULL : fopen(path, "re");
	bool yes = f && fread(head, 1, sizeof head, f) == sizeof head && sch_capture_is(head, sizeof head);

	if (f)
		fclose(f);
	return yes;
}

static void show(const char *what, const Mu__Event *e)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_buf_str(&text, "nothing");
	if (e) {
		mu_buf_reset(&text);
		dump_message(&e->base, &text);
	}
	printf("%s%s\n", what, (const char *)text.data);
}

bool capture_versions(const char *path, uint32_t *ret_planner, uint32_t *ret_level)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_err err = {0};

	return !read_file(path, &bytes, &err) && sch_capture_versions(bytes.data, bytes.len, ret_planner, ret_level);
}

int capture_check(const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Event *recorded = NULL, *again = NULL;
	struct mu_err err = {0};
	bool equal = false;
	int code = read_file(path, &bytes, &err);

	if (!code && !sch_capture_is(bytes.data, bytes.len))
		code = mu_fail(&err, MU_EPROTO, "%s is not a capture file", path);
	if (!code)
		code = sch_capture_check(bytes.data, bytes.len, &arena, &equal, &recorded, &again, &err);
	if (code) {
		(void)die(&err);
		return code == MU_EVERSION ? 2 : 1;
	}
	progress_pause();
	printf("%s: %s\n", path, equal ? "equal" : "different");
	if (!equal) {
		show("recorded: ", recorded);
		show("replayed: ", again);
	}
	return equal ? 0 : 1;
}

int capture_main(int argc, char **argv)
{
	const char *from = NULL, *tries = NULL, *name = NULL, *file = NULL;
	const struct ctl_word words[] = {
	    {"from", .text = &from}, {"tries", .text = &tries}, {"name", .text = &name}};
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct view *v = NULL;
	int64_t most = TRIES;
	const char *what = argc > 1 ? argv[1] : "", *path = NULL;

	/* The first word says what; the other is the file. */
	ctl_words("capture", USAGE, words, sizeof words / sizeof *words, &file, &path,
		  argc - (*what && *what != '-'), argv + (*what && *what != '-'));
	if (!path || !*what || *what == '-') {
		fputs(USAGE, stderr);
		return 1;
	}
	if (!strcmp(what, "check"))
		return capture_check(path);
	int code = tries ? mu_number_parse("--tries", tries, 1, 1000000, &most, &err) : 0;
	if (!code && !from)
		code = leave_word(what, path, file, &err);
	if (!code)
		code = ctl_archive_open(from, file, name, &arena, &v, &err);
	if (!code)
		code = capture(v, what, path, (uint32_t)most, &err);
	view_close(v);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}
