// The notes of dlog's commands name flags and commands. An agent has arguments and tools instead.

const REWORDINGS: readonly (readonly [RegExp, string])[] = [
  [/option '(?:-n, )?--(\w+) <\w+>' argument/g, '`$1`'],
  [
    /(?<![\w'"-])--(namespace|since|until|topic|limit|cursor|by|field|distinct|share|sort|buckets)\b(?!-)/g,
    '`$1`',
  ],
  [/(?<![\w'"-])--all-topics\b/g, '`topic` *'],
  [/; --all looks at all|--percentiles, and /g, ''],
  [/dlog topics lists the topics;.*/g, 'omit `topic`, or take a place from another answer'],
  [/(?<= )-n\b/g, '`namespace`'],
  [/'?\bdlog (?:\w+ )?--help'?/g, "the tool's schema"],
  [/\bdlog patterns --changed\b/g, 'the tool changes'],
  [/\bdlog fields\b/g, 'the tool sources'],
  [/\bdlog stats\b/g, 'the tool statistics'],
  [/\bdlog search\b/g, 'the tool search'],
];

/** Other flags, such as --token, belong to the command line of dlog mcp, which only the user can change. */
export function forAgent(note: string): string {
  const text = REWORDINGS.reduce((done, [words, others]) => done.replace(words, others), note);
  return /^hint: (?:.* )?(?:--|dlog )[a-z]/.test(text)
    ? text.replace('hint:', 'hint for the user who starts dlog mcp:')
    : text;
}
