/* The reader of text files as people save and paste them. Every file that users write passes through one of the first three
 * functions, or through log/os/line_reader.h if it must stream. No encoding is detected: text is UTF-8, or bytes like it.
 * Pure. Strings are NUL-terminated and belong to the arena that is passed. */
#ifndef PROTO_BASE_TEXT_FILE_H
#define PROTO_BASE_TEXT_FILE_H

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

/* For programs and data, in which every character counts. *RET_TEXT is FILE without a leading byte order mark; RET_TEXT may be
 * NULL. Returns 0, or MU_ESYNTAX for a NUL byte, with a message that begins with NAME. */
int mu_text_verbatim(const char *name, struct mu_view file, struct mu_view *ret_text, struct mu_err *err);

/* For settings: the LEN bytes at DATA as UTF-8 with the same line numbers. CRLF and CR become LF, Unicode spaces become
 * ordinary ones, byte order marks and zero-width spaces are removed, and a byte that is not valid UTF-8 is read
 * as Latin-1. Fails like mu_text_verbatim. */
int mu_text_clean(const char *name, const char *data, size_t len, struct mu_arena *arena, char **ret_text,
		  struct mu_err *err);

/* The same for settings that go to the file system or to a shell: Latin-1 letters keep their bytes. */
int mu_text_clean_bytes(const char *name, const char *data, size_t len, struct mu_arena *arena,
			char **ret_text, struct mu_err *err);

/* The length of the byte order mark at the start of the LEN bytes at DATA, or 0. */
size_t mu_text_mark_length(const char *data, size_t len);

/* The LEN bytes at DATA, with each byte that is not valid UTF-8 read as Latin-1. Nothing else changes. */
char *mu_text_to_utf8(const char *data, size_t len, struct mu_arena *arena);

/* Names the first character in the LEN bytes at DATA that is invisible or looks like ASCII punctuation, such as
 * "a no-break space (U+00A0)", for use in a message. The result is static, or NULL if there is none. */
const char *mu_text_confusable(const char *data, size_t len);

/* The length of the ASCII or Unicode white space at the start of the LEN bytes at DATA. */
size_t mu_text_space_length(const char *data, size_t len);

#endif
