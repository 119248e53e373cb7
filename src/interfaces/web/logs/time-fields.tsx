// The fields From and To.
import type { TargetedClipboardEvent, TargetedSubmitEvent } from 'preact';
import { isUtc, refine, view } from '../address.ts';
import { loggerNow } from '../api.ts';
import { zones } from '../format.ts';
import { useDraft } from '../parts/hooks.ts';
import { search, summaries } from '../search/current.ts';
import { type End, instantsOf, type Mistake, pastedText, periodIn, textsOf } from '../search/period.ts';
import { between } from '../view.ts';

function zoomOut(): void {
  const { times = [], stepMs = 0 } = summaries.peek().plot.peek()?.plot ?? {};
  const [fromMs, lastMs] = [times[0], times.at(-1)];
  if (fromMs === undefined || lastMs === undefined) refine({ since: 'all', until: '' });
  else refine(between(2 * fromMs - (lastMs + stepMs), 2 * (lastMs + stepMs) - fromMs));
}

export function TimeFields() {
  const inputs = [search.value, isUtc.value];
  const { fromMs, toMs } = instantsOf(search.value);
  // All time begins where its chart does. Beside an end, the user has left the start open on purpose.
  const chartStartMs = view.value.until === '' ? summaries.peek().plot.peek()?.plot.times[0] : undefined;
  const texts = useDraft(() => textsOf(fromMs ?? chartStartMs ?? null, toMs), inputs);
  const mistake = useDraft<Mistake | null>(() => null, inputs);

  function edit(end: End, text: string): void {
    texts.value = { ...texts.value, [end]: text };
    mistake.value = null;
  }

  /** A pasted time replaces the whole field, which then shows how it was read. */
  function paste(end: End, event: TargetedClipboardEvent<HTMLInputElement>): void {
    const text = pastedText(end, event.clipboardData?.getData('text/plain') ?? '', toMs);
    if (text === null) return;
    event.preventDefault();
    edit(end, text);
  }

  function apply(event: TargetedSubmitEvent<HTMLFormElement>): void {
    event.preventDefault();
    const period = periodIn(texts.value, toMs);
    if (!('reason' in period)) return void refine({ ...period, live: false });
    mistake.value = period;
    event.currentTarget.querySelector<HTMLElement>(`#log-${period.end}`)?.focus();
  }

  const field = (end: End, name: string, placeholder: string) => (
    <label>
      {name}{' '}
      <input
        id={`log-${end}`}
        type="text"
        autocomplete="off"
        spellcheck={false}
        aria-describedby="log-times-error"
        aria-invalid={mistake.value?.end === end ? true : undefined}
        title="Type a time, or paste an alert or a log line"
        placeholder={placeholder}
        value={texts.value[end]}
        onInput={({ currentTarget }) => edit(end, currentTarget.value)}
        onPaste={(event) => paste(end, event)}
      />
    </label>
  );
  return (
    <form id="log-times" class="controls" onSubmit={apply}>
      <p id="log-times-error" class="error small" role="alert">
        {mistake.value?.reason}
      </p>
      {field('from', 'From', 'the oldest line')}
      {field('to', 'To', 'now')}
      <span id="log-zone" class="quiet small">
        {zones(fromMs ?? toMs ?? loggerNow(), toMs ?? loggerNow())}
      </span>
      <button type="submit">Apply</button>
      <button type="button" id="log-zoom-out" onClick={zoomOut}>
        Zoom out
      </button>
    </form>
  );
}
