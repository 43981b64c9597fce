/** A write that throws half-way leaves the same data on the master, on its replica and in the log. */
import { describe, expect, test, vi } from 'vitest';
import { SizeLimitError } from '../../../src/data/keyspace/store/size-limit.js';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { requestOf } from '../../../src/base/resp/command-writer.js';
import { keyRange, type CommandSpec } from '../../../src/engine/server/dispatch/command.js';
import type { Server } from '../../../src/engine/server/server.js';
import { LoggedServer } from '../../support/logged-server.js';
import { startPair, type ReplicatedServer } from '../../support/replication-world.js';
import { encodeRequest, errorReply } from '../../support/resp.js';
import { Group } from '../../support/simulated-group.js';

const NO_MEMORY = errorReply('OOM the system has refused memory, so the command was not completed');

/** Registers `HALF key...`, which runs the handlers of these commands, begins to propagate something, and throws. */
function registerHalf(
  server: Server,
  steps: string[],
  error: Error = new RangeError('Array buffer allocation failed'),
): void {
  const spec: CommandSpec = {
    name: 'half',
    summary: 'Fails.',
    since: '0',
    group: 'generic',
    arity: -1,
    flags: ['write'],
    keys: [keyRange(1, -1, 1, 'RW', 'update')],
    handler: (client) => {
      for (const request of steps.map((step) => requestOf(step.split(' ')))) {
        server.commands.findCalled(request)!.handler!(client, request);
      }
      server.dispatcher.propagateAs(client, 3)?.text('SET');
      throw error;
    },
  };
  server.commands.register([spec]);
}

function pairWithHalf(steps: string[], error?: Error) {
  const pair = startPair({ 'enable-debug-command': 'yes' });
  const { world, master, replica } = pair;
  registerHalf(master.withScripting().server, steps, error);
  const digestOf = (server: ReplicatedServer): unknown => server.call('DEBUG', 'DIGEST');
  const expectSameData = (fullSynchronizations: number): void => {
    master.call('SET', 'later', 1);
    world.settle(master, replica);
    expect(digestOf(replica)).toBe(digestOf(master));
    expect(master.server.statistics.syncFull).toBe(fullSynchronizations);
  };
  return { ...pair, expectSameData };
}

describe('the keys of the write are propagated as they are', () => {
  test.each([
    ['strings', 'SET k old EX 100', 'APPEND k new'],
    ['a hash', 'HSET k a 1 b 2', 'HDEL k a'],
    ['a list', 'RPUSH k a', 'LPOP k'],
    ['a set', 'PING', 'SADD k a b'],
    ['a sorted set', 'ZADD k 1 a', 'ZINCRBY k 0.1 a'],
    ['a stream', 'XADD k 1-1 a 1', 'XGROUP CREATE k g 0'],
  ])('%s', (_name, before, step) => {
    const { master, expectSameData } = pairWithHalf([step]);
    master.call(...before.split(' '));
    expect(master.call('HALF', 'k', 'untouched')).toEqual(NO_MEMORY);
    expectSameData(1);
  });

  test('in a transaction, which goes on', () => {
    const { master, expectSameData } = pairWithHalf(['INCR k']);
    for (const command of ['MULTI', 'INCR k', 'HALF k', 'INCR k']) master.call(...command.split(' '));
    expect(master.call('EXEC')).toEqual([1, NO_MEMORY, 3]);
    expectSameData(1);
  });

  test('in a script, which ends and cannot catch it', () => {
    const { master, expectSameData } = pairWithHalf(['INCR k']);
    const source = "redis.call('incr', 'k') pcall(redis.pcall, 'half', 'k') redis.call('incr', 'k')";
    expect([master.call('EVAL', source, 0), master.call('GET', 'k')]).toEqual([NO_MEMORY, '2']);
    expectSameData(1);
  });

  test('after a bug, which disconnects the client, and breaks WATCH', () => {
    const { master, expectSameData } = pairWithHalf(['INCR k'], new TypeError('a bug'));
    master.call('SET', 'unreported', 1);
    master.call('WATCH', 'unreported');
    master.send(master.connect(), 'HALF', 'k', 'unreported');
    expect(master.logged('BUG REPORT START')).toHaveLength(1);
    master.call('MULTI');
    expect(master.call('EXEC')).toBeNull();
    expectSameData(1);
  });

  test('at the limit of a size', () => {
    const { master, expectSameData } = pairWithHalf(
      ['INCR k'],
      new SizeLimitError('a collection exceeds 8 GiB'),
    );
    expect(master.call('HALF', 'k')).toEqual(errorReply('OOM a collection exceeds 8 GiB'));
    expectSameData(1);
  });
});

