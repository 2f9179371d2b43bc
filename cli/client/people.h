/* cli/client/people.h: interface of people.c. */
#ifndef CLI_CLIENT_PEOPLE_H
#define CLI_CLIENT_PEOPLE_H

#include "cli/client/cli.h"

extern const struct mu_zone cli_zone; /* this process's time zone */
int64_t cli_now_usec(void);
/* Name of UID by the name service, else its number. In ARENA. */
const char *cli_user_name(struct mu_arena *arena, uint32_t uid);
const char *cli_group_name(struct mu_arena *arena, uint32_t gid);
/* NAME or number to a uid; MU_EUSER when there is no such user. */
int cli_user_id(const char *text, uint32_t *ret_uid, struct mu_err *err);
int cli_group_id(const char *text, uint32_t *ret_gid, struct mu_err *err);
/* "KILL", "SIGKILL", "9": 1..64. 0 or MU_EINVAL. */
int cli_signal_parse(const char *text, uint32_t *ret, struct mu_err *err);
const char *cli_signal_name(int number); /* "KILL"; "35" for one without a name: static */
/* "Tue Oct 13 12:00:00 2026" of now, as the listings' date line shows it. */
void cli_date_line(char *out, size_t cap);
enum { CLI_DATE_MAX = 256 };
/* USEC (microseconds since 1970) as a moment of a row: YYYY-MM-DDTHH:MM:SS, or as SLURM_TIME_FORMAT asks,
 * which is "standard", "relative" (to today) or a format of strftime(3). "Unknown" for 0, "#" for what does
 * not fit. Sentences keep mu_date_print. */
void cli_date_print(int64_t usec, char out[CLI_DATE_MAX]);
/* TEXT without the quotes around it, which accounting commands accept. "a","b" is a list, and stays as it is. */
const char *cli_unquote(struct mu_arena *arena, const char *text);
char **cli_split(struct mu_arena *arena, const char *text, size_t *ret_count);
/* One job of a command line: "42", "42_3", "42_[1-3]", "42.0", "42.batch", "42+1". */
struct cli_job_id {
	uint32_t job;
	bool has_task, has_step, has_component;
	const char *tasks; /* text after "_", brackets taken off; borrowed from ARENA */
	uint32_t step;
	uint32_t component;
	bool has_run; /* it was given as a SLUID: see cli/format/sluid.h */
	uint32_t run;
};
int cli_job_id_parse(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err);

#endif
