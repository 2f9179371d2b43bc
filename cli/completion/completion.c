/* cli/completion/completion.c: see completion.h. */
#include "cli/completion/completion.h"

#include <ctype.h>
#include <signal.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/verb_help.h"
#include "cli/args/words.h"
#include "cli/client/people.h"
#include "cli/completion/candidates.h"
#include "cli/completion/shell_words.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/scontrol/scontrol.h"
#include "proto/config/keys.h"

enum { ANSWER_SEC = 2 };

/* The replacements are never evaluated or passed to compgen, which would expand them. */
static const char bash_function[] = "# Completion of Muster's commands for bash.\n"
				    "_muster_complete()\n"
				    "{\n"
				    "\tlocal -a lines\n"
				    "\tmapfile -t lines < <(command muster completion line "
				    "\"${COMP_LINE:0:COMP_POINT}\" \"$2\" 2>/dev/null)\n"
				    "\tCOMPREPLY=(\"${lines[@]:1}\")\n"
				    "\tif [[ ${lines[0]-} == files ]]; then\n"
				    "\t\tcompopt -o default 2>/dev/null\n"
				    "\telif [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *[=:] ]]; then\n"
				    "\t\tcompopt -o nospace 2>/dev/null\n"
				    "\tfi\n"
				    "\treturn 0\n"
				    "}\n";

void cli_completion_script(FILE *out)
{
	(void)fprintf(out, "%scomplete -F _muster_complete", bash_function);
	for (unsigned command = 1; command <= MU_EVERY; command <<= 1)
		if (mu_command_name(command))
			(void)fprintf(out, " %s", mu_command_name(command));
	(void)fputs("\n", out);
}

/* The words between the command's name and the word at the cursor. */
struct words {
	char **word;
	size_t count;
};

static struct words drop_first(struct words words)
{
	return (struct words){words.word + 1, words.count - 1};
}

/* ---- options of the table ---- */

/* The option of COMMAND that is written as the first LEN bytes of TEXT. */
static const struct mu_option *find_option(unsigned command, const char *text, size_t len)
{
	for (int i = 0; text[0] == '-' && len > 1 && i < OPT_COUNT; i++) {
		const struct mu_option *o = &mu_options[i];
		bool is_long =
		    text[1] == '-' && strlen(o->name) == len - 2 && strncmp(o->name, text + 2, len - 2) == 0;

		if ((o->commands & command) && (is_long || (len == 2 && o->letter == text[1])))
			return o;
	}
	return NULL;
}

/* The option whose value is the word after WORD, or NULL. Letters can be clustered, as in "-hj". */
static const struct mu_option *option_awaiting_value(unsigned command, const char *word)
{
	const struct mu_option *o = find_option(command, word, strlen(word));

	for (size_t i = 1; !o && word[0] == '-' && word[1] != '-' && word[i]; i++) {
		const struct mu_option *letter = find_option(command, (char[]){'-', word[i], 0}, 2);

		if (!word[i + 1])
			o = letter;
		else if (!letter || letter->arg != MU_ARG_NONE)
			return NULL;
	}
	return o && (o->arg == MU_ARG_NEEDED || o->arg == MU_ARG_IDS) ? o : NULL;
}

static void add_option_values(struct candidates *to, unsigned command, const struct mu_option *o)
{
	bool is_job_state = strcmp(o->metavar, "STATES") == 0 && command != MU_SINFO;

	candidates_add_values(to, o->name, is_job_state ? "JOB_STATE" : o->metavar);
}

