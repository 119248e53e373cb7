// Calls the v2 API of one Alertmanager.
import { type Http, type HttpRequest, readBody } from '../../client/internal.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { type Alert, SEARCH_KIND, type Texts, TROUBLE_ALERTS } from './alert.ts';

const PATH = '/api/v2/alerts';
/** The default of Prometheus. */
const TIMEOUT_MS = 10_000;
/** Enough for the alerts of several senders that are at their limits. */
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;
const ERROR_BYTES_MAX = 64 * 1024;
const ERROR_CHARS_SHOWN = 200;

const isTexts = (value: unknown): value is Texts =>
  typeof value === 'object' && value !== null && Object.values(value).every((one) => typeof one === 'string');

/** Keeps the fields that can be posted again. */
function alertsIn(value: unknown): Alert[] {
  if (!Array.isArray(value)) throw new Error('the response is not a list of alerts');
  return value.flatMap((one) => {
    const { labels, annotations, startsAt, endsAt, generatorURL } = one ?? {};
    if (!isTexts(labels) || !isTexts(annotations) || Number.isNaN(Date.parse(startsAt))) return [];
    return { labels, annotations, startsAt, endsAt, ...(generatorURL && { generatorURL }) };
  });
}

export class Alertmanager {
  readonly url: string;
  readonly #http: Http;
  readonly #headers: () => Texts;
  readonly #stop: AbortSignal;

  constructor(url: string, http: Http, headers: () => Texts, stop: AbortSignal) {
    this.url = url;
    this.#http = http;
    this.#headers = headers;
    this.#stop = stop;
  }

  /** The alerts of all senders that have not ended, including silenced ones. */
  async active(): Promise<Alert[]> {
    const ofTrouble = await this.#matching(`alertname=~"${TROUBLE_ALERTS.join('|')}"`);
    return [...ofTrouble, ...(await this.#matching(`kind="${SEARCH_KIND}"`))];
  }

  async #matching(filter: string): Promise<Alert[]> {
    const query = new URLSearchParams({ filter });
    const body = await this.#call({ method: 'GET', path: `${PATH}?${query}` });
    return alertsIn(JSON.parse(body.toString()));
  }

  async post(alerts: readonly Alert[]): Promise<void> {
    await this.#call({ method: 'POST', path: PATH, body: Buffer.from(JSON.stringify(alerts)) });
  }

  /** Follows no redirect, so the credentials go only to the given address. */
  #call(request: HttpRequest): Promise<Buffer> {
    const headers = { ...this.#headers(), 'content-type': 'application/json' };
    // The timeout of Http starts again while a response trickles in.
    const signal = AbortSignal.any([this.#stop, deadlineSignal(2 * TIMEOUT_MS)]);
    return this.#http.request(
      this.url,
      { ...request, headers },
      { timeoutMs: TIMEOUT_MS, signal },
      async (response) => {
        if (response.status >= 200 && response.status < 300)
          return await readBody(response, RESPONSE_BYTES_MAX);
        const reason = await readBody(response, ERROR_BYTES_MAX).catch(() => '');
        throw new Error(`HTTP ${response.status} ${reason.toString().trim().slice(0, ERROR_CHARS_SHOWN)}`);
      },
    );
  }
}
