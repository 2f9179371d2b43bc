// One cell for each GPU, grouped by block or leaf switch. A large cluster gets one bar for each group instead.

import { linkTo, linkWith } from "../address.js";
import { getIfAllowed } from "../api.js";
import { count, plural } from "../format.js";
import { gpuIndexes, gpuStateText, gpusOf } from "../gpus.js";
import { expandHosts } from "../names.js";
import { h, styled } from "./dom.js";
import { teamPalette } from "./palette.js";
import { legend, stackedBar, swatch } from "./parts.js";

/** @typedef {{label: string, color: string, pattern?: string}} Look */
/** @typedef {{name: string, nodes: NodeReply["node"][]}} Group */
/** @typedef {{job: Holder, use?: {percent: number}}} Holding */
/** @typedef {(node: string, gpu: Gpu) => Look} Painter */

const CELLS_MAX = 12000;
const GROUP_NODES_MAX = 500;
const LABELLED_NODES_MAX = 128;
const MODES = { state: "State", team: "Team", use: "Use", home: "Home" };

/** @type {Record<GpuState, Look>} */
const STATES = {
  allocated: { label: "Allocated", color: "busy" },
  draining: { label: "Allocated, draining", color: "drained" },
  allocated_down: { label: "Allocated, down", color: "down" },
  free: { label: "Free", color: "good", pattern: "hollow" },
  reserved: { label: "Reserved", color: "reserved", pattern: "hatched" },
  unavailable: { label: "Not available", color: "series-other", pattern: "hatched" },
  drained: { label: "Drained", color: "drained", pattern: "hatched" },
  down: { label: "Down", color: "down", pattern: "hatched" },
  fault: { label: "Fault", color: "down", pattern: "hollow" },
};
const PRIVATE = { label: "Not shown to you", color: "series-other" };
const NOT_MEASURED = { label: "Not measured", color: "series-other" };
const NO_HOME = { label: "Nobody's home", color: "series-other", pattern: "hollow" };
const BORROWED = { label: "In use, on nobody's home", color: "series-other", pattern: "hatched" };
const OTHER_TEAMS = { label: "Other teams", color: "series-other" };
/** Each begins at this mean utilization of the job's GPUs, in percent. */
const USES = [
  { from: 75, label: "75% or more", color: "use-high" }, { from: 25, label: "25 to 74%", color: "busy" },
  { from: 1, label: "1 to 24%", color: "use-low" }, { from: 0, label: "Idle", color: "idle" },
];

/** @param {URLSearchParams} params */
const modeOf = (params) => Object.keys(MODES).find((mode) => mode === params.get("color")) || "state";

/**
 * The colors of states need no jobs, so a large map does without them.
 * @param {string | null} at @param {Params} filters @param {URLSearchParams} params
 * @returns {Promise<{all: NodesReply | null, holders: HoldersReply | null, quotas: Quota[]}>}
 */
export async function loadMap(at, filters, params) {
  const loadHolders = () => getIfAllowed("holders", { at, without_use: String(["team", "home"].includes(modeOf(params))) });
  const [all, holders] = await Promise.all([getIfAllowed("nodes", { at, ...filters, all: "true" }), modeOf(params) === "state" ? null : loadHolders()]);
  const isSmall = all && all.total <= LABELLED_NODES_MAX && all.nodes.some((/** @type {NodeReply["node"]} */ node) => node.gpus);
  const homes = modeOf(params) === "home" ? await getIfAllowed("quotas", { at }) : null;
  return { all, holders: holders || (isSmall ? await loadHolders() : null), quotas: homes ? homes.quotas : [] };
}

/**
 * A node that names its own block or switch overrides the configuration.
 * @param {NodesReply} reply @returns {Group[]}
 */
function groupNodes({ nodes, topology = [] }) {
  const labels = new Map(topology.map(({ name, block }) => [name, `${block ? "Block" : "Switch"} ${name}`]));
  const configured = new Map(topology.flatMap((unit) => expandHosts(unit.nodes || "").map((node) => [node, unit.name])));
  /** @type {Map<string, NodeReply["node"][]>} */
  const members = new Map([...labels.keys(), ""].map((name) => [name, []]));
  for (const node of nodes.filter(({ gpus }) => gpus)) {
    const own = node.topology.split(",").map((place) => place.slice(place.lastIndexOf(":") + 1)).find((name) => labels.has(name));
    (members.get(own || configured.get(node.name) || "") || []).push(node);
  }
  return [...members].flatMap(([unit, all]) => Array.from({ length: Math.ceil(all.length / GROUP_NODES_MAX) }, (_, i) => {
    const part = all.slice(i * GROUP_NODES_MAX, (i + 1) * GROUP_NODES_MAX);
    const range = part.length < all.length && `${part[0].name} to ${part[part.length - 1].name}`;
    return { name: [labels.get(unit), range].filter(Boolean).join(", ") || (topology.length ? "Other nodes" : ""), nodes: part };
  }));
}

