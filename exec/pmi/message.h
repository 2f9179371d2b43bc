/* exec/pmi/message.h: the client's side of the PMI-2 wire protocol.
 *
 * After one line in each direction that agrees on the version, a message is six characters with its length,
 * followed by "cmd=NAME;field=value;...". In a value, ";;" stands for a semicolon. */
#ifndef EXEC_PMI_MESSAGE_H
#define EXEC_PMI_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>

enum { PMI_MESSAGE_MAX_BYTES = 65535 };

struct pmi_reply {
	size_t len;
	char fields[PMI_MESSAGE_MAX_BYTES + 1]; /* names and values in turn, each ended by a NUL byte */
};

/* These block, and return false if the connection fails or the peer does not keep to the protocol. */
bool pmi_message_greet(int fd);
/* FIELDS has names and values in turn, and ends with NULL. */
bool pmi_message_send(int fd, const char *command, const char *const *fields);
bool pmi_message_receive(int fd, struct pmi_reply *reply);

/* Returns NULL if there is no such field. The text belongs to REPLY. */
const char *pmi_reply_field(const struct pmi_reply *reply, const char *name);

#endif
