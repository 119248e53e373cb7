// The built-in collector's parsers of log files.
import {
  checkDamagedFile,
  checkPartialWrites,
  damagedFiles,
  partialWrites,
} from '../../support/log-files.ts';
import { pure, target } from '../target.ts';

export const logFiles = target({
  name: 'log-files',
  about:
    'pieces of the runtimes’ log formats, plain or in a damaged .gz, before a line that must be stored once',
  shortCases: 50,
  cases: damagedFiles,
  open: pure(checkDamagedFile),
});

export const partialLines = target({
  name: 'partial-lines',
  about: 'short partial lines with pauses and kills, whose text must be stored once',
  shortCases: 30,
  cases: partialWrites,
  open: pure(checkPartialWrites),
});
