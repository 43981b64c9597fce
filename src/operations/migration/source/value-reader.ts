/**
 * Reads values from one server without hurting it. Unsent replies count against its `maxmemory`, so those in flight are bounded by
 * its free memory, and a value above that bound is read in pieces.
 */
import { quoteBytes } from '../../../base/resp/ascii.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import type { Words } from '../../backup/taking/servers.js';
import { formatBytes } from '../../monitoring/format.js';
import { countedBytes } from '../checking/capacity.js';
import { refuse } from '../errors.js';
import { isPieceType, LENGTH_COMMANDS, readPieces } from './value-pieces.js';

export const MAX_REPLY_BYTES = 4 * 1024 * 1024;
/** A server has a buffer of this size for each client anyway. */
const MIN_REPLY_BYTES = 16 * 1024;
/** The server's own clients need the rest. */
const SHARE_OF_FREE_MEMORY = 0.25;
/** An element up to this size is read even from a full server, like those that its own clients read. */
const SMALL_ELEMENT_BYTES = 64 * 1024;
/** Only DUMP has all details of a stream, so a stream is read in pieces only if it has to be. */
const MAX_STREAM_DUMP_BYTES = 256 * 1024 * 1024;
const SIZE_SAMPLES = '10000';
/** For a server that refuses MEMORY USAGE. */
const ASSUMED_ELEMENT_BYTES = 1024;

/** The value is a DUMP payload, or the commands that rebuild it. */
export type DumpedKey = {
  /** Unix time in milliseconds, as digits; `-1` for none. */
  readonly expiresAt: string;
} & ({ readonly payload: string } | { readonly type: string; readonly commands: readonly string[][] });

export function bytesOf(dump: DumpedKey): number {
  if ('payload' in dump) return dump.payload.length;
  return dump.commands.reduce(
    (sum, words) => words.slice(2).reduce((bytes, word) => bytes + word.length, sum),
    0,
  );
}

export function restoreCommands(key: string, dump: DumpedKey): Words[] {
  const { expiresAt } = dump;
  if ('payload' in dump)
    return [['RESTORE', key, expiresAt === '-1' ? '0' : expiresAt, dump.payload, 'REPLACE', 'ABSTTL']];
  return [['UNLINK', key], ...dump.commands, ...(expiresAt === '-1' ? [] : [['PEXPIREAT', key, expiresAt]])];
}

export class ValueReader {
  private freeBytes = Infinity;
  private evicts = false;
  /** The server disconnects a client with more unsent replies. */
  private clientLimitBytes = Infinity;

  constructor(readonly link: TargetLink) {}

  /** The bound for the replies in flight. */
  get budgetBytes(): number {
    return Math.max(MIN_REPLY_BYTES, Math.min(MAX_REPLY_BYTES, this.roomBytes));
  }

  private get roomBytes(): number {
    return Math.floor(Math.min(this.freeBytes, this.clientLimitBytes) * SHARE_OF_FREE_MEMORY);
  }

  async open(): Promise<void> {
    // Reading every key would disturb the order of eviction. Redis 7.0 lacks the first command, and managed services the second.
    const [, config] = await this.link.askAll([
      ['CLIENT', 'NO-TOUCH', 'ON'],
      ['CONFIG', 'GET', 'client-output-buffer-limit', 'maxmemory-clients'],
    ]);
    for (const value of itemsOf(config).map(textOf))
      for (const digits of /^(?:normal (\d+) (\d+) .*|(\d+))$/.exec(value)?.slice(1) ?? [])
        this.clientLimitBytes = Math.min(this.clientLimitBytes, Number(digits) || Infinity);
    await this.measure();
  }

  async measure(): Promise<void> {
    const info = await this.link.info('memory', 'migration');
    const limitBytes = info.has('migration_phase') ? 0 : Number(info.get('maxmemory'));
    this.freeBytes = limitBytes > 0 ? Math.max(0, limitBytes - countedBytes(info)) : Infinity;
    this.evicts = info.get('maxmemory_policy') !== 'noeviction';
  }

