/* log/tools/common/here.h: what the offline verbs ask of a controller that lives on this host, over its Unix socket. */
#ifndef LOG_CTLD_HERE_H
#define LOG_CTLD_HERE_H

#include "log/shared/setup.h"
#include "proto/schema/wire.pb-c.h"

/* The socket of controller NAME of CONF, or, where NAME is NULL, of the first that has one here; in ARENA.
 * NULL: none has. */
const char *ctl_here_socket(const Mu__Config *conf, const char *name, struct mu_arena *arena);
/* One control word (scontrol's setdebug and its like) to a controller of this host: for administrators. It
 * writes in its log what was asked, and by whom. */
int ctl_here_control(const Mu__Config *conf, Mu__ControlAsk *control, unsigned msec,
		     struct mu_arena *arena, struct mu_err *err);

#endif
