// What the programs in the pods write: generated messages, or real logs that are replayed with new times and ids.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { entryOf } from '../../../src/pod-logs/search/fields/parse.ts';
import type { Random } from '../../support/random.ts';

export interface Message {
  readonly level: string | null;
  readonly text: string;
}

/** Starts the program in a pod. The result gives its next message; `time` is empty for a message that goes into JSON. */
export type Program = () => (time: string) => Message;

const PROGRAMS = 30;
const MESSAGES_OF_A_PROGRAM = 200;
const LEVELS = [...Array(14).fill('info'), 'debug', 'debug', 'debug', 'warn', 'warn', 'error'];
const USUAL_WORDS =
  'to for from request in of connection failed with received block not user session on closed state task started cache timeout retry exception';

/** 6,000 messages with numbers, addresses, paths and ids. An id lasts for a few lines, as that of a request does. */
export function generatedPrograms(random: Random): Program[] {
  const syllable = (): string => random.pick([...'bdfgklmnprstvz']) + random.pick([...'aeiou']);
  const invented = Array.from({ length: 8000 }, () =>
    Array.from({ length: 2 + random.below(3) }, syllable).join(''),
  );
  const words = [...USUAL_WORDS.split(' '), ...invented];
  const addresses = Array.from(
    { length: 5000 },
    () => `10.${random.below(256)}.${random.below(256)}.${random.below(256)}`,
  );
  const values: ((id: string) => string)[] = [
    () => String(random.below(10)),
    () => String(random.below(100_000)),
    () => `${random.below(2000)}ms`,
    () => `${random.zipf(addresses)}:${random.pick([443, 5432, 32_768 + random.below(28_000)])}`,
    () => `/${random.zipf(words)}/${random.below(1000)}`,
    (id) => id,
    (id) => `job_${id.slice(8)}`,
  ];
  return Array.from({ length: PROGRAMS }, () => {
    const classes = Array.from(
      { length: 20 },
      () => `com.example.${random.pick(invented)}.${random.pick(invented)}`,
    );
    const templates = Array.from({ length: MESSAGES_OF_A_PROGRAM }, () => ({
      level: random.pick(LEVELS),
      origin: random.pick(classes),
      parts: Array.from({ length: 5 + random.below(14) }, (_, at) =>
        at > 0 && random.chance(0.18) ? random.pick(values) : random.zipf(words),
      ),
    }));
    return () => {
      let id = '';
      return (time) => {
        if (id === '' || random.chance(0.3)) id = random.hex() + random.hex();
        const { level, origin, parts } = random.zipf(templates);
        const text = parts.map((part) => (typeof part === 'string' ? part : part(id))).join(' ');
        return {
          level,
          text: time ? `${time} ${level.toUpperCase()} [pool-${random.below(8)}] ${origin}: ${text}` : text,
        };
      };
    };
  });
}

const REPLAYED_LINES_MAX = 20_000;
/** A time of day with the date before it, if that has a usual form. */
const TIME =
  /(?:[\d./-]{5,10}[ T_-]|(?:[A-Z][a-z]{2} +){1,2}\d+ )\d\d?[:.]\d\d?[:.]\d\d?(?:[.,:]\d+)?|^\d{6} \d{6}/;
const TIME_MARK = '\0';
const TIME_OR_NUMBER = /(\0|(?<![a-zA-Z\d])(?=[a-f]*\d)[a-f\d]{3,}(?![a-zA-Z\d]))/;
/** A number in a smaller share of the lines is an id. Others are ports, sizes and the like. */
const ID_SHARE_MAX = 0.02;
const DIGITS = '0123456789abcdef';

export function replayedPrograms(folder: string, random: Random): Program[] {
  const programs = globSync('*.log', { cwd: folder })
    .sort()
    .map((name) =>
      readFileSync(join(folder, name), 'utf8').split(/\r?\n/, REPLAYED_LINES_MAX).filter(Boolean),
    )
    .filter((lines) => lines.length > 0)
    .map((lines) => replayed(lines, random));
  if (programs.length === 0) throw new Error(`${folder} has no *.log file with lines`);
  return programs;
}

/** Each pass replaces the ids. Otherwise the text would compress far better than a real log. */
function replayed(lines: readonly string[], random: Random): Program {
  const split = lines.map((line) => line.replace(TIME, TIME_MARK).split(TIME_OR_NUMBER));
  const levels = split.map(
    (parts) => entryOf(parts.join('').replace(TIME_MARK, '2026-01-01 00:00:00.000'), 0).level,
  );
  const uses = Map.groupBy(
    split.flatMap((parts) => parts.filter((_, at) => at % 2 === 1)),
    String,
  );
  const isId = (part: string): boolean => (uses.get(part)?.length ?? 0) < ID_SHARE_MAX * lines.length;
  const templates = split.map((parts) =>
    parts.map((part, at) => (at % 2 === 1 && part !== TIME_MARK && isId(part) ? { id: part } : part)),
  );
  return () => {
    const ids = new Map<string, string>();
    const renewed = (id: string): string => {
      if (!ids.has(id)) ids.set(id, likeId(id, random));
      return ids.get(id) as string;
    };
    let next = random.below(lines.length);
    return (time) => {
      next = (next + 1) % lines.length;
      if (next === 0) ids.clear();
      let text = '';
      for (const part of templates[next])
        text += typeof part !== 'string' ? renewed(part.id) : part === TIME_MARK ? time : part;
      return { level: levels[next], text: text.trim() };
    };
  };
}

/** Another id with the same first digit, length and radix. */
function likeId(id: string, random: Random): string {
  const radix = /[a-f]/.test(id) ? 16 : 10;
  let other = id[0];
  while (other.length < id.length) other += DIGITS[random.below(radix)];
  return other;
}
