// What the last release has and today's code has dropped on purpose. The list is emptied at each release.

export interface Break {
  /** Words that describe it in CHANGELOG.md, under the newest version. */
  readonly note: string;
  /**
   * The lines that are gone, by the name of their list in declared.test.ts or served.test.ts. Each pattern must match one.
   * A break that those lists do not show has none.
   */
  readonly lost: Readonly<Record<string, RegExp>>;
}

export const BREAKS: readonly Break[] = [
  { note: 'WebSocket append stream', lost: {} },
  { note: '`kube-untrusted`', lost: {} },
  { note: '`not-confirmed`', lost: {} },
  { note: 'listens only on the loopback address', lost: {} },
  { note: '`unknown-host`', lost: {} },
  { note: 'level 9', lost: {} },
  { note: '`dlog raise-format`', lost: { 'dlog lines': /\braise-format\b/, dlog: /^dlog raise-format / } },
  { note: '`POST /api/v1/format`', lost: { routes: /^POST \/api\/v1\/format\b/ } },
  { note: 'raiseFormat', lost: { packageParts: /^LogClient\.raiseFormat$/ } },
  { note: '`collector.image`', lost: { chartParts: /^values\.collector\.image\./ } },
  { note: 'OpenTelemetry Collector', lost: { packageParts: /^npm run test:opentelemetry$/ } },
  { note: 'A search or Loki query without a topic', lost: {} },
  { note: 'has no `share`, instead of 0', lost: {} },
  { note: '`WorkloadInTrouble`', lost: {} },
  { note: 'restores the newest backup', lost: { variables: /DLOG_AUTO_RESTORE is "false"/ } },
];

export const lostIn = (list: string): RegExp[] => BREAKS.flatMap(({ lost }) => lost[list] ?? []);
