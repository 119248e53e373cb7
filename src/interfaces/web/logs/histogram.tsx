// The plot: counts as stacked bars, or a statistic as lines. Dragging, or the arrow keys and Enter, select a time to zoom into.
import { useSignal } from '@preact/signals';
import type { TargetedPointerEvent } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import { go } from '../address.ts';
import { useWidth } from '../parts/hooks.ts';
import { search, summaries } from '../search/current.ts';
import type { Plot } from '../search/series.ts';
import { between } from '../view.ts';
import { marksIn, pathOf, readingOf, scaleOf, ticksOf, timesOf } from './axes.ts';

/** It keeps its plot, because the bars must not move under it. `from` and `to` are indexes of buckets. */
interface Selection {
  readonly plot: Plot;
  readonly drawing: symbol;
  readonly from: number;
  readonly to: number;
  readonly isDragged: boolean;
}

const rangeOf = (selection: Selection | null): [number, number] =>
  selection === null
    ? [-1, -1]
    : [Math.min(selection.from, selection.to), Math.max(selection.from, selection.to)];

export function Histogram() {
  const box = useRef<HTMLDivElement>(null);
  const width = useWidth(box);
  const chosen = useSignal<Selection | null>(null);
  const latest = summaries.value.plot.value;
  /** Another search ends a selection, unless the user is dragging. */
  const selection = (): Selection | null => {
    const present = chosen.value;
    return present?.isDragged || present?.drawing === latest?.drawing ? present : null;
  };
  const shown = selection() ?? latest;
  const plot = shown?.plot;
  const events = search.value.marks.value?.events;
  const scale = useMemo(() => plot && scaleOf(plot), [plot]);
  const kinds = useMemo(
    () =>
      plot?.times.map((time) =>
        marksIn(events ?? [], time, time + plot.stepMs)
          .map(({ kind }) => kind)
          .join(' '),
      ),
    [plot, events],
  );
  const buckets = plot?.times.length ?? 0;
  const [first, last] = rangeOf(selection());

  function select(index: number, isExtended: boolean, isDragged: boolean): void {
    const to = Math.max(0, Math.min(index, buckets - 1));
    const former = selection();
    const from = isExtended ? (former?.from ?? to) : to;
    if (shown === null || (former?.from === from && former.to === to && former.isDragged === isDragged))
      return;
    chosen.value = { plot: shown.plot, drawing: shown.drawing, from, to, isDragged };
  }
  function deselect(): void {
    chosen.value = null;
  }
  function zoomIn(): void {
    const times = plot && timesOf(plot, ...rangeOf(selection()));
    deselect();
    if (times) go(between(...times));
  }
  function under({ clientX, currentTarget }: TargetedPointerEvent<HTMLDivElement>): number {
    const { left, width: widthPx } = currentTarget.getBoundingClientRect();
    return Math.floor(((clientX - left) / widthPx) * buckets);
  }
  function onPointerDown(event: TargetedPointerEvent<HTMLDivElement>): void {
    if (event.button !== 0) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    select(under(event), false, true);
  }
  function onKeyDown(event: KeyboardEvent): void {
    const at = selection()?.to ?? buckets;
    const next = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: buckets - 1 }[event.key];
    if (next !== undefined) select(next, event.shiftKey, false);
    else if (event.key === 'Enter') zoomIn();
    else if (event.key === 'Escape') deselect();
    else return;
    event.preventDefault();
  }
  const isDragging = (): boolean => chosen.peek()?.isDragged ?? false;
  const classAt = (time: number, at: number): string =>
    [
      time < (plot?.deletedTime ?? 0) ? 'deleted' : time < (plot?.reachedTime ?? 0) && 'uncounted',
      at >= first && at <= last && 'selected',
    ]
      .filter(Boolean)
      .join(' ');

  return (
    <div id="plot">
      <p id="histogram-scale">
        {scale?.labels.map((text) => (
          <span>{text}</span>
        ))}
      </p>
      <svg id="histogram-lines" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
        {scale &&
          plot?.isStacked === false &&
          plot.series.map((one) => <path class={one.colour} d={pathOf(one, scale)} />)}
      </svg>
      <div
        ref={box}
        id="histogram"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys select a time.
        tabIndex={0}
        role="application"
        aria-label="Matches over time. The arrow keys select a time. Hold Shift to extend the selection. Enter zooms in."
        title="Drag to zoom in"
        onPointerDown={onPointerDown}
        onPointerMove={(event) => select(under(event), isDragging(), isDragging())}
        onPointerUp={() => isDragging() && zoomIn()}
        onPointerLeave={deselect}
        onPointerCancel={deselect}
        onBlur={deselect}
        onKeyDown={onKeyDown}
      >
        {scale &&
          plot?.times.map((time, at) => (
            <div class={classAt(time, at)} data-marks={kinds?.[at]}>
              {plot.isStacked &&
                plot.series.map(({ colour, values }) =>
                  values[at] ? (
                    <i class={colour} style={{ height: `${scale.percentOf(values[at])}%` }} />
                  ) : null,
                )}
            </div>
          ))}
      </div>
      <p id="histogram-ticks">
        {plot &&
          width > 0 &&
          ticksOf(plot, width).map(({ text, percent }) => (
            <span style={{ left: `${percent}%` }}>{text}</span>
          ))}
      </p>
      <p id="histogram-reading" aria-live="polite">
        {plot && readingOf(plot, events ?? [], first, last)}
      </p>
    </div>
  );
}
