/** Reads a large value in pieces, as the commands that rebuild it. Under writes the pieces stem from different times. */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { itemsOf, textOf } from '../../backup/restoring/target-link.js';
import type { Args } from '../../backup/taking/source-connections.js';

const FIRST_PIECE_ELEMENTS = 8;
const MAX_PIECE_ELEMENTS = 1000;
/** The framing of an element in a reply. */
const FRAME_BYTES = 16;
const MAX_ID_PART = 2n ** 64n - 1n;
/** The errors that show that the key was deleted or replaced during the read. */
const VANISHED = /^(WRONGTYPE|NOGROUP|ERR no such key)/;

export const LENGTH_COMMANDS = {
  string: 'STRLEN',
  list: 'LLEN',
  set: 'SCARD',
  zset: 'ZCARD',
  hash: 'HLEN',
  stream: 'XLEN',
} as const;

export type PieceType = keyof typeof LENGTH_COMMANDS;

export interface LargeValue {
  readonly key: string;
  readonly budgetBytes: number;
  /** The average size of an element. */
  readonly elementBytes: number;
  /** Sends a request that bounds the size of its reply. */
  request(args: Args): Promise<WireReply>;
  /** Sends a request, but resolves to the size of the reply instead if that exceeds the budget of a server that might evict for it. */
  requestIfFits(args: Args): Promise<WireReply | number>;
  /** Sends a request that cannot be split. Rejects if the server might evict keys for the reply. */
  requestUnsplit(args: Args): Promise<WireReply>;
  refusal(text: string, command: string): Error;
}

export function isPieceType(type: string): type is PieceType {
  return Object.hasOwn(LENGTH_COMMANDS, type);
}

export async function readPieces(type: PieceType, value: LargeValue): Promise<string[][]> {
  const reader = new PieceReader(value);
  await reader[type]();
  return reader.commands;
}

class PieceReader {
  readonly commands: string[][] = [];
  private readonly key: string;
  private count: number;

  constructor(private readonly value: LargeValue) {
    this.key = value.key;
    this.count = Math.min(FIRST_PIECE_ELEMENTS, this.fitting(value.elementBytes));
  }

  async string(): Promise<void> {
    const { budgetBytes } = this.value;
    let text = '';
    for (let isLast = false; !isLast;) {
      const args = ['GETRANGE', this.key, String(text.length), String(text.length + budgetBytes - 1)];
      const piece = textOf(this.checked(await this.value.request(args), 'GETRANGE'));
      text += piece;
      isLast = piece.length < budgetBytes;
    }
    this.commands.push(['SET', this.key, text]);
  }

  async list(): Promise<void> {
    for (let start = 0; ;) {
      const elements = textsOf(
        await this.piece((count) => ['LRANGE', this.key, String(start), String(start + count - 1)]),
      );
      if (elements.length === 0) return;
      this.add('RPUSH', elements, 1);
      start += elements.length;
    }
  }

  async set(): Promise<void> {
    for await (const members of this.scan('SSCAN')) this.add('SADD', members, 1);
  }

  async zset(): Promise<void> {
    for await (const pairs of this.scan('ZSCAN'))
      this.add(
        'ZADD',
        pairs.map((_, at) => pairs[at ^ 1]),
        2,
      );
  }

  async hash(): Promise<void> {
    const { key, value } = this;
    let hasFieldExpiry = true;
    for await (const pairs of this.scan('HSCAN')) {
      this.add('HMSET', pairs, 2);
      if (!hasFieldExpiry) continue;
      const fields = pairs.filter((_, at) => at % 2 === 0);
      const reply = await value.request(
        ['HPEXPIRETIME', key, 'FIELDS', String(fields.length)].concat(fields),
      );
      if (reply.type === 'error' && /^ERR .*(unknown command|not supported|unsupported)/i.test(reply.text))
        hasFieldExpiry = false;
      else
        for (const [index, atMs] of textsOf(this.checked(reply, 'HPEXPIRETIME')).entries())
          // A field that has expired since the scan gets a time in the past.
          if (atMs !== '-1')
            this.commands.push(['HPEXPIREAT', key, atMs === '-2' ? '1' : atMs, 'FIELDS', '1', fields[index]]);
    }
  }

  async stream(): Promise<void> {
    const { key, commands } = this;
    for await (const entries of this.range('XRANGE', (start) => [key, start, '+', 'COUNT'])) {
      for (const [id, fields] of entries) commands.push(['XADD', key, textOf(id)].concat(textsOf(fields)));
      this.adapt(
        entries.flatMap(([, fields]) => textsOf(fields)),
        entries.length,
      );
    }
    const info = fieldsOf(await this.call(['XINFO', 'STREAM', key]));
    const lastId = info('last-generated-id');
    if (commands.length === 0)
      commands.push(['XADD', key, 'MAXLEN', '0', lastId === '0-0' ? '0-1' : lastId, 'x', 'y']);
    commands.push([
      ...['XSETID', key, lastId],
      // Redis 5 and 6 do not count the added entries.
      ...(info('entries-added') === ''
        ? []
        : ['ENTRIESADDED', info('entries-added'), 'MAXDELETEDID', info('max-deleted-entry-id')]),
    ]);
    for (const group of itemsOf(await this.call(['XINFO', 'GROUPS', key])).map(fieldsOf)) {
      const name = group('name');
      commands.push([
        'XGROUP',
        'CREATE',
        key,
        name,
        group('last-delivered-id'),
        'ENTRIESREAD',
        group('entries-read') || '-1',
      ]);
      await this.consumersOf(name);
    }
  }

