// The driver's dependencies, as small interfaces: the product passes the real ones, the simulation its own.

import type { LeaderFault } from '../../common/contract/index.ts';
import type { Clock } from '../../common/lib/clock.ts';
import type { Register, Sessions } from '../../consensus/consul/index.ts';
import type { PeerAddress, Transport } from '../../consensus/peers/index.ts';
import type { Member, Rules, Seed, Timings } from '../../consensus/replica/index.ts';
import type { MembersChange, StopwatchHooks, TransferReason } from '../../leadership/index.ts';
import type { Log, StateFile } from '../../storage/log/index.ts';

export interface DriverOptions extends StopwatchHooks {
  readonly self: Member;
  readonly api: string;
  /** The loggers of the first start; also the first addresses to connect to. */
  readonly bootstrap: readonly PeerAddress[];
  readonly log: Log;
  readonly state: StateFile;
  readonly register: Register;
  readonly sessions: Sessions;
  readonly transport: Transport;
  readonly clock: Clock;
  /** The time of day by Consul's clock, or null. It decides between members' clocks that disagree. */
  readonly consulTimeMs?: () => number | null;
  readonly newUuid: () => string;
  /** See `Config.seed`. */
  readonly seed?: () => Seed | string | null;
  readonly timings?: Partial<Timings>;
  readonly onReachable?: (reachable: boolean, cause?: Error) => void;
  /** The members have changed under this logger's leadership. */
  readonly onMembers?: (change: MembersChange) => void;
  /** A transfer without a target chooses one of these ids, unless none of them follows. */
  readonly preferredSuccessors?: () => readonly string[];
  /** Called before a transfer begins. */
  readonly onTransfer?: (reason: TransferReason, fault?: LeaderFault) => void;
  /** Logs one line. Rarely called. */
  readonly onNote?: (text: string) => void;
  /** Continuing could lose records, so the process must end. Called at most once, after the driver has stopped. */
  readonly onFatal: (cause: Error) => void;
  /** For the simulation only, which proves that its checks notice each missing rule. No setting reaches it. */
  readonly rules?: Rules;
}
