/* cli/doctor/context.h: what the checks of muster doctor learn and pass on to later checks.
 * All memory belongs to the command's arena. */
#ifndef CLI_DOCTOR_CONTEXT_H
#define CLI_DOCTOR_CONTEXT_H

#include <limits.h>
#include <sys/types.h>

#include "cli/client/cli.h"
#include "cli/doctor/report.h"

enum {
	DOCTOR_ROLES_MAX = 64,
	DOCTOR_NODES_MAX = 1 << 20,
	DOCTOR_ORDINARY_UID = 65534 /* stands for any user in permission checks */
};

/* A daemon that belongs on this host. There are several of a kind only in test clusters. */
struct doctor_role {
	const char *name;
	const Mu__NodeConf *node; /* NULL for a controller */
	unsigned port, peer_port; /* 0: none, or unknown */
	bool by_host_name;	  /* else it was found by its socket */
	bool running;		  /* its Unix socket accepts connections */
	pid_t pid;		  /* 0 if unknown */
};

/* A controller of the configuration file, as seen from this host. */
struct doctor_controller {
	const char *name;
	bool reachable;		     /* its client port accepts connections */
	bool by_socket;		     /* PING came through its Unix socket */
	bool joining;		     /* it has been added, and is still copying the log */
	const Mu__PingReply *ping;   /* NULL if it gave none */
	const Mu__PingReply *health; /* the same, or the problems for which it refused the ping */
	int64_t ahead_usec;	     /* its clock minus ours, if PING has the time */
	int64_t round_trip_usec;     /* bounds the error of ahead_usec */
};

struct doctor {
	struct cli *cli;
	struct mu_arena *arena;
	struct doctor_report report;
	const char *host; /* short host name, or the value of --name */
	char *
	    agent_node; /* the node whose agent runs the command, or NULL; then other nodes are not checked */

	const char *conf_path;	  /* NULL if there is no file */
	const Mu__Config *config; /* of the file, or fetched; NULL if there is no valid one */
	bool has_slurm_uid;
	uid_t slurm_uid;
	bool munge_works;

	struct doctor_role role[DOCTOR_ROLES_MAX];
	size_t roles;
	struct doctor_controller controller[CLI_CONTROLLERS_MAX];
	size_t controllers;

	/* From a controller that answered. */
	const Mu__PingReply *members;	 /* NULL if no member of the cluster answered */
	const Mu__Config *active;	 /* NULL if unknown */
	const Mu__ConfigRow *active_row; /* set with it */
	const char *own_cluster;	 /* cli/doctor/reach.c caches how scontrol describes it */
	bool has_nodes, has_node_keys;
	const char *completion_error; /* of the cluster row */
	Mu__NodeRow **node;
	size_t nodes;
	Mu__NodeKeyRow **node_key;
	size_t node_keys;
	Mu__UserRow **user;
	size_t users;
	Mu__QuotaUse **quota;
	size_t quotas;
	Mu__QosRow **qos;
	size_t qos_count;
	const struct gpu_suspicion *suspect_gpus;
};

#endif
