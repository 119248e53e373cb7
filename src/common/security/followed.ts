// Files that settings name, and that may be replaced while the program runs, as Kubernetes does with mounted Secrets. They are
// read again every few seconds. An invalid file at the start is a configuration error. Later it is an error in the log, and the
// last valid content stays in use.
import { ConfigError } from '../config.ts';
import { messageOf } from '../errors.ts';
import { readAuthorities } from './certificates.ts';
import { readSecret } from './tokens.ts';

/** Short enough: Kubernetes takes up to a minute to update a Secret in its pods. */
const REREAD_MS = 2_000;

export interface Followed<T> {
  readonly current: T;
  stop(): void;
}

/** Reads now, and rejects if `read` does; then reads every `everyMs`. `read` must return `last` if nothing has changed. */
export async function follow<T>(
  read: (last: T | null) => Promise<T>,
  { onError, onChange, everyMs = REREAD_MS }: FollowOptions<T>,
): Promise<Followed<T>> {
  let current = await read(null);
  let reported = '';
  let stopped = false;
  let timer: NodeJS.Timeout;
  const again = async (): Promise<void> => {
    try {
      const next = await read(current);
      reported = '';
      if (next !== current && !stopped) onChange?.(next);
      current = next;
    } catch (error) {
      // Report each problem once, not every two seconds.
      if (messageOf(error) !== reported) onError(error);
      reported = messageOf(error);
    }
    if (!stopped) plan();
  };
  const plan = (): void => {
    timer = setTimeout(() => void again(), everyMs).unref();
  };
  plan();
  return {
    get current() {
      return current;
    },
    stop() {
      stopped = true;
      clearTimeout(timer);
    },
  };
}

interface FollowOptions<T> {
  readonly onError: (error: unknown) => void;
  readonly onChange?: (value: T) => void;
  readonly everyMs?: number;
}

export interface SettingOptions<T> {
  /** The environment variable, for error messages. */
  readonly variable: string;
  /** The beginning of log lines, such as "The token". */
  readonly what: string;
  readonly log: { info(fields: object, text: string): void; error(text: string): void };
  /** Called with the content at the start and after each change. */
  readonly onRead?: (value: T) => void;
  readonly onFailure?: () => void;
}

/** Resolves with null if the setting is empty. Rejects with ConfigError. */
export async function followFile(
  file: string,
  read: (file: string, last: string | null) => Promise<string>,
  options: SettingOptions<string>,
): Promise<Followed<string> | null> {
  return file === '' ? null : followSetting((last: string | null) => read(file, last), options);
}

/** Rejects with ConfigError. */
export async function followSetting<T>(
  read: (last: T | null) => Promise<T>,
  { variable, what, log, onRead, onFailure }: SettingOptions<T>,
): Promise<Followed<T>> {
  try {
    const followed = await follow(read, {
      onError(error) {
        onFailure?.();
        log.error(`${what}: ${messageOf(error)}. The last valid content stays in use`);
      },
      onChange(value) {
        log.info({ event: 'file-changed', variable }, `${what}: reloaded`);
        onRead?.(value);
      },
    });
    onRead?.(followed.current);
    return followed;
  } catch (error) {
    throw new ConfigError([`${variable}: ${messageOf(error)}`]);
  }
}

/** The ACL token for Consul and the authorities that are trusted for it, from settings or files. */
export interface ConsulTrust {
  /** Called for each request. Empty for no token. */
  readonly token: () => string;
  /** The authorities for https:// URLs in PEM, called for each request. Undefined for those that Node trusts. */
  readonly ca: () => string | undefined;
  stop(): void;
}

interface ConsulSecrets {
  readonly consulToken: string;
  readonly consulTokenFile: string;
  readonly consulCaFile: string;
}

/** Rejects with ConfigError. */
export async function consulTrustOf(
  { consulToken, consulTokenFile, consulCaFile }: ConsulSecrets,
  log: SettingOptions<string>['log'],
): Promise<ConsulTrust> {
  if (consulToken !== '' && consulTokenFile !== '')
    throw new ConfigError(['DLOG_CONSUL_TOKEN and DLOG_CONSUL_TOKEN_FILE cannot be used together']);
  const token = await followFile(consulTokenFile, readSecret, {
    variable: 'DLOG_CONSUL_TOKEN_FILE',
    what: 'The Consul token',
    log,
  });
  try {
    const ca = await followFile(consulCaFile, readAuthorities, {
      variable: 'DLOG_CONSUL_CA_FILE',
      what: "Consul's certificate authorities",
      log,
    });
    return {
      token: () => token?.current ?? consulToken,
      ca: () => ca?.current,
      stop() {
        token?.stop();
        ca?.stop();
      },
    };
  } catch (error) {
    token?.stop();
    throw error;
  }
}
