// The part of a service's page that lists its replicas.

import { get } from "../api.js";
import { NONE, SECOND, count, dateTime, duration } from "../format.js";
import { h } from "../ui/dom.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { placeCell, stateCell } from "../ui/job_cells.js";
import { jobLink } from "../ui/links.js";
import { card, emptyState, pager, table } from "../ui/parts.js";
import { inBrowserZone } from "../zone.js";

const ENDED_PAGE_SIZE = 100;

/** @param {Job} service @param {Job[]} replicas those in the queue @param {WhyReply | null} why */
export function replicasCard(service, replicas, why) {
  return h("div", { id: "replicas" }, card(`Replicas: ${count(replicas.filter((job) => job.ready).length)} ready`,
    service.condition === "Down" && h("p", { class: "worse" }, "The service is down."),
    why && why.summary && h("p", {}, inBrowserZone(why.summary, why.meta.as_of.now_usec)),
    !replicas.length ? emptyState("It has none at this moment") : table([
      { label: "Job", cell: (job) => jobLink(job.job_id) },
      { label: "State", cell: stateCell },
      { label: "Nodes or reason", cell: placeCell, kind: "text" },
      ...gpuUseColumn(replicas),
      { label: "Ran", cell: (job) => (job.start_usec ? duration(job.elapsed_sec * SECOND) : NONE), kind: "number" },
    ], replicas)));
}

/**
 * Those of the last day of SERVICE, the failed ones first.
 * @param {Job} service @param {Moment} moment @param {URLSearchParams} params @returns {Promise<QueueReply>}
 */
export function loadEndedReplicas(service, { at, usec }, params) {
  const to = Math.ceil((service.end_usec ? service.end_usec + 600 * SECOND : usec) / SECOND);
  return get("ended", { at, to, job: service.job_id, all_users: "true", failures_first: "true", offset: params.get("offset") });
}

/** @param {QueueReply} ended */
export const endedReplicasCard = (ended) => ended.total > 0 && h("div", { id: "ended-replicas" }, card("Ended replicas of its last day", table([
  { label: "Job", cell: (job) => jobLink(job.job_id) },
  { label: "State", cell: stateCell },
  { label: "Nodes", cell: placeCell, kind: "text" },
  { label: "Ended", cell: (job) => dateTime(job.end_usec) },
], ended.jobs), pager(ended, ENDED_PAGE_SIZE)));
