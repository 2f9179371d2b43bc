/* cli/client/cli.h: what every command shares: its context, its words for people, and the way to the controllers.
 *
 * A command is one function from parsed words to an exit code. It links neither RocksDB nor libraft nor nng,
 * opens the configuration only when it must speak to a controller, and prints errors once, as "NAME: error:
 * sentence". */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/value/options.h"
#include "proto/value/units.h"
#include "proto/schema/wire.pb-c.h"

enum {
	CLI_CONTROLLERS_MAX = 16,
	CLI_EXIT_USAGE_SUBMIT = 255 /* unknown option of sbatch, salloc, srun: as Slurm ends */
};

/* The few keys of the configuration file that a command needs. */
struct cli_conf {
	const char *path;
	const char *cluster;
	const char *run_dir, *key_dir;
	const char *slurm_user;
	const char *auth_info;	     /* AuthInfo; NULL without */
	const char *clusters;	     /* MusterClusters; NULL without */
	const struct cli_conf *home; /* this host's configuration, if this is another cluster's; else NULL */
	const char *follower; /* MusterFollower: who answers for other clusters; NULL: nobody */
	const char *srun_prolog, *srun_epilog; /* NULL: none */
	bool has_prolog;		       /* the key Prolog is set */
	const char *launch;		       /* LaunchParameters; "" without */
	const char *select;		       /* SelectTypeParameters; NULL without */
	const char *mpi_params;		       /* MpiParams; NULL without */
	const char *mpi_default;
	const char *controller_params;	       /* SlurmctldParameters; NULL without */
	const char *scheduler_params;	       /* SchedulerParameters; NULL without */
	const char *interactive_step;	       /* InteractiveStepOptions: srun's words for salloc's shell */
	const char *port_range;		       /* SrunPortRange, as the cluster sends it; NULL: none */
	struct {
		bool on;
		unsigned timeout_sec;
		const char *stack, *plugin_dir; /* PlugStackConfig and PluginDir; NULL without */
		const char *text;		/* plugstack.conf, if it came from a server */
	} spank;
	struct {
		const char *plugins, *parameters; /* CliFilterPlugins and CliFilterParameters; NULL without */
		const char *lua_version;	  /* MusterLuaVersion */
		ProtobufCBinaryData script;	  /* cli_filter.lua, if it came from a server */
	} filter;
	unsigned port;
	unsigned message_timeout_sec, kill_wait_sec;
	unsigned tree_width; /* TreeWidth, as the cluster sends it; 0: the default */
	struct {
		const char *name, *addr;
		unsigned port;
	} controller[CLI_CONTROLLERS_MAX];
	unsigned controllers;
	struct {
		const char *name, *addr;
	} obsolete[2]; /* ControlMachine and BackupController, as read; they are among the controllers too */
};

struct wire_client;
struct mu_option;
struct cli_page;
struct cli_model;
/* The job that the command submitted or waited for last. */
struct cli_own_job {
	uint32_t id;
	uint64_t submit_pos, generation;
};
/* What muster-web takes from a command in place of its printed output. */
struct cli_result {
	struct mu_buf json;	/* the --json object, still open and without errors and warnings */
	const char *schema;	/* the shape of JSON, in place of the one that the command names; may be NULL */
	bool no_records;	/* its list of jobs, nodes, partitions or reservations is empty */
	struct mu_buf messages; /* errors and warnings, one a line, without prefixes */
	/* Whether sacct lists JOB, and with which script. NULL: every job, without its script. */
	bool (*select_job)(void *arg, const Mu__JobRow *job, const char **ret_script);
	void *select_arg;
	/* If the end is not 0, sacctmgr lists what each association or WCKey used in this window. */
	int64_t usage_from_usec, usage_to_usec;
};

/* The command's context. Zeroed but for the first five members. */
struct cli {
	const char *name; /* as shown: "squeue" */
	unsigned command; /* enum mu_command */
	FILE *out;	  /* for all printed output */
	struct cli_result *result;   /* NULL: JSON goes to OUT, and messages to standard error */
	const struct cli_host *host; /* NULL in muster-web */
	struct mu_arena arena;
	const struct mu_option *plugin_options; /* as in struct cli_plugin_args */
	unsigned verbose;
	bool quiet;
	bool has_conf;
	struct mu_err *conf_result; /* of cli_conf_load; NULL before it */
	struct cli_conf conf;
	struct wire_client *local, *remote;
	bool all_local, skip_local;
	bool has_cluster_key; /* read or discovered for the servers of remote */
	uint8_t cluster_key[32];
	bool age_told, kept_told;
	struct cli_page *page; /* while rows are asked for: where they go instead of into the reply */
	const char *followed;  /* the cluster that the follower is asked about; NULL: the controllers are */
	const int *stop; /* borrowed: readable once a signal asks to end a wait for a node; NULL: none does */
	bool many;	 /* --clusters named others: each is turned to */
	char **clusters; /* those that --clusters has selected: see cli/client/clusters.h */
	size_t cluster_count;
	const char *at;	 /* "" or NULL: now; else "@POS" or "=USEC" */
	int64_t now_usec; /* cluster time of the last answer, else the host's */
	unsigned model;	  /* of --json and --yaml: 41 for v0.0.41; 0: not read yet */
	bool yaml;
	bool bare_values; /* the data model's flag +complex */
	bool model_additions; /* its flag +additions: see cli/format/model_schema.h */
	bool exact_text; /* texts in replies are not masked (cli/client/safe_text.h) */
	struct cli_model *list; /* that cli_model_list has opened; NULL: none */
	bool gathers_energy; /* a command that shows energy sets it with cli_gathers_energy */
	const char *tracked_tres; /* these three are kept by cli_model_tres_names */
	char **tres_names;
	size_t tres_count;
	int argc; /* the words of the command line, behind the name */
	char **argv;
	/* Every answer of one showing is of one position and moment (with --json and --as-of). */
	bool pin, as_of;	 /* as_of: cli_as_of says which */
	const char *pinned;	 /* "@POS" of the first answer; NULL: none yet */
	int64_t pinned_now_usec; /* given with --at @POS,NOW, or of the first answer; 0: none */
	uint64_t pos;		 /* of the last answer; 0: none */
	uint64_t generation;	 /* of the log that answered last; 0: unknown */
	struct cli_own_job own_job;
};

/* A new context with the output, the host and the selected cluster of PARENT. */
static inline struct cli cli_child(const struct cli *parent, const char *name, unsigned command)
{
	struct cli child = {.name = name, .command = command, .out = parent->out, .result = parent->result, .host = parent->host};

	if (parent->cluster_count) {
		child.clusters = parent->clusters;
		child.cluster_count = parent->cluster_count;
		child.conf = parent->conf;
		child.conf_result = parent->conf_result;
	}
	return child;
}

#endif
