// The log of a program: lines of JSON on stdout. They contain records and the names that clients chose, and people read them on a
// terminal, as with kubectl logs.
import { type DestinationStream, type Logger, pino } from 'pino';
import { printableJson } from './text.ts';

export const jsonLog = (
  { id, logLevel }: { readonly id: string; readonly logLevel: string },
  stdout: DestinationStream,
): Logger => pino({ level: logLevel, base: { id }, hooks: { streamWrite: printableJson } }, stdout);
