/* cli/history/why_story.h: how muster why divides a wait among its causes. */
#ifndef CLI_HISTORY_WHY_STORY_H
#define CLI_HISTORY_WHY_STORY_H

#include "cli/history/why_json.h"

/* Both ask the controller for the settings of the requests that they name. The text has at most so many LINES, and one more
 * if the answer has the later jobs. */
void why_print_story(struct cli *c, const Mu__WhyRow *why, size_t lines);
/* Writes the member "story". */
void why_put_story(struct cli *c, struct mu_json *json, const Mu__WhyRow *why);

/* The controller counts a wait up to its last event. This adds the time since then to the last cause.
 * Returns the time up to which the wait is then counted, which is later than NOW_USEC if the controller's is. */
int64_t why_extend_wait(Mu__WhyRow *why, int64_t now_usec);

#endif
