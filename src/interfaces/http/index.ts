// The HTTP API of a logger. docs/reference/api.md describes it, src/common/contract has its JSON, and it calls src/storage/operations alone.
//
// - server.ts builds the API. A request passes app.ts (hooks), request/access.ts (who may) and a file of routes/. Each route
//   declares its OpenAPI operation beside its handler.
// - request/ reads parameters and bodies; reading/ writes records to readers.
// - ingest/ takes lines and OTLP; leader/ redirects or forwards what only the leader may answer.
// - connections/ and bounds.ts protect the logger from too many or too slow clients.
// - problems.ts turns every error into an answer, by the table in src/common/errors.ts.

export { chunkOf, LINES } from '../../common/batch/json-rows.ts';
export type { ApiLimits } from './bounds.ts';
export type { ApiMetrics, AppendCode, Sample } from './context.ts';
export { loadOtlp } from './ingest/routes.ts';
export type { Access } from './request/access.ts';
export { knownHosts } from './request/head.ts';
export { type Api, createApi } from './server.ts';
