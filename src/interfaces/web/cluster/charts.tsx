// The charts of the last ten minutes, with one time axis and one crosshair. uPlot owns the element in which it draws.
import { computed, type Signal, useSignal } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { loggerNow } from '../api.ts';
import { clock, zone } from '../format.ts';
import { mediaSignal, useWidth } from '../parts/hooks.ts';
import { CHARTS, type Chart, HEIGHT_PX, inWords, optionsOf, withGaps } from './chart-options.ts';
import { cluster } from './state.ts';

/** A canvas cannot use the style sheet, so it reads these colours from hidden elements. */
const COLOURS = ['quiet', 'faint', 'c0', 'c1', 'c2', 'c3'];

const isDark = mediaSignal('(prefers-color-scheme: dark)');
const samples = computed(() => withGaps(cluster.samples.value));

function colourOf(name: string): string {
  const probe = document.querySelector(`#chart-colours .${name}`);
  return probe === null ? '' : getComputedStyle(probe).color;
}

export function Charts() {
  /** The index of the sample under the crosshair. */
  const cursor = useSignal<number | null>(null);
  const time = samples.value[cursor.value ?? -1]?.time;
  return (
    <section aria-labelledby="charts-title">
      <div class="title">
        <h2 id="charts-title">Last ten minutes</h2>
        <p id="charts-hint" class="quiet small">
          {time === undefined
            ? `Times in ${zone(loggerNow())}. A dashed line marks a new epoch`
            : `At ${clock(time)} ${zone(time)}`}
        </p>
      </div>
      <p id="chart-colours" hidden>
        {COLOURS.map((name) => (
          <span key={name} class={name} />
        ))}
      </p>
      <div id="charts" class="charts">
        {CHARTS.map((chart) => (
          <Figure key={chart.name} chart={chart} cursor={cursor} />
        ))}
      </div>
    </section>
  );
}

function Figure({ chart, cursor }: { chart: Chart; cursor: Signal<number | null> }) {
  const shown = samples.value;
  const series = useMemo(() => chart.series(shown), [shown]);
  const values = useMemo(
    () => series.map(({ value }) => shown.map((sample) => value(sample) ?? null)),
    [series],
  );
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const width = useWidth(box);
  const labels = series.map(({ label }) => label);
  const remadeBy = [labels.join(), isDark.value, width > 0];
  useLayoutEffect(() => {
    if (box.current === null || width === 0) return;
    const onCursor = (index: number | null): void => {
      cursor.value = index;
    };
    const made = new uPlot(
      optionsOf(chart, { labels, width, colourOf, samples: () => samples.peek(), onCursor }),
      [[]],
      box.current,
    );
    plot.current = made;
    return () => {
      plot.current = null;
      made.destroy();
    };
  }, remadeBy);
  useLayoutEffect(() => plot.current?.setSize({ width, height: HEIGHT_PX }), [width]);
  useLayoutEffect(
    () => plot.current?.setData([shown.map(({ time }) => time / 1000), ...values]),
    [values, ...remadeBy],
  );

  const isEmpty = values.every((ofSeries) => ofSeries.every((value) => value === null));
  const read = values.map((ofSeries) => ofSeries.at(cursor.value ?? -1) ?? null);
  const nothing = cursor.value === null ? (chart.empty ?? 'no data yet') : '–';
  return (
    <figure hidden={isEmpty && chart.isOfLeader === true && shown.at(-1)?.role === 'follower'}>
      <figcaption>
        <b>{chart.name}</b>
        <span class="value">
          {read.every((value) => value === null)
            ? nothing
            : read.map((value, at) => (
                <span class="item">
                  {labels.length > 1 && (
                    <>
                      <i class={`c${at}`} />
                      {`${labels[at]} `}
                    </>
                  )}
                  {value === null ? '–' : chart.format(value)}
                </span>
              ))}
        </span>
      </figcaption>
      <div
        ref={box}
        class={isEmpty ? 'plot empty' : 'plot'}
        role="img"
        aria-label={inWords(chart, series, values)}
      />
    </figure>
  );
}
