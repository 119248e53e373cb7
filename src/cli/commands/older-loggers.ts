// Loggers refuse a parameter that they do not know, but take every name in a query for a field of the line. An older logger therefore
// finds nothing for `workload:cart`, and that must not pass for an empty log.
import { ClientError, type SearchOptions, type Status } from '../../client/index.ts';
import { PODS_TOPIC } from '../../contract/rbac.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';

interface SearchContext extends CommandContext {
  readonly matches: SearchOptions & { readonly query: string };
}

interface Addition {
  readonly version: string;
  readonly names: RegExp;
  /** Whether older loggers would refuse these topics, or cannot have them. The version need not be asked for then. */
  readonly isImpliedBy: (topics: readonly string[]) => boolean;
}

/** The names that a version has given a meaning, newest first. */
const ADDITIONS: readonly Addition[] = [
  { version: '0.6.0', names: /^_cause$/, isImpliedBy: () => false },
  {
    version: '0.5.0',
    names: /^(?:_pattern|cluster|stream|workload(?:_kind)?|k8s\.pod\.label\..+|.+_extracted)$/,
    isImpliedBy: (topics) => topics.some((name) => name.startsWith(`${PODS_TOPIC}.`)),
  },
  { version: '0.4.0', names: /^(?:namespace|pod|container|node)$/, isImpliedBy: ({ length }) => length > 0 },
];

const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
const FIELD = /(?<=^|[\s(+!-])\w[\w./-]*(?=:\S|\s+:|\s*[!=]=)|(?<=_exists_:)[\w./-]+/g;

interface Gap {
  readonly name: string;
  readonly version: string;
}

function gapsIn({ matches: { query, topics = [] }, invocation }: SearchContext): Gap[] {
  const { by = [], same = [], field = [] } = invocation.options as Record<string, string | string[]>;
  const used = new Set([query.replace(QUOTED, '""').match(FIELD) ?? [], by, same, field].flat());
  return ADDITIONS.filter(({ isImpliedBy }) => !isImpliedBy(topics)).flatMap(({ version, names }) =>
    [...used].filter((name) => names.test(name)).map((name) => ({ name, version })),
  );
}

/** Null if the caller may not read it. */
const statusOf = (context: SearchContext): Promise<Status | null> =>
  context.client.status({ signal: deadlineOf(context) }).catch((error: unknown) => {
    if (error instanceof ClientError && error.code === 'forbidden') return null;
    throw error;
  });

/** False also if no match comes within --timeout. */
export async function hasMatch(context: SearchContext, query: string): Promise<boolean> {
  const signal = deadlineOf(context);
  try {
    for await (const { records } of context.client.search({ ...context.matches, query, limit: 1, signal }))
      if (records.length > 0) return true;
  } catch (error) {
    if (!signal.aborted || context.terminal.signal.aborted) throw error;
  }
  return false;
}

/** Throws CliError `version-too-old` if the logger does not know a name of the search, unless lines have such a field and some match. */
export async function requireKnownNames(context: SearchContext): Promise<void> {
  const all = gapsIn(context);
  const status = all.length === 0 ? null : await statusOf(context);
  if (status === null) return;
  const gaps = all.filter(
    ({ version }) => status.version.localeCompare(version, 'en', { numeric: true }) < 0,
  );
  if (gaps[0] === undefined) return;
  const names = gaps.map(({ name }) => name);
  const fact = `${status.id} runs ${status.version}, and looks for ${names.join(', ')} only among a line's own fields`;
  for (const query of [...names.map((name) => `${name}:*`), context.matches.query])
    if (!(await hasMatch(context, query)))
      throw new CliError('version-too-old', `${fact}: this search needs ${gaps[0].version} or later`);
  if (!context.invocation.json) context.terminal.note(`dlog: ${fact}`);
}
