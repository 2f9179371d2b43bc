// An OpenID Connect provider on loopback: npm's oidc-provider, with its pages for development, which take any password.
//   node oidc_provider.mjs MODULES PORT REDIRECT_URI ID_TOKEN_SECONDS
// It prints a line when it listens, and one for each grant and revocation.
import { generateKeyPairSync, randomUUID } from "node:crypto";

const [modules, port, redirectUri, seconds] = process.argv.slice(2);
const { default: Provider } = await import(`${modules}/oidc-provider/lib/index.js`);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: "muster", token_endpoint_auth_method: "none", redirect_uris: [redirectUri], grant_types: ["authorization_code", "refresh_token"],
  }],
  jwks: { keys: [key] },
  cookies: { keys: [randomUUID()] },
  pkce: { required: () => true },
  features: { revocation: { enabled: true } },
  claims: { openid: ["sub"], profile: ["preferred_username"] },
  conformIdTokenClaims: false,
  findAccount: (context, id) => ({ accountId: id, claims: () => ({ sub: id, preferred_username: id }) }),
  clientBasedCORS: (context, origin) => origin === new URL(redirectUri).origin,
  issueRefreshToken: () => true,
  ttl: { IdToken: Number(seconds) },
});
// Its pages would load a font from another host.
provider.use(async (context, next) => {
  await next();
  context.set("Content-Security-Policy", "default-src 'unsafe-inline'");
});
provider.on("grant.success", (context) => console.log(`granted ${context.oidc.params.grant_type}`));
provider.on("grant.error", (context, error) => console.log(`refused ${error.error_detail}`));
provider.on("grant.revoked", () => console.log("revoked"));
provider.listen(Number(port), "127.0.0.1", () => console.log("listening"));
