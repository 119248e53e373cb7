// Records as a search sees them, for programs that have no search thread. A logger's event loop must not load this.
export { type Entry, readerOf, visibleFieldsOf } from './fields/entry.ts';
export { Headers } from './fields/labels.ts';
export { nanosInMs } from './fields/nanos.ts';
export { jsonFormOf, type Origin, originOf, timeTextOf } from './fields/origin.ts';
export { compactEntryOf, entryOf } from './fields/parse.ts';
export { type Reading, readingOf } from './fields/reading.ts';
export { mayBeMessage } from './fields/roles.ts';
export { secondQueryOf } from './filter/named-groups.ts';
export { paced } from './filter/pace.ts';
export { AHEAD_MS_MAX, readingSettingsOf } from './protocol/types.ts';
export { SEARCHED_BYTES_MAX } from './records/page.ts';
export { Records } from './records/records.ts';
