// What a command gets: the client, the parsed command line and the terminal.

import type { ClientOptions, LogClient } from '../client/index.ts';
import { deadlineSignal } from '../common/lib/deadline.ts';
import type { AccessRole } from '../common/security/index.ts';
import type { GlobalOptions } from './global-options.ts';
import type { FoundRelease, KubeOptions } from './kube/index.ts';
import type { ProgressTerminal } from './progress.ts';
import type { RetryLog } from './retry-log.ts';

/** What commander has parsed. */
export interface Given<Options = unknown> {
  readonly command: string;
  readonly operands: readonly string[];
  readonly options: Options;
  readonly global: GlobalOptions;
}

export interface Behaviour<Options = unknown, Values extends unknown[] = unknown[]> {
  /** Gets one value for each argument of the definition. */
  readonly act: (context: CommandContext<Options>, ...values: Values) => Promise<void>;
  /** Roles that the token needs. A command without any uses no logger. */
  readonly roles: readonly AccessRole[];
  /** Changes something, so its outcome can be unknown. */
  readonly writes?: true;
  /** Searches lines, so -n may name the namespace of their pods. */
  readonly searches?: true;
  /** -n and -l always select pods, and --kube is the default. */
  readonly followsKubectl?: true;
  /** Passes on the tokens of other programs. */
  readonly relaysTokens?: true;
  /** Takes --cluster without --consul. */
  readonly choosesCluster?: true;
  /** Returns a usage error that commander cannot express, or null. */
  readonly check?: (given: Given<Options>) => string | null;
}

/** What to run, and how to reach the loggers. */
export interface Invocation<Options = unknown> {
  /** Such as `members add`. */
  readonly command: string;
  readonly behaviour: Behaviour;
  /** Arguments of the command: ids, texts or files. */
  readonly operands: readonly string[];
  /** The word after -c, which is a container to kubectl's users, and the query to dlog search. */
  readonly afterC?: string | undefined;
  /** The operands as the action gets them: one value for each argument of the definition. */
  readonly values: readonly unknown[];
  /** The command's own options. */
  readonly options: Options;
  readonly global: GlobalOptions;
  readonly client: Pick<ClientOptions, 'target' | 'consul' | 'topic' | 'partition' | 'token' | 'ca'>;
  /** The files that `client.token` and `client.ca` came from, for a command that runs long enough to see them replaced. */
  readonly secretFiles: { readonly token: string | undefined; readonly ca: string | undefined };
  /** Where a logger may listen on this machine, if nothing names the loggers; otherwise empty. `run` looks which one does. */
  readonly local: readonly string[];
  /** The same for a command that only assumes `--kube`, in case that this machine has no kubeconfig. */
  readonly withoutKubeconfig?: readonly string[];
  /** Directory of the API's tokens in a logger's container. Null if the user named a token or other loggers, which must not get these. */
  readonly tokensDir: string | null;
  /** How to find the loggers on Kubernetes; null without `--kube`. */
  readonly kube: KubeOptions | null;
  /** A search covers only the lines of these namespaces, if there are any. With `--kube`, `run` decides whether -n means that. */
  readonly podNamespaces: readonly string[];
  /** -l, where it selects the pods of the lines. */
  readonly podSelector: string | undefined;
  readonly cluster: string | undefined;
  readonly json: boolean;
  readonly timeoutMs: number;
  /** Otherwise a count may take longer, as long as it advances. */
  readonly isTimeoutGiven: boolean;
}

/** Input and output of a command. */
export interface Terminal {
  /** Writes to stdout. False: wait for `drained` before writing more. */
  out(text: string | Uint8Array): boolean;
  /** Rejects when `signal` aborts. */
  drained(): Promise<void>;
  /** True if stdout is a terminal. */
  readonly isScreen: boolean;
  /** True if stdin is a terminal. */
  readonly isKeyboard: boolean;
  /** Writes a line to stderr. */
  note(text: string): void;
  /** Null if there is no terminal, or if progress would mix with other output. */
  readonly progress: ProgressTerminal | null;
  /** Asks a yes-or-no question; null if dlog does not run interactively. */
  readonly confirm: ((question: string) => Promise<boolean>) | null;
  readonly input: NodeJS.ReadableStream;
  /** Aborts when the user interrupts dlog. */
  readonly signal: AbortSignal;
}

export interface CommandContext<Options = unknown> {
  readonly client: LogClient;
  /** The options of `client`, for creating further clients. */
  readonly options: ClientOptions;
  readonly invocation: Invocation<Options>;
  /** Null without `--kube`. */
  readonly release: FoundRelease | null;
  readonly terminal: Terminal;
  readonly retryLog: RetryLog;
}

/** Aborts when the user interrupts dlog, or after `--timeout` and `moreMs`. */
export const deadlineOf = ({ invocation, terminal }: CommandContext, moreMs = 0): AbortSignal =>
  AbortSignal.any([terminal.signal, deadlineSignal(invocation.timeoutMs + moreMs)]);
