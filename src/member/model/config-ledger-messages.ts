/** The users and settings of a group, as members and the operator's commands exchange them. */
import * as v from 'valibot';
import { changesShape } from '../../instance/administration/config-changes.js';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';

const passwordShape = v.object({
  hash: hex,
  /** Odd while the password is in use, and even while it is retired. The higher version wins. */
  version: count,
});
export type PasswordRecord = Shaped<typeof passwordShape>;
export const passwordsShape = v.array(passwordShape);

/** The part of the ledger that members exchange. */
export const sharedLedgerShape = v.object({
  changes: changesShape,
  /** Sorted by hash. */
  passwords: passwordsShape,
});
export type SharedLedger = Shaped<typeof sharedLedgerShape>;

/** One change as `vedette group changes` shows it. Its fields are Unicode text, and not bytes. */
export const listedChangeShape = v.object({
  subject: v.string(),
  value: v.string(),
  /** The value in `--config`; null if that file has no such line. */
  inFile: v.nullable(v.string()),
});
export type ListedChange = Shaped<typeof listedChangeShape>;
