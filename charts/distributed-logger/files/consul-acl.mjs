// Maintains Consul's ACLs for the chart: for each grant a policy, and a token with that policy for each secret in a directory. Every few
// seconds it compares what exists with what is wanted and corrects the difference. That covers a Consul that has not started yet, one
// that lost its data, and a replaced secret. A token whose secret was removed is deleted only after a while, because the loggers see the
// new secret later than this program. It also warns if Consul has another management token or gossip key than the Secrets.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const { CONSUL_URLS, CONSUL_CA_FILE, MANAGEMENT_TOKEN_FILE, GOSSIP_KEY_FILE } = process.env;
/** For each grant: the name of its policy, the file with the rules, the directory with the secrets, and their key there. */
const grants = JSON.parse(process.env.GRANTS);
const port = Number(process.env.PORT ?? 8082);
const everyMs = Number(process.env.EVERY_MS ?? 5_000);
const retireMs = Number(process.env.RETIRE_MS ?? 600_000);
/** Long, because every server logs each request for the keyring. */
const compareMs = Number(process.env.COMPARE_MS ?? 300_000);
const callMs = 5_000;
const description = 'created from a Secret for the loggers';
/** Consul's descriptions of the token in its configuration, since version 1.11 and before. */
const managementDescriptions = ['Initial Management Token', 'Master Token'];
const runbook = 'docs/how-to/runbooks/consul-secrets.md';
const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

const read = (file) => readFileSync(file, 'utf8').trim();

/** Sends a request to the first server that answers. Returns null for 404. */
async function consul(method, path, body) {
  const failures = [];
  for (const url of CONSUL_URLS.split(',')) {
    try {
      const answer = await call(`${url}/v1/${path}`, method, body);
      if (answer.status < 500) return judged(answer, method, path);
      failures.push(`${url}: ${answer.status} ${answer.text.trim()}`);
    } catch (error) {
      if (error.refused) throw error;
      failures.push(`${url}: ${error.message}`);
    }
  }
  throw new Error(`no Consul server answers ${method} ${path}: ${failures.join('; ')}`);
}

function judged({ status, text }, method, path) {
  if (status === 404) return null;
  if (status === 200) return JSON.parse(text);
  throw Object.assign(new Error(`${method} ${path}: ${status} ${text.trim()}`), { refused: true });
}

/** Not `fetch`, which accepts no certificate authority. This one is read for each request, because it may have been renewed. */
async function call(url, method, body) {
  const { request } = await import(url.startsWith('https:') ? 'node:https' : 'node:http');
  const ca = CONSUL_CA_FILE ? { ca: readFileSync(CONSUL_CA_FILE) } : {};
  const headers = { 'x-consul-token': read(MANAGEMENT_TOKEN_FILE) };
  return new Promise((resolve, reject) => {
    const options = { method, headers, ...ca, agent: false, signal: AbortSignal.timeout(callMs) };
    const outgoing = request(url, options, (incoming) => {
      let text = '';
      incoming.setEncoding('utf8');
      incoming.on('data', (chunk) => {
        text += chunk;
      });
      incoming.on('end', () => resolve({ status: incoming.statusCode, text }));
      incoming.on('error', reject);
    });
    outgoing.on('error', reject);
    outgoing.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** The wanted secrets: the one under the key itself, and those under keys such as `token.next`. */
function wantedSecrets({ tokens, key }) {
  const names = readdirSync(tokens).filter((name) => name === key || name.startsWith(`${key}.`));
  if (!names.includes(key)) throw new Error(`there is no ${key} in ${tokens}`);
  return names.map((name) => {
    const secret = read(join(tokens, name));
    if (!uuid.test(secret)) throw new Error(`${name} is not a UUID, as Consul tokens must be`);
    return secret;
  });
}

/** Names a token by a digest of its secret, which reveals nothing because secrets are random. */
function accessorOf(secret) {
  const hex = createHash('sha256').update(`distributed-logger ${secret}`).digest('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20, 32)].join('-');
}

async function mendPolicy(grant) {
  const rules = readFileSync(grant.rules, 'utf8');
  const found = (await consul('GET', 'acl/policies')).find(({ Name }) => Name === grant.policy);
  if (!found) {
    console.log(`created the policy ${grant.policy}`);
    return (await consul('PUT', 'acl/policy', { Name: grant.policy, Description: description, Rules: rules })).ID;
  }
  const { ID, Rules } = await consul('GET', `acl/policy/${found.ID}`);
  if (Rules !== rules) {
    await consul('PUT', `acl/policy/${ID}`, { ID, Name: grant.policy, Description: description, Rules: rules });
    console.log(`corrected the policy ${grant.policy}`);
  }
  return ID;
}

const goneSinceMs = new Map();

async function mendTokens(grant, policyId) {
  const wanted = new Map(wantedSecrets(grant).map((secret) => [accessorOf(secret), secret]));
  const present = (await consul('GET', `acl/tokens?policy=${policyId}`)).filter(
    ({ Description }) => Description === description,
  );
  const known = new Set(present.map(({ AccessorID }) => AccessorID));
  for (const [AccessorID, SecretID] of wanted) {
    goneSinceMs.delete(AccessorID);
    if (known.has(AccessorID)) continue;
    const token = { AccessorID, SecretID, Description: description, Policies: [{ ID: policyId }] };
    await consul('PUT', 'acl/token', token);
    console.log(`created the token ${AccessorID}`);
  }
  for (const accessor of known) {
    if (wanted.has(accessor)) continue;
    if (!goneSinceMs.has(accessor)) goneSinceMs.set(accessor, Date.now());
    if (Date.now() - goneSinceMs.get(accessor) < retireMs) continue;
    await consul('DELETE', `acl/token/${accessor}`);
    goneSinceMs.delete(accessor);
    console.log(`deleted the token ${accessor}`);
  }
}

const warn = (problem) => console.error(`warning: ${problem}. See ${runbook}`);

/** Only warns, because a server may still use the other token or key. Volumes that were restored without their Secrets have both. */
async function compareWithSecrets() {
  const own = await consul('GET', 'acl/token/self');
  for (const { AccessorID, Description } of await consul('GET', 'acl/tokens')) {
    if (AccessorID === own.AccessorID || !managementDescriptions.includes(Description)) continue;
    warn(`Consul accepts a management token that is not in the Secret. Its accessor ID is ${AccessorID}`);
  }
  if (!GOSSIP_KEY_FILE) return;
  const keys = (await consul('GET', 'operator/keyring')).flatMap(({ Keys }) => Object.keys(Keys));
  if (keys.some((key) => key !== read(GOSSIP_KEY_FILE)))
    warn("Consul's keyring has a gossip key that is not in the Secret, so a server that loses its volume may be unable to join");
}

let nextComparisonMs = 0;
let trouble = 'not checked yet';
const probes = createServer((_, response) => response.writeHead(trouble === '' ? 200 : 503).end(`${trouble}\n`));
probes.listen(port);
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit(0));

for (;;) {
  try {
    for (const grant of grants) await mendTokens(grant, await mendPolicy(grant));
    if (trouble !== '') console.log('policies and tokens are correct');
    trouble = '';
  } catch (error) {
    // Report each problem once, not every few seconds.
    if (error.message !== trouble) console.error(error.message);
    trouble = error.message;
  }
  if (trouble === '' && Date.now() >= nextComparisonMs) {
    nextComparisonMs = Date.now() + compareMs;
    // The keyring cannot be read just after a server has failed. That must not make this pod unready.
    await compareWithSecrets().catch((error) => console.error(`cannot compare Consul with the Secrets: ${error.message}`));
  }
  await sleep(everyMs);
}
