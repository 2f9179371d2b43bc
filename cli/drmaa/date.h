/* cli/drmaa/date.h: the standard's forms of dates and durations. */
#ifndef CLI_DRMAA_DATE_H
#define CLI_DRMAA_DATE_H

#include <stdbool.h>
#include <stdint.h>

/* Reads "[[[[CC]YY/]MM/]DD] hh:mm[:ss] [{-|+}UU:uu]" as Unix time. A year without CC lies in the century of BASE_SEC.
 * Without a year, the result is the first such time that is not before BASE_SEC. False if there is none. */
bool dr_date_parse(const char *text, int64_t base_sec, int64_t *ret_sec);

/* Reads "[[h:]m:]s". */
bool dr_duration_parse(const char *text, int64_t *ret_sec);
/* Whether that duration has two parts. slurm-drmaa reads those as hours and minutes. */
bool dr_duration_has_two_parts(const char *text);

#endif
