/* cli/history/forecast.h: muster forecast: the expected and likely starts of the pending jobs, and how good past ones were. */
#ifndef CLI_HISTORY_FORECAST_H
#define CLI_HISTORY_FORECAST_H

#include "cli/client/cli.h"

enum { CLI_FORECAST_DAYS = 30 }; /* of history to learn from, by default */

/* Makes ASK, a query of jobs, return their expected, likely and early starts. */
void cli_ask_for_forecast(Mu__Query *ask, uint32_t days);
int muster_forecast(struct cli *c, size_t count, char **words);

#endif
