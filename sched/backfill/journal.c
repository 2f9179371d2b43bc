/* sched/backfill/journal.c: see journal.h. */
#include "sched/backfill/journal.h"

#include <assert.h>
#include <string.h>

struct entry {
	void (*undo)(void *arg); /* NULL: a trial begins here */
	uint64_t arg[8];
};

struct saved_field {
	void *field;
	size_t size;
	uint64_t value;
};

size_t sch__journal_begin(struct sch_journal *journal)
{
	size_t mark = journal->entries.len;

	mu_buf_add(&journal->entries, &(struct entry){0}, sizeof(struct entry));
	return mark;
}

void sch__journal_rollback(struct sch_journal *journal, size_t mark)
{
	assert(mark < journal->entries.len);
	journal->is_undoing = true;
	while (journal->entries.len > mark) {
		journal->entries.len -= sizeof(struct entry);
		struct entry *entry = (void *)(journal->entries.data + journal->entries.len);

		if (entry->undo)
			entry->undo(entry->arg);
	}
	journal->is_undoing = false;
}

void sch__journal_done(struct sch_journal *journal)
{
	assert(!journal->entries.len);
	mu_buf_free(&journal->entries);
}

void sch__journal_add(struct sch_journal *journal, void (*undo)(void *arg), const void *arg, size_t size)
{
	if (!sch__in_trial(journal))
		return;
	struct entry *entry = (void *)mu_buf_grow(&journal->entries, sizeof(*entry));

	assert(size <= sizeof entry->arg);
	entry->undo = undo;
	memcpy(entry->arg, arg, size);
}

static void restore_field(void *arg)
{
	const struct saved_field *saved = arg;

	memcpy(saved->field, &saved->value, saved->size);
}

void sch__journal_save(struct sch_journal *journal, void *field, size_t size)
{
	struct saved_field saved = {.field = field, .size = size};

	assert(size <= sizeof saved.value);
	memcpy(&saved.value, field, size);
	sch__journal_add(journal, restore_field, &saved, sizeof saved);
}
