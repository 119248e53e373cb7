// Files that people send by mistake in place of their text, and the kind that the refusal must name.
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { zipSync } from 'fflate';

const TEXT = Buffer.from('level=info msg=started\nlevel=error msg=declined');

export const BINARY_FILES: readonly (readonly [Buffer, RegExp])[] = [
  [gzipSync(TEXT), /is compressed with gzip/],
  [zstdCompressSync(TEXT), /is compressed with zstd/],
  [Buffer.from(zipSync({ 'app.log': TEXT })), /is a zip/],
  [Buffer.from(`${'app.log'.padEnd(257, '\0')}ustar  \0`), /tar archive/],
  [Buffer.from('LPKSHHRH\0\0\0\0'), /systemd/],
  [Buffer.from('SQLite format 3\0'), /SQLite/],
  [Buffer.from(TEXT.toString(), 'utf16le'), /UTF-16 without a byte order mark/],
];
