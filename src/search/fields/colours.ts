// A terminal's colours are no part of a line: the end of their code would join the word after it.

// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colours begin with ESC
const COLOURS = /\u001b\[[\d;]*[mK]/g;

export const withoutColours = (text: string): string =>
  text.includes('\u001b') ? text.replace(COLOURS, '') : text;
