/* exec/agent/launch/agent_launch.h: interface of agent_launch.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_LAUNCH_H
#define EXEC_AGENT_LAUNCH_AGENT_LAUNCH_H

#include "exec/agent/runtime/agent.h"

int agent_group_make(struct agent *a, struct agent_attempt *t, struct mu_err *err);
/* v1: clears the device allow list that release 0.1.0 left on the node's cgroup. */
void agent_fence_node(struct agent *a);
int agent_launch_batch(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure,
		       struct mu_err *err);
/* Puts the script into the directory of T, unless that has been done. agent_launch_batch calls this too. */
int agent_launch_write_script(const struct agent *a, struct agent_attempt *t, struct mu_err *err);
/* Writes ORDER into the spool and starts its shepherd; STREAM_FD may be -1. The step joins T's list. ORDER
 * lies in ARENA, which the step takes over. */
int agent_launch_step(struct agent *a, struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena,
		      int stream_fd, struct agent_step **ret, struct mu_err *err);
struct agent_step *agent_step_add(struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena);
void agent_step_read_end(struct agent *a, struct agent_attempt *t,
			 struct agent_step *s); /* the shepherd is gone: what did it leave? */
void agent_step_set_ended(struct agent_attempt *t, struct agent_step *s); /* it has its END */
void agent_step_flush(struct agent_step *s);
/* Writes a line to the output of the batch script, or else of every step. */
void agent_tell_job(struct agent_attempt *t, const char *text);
/* The same. With ONLY_ON_FAILURE, a step keeps the last such line, and writes it at its end if it has failed. */
void agent_send_line(struct agent_attempt *t, const char *text, bool only_on_failure);
/* What this node and its configuration put into environments; borrows from A. */
void agent_env_words(const struct agent *a, const struct agent_attempt *t, struct exe_env_words *ret);
/* RET borrows from S and A. */
void agent_step_row(const struct agent *a, const struct agent_step *s, Mu__StepRow *ret);
/* With PrologFlags=Contain an allocation has a step of its own as long as it lives. False: not here. */
bool agent_extern_row(const struct agent *a, struct agent_attempt *t, bool over, Mu__StepRow *ret);
void agent_order_limits(Mu__StepOrder *o, const struct exe_cgroup_limits *limits, struct mu_arena *arena);
Mu__DeviceRule **agent_device_rules(const struct exe_device *device, size_t count, struct mu_arena *arena);
/* LIST as JobAcctGatherFrequency has it; nothing changes where it is NULL or silent about tasks. */
void agent_order_sampling(Mu__StepOrder *o, const char *list);
Mu__StepOrder *agent_order_new(const struct agent *a, const struct agent_attempt *t, uint32_t step,
			       struct mu_arena *arena);
/* Whether ConstrainDevices acts, as T's record has it: the numbers of its GPUs depend on its cgroup. A record that does not
 * say gets this agent's setting. */
bool agent_confines_devices(const struct agent *a, const struct agent_attempt *t);
/* The groups' limits for these resources, in ARENA. */
int agent_limits(struct agent *a, const struct agent_attempt *t, uint64_t memory_mib, const char *cpu_list,
		 Mu__GresGot *const *gres, size_t gres_count, struct mu_arena *arena,
		 struct exe_cgroup_limits *ret, struct mu_err *err);
/* TaskProlog and TaskEpilog with srun's own, which may be empty. */
void agent_task_programs(const struct agent *a, Mu__StepOrder *o, ProtobufCBinaryData prolog,
			 ProtobufCBinaryData epilog, struct mu_arena *arena);
/* A step may feel its job's end through its srun before it is told: END, just come, gets the job's cause then. */
void agent_end_with_job(const struct agent_attempt *t, const Mu__StepOrder *step, Mu__StepEnd *end);

/* Prepares the cgroup of a job that an earlier agent started for the steps that this agent starts. */
void agent_group_adopt(struct agent *a, struct agent_attempt *t);
/* Time since the step was launched, whatever the wall clock has done. */
int64_t agent_step_age_usec(const Mu__StepOrder *o);

#endif
