// For the project's own tools, and no part of the package: single attempts without retries, of which histories are made,
// and the shipper behind the pino transport.
export { type Attempted, attempt, type Call, jsonCall } from './attempt.ts';
export { Http, type HttpRequest, type HttpResponse, headerOf, readBody } from './http.ts';
export { groupOffsetCall } from './log-client.ts';
export { accessOf, inPartition, pathOfTopic, ROOT } from './settings.ts';
export { Shipper } from './shipper.ts';
