// Applies collector.excludeLines.
import type { ShippingMetrics } from '../shipping/metrics.ts';
import type { Policy } from './source.ts';

export async function matcherOf(
  sources: readonly string[],
  _metrics?: ShippingMetrics,
): Promise<Policy['isExcluded']> {
  if (sources.length === 0) return () => false;
  const { Expression } = await import('../regexp/expression.ts');
  const expressions = sources.map((source) => new Expression(source));
  return (text) => expressions.some((expression) => expression.test(text));
}
