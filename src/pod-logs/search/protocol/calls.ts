// Calls between the logger and its search thread, in both directions. A LoggerError keeps its code on the way.
import type { MessagePort } from 'node:worker_threads';
import { type ErrorCode, LoggerError, messageOf } from '../../../common/errors.ts';

type Message =
  | { readonly id: number; readonly method: string; readonly parameters: unknown[] }
  | { readonly id: number; readonly result: unknown }
  | {
      readonly id: number;
      readonly code: ErrorCode;
      readonly detail: string;
      readonly extra: LoggerError['extra'];
    };

type Methods<Side> = { readonly [Name in keyof Side]: (...parameters: never[]) => Promise<unknown> };

export class Calls<Other extends Methods<Other>> {
  readonly #port: MessagePort;
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #failure: LoggerError | null = null;

  /** `own` answers the calls of the other side. A result that is a Uint8Array is moved there with its whole ArrayBuffer. */
  constructor(port: MessagePort, own: object) {
    this.#port = port;
    port.on('message', (message: Message) => {
      if ('method' in message) return void this.#answer(message, own);
      const waiting = this.#waiting.get(message.id);
      this.#waiting.delete(message.id);
      if ('result' in message) waiting?.resolve(message.result);
      else waiting?.reject(new LoggerError(message.code, message.detail, { extra: { ...message.extra } }));
    });
  }

  async #answer(
    { id, method, parameters }: Extract<Message, { method: string }>,
    own: object,
  ): Promise<void> {
    try {
      const result: unknown = await Reflect.apply(Reflect.get(own, method), own, parameters);
      this.#port.postMessage(
        { id, result },
        result instanceof Uint8Array ? [result.buffer as ArrayBuffer] : [],
      );
    } catch (error) {
      const { code, extra } = error instanceof LoggerError ? error : new LoggerError('internal');
      this.#port.postMessage({ id, code, detail: messageOf(error), extra });
    }
  }

  call<Name extends keyof Other>(
    method: Name,
    ...parameters: Parameters<Other[Name]>
  ): ReturnType<Other[Name]> {
    const waiting = Promise.withResolvers<unknown>();
    if (this.#failure !== null) waiting.reject(this.#failure);
    else {
      this.#lastId += 1;
      this.#waiting.set(this.#lastId, waiting);
      this.#port.postMessage({ id: this.#lastId, method, parameters });
    }
    return waiting.promise as ReturnType<Other[Name]>;
  }

  /** Rejects all calls, now and later. */
  fail(failure: LoggerError): void {
    this.#failure ??= failure;
    for (const { reject } of this.#waiting.values()) reject(this.#failure);
    this.#waiting.clear();
    this.#port.close();
  }
}
