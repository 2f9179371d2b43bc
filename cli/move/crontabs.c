/* See crontabs.h. */
#include "cli/move/crontabs.h"

#include <glob.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/move/paths.h"
#include "cli/move/saved.h"
#include "cli/recurring/crontab_file.h"
#include "cli/recurring/crontab_install.h"
#include "log/os/files.h"
#include "proto/base/text_file.h"
#include "proto/value/states.h"

static const char CRON_JOB[] = "\n   CronJob=Yes ";
static const char MARK[] = "#MOVED TO MUSTER: ", STAYS[] = "it belongs to a scrontab table that stays";
/* A file for each owner of a table that has moved. Slurm cannot list its tables. */
#define OWNERS MOVE_SAVED_DIR "/scrontab/"

/* Both sides end a table with a line feed, and Muster stores UTF-8. */
static bool is_same_table(const char *slurm_text, const char *own_text, struct mu_arena *arena)
{
	const char *text = mu_text_to_utf8(slurm_text, strlen(slurm_text), arena);
	size_t common = 0;

	while (text[common] && text[common] == own_text[common])
		common++;
	return !text[common + strspn(text + common, "\n")] &&
	       !own_text[common + strspn(own_text + common, "\n")];
}

/* The table of USER in Slurm, or NULL. scrontab fails in the same way if there is none, and if it is disabled. */
static char *slurm_table_of(const struct move *m, const char *user)
{
	struct mu_err why = {0};
	char *text;

	return slurm_run(m, WORDS("scrontab", "-u", user, "-l"), &m->cli->arena, &text, &why) ? NULL : text;
}

/* With TEXT NULL, removes the table. */
static int set_own_table(const struct move *m, uint32_t uid, const char *text, struct mu_err *err)
{
	struct cli c = cli_child(m->cli, "scrontab", MU_SCRONTAB);
	struct cli_result result = {0};

	c.result = &result;
	int code =
	    text ? crontab_install(&c, uid, "the table", (struct mu_view){(uint8_t *)text, strlen(text)}, err)
		 : crontab_remove(&c, uid, err);

	cli_done(&c);
	mu_buf_free(&result.messages);
	return code;
}

static int disable_in_slurm(const struct move *m, const char *user, const char *text, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf marked = {0};
	const char *path = mu_arena_printf(&m->cli->arena, OWNERS "%s", user);
	int code = files_make_dirs(OWNERS, 0700);

	if (!code)
		code = files_replace(path, 0600, (struct mu_view){0});
	if (code)
		return mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(-code));
	for (const char *line = text; *line;) {
		int len = (int)strcspn(line, "\n");

		mu_buf_printf(&marked, "%s%.*s\n", MARK, len, line);
		line += line[len] ? len + 1 : len;
	}
	return slurm_feed(m, WORDS("scrontab", "-u", user, "-"), (char *)marked.data, err);
}

/* ---- from Slurm ---- */

/* squeue shows no command for the job of a table, but neither does it for one of --wrap. */
static bool may_be_recurring(const struct queue_job *j)
{
	return queue_number(j->field[FIELD_BATCH]) && !*j->field[FIELD_COMMAND] && j->stage == STAGE_NONE;
}

/* Notes the jobs of the table of the owner of FIRST. Returns whether there are any. */
static bool find_jobs(struct move *m, const struct queue_job *first)
{
	bool found = false;

	for (const struct queue_job *j = first; j; j = j->next) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		struct mu_err why = {0};
		char *shown;

		if (!may_be_recurring(j) || strcmp(j->field[FIELD_UID], first->field[FIELD_UID]) != 0 ||
		    slurm_run(m, WORDS("scontrol", "show", "job", j->field[FIELD_ID]), &arena, &shown,
			      &why) ||
		    !strstr(shown, CRON_JOB))
			continue;
		mu_map_put_u64(&m->cron_jobs, j->id, "");
		found = true;
	}
	return found;
}

