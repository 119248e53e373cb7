// A random life of one node: containers print and rotate, the collector is killed, its disk fails, and responses are lost.
import assert from 'node:assert/strict';
import { Random } from '../../support/random.ts';
import { DiskError } from './disks.ts';
import { droppedIn, isNotice, pathOf, SimulatedNode, topic } from './node.ts';

const STREAMS = ['stdout', 'stderr'];
const PART_CHARS = 16_384;

class Printer {
  printed = { stdout: [], stderr: [] };
  /** What the runtime has yet to write. It may stop anywhere in a line. */
  pending = Buffer.alloc(0);
  /** The pauses within lines put its times ahead of the node's, as if the collector were reading a backlog. */
  aheadMs = 0;
  isDeleted = false;
  /** Whether the collector has ended while the files of this deleted pod were not stored yet. */
  isForfeit = false;
  /** Whether a file may have been deleted of which the collector had no record. */
  isUnseen = false;

  constructor(node, random, name, floods) {
    Object.assign(this, { node, random, name, floods });
    this.path = pathOf(name, random.pick(['shop', 'system']));
    this.isDocker = random.chance(0.25);
    node.files.create(this.path);
  }

  print() {
    const { random } = this;
    const streams = STREAMS.map((stream) =>
      Array.from({ length: random.below(random.pick([3, this.floods ? 600 : 40])) }, () =>
        this.#event(stream),
      ).flat(),
    );
    const lines = [];
    while (streams.some(({ length }) => length > 0))
      lines.push(...random.pick(streams).splice(0, random.whole(1, 6)));
    // The times rise through a file, as in a real one, because the collector orders rotated files by their first times.
    this.pending = Buffer.concat([this.pending, ...lines.map((stamp) => stamp())]);
    this.write(random.chance(0.6) ? this.pending.length : random.below(this.pending.length));
  }

  write(count = this.pending.length) {
    this.node.files.append(this.path, this.pending.subarray(0, count));
    this.pending = this.pending.subarray(count);
  }

  /** The runtime changes files between two of its lines, which may be the parts of one line of the container. */
  rotate(maxFiles) {
    this.write(this.pending.indexOf('\n') + 1);
    const { files, queue } = this.node;
    if (files.stat(this.path).sizeBytes === 0) return;
    const isKnown = queue.positions.get(this.path.replace('/pods/', ''))?.files.length > 0;
    this.isUnseen ||= !isKnown && files.rotationsOf(this.path).length > maxFiles - 2;
    this.node.rotate(this.path, maxFiles);
  }

  #event(stream) {
    const { random } = this;
    const id = () => `<${this.name} ${stream} ${this.printed[stream].length}>`;
    const one = (text, partSize?) => {
      this.printed[stream].push(text);
      return partSize ? this.#shortParts(text, stream, partSize) : this.#parts(text, stream);
    };
    if (random.chance(0.002))
      return one(id().padEnd(random.whole(20_000, 700_000), random.pick(['x', 'word '])));
    if (random.chance(0.02)) return one(`${id()} ${'. 日,'.repeat(random.below(30))}`, random.whole(1, 12));
    if (random.chance(0.1)) return one(`{"msg":"${id()}"}`);
    if (random.chance(0.8)) return one(`INFO ${id()} ${'é'.repeat(random.below(random.pick([10, 900])))}`);
    return [
      ...one(`java.io.IOException: ${id()}`),
      ...one(`\tat a.B(B.java:1) ${id()}`),
      ...one(`\tat a.C(C.java:2) ${id()}`),
    ];
  }

  #parts(text, stream) {
    // containerd can be set to never split a line.
    const size = !this.isDocker && this.random.chance(0.3) ? text.length : PART_CHARS;
    return Array.from({ length: Math.ceil(text.length / size) }, (_, at) => {
      const part = text.slice(at * size, (at + 1) * size);
      return () => this.#written(part, stream, (at + 1) * size >= text.length);
    });
  }

  /** CRI-O makes a part of each write. */
  #shortParts(text, stream, size) {
    const parts = text.match(new RegExp(`.{1,${size}}`, 'g')).map((part) => () => {
      this.aheadMs += this.random.pick([0, 0, 500, 3000]);
      return this.#written(part, stream, false);
    });
    return [...parts, () => this.#written('', stream, true)];
  }

  #written(part, stream, isLast) {
    const line = this.node.line(part, stream, isLast ? 'F' : 'P', this.aheadMs);
    if (!this.isDocker) return line;
    const time = line.toString('latin1', 0, line.indexOf(' '));
    return Buffer.from(`${JSON.stringify({ log: isLast ? `${part}\n` : part, stream, time })}\n`);
  }
}

