// The page's parsers of text that programs print and people paste. One that backtracks would freeze the browser's tab.
import {
  checkCuts,
  checkHeader,
  checkTime,
  damagedLines,
  damagedPrefixes,
  damagedTimes,
} from '../../support/page-texts.ts';
import { pure, target } from '../target.ts';

export const lineHeaders = target({
  name: 'line-headers',
  about: 'the headers of lines, which the page leaves out of its rows',
  shortCases: 300,
  cases: damagedLines,
  open: pure(checkHeader),
});

export const linePrefixes = target({
  name: 'line-prefixes',
  about: 'the ids and names that the page shortens in its rows',
  shortCases: 300,
  cases: damagedPrefixes,
  open: pure(checkCuts),
});

export const pastedTimes = target({
  name: 'pasted-times',
  about: 'times that are pasted into From and To',
  shortCases: 300,
  cases: damagedTimes,
  open: pure(checkTime),
});
