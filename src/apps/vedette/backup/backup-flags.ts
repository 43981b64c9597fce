/** The parsed options of `vedette backup`. */
import type { ServerFlags } from './server-flags.js';

export interface BackupFlags extends ServerFlags {
  readonly to: string;
  readonly encryptTo?: string;
  readonly follow?: true;
  readonly takeOver?: true;
  readonly keep?: number;
  readonly snapshotEvery?: number;
  readonly bufferMb: number;
  readonly clientName?: string;
  readonly json?: true;
}
