// A record in a table: its time, level and source, and what the program wrote.
import { type ComponentChild, isValidElement } from 'preact';
import {
  fieldsNamed,
  inOrder,
  type Row as Line,
  otherFields,
  repeatsText,
  shortMessage,
  writtenName,
} from '../../../common/display/line.ts';
import { counted, exactMoment, momentMs } from '../format.ts';
import { marked, Pod, shortened } from '../parts/text.tsx';
import { failedStatusOf } from '../search/failed-requests.ts';
import type { Row } from '../search/requests.ts';
import { keyOf } from '../search/state.ts';
import { withoutHeader } from '../text/headers.ts';
import { cutsOfIds, cutsOfMessage } from '../text/shortening.ts';
import { foldFrames } from '../text/trace.ts';
import { Details } from './details.tsx';

export interface Layout {
  readonly hasTopic: boolean;
  readonly hasLevel: boolean;
  /** The head of that column, or null without one. */
  readonly source: 'Pod' | 'Service' | 'Source' | null;
  readonly hasCluster: boolean;
  /** Whether equal names occur in several namespaces. Rows then name the namespace. */
  readonly hasNamespace: boolean;
  /** Those with lines of several containers. Their rows name the container. */
  readonly sharedPods: readonly string[];
  readonly columns: readonly string[];
}

interface RowProps {
  readonly row: Row;
  readonly layout: Layout;
  /** It is a line of the stack trace above it. */
  readonly isContinued: boolean;
  readonly isHit: boolean;
  readonly isOpen: boolean;
  readonly onToggle: (key: string) => void;
}

const MESSAGE_CHARACTERS = 2000;
/** As many as the style sheet lets a row show. */
const MESSAGE_LINES = 12;
const VALUE_CHARACTERS = 200;
const ROW_FIELDS = 12;

/** It reads a signal, the time zone, so Preact skips it while its props stay the same. */
export function RecordRow({ row, layout, isContinued, isHit, isOpen, onToggle }: RowProps) {
  const { hasTopic, hasLevel, source, columns } = layout;
  const { topic, level, time } = row;
  const status = level === 'error' || level === 'fatal' ? undefined : failedStatusOf(row);
  const colour = status === undefined ? (level ?? 'none') : 'failed';
  function onClick({ target }: MouseEvent): void {
    // Selecting text ends with a click too.
    const isOnOpener = target instanceof Element && target.closest('.opener') !== null;
    if (isOnOpener || getSelection()?.isCollapsed !== false) onToggle(keyOf(row));
  }
  return (
    <tbody
      class={`row ${colour}-level${isContinued ? ' continues' : ''}${isHit ? ' hit' : ''}`}
      data-offset={row.offset}
      aria-current={isHit || undefined}
    >
      <tr class="line" onClick={onClick}>
        <td class="time">
          {/* The arrow keys reach it, so Tab passes the whole list in one step. */}
          <button type="button" class="opener" tabIndex={-1} aria-expanded={isOpen}>
            <time title={exactMoment(time)}>{momentMs(time)}</time>
          </button>
        </td>
        {hasLevel && <td class="level">{[level, status].filter(Boolean).join(' ')}</td>}
        {hasTopic && (
          <td class="source">
            <bdi title={topic}>{topic}</bdi>
          </td>
        )}
        {source !== null && <td class="source">{sourceOf(row, layout)}</td>}
        {columns.map((name) => columnOf(row, name))}
        <td class="text">{textOf(row, columns)}</td>
      </tr>
      {isOpen && (
        <tr class="opened">
          <td colSpan={2 + columns.length + [hasLevel, hasTopic, source].filter(Boolean).length}>
            <Details row={row} />
          </td>
        </tr>
      )}
    </tbody>
  );
}

const valueText = (text: string, highlights: Row['highlights'] = []): ComponentChild[] =>
  shortened({ text, highlights }, cutsOfIds({ text, highlights }), VALUE_CHARACTERS);

function sourceOf(
  { source, service = '', fields }: Row,
  { hasCluster, hasNamespace, sharedPods }: Layout,
): ComponentChild {
  if (source?.pod !== undefined)
    return (
      <Pod
        source={source}
        hasCluster={hasCluster}
        hasNamespace={hasNamespace}
        hasContainer={sharedPods.includes(source.pod)}
      />
    );
  const found = fields?.find(({ value, highlights }) => value === service && highlights)?.highlights;
  return <bdi title={service}>{marked(service, found ?? [], VALUE_CHARACTERS)}</bdi>;
}

function columnOf(row: Row, name: string): ComponentChild {
  const values = fieldsNamed(row, name).flatMap(({ value, highlights }, at) => [
    at > 0 && ', ',
    ...valueText(value, highlights),
  ]);
  return (
    <td key={name} class="column" data-name={inOrder(name)}>
      {values.length > 0 && <bdi>{values}</bdi>}
    </td>
  );
}

function textOf(row: Row, columns: readonly string[]): ComponentChild {
  const short = withoutHeader(row);
  const others = otherFields(short, columns);
  const pairs = others.slice(0, ROW_FIELDS).flatMap(({ name, value, highlights }) => [
    ' ',
    <bdi class="pair">
      <span>{`${inOrder(writtenName(name))}=`}</span>
      {valueText(value.replace(/\s/g, ' '), highlights)}
    </bdi>,
  ]);
  return (
    <div>
      {messageOf({ ...short, message: row.drawn ?? short.message })}
      {pairs}
      {others.length > ROW_FIELDS && ' …'}
      {repeatsText(row) || null}
    </div>
  );
}

function messageOf(row: Line): ComponentChild {
  const lines = foldFrames(shortMessage(row)).slice(0, MESSAGE_LINES + 1);
  const pieces = lines.flatMap(({ folded, ...line }, at) => [
    at > 0 && <span class="break">{'\n'}</span>,
    ...shortened(line, at === 0 ? cutsOfMessage(line) : cutsOfIds(line), MESSAGE_CHARACTERS),
    folded > 0 && <span class="folded">{`+${counted(folded, 'line')}`}</span>,
  ]);
  // In a row of one line, the style sheet shortens the text before the first match, so that the match is in sight.
  const matchAt = pieces.findIndex((piece) => isValidElement(piece) && piece.type === 'mark');
  const lead = matchAt >= 0 && <span class="lead">{pieces.splice(0, matchAt)}</span>;
  return (
    <bdi class="message">
      {lead}
      {pieces}
    </bdi>
  );
}