/* Completes an option of COMMAND or its value. False if the word at the cursor is neither. */
static bool complete_option(struct candidates *to, unsigned command, struct words before)
{
	const char *word = to->word, *equals = strchr(word, '=');
	const struct mu_option *o =
	    before.count ? option_awaiting_value(command, before.word[before.count - 1]) : NULL;

	if (o && (word[0] != '-' || o->arg == MU_ARG_NEEDED)) {
		add_option_values(to, command, o);
		return true;
	}
	if (word[0] != '-')
		return false;
	bool is_letter = word[1] && word[1] != '-';

	if (is_letter || equals) {
		o = find_option(command, word, is_letter ? 2 : (size_t)(equals - word));
		to->stem = is_letter ? word + 2 : equals + 1;
		if (o)
			add_option_values(to, command, o);
		return true;
	}
	for (int i = 0; i < OPT_COUNT; i++) {
		o = &mu_options[i];
		if ((o->commands & command) && o->kind != MU_KIND_REFUSED)
			candidates_add(to, mu_arena_printf(&to->cli->arena, "--%s%s", o->name,
							   o->arg == MU_ARG_NEEDED ? "=" : ""));
	}
	return true;
}

/* The words that are neither options of COMMAND nor their values. */
static struct words arguments_of(struct cli *c, unsigned command, struct words words)
{
	struct words arguments = {mu_arena_alloc(&c->arena, (words.count + 1) * sizeof *words.word), 0};

	for (size_t i = 0; i < words.count; i++)
		if (option_awaiting_value(command, words.word[i]))
			i++;
		else if (words.word[i][0] != '-')
			arguments.word[arguments.count++] = words.word[i];
	return arguments;
}

/* ---- synopses, such as "enroll NODE [--key FILE] | list" ---- */

/* A word of a synopsis without its brackets and dots. */
static char *next_token(char **rest)
{
	char *token;

	do
		token = strsep(rest, " \n");
	while (token && !*token);
	if (!token)
		return NULL;
	token += strspn(token, "[");
	for (size_t len = strlen(token); len && strchr("].,", token[len - 1]); len--)
		token[len - 1] = 0;
	return token;
}

/* Whether the next word is the value of the option that ends here. In "[--json] FILE" it does not. */
static bool follows_as_value(const char *option_end)
{
	const char *next = option_end + 1;

	return *option_end == ' ' && (isupper((unsigned char)*next) || *next == '@');
}

/* Calls VISIT for each option in SYNOPSIS. METAVAR is NULL if the option takes no word after it. */
static void each_option(struct mu_arena *arena, const char *synopsis,
			void (*visit)(void *arg, const char *option, const char *metavar), void *arg)
{
	for (const char *at = synopsis; (at = strchr(at, '-'));) {
		size_t len = strspn(at, "abcdefghijklmnopqrstuvwxyz-");
		const char *end = at + len;

		if (len > 1 && (at == synopsis || strchr(" [|", at[-1]))) {
			char *rest = follows_as_value(end) ? mu_arena_strdup(arena, end) : NULL;

			visit(arg, mu_arena_printf(arena, "%.*s", (int)len, at),
			      rest ? next_token(&rest) : NULL);
		}
		at = end;
	}
}

struct option_search {
	const char *option, *metavar;
};

static void note_metavar(void *arg, const char *option, const char *metavar)
{
	struct option_search *search = arg;

	if (metavar && strcmp(option, search->option) == 0)
		search->metavar = metavar;
}

static const char *metavar_of(struct mu_arena *arena, const char *synopsis, const char *option)
{
	struct option_search search = {.option = option};

	each_option(arena, synopsis, note_metavar, &search);
	return search.metavar;
}

/* The long option with a value for which WORD, such as "-p", stands in SYNOPSIS; or WORD itself. */
static const char *spelled_out(struct mu_arena *arena, const char *synopsis, const char *word)
{
	const char *name = word[0] == '-' && word[1] && !word[2] ? muster_long_option(word[1]) : NULL;

	return name && metavar_of(arena, synopsis, name) ? name : word;
}

static void add_long_option(void *arg, const char *option, const char *metavar)
{
	if (option[1] == '-')
		candidates_add(arg, option);
}

static bool is_keyword(const char *token)
{
	return islower((unsigned char)token[0]) && !strchr(token, '=');
}

static bool is_choice(struct mu_arena *arena, const char *choices, const char *word)
{
	for (char *rest = mu_arena_strdup(arena, choices); rest;)
		if (strcasecmp(strsep(&rest, "|"), word) == 0)
			return true;
	return false;
}

