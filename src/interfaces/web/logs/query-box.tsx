// The query with its suggestions. It is ARIA's combobox: the focus stays in the input, and nothing is inserted unless the user selects it.
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { inOrder } from '../../../common/display/line.ts';
import { draft } from '../address.ts';
import { type Suggestion, suggestionsFor } from '../search/completion.ts';
import { search } from '../search/current.ts';
import { forgetQueries } from '../storage.ts';

export function QueryBox() {
  const input = useRef<HTMLInputElement>(null);
  const offered = useSignal<readonly Suggestion[]>([]);
  const selected = useSignal(-1);
  const mistakeAt = search.value.refusal.value?.position ?? null;

  /** Each list is a new array, so late values do not open one that was closed. */
  function close(): void {
    offered.value = [];
    selected.value = -1;
  }

  async function suggest(): Promise<void> {
    close();
    const closed = offered.peek();
    const suggestions = await suggestionsFor(search.peek(), draft.peek(), input.current?.selectionStart ?? 0);
    if (offered.peek() === closed) offered.value = suggestions;
  }

  function choose(suggestion: Suggestion): void {
    const box = input.current;
    close();
    if (suggestion.kind === 'forget') forgetQueries();
    if (suggestion.kind === 'earlier') {
      draft.value = suggestion.text;
      box?.form?.requestSubmit();
    }
    if (suggestion.kind !== 'term' || box === null) return;
    // This also places the caret.
    box.setRangeText(suggestion.text, suggestion.from, suggestion.to, 'end');
    draft.value = box.value;
    if (suggestion.text.endsWith(':')) void suggest();
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (event.isComposing) return;
    const { length } = offered.value;
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const chosen = offered.value[selected.value];
    // Past either end, nothing is selected.
    if (step !== undefined && length > 0)
      selected.value = ((selected.value + step + length + 2) % (length + 1)) - 1;
    else if (step !== undefined) void suggest();
    else if (chosen !== undefined && ['Enter', 'Tab'].includes(event.key)) choose(chosen);
    else if (event.key === 'Escape' && length > 0) close();
    else if (event.key === 'Escape') focusResults();
    else return;
    event.preventDefault();
  }

  useLayoutEffect(() => {
    const onSlash = (event: KeyboardEvent): void => {
      if (event.key !== '/' || document.activeElement?.matches('input, select, dialog *')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', onSlash);
    input.current?.form?.addEventListener('submit', close);
  }, []);
  useLayoutEffect(() => {
    if (mistakeAt !== null) input.current?.setSelectionRange(mistakeAt, mistakeAt);
  }, [mistakeAt]);

  return (
    <div id="log-query-box">
      <input
        ref={input}
        id="log-query"
        type="text"
        role="combobox"
        aria-label="Query"
        aria-autocomplete="list"
        aria-expanded={offered.value.length > 0}
        aria-controls="log-suggestions"
        aria-activedescendant={selected.value < 0 ? undefined : `suggestion-${selected.value}`}
        {...(mistakeAt !== null && { 'aria-invalid': true, 'aria-describedby': 'log-mistake-reason' })}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        enterkeyhint="search"
        placeholder="A message, or level:>=error"
        title="Press / to focus this field, and Escape to move to the results"
        value={draft.value}
        onInput={({ currentTarget }) => {
          draft.value = currentTarget.value;
          void suggest();
        }}
        onClick={suggest}
        onBlur={close}
        onKeyDown={onKeyDown}
      />
      <div
        id="log-suggestions"
        role="listbox"
        aria-label="Suggestions"
        hidden={offered.value.length === 0}
        onPointerDown={(event) => event.preventDefault()}
      >
        {offered.value.map((suggestion, at) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the input has the focus and the keys.
          <div
            id={`suggestion-${at}`}
            role="option"
            aria-selected={at === selected.value}
            onClick={() => choose(suggestion)}
          >
            <bdi>{inOrder(suggestion.text)}</bdi>
            <span class="quiet">{suggestion.hint}</span>
          </div>
        ))}
      </div>
    </div>
  );
}

function focusResults(): void {
  const shown = document.querySelector<HTMLElement>(
    '#trouble-view, #logs:not([hidden]) #results > .scroll:not([hidden])',
  );
  (shown?.querySelector<HTMLElement>('.opener, .name:is(#trouble *)') ?? shown)?.focus();
}
