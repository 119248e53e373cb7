// Reads a record's level with the loggers' parser. That takes several MiB and is seldom needed, so it is loaded at the first call.
import { createRequire } from 'node:module';
import type { Level } from '../../common/contract/search.ts';
import type * as Parser from '../search/line-level.ts';

/** The sources, or their bundle. */
const PARSER = `../search/line-level.${import.meta.url.endsWith('.ts') ? 'ts' : 'js'}`;

/** Never throws, because the caller must go on with the next record. */
export function levelOfRecord(text: string): Level | null {
  try {
    const parser: typeof Parser = createRequire(import.meta.url)(PARSER);
    return parser.levelOfLine(text);
  } catch {
    return null;
  }
}
