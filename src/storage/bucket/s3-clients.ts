// How requests reach S3: the settings of AWS's client, the proxy, and the region of each bucket.
import { Agent } from 'node:https';
import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { S3Client } from '@aws-sdk/client-s3';
import { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS, NODE_REGION_CONFIG_OPTIONS } from '@smithy/core/config';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { DISTANT_ATTEMPT_TIMEOUT_MS, inUrl } from '../../common/lib/addresses.ts';
import { proxyFor } from '../../common/lib/proxy.ts';
import { closingFailedTunnels } from '../../common/lib/tunnels.ts';

/** A connection that is silent for this long has failed. */
export const SILENCE_MS = 15_000;
const ATTEMPTS = 3;
const SOCKETS_MAX = 64;
/** A region becomes part of a host name. */
const REGION = /^[A-Za-z0-9-]{1,63}$/;

type OnAttempt = (command: string, body: unknown) => void;

/**
 * The client's own `followRegionRedirects` (3.1203) forgets the region after each request, so it sends every upload twice. Here a
 * bucket that names another region gets a client for it.
 */
export class S3Clients {
  readonly #handler = new ProxyHandler();
  readonly #onAttempt: OnAttempt;
  readonly #configured: S3Client;
  readonly #byBucket = new Map<string, S3Client>();

  constructor(onAttempt: OnAttempt) {
    this.#onAttempt = onAttempt;
    this.#configured = this.#create(configuredRegion(process.env));
  }

  async use<T>(bucket: string, send: (client: S3Client) => Promise<T>): Promise<T> {
    const current = (): S3Client => this.#byBucket.get(bucket) ?? this.#configured;
    const client = current();
    try {
      return await send(client);
    } catch (error) {
      const region = regionIn(error as Refusal);
      if (region === null || region === (await client.config.region())) throw error;
      if (current() === client) this.#byBucket.set(bucket, this.#create(region));
      return await send(current());
    }
  }

  destroy(): void {
    this.#handler.destroy();
  }

  #create(region: string | (() => Promise<string>)): S3Client {
    const { env } = process;
    const client = new S3Client({
      region,
      // A server of one's own seldom has a DNS name for each bucket.
      forcePathStyle:
        Boolean(env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL) && env.AWS_S3_FORCE_PATH_STYLE !== 'false',
      // Several servers reject the checksum headers that the client sends by default. All check Content-MD5.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      expectContinueHeader: false,
      maxAttempts: ATTEMPTS,
      requestHandler: this.#handler,
    });
    // The signature covers Content-MD5, so a second hash of the body would only hold the event loop.
    client.middlewareStack.add(
      (next, { commandName }) =>
        (call) => {
          const { headers } = call.request as { headers: Record<string, string> };
          if (commandName === 'PutObjectCommand') headers['x-amz-content-sha256'] = 'UNSIGNED-PAYLOAD';
          return next(call);
        },
      { step: 'build' },
    );
    // This step runs for each retry too.
    client.middlewareStack.add(
      (next, { commandName = '' }) =>
        (call) => {
          this.#onAttempt(commandName, (call.request as { body: unknown }).body);
          return next(call);
        },
      { step: 'deserialize' },
    );
    return client;
  }
}

/**
 * The client alone ignores `AWS_DEFAULT_REGION`, and without any region it asks the instance metadata service and then fails. Only a named
 * profile goes that far here: most stores take any region, and the others name theirs.
 */
function configuredRegion(env: NodeJS.ProcessEnv): () => Promise<string> {
  const { AWS_REGION, AWS_DEFAULT_REGION, AWS_PROFILE } = env;
  const lookUp = NODE_REGION_CONFIG_OPTIONS;
  return loadConfig(
    {
      ...lookUp,
      environmentVariableSelector: () => AWS_REGION || (!AWS_PROFILE && AWS_DEFAULT_REGION) || undefined,
      default: AWS_DEFAULT_REGION || (AWS_PROFILE ? lookUp.default : 'us-east-1'),
    },
    NODE_REGION_CONFIG_FILE_OPTIONS,
  );
}

interface Refusal {
  readonly Region?: unknown;
  readonly $response?: { readonly statusCode: number; readonly headers: Readonly<Record<string, string>> };
}

/** AWS names the bucket's region in a header. Garage and MinIO name it in the body. */
function regionIn({ Region, $response }: Refusal): string | null {
  if ($response?.statusCode !== 301 && $response?.statusCode !== 400) return null;
  const region = $response.headers['x-amz-bucket-region'] ?? Region;
  return typeof region === 'string' && REGION.test(region) ? region : null;
}

/** Chooses the proxy for each request, because the exchange of a web identity goes to another host than the bucket's. */
class ProxyHandler {
  readonly #byProxy = new Map<string | null, NodeHttpHandler>();

  readonly handle: NodeHttpHandler['handle'] = (request, options) => {
    const { protocol, hostname, port } = request;
    const host = hostname.startsWith('[') ? hostname : inUrl(hostname);
    const proxy = proxyFor(`${protocol}//${host}:${port ?? ''}`, process.env);
    const handler = this.#byProxy.getOrInsertComputed(proxy, () => handlerFor(proxy));
    return handler.handle(request, options);
  };

  destroy(): void {
    for (const handler of this.#byProxy.values()) handler.destroy();
  }
}

function handlerFor(proxy: string | null): NodeHttpHandler {
  if (proxy !== null && !/^https?:/.test(proxy)) throw new Error(`${proxy} is not an HTTP proxy`);
  // An agent's timeout also bounds the wait for a proxy's tunnel, during which the request has no socket.
  const proxied = proxy !== null && {
    proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy },
    timeout: SILENCE_MS,
  };
  // For the whole thread, because Node.js 26 connects to a proxy without the agent's options.
  setDefaultAutoSelectFamilyAttemptTimeout(DISTANT_ATTEMPT_TIMEOUT_MS);
  const agent = { keepAlive: true, maxSockets: SOCKETS_MAX, ...proxied };
  return new NodeHttpHandler({
    connectionTimeout: SILENCE_MS,
    socketTimeout: SILENCE_MS,
    httpAgent: agent,
    httpsAgent: closingFailedTunnels(new Agent(agent)),
  });
}
