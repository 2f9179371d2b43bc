// Logging in at an OpenID Connect provider, as a public client: the authorization code flow (OpenID Connect Core 1.0,
// section 3.1) with PKCE (RFC 7636). The ID token becomes the user's token. The controllers check its signature,
// issuer and audience with every request.

const ATTEMPT_KEY = "muster-login-attempt";
const LOGGED_OUT_KEY = "muster-logged-out";
const TIMEOUT_MSEC = 15000;
const RETRY_MSEC = 10000;

class Refusal extends Error {}

const redirectUri = () => new URL(".", location.href).href;

/** @param {Uint8Array} bytes */
const base64url = (bytes) => btoa(String.fromCharCode(...bytes)).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");

const randomText = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** @param {string} token */
export function claimsOf(token) {
  const binary = atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/"));
  return JSON.parse(new TextDecoder().decode(Uint8Array.from(binary, (character) => character.charCodeAt(0))));
}

/** @param {string} url @param {Record<string, string>} [form] to post */
async function call(url, form) {
  const abort = new AbortController();
  setTimeout(() => abort.abort(), TIMEOUT_MSEC);
  const request = { method: form ? "POST" : "GET", body: form && new URLSearchParams(form), signal: abort.signal };
  const response = await fetch(url, { ...request, credentials: "omit", redirect: "error" }).catch(() => {
    throw new Error(`The identity provider does not answer at ${url}. It must allow requests from ${location.origin} (CORS), `
      + "and muster-web needs --oidc-origin if that host is not the issuer's.");
  });
  const reply = await response.json().catch(() => ({}));
  if (response.ok) return reply;
  const message = `The identity provider refuses: ${reply.error_description || reply.error || `status ${response.status}`}.`;
  throw response.status === 400 || response.status === 401 ? new Refusal(message) : new Error(message);
}

/**
 * Checks the ID token in REPLY as section 3.1.3.7 asks, except for what the controllers check.
 * @param {{id_token?: string, refresh_token?: string}} reply
 * @param {ProviderLogin} provider
 * @param {Record<string, string>} expected further claims
 * @returns {Login}
 */
function loginFrom({ id_token: token, refresh_token: refreshToken = "" }, provider, expected) {
  if (!token) throw new Refusal("The identity provider has sent no ID token.");
  const claims = claimsOf(token);
  const isForUs = [claims.aud].flat().includes(provider.clientId) && (claims.azp || provider.clientId) === provider.clientId;
  const [wrong] = Object.entries({ iss: provider.issuer, ...expected }).find(([name, value]) => claims[name] !== value) || [];
  if (wrong || !isForUs) throw new Refusal(`The ID token is not for this login: its claim ${wrong || "aud"} differs.`);
  // The browser's clock may be wrong, so only the token's lifespan counts.
  const lifespanMsec = 1000 * (claims.exp - claims.iat);
  const nextToken = refreshToken || provider.refreshToken;
  const renewMsec = nextToken ? Date.now() + 0.75 * lifespanMsec : Number.MAX_SAFE_INTEGER;
  return { token, provider: { ...provider, refreshToken: nextToken, renewMsec } };
}

/**
 * Leaves the page for the provider's.
 * @param {ProviderReply} settings
 * @param {boolean} [withConsent]
 */
