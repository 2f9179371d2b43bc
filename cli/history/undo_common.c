/* cli/history/undo_common.c: helpers that build the steps of an undo plan. */
#include <inttypes.h>
#include <string.h>

#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/history/undo.h"
#include "proto/base/printable.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"

void undo_put(struct undo *u, Mu__Request *request, const char *text)
{
	if (u->steps == u->step_cap) {
		struct undo_step *more =
		    mu_arena_alloc(&u->c->arena, (u->step_cap = 2 * u->step_cap + 16) * sizeof *more);

		u->step = u->steps ? memcpy(more, u->step, u->steps * sizeof *more) : more;
	}
	u->cannot += !request;
	u->step[u->steps++] = (struct undo_step){.text = mu_mask_string(mu_arena_strdup(&u->c->arena, text)),
						 .request = request};
}

void undo_warn(struct undo *u, const char *text)
{
	undo_put(u, NULL, text);
	u->step[u->steps - 1].warning = true;
	u->warnings++;
}

static struct settings settings_of(struct undo *u, const void *row, const char *skip)
{
	struct settings s = {.arena = &u->c->arena};

	settings_add_message(&s, row, skip);
	return s;
}

void undo_warn_of_changes(struct undo *u, const char *title, const void *before, const void *after,
			  const void *now, const char *skip)
{
	struct settings was = settings_of(u, before, skip), left = settings_of(u, after, skip),
			is = settings_of(u, now, skip);
	struct settings by_event = settings_changes(&was, &left), later = settings_changes(&left, &is);

	for (size_t i = 0; after && now && i < later.count; i++) {
		const struct setting *change = &later.item[i],
				     *undone = settings_find(&by_event, change->name);
		struct mu_buf text = {0};

		if (before && (!undone || undo_same(undone->old, change->value)))
			continue;
		mu_buf_printf(&text, "this overwrites a later change of %s (", title);
		setting_print(&later, change, &text);
		mu_buf_str(&text, ")");
		undo_warn(u, undo_taken(u, &text));
	}
}

void undo_note_restored(struct undo *u, uint32_t cancelled, uint32_t job, const char *tasks)
{
	struct undo_restored note = {job, tasks, mu_map_get_u64(&u->restored, cancelled)};

	if (!note.next || note.next->job != job)
		mu_map_put_u64(&u->restored, cancelled, mu_arena_dup(&u->c->arena, &note, sizeof note));
}

Mu__Event *undo_step_event(struct undo *u, Mu__Event__KindCase kind, const char *text)
{
	Mu__Request *r = mu_arena_alloc(&u->c->arena, sizeof *r);

	mu__request__init(r);
	r->ask_case = MU__REQUEST__ASK_EVENT;
	r->event = mu_arena_alloc(&u->c->arena, sizeof *r->event);
	mu__event_ask__init(r->event);
	r->event->event = mu_arena_alloc(&u->c->arena, sizeof *r->event->event);
	mu__event__init(r->event->event);
	r->event->event->kind_case = kind;
	r->event->event->has_undoes = true;
	r->event->event->undoes = u->pos;
	undo_put(u, r, text);
	return r->event->event;
}

int undo_rows_at(struct undo *u, enum undo_when when, Mu__What what, const ProtobufCMessageDescriptor *type,
		 void ***ret, size_t *ret_count, struct mu_err *err)
{
	u->c->exact_text = true; /* These values are restored. undo_put masks what is printed. */
	u->c->at =
	    when == UNDO_NOW || u->pos < 2
		? NULL
		: mu_arena_printf(&u->c->arena, "@%" PRIu64, when == UNDO_BEFORE ? u->pos - 1 : u->last_pos);
	int rc = cli_query_rows(u->c, what, type, ret, ret_count, err);
	u->c->at = NULL;
	return rc;
}