/* Installing such a table would open a file of its owner's choice as root. A table that does not parse might be one. */
static int check_no_host_file(const char *text, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct crontab *table = mu_arena_alloc(&arena, sizeof *table);

	if (crontab_parse("the table", text, strlen(text), &arena, table, err))
		return err->code;
	for (size_t i = 0; i < table->count; i++) {
		const struct cli_args *options = &table->entry[i].options;

		for (size_t k = 0; k < options->count; k++) {
			const struct cli_given *given = &options->given[k];
			bool is_path = given->value && strchr(given->value, '/');

			if (given->option->id == OPT_nodefile ||
			    (given->option->kind == MU_KIND_HOSTS && is_path))
				return mu_fail(
				    err, MU_EPERM,
				    "it names a file of nodes, which root must not read for its owner");
		}
	}
	return 0;
}

/* Returns why the table stays, or NULL. */
static const char *take_table(struct move *m, uint32_t uid, const char *user, const char *text,
			      bool only_check)
{
	struct mu_arena *arena = &m->cli->arena;
	const char *path = move_find_slurm_path(m, text, arena);
	struct mu_err why = {0};
	char *own = NULL;

	if (path)
		return mu_arena_printf(arena, "it calls Slurm's %.200s by path; its owner must change that",
				       path);
	if (crontab_fetch(m->cli, uid, &own, &why))
		return mu_arena_strdup(arena, why.text);
	if (own && !is_same_table(text, own, arena))
		return "its owner has another table in Muster, and must merge them and remove this one";
	if (!own && check_no_host_file(text, &why))
		return mu_arena_printf(arena,
				       why.code == MU_EPERM ? "%s; the owner can install it in Muster"
							    : "Muster refuses it: %s",
				       why.text);
	if (!own &&
	    (crontab_check_enabled(m->cli, &why) || (!only_check && set_own_table(m, uid, text, &why))))
		return mu_arena_printf(arena, "Muster refuses it: %s", why.text);
	if (!only_check && disable_in_slurm(m, user, text, &why))
		return mu_arena_printf(arena, "it now runs in Muster too, so repeat the import at once: %s",
				       why.text);
	return NULL;
}

static void move_table(struct move *m, const struct queue_job *first, bool only_check)
{
	uint32_t uid = queue_number(first->field[FIELD_UID]);
	const char *user = cli_user_name(&m->cli->arena, uid), *text = slurm_table_of(m, user);

	if (!text || !find_jobs(m, first))
		return;
	const char *obstacle = take_table(m, uid, user, text, only_check);

	if (obstacle) {
		move_report("Table of %s: cannot move: %s", user, obstacle);
		m->problems++;
	} else if (m->plan) {
		move_report("Table of %s: would move", user);
	} else if (!only_check) {
		move_report("Table of %s: moved", user);
	}
}

void move_crontabs(struct move *m, const struct queue *q, bool only_check)
{
	MU_CLEANUP(mu_map_clear) struct mu_map owners = {0};

	for (const struct queue_job *j = q->first; j; j = j->next) {
		bool is_candidate =
		    only_check ? may_be_recurring(j) : mu_map_get_u64(&m->cron_jobs, j->id) != NULL;

		if (is_candidate && !mu_map_put_str(&owners, j->field[FIELD_UID], m))
			move_table(m, j, only_check);
	}
}

/* ---- back to Slurm ---- */

static bool is_marked(const char *text)
{
	for (const char *line = text; *(line += strspn(line, "\n")); line += strcspn(line, "\n"))
		if (strncmp(line, MARK, strlen(MARK)) != 0)
			return false;
	return true;
}

/* Fails unless Slurm's queue shows that UID has no active table. A failure of scrontab does not show that. */
static int check_no_table(const struct move *m, uint32_t uid, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};

	if (queue_read(m, 0, &q, err))
		return err->code;
	for (const struct queue_job *j = q.first; j; j = j->next) {
		char *shown;

		if (!may_be_recurring(j) || queue_number(j->field[FIELD_UID]) != uid)
			continue;
		if (slurm_run(m, WORDS("scontrol", "show", "job", j->field[FIELD_ID]), &q.arena, &shown, err))
			return err->code;
		if (strstr(shown, CRON_JOB))
			return mu_fail(err, MU_EIO,
				       "cannot read its owner's table in Slurm; repeat the command");
	}
	return 0;
}

