// Applies collector.excludeLines.
import { messageOf } from '../../common/errors.ts';
import { ConfigError } from '../../common/lib/settings.ts';
import type { ShippingMetrics } from '../shipping/metrics.ts';
import { matchesAny, type Settings } from '../shipping/settings.ts';
import type { Policy } from './source.ts';

const CLASS = String.raw`(?:\.\*)?\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]\+?(?:\.\*)?`;
/** `[DEBUG]` looks like a tag, but matches each line with one of its letters. The chart's _checks.tpl has the same rule. */
const ONLY_CLASSES = String.raw`^(?:\(\?[a-zA-Z]+\))?${CLASS}(?:\|${CLASS})*$`;

/** Throws a ConfigError for bad expressions. */
export async function matcherOf(
  entries: Settings['excludeLines'],
  metrics?: Pick<ShippingMetrics, 'excludedBy'>,
): Promise<Policy['excludedIn']> {
  if (entries.length === 0) return () => () => false;
  const { Expression } = await import('../../common/regexp/expression.ts');
  const onlyClasses = new Expression(ONLY_CLASSES);
  const filters = entries.map((entry) => {
    const { expression: source, namespaces = ['*'] } =
      typeof entry === 'string' ? { expression: entry } : entry;
    if (onlyClasses.test(source)) throw new ConfigError([classProblemOf(source)]);
    try {
      const expression = new Expression(source);
      return { expression, namespaces, dropped: metrics?.excludedBy(source) ?? { lines: 0 } };
    } catch (error) {
      throw new ConfigError([`collector.excludeLines must be RE2 expressions: ${messageOf(error)}`]);
    }
  });
  return (namespace) => {
    const own = filters.filter(({ namespaces }) => matchesAny(namespaces, namespace));
    return (text) => {
      const filter = own.find(({ expression }) => expression.test(text));
      if (filter !== undefined) filter.dropped.lines += 1;
      return filter !== undefined;
    };
  };
}

const classProblemOf = (source: string): string =>
  `collector.excludeLines: '${source}' is only a character class, so it would drop every line that has one of its characters. ` +
  `To match the brackets, write '${source.replaceAll(/\\?([[\]])/g, '\\$1')}'. If you mean the class, write '(${source})'`;
