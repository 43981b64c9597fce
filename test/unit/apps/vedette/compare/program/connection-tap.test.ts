import { expect, test } from 'vitest';
import { CommandMetadata } from '../../../../../../src/apps/vedette/compare/program/command-metadata.js';
import { ConnectionTap } from '../../../../../../src/apps/vedette/compare/program/connection-tap.js';
import { RecordedTraffic } from '../../../../../../src/apps/vedette/compare/program/recorded-traffic.js';

const FACTS = new CommandMetadata([
  ['set', -3, ['write'], 1],
  ['sadd', -3, ['write'], 1],
  ['rpush', -3, ['write'], 1],
  ['flushall', -1, ['write'], 0],
  ['get', 2, ['readonly'], 1],
  ['evalsha', -3, ['noscript'], 0],
  ['eval', -3, ['noscript'], 0],
  ['xgroup', -2, [], 0, 0, 0, [], [], [], [['xgroup|create', -5, ['write'], 2]]],
]);

function encoded(...lines: string[]): string {
  const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
  return lines.map((line) => `*${line.split(' ').length}\r\n${line.split(' ').map(bulk).join('')}`).join('');
}

const marker = (number: number, shard = 0): string => `SETBIT vedette:acknowledged:${shard} ${number} 1`;

/** A key that ends with 1 is in the second shard. @param chunkBytes the size of the pieces in which data arrive */
function connection(shard: number | null = 0, chunkBytes = Infinity) {
  const traffic = new RecordedTraffic({
    shardCount: 2,
    shardOf: (key) => Number(key.endsWith('1')),
    nowMs: () => 0,
    digestOf: (bytes) => Buffer.from(bytes).toString('hex'),
  });
  const tap = new ConnectionTap(traffic, FACTS, { shard, server: 'server' });
  const through = (pass: (bytes: Buffer) => Buffer) => (text: string) => {
    let passed = '';
    for (let at = 0; at < text.length; at += chunkBytes)
      passed += pass(Buffer.from(text.slice(at, at + chunkBytes), 'latin1')).latin1Slice();
    return passed;
  };
  const outcomes = (): string[] =>
    traffic.operations.map(
      ({ kind, outcome }) =>
        `${kind} ${outcome.kind === 'failed' ? outcome.error : outcome.kind === 'acknowledged' ? 'ok' : outcome.kind}`,
    );
  const send = through((bytes) => tap.fromClient(bytes));
  return { traffic, tap, outcomes, send, reply: through((bytes) => tap.toClient(bytes)) };
}

test.each([1, 2, 7, Infinity])(
  'in pieces of %d bytes, the program gets exactly its own replies',
  (chunkBytes) => {
    const { send, reply, outcomes, traffic } = connection(0, chunkBytes);
    expect(send(`${encoded('SET a long-value', 'GET a', 'PING')}\r\nSET b 2\r\n`)).toBe(
      `${encoded('SET a long-value', marker(0), 'GET a', 'PING')}\r\nSET b 2\r\n${encoded(marker(1))}`,
    );
    const push = '>2\r\n+invalidate\r\n_\r\n';
    expect(reply(`+OK\r\n${push}:0\r\n$2\r\n:0\r\n+PONG\r\n-READONLY no\r\n-READONLY no\r\n`)).toBe(
      `+OK\r\n${push}$2\r\n:0\r\n+PONG\r\n-READONLY no\r\n`,
    );
    expect(outcomes()).toEqual(['write ok', 'read ok', 'write READONLY']);
    expect([...traffic.errorReplies]).toEqual([['READONLY', 1]]);
    expect(traffic.writes.map(({ mayBeLost, isMarked }) => mayBeLost && isMarked)).toEqual([true, false]);
  },
);

test('a write is not acknowledged if the server dies before the reply to its marker', () => {
  const { send, reply, tap, outcomes, traffic } = connection();
  send(encoded('SET a 1'));
  expect(reply('+OK\r\n')).toBe('');
  expect(tap.link.pending).toMatchObject([{ kind: 'write', command: 'SET', sentMs: 0 }]);
  tap.close();
  expect(outcomes()).toEqual(['write NO_REPLY']);
  expect(traffic.writes[0].mayBeLost).toBe(false);
});