/* Returns why the table stays, or NULL. */
static const char *give_table(struct move *m, uint32_t uid, const char *user)
{
	struct mu_arena *arena = &m->cli->arena;
	const char *there = slurm_table_of(m, user);
	struct mu_err why = {0};
	char *own = NULL;

	if (crontab_fetch(m->cli, uid, &own, &why))
		return mu_arena_strdup(arena, why.text);
	if (!own)
		return "its owner has removed it";
	if (there && !is_marked(there) && !is_same_table(there, own, arena))
		return "its owner has another table in Slurm";
	if (check_no_host_file(own, &why)) {
		m->problems++;
		return mu_arena_printf(arena, "%s; the owner can install it in Slurm, and remove it here",
				       why.text);
	}
	if (!there && check_no_table(m, uid, &why)) {
		m->problems++;
		return mu_arena_strdup(arena, why.text);
	}
	if (m->plan)
		return NULL;
	m->problems++;
	if (slurm_feed(m, WORDS("scrontab", "-u", user, "-"), own, &why))
		return mu_arena_strdup(arena, why.text);
	if (set_own_table(m, uid, NULL, &why))
		return mu_arena_printf(arena, "it now runs in Slurm too, so repeat the return at once: %s",
				       why.text);
	m->problems--;
	return NULL;
}

static bool is_recurring(const Mu__JobRow *row)
{
	return row->spec && row->spec->cron && !mu_job_state_ended(row->state);
}

static void return_table(struct move *m, uint32_t uid, Mu__JobRow *const *rows, size_t count)
{
	const char *user = cli_user_name(&m->cli->arena, uid);
	const char *obstacle = NULL;

	for (size_t i = 0; i < count; i++)
		if (is_recurring(rows[i]) && rows[i]->uid == uid && rows[i]->state != JOB_PENDING)
			obstacle = "one of its jobs is running";
	if (!obstacle)
		obstacle = give_table(m, uid, user);
	if (obstacle)
		move_report("Table of %s: stays in Muster: %s", user, obstacle);
	else
		move_report("Table of %s: %s", user, m->plan ? "would return" : "returned");
	for (size_t i = 0; i < count; i++)
		if (is_recurring(rows[i]) && rows[i]->uid == uid)
			mu_map_put_u64(&m->cron_jobs, rows[i]->id, obstacle ? (void *)STAYS : "");
}

int return_crontabs(struct move *m, struct mu_err *err)
{
	Mu__JobRow **rows;
	size_t count;

	if (cli_query_rows(m->cli, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, (void ***)&rows, &count,
			   err))
		return err->code;
	for (size_t i = 0; i < count; i++)
		if (is_recurring(rows[i]) && !mu_map_get_u64(&m->cron_jobs, rows[i]->id))
			return_table(m, rows[i]->uid, rows, count);
	return 0;
}

static void restore_table(struct move *m, const char *user)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	char *rest = slurm_table_of(m, user);
	struct mu_err why = {0};

	if (!rest || !is_marked(rest))
		return;
	mu_buf_str(&text, "");
	for (const char *line; (line = strsep(&rest, "\n"));)
		if (*line)
			mu_buf_printf(&text, "%s\n", line + strlen(MARK));
	if (!m->plan && slurm_feed(m, WORDS("scrontab", "-u", user, "-"), (char *)text.data, &why)) {
		move_report("Table of %s: stays disabled: %s", user, why.text);
		m->problems++;
		return;
	}
	move_report("Table of %s: %s as it was when it moved", user, m->plan ? "would return" : "returned");
}

void restore_crontabs(struct move *m)
{
	glob_t found;

	if (glob(OWNERS "*", 0, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		restore_table(m, found.gl_pathv[i] + strlen(OWNERS));
	globfree(&found);
}
