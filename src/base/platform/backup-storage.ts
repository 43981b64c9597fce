/** The storage for backups: a directory or a bucket. Servers never load one. */
import type { Platform } from './platform.js';

/** For files with data or secrets, which other users must not read. */
export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_DIRECTORY_MODE = 0o700;

/** The platform of the commands for backups. */
export interface StoragePlatform extends Platform {
  readonly storage: StorageAccess;
}

export interface StorageAccess {
  directory(path: string): Storage;
  /**
   * Opens a bucket. AWS's SDK is loaded only on first use.
   * @param ending once it is aborted, a failing bucket gets only a few more seconds
   * @throws StorageError
   */
  bucket(url: string, ending?: AbortSignal): Storage;
  /** Loads the `age` library. @throws CipherError if a key is invalid */
  encryptor(publicKeys: readonly string[]): Promise<Cipher>;
  /** Loads the `age` library. @throws CipherError if a key is invalid */
  decryptor(privateKeys: readonly string[]): Promise<Cipher>;
  /** Copies a pipe into a temporary file. @param path `-` for standard input @throws the system's error */
  spool(path: string): Promise<Spool>;
  /** Expands gzip, and passes other bytes on. The code of an error of the compression begins with `Z_`. */
  uncompressed(blocks: AsyncIterable<Buffer>): AsyncIterable<Buffer>;
  /** Follows symbolic links. The path of a missing file stays as it is. @throws the system's error */
  realPath(path: string): Promise<string>;
  /** Changes the owner of a file that root has written to the owner of a directory. */
  chownToOwnerOf(directory: string, path: string): Promise<void>;
}

/** Encrypts or decrypts files in the format of age, with bounded memory. */
export interface Cipher {
  readonly publicKeys: readonly string[];
  /** The iteration throws a {@link CipherError} before it would yield a byte that is not authentic. */
  apply(file: Iterable<Buffer> | AsyncIterable<Buffer>): AsyncIterable<Buffer>;
}

/** The message never contains a private key. */
export class CipherError extends Error {
  override readonly name = 'CipherError';
}

export interface Spool {
  readonly sha256: string;
  /** May be called several times. */
  read(): AsyncIterable<Buffer>;
}

/** An object appears atomically, and never changes. Names are paths with `/`. Methods reject with a {@link StorageError}. */
export interface Storage {
  /** The storage as the user names it, without any secret. */
  readonly description: string;
  /**
   * Lists the names below a directory at any depth, in ascending order. A subdirectory that may not be read shows as one object
   * {@link UNLISTED}.
   * @param directory ends with `/`
   * @param after exclusive lower bound of the names
   * @param through inclusive upper bound of the names
   */
  list(directory: string, after?: string, through?: string): Promise<string[]>;
  /** The caller may keep the buffers. A range ends early at the end of the object. */
  read(name: string, range?: ByteRange): AsyncIterable<Buffer>;
  /**
   * Stores a small object durably. Resolves to false, and changes nothing, if the name exists.
   * @param isExclusiveName no other writer stores different bytes under this name, so a storage without conditional writes need not check
   * first
   */
  create(name: string, bytes: Buffer, isExclusiveName?: boolean): Promise<boolean>;
  /**
   * Stores an object of any size durably, with bounded memory. If `bytes` throws, nothing is stored.
   * @param expectedBytes a rough size
   */
  upload(name: string, bytes: AsyncIterable<Buffer>, expectedBytes?: number): Promise<void>;
  /** Does nothing if the object is absent. */
  remove(name: string): Promise<void>;
  /** Whether a removal has left the bytes in the storage, as an old version. */
  keepsVersions?(): boolean;
  /** Frees the space of unfinished uploads into a directory that are older than a time, or whose writer is known to have exited. */
  removeAbandoned(directory: string, beforeMs: number): Promise<void>;
}

export const UNLISTED = '*';

export interface ByteRange {
  readonly start: number;
  /** At least 1. */
  readonly length: number;
}

export class StorageError extends Error {
  override readonly name = 'StorageError';

  /** @param kind `missing`: the object is absent. `full`: there is no space. `failed`: any other refusal or fault. */
  constructor(
    readonly kind: 'missing' | 'full' | 'failed',
    message: string,
  ) {
    super(message);
  }
}