test('in RESP3 the writes of a subscriber are checked too', () => {
  const { send, reply, outcomes } = connection();
  expect(send(encoded('HELLO 3', 'SUBSCRIBE a b', 'SET a 1'))).toContain(encoded(marker(0)));
  const confirmation = '>3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n';
  expect(reply(`%0\r\n${confirmation.repeat(2)}+OK\r\n:0\r\n`)).toBe(
    `%0\r\n${confirmation.repeat(2)}+OK\r\n`,
  );
  expect(outcomes()).toEqual(['subscribe ok', 'subscribe ok', 'write ok']);
});

test('the library of the program and its requests for the master are recorded', () => {
  const { send, traffic } = connection();
  send(
    encoded(
      'CLIENT SETINFO LIB-VER 5.1.0',
      'client setinfo lib-name ioredis',
      'SENTINEL get-master-addr-by-name a',
    ),
  );
  send(encoded('CLUSTER SLOTS', 'SENTINEL SENTINELS a', 'CLUSTER INFO'));
  expect([...traffic.libraries.values()]).toEqual([{ name: 'ioredis', version: '5.1.0' }]);
  expect(traffic.lookUps).toHaveLength(2);
});

test('equal writes have the same digest, unless they may run twice', () => {
  const { send, traffic } = connection();
  send(encoded('RPUSH a 1', 'RPUSH a 2', 'MULTI', 'SET b 1', 'RPUSH a 1', 'EXEC', 'SET a 1'));
  const [first, other, transaction, harmless] = traffic.writes.map(({ digest }) => digest);
  expect([other === first, transaction === first, harmless]).toEqual([false, true, null]);
});

test('a script has the same digest by its text and by its hash', () => {
  const { send, traffic } = connection();
  send(encoded('EVAL text 1 a', `EVALSHA ${Buffer.from('text').toString('hex')} 1 a`, 'EVAL text 1 b'));
  expect(new Set(traffic.writes.map(({ digest }) => digest)).size).toBe(2);
});

test('an operation has the start of its key without ids', () => {
  const { send, reply, traffic } = connection();
  send(encoded('GET app:orders:17:items', 'GET 9f3a', 'GET payments'));
  reply('$-1\r\n'.repeat(3));
  expect(traffic.operations.map(({ keyPrefix }) => keyPrefix)).toEqual(['app:orders', '', 'payments']);
});

test('a transaction is one write, with its marker behind EXEC', () => {
  const { send, reply, outcomes } = connection();
  const commands = ['MULTI', 'SET a 1', 'DISCARD', 'MULTI', 'GET a', 'SET a 1', 'SET b 1', 'EXEC'];
  expect(send(encoded(...commands))).toBe(encoded(...commands, marker(0)));
  reply(`${'+OK\r\n'.repeat(7)}*1\r\n+OK\r\n:0\r\n`);
  expect(outcomes()).toEqual(['write ok']);
});

test('behind a proxy the marker goes to the shard of the key', () => {
  const { send } = connection(null);
  expect(send(encoded('SET a1 x', 'EVAL script 1 a0', 'XGROUP CREATE s1 g 0', 'FLUSHALL'))).toBe(
    encoded(
      'SET a1 x',
      marker(0, 1),
      'EVAL script 1 a0',
      marker(1),
      'XGROUP CREATE s1 g 0',
      marker(2, 1),
      'FLUSHALL',
    ),
  );
});

test('a write that changed nothing, or that the program has flushed, cannot be lost', () => {
  const { send, reply, traffic } = connection();
  send(encoded('SET a 1', 'FLUSHALL', 'SET a 1 NX', 'SADD s 1', 'SET a 1 GET', 'SADD s 2'));
  reply(['+OK', '+OK', '$-1', ':0', '$-1', ':1'].map((line) => `${line}\r\n:0\r\n`).join(''));
  expect(traffic.writes.map(({ mayBeLost }) => mayBeLost)).toEqual([false, false, false, false, true, true]);
});

