// The built-in collector on a simulated node, one fault at a time. test/simulation/collector.test.ts mixes them.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  attributeIn,
  isNotice,
  pathOf,
  SimulatedNode,
  START_MS,
  topic,
} from '../../../simulation/collector/node.ts';

const WEB = pathOf('web');
const numbered = (name: string, count: number, from = 0, chars = 0) =>
  Array.from({ length: count }, (_, at) => `${name} ${from + at}`.padEnd(chars, '.'));
/** Shortens each notice to the start of its reason and its size. */
const shown = (node, pod = 'web') =>
  node
    .textsOf(pod)
    .map((text) =>
      isNotice(text) ? text.replace(/.*lost: (.{24}).*?(?: lost_bytes=(\d+))?$/, 'LOST $1 $2').trim() : text,
    );

describe('fairness', () => {
  test('beside a flood and slow loggers, a quiet pod and a Job wait for a few requests', () => {
    const node = new SimulatedNode().start();
    node.print(pathOf('quiet'), numbered('old', 3000));
    node.run(1000);
    node.print(WEB, numbered('flood', 60_000, 0, 200));
    const step = () => {
      node.poll();
      node.work();
      node.send();
    };
    for (let count = 0; count < 3; count += 1) step();
    node.print(pathOf('quiet'), ['new']);
    node.print(pathOf('job'), numbered('job', 1500, 0, 100));
    node.poll();
    node.files.removeAll(pathOf('job'));
    for (let count = 0; count < 4; count += 1) step();
    assert.equal(node.textsOf('quiet').at(-1), 'new');
    assert.equal(node.textsOf('job').length, 1500);
    assert.ok(node.textsOf('web').length < 20_000);
    assert.equal(node.collector.backlog, 1);
    assert.equal(node.run().textsOf('web').length, 60_000);
    assert.equal(node.collector.backlog, 0);
  });

  test('while the loggers are down, all containers share the queue up to its limit', () => {
    const node = new SimulatedNode({ settings: { queueBytes: 3_000_000 } }).start();
    node.isDown = true;
    for (const pod of ['a', 'b', 'c']) node.print(pathOf(pod), numbered(pod, 10_000, 0, 200));
    node.run();
    assert.ok(node.queue.bytesOf('pods') >= 3_000_000 && node.queue.bytesOf('pods') < 3_700_000);
    while (node.send());
    const counts = ['a', 'b', 'c'].map((pod) => node.textsOf(pod).length);
    assert.ok(Math.max(...counts) - Math.min(...counts) < 300, String(counts));
  });

  test('a topic that takes nothing does not stop another', () => {
    const topics = [topic('pods', ['*'], ['system']), topic('system', ['system'])];
    const node = new SimulatedNode({ settings: { topics } }).start();
    node.print(WEB, numbered('flood', 20_000, 0, 200));
    node.print(pathOf('dns', 'system'), numbered('dns', 20_000, 0, 200));
    for (let count = 0; count < 20; count += 1) {
      node.poll();
      node.work();
      node.send('system');
    }
    assert.deepEqual([node.textsOf('web').length, node.textsOf('dns').length], [0, 20_000]);
  });

  test('a day-long outage keeps the files of the queue within its limit', () => {
    const node = new SimulatedNode({ settings: { queueBytes: 400_000 } }).start();
    node.isDown = true;
    const lines = numbered('line', 1440);
    for (const line of lines) {
      node.print(WEB, [line]);
      node.nowMs += 59_000;
      node.run(1000);
    }
    assert.ok(node.store.files.size < 210, `${node.store.files.size} files`);
    node.start().isDown = false;
    assert.deepEqual(node.run().textsOf('web'), lines);
  });

  test('a silent stream does not wait for the end of the other one’s flood', () => {
    const node = new SimulatedNode({ settings: { multiline: true } }).start();
    node.print(WEB, ['failed'], 'stderr');
    node.nowMs += 4000;
    node.print(WEB, numbered('flood', 5000, 0, 200));
    assert.ok(node.run().textsOf('web').indexOf('failed') < 500);
  });
});

