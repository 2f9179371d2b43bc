// The names of jobs and nodes, and the lists in which the server writes them.

/** @param {string} text */
export const isJobId = (text) => /^\d+([_+]\d+)?$/.test(text);

/** @param {Job} job */
export const isService = (job) => job.service === job.job_id;

/**
 * The ID of its service or array, or else its own.
 * @param {Job} job
 */
export const familyOf = (job) => String(job.service || job.id.split("_")[0]);

/**
 * Whether TEXT can be pasted into a shell as an argument.
 * @param {string} text
 */
export const isPlainWord = (text) => /^\w[\w.-]*$/.test(text);

/**
 * The numbers of a list such as "0-3,7" or "01-12", with their leading zeros.
 * @param {string} list
 */
const expandRanges = (list) => list.split(",").filter(Boolean).flatMap((range) => {
  const [first, last = first] = range.split("-");
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => String(Number(first) + i).padStart(first.length, "0"));
});

/** @param {string} pattern such as "r[1-2]n[01-04]" @returns {string[]} */
function expandPattern(pattern) {
  const parts = /^(.*?)\[(.*?)\](.*)$/.exec(pattern);
  if (!parts) return [pattern];
  const ends = expandPattern(parts[3]);
  return expandRanges(parts[2]).flatMap((number) => ends.map((end) => parts[1] + number + end));
}

/** @param {string} hostlist */
export const expandHosts = (hostlist) => (hostlist.match(/(?:\[.*?\]|[^,[\s])+/g) || []).flatMap(expandPattern);
