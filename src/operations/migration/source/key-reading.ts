/** Reads keys by SCAN and DUMP, which every server and managed service offers. */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { keyCountsIn } from '../../../client/info.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import type { Words } from '../../backup/taking/servers.js';
import type { Shards, Side } from '../side.js';

const SCAN_COUNT = 1000;
/** The number of values that are read together adapts to their size. */
const PAGE_BYTES = 4 * 1024 * 1024;
const FIRST_PAGE_KEYS = 16;

export interface DumpedKey {
  readonly payload: string;
  /** Unix time in milliseconds, as digits; `-1` for none. */
  readonly expiresAt: string;
}

export class KeyReader {
  private pageKeys = FIRST_PAGE_KEYS;

  private constructor(
    readonly shards: Shards,
    private readonly links: readonly TargetLink[],
  ) {}

  static async with<Result>(side: Side, use: (reader: KeyReader) => Promise<Result>): Promise<Result> {
    const shards = await side.shards();
    return await side.withLinks(shards, async (links) => {
      // Reading every key would disturb the order of eviction. Redis 7.0 lacks the command.
      for (const link of links) await link.ask(['CLIENT', 'NO-TOUCH', 'ON']);
      return await use(new KeyReader(shards, links));
    });
  }

  /** A key may come twice. @param purpose what the caller reads of each page */
  async *pages(
    purpose: 'names' | 'values' = 'values',
  ): AsyncIterable<{ readonly database: number; readonly keys: readonly string[] }> {
    for (const link of this.links) {
      for (const database of keyCountsIn(await link.info('keyspace')).keys()) {
        let cursor = '0';
        do {
          const [reply] = await askIn(link, database, [['SCAN', cursor, 'COUNT', String(SCAN_COUNT)]]);
          const [next, found] = itemsOf(reply);
          for (const keys = itemsOf(found).map(textOf); keys.length > 0;)
            yield { database, keys: keys.splice(0, purpose === 'names' ? SCAN_COUNT : this.pageKeys) };
          cursor = textOf(next);
        } while (cursor !== '0');
      }
    }
  }

  /** Null for a key that does not exist. */
  async dump(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    const dumps = (await this.ask(database, keys, 'DUMP', 'PEXPIRETIME')).map(([payload, expiresAt]) =>
      payload === '' || expiresAt === '-2' ? null : { payload, expiresAt },
    );
    const bytes = dumps.reduce((sum, dump) => sum + (dump?.payload.length ?? 0), 1);
    this.pageKeys = Math.max(
      1,
      Math.min(2 * this.pageKeys, SCAN_COUNT, Math.floor((PAGE_BYTES * keys.length) / bytes)),
    );
    return dumps;
  }

  /** Sends commands for each key to its shard. Resolves to the texts of each key's replies. */
  async ask(database: number, keys: readonly string[], ...names: readonly string[]): Promise<string[][]> {
    const commands = this.links.map((): Words[] => []);
    const places = keys.map((key) => {
      const shard = this.shards.indexOf(key);
      for (const name of names) commands[shard].push([name, key]);
      return { shard, end: commands[shard].length };
    });
    const replies = await Promise.all(
      this.links.map((link, shard) => askIn(link, database, commands[shard])),
    );
    return places.map(({ shard, end }) => replies[shard].slice(end - names.length, end).map(textOf));
  }

  /** For each shard, the code of its function libraries by name. Null if a server does not list them. */
  async libraries(): Promise<Map<string, string>[] | null> {
    const lists = await Promise.all(this.links.map((link) => link.ask(['FUNCTION', 'LIST', 'WITHCODE'])));
    for (const [shard, list] of lists.entries()) {
      if (list.type !== 'error') continue;
      if (/^(ERR|NOPERM) /.test(list.text)) return null;
      throw this.links[shard].refusal(list.text, 'FUNCTION LIST');
    }
    const entryOf = (library: WireReply): [string, string] => {
      const words = itemsOf(library).map(textOf);
      return [words[words.indexOf('library_name') + 1], words[words.lastIndexOf('library_code') + 1]];
    };
    return lists.map((list) => new Map(itemsOf(list).map(entryOf)));
  }
}

export function mergedLibraries(shards: readonly ReadonlyMap<string, string>[] | null): Map<string, string> {
  return new Map(shards?.flatMap((libraries) => [...libraries]));
}

async function askIn(link: TargetLink, database: number, commands: readonly Words[]): Promise<WireReply[]> {
  if (commands.length === 0) return [];
  const all = database === 0 ? commands : [['SELECT', String(database)], ...commands, ['SELECT', '0']];
  const replies = await link.askAll(all);
  for (const [index, reply] of replies.entries())
    if (reply.type === 'error') throw link.refusal(reply.text, all[index][0]);
  return database === 0 ? replies : replies.slice(1, -1);
}
