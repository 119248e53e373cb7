// Authenticates connections. Clients log in with SASL/PLAIN: any user name, and as password a bearer token of
// the HTTP API, with the same permissions.
import { setTimeout as delay } from 'node:timers/promises';
import { Permissions, type Tokens } from '../security/index.ts';
import { KAFKA_ERRORS } from './errors.ts';
import type { ApiName, RequestOf, ResponseOf } from './wire/schema.ts';

const MECHANISM = 'PLAIN';
/** Clients try a wrong password again at once: librdkafka did so 18 times a second, each time with a new TLS handshake. */
const FAILURE_DELAY_MS = 1_000;
/** The APIs that a client can use before it has logged in. */
const OPEN_APIS: readonly ApiName[] = ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'];

export class Session {
  /** Null if no tokens are required. They may change while the connection is open. */
  readonly #tokens: (() => Tokens) | null;
  #password: string | null = null;
  #checkedWith: Tokens | null = null;
  #permissions: Permissions | null = null;
  /** After a failed login: the connection is closed once the client has its answer. */
  isRefused = false;
  /** After version 0 of the handshake, the next frame is the bare message of the mechanism, and no request. */
  awaitsBareLogin = false;

  constructor(tokens: (() => Tokens) | null) {
    this.#tokens = tokens;
  }

  /** Whether the client has logged in, or need not. */
  get isOpen(): boolean {
    return this.#tokens === null || this.#current() !== null;
  }

  /** The client has logged in with a token that has been removed since. */
  get isRevoked(): boolean {
    return this.#password !== null && !this.isRefused && !this.isOpen;
  }

  mayCall(name: ApiName): boolean {
    return this.isOpen || OPEN_APIS.includes(name);
  }

  get permissions(): Permissions {
    return this.#tokens === null ? Permissions.ALL : (this.#current() ?? Permissions.NONE);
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
    this.#password = passwordIn(authBytes);
    this.#checkedWith = null;
    if (this.isOpen) return { errorCode: KAFKA_ERRORS.NONE, errorMessage: null, authBytes: Buffer.alloc(0) };
    this.isRefused = true;
    await delay(FAILURE_DELAY_MS);
    return {
      errorCode: KAFKA_ERRORS.SASL_AUTHENTICATION_FAILED,
      errorMessage: 'The password is not a valid token of this cluster',
      authBytes: Buffer.alloc(0),
    };
  }

  #current(): Permissions | null {
    const tokens = this.#tokens?.() ?? null;
    if (tokens !== this.#checkedWith) {
      this.#checkedWith = tokens;
      this.#permissions = this.#password === null ? null : (tokens?.permissionsOf(this.#password) ?? null);
    }
    return this.#permissions;
  }
}

/**
 * RFC 4616: an identity to act for, a user name and the password, separated by NUL. Null if the message has
 * another format.
 */
function passwordIn(message: Buffer): string | null {
  const parts = message.toString('utf8').split('\0');
  return parts.length === 3 ? (parts[2] ?? null) : null;
}