/** With `losesFiles`, the kubelet keeps few files, and the collector few deleted ones. Returns counts of what has happened. */
export function playStory(seed, { steps = 300, losesFiles = false, isLimited = false } = {}) {
  const random = new Random(seed);
  const limits = {
    batchBytes: random.pick([5000, 200_000]),
    deletedBytes: losesFiles ? random.pick([0, 150_000]) : Infinity,
    heldChars: random.pick([1000, 2 ** 24]),
  };
  const topics = [topic('pods', ['*'], ['system']), topic('system', ['system'])];
  const queueBytes = random.pick([30_000, 2 ** 28]);
  const node = new SimulatedNode({
    limits,
    settings: { topics, queueBytes, multiline: random.chance(0.7) },
  });
  const changeLimit = () => {
    const bytesPerMinute = random.pick([65_536, 65_536, 300_000, 0]);
    if (isLimited) node.settings.rateLimits = [{ pods: '*/*', bytesPerMinute }];
  };
  if (isLimited) changeLimit();
  node.start();
  const printers = [];
  const counts = { kills: 0, notices: 0, records: 0 };
  const fates = ['refused', 'unsynced', 'killed before', 'killed after'];
  node.store.fate = () => (random.chance(0.04) ? random.pick(fates) : 'done');
  const end = ({ isGraceful = false } = {}) => {
    if (isGraceful) node.stop();
    counts.kills += 1;
    node.kill();
    node.store.reopen(() => random.chance(0.5));
    if (isLimited && random.chance(0.3)) changeLimit();
    for (const printer of printers) printer.isForfeit ||= printer.isDeleted;
  };
  const living = () => printers.filter(({ isDeleted }) => !isDeleted);
  const actions = [
    [
      2,
      () =>
        living().length < 4 && printers.push(new Printer(node, random, `pod${printers.length}`, isLimited)),
    ],
    [20, () => living().length > 0 && random.pick(living()).print()],
    [
      losesFiles ? 12 : 6,
      () => living().length > 0 && random.pick(living()).rotate(losesFiles ? 3 : Infinity),
    ],
    [0.5, () => living().length > 0 && node.collector && remove(node, random.pick(living()))],
    [12, () => node.collector && node.poll()],
    [20, () => node.collector && node.work(random.whole(1, 8))],
    [
      20,
      () =>
        node.collector &&
        !node.isDown &&
        node.sendOn(random.pick(topics).name + random.pick(['', '', '#deferred']), {
          losesResponse: random.chance(0.2),
        }),
    ],
    [1, () => Object.assign(node, { isDown: !node.isDown && random.chance(0.6) })],
    [1, () => Object.assign(node, { nowMs: node.nowMs + 6000 })],
    [0.5, () => node.collector?.hurry()],
    [1.5, () => node.collector && end()],
    [0.5, () => node.collector && end({ isGraceful: true })],
    [8, () => node.collector || tryStart(node)],
  ];
  const weighted = actions.flatMap(([weight, action]) => Array(2 * weight).fill(action));
  for (let step = 0; step < steps; step += 1) {
    random.pick(weighted)();
    if (node.store.isKilled) end();
  }
  node.store.fate = () => 'done';
  node.isDown = false;
  for (const printer of living()) printer.write();
  if (node.collector === null) node.start();
  node.run();
  // A debt and the last notice take minutes.
  for (let minute = 0; isLimited && minute < 20; minute += 1)
    Object.assign(node, { nowMs: node.nowMs + 60_000 }).run(1000);
  for (const printer of printers) (isLimited ? checkLimited : check)(node, printer, losesFiles);
  counts.notices = node.stored.filter(({ text }) => isNotice(text) || droppedIn(text)).length;
  counts.records = node.stored.length;
  checkEnd(node);
  return counts;
}

