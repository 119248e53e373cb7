// Lines whose level a rule can easily get wrong. failing-lines.ts has the plain failures.

/** Measurements, counters and settings of healthy programs. They have no level. */
export const MEASUREMENT_LINES = [
  'MeanSquaredError: 0.021, R2: 0.91',
  'RootMeanSquaredError: 12',
  'keras.metrics.MeanAbsolutePercentageError: 4.2%',
  'PositionError: 0.3 m',
  'PositionError: [0.3, -0.1]',
  'FoldError: 0.21 0.19 0.2',
  'DriftError: 0.3 m',
  'HeadingError: 2 deg (max 5)',
  'ClockError: -3ms',
  'L2Error: 0.02',
  'Top5Error: 7.1% Top1Error: 20%',
  '[epoch 3] TrainError: 1.2e-05 - ValError: 0.3',
  'ValidationError (val): 0.02',
  'TrackingError - 0.02',
  'train: error: 0.021, test accuracy: 0.9',
  'TimeoutError: 0',
  'TimeoutException: 0',
  'ReadError: 17, WriteError: 0',
  'ChecksumError: 3 of 1000 (0.3%)',
  'tests.Failed: 3, Passed: 5',
  'DisplayError: off',
  'DisplayError: false, Verbose: true',
];

/** Failures whose message begins like such a value. */
export const FAILURES_WITH_VALUES = [
  'KeyError: 0',
  'AssertionError: 12',
  'Exception: 42',
  'ApiError: 503',
  'NativeError: -1',
  'pg.DatabaseError: 1045',
  'app: error: 2',
  'java.lang.ArrayIndexOutOfBoundsException: 0',
  'Caused by: PoolError: 0',
  'RuntimeError: PoolError: 0',
  'HTTPError: 404 Client Error: Not Found',
  'StatusCodeError: 404 - "not found"',
  'DatabaseError: 1045 (28000): Access denied',
  'ConnectionError: 10.0.0.1',
  "OperationalError: (2003, 'no route')",
  'UnknownHostError: db1',
  'TimeoutError: 5000ms',
  'ValidationError: 0.5 is invalid: too small',
  'SyntaxError: 1.5, unexpected',
  'ConfigError: on line 3',
  'LoginError: no such user',
];

const POOL = '[31-Jan-2026 12:00:00] WARNING: [pool www] child 12 said into stderr: ';

/** What PHP-FPM passes on from its workers, with the level of each line. */
export const WORKER_LINES = {
  'NOTICE: PHP message: PHP Fatal error:  Uncaught TypeError: no price in /app/cart.php:3': 'fatal',
  '[31-Jan-2026 12:00:00] NOTICE: PHP message: PHP Warning:  Undefined variable $a on line 7': 'warn',
  'php-1  | NOTICE: PHP message: PHP Parse error:  syntax error in /app/cart.php on line 3': 'fatal',
  'NOTICE: PHP message: PHP Notice:  Undefined index: a': 'info',
  'NOTICE: PHP message: [2026-01-31 12:00:00] app.ERROR: no stock': 'error',
  'NOTICE: PHP message: 2026-01-31T12:00:00+00:00 [critical] no database': 'fatal',
  'NOTICE: PHP message: PHP Fatal error:  quince undefined': 'fatal',
  'NOTICE: PHP message: {"message":"no stock","level":400}': 'error',
  'NOTICE: PHP message: [debug] cart loaded': 'info',
  'NOTICE: PHP message: cart 7 loaded': 'info',
  'PHP message: PHP Deprecated:  strlen(): Passing null': 'warn',
  [`${POOL}"NOTICE: PHP message: PHP Fatal error:  Allowed memory size exhausted"`]: 'fatal',
  [`${POOL}"NOTICE: PHP message: PHP Notice:  Undefined index: a"`]: 'warn',
  [`${POOL}"ERROR no stock"`]: 'error',
};