test('a redirection is an error reply but no failure, and a command without a reply is a failure', () => {
  const { send, reply, tap, outcomes, traffic } = connection();
  send(encoded('GET a', 'SET a 1', 'PING'));
  reply('-MOVED 1 127.0.0.1:7000\r\n');
  tap.close();
  reply('+OK\r\n:0\r\n');
  expect(outcomes()).toEqual(['read redirected', 'write NO_REPLY']);
  expect([...traffic.errorReplies.keys()]).toEqual(['MOVED']);
});

test.each(['SUBSCRIBE a b', 'CLIENT REPLY OFF'])(
  'after %s writes get no marker, and are counted',
  (command) => {
    const { send, reply, traffic } = connection();
    expect(send(encoded('SET a 1', command, 'SET a 2'))).toBe(
      encoded('SET a 1', marker(0), command, 'SET a 2'),
    );
    expect(reply('+OK\r\n:0\r\n:1\r\n:2\r\n')).toBe('+OK\r\n:1\r\n:2\r\n');
    expect(traffic.unpairedWrites).toBe(1);
  },
);

test('bytes that are no command reach the server, which refuses them', () => {
  const { send } = connection(0, 3);
  expect(send('*2\r\n$3\r\nGET\r\n+key\r\nmore')).toBe('*2\r\n$3\r\nGET\r\n+key\r\nmore');
});

test('a message is an operation of its connection, without a marker', () => {
  const { send, reply, traffic, tap } = connection();
  expect(send(encoded('PUBLISH news hello'))).toBe(encoded('PUBLISH news hello'));
  reply(':0\r\n');
  expect(traffic.operations).toMatchObject([{ kind: 'publish', keyPrefix: 'news', connection: tap.link.id }]);
});

test.each([
  ['RESP2', '*', []],
  ['RESP3', '>', ['HELLO 3']],
])('in %s a subscription is pending until its end, even after a close', (_protocol, type, greeting) => {
  const { send, reply, tap, outcomes } = connection();
  const confirmed = (name: string, channel: string): string =>
    `${type}3\r\n$${name.length}\r\n${name}\r\n$${channel.length}\r\n${channel}\r\n:1\r\n`;
  send(encoded(...greeting, 'SUBSCRIBE news:1 alerts', 'UNSUBSCRIBE alerts'));
  const replies = `${'%0\r\n'.repeat(greeting.length)}${confirmed('subscribe', 'news:1')}${confirmed('subscribe', 'alerts')}${confirmed('unsubscribe', 'alerts')}`;
  expect(reply(replies)).toBe(replies);
  tap.close();
  expect(tap.link.pending).toMatchObject([{ kind: 'subscribe', command: 'SUBSCRIBE', keyPrefix: 'news' }]);
  expect(outcomes()).toEqual(['subscribe ok', 'subscribe ok']);
});

const changes = (count: number): string => `$31\r\nrdb_changes_since_last_save:${count}\r\n\r\n`;

test.each([
  [changes(7), changes(9), [7, 9]],
  ['-NOPERM no\r\n', '-NOPERM no\r\n', [NaN, NaN]],
])('the changes of a resent write are counted from the replies %j and %j', (before, after, counts) => {
  const { send, tap, traffic } = connection();
  const script = 'EVAL text 1 a';
  send(encoded(script));
  tap.close();
  const next = new ConnectionTap(traffic, FACTS, { shard: 0, server: 'server' });
  const resend = (): string => next.fromClient(Buffer.from(encoded(script))).toString();
  expect(resend()).toBe(encoded('INFO persistence', script, marker(1), 'INFO persistence'));
  expect(next.awaitsReplies).toBe(true);
  expect(next.toClient(Buffer.from(`${before}:5\r\n:0\r\n${after}`)).toString()).toBe(':5\r\n');
  expect([traffic.writes[1].changeCounts, traffic.errorReplies.size]).toEqual([counts, 0]);
  expect(resend()).toBe(encoded(script, marker(2)));
  expect(next.awaitsReplies).toBe(false);
});
