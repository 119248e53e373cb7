// Stored data: offsets in ascending order, as text. It is the Base64 of the deflated differences, which are decimal and joined by commas.
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { TopicOffset } from '../types.ts';

export const encodeOffsets = (offsets: readonly TopicOffset[]): string =>
  offsets.length === 0
    ? ''
    : deflateRawSync(offsets.map((offset, at) => offset - (offsets[at - 1] ?? 0)).join(), {
        level: 1,
      }).toString('base64');

export function decodeOffsets(text: string): TopicOffset[] {
  if (text === '') return [];
  let offset = 0;
  return String(inflateRawSync(Buffer.from(text, 'base64')))
    .split(',')
    .map((difference) => (offset += Number(difference)));
}
