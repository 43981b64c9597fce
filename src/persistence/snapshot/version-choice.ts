/** Chooses the oldest version of a dialect that holds a value or a dataset, or tells which key it cannot hold. */
import { describeExtension, versionFor, type Dialect, type Extension } from '../../rdb/dialect.js';
import type { WritableRdbVersion } from '../../rdb/format.js';
import { quoteBytes } from '../../resp/ascii.js';

const LONGEST_SHOWN_KEY = 128;

/** A key whose value the classic format cannot hold. */
export interface ExtendedKey {
  readonly databaseIndex: number;
  readonly key: string;
  readonly extension: Extension;
}

/** The server or the file for which data are written. */
export interface Reader {
  readonly dialect: Dialect;
  /** Its name in errors. */
  readonly name: string;
}

/** Data that their reader cannot hold. The message has the key and the reason. */
export class UnwritableData extends Error {
  override readonly name = 'UnwritableData';
}

export function versionOfKey(
  { databaseIndex, key, extension }: ExtendedKey,
  reader: Reader,
): WritableRdbVersion | UnwritableData {
  return (
    versionFor(extension, reader.dialect) ??
    new UnwritableData(
      `the key ${quoteBytes(key.slice(0, LONGEST_SHOWN_KEY))} of database ${databaseIndex} ` +
        `${describeExtension(extension)}, which ${reader.name} cannot hold`,
    )
  );
}

/** The reader of files and of the replies of DUMP. @param dialect `rdb-dialect` */
export function configuredReader(dialect: Dialect): Reader {
  return { dialect, name: `the format of rdb-dialect ${dialect}` };
}
