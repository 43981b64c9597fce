/** All faults of a run, as data: kind, target, time and duration. plan/ draws them, injection.ts applies them. */
import type { DiskOperation } from '../../../src/base/platform/virtual/index.js';
import type { LogStep } from '../run/log-steps.js';
import type { SlotMove } from '../run/slot-move.js';
import type { AtomicSlotMove } from '../run/atomic-slot-move.js';
import type { ClientMistakeName } from '../serve/client-mistakes.js';
import type { CorruptibleFile, CorruptionKind } from '../serve/file-corruption.js';
import type { FiniteLoadName } from '../serve/finite-loads.js';
import type { GrayTrial } from '../serve/gray-faults.js';
import type { MistakeName } from '../serve/mistakes.js';
import type { OperatorStep } from '../serve/operator/steps.js';
import type { SettingChange } from './settings.js';
import type { AddressSharer } from './shared-address.js';

/** Stands for the server that is the master when the fault begins. */
export const MASTER = '@master';
/** Stands for the server that has acknowledged the latest write. */
export const ACTIVE_MASTER = '@active-master';
/** These stand for the replicas of the active master: all of them, the first one, and all but the last one. */
export const REPLICAS = '@replicas';
export const ONE_REPLICA = '@one-replica';
export const MAX_REPLICAS = '@most-replicas';
/** These stand for all who decide on the active master's failover, and for one: sentinels, other masters or an operator's program. */
export const DECIDERS = '@deciders';
export const ONE_DECIDER = '@one-decider';
/** Stands for the server that has begun the latest snapshot. */
export const SNAPSHOTTING = '@snapshotting';
/** Stands for the server that has begun the latest rewind. */
export const REWINDING = '@rewinding';
/** Stands for a replica whose link to its master is not up. */
export const SYNCHRONIZING = '@synchronizing';
/** With `--shards` these stand for the machines at the two ends of the latest slot move. */
export const MOVE_SOURCE = '@move-source';
export const MOVE_TARGET = '@move-target';

/** A part of the path of the file in which a server keeps the state of its durable group. */
export const GROUP_FILE = 'durable-group';

/** `torn`: a power failure after which a part of the unsynced data is there. */
export type OutageCause = 'SIGTERM' | 'kill' | 'power-loss' | 'torn';

/** The duration of a permanent fault, which stays until the group has shown that it serves despite the fault. */
export const PERMANENT = Infinity;

export const PROCEDURES = ['rolling restart', 'replacement', 'other size', 'new password'] as const;
/** The family `procedures` does not draw these. */
type ExplicitProcedure =
  | 'one member and back'
  | 'failover to a hung member'
  | 'failover on slow disks'
  | 'load that starves each master'
  | 'failover during a reboot'
  | 'failover beside a hung voter'
  | 'two failures while growing'
  | 'a failure as a member leaves'
  | 'a failure while the list changes'
  | 'a failure while the witness changes'
  | 'a new job for a dead member'
  | 'growth without a dead member';
export type Procedure =
  | (typeof PROCEDURES)[number]
  | ExplicitProcedure
  | MistakeName
  | ClientMistakeName
  | FiniteLoadName
  | GrayTrial;

export interface LayoutGoal {
  readonly shardCount: number;
  readonly machines: readonly string[];
}

/** Ends a fault. */
export type Undo = () => void;

export type FaultKind = FaultDetail['kind'];