describe('losses', () => {
  test('deleted files are given up, largest backlog first, with their exact size', () => {
    const node = new SimulatedNode({ limits: { deletedBytes: 100_000 } }).start();
    node.print(WEB, ['first']);
    node.run(1000);
    const lost = Buffer.concat(numbered('lost', 3000).map((text) => node.line(text)));
    node.files.append(WEB, lost);
    node.print(pathOf('job'), ['done']);
    node.rotate(WEB);
    node.print(WEB, ['next']);
    node.poll();
    node.files.removeAll(`${WEB}.`);
    node.files.removeAll(pathOf('job'));
    node.poll();
    assert.ok(node.files.deletedOpenBytes < 100);
    assert.deepEqual(shown(node.run()), ['first', `LOST the collector was too fa ${lost.length}`, 'next']);
    assert.deepEqual(node.textsOf('job'), ['done']);
  });

  test('Jobs that end while the queue is full keep a bounded number of files open', () => {
    const node = new SimulatedNode({
      settings: { queueBytes: 0 },
      limits: { deletedBytes: 2 ** 20 },
    }).start();
    for (const job of numbered('job', 50)) {
      node.print(pathOf(job), ['done']);
      node.run(500).files.removeAll('/');
    }
    assert.equal(node.run().files.openCount, 16);
    assert.equal(node.stored.filter(({ text }) => isNotice(text)).length, 34);
  });

  test('a deleted file is exchanged for its compressed copy, and nothing is lost', () => {
    const node = new SimulatedNode({ limits: { deletedBytes: 0 } }).start();
    const lines = numbered('line', 50_000, 0, 200);
    node.print(WEB, lines);
    node.poll();
    node.work(100);
    for (const text of ['second', 'third']) {
      node.rotate(WEB);
      node.print(WEB, [text]);
    }
    node.poll();
    assert.equal(node.files.deletedOpenBytes, 0);
    assert.deepEqual(node.run().textsOf('web'), [...lines, 'second', 'third']);
  });

  test('a file that was deleted while the collector was down gets one notice, with the time of the last line', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().stop();
    for (const text of ['lost', 'second', 'third']) {
      node.print(WEB, [text]);
      node.rotate(WEB, 3);
    }
    node.start().run().start().run();
    assert.deepEqual(shown(node), ['first', 'LOST a log file was deleted b', 'second', 'third']);
    assert.equal(node.stored[1].seconds, START_MS / 1000);
  });

  test('a pod that was deleted while the collector was down gets a notice only if it had unread lines', () => {
    const node = new SimulatedNode({ settings: { queueBytes: 1 } }).start();
    node.print(pathOf('idle'), ['only']);
    node.run();
    node.isDown = true;
    node.print(WEB, ['queued']);
    node.run();
    const unread = node.line('unread');
    node.files.append(WEB, unread);
    node.run().files.removeAll('/');
    node.start().isDown = false;
    assert.deepEqual(shown(node.run()), ['queued', `LOST the log files were delet ${unread.length}`]);
    assert.deepEqual(node.textsOf('idle'), ['only']);
  });

  test('a stop saves the rest of a deleted pod and the lines that wait for a trace', () => {
    const node = new SimulatedNode({ settings: { multiline: true } }).start();
    const job = numbered('job', 5000, 0, 200);
    node.print(pathOf('job'), job);
    node.print(WEB, ['held']);
    node.poll();
    node.files.removeAll(pathOf('job'));
    node.stop();
    node.files.removeAll('/');
    node.start().run();
    assert.deepEqual([node.textsOf('job'), node.textsOf('web')], [job, ['held']]);
  });

  for (const limit of ['recordLimit', 'requestLimit'])
    test(`a record above the loggers’ ${limit} becomes a notice, and blocks no other`, () => {
      const node = Object.assign(new SimulatedNode(), { [limit]: 2000 }).start();
      const lines = numbered('line', 200);
      node.print(WEB, lines.toSpliced(50, 0, 'x'.repeat(3000)));
      node.print(pathOf('other'), ['y'.repeat(1000)]);
      const texts = shown(node.run());
      assert.deepEqual(
        texts.filter((text) => !text.startsWith('LOST')),
        lines,
      );
      assert.deepEqual(
        texts.filter((text) => text.startsWith('LOST')),
        ['LOST the loggers rejected a r 3000'],
      );
      assert.deepEqual(node.textsOf('other'), ['y'.repeat(1000)]);
    });

  test('a rejected notice causes no further one', () => {
    const node = Object.assign(new SimulatedNode(), { recordLimit: 10 }).start();
    node.print(WEB, ['short', 'far too long']);
    assert.deepEqual(node.run().textsOf('web'), ['short']);
  });
});

