// The kinds of events in plain words.

const TITLES = new Map(Object.entries({
  attempt_ended: "A run ended",
  config_set: "Configuration loaded",
  decided: "Scheduler's decision",
  errand_done: "A request was finished",
  founded: "Cluster created",
  job_hold: "Held or released",
  job_requeue: "Requeued",
  job_signal: "Cancelled or signalled",
  job_suspend: "Suspended or resumed",
  job_top: "Moved to the top",
  job_update: "Job changed",
  node_fenced: "The node was cut off",
  node_registered: "The node reported its hardware and health",
  node_update: "Node changed",
  nodes_heard: "Contact with nodes changed",
  steps_reported: "A job's progress or use changed",
  tick: "A timer expired",
  time_limit_reached: "The time limit was reached",
  tokens_revoked: "Tokens revoked",
  user_observed: "A user's access was checked",
  result_reported: "srun or salloc reported a result",
  service_request: "Service woken or rolled back",
  previous_protocol_set: "The end of connections without TLS was set",
  repairs_decided: "Nodes tested or repaired",
  replicas_silent: "Replicas on silent nodes withdrawn",
}));

/** @param {string} kind empty if the log entry is purged */
export const eventTitle = (kind) => TITLES.get(kind) || kind.replace(/_/g, " ").replace(/^./, (first) => first.toUpperCase()) || "A purged log entry";
