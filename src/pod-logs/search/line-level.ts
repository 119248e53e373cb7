// The level that searches give a container's line. It has a bundle of its own, which the collectors load only when they need it.
import type { Level } from '../../common/contract/search.ts';
import { containerEntryOf } from './fields/parse.ts';
import { USUAL_READING } from './fields/reading.ts';

export const levelOfLine = (text: string): Level | null =>
  containerEntryOf(text, Date.now(), USUAL_READING).level;
