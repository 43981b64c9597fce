/**
 * A connection of the load generator. It counts replies without building values, so that the generator takes little
 * CPU time from the servers.
 */
import { once } from 'node:events';
import { connect } from 'node:net';

const [LINE_FEED, ERROR, INTEGER, BULK, ARRAY, ZERO] = Buffer.from('\n-:$*0');
const NOTHING = Buffer.alloc(0);
/** All connections read into this buffer, because each one scans its bytes at once. */
const input = Buffer.allocUnsafe(1 << 18);

/** Encodes a command. Its words are latin1 strings or numbers. */
export function encode(words) {
  return `*${words.length}\r\n${words.map((word) => `$${String(word).length}\r\n${word}\r\n`).join('')}`;
}

export class Connection {
  /** The number of replies that were null, zero or an empty array. */
  emptyReplies = 0;
  /** The first error in a reply, also inside of an array. */
  error = null;
  #socket;
  #expectedReplies = 0;
  #onReplies = null;
  /** The values that the current reply still lacks. */
  #missingValues = 0;
  #bytesToSkip = 0;
  #partialLine = NOTHING;
  #recording = null;
  #isClosed = false;

  /** @param login the user and the password, or null */
  static async open(port, login = null, host = '127.0.0.1') {
    const connection = new Connection(port, host);
    await once(connection.#socket, 'connect');
    if (login !== null) await connection.call('AUTH', ...login);
    return connection;
  }

  constructor(port, host) {
    const onread = { buffer: input, callback: (length) => this.#receive(input.subarray(0, length)) };
    this.#socket = connect({ port, host, noDelay: true, onread });
    this.#socket.on('error', (error) => (this.error ??= error.message));
    this.#socket.on('close', () => {
      if (this.#isClosed) return;
      this.error ??= 'the server closed the connection';
      this.#onReplies?.();
    });
  }

  /** Sends bytes. Calls `onReplies` when that many replies have come, or when the connection is lost. */
  send(bytes, replyCount, onReplies) {
    this.#expectedReplies = replyCount;
    this.#onReplies = onReplies;
    if (this.#socket.destroyed) onReplies();
    else this.#socket.write(bytes, 'latin1');
  }

  /** Runs one command and returns its reply as RESP text. */
  async call(...words) {
    this.#recording = '';
    await this.sendAll([words]);
    const reply = this.#recording;
    this.#recording = null;
    return reply;
  }

  /** Sends commands at once. Rejects after an error reply. */
  async sendAll(commands) {
    await new Promise((done) => this.send(commands.map(encode).join(''), commands.length, done));
    if (this.error !== null) throw new Error(this.error);
  }

  /** Sends the commands that `commandsOf` returns for each number below `count`, for `inBatch` numbers at a time. */
  async sendEach(count, inBatch, commandsOf) {
    for (let first = 0; first < count; first += inBatch) {
      const length = Math.min(inBatch, count - first);
      await this.sendAll(Array.from({ length }, (_, index) => commandsOf(first + index)).flat());
    }
  }

  close() {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #receive(chunk) {
    if (this.#recording !== null) this.#recording += chunk.toString('latin1');
    const bytes = this.#partialLine.length === 0 ? chunk : Buffer.concat([this.#partialLine, chunk]);
    this.#partialLine = NOTHING;
    let position = this.#bytesToSkip;
    while (position < bytes.length) {
      let end = position;
      while (end < bytes.length && bytes[end] !== LINE_FEED) end++;
      if (end === bytes.length) {
        this.#partialLine = Buffer.from(bytes.subarray(position));
        position = end;
      } else {
        position = end + 1 + this.#readLine(bytes, position, end - 1);
      }
    }
    this.#bytesToSkip = position - bytes.length;
    if (this.#expectedReplies > 0 || this.#bytesToSkip > 0) return;
    const onReplies = this.#onReplies;
    this.#onReplies = null;
    onReplies?.();
  }

  /** Takes the first line of a value. Returns the number of bytes that follow it in a bulk string. */
  #readLine(bytes, start, end) {
    const type = bytes[start];
    const isWholeReply = this.#missingValues === 0;
    if (!isWholeReply) this.#missingValues--;
    let followingBytes = 0;
    let isEmpty = false;
    if (type === BULK || type === ARRAY) {
      let length = 0;
      if (bytes[start + 1] < ZERO) length = -1;
      else for (let at = start + 1; at < end; at++) length = length * 10 + bytes[at] - ZERO;
      isEmpty = length <= 0;
      if (type === BULK && length >= 0) followingBytes = length + 2;
      if (type === ARRAY && length > 0) this.#missingValues += length;
    } else if (type === INTEGER) {
      isEmpty = bytes[start + 1] === ZERO;
    } else if (type === ERROR) {
      this.error ??= bytes.toString('latin1', start + 1, end);
    }
    if (isWholeReply && isEmpty) this.emptyReplies++;
    if (this.#missingValues === 0) this.#expectedReplies--;
    return followingBytes;
  }
}
