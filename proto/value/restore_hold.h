/* proto/value/restore_hold.h: what the programs say about the hold after a restore. */
#ifndef PROTO_VALUE_RESTORE_HOLD_H
#define PROTO_VALUE_RESTORE_HOLD_H

#define MU_RESTORE_RELEASE_WORD "restored"
#define MU_RESTORE_RELEASE_COMMAND "`scontrol release " MU_RESTORE_RELEASE_WORD "`"
#define MU_RESTORE_HOLD_ADVICE                                                           \
	"jobs that may already have run will be held; cancel those that have, and then " \
	"run " MU_RESTORE_RELEASE_COMMAND "\n"

#endif
