import { describe, expect, it } from 'vitest';
import { ErrorReply } from '../../support/resp.js';
import { TestServer } from '../../support/test-server.js';

describe('BITOP', () => {
  it('propagates the result of the operations that only Redis 8 has', () => {
    const host = new TestServer();
    const client = host.connect();
    client.call('MSET', 'x', 'c', 'y', '"');
    const propagated = host.propagatedBy(() => {
      client.call('BITOP', 'XOR', 'result', 'x', 'y');
      client.call('BITOP', 'DIFF', 'result', 'x', 'y');
      for (let i = 0; i < 2; i++) client.call('BITOP', 'ONE', 'result', 'missing');
    });
    expect(propagated).toEqual(['BITOP XOR result x y', 'SET result A', 'DEL result']);
  });
});

describe('a HyperLogLog whose bytes a client has set', () => {
  const header = (encoding: number): string => `HYLL${String.fromCharCode(encoding)}${'\0'.repeat(10)}\x80`;

  it.each([
    ['no runs', ''],
    ['too few registers', '\x00'],
    ['too many registers', '\x7f\xff\x83'],
    ['half an opcode', '\x80\x7f'],
  ])('is refused with %s', (_name, runs) => {
    const client = new TestServer().connect();
    client.call('SET', 'key', header(1) + runs);
    const corrupted = new ErrorReply('INVALIDOBJ Corrupted HLL object detected');
    expect([client.call('PFCOUNT', 'key'), client.call('PFMERGE', 'other', 'key')]).toEqual([
      corrupted,
      corrupted,
    ]);
    expect([client.call('GET', 'key'), client.call('EXISTS', 'other')]).toEqual([header(1) + runs, 0]);
  });

  it('has an estimate within 64 bits when all its registers are full', () => {
    const client = new TestServer().connect();
    client.call('SET', 'key', header(0) + '\xff'.repeat(12_288));
    expect(client.callRaw('PFCOUNT', 'key').toString()).toBe(':9223372036854774784\r\n');
  });
});
