/* See reservations.h. */
#include "cli/move/reservations.h"

#include <string.h>

#include "cli/client/people.h"
#include "cli/move/marks.h"
#include "cli/move/queue.h"
#include "cli/scontrol/reservation.h"
#include "proto/base/compare.h"
#include "proto/config/keys.h"

enum { WORDS_MAX = 48, FIRST_SETTING = 3 /* after create reservation ReservationName= */ };

struct command {
	struct mu_arena arena;
	const char *shown; /* Slurm's line */
	const char *word[WORDS_MAX];
	size_t count;
};

static void add(struct command *c, const char *key, const char *value)
{
	if (*value)
		c->word[c->count++] = mu_arena_printf(&c->arena, "%s=%s", key, value);
}

static char *shown(struct command *c, const char *key)
{
	return slurm_value(c->shown, mu_arena_printf(&c->arena, " %s=", key), &c->arena);
}

static void add_times(struct command *c, const char *flags)
{
	int64_t now = cli_now_usec() / MOVE_USEC, start = queue_number(shown(c, "StartTime"));
	char date[32];

	if (strstr(flags, "TIME_FLOAT")) {
		add(c, "StartTime",
		    mu_arena_printf(&c->arena, "now+%lld", (long long)(start > now ? start - now : 0)));
		add(c, "Duration", shown(c, "Duration"));
		return;
	}
	mu_date_print(start * MOVE_USEC, &cli_zone, date);
	/* One that repeats must keep its time of day. */
	bool repeats = strstr(flags, "HOURLY") || strstr(flags, "DAILY") || strstr(flags, "WEEK");
	add(c, "StartTime", start > now || repeats ? date : "now");
	mu_date_print(queue_number(shown(c, "EndTime")) * MOVE_USEC, &cli_zone, date);
	add(c, "EndTime", date);
}

/* SPEC_NODES and ALL_NODES only say how the nodes were named. */
static void add_flags(struct command *c, const char *list)
{
	for (char *rest = shown(c, "Flags"), *flag; (flag = strsep(&rest, ","));)
		if (*flag && strcmp(flag, "SPEC_NODES") != 0 && strcmp(flag, "ALL_NODES") != 0)
			list = mu_arena_printf(&c->arena, "%s%s%s", list, *list ? "," : "", flag);
	add(c, "Flags", list);
}

/* The GPUs of TRES, or "" unless they are its only devices. */
static const char *reserved_gpus(struct command *c)
{
	const char *first = strstr(shown(c, "TRES"), "gres/");

	if (!first || strncmp(first, "gres/gpu", strlen("gres/gpu")) != 0 || strstr(first, ",gres/"))
		return "";
	return mu_arena_printf(&c->arena, "%.*s", (int)strcspn(first, ","), first);
}

/* Adds the settings of Slurm's line. Returns whether the copy has whole nodes instead of devices. */
static bool add_settings(struct command *c, bool is_snapshot)
{
	/* QOS and AllowedPartitions are limits since 25.11. Refusing them is better than a copy that admits more jobs. */
	static const char *const copied[] = {
	    "QOS",	"AllowedPartitions", "Users",	      "Groups",	       "Accounts",
	    "Licenses", "Features",	     "PartitionName", "MaxStartDelay", "BurstBuffer"};
	const char *flags = shown(c, "Flags"), *comment = strstr(c->shown, " Comment=");

	add_times(c, flags);
	add_flags(c, is_snapshot ? "IGNORE_JOBS" : "");
	for (size_t i = 0; i < sizeof copied / sizeof *copied; i++)
		add(c, copied[i], shown(c, copied[i]));
	if (strstr(flags, "REPLACE"))
		add(c, "NodeCnt", shown(c, "NodeCnt"));
	else
		add(c, "Nodes",
		    strstr(flags, "ALL_NODES") || strstr(flags, "PART_NODES") ? "ALL" : shown(c, "Nodes"));
	const char *gpus = reserved_gpus(c);
	bool has_devices = !*gpus && strstr(shown(c, "TRES"), "gres/");

	if (*shown(c, "CoreIDs") && !has_devices) {
		add(c, "CoreCnt", shown(c, "CoreCnt"));
		add(c, "TRES", gpus);
	}
	add(c, "Comment", comment ? comment + strlen(" Comment=") : "");
	return has_devices;
}

struct copier {
	struct move *move;
	struct marks marks;
	struct mu_map own, in_slurm; /* sets of the names of marks */
};

static void copier_done(struct copier *p)
{
	marks_done(&p->marks);
	mu_map_clear(&p->own);
	mu_map_clear(&p->in_slurm);
}

static const char *mark_name(const struct copier *p, const char *name)
{
	return mu_arena_printf(&p->move->cli->arena, MARKS_OF_RESERVATIONS "%s", name);
}

/* Runs scontrol, and reports that the reservation NAME is now DONE, or is not. */
static bool run(struct move *m, const char *const *words, const char *name, const char *done,
		const char *note)
{
	struct mu_err why = {0};

	if (!own_scontrol(m, words, &why)) {
		move_report("Reservation %s: %s%s%s", name, m->plan ? "would be " : "", done, note);
		return true;
	}
	move_report("Reservation %s: not %s: %s; repeat the import later, or do that yourself", name, done,
		    why.text);
	m->problems++;
	return false;
}

