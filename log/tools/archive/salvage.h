/* log/tools/archive/salvage.h: makes a stopped controller's log and view sound and consistent, from whichever of them
 * is intact. Recovery and restore do this before log_replica_recover. What it replaces is set aside. */
#ifndef LOG_TOOLS_ARCHIVE_SALVAGE_H
#define LOG_TOOLS_ARCHIVE_SALVAGE_H

#include "log/auth/auth.h"
#include "proto/schema/conf.pb-c.h"

struct salvage {
	const char *dir;	    /* the StateSaveLocation */
	const char *name, *address; /* of its controller */
	bool discard;		    /* set by salvage_allow_discard */
	struct auth_keys keys;
};

/* Allows giving up history that cannot be read. Loads the cluster key, which signs the record of that. */
int salvage_allow_discard(struct salvage *s, const Mu__Config *conf, struct mu_err *err);
/* Prints what it repairs. MU_EBUSY if the controller runs; MU_ECORRUPT, with advice, if too little is intact. */
int salvage_run(struct salvage *s, struct mu_err *err);

#endif