export type FaultDetail =
  /** The process ends as by SIGKILL and is restarted at the end. */
  | { readonly kind: 'kill'; readonly target: string }
  /** An operator stops the process with `SIGTERM` or a SHUTDOWN command. It is restarted at the end, or when it has exited. */
  | { readonly kind: 'shutdown'; readonly target: string; readonly how: string }
  /** A member of `vedette serve` shuts down gracefully, and then its machine reboots. Unsynced data survive only with `flushesDisk`. */
  | { readonly kind: 'reboot'; readonly target: string; readonly flushesDisk?: true }
  /** One process of a member ends as by SIGKILL. The member has to start it again. */
  | { readonly kind: 'part-kill'; readonly target: string; readonly part: 'server'; readonly shard?: number }
  /** SIGSTOP for one process of a member. */
  | { readonly kind: 'part-pause'; readonly target: string; readonly part: 'server'; readonly shard?: number }
  /** One server of a member exchanges no data with the other servers of its shard, so it falls behind. */
  | { readonly kind: 'lag'; readonly target: string; readonly part: 'server'; readonly shard?: number }
  /** A step of the careless operator. Its command is interrupted after `forMs`, unless that is 0. */
  | ({ readonly kind: 'operator'; readonly isAwaited: boolean } & OperatorStep)
  /**
   * A member is killed, and one kind of its files is corrupted. With `older`, the files get their content from the start of the fault back
   * at its end.
   */
  | {
      readonly kind: 'damage';
      readonly target: string;
      readonly file: CorruptibleFile;
      readonly harm: CorruptionKind;
    }
  /** Only as a trial: an operator follows a procedure of the manual for `vedette serve`. */
  | { readonly kind: 'procedure'; readonly name: Procedure }
  /** The machine loses power, and with it all data that was not synced. With `torn` a part of these data survives. */
  | { readonly kind: 'power-loss'; readonly target: string; readonly torn: boolean }
  /** Several machines lose power together. */
  | { readonly kind: 'blackout'; readonly targets: readonly string[]; readonly torn: boolean }
  /** All data servers stop within `spreadMs`, and start again in a random order before the fault's time is over. */
  | {
      readonly kind: 'outage';
      readonly how: OutageCause;
      readonly spreadMs: number;
      readonly hitsSentinels: boolean;
    }
  /** The machine is lost, and an empty one with the same address and configuration takes its place. */
  | { readonly kind: 'replacement'; readonly target: string }
  /** The machine is lost, and one at a new address takes its place: an empty one, or one with the same disk. */
  | { readonly kind: 'relocation'; readonly target: string; readonly keepsDisk: boolean }
  /**
   * All machines lose power and come back at other addresses: unused ones, or those of each other. For a while their names
   * still lead to the former addresses (`stale`), or do not resolve (`late`).
   */
  | {
      readonly kind: 'renumbering';
      readonly isSwapped: boolean;
      readonly names: 'current' | 'stale' | 'late';
    }
  /** Two machines lose power. The target restarts immediately at the address of the other machine, which returns at a new address. */
  | { readonly kind: 'address-reuse'; readonly target: string; readonly former: string }
  /**
   * The machine loses power, and the master of an unrelated group gets its address. At the end the target gets it back, or returns
   * at a new address if that group `stays`.
   */
  | { readonly kind: 'unrelated-group'; readonly target: string; readonly stays: boolean }
  /** A cluster node loses its disk, and is back at its address after `returnMs`, with a new id. */
  | { readonly kind: 'new-identity'; readonly target: string; readonly returnMs: number }
  /** The data servers see each other at one address. Their connections break at the begin and at the end. */
  | { readonly kind: 'shared-address'; readonly by: AddressSharer }
  /** An operator changes a setting of running servers, and of their files. */
  | ({ readonly kind: 'setting' } & SettingChange)
  /** Another server joins the group as a replica, and leaves it for ever at the end if the group can do without it. */
  | { readonly kind: 'guest'; readonly target: string }
  /** SIGSTOP, then SIGCONT. */
  | { readonly kind: 'pause'; readonly target: string }
  /** The process is busy and handles no event. */
  | { readonly kind: 'stall'; readonly target: string }
  /** No data passes between the two sides. `right` null: all other members and clients. */
  | { readonly kind: 'partition'; readonly left: readonly string[]; readonly right: readonly string[] | null }
  | { readonly kind: 'one-way'; readonly from: readonly string[]; readonly to: readonly string[] }
  /** All connections between the two sides break together. With `isOneSided` the right side still gets what was sent to it. */
  | {
      readonly kind: 'cut';
      readonly left: readonly string[];
      readonly right: readonly string[] | null;
      readonly isOneSided?: true;
    }
  /** A firewall silently drops the packets of all present connections between the two sides. */
  | { readonly kind: 'drop'; readonly left: readonly string[]; readonly right: readonly string[] }
  /** All sentinels are replaced by new ones, which begin at epoch 0. */
  | { readonly kind: 'new-sentinels' }
  /** The proxy's password changes. The servers refuse the old one from the end on. */
  | { readonly kind: 'password-rotation'; readonly isProxyFirst: boolean }
  /** A firewall resets the connections of some members to the target and refuses new ones, as if its process had died. */
  | { readonly kind: 'firewall'; readonly target: string; readonly rejected: readonly string[] }
  | {
      readonly kind: 'slow-link';
      readonly left: readonly string[];
      readonly right: readonly string[];
      readonly minMs: number;
      readonly maxMs: number;
    }
  /** Look-ups of these names (null: of all) take this long, and may then fail. */
  | {
      readonly kind: 'look-ups';
      readonly names: readonly string[] | null;
      readonly delayMs: number;
      readonly fails: boolean;
    }
  /** The further masters of the sentinels end as by SIGKILL, and are restarted at the end. */
  | { readonly kind: 'other-masters-die' }
  /** The operation fails on the target's disk. */
  | {
      readonly kind: 'disk';
      readonly target: string;
      readonly operation: DiskOperation;
      readonly code: 'EIO' | 'ENOSPC';
      /** Only for paths that contain this text; absent: for all. */
      readonly path?: string;
      /** The number of operations that fail; absent: all. */
      readonly times?: number;
    }
  /** No fsync returns on the target's disk. With `path`, only for paths that contain this text. */
  | { readonly kind: 'disk-hang'; readonly target: string; readonly path?: string }
  /** A replica needs a full synchronization, and cannot read the snapshots that it has stored. So it loses its dataset. */
  | { readonly kind: 'failed-load'; readonly target: string }
  /** The target's configuration files are mount points, so a rename onto them fails. */
  | { readonly kind: 'mount'; readonly target: string }
  /** The wall clock is set forward or back. */
  | { readonly kind: 'clock-jump'; readonly target: string; readonly byMs: number }
  /** An operator orders a failover: from a sentinel, or from a cluster replica. */
  | { readonly kind: 'manual-failover'; readonly target: string; readonly how: string }
  /** An operator makes another server the master, without sentinels. */
  | { readonly kind: 'promotion'; readonly target: string }
  /** An operator assigns a replica to another master. */
  | { readonly kind: 'replica-move'; readonly target: string; readonly master: string }
  /** An operator sends a command to a server. */
  | { readonly kind: 'command'; readonly target: string; readonly args: readonly string[] }
  /** An operator begins to move a slot with its keys, and stops after `steps` of four steps. */
  | ({ readonly kind: 'slot-move' } & SlotMove)
  /** An operator repairs the open slots, as `--cluster fix` does. */
  | { readonly kind: 'slot-fix' }
  /** An operator reshards or rebalances a group with `--shards`. */
  | ({ readonly kind: 'layout-change' } & LayoutGoal)
  /** An operator migrates slots atomically. */
  | ({ readonly kind: 'whole-slot-move' } & AtomicSlotMove);

