/* cli/history/why_json.h: the explanation of a job as JSON (see muster-why(1)). Prints nothing and
 * keeps no state. */
#ifndef CLI_HISTORY_WHY_JSON_H
#define CLI_HISTORY_WHY_JSON_H

#include "cli/client/cli.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/json.h"

/* Asks for the explanation of JOB at C->at. ASK may be NULL, or carry the options before and help_by_usec. The
 * result is in C's arena. 0, MU_EJOBID, or the controller's error. */
int why_fetch(struct cli *c, uint32_t job, Mu__Query *ask, const Mu__WhyRow **ret, struct mu_err *err);
/* Writes the members of the explanation into the open object. NOW_USEC is the time of the answer (C->now_usec). */
/* SERVICE_TEXT replaces the summary unless it is NULL. */
void why_json(struct mu_json *j, const Mu__WhyRow *why, const char *service_text, int64_t now_usec);

/* Single members. What is NULL or not known becomes null. */
void why_put_text(struct mu_json *j, const char *name, const char *text);
void why_put_number(struct mu_json *j, const char *name, bool known, int64_t value);
void why_put_enum(struct mu_json *j, const char *name, const ProtobufCEnumDescriptor *type, int number);
void why_put_event(struct mu_json *j, const char *name, const Mu__Moment *m);

/* Appends the sentence on who suspended or cancelled the job, or nothing. */
void why_stop(const Mu__WhyRow *why, struct mu_buf *out);
/* Appends the first line: JOB's expected start, and the main cause of its wait. */
void why_summary(const Mu__JobRow *job, const Mu__WaitRow *wait, struct mu_buf *out);

#endif
