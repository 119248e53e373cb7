// The built-in collector's parsers of log files.
import { checkDamagedFile, damagedFiles } from '../../support/log-files.ts';
import { pure, target } from '../target.ts';

export const logFiles = target({
  name: 'log-files',
  about:
    'pieces of the runtimes’ log formats, plain or in a damaged .gz, before a line that must be stored once',
  shortCases: 50,
  cases: damagedFiles,
  open: pure(checkDamagedFile),
});
