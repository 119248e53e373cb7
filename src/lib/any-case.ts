// Makes a part of a JavaScript regular expression ignore case. The modifier group of the language cannot do that here: Node.js 26.0 (but not
// 26.15) ignores it in some patterns once V8 stops optimizing regular expressions, which it does in a process that has compiled many
// (`TooMuchRegExpCode` in regexp.cc). The same line would then have another level in an old process than in a new one.

/** Returns a group. `source` may have escapes such as `\s`, but no letters within brackets. */
export const anyCase = (source: string): string =>
  `(?:${source.replace(/\\x..|\\.|[a-z]/gi, (one) => (one.length > 1 ? one : `[${one.toUpperCase()}${one.toLowerCase()}]`))})`;