export type Fault = FaultDetail & {
  /** Milliseconds after the topology was complete. */
  readonly atMs: number;
  /** The duration; 0 for an instantaneous fault. */
  readonly forMs: number;
  /** If present, the fault waits from `atMs` on until any server begins a snapshot, and then for this time. */
  readonly afterSnapshotMs?: number;
  /** As `afterSnapshotMs`, but waits until any server begins a rewind. */
  readonly afterRewindMs?: number;
  /** As `afterSnapshotMs`, but waits until slots of a group with `--shards` begin to move. */
  readonly afterMoveMs?: number;
  /** As `afterSnapshotMs`, but waits until any server begins this step with its AOF. */
  readonly afterStep?: { readonly step: LogStep; readonly delayMs: number };
  /** If present, `atMs` counts from the start of the first process, so the fault hits a topology that is being built. */
  readonly isFromStart?: true;
};

/** The targets that may lose data, or that end because they cannot write them. */
export function losersOf(fault: FaultDetail): readonly string[] {
  switch (fault.kind) {
    case 'kill':
    case 'shutdown':
    case 'power-loss':
    case 'replacement':
    case 'relocation':
    case 'unrelated-group':
    case 'new-identity':
    case 'failed-load':
    // Empty servers that only know each other would begin a group of their own.
    case 'guest':
      return [fault.target];
    case 'disk':
      return fault.path === GROUP_FILE ? [] : [fault.target];
    case 'blackout':
      return fault.targets;
    default:
      return [];
  }
}

/** One line for the report. */
export function describeFault(fault: Fault): string {
  const { atMs: _atMs, forMs, kind, ...rest } = fault;
  const details = Object.entries(rest)
    .map(([name, value]) => `${name}=${describeValue(value)}`)
    .join(' ');
  const duration = forMs === PERMANENT ? ' for good' : forMs > 0 ? ` for ${forMs} ms` : '';
  return `${kind} ${details}${duration}`;
}

function describeValue(value: unknown): string {
  if (value === null) return 'all others';
  if (Array.isArray(value)) return value.join(',');
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
