// The names that programs write for each level. The collector, which splits records at them, must agree with the parser.
import { LEVELS, type Level } from './search.ts';

export const levelTableOf = (spellings: Readonly<Record<Level, string>>): ReadonlyMap<string, Level> =>
  new Map(
    LEVELS.flatMap((level) =>
      `${spellings[level]} ${spellings[level].toUpperCase()}`
        .split(' ')
        .map((name) => [name, level] as const),
    ),
  );

/** The numbers are pino's and bunyan's. */
export const LEVEL_SPELLINGS = levelTableOf({
  trace: 'trace 10 trc trce silly finest finer',
  debug: 'debug 20 dbg dbug debu verbose vrb fine',
  info: 'info 30 inf information informational notice http',
  warn: 'warn 40 wrn warning',
  error: 'error 50 err erro severe',
  fatal: 'fatal 60 ftl fata critical crit panic dpanic alert emerg emergency',
});

/** The names that are a level in the text of a line, in lower and upper case. There, a number or `http` is not one. */
export const LEVEL_NAMES: ReadonlyMap<string, Level> = new Map(
  [...LEVEL_SPELLINGS].filter(([name]) => !/^(?:\d+|http)$/i.test(name)),
);
