/* cli/history/undo.h: what the files of muster undo share: the plan that they make, and the reading of rows as they
 * were. */
#ifndef CLI_UNDO_H
#define CLI_UNDO_H

#include "cli/client/cli.h"
#include "cli/history/caller_level.h"
#include "cli/history/settings.h"
#include "proto/base/bits.h"
#include "proto/base/map.h"

struct undo_step {
	const char *text;
	Mu__Request *request; /* NULL: it cannot be made up for */
	bool warning;	      /* without a request: another step overwrites this later change */
	uint32_t restores;    /* the cancelled job or array that it submits again */
	const char *tasks;    /* of that array */
	char **dependency;    /* in the request; it may name such jobs */
};
/* The new job for a cancelled one. The tasks of an array may become several. */
struct undo_restored {
	uint32_t job; /* 0: the submission failed */
	const char *tasks; /* of an array, as in --array */
	struct undo_restored *next;
};
struct undo {
	struct cli *c;
	enum caller_level level;
	uint64_t pos; /* of the command's first event */
	uint32_t n;
	Mu__Event *event;
	Mu__Event **events; /* all of the command, in order; of a cancellation only EVENT */
	size_t event_count;
	uint64_t last_pos; /* of the last of EVENTS */
	int64_t time_usec;
	bool mixed_accounts;	/* other commands changed accounts in the same entries, or between them */
	struct mu_json *json;	/* NULL: text */
	struct undo_step *step;
	size_t steps, step_cap, cannot, warnings;
	uint64_t to_pos;	/* --to; 0: not given */
	bool running;		/* --running */
	struct mu_map arrays; /* ID of an array with restored tasks -> struct undo_array (undo_depend.h) */
	struct mu_map restored; /* cancelled job -> struct undo_restored */
};

enum undo_when { UNDO_BEFORE, UNDO_AFTER, UNDO_NOW };

#define UNDO_CANNOT(u, ...) undo_put((u), NULL, mu_arena_printf(&(u)->c->arena, __VA_ARGS__))
#define UNDO_NEW(u, type, init) mu_arena_dup(&(u)->c->arena, &(type)init, sizeof(type))

/* Adds a step; REQUEST NULL: it cannot be made up for. Both are borrowed. */
void undo_put(struct undo *u, Mu__Request *request, const char *text);
/* Adds a warning, which stops --apply unless --force is given. */
void undo_warn(struct undo *u, const char *text);
/* Warns of each setting of TITLE that has changed between AFTER, which the event left, and NOW, and is about to be
 * overwritten: those that the event changed from BEFORE, or all of them if BEFORE is NULL. The three are rows of one
 * type, whose fields SKIP (settings.h) do not count. */
void undo_warn_of_changes(struct undo *u, const char *title, const void *before, const void *after, const void *now,
			  const char *skip);
void undo_note_restored(struct undo *u, uint32_t cancelled, uint32_t job, const char *tasks);
/* Adds a step that is an event of KIND; the caller gives it its body. */
Mu__Event *undo_step_event(struct undo *u, Mu__Event__KindCase kind, const char *text);
/* All rows of a kind before the command, after it, or now; in the arena. */
int undo_rows_at(struct undo *u, enum undo_when when, Mu__What what, const ProtobufCMessageDescriptor *type,
		 void ***ret, size_t *ret_count, struct mu_err *err);
/* NULL is the empty text. */
bool undo_same(const char *a, const char *b);
/* Fields of any message, by their descriptors. */
const char *undo_text_of(const void *row, const ProtobufCFieldDescriptor *f);
void undo_take(const ProtobufCMessage *from, const ProtobufCFieldDescriptor *g, ProtobufCMessage *to,
	       const ProtobufCFieldDescriptor *f);
/* Whether two messages of one type are equal in field F. */
bool undo_same_field(const ProtobufCMessage *a, const ProtobufCMessage *b, const ProtobufCFieldDescriptor *f);
/* The ID of J's array or heterogeneous job, or else its own. */
uint32_t undo_job_family(const Mu__JobRow *j);
/* Add to SET the task indexes of LIST (such as "1-4,7"; may be NULL), or those of the row J. */
void undo_add_tasks(struct mu_bits *set, const char *list);
void undo_add_row_tasks(struct mu_bits *set, const Mu__JobRow *j);
/* In the arena. THROTTLE 0: none. */
const char *undo_tasks_text(struct undo *u, const struct mu_bits *tasks, uint32_t throttle);
/* "12", or with TASKS of an array "12_[1-4]". */
const char *undo_job_label(struct undo *u, const Mu__JobRow *j, const struct mu_bits *tasks);
/* Appends WORD to a list between commas. */
void undo_list(struct mu_buf *text, const char *word);
/* Appends field F as "Name: value in FROM -> value in TO" to such a list. Both messages have F's type. */
void undo_list_change(struct undo *u, struct mu_buf *text, const ProtobufCMessage *from, const ProtobufCMessage *to,
		      const ProtobufCFieldDescriptor *f);
/* Moves TEXT into the arena. */
char *undo_taken(struct undo *u, struct mu_buf *text);

/* Plans for an event of sacctmgr. 0, or why rows could not be had. */
int undo_accounts(struct undo *u, struct mu_err *err);

/* undo @POS[.N]|--last --plan|--apply: events that make up for one that was a mistake. */
int muster_undo(struct cli *c, size_t count, char **words);

#endif
