// Requests to muster-web.

import { currentToken } from "./session.js";

/** How often a view is refreshed that is costly to load and changes slowly. */
export const SLOW_REFRESH_MSEC = 60000;

export class ApiError extends Error {
  /** @param {number} status 0 if no reply came @param {string} message @param {boolean} isProxyToken whether the proxy's token was refused */
  constructor(status, message, isProxyToken = false) {
    super(message);
    this.status = status;
    this.isProxyToken = isProxyToken;
  }

  /** Whether the same request may succeed a little later. */
  get isTransient() {
    return this.status === 0 || this.status === 429 || this.status >= 502;
  }
}

/**
 * Leaves out empty values.
 * @param {Params} params
 */
export function queryString(params) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== null && value !== undefined && value !== "") query.set(name, String(value));
  }
  return query.toString().replace(/%40/g, "@").replace(/%2C/g, ",").replace(/\+/g, "%20");
}

/**
 * @param {string} method
 * @param {string} path below /muster/v1/, or below the server's root if it starts with a slash
 * @param {Params} params
 * @param {object} [body]
 * @param {string} [token] by default the user's
 * @returns {Promise<any>} the reply; the caller declares its type
 */
export async function request(method, path, params = {}, body = undefined, token = undefined) {
  const url = path.startsWith("/") ? `.${path}?${queryString({ ...params, additions: "true" })}` : `muster/v1/${path}?${queryString(params)}`;
  const headers = { "X-SLURM-USER-TOKEN": token || await currentToken(), "X-Muster-Page": "1", "Content-Type": "application/json" };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body), cache: "no-store", redirect: "manual" }).catch(() => {
    throw new ApiError(0, "muster-web does not answer.");
  });
  if (response.type === "opaqueredirect") throw new ApiError(401, "The proxy asks for a new login. Reload the page.", true);
  const reply = await response.json().catch(() => null);
  if (response.ok && reply) return reply;
  const error = reply && reply.errors && reply.errors[0];
  throw new ApiError(response.ok ? 0 : response.status, error ? error.description : `Unreadable reply with status ${response.status}.`,
    (response.headers.get("WWW-Authenticate") || "").includes("invalid_token"));
}

/** @param {string} path @param {Params} params */
export const get = (path, params = {}) => request("GET", path, params);

/** Whether the controllers had a leader at the last check. */
export const leader = { exists: true };

/**
 * For what only a cluster with a leader gives out. Without one, the request would hold one of the browser's few connections for long.
 * @param {string} path @param {Params} params
 */
export const getWithLeader = (path, params) => (
  leader.exists ? get(path, params) : Promise.reject(new ApiError(503, "It can be read again once the controllers have a leader.")));

/**
 * Gives null for what the user may not see.
 * @param {string} path @param {Params} params
 */
export const getIfAllowed = (path, params) => get(path, params).catch((error) => (error.status === 403 ? null : Promise.reject(error)));

/**
 * For figures that change slowly: a periodic refresh loads them again only after MSEC.
 * @template T
 * @param {(moment: Moment) => Promise<T>} load @param {number} msec @returns {(moment: Moment) => Promise<T>}
 */
export function cached(load, msec) {
  /** @type {{untilMsec: number, value: T} | null} */
  let last = null;
  return async (moment) => {
    if (moment.isPoll && last && performance.now() < last.untilMsec) return last.value;
    last = null;
    const value = await load(moment);
    last = { value, untilMsec: performance.now() + msec };
    return value;
  };
}
