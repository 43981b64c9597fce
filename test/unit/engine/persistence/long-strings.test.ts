/**
 * Strings that are longer than any JavaScript string. Values may be that long, arguments and elements may not. Most of
 * these values consist of zeros that are never read, because reserved memory costs nothing until it is used.
 */
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../src/data/keyspace/encoding-limits.js';
import { RdbReader } from '../../../../src/engine/persistence/rdb/reader.js';
import { requestOf } from '../../../../src/base/resp/command-writer.js';
import { MAX_STRING_BYTES, MAX_VALUE_BYTES } from '../../../../src/base/resp/string-limits.js';
import { stringCommands } from '../../../../src/data/value-types/string/type.js';
import { errorReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';
import { valueAfter, valueOf } from './rdb/plain.js';
import { RecordingSink } from './rdb/snapshot-bytes.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

const MIB = 1024 * 1024;
const TOO_LONG = errorReply('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
const OUT_OF_RANGE = errorReply('ERR bit offset is not an integer or out of range');

/** Sends SET with a value of that length, in pieces that are reused. */
function sendSet(client: TestClient, key: string, valueBytes: number): void {
  client.deliver(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${valueBytes}\r\n`);
  const piece = Buffer.alloc(16 * MIB);
  for (let left = valueBytes; left > 0; left -= piece.length) {
    client.client.onData(piece.subarray(0, left));
  }
  client.sendBytes('\r\n');
}

describe('a value longer than any JavaScript string', () => {
  it("commands can create a value of up to Redis's limit and use it", () => {
    const server = new TestServer();
    installScripting(server.server);
    const client = server.connect();
    expect(client.call('SETBIT', 'bits', 4294967295, 1)).toBe(0);
    expect(client.call('SETBIT', 'bits', 4294967296, 1)).toEqual(OUT_OF_RANGE);
    expect(client.call('BITFIELD', 'field', 'SET', 'u8', 4294967295, 1)).toEqual([0]);
    expect(client.call('STRLEN', 'field')).toBe(512 * MIB + 1);
    expect(client.call('GETRANGE', 'field', -2, -1)).toBe('\0\x02');
    expect(client.call('APPEND', 'bits', 'x')).toEqual(TOO_LONG);
    expect(client.call('SETRANGE', 'bits', 512 * MIB, 'x')).toEqual(TOO_LONG);
    expect(client.call('RPUSH', 'list', 'field')).toBe(1);
    expect(client.call('SORT', 'list', 'BY', 'none', 'GET', '*', 'STORE', 'stored')).toEqual(TOO_LONG);
    expect(client.call('LCS', 'field', 'missing')).toEqual(errorReply('ERR String too long for LCS'));
    expect(client.call('EVAL', "return redis.pcall('GET', 'field')", 0)).toEqual(TOO_LONG);
    expect(client.call('EVAL', "return redis.call('STRLEN', 'field')", 0)).toBe(512 * MIB + 1);
  });

  it('a value cannot exceed the maximum size of a Buffer, even if proto-max-bulk-len is greater', () => {
    const client = new TestServer({ 'proto-max-bulk-len': '1024gb' }).connect();
    expect(client.call('SETRANGE', 'k', MAX_VALUE_BYTES, 'x')).toEqual(TOO_LONG);
    expect(client.call('SETBIT', 'k', MAX_VALUE_BYTES * 8, 1)).toEqual(OUT_OF_RANGE);
    expect(client.call('EXISTS', 'k')).toBe(0);
  });

  it('a long value is read from a snapshot in pieces, and memory grows with the bytes received', () => {
    const sink = new RecordingSink();
    const reader = new RdbReader(sink, { limits: DEFAULT_ENCODING_LIMITS, verifyChecksum: false });
    const before = process.memoryUsage().arrayBuffers;
    // A string value with the key k and 512 MiB + 1 bytes.
    reader.push(Buffer.from('REDIS0010\0\x01k\x80\x20\0\0\x01', 'latin1'));
    for (let i = 0; i < 3; i++) reader.push(Buffer.alloc(MIB));
    expect(reader.activity).toEqual({ state: 'value', key: 'k' });
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(32 * MIB);
    expect(() => reader.end()).toThrow('Unexpected end of the RDB file');
  });

  it('a long value is written to a log in pieces that fit into arguments', () => {
    const value = '0123456789abcdefghijklm';
    const commands = [...stringCommands('k', valueOf({ type: 'string', value }), 10)];
    expect(commands).toEqual([
      ['SETRANGE', 'k', '20', 'klm'],
      ['SETRANGE', 'k', '10', 'abcdefghij'],
      ['SETRANGE', 'k', '0', '0123456789'],
    ]);
    const client = new TestServer().connect();
    for (const command of commands) client.call(...command);
    expect(client.call('GET', 'k')).toBe(value);
    const [first] = stringCommands('k', valueAfter([['SETRANGE', 'k', 40 * MIB - 1, 'x']]));
    expect(first?.slice(0, 3)).toEqual(['SETRANGE', 'k', String(32 * MIB)]);
  });
});

describe('an argument longer than any JavaScript string', () => {
  it('a command with a too long argument is refused, also in a transaction, and the connection stays open', () => {
    const server = new TestServer();
    const client = server.connect();
    sendSet(client, 'k', MAX_STRING_BYTES + 1);
    expect(client.replies()).toEqual([TOO_LONG]);
    expect(client.call('MULTI')).toBe('OK');
    sendSet(client, 'k', 512 * MIB);
    expect(client.replies()).toEqual([TOO_LONG]);
    expect(client.call('EXEC')).toEqual(
      errorReply('EXECABORT Transaction discarded because of previous errors.'),
    );
    expect(client.call('EXISTS', 'k')).toBe(0);
  });
});

describe('the elements of a stream entry', () => {
  it('a stream entry is refused when its elements are too large for a node', () => {
    const server = new TestServer();
    const client = server.connect();
    // A real request of this size would take gigabytes.
    const request = requestOf(['XADD', 's', '*', 'a', '', 'b', '', '', '']);
    const lengthOf = request.lengthOf.bind(request);
    request.lengthOf = (index) => lengthOf(index) || 300 * MIB;
    server.server.dispatcher.process(client.client, request);
    server.endTurn();
    expect(client.replies()).toEqual([errorReply('ERR Elements are too large to be stored')]);
    expect(client.call('EXISTS', 's')).toBe(0);
  });
});
