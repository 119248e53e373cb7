// What the collector's steps pass to each other.

export interface Time {
  /** Since 1970. */
  readonly seconds: number;
  readonly nanos: number;
}

/** One line of a container, or a record of several lines with the time of the first. */
export interface Line extends Time {
  readonly text: string;
  /** Where its first line begins and its last line ends in the container's log, in bytes through all rotations. */
  readonly start: number;
  readonly end: number;
}

export const msOf = ({ seconds, nanos }: Time): number => seconds * 1000 + nanos / 1e6;
