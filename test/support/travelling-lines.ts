// Lines whose level or fields could depend on how they arrive: they have no stated level, or a part that some ways in remove.
import type { Random } from './random.ts';

const json = JSON.stringify;

export const KUBERNETES_ERROR =
  '{"ts":1580306777.04728,"caller":"x.go:1","msg":"Failed to sync","err":"timeout"}';

export const TRAVELLING_LINES = [
  KUBERNETES_ERROR,
  json({ ts: 1580306777.04728, caller: 'x.go:1', msg: 'Pod status updated', v: 0, status: 'ready' }),
  json({ ts: 1580306777.04728, msg: 'Event occurred', v: 0, message: 'ERROR pulling item=Shirt, n=1' }),
  json({ ts: 1580306777.04728, caller: 'x.go:1', msg: json({ level: 'warn', msg: 'x' }), v: 0 }),
  json({ ts: 1580306777.04728, caller: 'x.go:1', msg: 'level=warn msg=x' }),
  `web-1  | ${json({ ts: 1580306777.04728, caller: 'x.go:1', msg: json({ level: 'warn', msg: 'x' }), v: 0 })}`,
  'ts=1580306777.04728 caller=x.go:1 msg=Failed',
  'ts=1580306777.04728 caller=x.go:1 msg=listening on port 80',
  'sh: nope: not found ',
  'web-1  | sh: nope: not found\t',
  'sqlalchemy.exc.OperationalError: ',
  '{"msg":"ValueError: no stock"}\r',
  '\u001b[32m{"msg":"ValueError: no stock"}\u001b[0m',
  `${json({ level: 'info', msg: 'sent {"city":"oslo"}' })} `,
  '{"level":"warn","msg":"slow"}\n  at main',
  '{"level":"info","msg":"paid"}\nTraceback (most recent call last):\n  File "a.py", line 1, in <module>\nKeyError: 0',
];

/** Few of these differ in their names, so the indexer learns shapes. Their values decide the level. */
export function kubernetesLine(random: Random): string {
  const members = {
    ts: random.pick([1580306777.04728, 1580306777047.281, 1580306777.04728, 17]),
    caller: random.pick(['sync.go:7', 'sync.go:7', 'sync.py:7']),
    msg: random.pick(['Failed to sync', 'Updated']),
    ...random.pick([{}, { v: 2 }, { err: 'timeout' }, { err: 'null' }]),
  };
  const pairs = Object.entries(members).map(([name, value]) => `${name}=${json(value)}`);
  return random.chance(0.8) ? json(members) : pairs.join(' ');
}
