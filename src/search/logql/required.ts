// Finds the labels that a metric query needs. Loki parses a line only as far as those require, which decides whether a line that is no
// JSON fails the query.
import type { LabelFilter, Stage } from '../protocol/logql.ts';
import { Compiler } from './stages.ts';
import { parseTemplate } from './template/parse.ts';

const PARSERS: readonly Stage['kind'][] = ['json', 'logfmt', 'regexp', 'pattern'];

function namesInFilter(filter: LabelFilter): string[] {
  if ('operands' in filter) return filter.operands.flatMap(namesInFilter);
  return filter.operator === '=~' && filter.value === '.*' ? [] : [filter.name];
}

function namesIn(stage: Stage): readonly string[] {
  switch (stage.kind) {
    case 'filter':
      return namesInFilter(stage.filter);
    case 'unwrap':
      return [stage.name];
    case 'line_format':
      return parseTemplate(stage.template).labels;
    case 'label_format':
      return stage.changes.flatMap(({ from }) =>
        typeof from === 'string' ? from : parseTemplate(from).labels,
      );
    default:
      return [];
  }
}

const hasTemplate = (stage: Stage): boolean => stage.kind === 'line_format' || stage.kind === 'label_format';
const readsLine = (stage: Stage): boolean =>
  stage.kind === 'line' ||
  PARSERS.includes(stage.kind) ||
  (stage.kind === 'label_format' &&
    stage.changes.some(({ from }) => typeof from !== 'string' && from.source.includes('__line__')));

/**
 * Leaves out the stages that cannot change a sample. `by` are the labels of the series, or null for all. `measuresLine` is true for
 * functions of bytes. Throws LoggerError: invalid-query, also for a stage that it leaves out.
 */
export function requiredOf(
  all: readonly Stage[],
  by: readonly string[] | null,
  measuresLine: boolean,
): { stages: readonly Stage[]; required: readonly string[] | null } {
  const compiler = new Compiler();
  for (const stage of all) if (stage.kind === 'regexp' || hasTemplate(stage)) compiler.stage(stage);
  const lastRead = measuresLine ? all.length : all.findLastIndex(readsLine);
  const stages = all.filter(({ kind }, at) => kind !== 'line_format' || at < lastRead);
  const required = by && [...new Set([...by, ...stages.flatMap(namesIn)])];
  const needsNoLabel = required?.length === 0 && !stages.some(hasTemplate);
  return { stages: needsNoLabel ? stages.filter(({ kind }) => !PARSERS.includes(kind)) : stages, required };
}
