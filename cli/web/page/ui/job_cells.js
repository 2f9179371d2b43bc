// What the lists of jobs show of a job, or of a whole array or service.

import { linkTo } from "../address.js";
import { NONE, SECOND, count, dateTime, duration, plural } from "../format.js";
import { familyOf, isPlainWord, isService } from "../names.js";
import { me } from "../rights.js";
import { h } from "./dom.js";
import { jobAddress, jobLink, nodesLink } from "./links.js";
import { badge, borrowingNote, idleNote, stackedBar } from "./parts.js";

export const DEADLINE_CAUSES = {
  time_limit: "at its time limit", reservation: "with its reservation", preemption: "because it is preempted",
  reclaim: "because what it has borrowed is reclaimed",
};

/** @param {Job} job @param {Child} label */
const arrayLink = (job, label) => h("a", { href: linkTo(`/array/${familyOf(job)}`), title: "List its tasks" }, label);

/** @param {Job} job */
export function idCell(job) {
  if (!job.group) return jobLink(job.job_id, job.id);
  return job.service ? jobLink(job.service) : arrayLink(job, `${familyOf(job)}_*`);
}

/** @param {Job} job @param {JobGroup} group */
function failedTasks(job, group) {
  const tasks = group.failed_tasks.split(" ").filter(Boolean);
  return group.failed > 0 && h("span", {}, h("strong", { class: "worse" }, `${count(group.failed)} failed:`),
    tasks.map((task, i) => [i ? ", " : " ", h("a", { href: linkTo(`/job/${familyOf(job)}_${task}`) }, task)]),
    tasks.length < group.failed && [", … ", arrayLink(job, "all")]);
}

/** @param {Job} job */
const silenceNote = ({ nodes_not_responding: silent = 0 }) => (
  silent > 0 && [" ", h("span", { class: "badge bad" }, `${plural(silent, "node")} not responding`)]);

/** @param {Job} job @param {JobGroup} group */
export function arrayProgress(job, group) {
  const { size, running, pending, held, completed, failed, cancelled } = group;
  const counts = Object.entries({ running, pending: pending - held, held, cancelled })
    .filter(([, number]) => number).map(([state, number]) => `${count(number)} ${state}`);
  return h("div", { class: "progress" },
    failedTasks(job, group),
    h("span", {}, `${count(completed + failed + cancelled)} of ${plural(size, "task")} ended`, silenceNote(job)),
    stackedBar([
      { share: failed / size, color: "down" }, { share: completed / size, color: "good" },
      { share: cancelled / size, color: "series-other" }, { share: running / size, color: "busy" },
    ]),
    counts.length > 0 && h("span", { class: "muted hint" }, counts.join(", ")));
}

/** @param {Job} service @param {number} ready @param {number} wanted */
function readiness({ condition, nodes_not_responding: silent }, ready, wanted) {
  if (condition === "Down") return h("span", { class: "badge bad" }, "Down");
  if (condition === "Idle") return h("span", { class: "badge" }, "Idle");
  return h("span", { class: `badge ${ready < wanted || silent ? "warn" : "good"}` }, `${count(ready)} of ${count(wanted)} ready`);
}

/** @param {Job} job */
export function stateCell(job) {
  const { group } = job;
  if (group && !job.service) return arrayProgress(job, group);
  if (group && isService(job) && !job.end_usec) {
    return h("span", { class: "job-state" }, readiness(job, group.ready, group.replicas), h("span", { class: "muted" }, " service"), silenceNote(job));
  }
  return h("span", { class: "job-state" }, badge(job.state), silenceNote(job), job.ready && h("span", { class: "muted" }, " ready"),
    job.borrowing && borrowingNote(), idleNote(job.idle_gpus), job.restarts > 0 && h("span", { class: "muted" }, ` ${plural(job.restarts, "restart")}`));
}

/**
 * A reason leads to its explanation.
 * @param {Job} job
 */
export function placeCell(job) {
  if (job.group && job.service && job.priority) return NONE; // A service waits only if it is held.
  if (job.waiting) return h("a", { href: jobAddress(job.job_id, job.id), title: "Why it does not start" }, job.reason);
  return job.nodes && !job.group ? nodesLink(job.nodes) : NONE;
}

/** @param {Job} job */
export const expectedStart = ({ planned_start_usec: start, start_is_rough: isRough }) => [dateTime(start), start && isRough ? " (rough)" : ""];

/**
 * A group has the GPUs of its running jobs.
 * @param {Job} job
 */
export function gpusCell(job) {
  if (job.group && job.group.gpus) return count(job.group.gpus);
  return job.gpus ? `${count(job.gpus)}${job.group ? " each" : ""}` : NONE;
}

/**
 * In run time, which is the work that an interruption would lose.
 * @param {Job} job
 */
export const checkpointAge = ({ state, group, checkpoint_sec: saved, elapsed_sec: elapsed }) => (
  state === "RUNNING" && !group && saved ? `${duration(Math.max(elapsed - saved, 0) * SECOND)} ago` : "");

/** @param {Job} job @returns {string[][]} purposes and commands, the most common first */
export function connectCommands(job) {
  if (job.user !== me.user || job.end_usec) return [];
  if (isService(job)) return [["A port for its ready replicas", `muster forward ${isPlainWord(job.name) && !/^\d/.test(job.name) ? job.name : job.job_id}`]];
  if (job.state !== "RUNNING" || job.group) return [];
  return [
    ["A shell on its first node", `srun --jobid=${job.job_id} --overlap -N1 -n1 --pty bash`],
    ["Its notebook or other server", `muster forward ${job.job_id}`],
    ["SSH, from a login host", `ssh -o ProxyCommand='muster ssh-proxy ${job.job_id}' ${job.job_id}.job`],
  ];
}
