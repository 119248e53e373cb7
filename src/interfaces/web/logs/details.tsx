// An opened row: its text, fields and source, and on demand its envelope. A structured line is shown as its fields, with its text on demand.
import { useSignal } from '@preact/signals';
import type { ComponentChild } from 'preact';
import { useEffect } from 'preact/hooks';
import { inOrder, type Marked } from '../../../common/display/line.ts';
import { exactMoment } from '../format.ts';
import { copyLink } from '../link.ts';
import { FilterSigns, FindButton } from '../parts/buttons.tsx';
import { marked } from '../parts/text.tsx';
import { FIELDS_MAX, type Field, findContext, LINE_CHARACTERS_MAX, type Row } from '../search/requests.ts';
import { isFilterable } from '../text/filters.ts';
import { linesOf, traceAtStart } from '../text/trace.ts';
import { addressOf } from '../view.ts';

const VALUE_CHARACTERS = 10_000;
const TRACE_LINES = 200;
/** A UUID, or a long hexadecimal number such as a trace's id. */
const ID = /\b(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{8,64})\b/gi;
const IDS_MAX = 3;

/** The API cuts a long value. */
const isWholeLine = ({ name, value }: Field, line: string): boolean =>
  value.trim() === line.trim() ||
  (name === 'message' && (value.includes('\n') || value.length > 500) && line.startsWith(value));

/** Whether the opened row shows this field already, as its line or its source. */
const isRepeated = (field: Field, { line, source = {} }: Row): boolean =>
  isWholeLine(field, line) || (field.envelope === true && Object.hasOwn(source, field.name));

/** A stack trace that was stored as many records matches no query for its error. This gives the row's text with it, or null. */
function useTrace(row: Row, isWanted: boolean): Marked | null {
  const trace = useSignal<Marked | null>(null);
  useEffect(() => {
    if (!isWanted) return;
    // The link to the lines around it reports errors.
    findContext(row, { before: 0, after: TRACE_LINES, q: '' }).then(
      ({ rows }) => {
        const lines = traceAtStart(rows.filter(({ offset }) => offset > row.offset));
        const text = [row, ...lines].map(({ message }) => message).join('\n');
        if (lines.length > 0) trace.value = { text, highlights: row.highlights ?? [] };
      },
      () => {},
    );
  }, []);
  return trace.value;
}

export function Details({ row }: { row: Row }) {
  const { line, message, highlights = [], fields, source = {} } = row;
  const shown = (fields ?? []).slice(0, FIELDS_MAX).filter((field) => !isRepeated(field, row));
  const isCut =
    fields === undefined ||
    fields.length > FIELDS_MAX ||
    line.length > LINE_CHARACTERS_MAX ||
    shown.some(({ value }) => value.length > VALUE_CHARACTERS);
  const isOneLine = !line.trimEnd().includes('\n');
  const trace = useTrace(row, isOneLine);
  const written = (
    <p class={trace ? 'lines written trace' : 'lines written'}>
      {textOf(trace ?? { text: line, highlights: line === message ? highlights : [] }, LINE_CHARACTERS_MAX)}
    </p>
  );
  const { own = [], wrapping = [] } = Object.groupBy(shown, ({ envelope }) =>
    envelope ? 'wrapping' : 'own',
  );
  const labels = Object.entries(source).map(([name, value]) => ({ name, value }));
  const isStructured =
    !row.isPlain &&
    !isCut &&
    isOneLine &&
    own.length > 0 &&
    !fields.some((field) => isWholeLine(field, line));
  const hasSigns = message === line && isFilterable('message', line);
  return (
    <>
      <Actions row={row} shown={shown} isCut={isCut} />
      {!isStructured && (
        <div class="whole">
          {hasSigns && <Signs name="message" value={line} />}
          {written}
        </div>
      )}
      <FieldList fields={own} />
      <FieldList fields={labels} class="labels" />
      {isStructured && (
        <details open={trace !== null}>
          <summary>The line as written</summary>
          {written}
        </details>
      )}
      {wrapping.length > 0 && (
        <details>
          <summary>{`Labels and envelope (${wrapping.length})`}</summary>
          <FieldList fields={wrapping} />
        </details>
      )}
      {(hasSigns || shown.length + labels.length > 0) && (
        <p class="signs-key" aria-hidden="true">
          <span>
            <span>+</span> only this value
          </span>
          <span>
            <span>−</span> hide this value
          </span>
          <span>
            <span class="find" /> find it everywhere
          </span>
        </p>
      )}
    </>
  );
}

function Actions({ row, shown, isCut }: { row: Row; shown: readonly Field[]; isCut: boolean }) {
  const { topic, offset, partition, line, time } = row;
  const note = useSignal('');
  const context = `${addressOf(row)}&context`;
  // An id in a sentence has no field, whose button would find it.
  const ids = [...new Set(line.match(ID))].filter((id) => !shown.some(({ value }) => value === id));
  return (
    <p class="actions">
      <a class="action" href={context}>
        Surrounding lines
      </a>
      <a
        class="action"
        href={addressOf(row)}
      >{`Record ${offset}${partition === 0 ? '' : ` of partition ${partition}`}`}</a>
      <button
        type="button"
        class="action"
        onClick={() => {
          note.value = copyLink(context);
        }}
      >
        Copy link to it
      </button>
      {ids.slice(0, IDS_MAX).map((id) => (
        <FindButton key={id} value={id} class="action">{`Find ${id}`}</FindButton>
      ))}
      <span class="quiet">{`${topic} · ${exactMoment(time)}`}</span>
      {isCut && 'Only part of this record is shown.'}
      <span role="status">{note.value}</span>
    </p>
  );
}

/** The frames of a stack trace are dimmed, so that its errors stand out. */
function textOf({ text, highlights }: Marked, max: number): ComponentChild[] {
  const lines = linesOf({ text: text.slice(0, max) + (text.length > max ? '…' : ''), highlights });
  const hasFrames = lines.some(({ isFrame }) => isFrame);
  return lines.flatMap((line, at) => [
    at > 0 && '\n',
    <span class={line.isFrame ? 'frame' : hasFrames ? 'cause' : ''}>
      {marked(line.text, line.highlights, max + 1)}
    </span>,
  ]);
}

const Signs = ({ name, value }: Field) => (
  <span class="signs">
    <FilterSigns name={name} value={value} />
    {value.trim() !== '' && isFilterable(name, value) && <FindButton value={value} class="sign find" />}
  </span>
);

const FieldList = ({ fields, ...looks }: { fields: readonly Field[]; class?: string }) =>
  fields.length > 0 && (
    <dl {...looks}>
      {fields.map(({ name, value, highlights = [] }) => (
        <div>
          <dt>
            <Signs name={name} value={value} />
            <bdi>{inOrder(name)}</bdi>
          </dt>
          <dd class="lines">{textOf({ text: value, highlights }, VALUE_CHARACTERS)}</dd>
        </div>
      ))}
    </dl>
  );
