/** The states of a replica's link to its master, and what each one holds. */
import type { Connection, Timer } from '../../base/platform/platform.js';
import type { Handshake } from './handshake.js';
import type { SnapshotTransfer } from './snapshot-transfer.js';
import type { StreamApplier } from './stream-applier.js';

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
