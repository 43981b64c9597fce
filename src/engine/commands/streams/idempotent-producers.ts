/** Idempotent producers: the options IDMP and IDMPAUTO of XADD, XCFGSET and XIDMPRECORD. */
import { hashBytes } from '../../../data/keyspace/store/key-hash.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { viewOf } from '../../../base/resp/buffer-operations.js';
import type { CommandWriter } from '../../../base/resp/command-writer.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import {
  MAX_DURATION_SECONDS,
  MAX_IDS_PER_PRODUCER,
} from '../../../data/value-types/stream/idempotent-producers.js';
import { StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { NO_SUCH_KEY, SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { idAt } from './ids.js';
import { writeId } from './replies.js';
import { GROWS, updates } from './shared-command-flags.js';
import { REFUSED } from './trimming.js';

export const idempotenceCommands = [
  updates(
    'xcfgset key@0 [IDMP-DURATION=idmp-duration:integer] [IDMP-MAXSIZE=idmp-maxsize:integer]',
    -2,
    '8.6.0',
    'Sets for how long a stream remembers the message ids of producers, and how many.',
    xcfgset,
    { complexity: 'O(N) in the ids forgotten', executedBy: ['redis8'] },
  ),
  updates(
    'xidmprecord key@0 pid iid stream-id',
    5,
    '8.6.2',
    'Gives an entry the message id of a producer.',
    xidmprecord,
    { ...GROWS, executedBy: ['redis8'] },
  ),
];

const LIMITS = [
  { word: 'idmp-duration', name: 'IDMP-DURATION', highest: MAX_DURATION_SECONDS, unit: 'seconds' },
  { word: 'idmp-maxsize', name: 'IDMP-MAXSIZE', highest: MAX_IDS_PER_PRODUCER, unit: 'entries' },
];

const CONTENT_ID_WORDS = 4;

const message = new ByteRange();
const recordedId = new StreamId();
const seed = new Int32Array(2);

/** The producer and the message id of the running XADD. */
class Idempotence {
  /** The index of the producer among the arguments; 0 without one. */
  private producer = 0;
  private isFromContent = false;
  private readonly contentId = new ByteRange().reserve(4 * CONTENT_ID_WORDS);

  get isWanted(): boolean {
    return this.producer !== 0;
  }

  /** The number of arguments that {@link propagate} writes. */
  get propagatedCount(): number {
    return this.isWanted ? 3 : 0;
  }

  reset(): void {
    this.producer = 0;
  }

  /** Reads an option. Returns the index after it, the same index if the argument is not such an option, or {@link REFUSED}. */
  readOption(client: Client, request: Request, index: number): number {
    const isFromContent = request.isWord(index, 'idmpauto');
    const next = index + (isFromContent ? 2 : 3);
    if (next > request.count || !(isFromContent || request.isWord(index, 'idmp'))) return index;
    if (this.isWanted) client.reply.error('ERR syntax error, IDMP/IDMPAUTO specified multiple times');
    else if (request.lengthOf(index + 1) === 0)
      client.reply.error(
        `ERR syntax error, ${isFromContent ? 'IDMPAUTO' : 'IDMP'} requires a non-empty producer ID`,
      );
    else if (request.lengthOf(next - 1) === 0)
      client.reply.error('ERR syntax error, IDMP requires a non-empty idempotent ID');
    else {
      this.producer = index + 1;
      this.isFromContent = isFromContent;
      return next;
    }
    return REFUSED;
  }

  /**
   * Replies with the id of the original entry if the message is a duplicate. For a command from a master that is already decided: a master
   * sends a new entry with its id, and Redis sends a duplicate with `*`.
   * @param first the index of the first field
   */
  repliesToDuplicate(
    client: Client,
    request: Request,
    stream: Stream,
    first: number,
    lacksId: boolean,
  ): boolean {
    if (this.isFromContent) this.hashContent(request, first);
    const { producers } = stream;
    if (client.isTrusted) {
      if (lacksId && producers !== null) producers.duplicates++;
      if (lacksId) client.reply.nullBulk();
      return lacksId;
    }
    const producer = producers?.byName.at(request, this.producer);
    if (producers === null || producer === undefined) return false;
    producers.expireOf(producer, client.server.keyspace.nowMs);
    stream.updateVariant();
    const id = producers.find(producer, this.messageIn(request));
    message.clear();
    if (id === null) return false;
    producers.duplicates++;
    writeId(client.reply, id);
    return true;
  }

  record(request: Request, stream: Stream, id: StreamId): void {
    record(stream, request.text(this.producer), this.messageIn(request), id);
  }

  /** IDMPAUTO is sent as IDMP, because Redis derives other message ids from the same content. */
  propagate(writer: CommandWriter, request: Request): void {
    if (!this.isWanted) return;
    const { bytes, start, end } = this.messageIn(request);
    writer.text('IDMP').copy(request, this.producer).bytes(bytes, start, end);
    message.clear();
  }

  private messageIn(request: Request): ByteRange {
    return this.isFromContent ? this.contentId : messageAt(request, this.producer + 1);
  }

  /** Four sums of hashes of the pairs, so the order of the pairs does not matter. All servers must get the same result. */
  private hashContent(request: Request, first: number): void {
    const { buffer } = request;
    for (let word = 0; word < CONTENT_ID_WORDS; word++) {
      let sum = 0;
      for (let i = first; i < request.count; i += 2) {
        seed[0] = 0;
        seed[1] = word;
        seed[0] = hashBytes(buffer, request.startOf(i), request.endOf(i), seed);
        sum = (sum + hashBytes(buffer, request.startOf(i + 1), request.endOf(i + 1), seed)) | 0;
      }
      viewOf(this.contentId.bytes).setInt32(4 * word, sum);
    }
  }
}

export const idempotence = new Idempotence();

function messageAt(request: Request, index: number): ByteRange {
  return message.set(request.buffer, request.startOf(index), request.endOf(index));
}

function record(stream: Stream, producer: string, messageId: ByteRange, id: StreamId): void {
  const producers = stream.openProducers();
  producers.record(producer, messageId, id);
  producers.idsAdded++;
  message.clear();
  stream.updateVariant();
}

function existingStream(client: Client, request: Request): Stream | null {
  const stream = writeAs(client, client.database.at(request, 1), STREAM);
  if (stream?.exists !== false) return stream;
  client.reply.error(NO_SUCH_KEY);
  return null;
}

function xcfgset(client: Client, request: Request): void {
  const { reply, server } = client;
  const stream = existingStream(client, request);
  if (stream === null) return;
  if (request.count === 2) return reply.error('ERR At least one parameter must be specified');
  const given = [0, 0];
  for (let i = 2; i < request.count; i += 2) {
    const which = LIMITS.findIndex(({ word }) => request.isWord(i, word));
    if (which === -1 || i + 1 === request.count) return reply.error(SYNTAX_ERROR);
    const { name, highest, unit } = LIMITS[which];
    if (given[which] !== 0) return reply.error(`ERR ${name} specified multiple times`);
    const limit = (given[which] = integerAt(client, request, i + 1));
    if (Number.isNaN(limit)) return;
    if (limit < 1 || limit > highest)
      return reply.error(`ERR ${name} must be between 1 and ${highest} ${unit}`);
  }
  const producers = stream.openProducers();
  const durationSeconds = given[0] || producers.durationSeconds;
  const maxSize = given[1] || producers.maxSize;
  reply.ok();
  if (durationSeconds === producers.durationSeconds && maxSize === producers.maxSize) return;
  producers.configure(durationSeconds, maxSize);
  stream.updateVariant();
  server.keyspace.dirty++;
}

function xidmprecord(client: Client, request: Request): void {
  const { reply } = client;
  if (!idAt(client, request, 4, recordedId)) return;
  if (request.lengthOf(2) === 0) return reply.error('ERR producer ID must be non-empty');
  if (request.lengthOf(3) === 0) return reply.error('ERR idempotent ID must be non-empty');
  const stream = existingStream(client, request);
  if (stream === null) return;
  // A rewritten AOF and a migrated stream also have the message ids of entries that were deleted.
  if (!client.isTrusted && !client.isImportingSlots && !stream.cursor.find(recordedId))
    return reply.error('ERR No such message in stream');
  const { producers } = stream;
  const known = producers?.find(producers.byName.at(request, 2), messageAt(request, 3)) ?? null;
  message.clear();
  if (known?.compare(recordedId) === 0) return reply.ok();
  if (known !== null && !client.isTrusted)
    return reply.error('ERR IID already exists for this producer with a different stream ID');
  record(stream, request.text(2), messageAt(request, 3), recordedId);
  client.server.keyspace.dirty++;
  reply.ok();
}
