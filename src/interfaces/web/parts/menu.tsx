import { useSignal } from '@preact/signals';
import type { ButtonHTMLAttributes, ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';

interface MenuProps {
  readonly id: string;
  readonly label: string;
  readonly button: Pick<ButtonHTMLAttributes, 'id' | 'class' | 'disabled' | 'children'>;
  /** The edge at which the menu and its button are aligned. */
  readonly edge: 'left' | 'right';
  readonly children: (close: () => void) => ComponentChildren;
}

/** A button that opens a popover below it. The content exists only while that is open, because it may have a thousand topics. */
export function Menu({ id, label, button, edge, children }: MenuProps) {
  const opener = useRef<HTMLButtonElement>(null);
  const menu = useRef<HTMLDivElement>(null);
  const place = useSignal<Record<string, string> | null>(null);
  function onBeforeToggle({ newState }: ToggleEvent): void {
    const { left = 0, right = 0, bottom = 0 } = opener.current?.getBoundingClientRect() ?? {};
    const side = edge === 'left' ? left : document.documentElement.clientWidth - right;
    place.value = newState === 'open' ? { [edge]: `${side}px`, top: `${bottom + 4}px` } : null;
  }
  return (
    <>
      <button
        type="button"
        ref={opener}
        popovertarget={id}
        {...button}
        class={`menu-button ${button.class ?? ''}`}
      />
      {/* biome-ignore lint/a11y/useSemanticElements: a fieldset belongs in a form. */}
      <div
        ref={menu}
        id={id}
        class="menu"
        popover="auto"
        role="group"
        aria-label={label}
        style={place.value ?? {}}
        onBeforeToggle={onBeforeToggle}
      >
        {place.value !== null && children(() => menu.current?.hidePopover())}
      </div>
    </>
  );
}
