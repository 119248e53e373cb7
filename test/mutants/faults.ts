// The short form of a mutant.
import type { Command, SourceMutant } from './table.ts';

/** `by` is a command, or the name of a schedule. */
export type Faults = Readonly<
  Record<string, readonly [file: string, find: string, replace: string, by: string | Command]>
>;

export const unit = (name: string): Command => ({ tests: [`test/unit/${name}.test.ts`] });

export const mutantsOf = (faults: Faults): Readonly<Record<string, SourceMutant>> =>
  Object.fromEntries(
    Object.entries(faults).map(([name, [file, find, replace, by]]) => [
      name,
      { file, find, replace, killedBy: typeof by === 'string' ? { schedule: by } : by },
    ]),
  );
