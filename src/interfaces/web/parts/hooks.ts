import { type ReadonlySignal, type Signal, signal, useSignal } from '@preact/signals';
import type { RefObject } from 'preact';
import { useLayoutEffect, useMemo } from 'preact/hooks';

export function mediaSignal(query: string): ReadonlySignal<boolean> {
  const media = matchMedia(query);
  const matches = signal(media.matches);
  media.addEventListener('change', () => {
    matches.value = media.matches;
  });
  return matches;
}

export function useWidth(box: RefObject<HTMLElement | null>): number {
  const width = useSignal(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => {
      width.value = box.current?.clientWidth ?? 0;
    });
    if (box.current !== null) observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  return width.value;
}

/** What the user is editing. It begins again only when one of `inputs` changes, so that a renewal of a live search cannot undo it. */
export const useDraft = <Value>(first: () => Value, inputs: readonly unknown[]): Signal<Value> =>
  useMemo(() => signal(first()), inputs);

/** Gives the focus to `box` if this render removes the focused element from it. */
export function useKeptFocus(box: RefObject<HTMLElement | null>): void {
  const hadFocus = box.current?.contains(document.activeElement);
  useLayoutEffect(() => {
    if (hadFocus && document.activeElement === document.body) box.current?.focus({ preventScroll: true });
  });
}

/** Once the present change has been rendered, moves the focus to the first of these that exists. */
export const focusSoon = (...selectors: readonly string[]): void =>
  void setTimeout(() =>
    selectors
      .map((one) => document.querySelector<HTMLElement>(one))
      .find(Boolean)
      ?.focus(),
  );