describe('everybody gets a new copy of the dataset', () => {
  test('after a write without keys', () => {
    const { master, expectSameData } = pairWithHalf(['SET k v']);
    expect(master.call('HALF')).toEqual(NO_MEMORY);
    expectSameData(2);
  });

  test('after a write to a large value', () => {
    const { master, expectSameData } = pairWithHalf(['SETRANGE k 17000000 x']);
    expect(master.call('HALF', 'k')).toEqual(NO_MEMORY);
    expectSameData(2);
  });

  test('a durable group goes on, and survives the death of its master', () => {
    const group = new Group(['a', 'b', 'c']);
    registerHalf(group.service('a').server, ['SET k v']);
    group.call('a', 'SET', 'acknowledged', 1);
    expect(String(group.call('a', 'HALF'))).toContain(NO_MEMORY.text);
    group.untilWrites('a');
    group.untilSafe('a');
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    group.untilWrites('b');
    expect(group.call('b', 'MGET', 'acknowledged', 'k', 'written')).toEqual(['1', 'v', 'yes']);
  });

  test('the log is rewritten', () => {
    const world = new VirtualWorld({ seed: 1 });
    const server = LoggedServer.started(world);
    registerHalf(server.test.server, ['SET k v']);
    expect(server.call('HALF')).toEqual(NO_MEMORY);
    world.advance(2000);
    server.process.kill();
    expect(LoggedServer.started(world).call('GET', 'k')).toBe('v');
  });
});

describe('when the system refuses a block', () => {
  const LONG = 'x'.repeat(140_000);

  /** Sends a command while the nth large allocation fails. Returns false if there was no such allocation. */
  function sendFailing(master: ReplicatedServer, words: string[], failing: number): boolean {
    const connection = master.connect();
    const bytes = encodeRequest(words);
    const allocate = Buffer.allocUnsafeSlow.bind(Buffer);
    let calls = 0;
    const spy = vi.spyOn(Buffer, 'allocUnsafeSlow').mockImplementation((size) => {
      if (size < LONG.length || calls++ !== failing) return allocate(size);
      throw new RangeError('Array buffer allocation failed');
    });
    try {
      connection.handler.onData(bytes);
    } finally {
      spy.mockRestore();
    }
    return calls > failing;
  }

  test.each([
    ['APPEND', ['APPEND', 'k', LONG]],
    ['SETRANGE', ['SETRANGE', 'k', '900000', 'x']],
    ['MSET', ['MSET', 'l', LONG, 'k', LONG + LONG]],
  ])('%s leaves whole strings, and the same ones on the replica', (_name, words) => {
    const { master, expectSameData } = pairWithHalf([]);
    let failing = 0;
    for (; ; failing++) {
      master.call('FLUSHALL');
      master.call('SET', 'k', LONG);
      if (!sendFailing(master, words, failing)) break;
      expect(String(master.call('GET', 'k'))).toHaveLength(Number(master.call('STRLEN', 'k')));
      expectSameData(1);
    }
    expect(failing).toBeGreaterThan(0);
  });

  test.each([
    ['a client', ['LSET', 'k', '0', LONG]],
    ['a script', ['EVAL', "pcall(redis.pcall, 'lset', 'k', 0, ('x'):rep(1e5):rep(2))", '0']],
  ])('a collection that %s changes ends the process, and nothing is propagated', (_name, words) => {
    const { master } = pairWithHalf([]);
    master.call('RPUSH', 'k', 'a');
    const { offset } = master;
    // The first large allocation of a script is that of the command's bytes.
    expect(() => sendFailing(master, words, words[0] === 'EVAL' ? 1 : 0)).toThrow("Out of memory in 'lset'");
    expect(master.offset).toBe(offset);
  });
});