/* Adds what FORM, one alternative of a synopsis, takes after ARGUMENTS. */
static void complete_form(struct candidates *to, char *form, struct words arguments)
{
	size_t position = 0;

	while (form) {
		const char *start = form + strspn(form, " [");
		bool skips_value = *start == '-' && follows_as_value(start + strcspn(start, " ]"));
		const char *token = next_token(&form);

		if (skips_value)
			(void)next_token(&form);
		if (!token || token[0] == '-' || token[0] == '|')
			continue;
		if (position == arguments.count) {
			candidates_add_values(to, "", token);
			if (strstr(token, "JOB|"))
				candidates_add_values(to, "", "JOB");
			return;
		}
		if (is_keyword(token) && !is_choice(&to->cli->arena, token, arguments.word[position]))
			return;
		position++;
	}
}

/* SYNOPSIS has an alternative on each line, and after each " | " outside brackets. */
static void complete_argument(struct candidates *to, const char *synopsis, struct words arguments)
{
	char *forms = mu_arena_strdup(&to->cli->arena, synopsis);
	int depth = 0;

	for (char *at = forms; *at; at++) {
		depth += *at == '[';
		depth -= *at == ']';
		if (!depth && strncmp(at, " | ", strlen(" | ")) == 0)
			at[1] = '\n';
	}
	while (forms)
		complete_form(to, strsep(&forms, "\n"), arguments);
}

/* ---- the commands ---- */

/* scontrol and sacctmgr: "VERB ENTITY NAME", and "KEY=VALUE" anywhere. */
static void complete_keywords(struct candidates *to, void (*syntax)(struct mu_buf *out),
			      struct words arguments)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf synopsis = {0};
	const char *equals = strchr(to->word, '=');

	if (equals) {
		char *key = mu_arena_printf(&to->cli->arena, "%.*s", (int)(equals - to->word), to->word);

		to->stem = equals + 1;
		candidates_add_values(to, key, strcasecmp(key, "file") == 0 ? "FILE" : "");
		return;
	}
	syntax(&synopsis);
	for (size_t i = 0; syntax == mgr_syntax && i < synopsis.len; i++)
		synopsis.data[i] = (uint8_t)tolower(synopsis.data[i]);
	complete_argument(to, (char *)synopsis.data, arguments);
	if (arguments.count == 2 && !to->found.len)
		candidates_add_values(to, arguments.word[1], "");
}

static void complete_slurm_command(struct candidates *to, unsigned command, struct words before)
{
	struct words arguments = arguments_of(to->cli, command, before);

	to->is_submission = command & MU_SUBMITTERS;
	/* Behind the program come its own arguments, up to the colon of a heterogeneous job. */
	bool is_of_program =
	    to->is_submission && arguments.count && strcmp(arguments.word[arguments.count - 1], ":") != 0;

	if (!is_of_program && complete_option(to, command, before))
		return;
	if (command & (MU_SUBMITTERS | MU_SBCAST | MU_SCRONTAB))
		to->wants_files = true;
	else if (command & (MU_SCANCEL | MU_SATTACH))
		candidates_add_values(to, "", "JOBS");
	else if (command == MU_SEFF)
		candidates_add_values(to, "", "JOB");
	else if (command == MU_SCONTROL)
		complete_keywords(to, scontrol_syntax, arguments);
	else if (command == MU_SACCTMGR)
		complete_keywords(to, mgr_syntax, arguments);
}

/* Completes an option in SYNOPSIS or its value. False if the word at the cursor is neither. */
static bool complete_verb_option(struct candidates *to, const char *synopsis, struct words before)
{
	struct mu_arena *arena = &to->cli->arena;
	const char *equals = to->word[0] == '-' ? strchr(to->word, '=') : NULL;
	const char *option = before.count ? before.word[before.count - 1] : "";

	if (equals)
		option = mu_arena_printf(arena, "%.*s", (int)(equals - to->word), to->word);
	else
		option = spelled_out(arena, synopsis, option);
	const char *metavar = metavar_of(arena, synopsis, option);

	if (metavar) {
		const char *name = option + strspn(option, "-");

		to->stem = equals ? equals + 1 : to->word;
		candidates_add_values(to, strcmp(name, "name") == 0 ? "" : name,
				      strcmp(metavar, "STATE") == 0 ? "JOB_STATE" : metavar);
		return true;
	}
	if (to->word[0] != '-')
		return false;
	each_option(arena, synopsis, add_long_option, to);
	candidates_add(to, "--help");
	return true;
}