bool undo_same(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

const char *undo_text_of(const void *row, const ProtobufCFieldDescriptor *f)
{
	return f ? mu_field_pointer(row, f, 0) : NULL;
}

/* FROM's field, which is there, to field F of TO; both of one type and label. */
void undo_take(const ProtobufCMessage *from, const ProtobufCFieldDescriptor *g, ProtobufCMessage *to,
	       const ProtobufCFieldDescriptor *f)
{
	mu_field_set(to, f, mu_field_at(from, g, 0), mu_field_count(from, g));
}

void undo_list(struct mu_buf *text, const char *word)
{
	mu_buf_printf(text, "%s%s", text->len ? ", " : "", word);
}

static struct settings setting_of_field(struct undo *u, const ProtobufCMessage *m,
					const ProtobufCFieldDescriptor *f)
{
	ProtobufCMessage *only = mu_arena_alloc(&u->c->arena, m->descriptor->sizeof_message);

	protobuf_c_message_init(m->descriptor, only);
	if (mu_field_count(m, f))
		undo_take(m, f, only, f);
	return settings_of(u, only, "");
}

void undo_list_change(struct undo *u, struct mu_buf *text, const ProtobufCMessage *from,
		      const ProtobufCMessage *to, const ProtobufCFieldDescriptor *f)
{
	struct settings old = setting_of_field(u, from, f), restored = setting_of_field(u, to, f);
	struct settings changes = settings_changes(&old, &restored);

	if (!changes.count)
		undo_list(text, settings_name(from->descriptor, f, &u->c->arena));
	for (size_t i = 0; i < changes.count; i++) {
		undo_list(text, "");
		setting_print(&changes, &changes.item[i], text);
	}
}

char *undo_taken(struct undo *u, struct mu_buf *text)
{
	char *own =
	    mu_arena_printf(&u->c->arena, "%.*s", (int)text->len, text->len ? (const char *)text->data : "");

	mu_buf_free(text);
	return own;
}

static void pack_field(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	ProtobufCMessage *only = mu_arena_alloc(&arena, m->descriptor->sizeof_message);

	protobuf_c_message_init(m->descriptor, only);
	undo_take(m, f, only, f);
	mu_pb_pack(only, out);
}

bool undo_same_field(const ProtobufCMessage *a, const ProtobufCMessage *b, const ProtobufCFieldDescriptor *f)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf x = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf y = {0};

	if (mu_field_count(a, f))
		pack_field(a, f, &x);
	if (mu_field_count(b, f))
		pack_field(b, f, &y);
	return x.len == y.len && (!x.len || memcmp(x.data, y.data, x.len) == 0);
}

void undo_add_tasks(struct mu_bits *set, const char *list)
{
	struct mu_array array;

	if (!list || mu_array_parse(list, UINT32_MAX, &array, NULL))
		return;
	mu_bits_or(set, &array.tasks);
	mu_array_free(&array);
}

uint32_t undo_job_family(const Mu__JobRow *j)
{
	return j->het_job ? j->het_job : cli_job_family(j);
}

const char *undo_tasks_text(struct undo *u, const struct mu_bits *tasks, uint32_t throttle)
{
	struct mu_buf text = {0};

	mu_array_print(tasks, throttle, &text);
	return undo_taken(u, &text);
}

const char *undo_job_label(struct undo *u, const Mu__JobRow *j, const struct mu_bits *tasks)
{
	return j->array_job
		   ? mu_arena_printf(&u->c->arena, "%u_[%s]", j->array_job, undo_tasks_text(u, tasks, 0))
		   : mu_arena_printf(&u->c->arena, "%u", j->id);
}

void undo_add_row_tasks(struct mu_bits *set, const Mu__JobRow *j)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct mu_tasks all;
	struct mu_runs runs;

	if (j->has_array_task) {
		mu_bits_set(set, j->array_task);
	} else if (j->array_job && !mu_tasks_parse(j->spec->array, UINT32_MAX, &all, NULL)) {
		if (mu_runs_unpack(j->array_run, j->n_array_run, all.total, &runs))
			mu_runs_print(&runs, &all, 0, &list);
		undo_add_tasks(set, (char *)list.data);
		mu_runs_free(&runs);
		mu_tasks_free(&all);
	}
}