  private async consumersOf(group: string): Promise<void> {
    const { key, commands } = this;
    for (const consumer of itemsOf(await this.call(['XINFO', 'CONSUMERS', key, group])).map(fieldsOf))
      commands.push(['XGROUP', 'CREATECONSUMER', key, group, consumer('name')]);
    for await (const entries of this.range('XPENDING', (start) => [key, group, start, '+'])) {
      for (const [id, consumer, idleMs, deliveries] of entries.map((entry) => entry.map(textOf))) {
        const options = ['RETRYCOUNT', deliveries, 'FORCE'];
        // An entry that XNACK has released has no consumer.
        if (idleMs === '-1') commands.push(['XNACK', key, group, 'FAIL', 'IDS', '1', id, ...options]);
        else commands.push(['XCLAIM', key, group, consumer, '0', id, 'IDLE', idleMs, 'JUSTID', ...options]);
      }
      this.adapt(entries.flat().map(textOf), entries.length);
    }
  }

  /**
   * Yields entries that begin with a stream id.
   * @param argsFrom the arguments before the count
   */
  private async *range(
    command: string,
    argsFrom: (start: string) => Args,
  ): AsyncIterable<(readonly WireReply[])[]> {
    for (let [start, isLast] = ['-', false]; !isLast;) {
      const entries = itemsOf(await this.piece((count) => [command, ...argsFrom(start), String(count)])).map(
        itemsOf,
      );
      isLast = entries.length < this.count;
      if (entries.length > 0) yield entries;
      const next = isLast ? null : idAfter(textOf(entries.at(-1)?.[0]));
      if (next === null) return;
      start = next;
    }
  }

  private async *scan(command: string): AsyncIterable<string[]> {
    let cursor = '0';
    do {
      const [next, found] = itemsOf(
        await this.piece((count) => [command, this.key, cursor, 'COUNT', String(count)]),
      );
      if (itemsOf(found).length > 0) yield textsOf(found);
      cursor = textOf(next) || '0';
    } while (cursor !== '0');
  }

  private add(command: string, args: readonly string[], argsPerElement: number): void {
    this.commands.push([command, this.key].concat(args));
    this.adapt(args, args.length / argsPerElement);
  }

  /** The elements of the last piece may be larger than the average. */
  private adapt(args: readonly string[], elements: number): void {
    const bytes = args.reduce((sum, arg) => sum + arg.length + FRAME_BYTES, 0);
    this.count = Math.min(2 * this.count, this.fitting(Math.max(this.value.elementBytes, bytes / elements)));
  }

  /** The count for the next piece. A scan may return more elements than it was asked for. */
  private fitting(elementBytes: number): number {
    return Math.max(1, Math.min(MAX_PIECE_ELEMENTS, Math.floor(this.value.budgetBytes / 2 / elementBytes)));
  }

  /** Lowers the count until the reply fits. */
  private async piece(argsFor: (count: number) => Args): Promise<WireReply | undefined> {
    while (this.count > 1) {
      const args = argsFor(this.count);
      const reply = await this.value.requestIfFits(args);
      if (typeof reply !== 'number') return this.checked(reply, args[0]);
      this.count = Math.min(Math.ceil(this.count / 2), this.fitting(reply / this.count));
    }
    return await this.call(argsFor(1));
  }

  private async call(args: Args): Promise<WireReply | undefined> {
    return this.checked(await this.value.requestUnsplit(args), args[0]);
  }

  private checked(reply: WireReply, command: string): WireReply | undefined {
    if (reply.type !== 'error') return reply;
    if (VANISHED.test(reply.text)) return undefined;
    throw this.value.refusal(reply.text, command);
  }
}

/** The stream id after the given one; null after the largest. Needed because exclusive ranges require Redis 6.2. */
function idAfter(id: string): string | null {
  const [time, sequence] = id.split('-').map(BigInt);
  if (sequence < MAX_ID_PART) return `${time}-${sequence + 1n}`;
  return time < MAX_ID_PART ? `${time + 1n}-0` : null;
}

function textsOf(reply: WireReply | undefined): string[] {
  return itemsOf(reply).map(textOf);
}

function fieldsOf(reply: WireReply | undefined): (name: string) => string {
  const texts = textsOf(reply);
  return (name) => texts.find((_, at) => at % 2 === 1 && texts[at - 1] === name) ?? '';
}
