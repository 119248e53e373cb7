// Access through kubectl and helm to any Kubernetes cluster that KUBECONFIG names. Nothing here depends on
// the kind of cluster. Each suite uses its own namespace, which is deleted at the end.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { eventually as poll } from './eventually.ts';
import { apiCall } from './kube-proxy.ts';
import { named } from './named.ts';

/** Longer than any `--timeout` of the tests, so that kubectl and Helm can report what they waited for. */
const RUN_TIMEOUT_MS = 330_000;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

interface RunOptions {
  readonly input?: string;
  readonly timeoutMs?: number;
  /** Ends the program, in place of the timeout. */
  readonly signal?: AbortSignal;
}

/** Runs a program and returns its standard output. If it fails, throws with its standard error. */
export async function run(
  program: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const { input = '', timeoutMs = RUN_TIMEOUT_MS } = options;
  const child = spawn(program, args, {
    stdio: 'pipe',
    signal: options.signal ?? AbortSignal.timeout(timeoutMs),
  });
  // A program may exit without reading its input; only its exit code counts.
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  const collect = async (stream: NodeJS.ReadableStream): Promise<string> => {
    let text = '';
    stream.setEncoding('utf8');
    for await (const chunk of stream) {
      text += chunk;
      assert.ok(text.length < MAX_OUTPUT_BYTES, `${program} writes without end`);
    }
    return text;
  };
  const exited = new Promise<string>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => resolve(signal ?? String(code)));
  });
  const command = `${program} ${args.join(' ')}`;
  const ended = Promise.all([collect(child.stdout), collect(child.stderr), exited]);
  const [stdout, stderr, code] = await named(command, ended);
  if (code !== '0') throw new Error(`${command}: ended with ${code}: ${stderr || stdout}`);
  return stdout;
}

/** Repeats `attempt` until it returns a value. At the deadline, fails with the error of the last attempt, if that had one. */
export async function eventually<T>(
  what: string,
  deadlineMs: number,
  attempt: () => Promise<T | undefined>,
): Promise<T> {
  let last: unknown;
  const ask = async () => {
    try {
      const result = await attempt();
      last = undefined;
      return result !== undefined && { result };
    } catch (error) {
      last = error;
      return false;
    }
  };
  const found = await poll(what, ask, deadlineMs).catch(({ message }) => {
    throw new Error(message, { cause: last });
  });
  return found.result;
}

interface MaybeReady {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly status: { readonly containerStatuses?: readonly { readonly ready: boolean }[] };
}

/**
 * Whether a pod's first container is ready. A pod that is being deleted still reports ready for a while; it
 * does not count.
 */
export const isReady = ({ metadata, status }: MaybeReady): boolean =>
  metadata.deletionTimestamp === undefined && (status.containerStatuses?.[0]?.ready ?? false);

export class Namespace implements AsyncDisposable {
  readonly name: string;

  private constructor(name: string) {
    this.name = name;
  }

  static async create(prefix: string): Promise<Namespace> {
    const name = `${prefix}-${randomBytes(3).toString('hex')}`;
    await run('kubectl', ['create', 'namespace', name]);
    return new Namespace(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await run('kubectl', ['delete', 'namespace', this.name, '--wait=false']);
  }

  kubectl(args: readonly string[], options: RunOptions = {}): Promise<string> {
    return run('kubectl', ['--namespace', this.name, ...args], options);
  }

  helm(args: readonly string[], options: RunOptions = {}): Promise<string> {
    return run('helm', ['--namespace', this.name, ...args], options);
  }

  async apply(...objects: readonly object[]): Promise<void> {
    const items = { apiVersion: 'v1', kind: 'List', items: objects };
    await this.kubectl(['apply', '--filename', '-'], { input: JSON.stringify(items) });
  }

  async get<T>(...args: readonly string[]): Promise<T> {
    return JSON.parse(await this.kubectl(['get', ...args, '--output', 'json'])) as T;
  }

  /** The pods that match a label selector. */
  async pods<T>(selector: string): Promise<T[]> {
    const path = `/api/v1/namespaces/${this.name}/pods?labelSelector=${encodeURIComponent(selector)}`;
    return (JSON.parse(await apiCall('GET', path)) as { items: T[] }).items;
  }

  /** Sends an HTTP GET to a pod through the API server and returns the body. Throws for an error response. */
  httpGet(pod: string, port: number, path: string): Promise<string> {
    return apiCall('GET', this.#inPod(pod, port, path));
  }

  /** Like `httpGet`, for a POST without a body. */
  httpPost(pod: string, port: number, path: string): Promise<string> {
    return apiCall('POST', this.#inPod(pod, port, path));
  }

  #inPod(pod: string, port: number, path: string): string {
    return `/api/v1/namespaces/${this.name}/pods/http:${pod}:${port}/proxy${path}`;
  }

  /** Prints `kubectl get pods --show-labels` to the test's output. */
  async show(title: string, selector: string): Promise<void> {
    const pods = await this.kubectl(['get', 'pods', '--show-labels', '--selector', selector]);
    console.log(`--- ${title}\n${pods}`);
  }

  /** Prints what helps to explain a failure. */
  async diagnose(): Promise<void> {
    const asked = [
      ['get', 'pods,statefulsets,services,endpointslices,persistentvolumeclaims', '--output', 'wide'],
      ['get', 'events', '--sort-by=.lastTimestamp'],
      [
        'logs',
        '--selector=app.kubernetes.io/instance',
        '--all-containers',
        '--tail=60',
        '--prefix',
        '--ignore-errors',
      ],
    ];
    for (const args of asked) {
      const said = await this.kubectl(args).catch((error: unknown) => String(error));
      console.log(`--- kubectl ${args.join(' ')}\n${said}`);
    }
  }
}
