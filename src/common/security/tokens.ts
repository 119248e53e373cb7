// Bearer tokens of the HTTP API. They are in a directory, which can be a mounted Secret, with one or more files per role, such as
// `read`, `read.grafana` and `read.backup`, and one token per line, perhaps with limits (permissions.ts).
// A token in a file `proxy` has no permissions by that, but may name a user (identify.ts).
// The tokens of remote clusters have a second directory (remote-tokens.ts).
// To rotate a token, add the new one, change its users, and remove the old one.
// Only digests are kept in memory, and only they are compared, so the time of a lookup reveals nothing about a token.
import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { remoteTopicOf } from '../contract/rbac.ts';
import { linesOf, MAX_FILE_BYTES } from '../lib/token-file.ts';
import { type AccessRole, type Grant, limitsIn, Permissions, ROLES } from './permissions.ts';

export const MAX_TOKENS = 256;
const FILE_ROLES = [...ROLES, 'proxy'] as const;

/** Where a proxy names its user. Each token has its own fields, because a proxy passes on those that it does not set itself. */
export interface ProxyHeaders {
  readonly user: string;
  readonly groups: string | undefined;
  /** Put before the user and each group. */
  readonly prefix: string;
}

/** A line of a file. `holder` is the file's suffix. */
type Granted = { readonly token: string; readonly holder?: string } & (
  | Grant
  | { readonly proxy: ProxyHeaders }
);

export interface FileToken {
  readonly name: string;
  readonly permissions: Permissions;
  readonly proxy: ProxyHeaders | null;
  /** Only for the token of a remote cluster. */
  readonly cluster: string | undefined;
}

export interface RemoteTokens {
  /** By cluster. A cluster with a bad file has none. */
  readonly digests: ReadonlyMap<string, readonly string[]>;
  readonly problems: readonly string[];
}

function remoteTokenOf(cluster: string): FileToken {
  const topics = [remoteTopicOf(cluster), `${remoteTopicOf(cluster)}.*`];
  const permissions = new Permissions([{ role: 'produce', topics }]);
  return { name: `token:remote-${cluster}`, permissions, proxy: null, cluster };
}

export const digestOf = (token: string): string => hash('sha256', token, 'base64');

export class Tokens {
  /** By digest. */
  readonly #known = new Map<string, FileToken>();
  /** Differs between sets of local tokens, and does not reveal them. */
  readonly fingerprint: string;
  /** The remote clusters that have a file. */
  readonly clusters: string[] = [];
  /** Why tokens of remote clusters are refused. */
  readonly problems: string[] = [];

