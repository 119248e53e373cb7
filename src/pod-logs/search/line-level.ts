// The level that searches give a container's line.
import type { Level } from '../../common/contract/search.ts';
import { containerEntryOf } from './fields/parse.ts';
import { USUAL_READING } from './fields/reading.ts';

export const levelOfLine = (text: string): Level | null =>
  containerEntryOf(text, Date.now(), USUAL_READING).level;
