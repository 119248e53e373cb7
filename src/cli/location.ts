// Says where dlog has found the loggers, in the words with which a user selects them.
import { oneLine, withoutUserInfo } from '../common/lib/text.ts';
import type { Invocation } from './context.ts';
import type { FoundRelease } from './kube/index.ts';

/** Such as `context staging, namespace logs, release main`, or URLs. `release` is null without --kube. */
export function locationOf({ client, local }: Invocation, release: FoundRelease | null): string {
  if (release !== null) {
    const place = `context ${release.context}, namespace ${release.namespace}`;
    return release.name === null ? place : `${place}, release ${release.name}`;
  }
  if (client.consul) return `${client.consul.cluster ?? 'default'} in Consul ${listed(client.consul.urls)}`;
  return listed(client.target ?? local);
}

/** The options that lead another command to the same loggers. They contain no credentials. */
export function connectionOptionsOf({ global }: Invocation): string[] {
  const { url, consul, cluster, kube, namespace, kubeconfig, context, release, selector } = global;
  const given = {
    url: url?.map(withoutUserInfo),
    consul: consul?.map(withoutUserInfo),
    ...{ cluster, namespace, kubeconfig, context, release, selector },
    'token-file': global.tokenFile,
    'ca-file': global.caFile,
  };
  const words = Object.entries(given).flatMap(([name, values = []]) =>
    [values].flat().flatMap((value) => [`--${name}`, value]),
  );
  return kube ? ['--kube', ...words] : words;
}

/** Quotes one argument of a command that a user pastes into a shell. */
export function shellWord(word: string): string {
  if (/^[\w./:@-]+$/.test(word)) return word;
  if (oneLine(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  // dlog does not print control characters.
  return `$'${Buffer.from(word).toString('hex').replaceAll(/../g, '\\x$&')}'`;
}

const listed = (urls: string | readonly string[]): string => [urls].flat().map(withoutUserInfo).join(', ');
