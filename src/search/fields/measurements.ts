// Tells a measurement, a counter or a setting from an exception whose name looks the same: `PositionError: 0.3 m` from `ApiError: 503`.
const { raw } = String;

const SWITCH = '(?i:on|off|yes|no|true|false|none|null|nil|enabled|disabled|nan|n/a)';
const SIGN = raw`[-+±~]?\.?`;
const NUMBER = raw`${SIGN}\d+(?:,\d{3})*(?:\.\d+)?(?:[eE][-+]?\d+)?`;
const UNIT =
  '(?:[%°][CF]?|[nuµmck]?[msgVA]|px|pp[mb]|dB|k?Hz|deg(?:rees)?|m?rad|percent|pixels|meters)(?:/s)?';
const QUANTITY = `${NUMBER}(?: ?${UNIT})?`;
const NAME = raw`[\w.@/-]{1,64}`;
/** The name of the next value, as in `, R2: 0.91`. */
const NEXT = raw`(?:(?: ?[,;|] ?| - )(?:${NAME} )?|[ \t]+)${NAME}(?:: *| ?= ?)`;

const PREPOSITION = '(?:at|after|on|in|for|over|of|out)';
const SENTENCE = ` (?!(?:${UNIT}|${PREPOSITION}) )[A-Za-z]+ [A-Za-z]`;

/** The start of a value that may be a measurement, where this placeholder has replaced the words with digits. */
export const indexedValueOf = (placeholder: string): string =>
  raw`(?:[[(]?${SIGN}${placeholder}(?!${SENTENCE})|${SWITCH}(?:$|[ \t,;|.]))`;

/** A fraction or a unit shows a measurement, unless a sentence continues, as in `0.5 is less than the minimum`. */
const MEASURED = new RegExp(
  raw`^[[(]?(?=${SIGN}[\d,]+(?:\.\d|[eE]-| ?${UNIT}\b| ?[%°]))${QUANTITY}(?:[ \t,;.)\]]*$| *[|(\[±]| ->? | \+/-|[,;]? ${NUMBER}| ${PREPOSITION} |${NEXT})`,
);
/** A whole number may be the code of an error, so only other values may follow. */
const COUNTED = new RegExp(
  raw`^(?:${NUMBER}|${SWITCH})(?:(?:/| of | out of )\d+)?(?: \(${QUANTITY}\))?(?:${NEXT}(?:${QUANTITY}|${SWITCH}))*[ \t,;.]*$`,
);
const HTTP_STATUS_OR_NEGATIVE = /^(?:[45]\d\d(?![\d/])|-)/;
const WAITED = /^[\d.]+ ?m?s\b/;
/** Counters rarely have such a name, and errors with a code do: `Error: 17053, Severity: 16`, or `pg.DatabaseError: 1045`. */
const NAME_WITH_CODE = /^Error$|error$|Exception$|\.\w*Error$/;
/** As in `java.lang.ArrayIndexOutOfBoundsException: 0`. */
const QUALIFIED_EXCEPTION = /\.\w*Exception$/;

/** `value` is the rest of the line after the label. */
export function isMeasurement(label: string, value: string): boolean {
  if (QUALIFIED_EXCEPTION.test(label)) return false;
  if (label.includes('Timeout') && WAITED.test(value)) return false;
  if (MEASURED.test(value)) return true;
  if (!COUNTED.test(value) || HTTP_STATUS_OR_NEGATIVE.test(value)) return false;
  return !/^[1-9]/.test(value) || !NAME_WITH_CODE.test(label);
}
