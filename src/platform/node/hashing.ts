/** Digests by Node's crypto module. They depend only on their input, so the virtual platform uses them too. */
import { createHash } from 'node:crypto';
import type { Hashing } from '../platform.js';

/** Node.js accepts less than 2 GiB in one call. */
const MOST_BYTES_PER_CALL = 1024 * 1024 * 1024;

export class NodeHashing implements Hashing {
  sha256Hex(bytes: string): string {
    return createHash('sha256').update(bytes, 'latin1').digest('hex');
  }

  sha1(bytes: string | Buffer): Buffer {
    const hash = createHash('sha1');
    if (typeof bytes === 'string') return hash.update(bytes, 'latin1').digest();
    for (let at = 0; at < bytes.length; at += MOST_BYTES_PER_CALL) {
      hash.update(bytes.subarray(at, at + MOST_BYTES_PER_CALL));
    }
    return hash.digest();
  }
}

/** The SHA-256 of bytes that arrive in pieces. */
export class Sha256 {
  private readonly hash = createHash('sha256');

  add(bytes: Buffer): this {
    for (let at = 0; at < bytes.length; at += MOST_BYTES_PER_CALL) {
      this.hash.update(bytes.subarray(at, at + MOST_BYTES_PER_CALL));
    }
    return this;
  }

  /** Ends the digest. */
  hex(): string {
    return this.hash.digest('hex');
  }
}
