/* log/ctld/site/program_notes.c: see program_notes.h. */
#include "log/ctld/site/program_notes.h"

#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/peer_status.h"
#include "log/raft/generation.h"

static uint64_t inherited_pos;

/* Parallel to the list of members. */
static struct {
	uint64_t id;
	int64_t heard_msec;
	bool has_reported;
} peers[LOG_MEMBERS_MAX];
static size_t peer_count;

static void refresh(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];

	ctl_programs_open(c, c->replica_id ^ log_generation(c->replica));
	peer_count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	for (size_t i = 0; i < peer_count; i++) {
		const Mu__PeerStatus *status = ctl_peer_status(c, members[i].id);
		bool is_current = status && status->program_term >= c->term;

		peers[i].has_reported = is_current || members[i].id == c->replica_id;
		if (peers[i].has_reported || peers[i].id != members[i].id)
			peers[i].heard_msec = ctl_mono_msec();
		peers[i].id = members[i].id;
	}
}

void ctl_notes_elected(struct ctl *c)
{
	inherited_pos = sch_pos(c->st);
	refresh(c);
}

uint64_t ctl_notes_inherited_pos(void)
{
	return inherited_pos;
}

bool ctl_notes_complete(struct ctl *c, int64_t patience_sec)
{
	refresh(c);
	for (size_t i = 0; i < peer_count; i++)
		if (!peers[i].has_reported && ctl_mono_msec() - peers[i].heard_msec < patience_sec * 1000)
			return false;
	return true;
}

static size_t copy_notes(const struct mu_buf *notes, struct mu_arena *arena, Mu__ProgramNote **ret)
{
	*ret = notes->len ? mu_arena_dup(arena, notes->data, notes->len) : NULL;
	return notes->len / sizeof **ret;
}

void ctl_notes_describe(struct ctl *c, struct mu_arena *arena, Mu__PeerStatus *status)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf own = {0};
	Mu__ProgramNote *notes;

	ctl_programs_list(arena, &own);
	status->n_program = copy_notes(&own, arena, &notes);
	status->program =
	    (Mu__ProgramNote **)mu_arena_alloc(arena, (status->n_program + 1) * sizeof(Mu__ProgramNote *));
	for (size_t i = 0; i < status->n_program; i++)
		status->program[i] = &notes[i];
	status->has_program_term = true;
	status->program_term = c->term;
}

size_t ctl_notes_list(struct ctl *c, enum ctl_program_kind kind, struct mu_arena *arena,
		      const Mu__ProgramNote **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	Mu__ProgramNote *notes;
	size_t kept = 0;

	ctl_programs_list(arena, &all);
	for (size_t i = 0; i < peer_count; i++) {
		const Mu__PeerStatus *status = ctl_peer_status(c, peers[i].id);

		for (size_t k = 0; status && k < status->n_program; k++)
			mu_buf_add(&all, status->program[k], sizeof *notes);
	}
	size_t count = copy_notes(&all, arena, &notes);

	for (size_t i = 0; i < count; i++)
		if (notes[i].kind == kind)
			notes[kept++] = notes[i];
	*ret = notes;
	return kept;
}

void ctl_notes_housekeeping(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__ProgramNote *notes;

	refresh(c);
	if (ctl_notes_list(c, CTL_PROGRAM_QUEUED, &arena, &notes) == 0)
		ctl_programs_start_queued();
}
