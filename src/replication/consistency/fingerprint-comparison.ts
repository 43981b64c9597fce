/** Compares the fingerprints of one round. Pure. */
import { BUCKET_BYTES } from '../../engine/persistence/fingerprint/fingerprint.js';
import type { Difference, Digest } from './protocol.js';

export interface NamedDigest extends Digest {
  readonly name: string;
}

export class FingerprintComparison {
  readonly differing: readonly NamedDigest[];
  readonly agreeingCount: number;
  private readonly reference: NamedDigest;

  /** @param digests at least one; the master's is first */
  constructor(digests: readonly NamedDigest[]) {
    this.reference = this.chooseReference(digests);
    this.differing = digests.filter(({ sums }) => sums !== this.reference.sums);
    this.agreeingCount = digests.length - this.differing.length;
  }

  /** The reference is the most common fingerprint, because the master can be the wrong one too. The master only wins a tie. */
  chooseReference(digests: readonly NamedDigest[]): NamedDigest {
    const votesFor = ({ sums }: Digest): number => digests.filter((other) => other.sums === sums).length;
    return digests.reduce((best, each) => (votesFor(each) > votesFor(best) ? each : best));
  }

  /** The buckets in which each of the differing members differs. */
  get differingBuckets(): number[][] {
    const expected = Buffer.from(this.reference.sums, 'base64');
    return this.differing.map(({ sums }) => {
      const actual = Buffer.from(sums, 'base64');
      const buckets = new Set<number>();
      for (let at = 0; at < expected.length; at++)
        if (actual[at] !== expected[at]) buckets.add(Math.floor(at / BUCKET_BYTES));
      return [...buckets];
    });
  }

  /** The differences among the listed keys; null if a server had too many to list them. */
  get differences(): Difference[] | null {
    const differences: Difference[] = [];
    for (const { name: member, listed } of this.differing) {
      if (listed === null || this.reference.listed === null) return null;
      const expected = new Map(this.reference.listed.map((key) => [key[0], key]));
      for (const [id, database, key, hash] of listed) {
        if (expected.get(id)?.[3] !== hash)
          differences.push({ member, database, key, kind: expected.has(id) ? 'different' : 'extra' });
        expected.delete(id);
      }
      for (const [, database, key] of expected.values())
        differences.push({ member, database, key, kind: 'missing' });
    }
    return differences;
  }
}
