/* cli/client/node_muster.h: how a job that a command starts finds the muster program on its node. */
#ifndef CLI_CLIENT_NODE_MUSTER_H
#define CLI_CLIENT_NODE_MUSTER_H

/* A shell script that tries the program $m, and then each muster in PATH. It runs the command RUN, which must not return,
 * with $m set to the first one that succeeds with the arguments CHECK. It fails if there is none.
 *
 * The node may have the program in another place, or that of an earlier release. On a shared file system it may also see
 * the caller's program, but have another kind of processor. */
#define CLI_NODE_MUSTER_SCRIPT(check, run)                                                                 \
	"set -f; IFS=:; for directory in $PATH ''; do "                                                    \
	"\"$m\" " check " >/dev/null 2>&1 && " run "; m=$directory/muster; "                               \
	"done; "                                                                                           \
	"echo \"$SLURMD_NODENAME needs a current muster command for $(uname -m) in the job's PATH\" >&2; " \
	"exit 1"

#endif
