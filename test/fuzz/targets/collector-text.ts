// The built-in collector's rules for the text of lines.
import { checkJoining, writes } from '../../support/joining.ts';
import { checkMasking, checkPattern, searches, splicedText } from '../../support/masking.ts';
import { pure, target } from '../target.ts';

export const joining = target({
  name: 'joining',
  about: 'pieces of stack traces with pauses, which must become records in order',
  shortCases: 50,
  cases: writes,
  open: pure(checkJoining),
});

export const masking = target({
  name: 'masking',
  about: 'pieces of lines with secrets, before a secret that must be masked',
  shortCases: 100,
  cases: splicedText,
  open: pure(checkMasking),
});

export const patterns = target({
  name: 'patterns',
  about: 'the expressions of masks, compared with re2js',
  shortCases: 100,
  cases: searches,
  open: pure(checkPattern),
});
