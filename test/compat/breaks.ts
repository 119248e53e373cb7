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
  { note: 'waits for your choice', lost: { variables: /DLOG_AUTO_RESTORE is "true" by default/ } },
  { note: 'Every field that names a Kubernetes object matches the whole name', lost: {} },
];

export const lostIn = (list: string): RegExp[] => BREAKS.flatMap(({ lost }) => lost[list] ?? []);
