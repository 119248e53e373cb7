// Consul for `npm start` and the tests: an installed one, HashiCorp's release, or Debian's package, which is old but
// available wherever apt has a mirror.
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { unzipSync } from 'fflate';
import { EnvHttpProxyAgent, fetch } from 'undici';
import { debianSource } from './debian.ts';
import { findTool, run, type Source } from './tool.ts';

/** The chart asks for the same version. docs/reference/performance.md#what-is-untested names the tested ones. */
export const CONSUL_VERSION = '1.22.7';
const RELEASE_URL = `https://releases.hashicorp.com/consul/${CONSUL_VERSION}`;
const platform = `${process.platform}-${process.arch}`;
/** Short, so that a machine that cannot reach the host soon tries the next source. */
const SUMS_TIMEOUT_MS = 5_000;
const ARCHIVE_TIMEOUT_MS = 180_000;
const MAX_ARCHIVE_BYTES = 256 * 1024 * 1024;
const VERSION_TIMEOUT_MS = 20_000;

export interface ConsulBinary {
  readonly path: string;
  readonly version: ConsulVersion;
}

export interface ConsulVersion {
  readonly major: number;
  readonly minor: number;
  readonly text: string;
}

/** Rejects with ToolMissing. `note` receives progress, a line at a time. */
export async function findConsul(
  note?: (line: string) => void,
  releaseUrl = RELEASE_URL,
): Promise<ConsulBinary> {
  const versions = new Map<string, ConsulVersion>();
  const tool = {
    command: 'consul',
    variable: 'CONSUL_BIN',
    install: 'Consul (https://developer.hashicorp.com/consul/install)',
    // Debian's bullseye is the last release that packages Consul.
    sources: [hashicorpRelease(releaseUrl), debianSource('bullseye', 'consul', ['consul'])],
    check: async (path: string) => versions.set(path, await versionOf(path)),
  };
  const path = await findTool(tool, note);
  return { path, version: versions.get(path) ?? (await versionOf(path)) };
}

async function versionOf(path: string): Promise<ConsulVersion> {
  const match = /^Consul v?((\d+)\.(\d+)\.\d+\S*)/.exec(
    await run(path, ['version'], { timeoutMs: VERSION_TIMEOUT_MS }),
  );
  if (!match) throw new Error(`\`${path} version\` printed no Consul version`);
  return { major: Number(match[2]), minor: Number(match[3]), text: match[1] ?? '' };
}

const hashicorpRelease = (base: string): Source => ({
  name: `HashiCorp's release ${CONSUL_VERSION}`,
  directory: `consul-${CONSUL_VERSION}-${platform}`,
  async fetch(directory) {
    const archive = archiveName(process.platform, process.arch);
    const sums = await download(`${base}/consul_${CONSUL_VERSION}_SHA256SUMS`, SUMS_TIMEOUT_MS);
    const expected = sumOf(sums.toString('utf8'), archive);
    const bytes = await download(`${base}/${archive}`, ARCHIVE_TIMEOUT_MS);
    const actual = createHash('sha256').update(bytes).digest('hex');
    if (actual !== expected)
      throw new Error(`${archive} has SHA-256 ${actual}, but ${expected} was expected`);
    const { consul } = unzipSync(bytes, { filter: ({ name }) => name === 'consul' });
    if (!consul) throw new Error(`${archive} does not contain consul`);
    await writeFile(join(directory, 'consul'), consul, { mode: 0o755 });
  },
});

export function archiveName(system: string, machine: string): string {
  const os = { linux: 'linux', darwin: 'darwin' }[system];
  const arch = { x64: 'amd64', arm64: 'arm64' }[machine];
  if (system === 'win32') throw new Error('on Windows, run this command inside WSL');
  if (!os || !arch) throw new Error(`there is no known release for ${system} on ${machine}`);
  return `consul_${CONSUL_VERSION}_${os}_${arch}.zip`;
}

/** The checksum of `file` in a list of lines `<sha256>  <name>`. */
export function sumOf(sums: string, file: string): string {
  for (const line of sums.split('\n')) {
    const [sum, name] = line.trim().split(/\s+\*?/);
    if (name === file && sum && /^[0-9a-f]{64}$/.test(sum)) return sum;
  }
  throw new Error(`the list of checksums does not contain ${file}`);
}

/** Through the proxy that HTTPS_PROXY and NO_PROXY name, which Node's own fetch ignores. */
async function download(url: string, timeoutMs: number): Promise<Buffer> {
  const dispatcher = new EnvHttpProxyAgent();
  try {
    const response = await fetch(url, { dispatcher, signal: AbortSignal.timeout(timeoutMs) });
    if (!response.ok || !response.body) throw new Error(`${url} answered ${response.status}`);
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    for await (const chunk of response.body) {
      sizeBytes += chunk.length;
      if (sizeBytes > MAX_ARCHIVE_BYTES) throw new Error(`${url} is larger than ${MAX_ARCHIVE_BYTES} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    // "fetch failed" says nothing: its cause names the proxy, the host or the certificate.
    throw error instanceof TypeError && error.cause ? error.cause : error;
  } finally {
    await dispatcher.destroy();
  }
}
