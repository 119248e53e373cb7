import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/** A modal dialog, which is open while it is rendered. `onClose` must end that. Its heading has the id `ID-title`. */
export function Dialog({
  id,
  onClose,
  children,
}: {
  id: string;
  onClose: () => void;
  children: ComponentChildren;
}) {
  const box = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = box.current;
    const ended = new AbortController();
    // The dialog stays until the state has changed. A browser may refuse that, and close it at once.
    const onCancel = (event: Event): void => {
      event.preventDefault();
      onClose();
    };
    for (const type of ['cancel', 'close'])
      dialog?.addEventListener(type, onCancel, { signal: ended.signal });
    dialog?.showModal();
    return () => {
      ended.abort();
      // This returns the focus to where it was.
      dialog?.close();
    };
  }, []);
  return (
    <dialog ref={box} id={id} aria-labelledby={`${id}-title`}>
      {children}
    </dialog>
  );
}
