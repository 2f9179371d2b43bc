/* log/ctld/watch/links.h: finds links between controllers that lose only large packets, as after a wrong MTU.
 *
 * Heartbeats pass such a link, so Raft sees no fault, while forwarded writes and replication stall. Every few seconds a
 * controller sends each peer an empty probe and then a large one. The link is lossy when, several times in a row, only the
 * empty one is answered. A busy or dead peer answers neither. Controllers tell each other their lossy links, so all can
 * count how many each controller has. Core thread only. */
#ifndef LOG_CTLD_WATCH_LINKS_H
#define LOG_CTLD_WATCH_LINKS_H

#include "log/ctld/runtime/ctld.h"

/* Sends the probes that are due, and raises or clears the condition. */
void ctl_links_housekeeping(struct ctl *c);
/* Puts this controller's lossy links into STATUS, which must be sent in this turn of the loop. */
void ctl_links_describe(Mu__PeerStatus *status);
/* Takes those of the controller FROM. */
void ctl_links_learn(uint64_t from, const Mu__PeerStatus *status);
/* The number of controllers to or from which controller ID loses large packets. */
unsigned ctl_links_lossy_count(const struct ctl *c, uint64_t id);

#endif
