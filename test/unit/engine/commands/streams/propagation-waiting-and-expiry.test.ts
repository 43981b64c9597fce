/** What the differential tests cannot compare: propagation, waiting, expiry and payloads of the newer stream commands. */
import { beforeEach, describe, expect, it } from 'vitest';
import { TypeCode } from '../../../../../src/data/keyspace/value.js';
import { Persistence } from '../../../../../src/engine/persistence/persistence.js';
import { STREAM } from '../../../../../src/data/value-types/stream/type.js';
import type { TestReply } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let client: TestClient;

beforeEach(() => {
  server = new TestServer();
  new Persistence(server.server);
  client = server.connect();
});

function call(line: string, on = client): TestReply {
  return on.call(...line.split(' '));
}

function propagatedBy(line: string): string[] {
  return server.propagatedBy(() => call(line)).filter((command) => !/^(MULTI|EXEC)$/.test(command));
}

function infoOf(key: string): Record<string, TestReply> {
  const pairs = call(`XINFO STREAM ${key}`) as TestReply[];
  return Object.fromEntries(pairs.flatMap((name, i) => (i % 2 === 0 ? [[name, pairs[i + 1]]] : [])));
}

function commandsOf(key: string, of = server): (readonly string[])[] {
  return [...STREAM.commands('k', of.server.keyspace.databases[0].named(key))];
}

function countExtended(): number {
  return server.server.keyspace.databases[0].table.countExtended(TypeCode.Stream);
}

/** Six entries, of which the group has read four and acknowledged the first and the third. */
function fill(): void {
  for (let ms = 1; ms <= 6; ms++) call(`XADD k ${ms} f v`);
  call('XGROUP CREATE k g 0');
  call('XREADGROUP GROUP g alice COUNT 4 STREAMS k >');
  call('XACK k g 1 3');
}

describe('replicas get commands that Redis 7 knows', () => {
  it.each([
    ['XDELEX k IDS 2 2 9', ['XDEL k 2-0']],
    ['XDELEX k DELREF IDS 1 2', ['XACK k g 2-0', 'XDEL k 2-0']],
    ['XDELEX k ACKED IDS 3 2 3 5', ['XDEL k 3-0']],
    ['XACKDEL k g ACKED IDS 2 3 4', ['XACK k g 4-0', 'XDEL k 4-0']],
    ['XTRIM k MAXLEN 3 DELREF', ['XACK k g 2-0', 'XTRIM k MAXLEN 3']],
    ['XTRIM k MAXLEN 0 ACKED', ['XTRIM k MAXLEN = 5', 'XDEL k 3-0']],
    ['XADD k ACKED MINID 7 7 f v', ['XADD k MINID = 2-0 7-0 f v', 'XDEL k 3-0']],
    ['XADD k KEEPREF MAXLEN ~ 1 7-* f v', ['XADD k MAXLEN = 7 7-0 f v']],
  ])('for %s', (line, expected) => {
    fill();
    expect(propagatedBy(line)).toEqual(expected);
  });

  it('for XREADGROUP with CLAIM', () => {
    fill();
    expect(propagatedBy('XREADGROUP GROUP g bob COUNT 1 CLAIM 0 STREAMS k >')).toEqual([
      `XCLAIM k g bob 0 2-0 TIME ${server.nowMs} RETRYCOUNT 2 FORCE JUSTID LASTID 4-0`,
    ]);
  });
});

describe('a consumer that waits with CLAIM', () => {
  let waiter: TestClient;

  beforeEach(() => {
    fill();
    call('XGROUP SETID k g $');
    waiter = server.connect();
    waiter.send(...'XREADGROUP GROUP g bob COUNT 1 CLAIM 500 BLOCK 0 STREAMS k >'.split(' '));
  });

  it('gets an entry when it has been idle for long enough', () => {
    server.advance(499);
    expect(waiter.replies()).toEqual([]);
    server.advance(1);
    expect(waiter.replies()).toEqual([[['k', [['2-0', ['f', 'v'], 500, 1]]]]]);
  });

  it('gets a released entry at once', () => {
    call('XNACK k g SILENT IDS 1 4');
    expect(waiter.replies()).toEqual([[['k', [['4-0', ['f', 'v'], server.nowMs, 0]]]]]);
  });

  it('waits for the next entry when the first one has been acknowledged', () => {
    server.advance(300);
    call('XACK k g 2');
    call('XCLAIM k g alice 0 4');
    server.advance(499);
    expect(waiter.replies()).toEqual([]);
    server.advance(1);
    expect(waiter.replies()).toEqual([[['k', [['4-0', ['f', 'v'], 500, 2]]]]]);
  });

  it('claims nothing while writes are paused', () => {
    call('CLIENT PAUSE 1000 WRITE');
    server.advance(999);
    expect(waiter.replies()).toEqual([]);
    server.advance(200);
    expect(waiter.replies()).toHaveLength(1);
  });
});

