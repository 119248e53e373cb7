// The alert sender: turns the trouble list and searches into alerts, and keeps them current in Alertmanager (docs/reference/alerts.md).
export type { Search } from './alert.ts';
export { Alertmanager } from './alertmanager.ts';
export { Identity } from './identity.ts';
export { Journal } from './journal.ts';
export type { Policy } from './ledger.ts';
export { Lists, patienceMsOf } from './lists.ts';
export { Matches } from './matches.ts';
export { createSenderMetrics, type SenderMetrics } from './metrics.ts';
export { Selection } from './selection.ts';
export { Sender } from './sender.ts';
