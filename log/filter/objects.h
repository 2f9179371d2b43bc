/* log/filter/objects.h: what a script sees of Muster: the table `slurm`, and the arguments of its two functions.
 * All functions can raise a Lua error, so they must run in protected mode. */
#ifndef LOG_FILTER_OBJECTS_H
#define LOG_FILTER_OBJECTS_H

#include <lua.h>

#include "log/filter/desc.h"

/* Creates the global table `slurm`. */
void objects_open(lua_State *L, const char *cluster);
/* Sets the request that job_desc stands for, and the buffer that receives the lines of slurm.log_user. Both are
 * borrowed until they are set to NULL. Raises no error. */
void objects_set_request(struct desc *desc, struct mu_buf *messages);
/* Pushes job_desc, for a change also job_rec, then part_list and the caller's uid. Returns their number. */
int objects_push_arguments(lua_State *L);

#endif
