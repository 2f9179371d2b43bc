/* log/previous/ctld/senders.h: who still sends requests without TLS. The condition previous_protocol names them, until each
 * has used TLS or has been silent for a day. */
#ifndef LOG_PREVIOUS_CTLD_SENDERS_H
#define LOG_PREVIOUS_CTLD_SENDERS_H

#include "log/auth/auth.h"

/* Notes an authenticated request of WHO. Any thread. */
void previous_senders_note(const struct auth_who *who, bool has_tls);
/* Updates the condition. It names the node AWAITED, which may be NULL, if it has nobody else to name. Core thread. */
void previous_senders_housekeeping(const char *awaited);

#endif