describe('XREAD with +', () => {
  it('waits on an empty stream, and gets the entry that arrives', () => {
    const waiter = server.connect();
    waiter.send('XREAD', 'BLOCK', 0, 'STREAMS', 'k', '+');
    call('XADD k 5 f v');
    expect(waiter.replies()).toEqual([[['k', [['5-0', ['f', 'v']]]]]]);
  });
});

describe('an idempotent producer', () => {
  it('gets the first id for a repetition, which is neither added nor propagated', () => {
    expect(propagatedBy('XADD k IDMP p m * f v')).toEqual([`XADD k IDMP p m ${server.nowMs}-0 f v`]);
    expect(propagatedBy('XADD k IDMP p m * f other')).toEqual([]);
    expect(call('XADD k IDMP p m * f v')).toBe(`${server.nowMs}-0`);
    expect(call('XADD k IDMP q m * f v')).toBe(`${server.nowMs}-1`);
    expect(infoOf('k')).toMatchObject({
      length: 2,
      'pids-tracked': 2,
      'iids-added': 2,
      'iids-duplicates': 2,
    });
  });

  it('is recognized by the pairs in any order with IDMPAUTO', () => {
    const contents = ['a 1 b 2', 'b 2 a 1', 'a 2 b 1', 'a 1 b 2 a 1', '1 a 2 b'];
    const ids = contents.map((pairs) => call(`XADD k IDMPAUTO p * ${pairs}`));
    expect(ids).toEqual([0, 0, 1, 2, 3].map((sequence) => `${server.nowMs}-${sequence}`));
  });

  it('has the same message id for IDMPAUTO in every release, because snapshots and replicas keep it', () => {
    call('XADD k IDMPAUTO p * field value');
    expect(Buffer.from(commandsOf('k').at(-1)?.[3] ?? '', 'latin1').toString('hex')).toBe(
      '5058d4f06be3a2bd23b38219fee7891e',
    );
  });

  it('is remembered for the newest message ids only', () => {
    call('XADD k 1 f v');
    call('XCFGSET k IDMP-MAXSIZE 3');
    for (let n = 0; n < 50; n++) call(`XADD k IDMP p m${n} * f v`);
    expect([47, 46].map((n) => call(`XADD k IDMP p m${n} * f v`))).toEqual([
      `${server.nowMs}-47`,
      `${server.nowMs}-50`,
    ]);
  });

  it('is forgotten without further commands, so that the stream fits the classic format again', () => {
    call('CONFIG SET stream-idmp-duration 5');
    for (let n = 0; n < 3000; n++) call(`XADD k IDMP p${n} m * f v`);
    const usedBytes = call('MEMORY USAGE k') as number;
    server.advance(4900);
    expect([infoOf('k')['iids-tracked'], countExtended()]).toEqual([3000, 1]);
    server.advance(2000);
    expect([infoOf('k')['iids-tracked'], countExtended()]).toEqual([0, 0]);
    expect(call('MEMORY USAGE k')).toBeLessThan(usedBytes / 20);
  });

  it('does not make a replica add the repetition that Redis sends, nor skip an entry that its master has added', () => {
    Object.assign(client.client, { isTrusted: true });
    for (const id of ['1-0', '*', '2-0']) call(`XADD k IDMP p m ${id} f v`);
    expect(infoOf('k')).toMatchObject({ length: 2, 'last-generated-id': '2-0', 'iids-tracked': 1 });
  });

  it('adds no fields to XINFO of other streams', () => {
    call('XADD k 1 f v');
    expect(Object.keys(infoOf('k'))).toHaveLength(10);
  });
});

describe('a stream with additions', () => {
  const ADDITIONS = [
    { lines: ['XADD k IDMP p m * f v', 'XADD k IDMPAUTO q * f v'], rdbType: 26 },
    { lines: ['XCFGSET k IDMP-DURATION 7'], rdbType: 26 },
    { lines: ['XNACK k g FATAL IDS 1 4', 'XNACK k g FAIL IDS 2 5 2 FORCE'], rdbType: 27 },
    { lines: ['XNACK k g FAIL IDS 1 4', 'XACK k g 4'], rdbType: 19 },
  ];

  it.each(ADDITIONS)('survives DUMP, COPY and a log of commands after $lines', ({ lines, rdbType }) => {
    fill();
    for (const line of lines) call(line);
    const expected = commandsOf('k');
    const payload = call('DUMP k') as string;
    expect(payload.charCodeAt(0)).toBe(rdbType);
    client.call('RESTORE', 'restored', 0, payload);
    call('COPY k copied');
    const other = new TestServer();
    const loader = other.connect();
    for (const command of expected) loader.call(...command);
    expect([commandsOf('restored'), commandsOf('copied'), commandsOf('k', other)]).toEqual([
      expected,
      expected,
      expected,
    ]);
    expect(countExtended()).toBe(rdbType === 19 ? 0 : 3);
  });
});
