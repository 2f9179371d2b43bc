/* See reservations.h. */
#include "cli/move/reservations.h"

#include <string.h>

#include "cli/client/people.h"
#include "cli/move/queue.h"
#include "cli/scontrol/reservation.h"

enum { WORDS_MAX = 24 };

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

static void create(struct move *m, const char *name, const char *line)
{
	/* QOS and AllowedPartitions are limits since 25.11. Refusing them is better than a copy that admits more jobs. */
	static const char *const copied[] = {
	    "QOS",	"AllowedPartitions", "Users",	      "Groups",	       "Accounts",
	    "Licenses", "Features",	     "PartitionName", "MaxStartDelay", "BurstBuffer"};
	struct command c = {.shown = line, .word = {"create", "reservation"}, .count = 2};
	const char *flags = shown(&c, "Flags"), *comment = strstr(line, " Comment=");
	struct mu_err why = {0};

	add(&c, "ReservationName", name);
	add_times(&c, flags);
	add_flags(&c, m->is_snapshot ? "IGNORE_JOBS" : "");
	for (size_t i = 0; i < sizeof copied / sizeof *copied; i++)
		add(&c, copied[i], shown(&c, copied[i]));
	if (strstr(flags, "REPLACE"))
		add(&c, "NodeCnt", shown(&c, "NodeCnt"));
	else
		add(&c, "Nodes",
		    strstr(flags, "ALL_NODES") || strstr(flags, "PART_NODES") ? "ALL" : shown(&c, "Nodes"));
	const char *gpus = reserved_gpus(&c);
	bool has_devices = !*gpus && strstr(shown(&c, "TRES"), "gres/");

	if (*shown(&c, "CoreIDs") && !has_devices) {
		add(&c, "CoreCnt", shown(&c, "CoreCnt"));
		add(&c, "TRES", gpus);
	}
	add(&c, "Comment", comment ? comment + strlen(" Comment=") : "");
	if (own_scontrol(m, c.word, &why)) {
		move_report("Reservation %s: not created: %s; repeat the import later, or create it yourself",
			    name, why.text);
		m->problems++;
	} else {
		move_report("Reservation %s: %s%s", name, m->plan ? "would be created" : "created",
			    has_devices ? ", with the whole nodes of its devices" : "");
	}
	mu_arena_free(&c.arena);
}

int move_reservations(struct move *m, struct mu_err *err)
{
	static const char key[] = "ReservationName=";
	struct mu_arena *arena = &m->cli->arena;
	Mu__ReservationRow **own;
	size_t count;
	char *rest;

	if (slurm_run(m, WORDS("scontrol", "show", "reservation", "--oneliner"), arena, &rest, err) ||
	    cli_reservations(m->cli, &own, &count, err))
		return err->code;
	for (const char *line; (line = strsep(&rest, "\n"));) {
		const char *settings = strstr(line, " StartTime=");

		if (strncmp(line, key, strlen(key)) != 0 || !settings)
			continue;
		line += strlen(key);
		const char *name = mu_arena_printf(arena, "%.*s", (int)(settings - line), line);
		bool wanted =
		    queue_number(slurm_value(settings, " EndTime=", arena)) * MOVE_USEC > cli_now_usec();

		for (size_t i = 0; i < count && wanted; i++)
			wanted = strcmp(own[i]->name, name) != 0;
		if (wanted)
			create(m, name, settings);
	}
	return 0;
}
