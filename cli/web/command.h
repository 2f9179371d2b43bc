/* cli/web/command.h: runs the code of Muster's commands on a request's thread, as its caller.
 *
 * This is how REST and --json stay the same. */
#ifndef CLI_WEB_COMMAND_H
#define CLI_WEB_COMMAND_H

#include "cli/web/core/request.h"

enum { WEB_REPLY_MAX = 1 << 30 };

/* Removes the environment, in which commands look for options. Call it once, before any thread starts. */
void web_command_init(void);

/* A command line. Zero-initialise it; the words are in the request's arena. */
struct web_words {
	char **word;
	size_t count, capacity;
};
void web_words_add(struct web_request *r, struct web_words *words, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Runs WORDS, whose first is the command's name. Its JSON goes to r->result and its messages become
 * warnings. If it fails, they become r->err instead, with the controller's code, or with DEFAULT_CODE if no
 * controller refused anything. Returns 0 or that code. */
int web_command_run(struct web_request *r, const struct web_words *words, int default_code);

/* Makes r->err of the messages of a command that has failed, as web_command_run does. Returns its code. */
int web_command_fail(struct web_request *r, int default_code);

/* Adds the command of the request's route, with the words of its query parameters. False if no record can match. */
bool web_command_words(struct web_request *r, struct web_words *words);

/* Turns the messages about r->cli's own requests into warnings. */
void web_command_take_warnings(struct web_request *r);

/* Runs the command of the request's route, with the words of its query parameters. */
int web_command_route(struct web_request *r);

#endif
