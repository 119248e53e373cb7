// Lines with random secrets, for the test of the masks.
import * as fc from 'fast-check';

const LOWER = 'abcdefghijklmnopqrstuvwxyz';
const ALPHANUMERIC = `${LOWER}${LOWER.toUpperCase()}0123456789`;
/** Hexadecimal, both kinds of Base64, Django's keys, and two of password managers. */
const ALPHABETS = [
  '0123456789abcdef',
  `${ALPHANUMERIC}+/`,
  `${ALPHANUMERIC}-_`,
  `${LOWER}0123456789!@#$%^&*(-_=+)`,
  `${ALPHANUMERIC}!@#$%^&*`,
  `${ALPHANUMERIC}!#$%&()*+,-./:;<=>?@[]^_\`{|}~`,
];
/** Each is a harmless value, or the start of one. Chance alone would rarely begin a secret with them. */
const STARTS = [
  ...[
    'no',
    'true',
    '7',
    '0.5',
    '-1',
    '12ms',
    '*',
    '?',
    '%s',
    '$1',
    '$HOME',
    '<nil>',
    '{{',
    '/etc',
    '=',
    ':',
    '-',
    '--',
  ],
  ...['https://', 'arn:', 'Auth::', 'self.', 'get_it(x', 'Config{', '{', '8080/', 'db-creds'],
  ...['shop/tls-cert-000', '*false'],
];
const NAMES = [
  'JWT_SECRET',
  'API_TOKEN',
  'DB_PASSWORD',
  'SECRET',
  'STATUSPAGE_TOKEN',
  'git_sync_token',
  'password',
  'secret',
  'apiKey',
];

/** As the manual says, nothing distinguishes this from the end of a value in a query. */
const NEXT_PAIR = /[&;,][A-Za-z][a-z]{3}[\w.-]*[=:]/;

type Form = (name: string, value: string) => string;

const BARE: Form[] = [
  (name, value) => `${name}=${value}`,
  (name, value) => `starting with ${name}=${value} port=80`,
  (name, value) => `${name}: ${value}`,
  (name, value) => `${name} = ${value}`,
  (name, value) => `{User:ann ${name}:${value} Port:80}`,
  (name, value) => `run --${name} ${value} --fast`,
  (_, value) => `postgres://ann:${value.replaceAll('/', '')}@db/shop`,
];
const QUOTED: Form[] = [
  (name, value) => JSON.stringify({ [name]: value, port: 80 }),
  (name, value) => `${name}=${JSON.stringify(value)} port=80`,
  (name, value) => `{'${name}': '${value.replaceAll(/['"]/g, '')}'}`,
];

const secret = fc
  .constantFrom(...ALPHABETS)
  .chain((alphabet) =>
    fc.string({ unit: fc.constantFrom(...alphabet), minLength: 16, maxLength: 40, size: 'max' }),
  );

function linesOf(forms: Form[], starts: string[], signs: string) {
  const start = fc
    .tuple(fc.constantFrom(...starts), fc.constantFrom(...signs))
    .map((parts) => parts.join(''));
  return fc
    .record({
      form: fc.constantFrom(...forms),
      name: fc.constantFrom(...NAMES),
      start: fc.oneof(fc.constant(''), start),
      secret,
      isInJson: fc.boolean(),
    })
    .filter(({ start, secret }) => !NEXT_PAIR.test(start + secret))
    .map(({ form, name, start, secret, isInJson }) => {
      const msg = form(name, start + secret);
      return { line: isInJson ? JSON.stringify({ msg }) : msg, secret };
    });
}

export const secretLine = fc.noBias(
  fc.oneof(linesOf(BARE, STARTS, ',;&)]}<#'), linesOf(QUOTED, [...STARTS, 'is', 'not', 'new'], ',;&) ')),
);

/** Whether six consecutive characters of the secret are in the text. */
export const shows = (text: string, secret: string): boolean =>
  Array.from({ length: secret.length - 5 }, (_, at) => secret.slice(at, at + 6)).some((part) =>
    text.includes(part),
  );
