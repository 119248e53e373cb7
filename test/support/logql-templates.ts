// Random templates of LogQL. Each part is its text and a function that gives its value from the labels, so nothing is shared with src.
import * as fc from 'fast-check';

const one = fc.constantFrom;
const NAMES = ['pod', 'msg', 'ms'];

export const templateLabels = fc.record({
  pod: one('', 'web-0', ' Db '),
  msg: one('', 'a-b-c', 'größer', '{{.pod}}'),
  ms: one('', '7', '-12', '2.5', 'slow'),
});

const constant = (value) => ({ text: JSON.stringify(value), of: () => value });
/** With the last argument in its place, or piped in. */
const call = (name, of, ...operands) =>
  fc.tuple(fc.boolean(), ...operands).map(([isPiped, ...all]) => {
    const texts = all.map(({ text }) => text);
    const first = isPiped ? `${texts.pop()} | ` : '';
    return {
      text: `(${first}${name} ${texts.join(' ')})`,
      of: (labels) => of(...all.map((operand) => operand.of(labels))),
    };
  });
const either = (...all) => fc.oneof({ maxDepth: 3 }, ...all);
const integerOf = (value) => Math.trunc(Number(value)) || 0;
const part = one('-', 'b', 'web').map(constant);
const count = one(0, 1, 3).map(constant);

export const { template } = fc.letrec((tie) => {
  const [text, integer, truth] = [tie('text'), tie('integer'), tie('truth')];
  const number = fc.oneof(integer, one({ text: '.ms', of: ({ ms }) => ms }));
  return {
    text: either(
      fc.oneof(
        part,
        fc
          .tuple(one('.', '$.'), one(...NAMES))
          .map(([dot, name]) => ({ text: dot + name, of: (labels) => labels[name] })),
      ),
      call('lower', (own) => own.toLowerCase(), text),
      call('trim', (own) => own.trim(), text),
      call('replace', (old, fresh, own) => own.split(old).join(fresh), part, text, text),
      call('regexReplaceAll "[a-c]+"', (own) => own.replace(/[a-c]+/g, '<$&>'), text, one(constant('<$0>'))),
      call('repeat', (times, own) => own.repeat(times), count, text),
      call('alignRight 4', (own) => own.padStart(4).slice(-4), text),
      call('default', (fallback, own) => own || fallback, text, text),
      call('or', (first, second) => first || second, text, text),
      call('printf "%-3s|%d"', (own, value) => `${own.padEnd(3)}|${value}`, text, integer),
    ),
    integer: either(
      count,
      call('len', (own) => Buffer.byteLength(own), text),
      call('add', (a, b) => integerOf(a) + integerOf(b), number, number),
      call('sub', (a, b) => integerOf(a) - integerOf(b), number, number),
      call('max', (a, b) => Math.max(integerOf(a), integerOf(b)), number, number),
    ),
    truth: either(
      text,
      call('eq', (a, b) => a === b, text, text),
      call('le', (a, b) => a <= b, integer, integer),
      call('contains', (wanted, own) => own.includes(wanted), part, text),
      call('not', (value) => !value, truth),
      call('and', (a, b) => a && b, truth, truth),
    ),
    template: either(
      fc
        .oneof(text, integer, truth)
        .map(({ text, of }) => ({ text: `{{${text}}}`, of: (labels) => `${of(labels)}` })),
      fc.tuple(tie('template'), tie('template')).map(([a, b]) => ({
        text: `${a.text}, \n{{- /* }} */ -}} .${b.text}`,
        of: (labels) => `${a.of(labels)},.${b.of(labels)}`,
      })),
      fc.tuple(truth, tie('template'), truth, tie('template')).map(([first, a, second, b]) => ({
        text: `{{if ${first.text}}}${a.text}{{else if ${second.text}}}${b.text}{{else}}neither{{end}}`,
        of: (labels) => (first.of(labels) ? a.of(labels) : second.of(labels) ? b.of(labels) : 'neither'),
      })),
      fc.tuple(text, tie('template')).map(([value, inner]) => ({
        text: `{{$x := ${value.text}}}{{if true}}${inner.text}{{end}}{{range 2}}{{.}}{{with $x}}{{.}}{{end}}{{end}}`,
        of: (labels) => `${inner.of(labels)}0${value.of(labels)}1${value.of(labels)}`,
      })),
    ),
  };
});
