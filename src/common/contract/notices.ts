// The lines that a collector writes into a container's log in place of others (docs/reference/shippers.md). Stored data has them.

export const NOTICE_SOURCE = 'distributed-logger-collector';

export const LIMIT_NOTICE = {
  message: 'Log lines were dropped: the container printed more than collector.rateLimits allows',
  linesField: 'dropped_lines',
} as const;
