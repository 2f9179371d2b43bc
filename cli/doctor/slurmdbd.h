/* The default port for replication is also slurmdbd's. Whichever daemon starts second fails, perhaps only after a reboot. */
#ifndef CLI_DOCTOR_SLURMDBD_H
#define CLI_DOCTOR_SLURMDBD_H

#include "cli/doctor/context.h"

/* Warns if this host has a slurmdbd that wants a port of its controller, and returns whether it has. With INSTALLING,
 * a host that is no controller yet is taken to become one with the default ports. Reads only local files. */
bool doctor_check_slurmdbd(struct doctor *d, bool installing);

#endif
