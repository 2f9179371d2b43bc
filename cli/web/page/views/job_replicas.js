// The part of a service's page that lists its replicas.

import { NONE, SECOND, count, duration } from "../format.js";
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
    why && why.summary && h("p", {}, why.summary),
    !replicas.length ? emptyState("It has none at this moment") : table([
      { label: "Job", cell: (job) => jobLink(job.job_id) },
      { label: "State", cell: stateCell },
      { label: "Nodes or reason", cell: placeCell, kind: "text" },
      ...gpuUseColumn(replicas),
      { label: "Ran", cell: (job) => (job.start_usec ? duration(job.elapsed_sec * SECOND) : NONE), kind: "number" },
    ], replicas)));
}
