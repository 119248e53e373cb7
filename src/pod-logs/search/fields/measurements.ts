// Tells a measurement or a counter from an exception whose name looks the same: `PositionError: 0.3 m` from `ApiError: 503`.

const { raw } = String;

const SWITCH = '(?i:on|off|yes|no|true|false|none|null|nil|enabled|disabled|nan|n/a)';
const NAN = '(?i:nan)';
const SIGN = raw`[-+±~]?\.?`;
const NUMBER = raw`${SIGN}\d+(?:,\d{3})*(?:\.\d+)?(?:[eE][-+]?\d+)?`;
const UNIT =
  '(?:[%°][CF]?|[nuµmck]?[msgVA]|px|pp[mb]|dB|k?Hz|deg(?:rees)?|m?rad|percent|pixels|meters)(?:/s)?';
const QUANTITY = `${NUMBER}(?: ?${UNIT})?`;
/** Sizes and longer durations show no measurement, as in `UploadError: 5 MB`, but may follow one. */
const ANY_UNIT = `(?:${UNIT}|[kKMGT]i?B|bytes|sec(?:onds)?|min|h)`;
const NAME = raw`[\w.@/-]{1,64}`;
/** The name of the next value, as in `, R2: 0.91`. */
const NEXT = raw`(?:(?: ?[,;|] ?| - )(?:${NAME} )?|[ \t]+)${NAME}(?:: *| ?= ?)`;

/** Numbers with their units, and further named values. */
const VALUES = new RegExp(
  [
    raw`(?:${NEXT}|[([](?:${NAME}(?:: *| ?= ?)|(?:min|max|mean|avg|std) ))(?:${NUMBER} ${ANY_UNIT}\b|${QUANTITY}(?![^\s,;|)\]])|[^\s,;|]+)`,
    raw`(?<!\w)(?:${NUMBER} ?(?:${ANY_UNIT}|[([]${ANY_UNIT}[)\]])|${QUANTITY}|${NAN})(?!\w)`,
    raw`[ \t]+(?=[ \t])`,
  ].join('|'),
  'g',
);

/** The start of a value that may be a measurement, where this placeholder has replaced the words with digits. */
export const valueStartOf = (placeholder: string): string =>
  raw`(?:[[(]?${SIGN}${placeholder}|${NAN}(?:$|[ \t,;|.]))`;

/** A fraction or a unit shows a measurement. */
const MEASURED = new RegExp(
  raw`^[[(]?(?=${SIGN}[\d,]+(?:\.\d|[eE]-| ?${UNIT}\b| ?[%°]))${QUANTITY}(?:[ \t,;.)\]]*$| *[|(\[±]| ->? | \+/-|[,;]? ${NUMBER}|${NEXT})`,
);
/** A whole number may be the code of an error, so only other values may follow. */
const COUNTED = new RegExp(
  raw`^(?:${NUMBER}|${NAN})(?:/\d+)?(?: \(${QUANTITY}\))?(?:${NEXT}(?:${QUANTITY}|${SWITCH}))*[ \t,;.]*$`,
);
const ZERO = /^0(?:\.0+)?(?![\d.])/;
/** As in `ConnectError: 111`. */
const MAY_BE_CODE = /^[1-9]/;
/** As in `3/1000` and `3 (0.3%)`. */
const SHARE = /^[\d,]+(?:\/\d| \([\d.]+ ?%)/;
/** Another counter of the same list, as in `ReadError: 17, WriteError: 0`. */
const OTHER_COUNTER =
  /(?:[A-Za-z\d](?:Error|Exception)|\b(?:Passed|Failed|Succeeded|Success|Skipped|Total)) ?[:=]/;
const HTTP_STATUS_OR_NEGATIVE = /^(?:[45]\d\d(?![\d/])|-)/;
/** Counters rarely have such a name, and errors with a code do: `Error: 17053, Severity: 16`, or `pg.DatabaseError: 1045`. */
const NAME_WITH_CODE = /^Error$|error$|Exception$|\.\w*Error$/;
/** As in `java.lang.ArrayIndexOutOfBoundsException: 0` and `shop.errors.NotFound: 42`. */
const QUALIFIED_EXCEPTION = /\.\w*Exception$|^(?:java|scala)\.|\.(?:exceptions?|errors?|exc)\./;
/** Such a failure can be counted but not measured. Its amount is what went wrong, as in `QuotaExceededError: 105%`. */
const FAULT = /Timeout|Exceeded|Limit|Full|OutOf|Insufficient|Invalid|Unsupported|Exception$|Rejection$/;

/** `value` is the rest of the line after the label. With any other word in it, the line is an error. */
export function isMeasurement(label: string, value: string): boolean {
  if (QUALIFIED_EXCEPTION.test(label) || /\p{L}/u.test(value.replace(VALUES, ''))) return false;
  const isFault = FAULT.test(label);
  if (MEASURED.test(value)) return !isFault || ZERO.test(value);
  if (!COUNTED.test(value) || HTTP_STATUS_OR_NEGATIVE.test(value)) return false;
  if (!MAY_BE_CODE.test(value)) return !isFault || !/^[a-z]/i.test(value);
  return !NAME_WITH_CODE.test(label) && (OTHER_COUNTER.test(value) || (!isFault && SHARE.test(value)));
}