static void complete_verb(struct candidates *to, const char *verb, struct words before)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf syntax = {0};
	struct mu_arena *arena = &to->cli->arena;
	struct words arguments = {mu_arena_alloc(arena, (before.count + 1) * sizeof *before.word), 0};

	cli_verb_syntax(verb, &syntax);
	const char *synopsis = (char *)syntax.data;

	to->is_submission = strcmp(verb, "gpus") == 0; /* Its options describe a request of the caller. */
	bool is_option = complete_verb_option(to, synopsis, before);

	for (size_t i = 0; i < before.count; i++)
		if (metavar_of(arena, synopsis, spelled_out(arena, synopsis, before.word[i])))
			i++;
		else if (before.word[i][0] != '-')
			arguments.word[arguments.count++] = before.word[i];
	to->is_submission = strstr(synopsis, "SRUN_OPTION") && arguments.count;
	if ((to->is_submission && complete_option(to, MU_SRUN, before)) || is_option)
		return;
	if (mu_list_has("ssh-proxy,forward", verb) && !arguments.count) {
		candidates_add_values(to, "", "JOBS");
		candidates_add_values(to, "name", "");
		return;
	}
	if (mu_list_has("why,wait,logs,web,forecast,capture", verb) && !arguments.count && *to->word)
		candidates_add_values(to, "name", "");
	complete_argument(to, synopsis, arguments);
}

static void complete_muster(struct candidates *to, const char *(*verb)(size_t i), struct words before)
{
	while (before.count && before.word[0][0] == '-')
		before = drop_first(before);
	unsigned command = before.count ? mu_command_parse(before.word[0]) : 0;

	if (command && command != MU_MUSTER) {
		complete_slurm_command(to, command, drop_first(before));
	} else if (before.count) {
		complete_verb(to, before.word[0], drop_first(before));
	} else if (!complete_option(to, MU_MUSTER, before)) {
		for (size_t i = 0; verb(i); i++)
			candidates_add(to, verb(i));
	}
}

static void give_up(int number)
{
	_exit(1);
}

int cli_complete_line(struct cli *c, const char *(*verb)(size_t i), const char *line, const char *tail)
{
	struct shell_line typed = shell_split(line, 0, &c->arena);
	struct candidates found = {.cli = c, .word = typed.word[typed.count - 1]};
	const char *slash = strrchr(typed.word[0], '/');
	unsigned command = mu_command_parse(slash ? slash + 1 : typed.word[0]);
	/* An open quote is just before the tail. */
	size_t tail_len = strlen(shell_split(tail, typed.open_quote, &c->arena).word[0]);

	if (typed.count < 2 || tail_len > strlen(found.word))
		return 1;
	struct words before = {typed.word + 1, typed.count - 2};

	/* This also covers a name service or a file system that hangs. */
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = give_up}, NULL);
	alarm(ANSWER_SEC);
	found.stem = found.word;
	c->exact_text = true;
	if (command == MU_MUSTER)
		complete_muster(&found, verb, before);
	else if (command)
		complete_slurm_command(&found, command, before);
	alarm(0);
	(void)fputs(found.wants_files || !command ? "files\n" : "\n", c->out);
	for (size_t at = 0; at < found.found.len; at += strlen((char *)found.found.data + at) + 1) {
		MU_CLEANUP(mu_buf_free) struct mu_buf quoted = {0};

		if (shell_escape((char *)found.found.data + at + strlen(found.word) - tail_len,
				 typed.open_quote, &quoted))
			(void)fprintf(c->out, "%s\n", (char *)quoted.data);
	}
	mu_buf_free(&found.found);
	return 0;
}
