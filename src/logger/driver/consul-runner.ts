// Carries out the core's calls to Consul and reports their results. It decides and retries nothing; src/consensus/consul sets the deadline of
// each call. A failure is logged once, until the same call works again. Otherwise a token that may read but not lock would leave the
// loggers without a leader and without an explanation.

import { messageOf } from '../../common/errors.ts';
import type { ConsulError, Register, Session, Sessions } from '../../consensus/consul/index.ts';
import type { Effect, Event } from '../../consensus/replica/index.ts';

type Wanted = 'open a session' | 'read the register' | 'write the register';
type Of<T extends Effect['type']> = Extract<Effect, { type: T }>;

export class ConsulRunner {
  readonly #register: Register;
  readonly #sessions: Sessions;
  readonly #event: (event: Event) => void;
  readonly #note: (text: string) => void;
  readonly #open = new Map<string, Session>();
  readonly #failing = new Set<Wanted>();

  constructor(
    register: Register,
    sessions: Sessions,
    event: (event: Event) => void,
    note: (text: string) => void,
  ) {
    this.#register = register;
    this.#sessions = sessions;
    this.#event = event;
    this.#note = note;
  }

  get sessions(): readonly Session[] {
    return [...this.#open.values()];
  }

  openSession(): void {
    this.#sessions.open().then(
      (session) => {
        this.#failing.delete('open a session');
        this.#open.set(session.id, session);
        this.#event({ type: 'session-opened', session: session.id });
        void session.ended.then(() => {
          this.#open.delete(session.id);
          this.#event({ type: 'session-ended', session: session.id });
        });
      },
      (error: unknown) => {
        this.#failed('open a session', error);
        this.#event({ type: 'session-failed' });
      },
    );
  }

  /** A failed attempt counts too: the session is no longer renewed and ends by its TTL. */
  async destroySession(id: string): Promise<void> {
    const session = this.#open.get(id);
    if (!session) return;
    this.#open.delete(id);
    try {
      await session.destroy();
    } catch {
      this.#event({ type: 'session-ended', session: id });
    }
  }

  read(token: number): void {
    this.#register.read().then(
      (snapshot) => {
        this.#failing.delete('read the register');
        this.#event({ type: 'register', snapshot, token });
      },
      (error: unknown) => {
        this.#failed('read the register', error);
        this.#event({ type: 'register-read-failed', token });
      },
    );
  }

  write({ type, token, seen, value, session }: Of<'take-register' | 'update-register'>): void {
    const sent =
      type === 'take-register'
        ? this.#register.take(seen, value, session)
        : this.#register.update(seen, value, session);
    sent.then(
      (outcome) => {
        // Not written, for a reason outside the protocol: probably the token may not write.
        const isRefused =
          outcome.kind === 'unknown' && (outcome.cause as Partial<ConsulError>).maybeDone === false;
        if (isRefused) this.#failed('write the register', outcome.cause);
        else this.#failing.delete('write the register');
        this.#event({ type: 'register-written', token, outcome });
      },
      // The request may have been sent. Only a later read or write shows the outcome.
      (error: unknown) => {
        this.#failed('write the register', error);
        this.#event({ type: 'register-written', token, outcome: { kind: 'unknown' } });
      },
    );
  }

  #failed(what: Wanted, error: unknown): void {
    if (this.#failing.has(what)) return;
    this.#failing.add(what);
    this.#note(`cannot ${what} in Consul: ${messageOf(error)}`);
  }
}
