// The files of the segments: writing to the open one, rolling to a new one, and removing old ones. All calls come from
// a turn of the writer (see writer.ts), so they never overlap.
//
// The open file is extended ahead of the writes with zeros. After a write that lengthens a file, a sync must also store
// the new length, and a journaling file system then commits its journal, which at least doubles the time. A write that
// needs a new block has the same effect, so ahead of small writes the zeros are really written, as in PostgreSQL's
// write-ahead log. When a file is complete, it is truncated to its contents. After a crash the zeros remain, and
// recovery ignores them.

import { type Disk, type DiskFile, vouched } from '../disk/disk.ts';
import { type SegmentFileKind, segmentFile, writeWhole } from '../disk/files.ts';
import type { Content } from './content.ts';
import type { Segment } from './segments.ts';

/** The file is extended by this much at a time. Recovery reads this many zeros in no noticeable time. */
const AHEAD_BYTES = 1024 * 1024;

/** Zeros are written only ahead of small writes, because they double the bytes that go to the disk. */
const SMALL_WRITE_BYTES = 16 * 1024;
const ZEROS_BYTES = 256 * 1024;

interface OpenFile {
  readonly handle: DiskFile;
  readonly segment: Segment;
  /** At least the bytes written. */
  sizeBytes: number;
}

export class SegmentFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #content: Content;
  readonly #segmentSizeBytes: number;
  /** The file that was written last. */
  #open: OpenFile | null = null;

  constructor(disk: Disk, directory: string, content: Content, segmentSizeBytes: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#content = content;
    this.#segmentSizeBytes = segmentSizeBytes;
  }

  /** Returns the file of a segment, open for writing. Creates it if the segment exists only in memory. */
  async of(segment: Segment): Promise<DiskFile> {
    if (this.#open?.segment === segment) return this.#open.handle;
    const handle = segment.hasFile
      ? await this.#disk.open(this.#path(segment), 'write')
      : await this.#roll(segment);
    await this.close();
    this.#open = { handle, segment, sizeBytes: segment.writtenBytes };
    return handle;
  }

  /** Call this before a write to the open file. */
  async lengthen(position: number, sizeBytes: number): Promise<void> {
    const endBytes = position + sizeBytes;
    const open = this.#open;
    if (!open || endBytes <= open.sizeBytes) return;
    if (sizeBytes > AHEAD_BYTES / 2) {
      // The next write of this size would need another extension, and each is a round trip to a thread.
      open.sizeBytes = endBytes;
      return;
    }
    const isSmall = sizeBytes <= SMALL_WRITE_BYTES;
    const aheadBytes = Math.min(endBytes + (isSmall ? ZEROS_BYTES : AHEAD_BYTES), this.#segmentSizeBytes);
    if (aheadBytes > endBytes) await open.handle.extend(aheadBytes, { allocate: isSmall });
    open.sizeBytes = Math.max(aheadBytes, endBytes);
  }

  /** Syncs the open file. Everything in earlier files is already synced. */
  async datasync(): Promise<void> {
    if (this.#open) await vouched(this.#open.handle.datasync());
  }

  /** Closes the open file; the next write reopens it. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#open = null;
    await open?.handle.close();
  }

  /** Removes the zeros after the written bytes. */
  async removeZeros(): Promise<void> {
    const open = this.#open;
    if (!open || open.sizeBytes === open.segment.writtenBytes) return;
    open.sizeBytes = open.segment.writtenBytes;
    await open.handle.truncate(open.sizeBytes);
  }

  /**
   * Makes everything in the earlier segments durable before the file of the next one exists, so that recovery can treat
   * every segment but the last as complete. Can be repeated after it failed because the disk was full.
   */
  async #roll(segment: Segment): Promise<DiskFile> {
    await this.removeZeros();
    await this.datasync();
    const sealed = this.#content.segments.before(segment);
    if (sealed?.index) await this.#save(sealed, 'index', sealed.index.encode());
    if (sealed?.runs) await this.#save(sealed, 'topics', sealed.runs.encode(sealed));
    if (segment.unsavedSnapshot) await this.#save(segment, 'producers', await segment.unsavedSnapshot());
    const handle = await this.#disk.open(this.#path(segment), 'create');
    await vouched(handle.datasync());
    await vouched(this.#disk.syncDirectory(this.#directory));
    segment.unsavedSnapshot = null;
    if (sealed) {
      sealed.index = null;
      sealed.runs = null;
    }
    return handle;
  }

  #save({ base }: Segment, kind: SegmentFileKind, bytes: Buffer): Promise<void> {
    return writeWhole(this.#disk, this.#directory, segmentFile(base, kind), bytes);
  }

  #path({ base }: Segment): string {
    return `${this.#directory}/${segmentFile(base, 'log')}`;
  }

  /** Truncates a segment's file to the bytes that count as written, and syncs it. Later batches continue there. */
  async truncate(segment: Segment): Promise<void> {
    if (!segment.hasFile) return;
    await this.#remove(segment, 'index');
    const file = await this.of(segment);
    // The file may be longer even if nothing was truncated: a failed write may have left some bytes.
    if ((await file.size()) > segment.writtenBytes) await file.truncate(segment.writtenBytes);
    if (this.#open) this.#open.sizeBytes = segment.writtenBytes;
    await this.datasync();
  }

  /**
   * Removes the files of a segment, durably. When two segments are removed one after the other, a crash must not bring
   * back only the first: that would leave a gap.
   */
  async remove(segment: Segment): Promise<void> {
    if (!segment.hasFile) return;
    if (this.#open?.segment === segment) await this.close();
    await this.#remove(segment, 'log');
    await vouched(this.#disk.syncDirectory(this.#directory));
    await this.#remove(segment, 'index');
    await this.#remove(segment, 'producers');
    if (!this.#content.tables.topics.isPlain) await this.#remove(segment, 'topics');
  }

  #remove({ base }: Segment, kind: SegmentFileKind): Promise<void> {
    return this.#disk.remove(`${this.#directory}/${segmentFile(base, kind)}`);
  }
}
