/**
 * A SHA-1 over data, equal to that of Redis's DEBUG DIGEST. Parts are combined in two ways: `mix` depends on the order and
 * serves ordered data; `fold` does not, and serves the members of sets, the fields of hashes and the keys of a database.
 */
import type { Hashing } from '../../base/platform/platform.js';

const DIGEST_BYTES = 20;

export class Digest {
  private bytes: Buffer = Buffer.alloc(DIGEST_BYTES);

  constructor(private readonly hash: Hashing) {}

  fold(part: string | Buffer): void {
    const hashed = this.hash.sha1(part);
    for (let i = 0; i < DIGEST_BYTES; i++) this.bytes[i] ^= hashed[i];
  }

  mix(part: string | Buffer): void {
    this.fold(part);
    this.bytes = this.hash.sha1(this.toBytes());
  }

  /** Adds an ordered group of parts, such as a field with its value, independent of the order of the groups. */
  foldGroup(parts: readonly (string | Buffer)[], mark: string | null = null): void {
    const group = new Digest(this.hash);
    for (const part of parts) group.mix(part);
    if (mark !== null) group.fold(mark);
    this.fold(group.toBytes());
  }

  toBytes(): string {
    return this.bytes.latin1Slice();
  }

  toHex(): string {
    return this.bytes.toString('hex');
  }
}
