// The part of a service's page that lists its replicas.

import { get } from "../api.js";
import { NONE, SECOND, count, dateTime, duration } from "../format.js";
import { isService } from "../names.js";
import { h } from "../ui/dom.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { placeCell, stateCell } from "../ui/job_cells.js";
import { jobLink } from "../ui/links.js";
import { card, emptyState, table } from "../ui/parts.js";

/** @param {Job} service @param {Job[]} jobs of the queue, among which its replicas are @param {WhyReply | null} why */
export function replicasCard(service, jobs, why) {
  const replicas = jobs.filter((job) => job.service === service.job_id && !isService(job));
  return h("div", { id: "replicas" }, card(`Replicas: ${count(replicas.filter((job) => job.ready).length)} ready`,
    service.condition === "Down" && h("p", { class: "worse" }, "The service is down."),
    why && why.summary && h("p", {}, why.summary),
    !replicas.length ? emptyState("It has none at this moment") : table([
      { label: "Job", cell: (job) => jobLink(job.job_id) },
      { label: "State", cell: stateCell },
      { label: "Nodes or reason", cell: placeCell, kind: "text" },
      ...gpuUseColumn(replicas),
      { label: "Ran", cell: (job) => (job.start_usec ? duration(job.elapsed_sec * SECOND) : NONE), kind: "number" },
    ], replicas)));
}

/**
 * Those of the last day of SERVICE.
 * @param {Job} service @param {Moment} moment
 */
export async function loadEndedReplicas(service, { at, usec }) {
  const to = Math.ceil((service.end_usec ? service.end_usec + 600 * SECOND : usec) / SECOND);
  /** @type {QueueReply} */
  const { jobs } = await get("ended", { at, to, search: service.job_id, all_users: "true" });
  return jobs.filter((job) => job.service === service.job_id && !isService(job));
}

/** @param {Job[]} replicas */
export const endedReplicasCard = (replicas) => replicas.length > 0 && h("div", { id: "ended-replicas" }, card("Ended replicas", table([
  { label: "Job", cell: (job) => jobLink(job.job_id) },
  { label: "State", cell: stateCell },
  { label: "Nodes", cell: placeCell, kind: "text" },
  { label: "Ended", cell: (job) => dateTime(job.end_usec) },
], replicas)));