/** @param {HoldersReply | null} reply @returns {Map<string, Holding>} by "NODE:INDEX" */
function findHoldings(reply) {
  if (!reply) return new Map();
  const uses = new Map(reply.gpu_use.map(({ job, percent = 0 }) => [job, { percent }]));
  return new Map(reply.jobs.flatMap((job) => job.allocations.flatMap((allocation) => (
    gpuIndexes(allocation).map((index) => [`${allocation.node}:${index}`, { job, use: uses.get(job.job_id) }])))));
}

/**
 * The teams with the most GPUs get colors of their own.
 * @param {Map<string, Holding>} holdings @returns {Map<string, Look>}
 */
function teamLooks(holdings) {
  /** @type {Map<string, number>} */
  const sizes = new Map();
  for (const { job } of holdings.values()) sizes.set(job.account || job.user, (sizes.get(job.account || job.user) || 0) + 1);
  return new Map([...sizes].sort((a, b) => b[1] - a[1]).map(([label]) => {
    const color = teamPalette.colorOf(label);
    return [label, color === OTHER_TEAMS.color ? OTHER_TEAMS : { label, color }];
  }));
}

/**
 * A home has the color of its account. Its GPUs are hatched where another account's job has them.
 * @param {Quota[]} quotas departments come before their teams @param {Map<string, Holding>} holdings @returns {Painter}
 */
function createHomePainter(quotas, holdings) {
  /** @type {Map<string, {account: string, own: Look, lent: Look}[]>} */
  const owners = new Map();
  for (const { account, homes } of quotas) {
    const color = teamPalette.colorOf(account);
    const owner = { account, own: { label: `Home of ${account}`, color }, lent: { label: `Lent by ${account}`, color, pattern: "hatched" } };
    for (const node of expandHosts(homes || "")) owners.set(node, [owner, ...(owners.get(node) || [])]);
  }
  return (node, gpu) => {
    if (["drained", "down", "allocated_down", "fault"].includes(gpu.state)) return STATES[gpu.state];
    const here = owners.get(node);
    const holding = holdings.get(`${node}:${gpu.index}`);
    if (!here) return holding ? BORROWED : NO_HOME;
    if (!holding) return here[0].own;
    const owner = here.find(({ account }) => account === holding.job.account);
    return owner ? owner.own : here[0].lent;
  };
}

/** @param {string} mode @param {Map<string, Holding>} holdings @param {Quota[]} quotas @returns {Painter} */
function createPainter(mode, holdings, quotas) {
  if (mode === "home") return createHomePainter(quotas, holdings);
  const teams = mode === "team" ? teamLooks(holdings) : new Map();
  return (node, gpu) => {
    const holding = holdings.get(`${node}:${gpu.index}`);
    if (mode === "state" || gpu.state !== "allocated") return STATES[gpu.state];
    if (!holding) return PRIVATE;
    const { job, use } = holding;
    if (mode === "team") return teams.get(job.account || job.user);
    return (use && USES.find(({ from }) => use.percent >= from)) || NOT_MEASURED;
  };
}

/** @param {Look[]} looks @returns {[Look, number][]} with their counts, in an order that does not depend on those */
function tally(looks) {
  /** @type {Look[]} */
  const order = [...USES, NOT_MEASURED, OTHER_TEAMS, PRIVATE, ...Object.values(STATES)];
  /** @type {Map<Look, number>} */
  const counts = new Map();
  for (const look of looks) counts.set(look, (counts.get(look) || 0) + 1);
  return [...counts].sort(([a], [b]) => order.indexOf(a) - order.indexOf(b) || a.label.localeCompare(b.label));
}

/** @param {Gpu} gpu @param {Holding | undefined} holding */
const describeGpu = (gpu, holding) => [
  `GPU ${gpu.index}: ${gpuStateText(gpu)}`, gpu.fault, gpu.drain && gpu.drain.reason,
  holding && `job ${holding.job.id} (${holding.job.name}) of ${holding.job.user}`, holding && holding.use && `${holding.use.percent}% in use`,
].filter(Boolean).join(", ");

