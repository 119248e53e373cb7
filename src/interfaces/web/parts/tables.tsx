// The pieces that the tables share.
import type { ComponentChildren, Ref } from 'preact';

interface Looks {
  readonly class?: string;
  readonly children?: ComponentChildren;
}

/** The head of a column. `means` explains it. */
export const Head = ({ means, children, ...looks }: Looks & { means?: string }) => (
  <th scope="col" {...looks}>
    {means === undefined ? children : <abbr title={means}>{children}</abbr>}
  </th>
);

interface ScrollProps extends Looks {
  readonly id?: string;
  /** A region is named by a heading, and a group by a label. */
  readonly titleId?: string;
  readonly label?: string;
  readonly hintId?: string;
  readonly hidden?: boolean;
  readonly boxRef?: Ref<HTMLDivElement>;
  readonly onKeyDown?: (event: KeyboardEvent) => void;
}

/** An area that may scroll, so the keyboard must reach it. */
export function Scroll({ titleId, label, hintId, boxRef = null, class: looks = '', ...rest }: ScrollProps) {
  const names = { 'aria-labelledby': titleId, 'aria-label': label, 'aria-describedby': hintId };
  return (
    <div
      ref={boxRef}
      class={`scroll ${looks}`}
      tabIndex={0}
      role={titleId ? 'region' : 'group'}
      {...names}
      {...rest}
    />
  );
}

export const Fact = ({
  name,
  value,
  more,
  ...looks
}: {
  name: string;
  value: string;
  more?: string;
  class?: string;
}) => (
  <div>
    <dt>{name}</dt>
    <dd {...looks}>
      {value}
      {more && <span class="more">{more}</span>}
    </dd>
  </div>
);

export const Bar = ({ percent }: { percent: number }) => (
  <i style={{ width: `${Math.min(100, Math.round(percent))}%` }} />
);
