// The warning of a cluster that waits for a choice: when it appears, and which commands it gives.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { choiceCheck } from '../../../src/logger/restore-choice.ts';
import * as code from '../../../src/storage/bucket/index.ts';
import { Story } from '../consensus/replica/story.ts';

const URL = 's3://logs/a';
const ALL = ['a', 'b', 'c'];
const MINUTE_MS = 60_000;
const PLAIN = { cluster: 'c', helmRelease: '' };
const HELM = {
  cluster: 'c',
  helmRelease: 'logs',
  namespace: 'ops',
  podSelector: 'app=logger',
  consulPodSelector: 'app=consul',
  statefulSet: 'logs-dlog',
};

const backupOf = (ageMs: number, name = 'log-1') => ({
  url: URL,
  backup: {
    key: `${name}/backups/1.json.gz`,
    timeMs: Date.now() - ageMs,
    origin: null,
    partitions: [{ end: 100 }],
  },
});

const member = (id: string, volume = 'new') => ({ id, uid: `${id}-${volume}` });

/** The state of the logger a, whose volume is new. */
const stateOf = ({ members = [], connected = [], seen = { session: null } } = {}) => ({
  seen,
  membersSeen: members,
  config: { self: member('a') },
  links: new Map(connected.map((peer, link) => [link, { peer }])),
});

const messageOf = (choices, install = PLAIN, state = stateOf()) =>
  choiceCheck(
    { code, url: URL },
    () => choices,
    () => state,
    install,
  ).find();

test('it names the backup and its age, and the Helm command for either choice', () => {
  const message = messageOf([backupOf(3 * MINUTE_MS)], HELM);
  assert.ok(
    message.includes(`${URL}/log-1/backups/1.json.gz (taken 3 minutes ago, record count 100)`),
    message,
  );
  assert.deepEqual(
    message.match(/`.+?`/g),
    ['true', 'false'].map(
      (choice) =>
        `\`helm upgrade logs CHART -n ops --reuse-values --set bucket.autoRestore=${choice} && kubectl delete pod -n ops -l app=logger\``,
    ),
  );
});

test('the age changes at most once a minute, because each new message is logged', () => {
  const ages = [-5, 0.9, 1, 119, 120, 47 * 60, 72 * 60].map(
    (minutes) => /taken (.+?),/.exec(messageOf([backupOf(minutes * MINUTE_MS)]))[1],
  );
  assert.deepEqual(ages, [
    'less than a minute ago',
    'less than a minute ago',
    '1 minute ago',
    '119 minutes ago',
    '2 hours ago',
    '47 hours ago',
    '3 days ago',
  ]);
});

test('of many logs it lists the newest, and asks for a URL', () => {
  const message = messageOf([5, 4, 3, 2, 1].map((age) => backupOf(age * MINUTE_MS, `log-${age}`)));
  assert.deepEqual(message.match(/log-\d/g), ['log-1', 'log-2', 'log-3']);
  assert.match(
    message,
    /dlog bucket list s3:\/\/logs\/a.*DLOG_RESTORE_FROM=BACKUP_URL.*DLOG_AUTO_RESTORE=false/,
  );
  assert.doesNotMatch(message, /=true/);
});

test('it offers no choice while any member may have the log', () => {
  const members = ALL.map((id) => member(id, 'old'));
  const replaced = [member('b'), member('c')];
  const states = {
    'Consul has not responded': { seen: null },
    'a member has its volume': { members, connected: [member('b'), member('c', 'old')] },
    'a member is away': { members, connected: [member('b')] },
    'a leader holds the register': { members, connected: replaced, seen: { session: 's' } },
  };
  for (const [name, state] of Object.entries(states))
    assert.equal(messageOf([backupOf(0)], HELM, stateOf(state)), null, name);
  assert.equal(messageOf([]), null);
  assert.equal(
    messageOf([backupOf(0)], HELM, stateOf({ members, connected: replaced }))
      .match(/`.+?`/g)
      .at(-1),
    '`kubectl exec -n ops logs-dlog-consul-0 -- consul kv delete distributed-logger/c/leader && dlog rebuild a --empty --kube --release ops/logs`',
  );
});

test('loggers that wait elect no leader, and each offers the choice', () => {
  const story = new Story(ALL);
  story.seeds = Object.fromEntries(ALL.map((id) => [id, () => 'a person must choose']));
  story.start(...ALL);
  story.pass(30_000);
  assert.equal(story.register.value, null);
  for (const id of ALL)
    assert.match(messageOf([backupOf(0)], PLAIN, story.state(id)), /waits for your choice/);
});
