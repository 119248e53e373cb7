// Finds the labels that a metric query needs. Loki parses a line only as far as those require, which decides whether a line that is no
// JSON fails the query.

import { EXTRACTED } from '../fields/source.ts';
import type { LabelFilter, Stage } from '../protocol/logql.ts';
import { Compiler, isAboutErrors } from './stages.ts';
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

/** A pattern makes no labels of the captures that nothing reads. */
function withCapturesFor(required: readonly string[], stage: Stage): Stage {
  if (stage.kind !== 'pattern') return stage;
  const isRead = (name: string): boolean =>
    required.includes(name) || required.includes(name + EXTRACTED) || isAboutErrors(name);
  return { ...stage, parts: stage.parts.map((part, at) => (at % 2 === 0 || isRead(part) ? part : '_')) };
}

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
  if (required === null || stages.some(hasTemplate)) return { stages, required };
  if (required.length === 0)
    return { stages: stages.filter(({ kind }) => !PARSERS.includes(kind)), required };
  return { stages: stages.map((stage) => withCapturesFor(required, stage)), required };
}
