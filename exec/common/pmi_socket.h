/* exec/common/pmi_socket.h: how libpmi.so finds its step daemon.
 *
 * Programs that use this library are started without --mpi, so they have no PMI_FD. The step daemon of such a
 * step listens on a Unix stream socket in the abstract namespace, and serves the PMI wire protocol to
 * descendants of its tasks. The variable has the socket's name, without the leading NUL byte. It is absent or
 * empty in a step of one task. */
#ifndef EXEC_COMMON_PMI_SOCKET_H
#define EXEC_COMMON_PMI_SOCKET_H

#define EXE_PMI_SOCKET_VARIABLE "MUSTER_PMI_SOCKET"

#endif
