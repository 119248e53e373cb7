// Authenticates connections. Clients log in with a bearer token of the HTTP API, and get the same permissions. With OAUTHBEARER they
// learn when it expires, and log in again on the same connection with the next one (KIP-368). Only the token's reviews end its access.
import { setTimeout as delay } from 'node:timers/promises';
import { LoggerError } from '../../common/errors.ts';
import {
  type Audit,
  type Authorities,
  type Identity,
  identify,
  inOrder,
  type Need,
  Permissions,
} from '../../common/security/index.ts';
import { expiryMsOf, MECHANISMS, type Mechanism, tokenIn } from './credentials.ts';
import { KAFKA_ERRORS, Refusal } from './errors.ts';
import type { ApiName, RequestOf, ResponseOf } from './wire/schema.ts';

/** Kubernetes accepts a token for a minute after its expiry, and 0 would mean no end. Java's client fails on a lifetime of centuries. */
const LIFETIME_MS = { min: 1_000, max: 24 * 60 * 60_000 };
/** Clients try a wrong password again at once: librdkafka did so 18 times a second, each time with a new TLS handshake. */
const FAILURE_DELAY_MS = 1_000;
/** The APIs that a client can use before it has logged in. */
export const OPEN_APIS: readonly ApiName[] = ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'];

export class Session {
  /** Null if no tokens are required. They may change while the connection is open. */
  readonly #authorities: Authorities | null;
  readonly #address: string;
  readonly #audit: Audit | undefined;
  #identity: Identity | null = null;
  #mechanism: Mechanism = 'PLAIN';
  /** Of the token, if the client can renew it. */
  #expiryMs: number | null = null;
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

  get hasExpired(): boolean {
    return this.#expiryMs !== null && this.#expiryMs <= Date.now();
  }

  mayCall(name: ApiName): boolean {
    return this.isOpen || OPEN_APIS.includes(name);
  }

  get permissions(): Permissions {
    return this.#authorities === null ? Permissions.ALL : (this.#current() ?? Permissions.NONE);
  }

  /** The permissions, once Kubernetes has decided about all of `need`. Rejects with Refusal. */
  readonly review = async (need: Need): Promise<Permissions> => {
    await this.#identity?.prepare?.(need);
    if (this.#identity?.undecided?.(need)) throw undecided();
    return this.permissions;
  };

  handshake({ mechanism }: RequestOf<'SaslHandshake'>, version: number): ResponseOf<'SaslHandshake'> {
    const known = MECHANISMS.find((one) => one === mechanism);
    this.#mechanism = known ?? this.#mechanism;
    this.awaitsBareLogin = known !== undefined && version === 0;
    return {
      errorCode: known ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: [...MECHANISMS],
    };
  }

  /** A failure skips the challenge of RFC 7628, 3.2.2: the response has a field for the reason, and kafkajs takes a challenge for success. */
  async authenticate({ authBytes }: RequestOf<'SaslAuthenticate'>): Promise<ResponseOf<'SaslAuthenticate'>> {
    this.awaitsBareLogin = false;
    const isRenewal = this.#identity !== null;
    if (this.#authorities !== null)
      await this.#logIn(this.#authorities, tokenIn(this.#mechanism, authBytes) ?? '');
    const response = { errorMessage: null, authBytes: Buffer.alloc(0) };
    if (this.isOpen)
      return { ...response, errorCode: KAFKA_ERRORS.NONE, sessionLifetimeMs: this.#lifetimeMs };
    this.isRefused = true;
    await delay(FAILURE_DELAY_MS);
    const secret = this.#mechanism === 'PLAIN' ? 'password' : 'bearer token';
    const errorMessage = `The ${secret} is not a valid token of ${isRenewal ? "this connection's user" : 'this cluster'}`;
    return { ...response, errorCode: KAFKA_ERRORS.SASL_AUTHENTICATION_FAILED, errorMessage };
  }

  get #lifetimeMs(): number {
    if (this.#expiryMs === null) return 0;
    return Math.round(Math.min(Math.max(this.#expiryMs - Date.now(), LIFETIME_MS.min), LIFETIME_MS.max));
  }

  async #logIn(authorities: Authorities, token: string): Promise<void> {
    const found = identify(authorities, token, this.#address);
    const identity = found instanceof LoggerError ? null : found;
    await inOrder(this, identity?.prepare?.() ?? null);
    const result = identity?.current() ?? found;
    const isOtherUser = this.#identity !== null && this.#identity.name !== identity?.name;
    const outcome = result instanceof LoggerError ? result.code : isOtherUser ? 'unauthorized' : 'ok';
    this.#identity = outcome === 'ok' ? identity : null;
    this.#expiryMs = this.#mechanism === 'OAUTHBEARER' ? expiryMsOf(token) : null;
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
const undecided = (): Refusal =>
  new Refusal('refused', 'the Kubernetes API server has not finished checking its access');
