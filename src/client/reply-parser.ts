/**
 * Parses RESP2 replies into plain values with redis-parser, safely for bytes from any peer. Every link between servers uses this parser.
 * redis-parser does not know RESP3, so `base/resp/reply-reader.ts` reads replies for `vedette-cli`.
 *
 * Properties of redis-parser that this class handles:
 * - It keeps the chunk that it was given, but the chunk's buffer is reused. So every chunk is copied.
 * - Its strings are slices of that chunk or of a pool shared by all parsers of the process. So they are immediately converted to
 *   independent strings.
 * - It miscounts when an empty chunk arrives within a string. So it never gets one.
 * - It throws at an excessive length or at very deep nesting, and must not be used afterwards.
 * - If a callback throws, it delivers the same replies again. So the callbacks only collect replies, and the caller handles them after
 *   {@link ReplyParser.feed} has returned.
 */
import RedisParser from 'redis-parser';
import { isError } from '../base/platform/is-error.js';
import { bytesFromText } from '../base/resp/ascii.js';
import { parseSafeInteger } from '../base/resp/numbers.js';
import { ClientError } from './errors.js';
import { ReplyError, type Reply } from './reply.js';

/** The size limit of one reply, so that a peer cannot make this process buffer more. */
const MAX_REPLY_BYTES = 64 * 1024 * 1024;
const PLUS = 43;
const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;

export class ReplyParser {
  private readonly parser: RedisParser;
  private replies: Reply[] = [];
  private fatal: unknown = null;
  /** Bytes received since the last complete reply. */
  private bufferedBytes = 0;

  constructor() {
    this.parser = new RedisParser({
      returnReply: (reply) => this.replies.push(convert(reply)),
      returnError: (error) => this.replies.push(convert(error)),
      returnFatalError: (error) => (this.fatal = error),
      returnBuffers: true,
      stringNumbers: true,
    });
  }

  /** @returns the replies that the chunk completes, in order, and the error after which parsing cannot continue */
  feed(chunk: Buffer): { readonly replies: readonly Reply[]; readonly error: ClientError | null } {
    // The library keeps an incomplete reply here. A line with `+` inside a longer reply is not a status reply.
    if (this.parser.buffer === null && this.fatal === null) {
      const statuses = statusesOf(chunk);
      if (statuses !== null) return { replies: statuses, error: null };
    }
    this.bufferedBytes += chunk.length;
    try {
      if (chunk.length > 0) this.parser.execute(Buffer.from(chunk));
    } catch (thrown) {
      this.fatal = thrown;
    }
    const replies = this.replies;
    this.replies = [];
    if (replies.length > 0) this.bufferedBytes = 0;
    if (this.fatal !== null) {
      const reason = isError(this.fatal) ? this.fatal.message : String(this.fatal);
      return { replies, error: new ClientError('PROTOCOL', `Malformed reply: ${reason}`) };
    }
    if (this.bufferedBytes > MAX_REPLY_BYTES) {
      return { replies, error: new ClientError('PROTOCOL', `A reply of more than ${MAX_REPLY_BYTES} bytes`) };
    }
    return { replies, error: null };
  }
}

/**
 * Returns the replies of a chunk that consists of complete status replies only, otherwise null. This path is fast for
 * the usual replies: `+PONG` from monitored instances and hundreds of `+OK` from the target of MIGRATE.
 */
function statusesOf(chunk: Buffer): Reply[] | null {
  const statuses: Reply[] = [];
  for (let at = 0; at < chunk.length;) {
    if (chunk[at] !== PLUS) return null;
    const end = chunk.indexOf(CARRIAGE_RETURN, at);
    if (end === -1 || chunk[end + 1] !== LINE_FEED) return null;
    statuses.push(chunk.latin1Slice(at + 1, end));
    at = end + 2;
  }
  return statuses;
}

/** With the options above, the library returns a string as a Buffer and an integer as a string of digits. */
function convert(reply: unknown): Reply {
  if (Buffer.isBuffer(reply)) return reply.latin1Slice();
  if (typeof reply === 'string') {
    const value = parseSafeInteger(reply);
    return Number.isNaN(value) ? reply : value;
  }
  if (Array.isArray(reply)) return reply.map(convert);
  // The library decodes the text of an error as UTF-8. Encoding it again restores the bytes.
  if (isError(reply)) return new ReplyError(bytesFromText(reply.message));
  return null;
}
