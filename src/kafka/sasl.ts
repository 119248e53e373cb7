// Authenticates connections. Clients log in with SASL/PLAIN: any user name, and as password a bearer token of
// the HTTP API, with the same permissions.
import { setTimeout as delay } from 'node:timers/promises';
import { LoggerError } from '../errors.ts';
import {
  type Audit,
  type Authorities,
  type Identity,
  identify,
  inOrder,
  Permissions,
  ROLES,
} from '../security/index.ts';
import { KAFKA_ERRORS, Refusal } from './errors.ts';
import type { ApiName, RequestOf, ResponseOf } from './wire/schema.ts';

const MECHANISM = 'PLAIN';
/** Clients try a wrong password again at once: librdkafka did so 18 times a second, each time with a new TLS handshake. */
const FAILURE_DELAY_MS = 1_000;
/** The APIs that a client can use before it has logged in. */
const OPEN_APIS: readonly ApiName[] = ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'];

export class Session {
  /** Null if no tokens are required. They may change while the connection is open. */
  readonly #authorities: Authorities | null;
  readonly #address: string;
  readonly #audit: Audit | undefined;
  #identity: Identity | null = null;
  /** After a failed login: the connection is closed once the client has its answer. */
  isRefused = false;
  /** After version 0 of the handshake, the next frame is the bare message of the mechanism, and no request. */
  awaitsBareLogin = false;

  constructor(authorities: Authorities | null, address: string, audit?: Audit) {
    this.#authorities = authorities;
    this.#address = address;
    this.#audit = audit;
  }

  /** Null before the login, and if none is needed. */
  get identity(): Identity | null {
    return this.#identity;
  }

  /** Whether the client has logged in, or need not. */
  get isOpen(): boolean {
    return this.#authorities === null || this.#current() !== null;
  }

  /** The client has logged in with a token that has been removed since, or that Kubernetes no longer confirms. */
  get isRevoked(): boolean {
    return this.#identity !== null && !this.isOpen;
  }

  mayCall(name: ApiName): boolean {
    return this.isOpen || OPEN_APIS.includes(name);
  }

  get permissions(): Permissions {
    return this.#authorities === null ? Permissions.ALL : (this.#current() ?? Permissions.NONE);
  }

  handshake({ mechanism }: RequestOf<'SaslHandshake'>, version: number): ResponseOf<'SaslHandshake'> {
    const isKnown = mechanism === MECHANISM;
    this.awaitsBareLogin = isKnown && version === 0;
    return {
      errorCode: isKnown ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: [MECHANISM],
    };
  }

  async authenticate({ authBytes }: RequestOf<'SaslAuthenticate'>): Promise<ResponseOf<'SaslAuthenticate'>> {
    this.awaitsBareLogin = false;
    if (this.#authorities !== null) await this.#logIn(this.#authorities, passwordIn(authBytes) ?? '');
    if (this.isOpen) return { errorCode: KAFKA_ERRORS.NONE, errorMessage: null, authBytes: Buffer.alloc(0) };
    this.isRefused = true;
    await delay(FAILURE_DELAY_MS);
    return {
      errorCode: KAFKA_ERRORS.SASL_AUTHENTICATION_FAILED,
      errorMessage: 'The password is not a valid token of this cluster',
      authBytes: Buffer.alloc(0),
    };
  }

  async #logIn(authorities: Authorities, password: string): Promise<void> {
    const found = identify(authorities, password, this.#address);
    const identity = found instanceof LoggerError ? null : found;
    // `current` reports a failure too.
    await inOrder(this, identity?.prepare?.(ROLES, []) ?? null)?.catch(() => {});
    const result = identity?.current() ?? found;
    const outcome = result instanceof LoggerError ? result.code : 'ok';
    this.#identity = outcome === 'ok' ? identity : null;
    const kind = outcome === 'ok' ? 'login' : 'refusal';
    this.#audit?.record({
      kind,
      identity,
      address: this.#address,
      action: 'SaslAuthenticate',
      topics: [],
      outcome,
    });
    if (outcome === 'access-unavailable') throw undecided();
  }

  #current(): Permissions | null {
    const found = this.#identity?.current();
    return found instanceof Permissions ? found : null;
  }
}

/** Clients give up after an error of authentication or authorization, but connect again after a closed connection. */
export const undecided = (): Refusal =>
  new Refusal('refused', 'the API server of Kubernetes has not decided about its access');

/**
 * RFC 4616: an identity to act for, a user name and the password, separated by NUL. Null if the message has
 * another format.
 */
function passwordIn(message: Buffer): string | null {
  const parts = message.toString('utf8').split('\0');
  return parts.length === 3 ? (parts[2] ?? null) : null;
}
