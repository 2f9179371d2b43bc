// Decides the height of each row and the vertical place of each span.
//
// A GPU node has a lane for each GPU, and below them a strip for jobs without GPUs. On other nodes, and in that
// strip, the lanes are the CPUs.

const TARGET_HEIGHT = 600;
const ROW_GAP = 3;
const GROUP_HEIGHT = 16;

/** @param {number} value @param {number} low @param {number} high */
const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

/** @param {ChartRow[]} rows @param {Set<string>} withStrip the GPU nodes that ran jobs without GPUs */
function placeRows(rows, withStrip) {
  const share = TARGET_HEIGHT / rows.length;
  let y = ROW_GAP;
  return rows.map((row) => {
    const lanes = row.nodes > 1 ? 0 : row.gpus;
    const gpuHeight = lanes && Math.max(lanes * Math.floor(clamp(share / lanes, 3, 30)), 18);
    const plainHeight = row.nodes > 1 ? clamp(share - ROW_GAP, GROUP_HEIGHT, 40) : clamp(share, 18, 120);
    const stripHeight = withStrip.has(row.name) ? clamp(gpuHeight / 2, 6, 60) : 0;
    const placed = { row, y, gpuHeight, height: Math.round(gpuHeight ? gpuHeight + stripHeight : plainHeight) };
    y += placed.height + ROW_GAP;
    return placed;
  });
}

/**
 * "0-2,5" gives 0, 1, 2, 5.
 * @param {string} list
 */
const parseCpuList = (list) => list.split(",").filter(Boolean).flatMap((range) => {
  const ends = range.split("-").map(Number);
  return Array.from({ length: ends[ends.length - 1] - ends[0] + 1 }, (_, i) => ends[0] + i);
});

/**
 * Neighbouring lanes become one box.
 * @param {number[]} lanes
 */
function toRuns(lanes) {
  /** @type {{first: number, length: number}[]} */
  const runs = [];
  for (const lane of [...lanes].sort((a, b) => a - b)) {
    const last = runs[runs.length - 1];
    if (last && last.first + last.length === lane) last.length++;
    else runs.push({ first: lane, length: 1 });
  }
  return runs;
}

/**
 * A planned job has no devices yet, so it gets the first lanes that are free at its start.
 * @param {number[]} busyUntil by lane @param {number} wanted @param {number} usec
 */
const freeLanes = (busyUntil, wanted, usec) => busyUntil.map((_, lane) => lane)
  .sort((a, b) => Math.max(busyUntil[a], usec) - Math.max(busyUntil[b], usec) || a - b).slice(0, wanted);

/** @param {Span[]} spans of one row, by start @param {PlacedRow} placed @returns {Box[]} */
function placeSpans(spans, { row, y, height, gpuHeight }) {
  const gpuBand = { y, height: gpuHeight, busyUntil: new Array(row.gpus).fill(0) };
  const cpuBand = { y: y + gpuHeight, height: height - gpuHeight, busyUntil: new Array(row.cpus).fill(0) };
  return spans.flatMap((span) => {
    const job = span.job;
    if (span.gpu !== undefined && span.gpu < row.gpus) return [{ span, y: y + span.gpu * gpuHeight / row.gpus, height: gpuHeight / row.gpus }];
    if (!job) return [{ span, y, height }];
    const band = job.gpus && gpuHeight ? gpuBand : cpuBand;
    const known = band === gpuBand ? job.gpu_indexes : parseCpuList(job.cpu_list);
    const fits = known.length > 0 && known.every((lane) => lane < band.busyUntil.length);
    const lanes = fits ? known : freeLanes(band.busyUntil, band === gpuBand ? job.gpus : job.cpus, span.from_usec);
    const laneHeight = band.height / band.busyUntil.length;
    for (const lane of lanes) band.busyUntil[lane] = span.to_usec || Number.MAX_SAFE_INTEGER;
    return toRuns(lanes).map((run) => ({ span, y: band.y + run.first * laneHeight, height: run.length * laneHeight }));
  });
}

/** @param {Span} span */
const depthOf = (span) => (span.kind === "down" ? 2 : Number(Boolean(span.job)));

/**
 * What comes later is drawn on top: jobs cover reservations and drains, but not the failure of their node.
 * @param {ChartReply} reply @param {PlacedRow[]} rows @returns {Layer}
 */
function placeLayer(reply, rows) {
  const spans = [...reply.spans].sort((a, b) => depthOf(a) - depthOf(b) || a.from_usec - b.from_usec);
  return { reply, boxes: rows.flatMap((placed) => placeSpans(spans.filter((span) => span.node === placed.row.name), placed)) };
}

/** @param {ChartReply} past @param {ChartReply} future @param {Moment} moment @returns {Scene} */
export function layOut(past, future, moment) {
  const known = new Set(past.rows.map((row) => row.name));
  const withStrip = new Set([...past.spans, ...future.spans].filter((span) => span.job && !span.job.gpus).map((span) => span.node));
  const rows = placeRows([...past.rows, ...future.rows.filter((row) => !known.has(row.name))], withStrip);
  const height = rows.reduce((sum, row) => sum + row.height + ROW_GAP, ROW_GAP);
  return { rows, height, past: placeLayer(past, rows), future: placeLayer(future, rows), momentUsec: moment.usec, isLive: !moment.at };
}
