// Histories of a log (docs/reference/verify.md): their format (history.ts), the checker (verify.ts, record.ts and
// checks/), the workload that records them (load/), and the check of running loggers (live.ts).
export * from './history.ts';
export { type LiveOptions, verifyLive } from './live.ts';
export { load } from './load/load.ts';
export { fileSink, type Sink } from './load/recorder.ts';
export type { LoadOptions, LoggerAccess } from './load/types.ts';
export { HistoryError } from './parse.ts';
export { ANOMALIES, type AnomalyKind, type Report, reportText } from './report.ts';
export { type VerifyOptions, verifyFiles } from './verify.ts';
