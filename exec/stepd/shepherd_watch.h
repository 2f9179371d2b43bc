/* exec/stepd/shepherd_watch.h: interface of shepherd_watch.c. */
#ifndef EXEC_STEPD_SHEPHERD_WATCH_H
#define EXEC_STEPD_SHEPHERD_WATCH_H

#include "exec/stepd/shepherd_step.h"

/* LINK is the state of the connection (stream_export). */
void shep_watch_add(struct shep_step *s, int fd, struct mu_view link);
bool shep_watched(const struct shep_step *s);
uint32_t
shep_watch_room(const struct shep_step *s); /* output that every sattach can take; UINT32_MAX: no sattach */
/* A frame for all of them; SPENDS: it is output and within the room. */
void shep_watch_put(struct shep_step *s, uint8_t kind, uint16_t channel, const void *payload, size_t len,
		    bool spends);
void shep_watch_read(struct shep_step *s, struct shep_watch *w);
void shep_watch_turn(struct shep_step *s, int64_t now_boot_usec); /* grants, cuts off who stalls, writes */
int64_t shep_watch_due(const struct shep_step *s);
void shep_watch_last(struct shep_step *s); /* the step is over: what they have not read waits a little */
/* Keeps the last few KiB of the output that has been sent, for a sattach that comes later. */
void shep_watch_remember(struct shep_step *s, uint8_t kind, uint16_t task, struct mu_view output);

#endif
