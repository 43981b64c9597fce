/** Reads the keys of all masters of a side by SCAN and DUMP, which every server and managed service offers. */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { sameAddress, type HostAndPort } from '../../../client/address.js';
import { MIGRATION_COMMAND } from '../../../instance/migration/migration-record.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import type { Shards, MigrationSide } from '../migration-side.js';
import { describeEvictions } from './eviction-guard.js';
import { keysAt } from './key-counts.js';
import { bytesOf, MAX_REPLY_BYTES, ValueReader, type DumpedKey } from './value-reader.js';

const MAX_PAGE_KEYS = 1000;
const FIRST_PAGE_KEYS = 16;
/** The assumed size of one key in the reply of SCAN. */
const NAME_BYTES = 256;

export interface KeyPage {
  /** The index of the master that holds the keys. Those without slots come after the owners. */
  readonly shard: number;
  readonly database: number;
  readonly keys: readonly string[];
}

export class KeyReader {
  /** The number of values that this process holds together adapts to their size. */
  private pageKeys = FIRST_PAGE_KEYS;
  private readonly readers: readonly ValueReader[];

  private constructor(
    readonly shards: Shards,
    private readonly links: readonly TargetLink[],
    { platform, hints }: MigrationSide,
  ) {
    this.readers = links.map((link) => new ValueReader(link, platform.clock, hints.allowsEviction === true));
  }

  /** @param masters further masters to scan, if they own no slot */
  static async with<Result>(
    side: MigrationSide,
    use: (reader: KeyReader) => Promise<Result>,
    masters: readonly { readonly address: HostAndPort }[] = [],
  ): Promise<Result> {
    const shards = await side.shards();
    const others = masters.filter(
      ({ address }) => !shards.masters.some((owner) => sameAddress(owner.address, address)),
    );
    return await side.withLinks([...shards.masters, ...others], async (links) => {
      // A server that has no closed copy needs no permission, so a refusal is left to the reads.
      if (shards.masters[0].info.has('vedette_version'))
        await Promise.all(links.map((link) => link.request([MIGRATION_COMMAND, 'READ'])));
      const reader = new KeyReader(shards, links, side);
      await Promise.all(reader.readers.map((each) => each.open()));
      return await use(reader);
    });
  }

  /** Before Redis 7.0 the stream has relative expiry times, so they are later in the target by the lag. */
  get streamsRelativeExpiry(): boolean {
    return this.readers.some(({ isOldRedis }) => isOldRedis);
  }

  /**
   * Yields the keys page by page. A key may come twice.
   * @param purpose what the caller reads of each page
   */
  async *pages(purpose: 'names' | 'values' = 'values'): AsyncIterable<KeyPage> {
    for (const [shard, reader] of this.readers.entries()) {
      for (const database of (await keysAt(reader.link)).byDatabase.keys()) {
        let cursor = '0';
        do {
          const count = Math.min(MAX_PAGE_KEYS, Math.floor(reader.budgetBytes / NAME_BYTES));
          const reply = await reader.scan(database, cursor, count, purpose === 'values');
          const [next, found] = itemsOf(reply);
          for (const keys = itemsOf(found).map(textOf); keys.length > 0;)
            yield { shard, database, keys: keys.splice(0, purpose === 'names' ? count : this.pageKeys) };
          cursor = textOf(next);
        } while (cursor !== '0');
      }
    }
  }

  /** The result is null for a key that does not exist. */
  async dump(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    const dumps = await this.atOwners(keys, (reader, shardKeys) => reader.read(database, shardKeys));
    const bytes = dumps.reduce((sum, dump) => sum + (dump === null ? 0 : bytesOf(dump)), 1);
    this.pageKeys = Math.max(
      1,
      Math.min(2 * this.pageKeys, MAX_PAGE_KEYS, Math.floor((MAX_REPLY_BYTES * keys.length) / bytes)),
    );
    return dumps;
  }

  /** Describes the evictions since the reading began. Rejects if a master was not evicting before. */
  async evictionWarnings(): Promise<string[]> {
    const counts = await Promise.all(this.readers.map((reader) => reader.watchEvictions()));
    return counts.flatMap((count, shard) =>
      count > 0 ? describeEvictions(this.links[shard].name, count) : [],
    );
  }

  /** Sends a command for each key to its shard. Resolves to the texts of the replies. */
  request(database: number, keys: readonly string[], command: string): Promise<string[]> {
    return this.atOwners(keys, async (reader, shardKeys) =>
      (
        await reader.call(
          database,
          shardKeys.map((key) => [command, key]),
        )
      ).map(textOf),
    );
  }

  async has(database: number, keys: readonly string[]): Promise<boolean[]> {
    if (this.shards.isCluster && database !== 0) return keys.map(() => false);
    return (await this.request(database, keys, 'EXISTS')).map((reply) => reply !== '0');
  }

  /** For each shard, the code of its function libraries by name. Null if a server does not list them. */
  async libraries(): Promise<Map<string, string>[] | null> {
    const lists = await Promise.all(this.links.map((link) => link.request(['FUNCTION', 'LIST', 'WITHCODE'])));
    for (const [shard, list] of lists.entries()) {
      if (list.type !== 'error' || this.readers[shard].isOldRedis) continue;
      if (/^(ERR|NOPERM) /.test(list.text)) return null;
      throw this.links[shard].refusal(list.text, 'FUNCTION LIST');
    }
    const entryOf = (library: WireReply): [string, string] => {
      const args = itemsOf(library).map(textOf);
      return [args[args.indexOf('library_name') + 1], args[args.lastIndexOf('library_code') + 1]];
    };
    return lists.map((list) => new Map(itemsOf(list).map(entryOf)));
  }

  private async atOwners<Result>(
    keys: readonly string[],
    read: (reader: ValueReader, shardKeys: readonly string[]) => Promise<Result[]>,
  ): Promise<Result[]> {
    const keysByShard = this.readers.map((): string[] => []);
    const positions = keys.map((key) => {
      const shard = this.shards.indexOf(key);
      return { shard, index: keysByShard[shard].push(key) - 1 };
    });
    const results = await Promise.all(this.readers.map((reader, shard) => read(reader, keysByShard[shard])));
    return positions.map(({ shard, index }) => results[shard][index]);
  }
}

export function mergedLibraries(shards: readonly ReadonlyMap<string, string>[] | null): Map<string, string> {
  return new Map(shards?.flatMap((libraries) => [...libraries]));
}
