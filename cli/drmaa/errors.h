/* cli/drmaa/errors.h: from the library's errors to the results of its public functions.
 *
 * Inside the library, the code of a struct mu_err is either Muster's, which is negative, or a DRMAA_ERRNO_ code. */
#ifndef CLI_DRMAA_ERRORS_H
#define CLI_DRMAA_ERRORS_H

#include "cli/drmaa/drmaa.h"
#include "proto/base/err.h"

/* Returns the DRMAA code for CODE. If that is an error, it also copies the text of ERR to DIAGNOSIS. */
int dr_report(int code, const struct mu_err *err, char *diagnosis, size_t diagnosis_len);
/* The result of a public function whose argument NAME is NULL. */
int dr_report_null(const char *name, char *diagnosis, size_t diagnosis_len);
/* Copies as much of TEXT as fits into BUFFER, which may be NULL. */
void dr_copy_text(char *buffer, size_t size, const char *text);

#endif
