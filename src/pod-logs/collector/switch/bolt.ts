// Stored data: the OpenTelemetry Collector keeps its state in files of bbolt, in which this looks up keys (go.etcd.io/bbolt 1.5, internal/common).
// The file is a B+tree of pages. Only its two meta pages have checksums, so each offset is checked before it is used.

/** Gives fewer bytes only at the end of the file. The bytes must stay valid. */
export type Read = (offset: number, length: number) => Buffer;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const BRANCH = 1;
const LEAF = 2;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const META_BYTES = 64;
const BUCKET_BYTES = 16;
const PAGE_MAX_BYTES = 64 * 1024;
const KEY_MAX_BYTES = 32 * 1024;
/** One read of the Collector yields up to 100 lines of 256 KiB. */
const VALUE_MAX_BYTES = 32 * 1024 * 1024;
const DEPTH_MAX = 16;
/** The storage extension uses no other. */
const BUCKET = 'default';

interface Place {
  readonly offset: number;
  readonly length: number;
}

function fnv64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

/** The constructor and the methods throw if the file is damaged. */
export class Bolt {
  readonly #read: Read;
  readonly #pageBytes: number;
  /** The offset of the bucket's root. */
  readonly #root: number;

  constructor(read: Read) {
    this.#read = read;
    const first = this.#metaAt(0);
    this.#pageBytes = first.readUInt32LE(8);
    if (this.#pageBytes > PAGE_MAX_BYTES) throw new Error('its pages are too large');
    // bbolt would fall back on the older one, but that may lack lines which the positions in another file have passed.
    const second = this.#metaAt(this.#pageBytes);
    const latest = first.readBigUInt64LE(48) > second.readBigUInt64LE(48) ? first : second;
    const bucket = this.#find(this.#pageAt(latest, 16), BUCKET);
    if (bucket === null) throw new Error('it has no bucket');
    // A small bucket has no page of its own, and follows its header.
    this.#root = this.#pageAt(this.#bytes(bucket.offset, BUCKET_BYTES), 0) || bucket.offset + BUCKET_BYTES;
  }

  get isEmpty(): boolean {
    return this.#bytes(this.#root, HEADER_BYTES).readUInt16LE(10) === 0;
  }

  get(key: string): Buffer | null {
    const place = this.#find(this.#root, key);
    if (place === null) return null;
    if (place.length > VALUE_MAX_BYTES) throw new Error('a value is too large');
    return this.#bytes(place.offset, place.length);
  }

  #find(root: number, wanted: string): Place | null {
    let offset = root;
    for (let depth = 0; depth < DEPTH_MAX; depth += 1) {
      const node = new TreeNode(this.#read(offset, this.#pageBytes), (from, length) =>
        this.#bytes(offset + from, length),
      );
      const at = node.lastUpTo(wanted);
      if (at < 0) return null;
      const element = node.elementAt(at);
      if (node.isLeaf) {
        const key = node.keyPlaceAt(at);
        const value = { offset: offset + key.offset + key.length, length: element.readUInt32LE(12) };
        return node.keyAt(at) === wanted ? value : null;
      }
      offset = this.#pageAt(element, 8);
    }
    throw new Error('its pages form a circle');
  }

  /** The offset of the page whose number is at this place. */
  #pageAt(bytes: Buffer, at: number): number {
    const offset = Number(bytes.readBigUInt64LE(at)) * this.#pageBytes;
    if (offset > Number.MAX_SAFE_INTEGER / 2) throw new Error('a page is beyond its end');
    return offset;
  }

  #metaAt(offset: number): Buffer {
    const meta = this.#bytes(offset + HEADER_BYTES, META_BYTES);
    if (meta.readUInt32LE(0) !== MAGIC) throw new Error('it is not a file of bbolt');
    if (meta.readUInt32LE(4) !== VERSION)
      throw new Error(`it has the unknown version ${meta.readUInt32LE(4)}`);
    if (meta.readBigUInt64LE(56) !== fnv64(meta.subarray(0, 56))) throw new Error('its checksum is wrong');
    return meta;
  }

  #bytes(offset: number, length: number): Buffer {
    const bytes = this.#read(offset, length);
    if (bytes.length < length) throw new Error('it is too short');
    return bytes;
  }
}

/** A header, a table of elements, and their keys and values. A node with large values goes on beyond its first page. */
class TreeNode {
  readonly isLeaf: boolean;
  readonly #count: number;
  readonly #page: Buffer;
  readonly #read: Read;

  constructor(page: Buffer, read: Read) {
    this.#page = page;
    this.#read = read;
    const header = this.#bytes(0, HEADER_BYTES);
    const kind = header.readUInt16LE(8);
    if (kind !== LEAF && kind !== BRANCH) throw new Error('a page is damaged');
    this.isLeaf = kind === LEAF;
    this.#count = header.readUInt16LE(10);
  }

  /** The index of the last key that is not greater, or -1. */
  lastUpTo(key: string): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.keyAt(middle) <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  elementAt(at: number): Buffer {
    return this.#bytes(HEADER_BYTES + at * ELEMENT_BYTES, ELEMENT_BYTES);
  }

  /** An element has the key's distance from itself, and its length. In a leaf, flags come before these. */
  keyPlaceAt(at: number): Place {
    const fields = this.elementAt(at).subarray(this.isLeaf ? 4 : 0);
    return {
      offset: HEADER_BYTES + at * ELEMENT_BYTES + fields.readUInt32LE(0),
      length: fields.readUInt32LE(4),
    };
  }

  keyAt(at: number): string {
    const { offset, length } = this.keyPlaceAt(at);
    if (length > KEY_MAX_BYTES) throw new Error('a key is too large');
    return this.#bytes(offset, length).toString('latin1');
  }

  #bytes(from: number, length: number): Buffer {
    return from + length <= this.#page.length
      ? this.#page.subarray(from, from + length)
      : this.#read(from, length);
  }
}
