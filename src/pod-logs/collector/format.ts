// Parses one line of a log file: that of containerd and CRI-O, `TIME STREAM TAG TEXT`, or Docker's JSON.
import { crc32 } from 'node:zlib';
import type { OpenFile } from './files.ts';
import type { Time } from './line.ts';

export const STDOUT = 0;
export const STDERR = 1;
export type Stream = typeof STDOUT | typeof STDERR;

/** The runtime splits a long line of the container into several parts. */
export interface Part extends Time {
  readonly stream: Stream;
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

const TIME = String.raw`(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)`;
const CRI_HEADER = new RegExp(String.raw`^${TIME} std(out|err) ([PF])(?::\S{0,16})?(?: |$)`);
const DOCKER_TIME = new RegExp(`^${TIME}$`);
const HEADER_MAX_BYTES = 64;
const OPENING_BRACE = 0x7b;
const CARRIAGE_RETURN = 0x0d;
export const LINE_FEED = 0x0a;

/** `line` has no line feed. Null if no runtime has written it. */
export function parsePart(line: Buffer): Part | null {
  if (line[0] === OPENING_BRACE) return parseDocker(line);
  const header = CRI_HEADER.exec(line.toString('latin1', 0, HEADER_MAX_BYTES));
  const seconds = header ? secondsOf(header) : Number.NaN;
  if (header === null || Number.isNaN(seconds)) return null;
  const isLast = header[5] === 'F';
  // containerd removes the carriage return itself, and CRI-O does not.
  const end = isLast && line[line.length - 1] === CARRIAGE_RETURN ? line.length - 1 : line.length;
  const stream = header[4] === 'err' ? STDERR : STDOUT;
  return { seconds, nanos: nanosOf(header), stream, bytes: line.subarray(header[0].length, end), isLast };
}

function parseDocker(line: Buffer): Part | null {
  try {
    const { log, stream, time } = JSON.parse(line.toString());
    const match = DOCKER_TIME.exec(time);
    const seconds = match ? secondsOf(match) : Number.NaN;
    if (typeof log !== 'string' || match === null || Number.isNaN(seconds)) return null;
    const isLast = log.endsWith('\n');
    const bytes = Buffer.from(isLast ? log.slice(0, -1) : log);
    return { seconds, nanos: nanosOf(match), stream: stream === 'stderr' ? STDERR : STDOUT, bytes, isLast };
  } catch {
    return null;
  }
}

/** Most lines have the same second as the line before. */
const latest = { second: '', zone: '', seconds: 0 };

function secondsOf(time: RegExpExecArray): number {
  const { 1: second = '', 3: zone = '' } = time;
  if (second !== latest.second || zone !== latest.zone)
    Object.assign(latest, { second, zone, seconds: Math.max(0, Date.parse(second + zone) / 1000) });
  return latest.seconds;
}

const nanosOf = ({ 2: fraction = '' }: RegExpExecArray): number => Number(fraction.padEnd(9, '0'));

const HEAD_BYTES = 1000;
/** Docker writes the time after up to 16 KiB of text, which JSON can make six times as long. */
const DOCKER_HEAD_BYTES = 128 * 1024;
const HEAD_TIME = new RegExp(`^${TIME}`);

/**
 * Identifies a file by its first line, which has a time in nanoseconds and survives renaming and compression. An inode does neither, and
 * is reused. The result is `SECONDS:CHECKSUM`, or null while that line is incomplete. Throws the errors of the file.
 */
export function headOf(file: Pick<OpenFile, 'read'>): string | null {
  let length = HEAD_BYTES;
  let bytes = file.read(0, length);
  const isDocker = bytes?.[0] === OPENING_BRACE;
  if (isDocker && !bytes?.includes(LINE_FEED)) {
    length = DOCKER_HEAD_BYTES;
    bytes = file.read(0, length);
  }
  const end = bytes?.indexOf(LINE_FEED) ?? -1;
  if (bytes === null || (end < 0 && bytes.length < length)) return null;
  const line = end < 0 ? bytes : bytes.subarray(0, end);
  const time = HEAD_TIME.exec(line.toString('latin1', 0, HEADER_MAX_BYTES));
  const seconds = time ? secondsOf(time) : parsePart(line)?.seconds;
  return `${seconds || 0}:${crc32(line)}`;
}

/** 0 if it is not known. */
export const secondsOfHead = (head: string): number => Number.parseInt(head, 10);