class Drawing {
  /** @param {string} mode @param {HoldersReply | null} holders @param {Suspect[]} suspects @param {Quota[]} quotas */
  constructor(mode, holders, suspects, quotas) {
    this.holdings = findHoldings(holders);
    this.paint = createPainter(mode, this.holdings, quotas);
    this.suspects = new Map(suspects.map((suspect) => [suspect.node, suspect.gpus]));
    /** @type {Look[]} Of all GPUs so far, for the legend. */
    this.looks = [];
    this.hasSuspect = false;
    /** @type {Map<Look, HTMLElement>} Cloning a cell is faster than styling a new one. */
    this.models = new Map();
  }

  /** @param {string} node @param {Gpu} gpu */
  cell(node, gpu) {
    const look = this.paint(node, gpu);
    const suspects = this.suspects.get(node);
    const isSuspect = suspects !== undefined && (!suspects.length || suspects.includes(gpu.index));
    const title = `${node}, ${describeGpu(gpu, this.holdings.get(`${node}:${gpu.index}`))}${isSuspect ? ", suspect" : ""}`;
    this.looks.push(look);
    this.hasSuspect = this.hasSuspect || isSuspect;
    const model = this.models.get(look) || styled(h("i", { class: look.pattern }), { "--color": `var(--${look.color})` });
    const cell = /** @type {HTMLElement} */ (model.cloneNode());
    this.models.set(look, model);
    cell.title = title;
    if (isSuspect) cell.classList.add("suspect");
    return cell;
  }

  /**
   * On a large map, the keyboard reaches the nodes through the table below.
   * @param {Group} group @param {boolean} isLabelled
   */
  cells({ name, nodes }, isLabelled) {
    return h("section", {}, name && h("h3", {}, name), h("div", {}, nodes.map((node) => h("a", {
      class: "node", href: linkTo(`/node/${encodeURIComponent(node.name)}`), tabindex: !isLabelled && -1,
      "aria-label": `${node.name}, ${node.gpus_free} of ${plural(node.gpus, "GPU")} free`,
    }, isLabelled && h("span", {}, node.name), gpusOf(node).map((gpu) => this.cell(node.name, gpu))))));
  }

  /** @param {Group} group */
  bar({ name, nodes }) {
    const looks = nodes.flatMap((node) => gpusOf(node).map((gpu) => this.paint(node.name, gpu)));
    for (const look of looks) this.looks.push(look);
    return h("section", {}, h("h3", {}, h("a", { href: linkWith({ group: name }) }, name)), stackedBar(tally(looks).map(([look, number]) => (
      { share: number / looks.length, color: look.color, pattern: look.pattern, title: `${look.label}: ${count(number)}` }))));
  }

  legend() {
    return legend([
      ...tally(this.looks).map(([look, number]) => [swatch(look.color, look.pattern), `${look.label} `, h("strong", {}, count(number))]),
      ...(this.hasSuspect ? [[swatch("lane", "suspect"), "Suspect"]] : []),
    ]);
  }
}

/**
 * @param {NodesReply} reply @param {HoldersReply | null} holders @param {Suspect[]} suspects @param {Quota[]} quotas
 * @param {URLSearchParams} params
 */
export function gpuMap(reply, holders, suspects, quotas, params) {
  const all = groupNodes(reply);
  if (!all.length) return null;
  const chosen = all.filter(({ name }) => name === params.get("group"));
  const groups = chosen.length ? chosen : all;
  const nodes = groups.flatMap((group) => group.nodes);
  const gpus = nodes.reduce((sum, node) => sum + node.gpus, 0);
  const isSummary = gpus > CELLS_MAX && groups.length > 1;
  const isLabelled = !isSummary && nodes.length <= LABELLED_NODES_MAX;
  const mode = modeOf(params);
  const drawing = new Drawing(mode, holders, suspects, quotas);
  const sections = groups.map((group) => (isSummary ? drawing.bar(group) : drawing.cells(group, isLabelled)));
  return h("section", { class: "card" },
    h("div", { class: "title-row" },
      h("h2", {}, `${plural(gpus, "GPU")} on ${plural(nodes.length, "node")} `,
        chosen.length > 0 && h("a", { class: "light", href: linkWith({ group: null }) }, "Show all")),
      h("nav", { class: "chips", "aria-label": "Color of the map" }, h("span", { class: "muted" }, "Color by"), Object.entries(MODES).map(([name, label]) => (
        h("a", { class: "chip", "aria-current": name === mode && "true", href: linkWith({ color: name }) }, label))))),
    drawing.legend(),
    h("div", { class: `gpu-map${isSummary ? " summary" : ""}${isLabelled ? " labelled" : ""}` }, sections),
    isSummary && h("p", { class: "muted hint" }, "Click a group to see its GPUs."),
    mode === "use" && h("p", { class: "muted hint" }, "A GPU has the mean utilization of its job's GPUs. That is known only for the present."));
}