describe('odd files', () => {
  for (const [cause, stepMs] of [
    ['daylight saving time ends', 0],
    ['the clock steps back', -3_600_000],
  ])
    test(`no file is read twice when the names of rotations go back because ${cause}`, () => {
      const node = new SimulatedNode().start();
      const names = ['022000', '024000', '025500', '021000', '021500'];
      for (const [at, name] of names.entries()) {
        const { nowMs } = node;
        node.nowMs += at < 3 ? 0 : stepMs;
        node.print(WEB, [name]);
        node.nowMs = nowMs;
        node.run().files.rename(WEB, `${WEB}.20261025-${name}`);
        if (at === 3) node.start();
      }
      node.print(WEB, ['live']);
      assert.deepEqual(node.run().start().run().textsOf('web'), [...names, 'live']);
    });

  test('files that were rotated while the collector was down are read in the order of their lines', () => {
    const node = new SimulatedNode();
    for (const name of ['025500', '021000']) {
      node.nowMs += 900_000;
      node.print(`${WEB}.20261025-${name}`, [name]);
    }
    assert.deepEqual(node.start().run().textsOf('web'), ['025500', '021000']);
  });

  test('zeros, garbage and a torn last line', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.files.append(
      WEB,
      Buffer.concat([Buffer.alloc(100), node.line('after zeros'), Buffer.from('garbage\n')]),
    );
    node.files.append(WEB, node.line('torn line').subarray(0, -6));
    node.run().start().run();
    assert.deepEqual(shown(node), ['first', 'after zeros', 'LOST a log file is not in the 108']);
    node.files.removeAll('/');
    assert.equal(node.run().textsOf('web').at(-1), 'torn');
  });

  test('garbage after a held line is reported once, although a restart reads it again', () => {
    const node = new SimulatedNode({ settings: { multiline: true } }).start();
    node.print(WEB, ['held']);
    node.files.append(WEB, 'garbage\n');
    assert.deepEqual(shown(node.run(500).start().run()), ['LOST a log file is not in the 8', 'held']);
  });

  test('a power cut leaves a file shorter than its position', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, numbered('line', 10));
    node.run().kill();
    const file = node.files.paths.get(WEB);
    file.bytes = file.bytes.subarray(0, file.bytes.indexOf('line 4\n') + 7);
    node.start().run().print(WEB, ['new']);
    assert.deepEqual(node.run().textsOf('web'), [...numbered('line', 10), 'new']);
  });

  test('a power cut empties the live file: the earlier files are not read again', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().rotate(WEB);
    node.print(WEB, ['second']);
    node.run().kill();
    node.files.paths.get(WEB).bytes = Buffer.alloc(0);
    node.start().run().start().run();
    assert.deepEqual(shown(node), ['first', 'second', 'LOST a log file was deleted b']);
  });

  test('a truncated .gz gives its first lines and a notice, and the later files follow', () => {
    const node = new SimulatedNode();
    const lines = numbered('line', 20_000);
    const packed = gzipSync(Buffer.concat(lines.map((text) => node.line(text))));
    node.files.create(`${WEB}.20260131-110000.gz`, packed.subarray(0, packed.length / 2));
    node.files.create(`${WEB}.20260131-113000.gz`, Buffer.from('no gzip'));
    node.print(WEB, ['live']);
    const texts = shown(node.start().run().start().run());
    assert.ok(texts.length > 8000);
    const notice = 'LOST the rest of a log file i';
    assert.deepEqual(texts, [...lines.slice(0, texts.length - 3), notice, notice, 'live']);
  });

  test('a file that is emptied in place is read from its start, even if it has grown again', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().files.paths.get(WEB).bytes = Buffer.alloc(0);
    node.print(WEB, ['second', 'third']);
    assert.deepEqual(shown(node.run()), ['first', 'LOST a log file was truncated', 'second', 'third']);
  });

  test('a read error is reported, stops no other container, and loses nothing', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().files.paths.get(WEB).failure = new Error('EIO');
    node.print(WEB, ['second']);
    node.print(pathOf('other'), ['other']);
    assert.deepEqual(node.run().textsOf('other'), ['other']);
    assert.match(node.warnings[0], /cannot read a log file: shop_web_0a\/app\/0.log: EIO/);
    node.files.paths.get(WEB).failure = null;
    assert.deepEqual(node.run().textsOf('web'), ['first', 'second']);
  });

  test('a directory that cannot be listed is not taken for deleted', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().files.list = () => assert.fail('EMFILE');
    delete node.run().files.list;
    assert.deepEqual(node.run().textsOf('web'), ['first']);
  });

  test('the runtime’s late write to a rotated file stays before the new file', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    node.run().rotate(WEB);
    node.print(WEB, ['third']);
    node.run(500).print(node.files.rotationsOf(WEB)[0], ['second']);
    assert.deepEqual(node.run().textsOf('web'), ['first', 'second', 'third']);
  });

  test('equal lines with one time all stay, each in a request of its own', () => {
    const node = new SimulatedNode({ dateMs: () => START_MS }).start();
    const line = node.line('same');
    for (let count = 0; count < 3; count += 1) node.run(2000).files.append(WEB, line);
    assert.deepEqual(node.run().textsOf('web'), ['same', 'same', 'same']);
  });

  test('an endless line is cut between characters, and control characters into records that the loggers take', () => {
    const node = new SimulatedNode().start();
    const bytes = Buffer.from('日'.repeat(200_000));
    for (let at = 0; at < bytes.length; at += 16_384)
      node.files.append(WEB, node.line(bytes.subarray(at, at + 16_384), 'stdout', 'P'));
    node.print(pathOf('binary'), ['\x01'.repeat(250_000)]);
    assert.equal(node.run().textsOf('web').join(''), bytes.toString());
    assert.equal(node.textsOf('web').length, 3);
    assert.deepEqual(
      node.textsOf('binary').map(({ length }) => length),
      [131_072, 118_928],
    );
  });

  test('the lines that all containers hold back are bounded', () => {
    const node = new SimulatedNode({ limits: { heldChars: 25_000 } }).start();
    for (const [pod, chars] of Object.entries({ small: 10, large: 16_000, medium: 10_000 }))
      node.files.append(pathOf(pod), node.line('x'.repeat(chars), 'stdout', 'P'));
    assert.deepEqual(
      node.run(2000).stored.map(({ pod }) => pod),
      ['large'],
    );
  });
});

