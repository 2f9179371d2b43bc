/* log/ctld/site/lua_review.h: for musterd -t, the lines of job_submit.lua whose meaning depends on MusterLuaVersion. */
#ifndef LOG_CTLD_SITE_LUA_REVIEW_H
#define LOG_CTLD_SITE_LUA_REVIEW_H

#include "proto/config/conf.h"

/* Searches the text of the script, and of the files beside it that it names. Runs nothing. */
void lua_review(const Mu__Config *config, const char *conf_path, mu_conf_report report, void *arg);

#endif