  /** The same token may have several grants, which add up. */
  constructor(tokens: readonly Granted[]) {
    const lines = tokens.map(({ token, ...line }) => ({ ...line, digest: digestOf(token) }));
    for (const [digest, own] of Map.groupBy(lines, (line) => line.digest))
      this.#known.set(digest, {
        name: `token:${[...new Set(own.map(({ holder }) => holder))].join()}`,
        permissions: new Permissions(own.filter((line) => 'role' in line)),
        proxy: own.find((line) => 'proxy' in line)?.proxy ?? null,
        cluster: undefined,
      });
    this.fingerprint = digestOf([...new Set(lines.map((line) => JSON.stringify(line)))].sort().join('\n'));
  }

  /** These tokens and those of remote clusters. A token that two files contain identifies no remote cluster. */
  withRemote({ digests, problems }: RemoteTokens): Tokens {
    const all = new Tokens([]);
    for (const [digest, token] of this.#known) all.#known.set(digest, token);
    all.clusters.push(...digests.keys());
    all.problems.push(...problems);
    const listed = [...this.#known.keys(), ...[...digests.values()].flat()];
    const isUnique = (digest: string): boolean => listed.indexOf(digest) === listed.lastIndexOf(digest);
    for (const [cluster, own] of digests) {
      for (const digest of own.filter(isUnique)) all.#known.set(digest, remoteTokenOf(cluster));
      if (!own.every(isUnique)) all.problems.push(`${cluster} has a token that another file contains too`);
    }
    return all;
  }

  get size(): number {
    return this.#known.size;
  }

  find(digest: string): FileToken | null {
    return this.#known.get(digest) ?? null;
  }

  /** What a token allows, or null if it is unknown. */
  permissionsOf(token: string): Permissions | null {
    return this.find(digestOf(token))?.permissions ?? null;
  }
}

/** Reads a directory of tokens. Errors name the file and line, but no token. Returns `last` if nothing has changed. */
export async function readTokens(directory: string, last: Tokens | null = null): Promise<Tokens> {
  const read = new Tokens(await grantedIn(directory));
  return last !== null && last.fingerprint === read.fingerprint ? last : read;
}

/** A token of the directory that has all these roles without limits; null where none has. Throws as `readTokens` does. */
export async function tokenWith(roles: readonly AccessRole[], directory: string): Promise<string | null> {
  const granted = await grantedIn(directory);
  const tokens = new Tokens(granted);
  const found = granted.find(({ token }) =>
    roles.every((role) => tokens.permissionsOf(token)?.everywhere([role])),
  );
  return found?.token ?? null;
}

/** Kubernetes keeps versions of the files in the same directory, with names that begin with two dots. */
export const filesIn = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).filter((name) => !name.startsWith('.')).sort();

async function grantedIn(directory: string): Promise<Granted[]> {
  const tokens: Granted[] = [];
  for (const name of await filesIn(directory)) {
    const role = FILE_ROLES.find((one) => name === one || name.startsWith(`${one}.`));
    if (role === undefined)
      throw new Error(
        `${join(directory, name)}: the name does not begin with a role (${FILE_ROLES.join(', ')})`,
      );
    const [file, holder] = [join(directory, name), name.slice(role.length + 1) || role];
    const content = await readFile(file);
    const lines =
      role === 'proxy'
        ? linesOf(file, content, proxyIn)
        : linesOf(file, content, limitsIn).map((line) => ({ ...line, role }));
    for (const line of lines) tokens.push({ ...line, holder });
  }
  if (tokens.length === 0) throw new Error(`${directory} contains no token files (${ROLES.join(', ')})`);
  if (tokens.length > MAX_TOKENS)
    throw new Error(`${directory} contains ${tokens.length} tokens, but at most ${MAX_TOKENS} are allowed`);
  return tokens;
}

const PROXY_WORD = /^(?:(?:user|groups)-header=(?!authorization$)[a-z0-9-]{1,64}|prefix=[^=]{1,200})$/i;

/** As `limitsIn`, for the token of a proxy. */
function proxyIn(words: readonly string[]): { readonly proxy: ProxyHeaders } | string {
  const given = new Map(words.map((word) => word.split('=') as [string, string]));
  const [user, groups, prefix] = ['user-header', 'groups-header', 'prefix'].map((key) => given.get(key));
  const isEachKnown = [user, groups, prefix].filter(Boolean).length === words.length;
  if (user === undefined || !isEachKnown || !words.every((word) => PROXY_WORD.test(word)))
    return "a proxy's token must be followed by user-header=…, and optionally by groups-header=… and prefix=…";
  return { proxy: { user: user.toLowerCase(), groups: groups?.toLowerCase(), prefix: prefix ?? '' } };
}

/** Characters that need no encoding in a header field. */
const SECRET = /^[\x21-\x7e]+$/;

/** Reads a token in another product's format, such as Consul's, from a file with only this token. */
export async function readSecret(file: string, last: string | null = null): Promise<string> {
  const content = await readFile(file);
  const secret = content.length > MAX_FILE_BYTES ? '' : content.toString('utf8').trim();
  if (!SECRET.test(secret)) throw new Error(`${file} must contain exactly one word of printable characters`);
  return secret === last ? last : secret;
}