  /** Null for a key that does not exist. */
  async read(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    if (keys.length === 0) return [];
    await this.measure();
    const sizes = await this.sizesOf(database, keys);
    const dumps: (DumpedKey | null)[] = [];
    for (let [start, end] = [0, 1]; start < keys.length; start = end++) {
      for (let bytes = sizes[start]; end < keys.length && bytes + sizes[end] <= this.budgetBytes;)
        bytes += sizes[end++];
      if (sizes[start] > this.budgetBytes)
        dumps.push(await this.readLarge(database, keys[start], sizes[start]));
      else for (const dump of await this.dump(database, keys.slice(start, end))) dumps.push(dump);
    }
    return dumps;
  }

  /** Rejects for an error reply. */
  async call(database: number, commands: readonly Words[]): Promise<WireReply[]> {
    const replies = await this.ask(database, commands);
    for (const [index, reply] of replies.entries())
      if (reply.type === 'error') throw this.link.refusal(reply.text, commands[index][0]);
    return replies;
  }

  private async ask(database: number, commands: readonly Words[]): Promise<WireReply[]> {
    if (commands.length === 0) return [];
    if (database === 0) return await this.link.askAll(commands);
    const replies = await this.link.askAll([['SELECT', String(database)], ...commands, ['SELECT', '0']]);
    if (replies[0].type === 'error') throw this.link.refusal(replies[0].text, 'SELECT');
    return replies.slice(1, -1);
  }

  private async dump(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    const commands = keys.flatMap((key) => [
      ['DUMP', key],
      ['PEXPIRETIME', key],
    ]);
    const texts = (await this.call(database, commands)).map(textOf);
    return keys.map((_, index) => {
      const [payload, expiresAt] = [texts[2 * index], texts[2 * index + 1]];
      return payload === '' || expiresAt === '-2' ? null : { payload, expiresAt };
    });
  }

  private async sizesOf(database: number, keys: readonly string[]): Promise<number[]> {
    const usages = await this.ask(
      database,
      keys.map((key) => ['MEMORY', 'USAGE', key, 'SAMPLES', SIZE_SAMPLES]),
    );
    if (usages.every(({ type }) => type !== 'error')) return usages.map((reply) => Number(textOf(reply)));
    return (await this.shapesOf(database, keys)).map(
      ({ type, length }) => length * (type === 'string' ? 1 : ASSUMED_ELEMENT_BYTES),
    );
  }

  private async shapesOf(
    database: number,
    keys: readonly string[],
  ): Promise<{ type: string; length: number }[]> {
    const types = (
      await this.call(
        database,
        keys.map((key) => ['TYPE', key]),
      )
    ).map(textOf);
    const lengths = await this.ask(
      database,
      types.map((type, index) => [isPieceType(type) ? LENGTH_COMMANDS[type] : 'EXISTS', keys[index]]),
    );
    return types.map((type, index) => ({ type, length: Number(textOf(lengths[index])) || 0 }));
  }

  private async readLarge(database: number, key: string, sizeBytes: number): Promise<DumpedKey | null> {
    const [{ type, length }] = await this.shapesOf(database, [key]);
    if (
      !isPieceType(type) ||
      (type === 'stream' && sizeBytes <= Math.min(this.roomBytes, MAX_STREAM_DUMP_BYTES))
    )
      return (await this.dump(database, [key]))[0];
    const elementBytes = sizeBytes / Math.max(1, length);
    if (type !== 'string' && this.evicts && elementBytes > Math.max(this.freeBytes, SMALL_ELEMENT_BYTES))
      refuse(
        `Reading the key ${quoteBytes(key)} would make ${this.link.name} evict keys: its elements have about ${formatBytes(elementBytes)}, and ${formatBytes(this.freeBytes)} are free. Raise maxmemory there, and try again.`,
      );
    const commands = await readPieces(type, {
      key,
      budgetBytes: this.budgetBytes,
      elementBytes,
      ask: async (words) => (await this.ask(database, [words]))[0],
      refusal: (text, name) => this.link.refusal(text, name),
    });
    const [expiresAt] = (await this.call(database, [['PEXPIRETIME', key]])).map(textOf);
    return expiresAt === '-2' ? null : { type, commands, expiresAt };
  }
}
