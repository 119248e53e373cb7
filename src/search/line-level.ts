// The level that searches give a container's line. It has a bundle of its own, which the collectors load only when they need it.
import type { Level } from '../contract/search.ts';
import type { Origin } from './fields/origin.ts';
import { compactEntryOf } from './fields/parse.ts';
import { USUAL_READING } from './fields/reading.ts';
import { sourceOf } from './fields/source.ts';

const ANY_CONTAINER: Origin = {
  names: [],
  values: [],
  source: sourceOf({ names: {} }),
  level: null,
  chars: 0,
};

export const levelOfLine = (text: string): Level | null =>
  compactEntryOf(text, ANY_CONTAINER, Date.now(), null, USUAL_READING).level;
