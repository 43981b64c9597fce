/** The users and settings of a group, as members and the operator's commands exchange them. */
import * as v from 'valibot';
import { changesShape, type Changes } from '../../instance/administration/changes.js';
import { count, hex, type Shape } from '../../base/platform/json-shapes.js';

export interface PasswordRecord {
  readonly hash: string;
  /** Odd while the password is in use, and even while the group has given it up. The greater number wins. */
  readonly version: number;
}

/** The part that members exchange. */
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

/** Text. */
export interface ListedChange {
  readonly subject: string;
  readonly value: string;
  /** Null if the file has no such line. */
  readonly inFile: string | null;
}
