/* cli/client/safe_text.h: the point at which other people's text enters a command.
 *
 * Texts are masked (proto/base/printable.h) as they are decoded, so that no output code needs to care, while the
 * caller's own format strings and delimiters stay as given. JSON and YAML escape instead, and set cli.exact_text. */
#ifndef CLI_CLIENT_SAFE_TEXT_H
#define CLI_CLIENT_SAFE_TEXT_H

#include "cli/client/cli.h"

/* As mu_pb_unpack, with every text masked unless C->exact_text. A configuration is left as it is. */
void *cli_unpack(const struct cli *c, const ProtobufCMessageDescriptor *type, struct mu_view bytes,
		 struct mu_arena *arena);

/* Writes part of a script or environment to standard output: byte for byte, but masked in place for a terminal. */
void cli_print_verbatim(const struct cli *c, void *data, size_t len);

#endif
