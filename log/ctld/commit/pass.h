/* log/ctld/commit/pass.h: interface of pass.c. */
#ifndef LOG_CTLD_COMMIT_PASS_H
#define LOG_CTLD_COMMIT_PASS_H

#include "log/ctld/runtime/ctld.h"

/* Reads how often this controller died while it folded a position, and which ones it passes over. MU_ECORRUPT with a sentence for the
 * operator where it died twice at one that is still ahead: then it stays down. After State is loaded, before the replica opens. */
int ctl_pass_open(struct ctl *c, struct mu_err *err);
/* The operator's word, while the controller is down: it passes over POS from its next start on. MU_EINVAL where it did not die twice
 * there or CHAIN is not the chain value of POS; MU_EEXIST where the word was given. */
int ctl_pass_word(struct ctl *c, uint64_t pos, const char *chain, struct mu_err *err);
/* Around all that the core does with a committed entry. True: it is to be passed over. */
bool ctl_pass_begin(struct ctl *c, uint64_t pos, const struct log_entry *entry, const struct mu_hash *chain);
void ctl_pass_end(struct ctl *c, uint64_t pos, bool passed);
void ctl_pass_event(struct ctl *c,
		    struct mu_view bytes); /* one that was folded: it may be the record of a word */
bool ctl_pass_holds(
    struct ctl
	*c); /* a newly elected leader waits for the majority's agreement; ctl_elected is called again */
void ctl_pass_housekeeping(struct ctl *c);
void ctl_pass_from_peer(struct ctl *c, struct mu_view bytes, struct log_reply_to *reply);

/* Marks that the scheduler runs over POS, or with 0 that it has returned. After a crash in between, the next start names
 * --no-scheduling. */
void ctl_pass_deciding(struct ctl *c, uint64_t pos);
/* Projector thread: the same for a batch that ends at POS. After a crash in between, its entries are isolated: the core
 * waits for each to be written before ctl_pass_end, so that further crashes count against the entry that causes them. */
void ctl_pass_writing(struct ctl *c, uint64_t pos);
/* Projector thread, before it ends the process for a fault of the storage, which is no entry's. */
void ctl_pass_write_failed(struct ctl *c);
bool ctl_pass_isolates(const struct ctl *c, uint64_t pos);
void ctl_pass_end_isolation(struct ctl *c);

#endif
