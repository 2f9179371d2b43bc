/* log/filter/channel.h: the connection to musterd; see filter.proto. All calls block, and the process ends when the
 * connection does. Before channel_open, as with --check, nothing is sent and all answers are empty. */
#ifndef LOG_FILTER_CHANNEL_H
#define LOG_FILTER_CHANNEL_H

#include <stdbool.h>

#include "log/filter/filter.pb-c.h"
#include "log/os/diag.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"

void channel_open(int fd);
Mu__FilterCall *channel_receive_call(struct mu_arena *arena);
void channel_send(const Mu__FilterOutput *output);
const Mu__FilterAnswer *channel_ask(Mu__FilterQuestion *question, struct mu_arena *arena);
/* Appends the script or environment with HASH to OUT. False if there is none. */
bool channel_fetch_blob(ProtobufCBinaryData hash, struct mu_buf *out);
/* Writes a line to the controller's log. The number of lines in one call is bounded. */
void channel_log(enum diag_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
