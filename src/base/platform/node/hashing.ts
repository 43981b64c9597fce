/** Digests by Node's crypto module. They depend only on their input, so the virtual platform uses them too. */
import { createHash, scryptSync } from 'node:crypto';
import type { Digest, Hashing } from '../platform.js';

/** Node.js accepts less than 2 GiB in one call. */
const MAX_BYTES_PER_CALL = 1024 * 1024 * 1024;
const KEY_BYTES = 32;

export class NodeHashing implements Hashing {
  sha256Hex(bytes: string): string {
    return createHash('sha256').update(bytes, 'latin1').digest('hex');
  }

  scryptHex(password: string, salt: string): string {
    return scryptSync(password, salt, KEY_BYTES).toString('hex');
  }

  sha256(): Digest {
    return new Sha256();
  }

  sha1(bytes: string | Buffer): Buffer {
    const hash = createHash('sha1');
    if (typeof bytes === 'string') return hash.update(bytes, 'latin1').digest();
    for (let at = 0; at < bytes.length; at += MAX_BYTES_PER_CALL) {
      hash.update(bytes.subarray(at, at + MAX_BYTES_PER_CALL));
    }
    return hash.digest();
  }
}

class Sha256 implements Digest {
  private readonly hash = createHash('sha256');

  add(bytes: Buffer): this {
    for (let at = 0; at < bytes.length; at += MAX_BYTES_PER_CALL) {
      this.hash.update(bytes.subarray(at, at + MAX_BYTES_PER_CALL));
    }
    return this;
  }

  hex(): string {
    return this.hash.digest('hex');
  }
}
