/* cli/web/settings_routes.h: the configuration, from v0.0.45 on. */
#ifndef CLI_WEB_SETTINGS_ROUTES_H
#define CLI_WEB_SETTINGS_ROUTES_H

#include "cli/web/core/route.h"

extern const struct web_route web_settings_routes[];

#endif
