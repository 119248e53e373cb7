// `node scripts/tiers.ts QUESTION TIER [NAME]`: what a tier of scripts/suites.ts runs, for .ci/run and GitHub's workflows.
//   commands TIER [LANE]     the commands of that lane or of all, one a line
//   jobs TIER                a job for each suite, as JSON
//   packages TIER [SUITE]    the packages of the tools that this machine lacks
//   left TIER                what only the release tier runs
import { type Form, LANES, type Lane, SUITES, TIERS, type Tier } from './suites.ts';
import { missingPackages } from './tools/installed.ts';

const EXIT_USAGE = 64;
/** A job on a new machine also fetches and builds its tools. */
const JOB_TIMEOUT = { factor: 3, extraMinutes: 20 } as const;

export interface Run extends Form {
  readonly suite: string;
  readonly lane: Lane;
  readonly flags: readonly string[];
}

const includes = (tier: Tier, other: Tier): boolean => TIERS.indexOf(other) <= TIERS.indexOf(tier);

export function runsOf(tier: Tier): Run[] {
  return Object.entries(SUITES).flatMap(([suite, { whole, short }]): Run[] => {
    if (whole === undefined) return [];
    if (includes(tier, whole.tier)) return [{ suite, flags: [], ...whole }];
    if (short && !short.isInNoTier && includes(tier, 'landing'))
      return [{ suite, lane: whole.lane, flags: ['--short'], ...short }];
    return [];
  });
}

export function commandOf({ suite, flags }: Pick<Run, 'suite' | 'flags'>): string {
  const script = suite === 'default' ? 'npm test' : `npm run test:${suite}`;
  return flags.length === 0 ? script : `${script} -- ${flags.join(' ')}`;
}

/** The runs that the tier before does not have. */
function addedBy(tier: Tier): Run[] {
  const before = TIERS[TIERS.indexOf(tier) - 1];
  const known = before === undefined ? [] : runsOf(before).map(commandOf);
  return runsOf(tier).filter((run) => !known.includes(commandOf(run)));
}

/** Only `npm test` builds the bundles, since a build would replace them under a suite that runs beside it. */
function commandsOf(tier: Tier, lane: Lane): string[] {
  const keepsBundles = ({ suite }: Run): boolean => suite !== 'default' && SUITES[suite]?.bundled === true;
  return runsOf(tier)
    .filter((run) => run.lane === lane)
    .map((run) => commandOf(keepsBundles(run) ? { ...run, flags: [...run.flags, '--no-build'] } : run));
}

const jobOf = (run: Run): object => ({
  suite: run.suite,
  command: commandOf(run),
  tools: run.tools,
  timeout: JOB_TIMEOUT.factor * run.minutes + JOB_TIMEOUT.extraMinutes,
});

/** Fills the table of docs/internals/testing.md. */
export function withTiers(page: string): string {
  const rows = TIERS.flatMap((tier) =>
    addedBy(tier).map((run) => {
      const cells = [
        tier,
        `\`${commandOf(run)}\``,
        run.about,
        run.minutes,
        run.tools.join(', ') || 'only Node',
      ];
      return `| ${cells.join(' | ')} |`;
    }),
  );
  const table = ['| tier | command | tests | minutes | needs |', '| --- | --- | --- | --- | --- |', ...rows];
  return page.replace(
    /(<!-- suites: .*? -->\n).*?(<!-- end of suites -->)/s,
    (_, start: string, end: string) => `${start}\n${table.join('\n')}\n\n${end}`,
  );
}

function answer([question, tierName, name]: readonly string[]): string | undefined {
  const tier = TIERS.find((one) => one === tierName);
  if (tier === undefined) return undefined;
  const runs = runsOf(tier);
  switch (question) {
    case 'commands': {
      const lanes = LANES.filter((one) => one === (name ?? one));
      return lanes.length === 0 ? undefined : lanes.flatMap((lane) => commandsOf(tier, lane)).join('\n');
    }
    case 'jobs':
      return JSON.stringify(runs.map(jobOf));
    case 'packages': {
      const tools = runs.filter(({ suite }) => suite === (name ?? suite)).flatMap((run) => run.tools);
      return missingPackages(tools, process.env.PATH ?? '').join(' ');
    }
    case 'left': {
      const done = runs.map(commandOf);
      return runsOf('release')
        .filter((run) => !done.includes(commandOf(run)))
        .map(({ suite }) => (runs.some((run) => run.suite === suite) ? `the rest of ${suite}` : suite))
        .join(', ');
    }
    default:
      return undefined;
  }
}

if (import.meta.main) {
  const text = answer(process.argv.slice(2));
  if (text === undefined) {
    console.error('usage: node scripts/tiers.ts commands|jobs|packages|left landing|release [LANE|SUITE]');
    process.exit(EXIT_USAGE);
  }
  console.log(text);
}
