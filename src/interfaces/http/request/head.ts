// Checks the head of a request before routing: it must be well formed, and must not come from a page of another site.
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { LoggerError } from '../../../common/errors.ts';

/** Host names that requests may use besides addresses and localhost; null accepts any name. */
export type KnownHosts = readonly string[] | null;

/** The known hosts of an API that has the base URL `url`, and the further `names`. */
export function knownHosts(url: string, names: readonly string[] = []): KnownHosts {
  return [nameOf(url), ...names.map((name) => name.toLowerCase())];
}

/** The error for a request whose head is malformed, ambiguous or from a page of another site; null if it is fine. */
export function headProblem(request: IncomingMessage, hosts: KnownHosts): LoggerError | null {
  const { method, headers, httpVersion } = request;
  const repeated = repeatedField(request);
  if (repeated !== undefined)
    return new LoggerError('invalid-request', `the header field ${repeated} occurs more than once`);
  const coding = headers['transfer-encoding'];
  if (coding !== undefined && coding.trim().toLowerCase() !== 'chunked')
    return new LoggerError(
      'unsupported-transfer-coding',
      `transfer coding ${JSON.stringify(coding)} is not supported, only chunked`,
    );
  if (httpVersion === '1.1' && headers.host === undefined)
    return new LoggerError('invalid-request', 'an HTTP/1.1 request must have a Host header');
  const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
  if (hasBody && (method === 'GET' || method === 'HEAD'))
    return new LoggerError('invalid-request', `${method} requests must not have a body`);
  return browserProblem(request, hosts);
}

/** Node uses the first of several and drops the others silently, while a proxy on the way may have used the last. */
const SINGLE_FIELDS = ['host', 'content-type', 'authorization'] as const;

function repeatedField({ rawHeaders }: IncomingMessage): string | undefined {
  const seen: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const given = rawHeaders[at] as string;
    const name = SINGLE_FIELDS.find((one) => one.length === given.length && one === given.toLowerCase());
    if (name === undefined) continue;
    if (seen.includes(name)) return name;
    seen.push(name);
  }
  return undefined;
}

export const READS: readonly (string | undefined)[] = ['GET', 'HEAD', 'OPTIONS'];
/** `Sec-Fetch-Site` of a request by a page of the same origin, and by the user. */
const OWN_SITE: readonly (string | undefined)[] = ['same-origin', 'none'];

/**
 * Any web page can make its visitor's browser send a POST to any address (cross-site request forgery). With a host name that resolves to
 * 127.0.0.1 it can also read the answers (DNS rebinding). Clients other than browsers send none of these header fields.
 */
function browserProblem(request: IncomingMessage, hosts: KnownHosts): LoggerError | null {
  const { host } = request.headers;
  if (hosts !== null && host !== undefined && !isKnown(host, hosts))
    return new LoggerError(
      'unknown-host',
      `${JSON.stringify(host)} is not a host name of this logger: add its name to DLOG_API_HOST_NAMES`,
    );
  return READS.includes(request.method) ? null : crossSiteProblem(request);
}

/** The error for a write from a page of another site; null for any other. */
export function crossSiteProblem({ headers }: IncomingMessage): LoggerError | null {
  const { host, origin, 'sec-fetch-site': site } = headers;
  if (site !== undefined ? OWN_SITE.includes(String(site)) : isSameOrigin(origin, host)) return null;
  return new LoggerError('cross-site', 'web pages from other sites may only send read requests');
}

/**
 * Whether a script of a page that this logger served has sent the request. Browsers send `Sec-Fetch-Site` only to HTTPS and to their own
 * machine, but `Origin` with every write, and `Referer` from /docs.
 */
export function isFromOwnPage({ headers }: IncomingMessage): boolean {
  const { host, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = headers;
  const page = headers.origin ?? headers.referer;
  if (site === undefined) return page !== undefined && isSameOrigin(page, host);
  return site === 'same-origin' && mode !== 'navigate';
}

const isSameOrigin = (origin: string | undefined, host: string | undefined): boolean =>
  origin === undefined || (URL.canParse(origin) && new URL(origin).host === host);

/** The usual hosts. Parsing them as URLs would take 3 % of the time of an append. */
const USUAL_HOST = /^(?:\d{1,3}(?:\.\d{1,3}){3}|localhost):[1-5]?\d{1,4}$/;

/** An address needs no name lookup, so DNS rebinding cannot use it. */
function isKnown(host: string, hosts: readonly string[]): boolean {
  if (USUAL_HOST.test(host)) return true;
  if (!URL.canParse(`http://${host}`)) return false;
  const name = nameOf(`http://${host}`);
  return isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost') || hosts.includes(name);
}

const nameOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');
