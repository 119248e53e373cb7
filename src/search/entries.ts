// Records as a search sees them, for programs that have no search thread. A logger's event loop must not load this.
export { type Entry, readerOf } from './fields/entry.ts';
export { nanosInMs } from './fields/nanos.ts';
export type { Origin } from './fields/origin.ts';
export { type Reading, readingOf } from './fields/reading.ts';
export { mayBeMessage } from './fields/roles.ts';
export { readingSettingsOf } from './protocol/types.ts';
export { Records } from './records/records.ts';
