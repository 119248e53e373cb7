// A terminal's colours are no part of a line: the end of their code would join the word after it.

// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colours begin with ESC
const COLOURS = /\u001b\[[\d;]*[mK]/g;

export const withoutColours = (text: string): string =>
  text.includes('\u001b') ? text.replace(COLOURS, '') : text;

/** ECMA-48: a control sequence, a string such as a hyperlink or a title, and a short code such as the keypad's. */
const ESCAPES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: as above
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|[\]P^_X][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|[ -/]*[0-Z\\`-~])/g;

/** Removes all escape sequences. Words are not searched in this text, because existing index blocks have the words of the original. */
export const withoutEscapes = (text: string): string => text.replace(ESCAPES, '');
