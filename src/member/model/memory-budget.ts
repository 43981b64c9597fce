/** Divides a member's memory among the data and the buffers of its servers. Explicit settings override the results. Pure. */
import * as v from 'valibot';
import { count, type Shaped } from '../../base/platform/json-schemas.js';
import { MIB } from '../../base/platform/units.js';

/** The memory of an idle member with one server. */
const IDLE_BYTES = 220 * MIB;
/** The memory that each additional idle server of a member needs. */
const IDLE_SERVER_BYTES = 70 * MIB;
/** The share of memory for data. The remainder is for the allocator, for writes during a snapshot, and for the buffers below. */
const DATA_SHARE = 0.55;
const MIN_DATA_BYTES = 32 * MIB;
/** As in Redis, a client may exceed a quarter of its limit for a minute. */
const SOFT_SHARE = 1 / 4;
const SOFT_SECONDS = 60;

/** Each buffer's share of a server's memory. The maximum is the default of a server outside a member. */
const BUFFERS = {
  replicas: { share: 1 / 8, minMib: 16, maxMib: 256 },
  sessions: { share: 1 / 16, minMib: 8, maxMib: 64 },
  messages: { share: 1 / 32, minMib: 4, maxMib: 16 },
} as const;

/** The `memory-limit-floor` of a server that may have the data of a larger machine. */
export const NO_EVICTION = Number.MAX_SAFE_INTEGER;

export interface MemoryBudget {
  /** The default of `maxmemory`, which the member's servers share. */
  readonly dataBytes: number;
  /** The limits for each server. */
  readonly bufferBytes: Readonly<Record<keyof typeof BUFFERS, number>>;
}

export const machineMemoryShape = v.object({
  /** The member's share of its machine's or container's memory, excluding the memory of a backup. */
  totalBytes: v.optional(count),
  /** The machine's `maxmemory`, which the member's servers share; 0 for no limit. */
  budgetBytes: count,
  /**
   * Where the budget comes from. `default`: derived from the total. `member`: a flag or a file of this member. `group`: CONFIG SET. A later
   * release may add values.
   */
  source: v.string(),
});
export type MachineMemory = Shaped<typeof machineMemoryShape>;

export function idleBytesOf(serverCount: number): number {
  return IDLE_BYTES + IDLE_SERVER_BYTES * (serverCount - 1);
}

/**
 * @param serverCount the highest number of servers that the layout has on one machine; undefined if the default follows the member's flags
 */
export function machineBudgetBytes(
  { totalBytes, budgetBytes, source }: MachineMemory,
  serverCount?: number,
): number {
  const isDerived = source === 'default' && totalBytes !== undefined && serverCount !== undefined;
  return isDerived ? memoryBudget(totalBytes, serverCount).dataBytes : budgetBytes;
}

/** A server's share of its machine's budget; Infinity without one. */
export function serverLimitBytes(memory: MachineMemory, divisor: number, followsLayout: boolean): number {
  return Math.ceil(machineBudgetBytes(memory, followsLayout ? divisor : undefined) / divisor) || Infinity;
}

/** @param memberBytes the member's share of its machine's or container's memory, excluding the memory of a backup */
export function memoryBudget(memberBytes: number, serverCount: number): MemoryBudget {
  const freeBytes = memberBytes - idleBytesOf(serverCount);
  const bytesOf = (name: keyof typeof BUFFERS): number => {
    const { share, minMib, maxMib } = BUFFERS[name];
    return MIB * Math.max(minMib, Math.min(maxMib, Math.floor((share * freeBytes) / serverCount / MIB)));
  };
  return {
    dataBytes: Math.max(MIN_DATA_BYTES, MIB * Math.floor((DATA_SHARE * freeBytes) / MIB)),
    bufferBytes: {
      replicas: bytesOf('replicas'),
      sessions: bytesOf('sessions'),
      messages: bytesOf('messages'),
    },
  };
}

/**
 * The buffer limits as lines of a server's configuration.
 * @param hasOutputLimits `--config` sets `client-output-buffer-limit`. The members compare all its classes, so none may then depend on the
 * machine.
 */
export function bufferLines(
  { replicas, sessions, messages }: MemoryBudget['bufferBytes'],
  hasOutputLimits: boolean,
): string[] {
  // Subscribers keep their default output limit, because a lower one would disconnect those that get one large message.
  const outputLine = `client-output-buffer-limit replica ${replicas} ${replicas * SOFT_SHARE} ${SOFT_SECONDS}`;
  return [
    ...(hasOutputLimits ? [] : [outputLine]),
    `session-max-memory ${sessions}`,
    `message-backlog-size ${messages}`,
  ];
}