/* Turns the creation C into an update of what differs from MARK, which may be NULL. False if nothing does. */
static bool make_update(struct command *c, const Mu__SyncMark *mark, const Mu__ReservationRow *own)
{
	const struct command creation = *c;
	char *const *old = mark ? mark->setting : NULL;
	size_t old_count = mark ? mark->n_setting : 0;
	const char *flags = shown(c, "Flags");

	c->word[0] = "update";
	c->count = FIRST_SETTING;
	for (size_t i = FIRST_SETTING; i < creation.count; i++) {
		const char *word = creation.word[i];
		bool has_begun = own->active && strcmp(word, "StartTime=now") == 0;

		if (!mu_is_among(old, old_count, word) && !has_begun)
			c->word[c->count++] = word;
	}
	for (size_t i = 0; i < old_count && c->count < WORDS_MAX - 1; i++) {
		char *value = mu_arena_strdup(&c->arena, old[i]), *key = strsep(&value, "=");

		if (mu_list_has("Users,Groups,Accounts,Licenses,Features,MaxStartDelay", key) &&
		    !*shown(c, key))
			c->word[c->count++] =
			    mu_arena_printf(&c->arena, "%s=%s", key, strcmp(key, "MaxStartDelay") ? "" : "0");
		if (strcmp(key, "Comment") == 0 && !strstr(c->shown, " Comment="))
			c->word[c->count++] = "Comment=";
		for (char *flag;
		     strcmp(key, "Flags") == 0 && c->count < WORDS_MAX - 1 && (flag = strsep(&value, ","));)
			if (!mu_list_has(flags, flag))
				add(c, "Flags-", flag);
	}
	c->word[c->count] = NULL;
	return c->count > FIRST_SETTING;
}

/* The mark has the settings that Muster was last given. */
static int copy(struct copier *p, const char *name, const char *line, struct mu_err *err)
{
	struct move *m = p->move;
	struct command c = {.shown = line, .word = {"create", "reservation"}, .count = 2};
	const char *id = mark_name(p, name);
	const Mu__ReservationRow *own = mu_map_get_str(&p->own, id);

	mu_map_put_str(&p->in_slurm, id, p);
	marks_put_pending(&p->marks, id);
	if (!m->plan && marks_save(&p->marks, err))
		return err->code;
	add(&c, "ReservationName", name);
	const char *note = add_settings(&c, m->is_snapshot) ? ", with the whole nodes of its devices" : "";
	size_t count = c.count - FIRST_SETTING;
	char **settings = (char **)mu_arena_alloc(&m->cli->arena, count * sizeof *settings);

	for (size_t i = 0; i < count; i++)
		settings[i] = mu_arena_strdup(&m->cli->arena, c.word[FIRST_SETTING + i]);
	bool is_current = own && !make_update(&c, marks_get(&p->marks, id), own);

	if (is_current || run(m, c.word, name, own ? "updated" : "created", note))
		marks_put(&p->marks, id, settings, count);
	mu_arena_free(&c.arena);
	return 0;
}

static void remove_gone(struct copier *p)
{
	for (const Mu__SyncMark *mark = NULL; (mark = marks_next(&p->marks, mark));) {
		if (!mu_starts_with(mark->name, MARKS_OF_RESERVATIONS) ||
		    mu_map_get_str(&p->in_slurm, mark->name))
			continue;
		const char *name = mark->name + strlen(MARKS_OF_RESERVATIONS);
		const char *word = mu_arena_printf(&p->move->cli->arena, "ReservationName=%s", name);

		if (!mu_map_get_str(&p->own, mark->name) ||
		    run(p->move, WORDS("delete", word), name, "deleted", ""))
			marks_remove(&p->marks, mark->name);
	}
}

int move_reservations(struct move *m, struct mu_err *err)
{
	static const char key[] = "ReservationName=";
	MU_CLEANUP(copier_done) struct copier p = {.move = m, .marks = {.cli = m->cli}};
	struct mu_arena *arena = &m->cli->arena;
	Mu__ReservationRow **own;
	size_t count;
	char *rest;

	if (slurm_run(m, WORDS("scontrol", "show", "reservation", "--oneliner"), arena, &rest, err) ||
	    cli_reservations(m->cli, &own, &count, err) || marks_load(&p.marks, err))
		return err->code;
	bool is_answered = *rest; /* Slurm says so if it has none. */

	if (is_answered && rest[strlen(rest) - 1] != '\n')
		return mu_fail(err, MU_EIO, "Slurm's list of reservations is cut off; repeat the command");
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&p.own, mark_name(&p, own[i]->name), own[i]);
	for (const char *line; (line = strsep(&rest, "\n"));) {
		const char *settings = strstr(line, " StartTime=");

		if (!mu_starts_with(line, key) || !settings)
			continue;
		line += strlen(key);
		const char *name = mu_arena_printf(arena, "%.*s", (int)(settings - line), line);
		int64_t end_usec = queue_number(slurm_value(settings, " EndTime=", arena)) * MOVE_USEC;

		if (end_usec > cli_now_usec() && copy(&p, name, settings, err))
			return err->code;
	}
	if (is_answered)
		remove_gone(&p);
	return m->plan ? 0 : marks_save(&p.marks, err);
}
