// The leader's work on old records once a topic has a retention or compaction of its own: cleaner.ts.
export { Cleaner, type CleanerFigures } from './cleaner.ts';
export { type CleanerSizes, DEFAULT_SIZES, type LogRetention } from './parts.ts';
