/* cli/submit/srun_image.c: see srun_image.h. */
#include "cli/submit/srun_image.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"

/* Was option ON given, and OFF not after it? */
static bool switched(const struct cli_args *args, int on, int off)
{
	const struct cli_given *yes = cli_args_last(args, on), *no = cli_args_last(args, off);

	return yes && (!no || yes > no);
}

/* The values of every use of OPTION, behind FIRST, with commas between. */
static const char *joined(struct cli *c, const struct cli_args *args, int option, const char *first)
{
	for (size_t i = 0; i < args->count; i++)
		if ((int)args->given[i].option->id == option)
			first = mu_arena_printf(&c->arena, "%s%s%s", first, *first ? "," : "",
						args->given[i].value);
	return first;
}

static char **all_words(struct cli *c, const struct cli_args *args, int option, const char *first,
			size_t *ret_count)
{
	const char *words = joined(c, args, option, first);

	return *words ? cli_split(&c->arena, words, ret_count) : NULL;
}

/* Root is the default, so the variable matters when it says no, and that gives no option. */
static bool keeps_user(const struct cli_args *args)
{
	const char *variable = getenv("PYXIS_CONTAINER_REMAP_ROOT");

	return switched(args, OPT_no_container_remap_root, OPT_container_remap_root) ||
	       (variable && *variable && !cli_args_has(args, OPT_container_remap_root));
}

bool cli_image_option(const struct mu_option *option)
{
	return strstr(option->name, "container-") && option->id != OPT_container_id;
}

/* sbatch and salloc pass such options on to steps, which may name the image. */
static int check_without_image(const struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	static const int of_images[] = {OPT_container_env,	OPT_container_mount_home, OPT_container_mounts,
					OPT_container_readonly, OPT_container_workdir,	  OPT_container_save,
					OPT_container_entrypoint, OPT_no_container_remap_root};

	for (size_t i = 0; c->command == MU_SRUN && i < sizeof of_images / sizeof *of_images; i++) {
		const struct cli_given *g = cli_args_last(args, of_images[i]);

		if (g && g->level == CLI_LINE)
			return mu_fail(err, MU_EINVAL, "--%s needs --container-image or --container-name",
				       g->option->name);
	}
	return 0;
}

int cli_image_ask(struct cli *c, const struct cli_args *args, Mu__ImageAsk **ret_image, char **ret_name,
		  struct mu_err *err)
{
	const char *home =
	    switched(args, OPT_container_mount_home, OPT_no_container_mount_home) ? getenv("HOME") : NULL;
	const struct cli_given *bundle = cli_args_last(args, OPT_container),
			       *source = cli_args_last(args, OPT_container_image),
			       *name = cli_args_last(args, OPT_container_name), *named = source ? source : name;
	Mu__ImageAsk image = MU__IMAGE_ASK__INIT;

	if (!named)
		return check_without_image(c, args, err);
	if (bundle && bundle->level != CLI_ENVIRONMENT)
		return named->level == CLI_ENVIRONMENT
			   ? 0
			   : mu_fail(err, MU_EINVAL,
				     "--container (an OCI bundle) cannot be combined with --container-image or "
				     "--container-name");
	if (!*named->value)
		return mu_fail(err, MU_EINVAL, "--container-image or --container-name is empty");
	if (name && strpbrk(name->value, "/:"))
		return mu_fail(err, MU_EINVAL, "--container-name=%s: the name must not contain / or :",
			       name->value);
	image.source = source ? (char *)source->value : NULL;
	image.name = name ? (char *)name->value : NULL;
	image.mount = all_words(c, args, OPT_container_mounts, home ? home : "", &image.n_mount);
	image.keep_env = all_words(c, args, OPT_container_env, "", &image.n_keep_env);
	image.work_dir = (char *)cli_args_value(args, OPT_container_workdir);
	image.save = (char *)cli_args_value(args, OPT_container_save);
	if (image.save && (!*image.save || image.save[strlen(image.save) - 1] == '/'))
		return mu_fail(err, MU_EINVAL, "--container-save=%s: name a file, such as image.sqsh or image.tar",
			       image.save);
	image.has_read_only = image.read_only =
	    switched(args, OPT_container_readonly, OPT_container_writable);
	image.has_as_user = image.as_user = keeps_user(args);
	image.has_entrypoint = image.entrypoint =
	    switched(args, OPT_container_entrypoint, OPT_no_container_entrypoint);
	*ret_image = mu_arena_dup(&c->arena, &image, sizeof image);
	*ret_name = (char *)named->value;
	return 0;
}

/* Its row has one variable, behind the + that makes it common to all commands. */
static const char *variable_of(const struct mu_option *option)
{
	return option->env + 1;
}

void cli_image_export(struct cli *c, const struct cli_args *args, cli_variable_fn set, void *arg)
{
	static const struct {
		int on, off;
	} switches[] = {{OPT_container_mount_home, OPT_no_container_mount_home},
			{OPT_container_remap_root, OPT_no_container_remap_root},
			{OPT_container_entrypoint, OPT_no_container_entrypoint},
			{OPT_container_readonly, OPT_container_writable},
			{OPT_container_writable, OPT_container_readonly}};

	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];
		int id = (int)g->option->id;
		bool list = id == OPT_container_mounts || id == OPT_container_env;

		if (g->value && cli_image_option(g->option))
			set(arg, variable_of(g->option), list ? joined(c, args, id, "") : g->value);
	}
	for (size_t i = 0; i < sizeof switches / sizeof *switches; i++)
		if (cli_args_has(args, switches[i].on) || cli_args_has(args, switches[i].off))
			set(arg, variable_of(&mu_options[switches[i].on]),
			    switched(args, switches[i].on, switches[i].off) ? "1" : "0");
}
