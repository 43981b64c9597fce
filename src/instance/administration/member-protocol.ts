/**
 * The command with which a member talks to its own server.
 *
 * - `MEMBER READ ""` replies with the view (server-state-reporter.ts). From then on the server pushes a {@link changeNotice} on this connection when its
 *   view or its status differs from the last one that was read.
 * - `MEMBER PING ""` is the heartbeat while the server is idle, and replies {@link SERVER_IDLE} if it still is.
 * - `MEMBER TELL json` carries an {@link Instruction}, and the reply is a {@link ServerStatus}. An instruction may be repeated.
 * - `MEMBER ANNOUNCED masters` says that the ports for Sentinel clients name other masters than before.
 * - `MEMBER SILENT address` says that the machine of the master or only replica at this address is silent. An empty address takes that back.
 * - `MEMBER BUSY json` carries a {@link BusyNotice}, and `MEMBER LIMITS json` the {@link CommandLimits}.
 * - `MEMBER REWRITES defer|allow` lets the servers of one machine take turns with automatic rewrites of the AOF.
 * - `MEMBER SNAPSHOTS defer|allow` does the same for the full resynchronizations that they serve.
 * - `MEMBER BRANCHED id` says that most members have stored the branch that a restore has asked for (managed-dataset-identity.ts).
 * - `MEMBER CHANGES ALL` comes from a master whose gate stays closed. The reply is the server's {@link Changes}, or an error on a new disk.
 */
import * as v from 'valibot';
import { count, type Shape } from '../../base/platform/json-schemas.js';
import {
  assignmentShape,
  changesShape,
  positionShape,
  type Assignment,
  type Changes,
  type LedgerPosition,
} from './config-changes.js';
import { MIB } from '../../base/platform/units.js';

export const MEMBER_COMMAND = 'member';
export const SERVER_IDLE = 1;
export const SERVER_TOPICS = ['view', 'status'] as const;
export type ServerTopic = (typeof SERVER_TOPICS)[number];

/** A change notice is pushed as a status reply. */
export function changeNotice(topic: ServerTopic): string {
  return `${topic} changed`;
}

export { INTERNAL_USER_PREFIX } from '../../base/resp/well-known-names.js';

export interface Instruction {
  /**
   * The run id of the server process to which the numbers below refer. If it is wrong, the server's status includes its `--config` values.
   */
  readonly runId: string;
  /** The changes after the position in the server's status. */
  readonly ledger?: {
    readonly digest: string;
    readonly position?: LedgerPosition;
    readonly changes: Changes;
  };
  /** Opens the access gate: the server has all changes that were acknowledged before the gate's closure with this id. */
  readonly confirms?: number;
  /** The member reaches too few peers, so its replica may miss changes of users and settings. */
  readonly isCutOff?: boolean;
  /** Grants the turn: the waiting changes of users and settings may run as the batch with this number, or else get this error. */
  readonly turn?: { readonly batch: number; readonly refusal: string | null };
  /** The group has stored the changes of this batch, or else their commands get this error. */
  readonly outcome?: { readonly batch: number; readonly problem: string | null };
  /** Sent after a rotation of the secret. Replicas at other addresses than these have to log in again. */
  readonly keptReplicas?: readonly string[];
}

export interface ServerStatus {
  readonly runId: string;
  /** The digest of the last ledger that the server has applied. */
  readonly digest: string;
  /** The position in the member's ledger up to which the server has applied changes. */
  readonly position?: LedgerPosition;
  /** `AclSyncGate.closureId` */
  readonly doubt: number;
  readonly isMaster: boolean;
  /** The number of the next batch, if commands wait for it. */
  readonly wantedBatch: number | null;
  /** The commands of a batch are running. */
  readonly isOpen: boolean;
  /** The changes whose commands wait for their replies. */
  readonly batch: { readonly number: number; readonly assignments: readonly Assignment[] } | null;
  /** The users and directives of the group in the file of `--config`. */
  readonly files?: readonly Assignment[];
  /** The users and directives whose lines in `--config` would stop the group. */
  readonly harmful: readonly string[];
}

/** Notifies a server that other servers were running a slow command `ageMs` ago. */
export interface BusyNotice {
  /** The member names of the busy servers, and in a cluster also their node ids. */
  readonly peers: readonly string[];
  readonly ageMs: number;
}

export interface QuarantinedCall {
  readonly command: string;
  readonly digest: number;
  /** A digest that is equal for calls that differ only in their arguments or database. */
  readonly family: number;
  /** The flag whose timeout the call has exceeded. */
  readonly setting: string;
  readonly durationSeconds: number;
  /** The call is still running on a master. Only that master's successor refuses it. */
  readonly isTentative: boolean;
}

export interface CommandLimits {
  readonly hasBusyTimeout: boolean;
  readonly quarantine: readonly QuarantinedCall[];
}

const text = v.string();
const assignments = v.array(assignmentShape);

export const instructionShape: Shape<Instruction> = v.object({
  runId: text,
  ledger: v.optional(v.object({ digest: text, position: v.optional(positionShape), changes: changesShape })),
  confirms: v.optional(count),
  isCutOff: v.optional(v.boolean()),
  turn: v.optional(v.object({ batch: count, refusal: v.nullable(text) })),
  outcome: v.optional(v.object({ batch: count, problem: v.nullable(text) })),
  keptReplicas: v.optional(v.array(text)),
});

export const statusShape: Shape<ServerStatus> = v.object({
  runId: text,
  digest: text,
  position: v.optional(positionShape),
  doubt: count,
  isMaster: v.boolean(),
  wantedBatch: v.nullable(count),
  isOpen: v.boolean(),
  batch: v.nullable(v.object({ number: count, assignments })),
  files: v.optional(assignments),
  harmful: v.array(text),
});

export const busyNoticeShape: Shape<BusyNotice> = v.object({ peers: v.array(text), ageMs: count });

export const quarantinedCallShape: Shape<QuarantinedCall> = v.object({
  command: text,
  digest: v.number(),
  family: v.number(),
  setting: text,
  durationSeconds: count,
  isTentative: v.boolean(),
});

export const commandLimitsShape: Shape<CommandLimits> = v.object({
  hasBusyTimeout: v.boolean(),
  quarantine: v.array(quarantinedCallShape),
});

/** The argument of `MEMBER CLOCK`, as for `ExpiryClock.correct`. */
export const clockCorrectionShape = v.object({
  correctionMs: v.nullable(v.pipe(v.number(), v.safeInteger())),
  computedAtMs: v.number(),
});

export type ClockCorrection = v.InferOutput<typeof clockCorrectionShape>;

/** An auxiliary field of a snapshot: the id of the member whose server has saved this snapshot as its own file. */
export const BY_MEMBER_FIELD = 'saved-by-member';

/** A member's own process, with its proxy, is in the same container as its server. */
export const MEMBER_PROCESS_BYTES = 90 * MIB;