export async function beginLogin(settings, withConsent = false) {
  const { issuer = "", client_id: clientId = "", scope = "" } = settings;
  if (!isSecureContext) throw new Error("This login needs HTTPS. Open the page with https://, or through a tunnel to localhost.");
  const metadata = await call(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
  if (metadata.issuer !== issuer) throw new Error(`The provider's issuer is "${metadata.issuer}", but --oidc-issuer is "${issuer}".`);
  const url = new URL(metadata.authorization_endpoint);
  if (url.protocol !== "https:" && url.origin !== new URL(issuer).origin) throw new Error("The provider's login page does not use HTTPS.");
  const scopes = new Set(["openid", ...scope.split(/[\s,]+/).filter(Boolean)]);
  /** @type {LoginAttempt} */
  const attempt = {
    state: randomText(), nonce: randomText(), verifier: randomText(), hash: location.hash,
    settings, mayNeedConsent: scopes.has("offline_access") && !withConsent,
    sendsIssuer: metadata.authorization_response_iss_parameter_supported === true,
    provider: { issuer, clientId, tokenUrl: metadata.token_endpoint, revocationUrl: metadata.revocation_endpoint, refreshToken: "", renewMsec: 0 },
  };
  const challenge = base64url(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier))));
  // After a logout, the provider's own session must not let the next person in.
  const prompt = [localStorage.getItem(LOGGED_OUT_KEY) && "login", withConsent && "consent"].filter(Boolean).join(" ");
  const query = {
    response_type: "code", client_id: clientId, redirect_uri: redirectUri(), scope: [...scopes].join(" "), state: attempt.state,
    nonce: attempt.nonce, code_challenge: challenge, code_challenge_method: "S256", prompt,
  };
  for (const [name, value] of Object.entries(query)) if (value) url.searchParams.set(name, value);
  sessionStorage.setItem(ATTEMPT_KEY, JSON.stringify(attempt));
  location.assign(url.href);
}

/**
 * Section 11 lets a provider demand prompt=consent for offline access. Most do not, and Entra ID refuses it beside
 * prompt=login. So it is sent only after an attempt without it. The result never settles, because the page is left.
 * @param {LoginAttempt} attempt
 * @returns {Promise<never>}
 */
async function repeatWithConsent(attempt) {
  await beginLogin(attempt.settings, true);
  return new Promise(() => undefined);
}

/**
 * Gives null unless the provider has just sent the browser back. The code does not stay in the address.
 * @returns {Promise<Login | null>}
 */
export async function finishLogin() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return null;
  /** @type {LoginAttempt | null} */
  const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT_KEY) || "null");
  const isOurs = attempt !== null && answer.get("state") === attempt.state;
  sessionStorage.removeItem(ATTEMPT_KEY);
  history.replaceState(null, "", redirectUri() + (isOurs ? attempt.hash : ""));
  if (!isOurs) throw new Error("That login was not begun in this tab. Log in again.");
  const { provider } = attempt;
  // RFC 9207
  if ((attempt.sendsIssuer || answer.has("iss")) && answer.get("iss") !== provider.issuer) throw new Error("The answer is from another provider.");
  if (attempt.mayNeedConsent && ["consent_required", "invalid_request"].includes(answer.get("error") || "")) return repeatWithConsent(attempt);
  if (answer.has("error")) throw new Error(`The identity provider refuses: ${answer.get("error_description") || answer.get("error")}.`);
  const reply = await call(provider.tokenUrl, {
    grant_type: "authorization_code", code: answer.get("code") || "", redirect_uri: redirectUri(), client_id: provider.clientId,
    code_verifier: attempt.verifier,
  });
  const login = loginFrom(reply, provider, { nonce: attempt.nonce });
  localStorage.removeItem(LOGGED_OUT_KEY);
  return attempt.mayNeedConsent && !reply.refresh_token ? repeatWithConsent(attempt) : login;
}

/**
 * Section 12. If that fails, the present token stays until it expires.
 * @param {string} token @param {ProviderLogin} provider @returns {Promise<Login>}
 */
export async function renewLogin(token, provider) {
  try {
    const reply = await call(provider.tokenUrl, { grant_type: "refresh_token", refresh_token: provider.refreshToken, client_id: provider.clientId });
    return loginFrom(reply, provider, { sub: claimsOf(token).sub });
  } catch (error) {
    return { token, provider: { ...provider, renewMsec: error instanceof Refusal ? Number.MAX_SAFE_INTEGER : Date.now() + RETRY_MSEC } };
  }
}

/**
 * RFC 7009. The browser has forgotten the tokens already, so a failure is not reported.
 * @param {ProviderLogin} provider
 */
export async function revokeLogin({ revocationUrl, refreshToken, clientId }) {
  localStorage.setItem(LOGGED_OUT_KEY, "yes");
  if (!revocationUrl || !refreshToken) return;
  await call(revocationUrl, { token: refreshToken, token_type_hint: "refresh_token", client_id: clientId }).catch(() => null);
}
