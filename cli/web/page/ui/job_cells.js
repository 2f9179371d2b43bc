// What the lists of jobs show of a job, or of a whole array or service.

import { linkTo } from "../address.js";
import { NONE, SECOND, count, duration, plural } from "../format.js";
import { familyOf, isPlainWord, isService, taskCount } from "../names.js";
import { me } from "../rights.js";
import { h } from "./dom.js";
import { jobLink, nodesLink } from "./links.js";
import { badge, borrowingNote, idleNote, stackedBar } from "./parts.js";

export const DEADLINE_CAUSES = {
  time_limit: "at its time limit", reservation: "with its reservation", preemption: "because it is preempted",
  reclaim: "because what it has borrowed is reclaimed",
};

/** @param {Job} job @param {string} path of the list that shows an array's tasks */
export function idCell(job, path) {
  if (!job.group) return jobLink(job.job_id, job.id);
  if (job.service) return jobLink(job.service);
  return h("a", { href: linkTo(path, { search: familyOf(job), period: path === "/jobs" ? "month" : null }), title: "List its tasks" }, `${familyOf(job)}_*`);
}

/** @param {Job} job @param {JobGroup} group */
function failedTasks(job, group) {
  const tasks = group.failed_tasks.split(" ").filter(Boolean);
  const isCut = tasks.length < group.failed && job.user === me.user;
  return group.failed > 0 && h("span", {}, h("strong", { class: "worse" }, `${count(group.failed)} failed:`),
    tasks.map((task, i) => [i ? ", " : " ", h("a", { href: linkTo(`/job/${familyOf(job)}_${task}`) }, task)]),
    isCut && [", … ", h("a", { href: linkTo("/jobs", { search: familyOf(job), failed: "true", period: "month" }) }, "all")]);
}

/** @param {Job} job @param {JobGroup} group */
function arrayProgress(job, group) {
  const { running, pending, completed, failed, cancelled } = group;
  const size = taskCount(group.tasks);
  const ended = size - running - pending;
  const counts = Object.entries({ running, pending, cancelled }).filter(([, number]) => number).map(([state, number]) => `${count(number)} ${state}`);
  return h("div", { class: "progress" },
    h("span", {}, `${count(ended)} of ${plural(size, "task")} ended`),
    stackedBar([
      { share: completed / size, color: "good" }, { share: failed / size, color: "down" },
      // These were cancelled, or their results are not among the rows of this view.
      { share: (ended - completed - failed) / size, color: "series-other" }, { share: running / size, color: "series-1" },
    ]),
    counts.length > 0 && h("span", { class: "muted hint" }, counts.join(", ")),
    failedTasks(job, group));
}

/** @param {Job} service @param {number} ready @param {number} wanted */
function readiness({ condition }, ready, wanted) {
  if (condition === "Down") return h("span", { class: "badge bad" }, "Down");
  if (condition === "Idle") return h("span", { class: "badge" }, "Idle");
  return h("span", { class: `badge ${ready < wanted ? "warn" : "good"}` }, `${count(ready)} of ${count(wanted)} ready`);
}

/** @param {Job} job */
export function stateCell(job) {
  const { group } = job;
  if (group && !job.service) return arrayProgress(job, group);
  if (group && isService(job) && !job.end_usec) return [readiness(job, group.ready, group.replicas), h("span", { class: "muted" }, " service")];
  return h("span", { class: "job-state" }, badge(job.state), job.ready && h("span", { class: "muted" }, " ready"),
    job.borrowing && borrowingNote(), idleNote(job.idle_gpus), job.restarts > 0 && h("span", { class: "muted" }, ` ${plural(job.restarts, "restart")}`));
}

/**
 * A reason leads to its explanation.
 * @param {Job} job
 */
export function placeCell(job) {
  if (job.group && job.service && job.priority) return NONE; // A service waits only if it is held.
  if (job.waiting) return h("a", { href: linkTo(`/job/${job.job_id}`), title: "Why it does not start" }, job.reason);
  return job.nodes && !job.group ? nodesLink(job.nodes) : NONE;
}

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
