/** Chooses the oldest RDB version of a dialect that can hold a value or a dataset, or reports which key it cannot hold. */
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import {
  describeExtension,
  EXTENSIONS,
  versionFor,
  type Dialect,
  type Extension,
} from '../../../data/rdb/dialect.js';
import type { WritableRdbVersion } from '../../../data/rdb/format.js';
import type { BackLengthForm } from '../../../data/rdb/listpack-size.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { extensionOf } from '../../../data/value-types/index.js';

const MAX_SHOWN_KEY_LENGTH = 128;

/** A key whose value the classic format cannot hold. */
export interface ExtendedKey {
  readonly databaseIndex: number;
  readonly key: string;
  readonly extension: Extension;
}

/** The server or the file for which data are written. */
export interface Reader {
  readonly dialect: Dialect;
  /** The reader's name in error messages. */
  readonly name: string;
}

export interface SnapshotFormat {
  readonly version: WritableRdbVersion;
  readonly backLengths: BackLengthForm;
}

/** Data that their reader cannot hold. The message has the key and the reason. */
export class UnwritableData extends Error {
  override readonly name = 'UnwritableData';
}

/** One of the keys that need the newest extension in a dataset; null if the classic format holds all of it. */
export function newestExtendedKey({ databases }: Keyspace): ExtendedKey | null {
  for (const extension of EXTENSIONS) {
    for (const database of databases) {
      for (const key of database.table.extendedKeys(
        extension === 'field-expiry' ? TypeCode.Hash : TypeCode.Stream,
      )) {
        if (extensionOf(database.named(key)) === extension)
          return { databaseIndex: database.index, key, extension };
      }
    }
  }
  return null;
}

export function versionOfKey(found: ExtendedKey, reader: Reader): WritableRdbVersion | UnwritableData {
  return versionFor(found.extension, reader.dialect) ?? new UnwritableData(cannotHold(found, reader.name));
}

export function cannotHold({ databaseIndex, key, extension }: ExtendedKey, readerName: string): string {
  const shown = quoteBytes(key.slice(0, MAX_SHOWN_KEY_LENGTH));
  return `the key ${shown} of database ${databaseIndex} ${describeExtension(extension)}, which ${readerName} cannot hold`;
}

/**
 * The form of listpack back lengths for a reader whose release is not known.
 * @param isRecent the reader is assumed to be Redis 8.8 or Valkey 9.1, unless `rdb-back-lengths` says otherwise
 */
export function configuredBackLengths(
  { values }: ServerConfig,
  isRecent = values['rdb-dialect'] === 'valkey',
): BackLengthForm {
  const setting = values['rdb-back-lengths'];
  if (setting !== 'auto') return setting;
  return isRecent ? 'short' : 'long';
}

/** The reader of files and of the replies of DUMP. @param dialect `rdb-dialect` */
export function configuredReader(dialect: Dialect): Reader {
  return { dialect, name: `the format of rdb-dialect ${dialect}` };
}
