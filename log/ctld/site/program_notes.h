/* log/ctld/site/program_notes.h: keeps a new leader from repeating a program that an earlier leader has started.
 *
 * The cluster state says which power programs and completion scripts are due, until their result is logged. So every
 * controller lists those that it has started in its PeerStatus, with their results. For work that was due before its
 * election, a leader waits for these lists. It starts only what none of them has, and logs the results that they bring.
 * A controller that stays silent is taken to have lost its host, and its programs run again. Core thread only. */
#ifndef LOG_CTLD_SITE_PROGRAM_NOTES_H
#define LOG_CTLD_SITE_PROGRAM_NOTES_H

#include "log/ctld/site/program.h"

/* Call this when the controller becomes ready to lead. */
void ctl_notes_elected(struct ctl *c);
void ctl_notes_housekeeping(struct ctl *c);
void ctl_notes_describe(struct ctl *c, struct mu_arena *arena, Mu__PeerStatus *status);

/* An earlier leader may have started what became due up to this position. */
uint64_t ctl_notes_inherited_pos(void);

/* Whether every other controller has sent its list in this term, or has been silent for PATIENCE_SEC. */
bool ctl_notes_complete(struct ctl *c, int64_t patience_sec);

/* The programs of KIND on all controllers. They are valid until the loop goes on. */
size_t ctl_notes_list(struct ctl *c, enum ctl_program_kind kind, struct mu_arena *arena,
		      const Mu__ProgramNote **ret);

#endif
