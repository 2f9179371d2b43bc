// What is under the pointer: its description, and where a click leads.

import { dateTime, plural } from "../format.js";
import { h } from "../ui/dom.js";
import { jobAddress } from "../ui/links.js";

/** @type {Record<SpanKind, string>} */
const KIND_NAMES = { job: "Allocated", planned: "Planned", reserved: "Reserved", drained: "Drained", down: "Down" };

/** @param {Span} span @param {boolean} isFuture */
function describeSpan({ kind, node, from_usec: from, to_usec: to, label, gpu, job }, isFuture) {
  const times = h("div", { class: "muted" }, `${dateTime(from)} to ${to ? dateTime(to) : "an open end"}`);
  if (!job) return [h("strong", {}, `${node}${gpu === undefined ? "" : `, GPU ${gpu}`}: ${KIND_NAMES[kind]}`), h("div", {}, label), times];
  const gpus = job.gpu_indexes.length ? `, GPU ${job.gpu_indexes.join(", ")}` : job.gpus ? `, ${plural(job.gpus, "GPU")}` : "";
  const state = kind === "planned" ? "Expected start" : !isFuture && to ? `Ended as ${job.state}` : job.state;
  return [
    h("strong", {}, `Job ${job.id} ${job.name}`),
    h("div", {}, [job.user, job.account, state].filter(Boolean).join(" · ")),
    h("div", {}, `${node}: ${plural(job.cpus, "CPU")}${gpus}`),
    times,
  ];
}

/** @param {ChartReply} reply @param {ChartRow} row @param {number} usec */
function describeCell(reply, row, usec) {
  const share = (usec - reply.from_usec) / (reply.to_usec - reply.from_usec);
  return [
    h("strong", {}, row.name),
    Object.entries(row.percent).map(([kind, values]) => {
      const percent = values[Math.floor(share * values.length)];
      return percent > 0 && h("div", {}, `${KIND_NAMES[/** @type {SpanKind} */ (kind)]}: ${percent}%`);
    }),
    h("div", { class: "muted" }, dateTime(usec)),
  ];
}

/**
 * @param {Scene} scene @param {number} usec @param {number} y @param {number} slack the time of one pixel
 * @returns {{description: Child, address?: string, row?: ChartRow} | null}
 */
export function targetAt(scene, usec, y, slack) {
  const isFuture = usec > scene.momentUsec;
  const { reply, boxes } = isFuture ? scene.future : scene.past;
  const covers = (/** @type {{y: number, height: number}} */ area) => y >= area.y && y < area.y + area.height;
  const box = boxes.filter((b) => covers(b) && usec >= b.span.from_usec - slack && usec <= (b.span.to_usec || Infinity) + slack).pop();
  if (box) return { description: describeSpan(box.span, isFuture), address: box.span.job && jobAddress(box.span.job.job_id, box.span.job.id) };
  const placed = scene.rows.find(covers);
  const row = reply.aggregated && placed && reply.rows.find((other) => other.name === placed.row.name);
  return row ? { description: describeCell(reply, row, usec), row } : null;
}
