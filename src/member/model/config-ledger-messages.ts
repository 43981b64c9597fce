/** The users and settings of a group, as members and the operator's commands exchange them. */
import * as v from 'valibot';
import { changesShape, type Changes } from '../../instance/administration/config-changes.js';
import { count, hex, type Shape } from '../../base/platform/json-schemas.js';

export interface PasswordRecord {
  readonly hash: string;
  /** Odd while the password is in use, and even while it is retired. The higher version wins. */
  readonly version: number;
}

/** The part of the ledger that members exchange. */
export interface SharedLedger {
  readonly changes: Changes;
  /** Sorted by hash. */
  readonly passwords: readonly PasswordRecord[];
}

export const passwordsShape = v.array(v.object({ hash: hex, version: count }));
export const sharedLedgerShape: Shape<SharedLedger> = v.object({
  changes: changesShape,
  passwords: passwordsShape,
});

/** One change as `vedette group changes` shows it. Its fields are Unicode text, and not bytes. */
export interface ListedChange {
  readonly subject: string;
  readonly value: string;
  /** The value in `--config`; null if that file has no such line. */
  readonly inFile: string | null;
}
