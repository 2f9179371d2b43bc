/* cli/history/why_story.h: the story of a wait, as text and as JSON. Both block: they ask for the settings of the
 * events that the caller may read. */
#ifndef CLI_HISTORY_WHY_STORY_H
#define CLI_HISTORY_WHY_STORY_H

#include "cli/history/why_json.h"

/* Without VERBOSE, the story of a pending job has only a few events. */
void why_print_story(struct cli *c, const Mu__WhyRow *why, bool verbose);
/* Adds the member "story". */
void why_put_story(struct cli *c, struct mu_json *json, const Mu__WhyRow *why);

#endif