function tryStart(node) {
  try {
    node.start();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}

/** The kubelet deletes the files some time after the container has ended. */
function remove(node, printer) {
  printer.write();
  node.poll();
  node.files.removeAll(printer.path);
  printer.isDeleted = true;
}

function check(node, printer, losesFiles) {
  const { name, printed, isForfeit } = printer;
  const hasNotice = node.textsOf(name).some(isNotice);
  if (!losesFiles && !isForfeit) assert.ok(!hasNotice, `${name} has a false notice`);
  for (const stream of STREAMS) {
    const texts = node.textsOf(name, stream).filter((text) => !isNotice(text));
    // Where records end depends on the timing, but their text does not.
    const stored = texts.join('').replaceAll('\n', '');
    const all = printed[stream].join('');
    if (stored === all) continue;
    // A notice stays between the pieces around its gap, which could otherwise form another line's number.
    const isMeant = (one) => one.pod === name && (one.stream === stream || isNotice(one.text));
    const withGaps = node.stored.filter(isMeant).map(({ text }) => text.replaceAll('\n', ''));
    const numbers = [...withGaps.join('').matchAll(/<\w+ \w+ (\d+)>/g)].map(([, number]) => Number(number));
    const at = numbers.findIndex((number, index) => index > 0 && number <= numbers[index - 1]);
    assert.equal(at, -1, `${name} ${stream} has line ${numbers[at]} after ${numbers[at - 1]}`);
    assert.ok(stored.length < all.length, `${name} ${stream} has too much text`);
    if (isForfeit) continue;
    assert.ok(losesFiles, `${name} ${stream} has lost ${all.length - stored.length} characters`);
    assert.ok(hasNotice || printer.isUnseen, `${name} ${stream} has lost lines without a notice`);
  }
}

/** Each byte is stored once or reported once, and the end of each stream is stored. */
function checkLimited(node, { name, printed, isForfeit }) {
  const notices = node.textsOf(name).flatMap((text) => droppedIn(text) ?? []);
  const total = (key) => notices.reduce((sum, notice) => sum + notice[key], 0);
  let extraBytes = total('bytes');
  for (const stream of STREAMS) {
    const texts = node.textsOf(name, stream).filter((text) => !isNotice(text) && !droppedIn(text));
    const numbers = Array.from(texts.join('|').matchAll(/<\w+ \w+ (\d+)>/g), ([, number]) => Number(number));
    assert.ok(
      numbers.every((number, at) => at === 0 || number > numbers[at - 1]),
      `${name} ${stream} repeats a line`,
    );
    const [stored, all] = [texts.join('').replaceAll('\n', ''), printed[stream].join('')];
    extraBytes += Buffer.byteLength(stored) - Buffer.byteLength(all);
    assert.ok(isForfeit || stored.endsWith(all.slice(-60_000)), `${name} ${stream} lacks its last lines`);
  }
  if (isForfeit) return;
  assert.ok(!node.textsOf(name).some(isNotice), `${name} has a false notice`);
  // A dropped record has the line feeds between its joined lines.
  const feedsMax = node.settings.multiline ? total('lines') - notices.length : 0;
  assert.ok(extraBytes >= 0 && extraBytes <= feedsMax, `${name} has ${extraBytes} bytes too many`);
}

/** A restart repeats nothing, and nothing stays behind when the pods are gone. */
function checkEnd(node) {
  const count = node.stored.length;
  node.start().run(3000);
  node.files.removeAll('/');
  node.run();
  assert.deepEqual(
    node.stored.slice(count).map(({ text }) => text.slice(0, 200)),
    [],
  );
  assert.deepEqual(
    [node.files.openCount, node.queue.positions.size, node.warnings, node.damages],
    [0, 0, [], []],
  );
  assert.ok(node.store.files.size <= 102);
}
