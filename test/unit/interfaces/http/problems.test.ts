// The reference pages of the API, compared with the code.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ERRORS, type ErrorCode, LoggerError } from '../../../../src/common/errors.ts';
import { problemAnswer } from '../../../../src/interfaces/http/problems.ts';

/** The rows of the tables on a page whose first cell is code, cell by cell. */
const rowsOn = (page: string): string[][] =>
  readFileSync(new URL(`../../../../docs/reference/${page}`, import.meta.url), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) => line.slice(2, -2).split(' | '));

test('errors.md has the values of src/common/errors.ts', () => {
  const rows = rowsOn('errors.md');
  for (const row of rows) assert.ok((row[4] ?? '').length > 10, `${row[0]} says what to do`);
  assert.deepEqual(
    rows.map((row) => row.slice(0, 4)),
    Object.entries(ERRORS).map(([code, { status, retryAfterMs, outcome }]) => [
      `\`${code}\``,
      String(status),
      retryAfterMs === null ? 'no' : `after ${retryAfterMs} ms`,
      outcome,
    ]),
  );
});

/**
 * Statuses after which HTTP clients and proxies repeat a POST by default: OkHttp after 408, Apache HttpClient 5 after 429 and 503,
 * Istio after 503.
 */
const REPEATED_STATUSES: readonly number[] = [408, 429, 503];

test('errors with an unknown outcome do not make generic clients repeat the write', () => {
  const open = Object.entries(ERRORS).filter(([, { outcome }]) => outcome === 'unknown');
  assert.ok(open.length >= 2);
  for (const [code] of open) {
    const { status, headers, body } = problemAnswer(new LoggerError(code as ErrorCode), 'POST');
    assert.ok(!REPEATED_STATUSES.includes(status), `${code}: ${status}`);
    assert.ok(!('retry-after' in headers), code);
    assert.equal(JSON.parse(body.toString()).outcome, 'unknown', code);
  }
});

test('an error has the retry time of its code, in the document and, unless the outcome is unknown, in Retry-After', () => {
  for (const [code, { retryAfterMs, outcome }] of Object.entries(ERRORS)) {
    const { headers, body } = problemAnswer(new LoggerError(code as ErrorCode), 'POST');
    const problem = JSON.parse(body.toString()) as { retryable: boolean; retryAfterMs?: number };
    assert.deepEqual(
      [problem.retryable, problem.retryAfterMs],
      [retryAfterMs !== null, retryAfterMs ?? undefined],
    );
    const isNamed = retryAfterMs !== null && outcome !== 'unknown';
    const seconds = isNamed ? String(Math.ceil(retryAfterMs / 1000)) : undefined;
    assert.equal(headers['retry-after'], seconds, code);
  }
});