describe('the state directory', () => {
  test('while the disk is full, lines wait in their files, and the queue is still sent', () => {
    const node = new SimulatedNode().start();
    node.isDown = true;
    node.print(WEB, ['queued']);
    node.run().store.fate = (kind) => (kind === 'write' ? 'refused' : 'done');
    const lines = numbered('line', 10_000, 0, 200);
    node.print(WEB, lines);
    node.isDown = false;
    assert.deepEqual(node.run().textsOf('web'), ['queued']);
    assert.equal(node.collector.backlog, 1);
    node.store.fate = () => 'done';
    assert.deepEqual(node.run().textsOf('web'), ['queued', ...lines]);
  });

  test('a damaged request is reported, and the later ones are sent', () => {
    const node = new SimulatedNode().start();
    node.isDown = true;
    for (const text of ['first', 'second']) node.run().print(WEB, [text]);
    const [bytes] = node.run().store.files.values();
    bytes[bytes.length - 3] ^= 1;
    node.start().isDown = false;
    assert.deepEqual(node.run().textsOf('web'), ['second']);
    assert.deepEqual(node.damages, ['000000000001.batch is damaged, and 1 records are lost']);
  });

  test('damaged positions are reported, and the files are read again', () => {
    const node = new SimulatedNode().start();
    node.print(WEB, ['first']);
    for (const bytes of node.run().store.files.values()) bytes.fill(0);
    assert.deepEqual(node.start().run().textsOf('web'), ['first', 'first']);
    assert.match(node.damages[0], /is skipped, so lines may be lost or repeated/);
  });

  test('a batch has only the positions that changed, and a snapshot replaces old batches', () => {
    const node = new SimulatedNode().start();
    for (const pod of numbered('pod', 50)) node.print(pathOf(pod), ['started']);
    const lines = numbered('line', 250);
    for (const line of lines) node.run(1000).print(WEB, [line]);
    const sizes = [...node.run().store.files]
      .filter(([name]) => name.endsWith('.batch'))
      .map(([, { length }]) => length);
    assert.ok(sizes.length < 100 && Math.max(...sizes) < 400, String(sizes));
    assert.equal(node.start().run().stored.length, 300);
  });

  test('the positions of an unsent batch do not replace the later ones of a snapshot', () => {
    const node = new SimulatedNode().start();
    node.isDown = true;
    const lines = numbered('line', 100);
    for (const line of lines) {
      node.print(WEB, [line]);
      node.run(5000);
    }
    node.settings.topics = [topic('other')];
    node.start().isDown = false;
    for (const line of numbered('other', 100)) {
      node.print(WEB, [line]);
      node.nowMs += 1000;
      node.poll();
      node.work();
      node.send('other');
    }
    node.poll();
    assert.equal(node.start().run().stored.length, 200);
  });

  test('a namespace that moves to another topic repeats nothing, and its queue goes to the former one', () => {
    const node = new SimulatedNode().start();
    node.isDown = true;
    node.print(WEB, ['first']);
    node.run().print(WEB, ['second']);
    node.settings.topics = [topic('other')];
    node.start().isDown = false;
    assert.deepEqual(
      node.run().stored.map((one) => `${one.topic} ${one.text}`),
      ['pods first', 'other second'],
    );
  });
});

