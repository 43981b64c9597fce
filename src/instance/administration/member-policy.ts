/** How a server under `vedette serve` differs from one that runs by itself. */
import type { AdministrationPolicy } from '../../engine/server/administration-port.js';
import { HEARTBEAT_MS } from '../../failover/durable/timeouts.js';
import { MEMBER_PROCESS_BYTES } from './member-protocol.js';

/** `EX_IOERR`. This exit status tells the member that its server has not crashed, but should wait for the disk. */
export const DISK_ERROR_STATUS = 74;

export const MEMBER_POLICY: AdministrationPolicy = {
  isSupervised: true,
  reservedBytes: MEMBER_PROCESS_BYTES,
  // The interval must not be longer, because the periodic work sends the master's heartbeat.
  idleCronMs: HEARTBEAT_MS,
  diskErrorStatus: DISK_ERROR_STATUS,
  locksDirectory: true,
  repairsFiles: true,
  savesUsers: true,
  evictsClients: true,
  refusesEvictingImports: true,
};
