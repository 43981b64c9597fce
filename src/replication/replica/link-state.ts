/** The states of a replica's link to its master, what each one holds, and how long it may be silent. */
import type { Connection, Timer } from '../../base/platform/platform.js';
import type { Handshake } from './handshake.js';
import type { SnapshotTransfer } from './snapshot-transfer.js';
import type { StreamApplier } from './stream-applier.js';

/**
 * The silence after which a handshake or a transfer is considered dead. A master sends at least a newline each second before a snapshot,
 * and a large value may interrupt the snapshot for longer.
 */
const DEAD_HANDSHAKE_MS = 2000;
const DEAD_TRANSFER_MS = 10_000;
const DEAD_TLS_HANDSHAKE_MS = 8000;

export type LinkState =
  | { readonly kind: 'waiting'; readonly timer: Timer | null }
  | { readonly kind: 'connecting'; readonly connection: Connection }
  | {
      readonly kind: 'handshake';
      readonly connection: Connection;
      readonly handshake: Handshake;
      line: string;
    }
  | { readonly kind: 'transfer'; readonly transfer: SnapshotTransfer }
  | {
      readonly kind: 'connected';
      readonly connection: Connection;
      readonly applier: StreamApplier;
      /** False for a master that only knows SYNC, and during a catch-up. */
      readonly acknowledges: boolean;
      /** The transfer whose spool is being applied. New bytes of the stream wait behind that. */
      draining: SnapshotTransfer | null;
    }
  | { readonly kind: 'closed' };

/** Whether the dataset follows a master. A link inherits this from the replica's former role. */
export type StreamState =
  | { readonly kind: 'never-up' }
  | { readonly kind: 'up' }
  | { readonly kind: 'down'; readonly sinceMs: number };

/** The names of the states in the reply to ROLE. */
export const STATE_NAMES = {
  waiting: 'connect',
  connecting: 'connecting',
  handshake: 'handshake',
  transfer: 'sync',
  connected: 'connected',
  closed: 'none',
} as const;

export function hasStalled(state: LinkState, silentMs: number): boolean {
  if (state.kind === 'transfer') return !state.transfer.isLoading && silentMs > DEAD_TRANSFER_MS;
  // TLS gets longer, because a master that is short of CPU time would never complete a handshake that begins again and again.
  if (state.kind === 'connecting' && state.connection.isTls && state.connection.remoteAddress !== '')
    return silentMs > DEAD_TLS_HANDSHAKE_MS;
  return state.kind !== 'waiting' && silentMs > DEAD_HANDSHAKE_MS;
}

export function release(state: LinkState): void {
  switch (state.kind) {
    case 'waiting':
      state.timer?.cancel();
      return;
    case 'connecting':
    case 'handshake':
      state.connection.destroy();
      return;
    case 'transfer':
      state.transfer.abandon();
      state.transfer.connection.destroy();
      return;
    case 'connected':
      state.draining?.spool.close();
      state.applier.close();
      state.connection.destroy();
      return;
    case 'closed':
      return;
  }
}