describe('pods', () => {
  const podsOf = (known) => ({ find: (directory) => known[directory], absentMs: () => null });

  test('a pod that has opted out gets no notice', () => {
    const node = new SimulatedNode({ pods: podsOf({ shop_web_0a: { 'dlog.collect': 'false' } }) }).start();
    node.files.append(WEB, 'garbage\n');
    assert.deepEqual(node.run().stored, []);
  });

  test('excluded containers are not opened, and lines are excluded after joining and before masking', () => {
    const node = new SimulatedNode({
      settings: { excludeContainers: ['istio-*'], multiline: true },
      excludedIn: () => (text) => /^GET \/healthz$/.test(text),
      mask: (text) => text.replace('healthz', '***'),
    }).start();
    node.print(pathOf('web', 'shop', 'istio-proxy'), ['noise']);
    node.print(WEB, ['GET /healthz', 'GET /healthz', '\tat a.B(B.java:1)']);
    assert.deepEqual(
      [node.run().textsOf('web'), node.files.openCount],
      [['GET /***\n\tat a.B(B.java:1)'], 1],
    );
    assert.ok(![...node.store.files.values()].some((bytes) => bytes.includes('healthz')));
  });

  test('only its own heartbeat is sent as one, also from a namespace that is not collected', () => {
    const node = new SimulatedNode({ settings: { topics: [topic('pods', ['shop'])] } }).start();
    const beat =
      '{"level":30,"time":1,"id":"collector","event":"heartbeat","msg":"the collector is running"}';
    node.print(pathOf('collector-x', 'logs', 'collector'), [beat, 'own line']);
    node.print(pathOf('collector-x', 'shop', 'collector'), [beat]);
    assert.deepEqual(
      node.run().stored.map(({ resource }) => attributeIn(resource, 'dlog.heartbeat')),
      ['true'],
    );
  });
});
