// The warning of a cluster that has empty volumes, has found backups of its name, and waits until a person chooses.

import type { LoggerConfig } from '../common/config.ts';
import { realClock } from '../common/lib/clock.ts';
import { registerKeyOf } from '../consensus/consul/index.ts';
import { lostMembers, type Member, type State } from '../consensus/replica/index.ts';
import type { Found } from '../storage/bucket/index.ts';
import type { Check } from './health/checks.ts';
import { BLOCKED_MS, type Reached } from './restore.ts';

const LISTED_MAX = 3;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

type Install = Pick<
  LoggerConfig,
  'cluster' | 'helmRelease' | 'namespace' | 'podSelector' | 'consulPodSelector' | 'statefulSet'
>;

/** The names of the settings, as a variable and as a value of the chart. */
const SETTINGS = {
  autoRestore: ['DLOG_AUTO_RESTORE', 'bucket.autoRestore'],
  restoreFrom: ['DLOG_RESTORE_FROM', 'bucket.restoreFrom'],
  url: ['DLOG_BUCKET_URL', 'bucket.url'],
} as const;

/** `choices` has the newest backup of each log. A logger that joins a running cluster has choices too, but needs none of them. */
export const choiceCheck = (
  { code, url }: Pick<Reached, 'code' | 'url'>,
  choices: () => readonly Found[],
  state: () => State,
  install: Install,
): Check => ({
  code: 'restore-blocked',
  runbook: 'restore.md',
  afterMs: BLOCKED_MS,
  find() {
    const lost = choices().length === 0 ? null : lostMembers(state());
    if (lost === null) return null;
    const newest = choices().toSorted((one, other) => other.backup.timeMs - one.backup.timeMs);
    const listed = newest
      .slice(0, LISTED_MAX)
      .map((found) => code.describedBackup(found, ageOf(realClock.wall() - found.backup.timeMs)));
    if (newest.length > LISTED_MAX) listed.push(`and others that \`dlog bucket list ${url}\` shows`);
    return [findingOf(listed), ...choicesOf(newest.length, install), ...stepsFor(lost, install)].join('. ');
  },
});

function ageOf(ageMs: number): string {
  const format = new Intl.RelativeTimeFormat('en');
  if (ageMs < MINUTE_MS) return 'less than a minute ago';
  if (ageMs < 2 * HOUR_MS) return format.format(-Math.floor(ageMs / MINUTE_MS), 'minute');
  if (ageMs < 2 * DAY_MS) return format.format(-Math.floor(ageMs / HOUR_MS), 'hour');
  return format.format(-Math.floor(ageMs / DAY_MS), 'day');
}

function findingOf(listed: readonly string[]): string {
  const backups = listed.length === 1 ? 'a backup' : 'backups of several logs';
  return `The cluster waits for your choice, because its volumes are empty and the bucket has ${backups} with its name: ${listed.join(', ')}`;
}

function choicesOf(logs: number, { helmRelease, namespace, podSelector }: Install): string[] {
  const nameOf = (setting: keyof typeof SETTINGS): string => SETTINGS[setting][helmRelease ? 1 : 0];
  // A StatefulSet does not replace its pods while they are unready.
  const apply = (setting: string): string =>
    helmRelease
      ? `run \`helm upgrade ${helmRelease} CHART -n ${namespace} --reuse-values --set ${setting} && kubectl delete pod -n ${namespace} -l ${podSelector}\``
      : `restart all loggers with ${setting}`;
  return [
    logs === 1
      ? `To restore it, ${apply(`${nameOf('autoRestore')}=true`)}`
      : `To restore one of them, ${apply(`${nameOf('restoreFrom')}=BACKUP_URL`)}`,
    `To start empty, ${apply(`${nameOf('autoRestore')}=false`)}`,
    `If another install writes these backups, set a different ${nameOf('url')} instead`,
  ];
}

/** If Consul has outlasted the volumes, its register allows no new log. */
function stepsFor(lost: readonly Member[], install: Install): string[] {
  const { cluster, helmRelease, namespace, statefulSet, consulPodSelector } = install;
  const [first] = lost;
  if (first === undefined) return [];
  const hasOwnConsul = helmRelease !== '' && consulPodSelector !== '';
  const inConsul = hasOwnConsul ? `kubectl exec -n ${namespace} ${statefulSet}-consul-0 -- ` : '';
  const target = helmRelease ? ` --kube --release ${namespace}/${helmRelease}` : '';
  return [
    `Consul has listed the lost volumes as members, so after either choice also run \`${inConsul}consul kv delete ${registerKeyOf(cluster)} && dlog rebuild ${first.id} --empty${target}\``,
  ];
}
