// Programs keep working: whatever the last release declares or accepts, today's code does too.
import { describe, it } from 'node:test';
import { lastRelease } from '../support/releases.ts';
import { DECLARED, dlogLines, dlogOf, startLines, startOf } from './declared.ts';
import { assertKept } from './kept.ts';
import { TODAY } from './versions.ts';

/** One line that each list must have, so that an empty list cannot pass. */
const KNOWN: Record<keyof typeof DECLARED, string> = {
  errorCodes: 'dlog not-in-time',
  exitCodes: 'usage 64',
  variables: 'loggerSettings DLOG_MAX_PENDING_BYTES=1048576',
  packageParts: 'Producer.send',
  chartParts: 'values.logger.logLevel=debug',
};

const last = await lastRelease();

describe("of the last release, today's code keeps", () => {
  for (const [part, linesOf] of Object.entries(DECLARED))
    it(part, async () => {
      const known = KNOWN[part as keyof typeof DECLARED];
      assertKept(part, known, await linesOf(last), await linesOf(TODAY));
    });

  for (const [program, known, linesOf, parserOf] of [
    ['dlog', 'tail --from latest', dlogLines, dlogOf],
    ['npm start', '--nodes 7', startLines, startOf],
  ] as const)
    it(`the command lines of ${program}`, async () => {
      const lines = await linesOf(last);
      const texts = (list: readonly string[][]) => list.map((args) => args.join(' '));
      assertKept(`${program} lines`, known, texts(lines), texts(lines.filter(await parserOf(TODAY))));
    });
});
