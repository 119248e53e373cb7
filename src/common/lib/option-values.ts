// Parsers of option values that dlog and the stack share. Commander names the option in the message of their errors.
import { InvalidArgumentError } from 'commander';

export const wholeNumber =
  (low: number, high: number) =>
  (text: string): number => {
    const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= low && value <= high) return value;
    throw new InvalidArgumentError(`Expected a whole number from ${low} to ${high}.`);
  };

/** Whether the client can append its paths to this URL. */
export function isBaseUrl(text: string): boolean {
  const url = URL.canParse(text) ? new URL(text) : null;
  return url !== null && /^https?:$/.test(url.protocol) && url.search === '' && url.hash === '';
}

export function baseUrl(text: string): string {
  if (isBaseUrl(text)) return text;
  throw new InvalidArgumentError('Expected an http:// or https:// URL.');
}

export function notEmpty(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('It must not be empty.');
}
