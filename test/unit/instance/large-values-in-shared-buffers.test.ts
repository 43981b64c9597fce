/**
 * Large values share their buffers among the keyspace, the AOF, the backlog, replies and the proxy. Freed buffers are filled with a
 * pattern here, so a missing hold or copy shows as wrong bytes.
 */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { createLogger } from '../../../src/base/log/logger.js';
import type { Knobs } from '../../../src/base/platform/tuning-constants.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { OutputBuffer } from '../../../src/base/resp/output-buffer.js';
import { SharedBuffer } from '../../../src/base/resp/shared-buffer.js';
import { Entry } from '../../../src/data/keyspace/entry.js';
import { LargeByteValue } from '../../../src/data/keyspace/store/large-byte-value.js';
import { CommandBuffer } from '../../../src/engine/persistence/aof/command-buffer.js';
import { Propagation } from '../../../src/engine/server/dispatch/propagation.js';
import { Transaction } from '../../../src/engine/server/dispatch/transaction.js';
import { Output } from '../../../src/proxy/framing/output.js';
import { Proxy } from '../../../src/proxy/proxy.js';
import { Backlog } from '../../../src/replication/stream/backlog.js';
import { StreamApplier } from '../../../src/replication/replica/stream-applier.js';
import { all, patch, patchPrivateGetter, type Patch } from '../../simulation/mutations/patch.js';
import { MASTER_NAME, SENTINEL_PORT, SimulatedSentinels } from '../../simulator/world/simulated-sentinels.js';
import { SEED } from '../../support/fixed-seeds.js';
import { VirtualClient } from '../../support/proxied-cluster.js';
import type { TestReply } from '../../support/resp.js';
import { KEYS, Model, type Exchange } from '../../support/large-value-model.js';

const SERVERS = ['server-1', 'server-2', 'server-3'];
const PROXY_PORT = 6380;
const STEPS = 60;
const RUNS = 4;
/** The proxy forgets the commands that it has sent, and streams replies. It cannot hide a failover then. */
const SMALL_PROXY = { proxyClientBytes: 30_000, proxyGuaranteedBytes: 4096, linkFirstWindowBytes: 4096 };

function check(what: string, actual: unknown, expected: unknown): void {
  const start = (value: unknown): string => JSON.stringify(value ?? null).slice(0, 200);
  if (!isDeepStrictEqual(actual, expected))
    throw new Error(`${what}: ${start(actual)} instead of ${start(expected)}`);
}

/** A durable group behind a proxy, with one writer. */
class Run {
  private readonly world: SimulatedSentinels;
  private readonly random: SeededRandom;
  private readonly model: Model;
  private readonly writer: VirtualClient;
  private readonly slowReaders: { readonly client: VirtualClient; readonly expected: TestReply[] }[] = [];
  private clientCount = 0;

  constructor(number: number, moreKnobs: Partial<Knobs> = {}) {
    const seed = `${SEED}/${number}`;
    const knobs = { sharedBufferBytes: 4096, ...moreKnobs };
    const world = (this.world = new SimulatedSentinels({
      seed,
      latency: 0.5,
      socketBufferBytes: 16_384,
      knobs,
    }));
    this.random = new SeededRandom(seed);
    this.model = new Model(this.random);
    const lines = [
      'min-replicas-to-acknowledge 1',
      'appendonly yes',
      `appendfsync ${number % 2 === 0 ? 'always' : 'everysec'}`,
      `repl-backlog-size ${number % 4 < 2 ? '16kb' : '64kb'}`,
      'maxmemory-policy allkeys-random',
    ];
    for (const name of SERVERS) world.startServer(name, name === SERVERS[0] ? null : SERVERS[0], lines);
    world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 500, failoverTimeoutMs: 2000 });
    world.untilReady(2, 0);
    const platform = world.virtualWorld.createProcess('proxy');
    const log = createLogger({ platform, level: 'warning', file: '', role: 'P', format: 'redis' });
    const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
    const settings = {
      sentinels,
      name: MASTER_NAME,
      host: '0.0.0.0',
      port: PROXY_PORT,
      protectedMode: false,
    };
    const proxy = new Proxy(platform, settings, log);
    proxy.start(() => undefined);
    world.until(() => proxy.master !== null);
    this.untilSafe();
    this.writer = this.connect('proxy');
  }

  /** @param hasFailures servers are killed, and lose their buffers without a release */
  play(hasFailures: boolean): this {
    const events = [
      this.readSlowly,
      this.readSlowly,
      this.subscribeSlowly,
      this.finishReads,
      this.evict,
      this.takeSnapshot,
      this.lag,
    ];
    if (hasFailures) events.push(this.failOver);
    for (let step = 0; step < STEPS; step++) {
      if (this.random.chance(0.3)) events[this.random.integer(events.length)]();
      else this.exchange([...this.model.next(), ...this.model.next()]);
    }
    this.finishReads();
    this.checkData('in memory');
    return this;
  }

  checkFiles(): void {
    for (const name of SERVERS) this.world.kill(name);
    for (const name of SERVERS) this.world.restart(name);
    this.checkData('after a restart');
  }

  /** Replaces all large values in the keyspace and in the backlog by small ones. */
  forgetLargeValues(): void {
    this.writer.call('FLUSHALL');
    for (let i = 0; i < 100; i++) this.writer.call(['SET', 'small', '.'.repeat(1000)]);
    this.writer.connection.destroy();
    this.world.advance(3000);
  }

  private get master(): string {
    const isMaster = (name: string): boolean => this.world.service(name).replication.group.isLeading;
    return SERVERS.find((name) => this.world.member(name).isRunning && isMaster(name)) ?? '';
  }

  private connect(name: string): VirtualClient {
    const address = { host: this.world.address(name), port: name === 'proxy' ? PROXY_PORT : 6379 };
    return new VirtualClient(this.world, `client-${++this.clientCount}`, address);
  }

  private untilSafe(): void {
    const { world } = this;
    world.advance(200);
    world.untilHolds(() => {
      const { master } = this;
      if (
        master === '' ||
        world.service(master).replication.group.status().leadership?.survivesFailure !== true
      )
        return false;
      const { offset } = world.service(master).replication.history;
      return SERVERS.every((name) => world.service(name).replication.history.offset === offset);
    }, 60_000);
  }

  private exchange(exchanges: readonly Exchange[], meanwhile?: () => void): void {
    this.writer.send(...exchanges.map(([command]) => command.map(String)));
    meanwhile?.();
    const replies = this.writer.take(exchanges.length, 60_000);
    exchanges.forEach(([command, reply], index) =>
      check(command.slice(0, 2).join(' '), replies[index], reply),
    );
  }

  private checkData(when: string): void {
    this.untilSafe();
    for (const name of SERVERS)
      for (const key of KEYS)
        check(`${key} at ${name} ${when}`, this.world.call(name, 'GET', key), this.model.valueOf(key));
  }

  /** The values change while their replies wait in a server or in the proxy. */
  private readonly readSlowly = (): void => {
    const client = this.connect(this.random.chance(0.5) ? 'proxy' : this.master);
    const keys = [this.model.key(), this.model.key()];
    client.call('PING');
    client.connection.pause();
    client.send(...keys.map((key) => ['GET', key]));
    this.world.advance(100);
    this.slowReaders.push({ client, expected: keys.map((key) => this.model.valueOf(key)) });
    this.exchange(keys.map((key) => this.model.change(key)));
  };

  /** Later values take the buffers that the messages have come in, unless these are held. */
  private readonly subscribeSlowly = (): void => {
    const client = this.connect(this.random.chance(0.5) ? 'proxy' : this.master);
    const channel = `channel-${this.clientCount}`;
    client.call(['SUBSCRIBE', channel]);
    client.connection.pause();
    const messages = [this.model.newValue(), this.model.newValue()];
    this.exchange(messages.map((message) => [['PUBLISH', channel, message], 1]));
    this.slowReaders.push({ client, expected: messages.map((message) => ['message', channel, message]) });
  };

  private readonly finishReads = (): void => {
    for (const { client, expected } of this.slowReaders.splice(0)) {
      client.connection.resume();
      check('a slow reader', client.take(expected.length), expected);
      client.connection.destroy();
    }
  };

  /** Lowers the limit just below the used memory, for a moment. */
  private readonly evict = (): void => {
    const { world, master, model } = this;
    if (model.strings.size === 0) return;
    const { memory, clients } = world.service(master).server;
    clients.measure();
    world.call(master, 'CONFIG', 'SET', 'maxmemory', memory.read() - memory.notCountedBytes - 1);
    world.call(master, 'CONFIG', 'SET', 'maxmemory', 0);
    for (const key of KEYS) if (world.call(master, 'EXISTS', key) === 0) model.strings.delete(key);
  };

  private readonly takeSnapshot = (): void => {
    for (const name of SERVERS) this.world.send(name, ['BGREWRITEAOF'], () => undefined);
    this.exchange([...KEYS.map((key) => this.model.change(key)), ...this.model.next()]);
  };

  private readonly lag = (): void => {
    const replica = SERVERS.find((name) => name !== this.master)!;
    this.world.pause(replica);
    for (let i = 0; i < 3; i++) this.exchange(this.model.next());
    this.world.resume(replica);
    this.untilSafe();
  };

  private readonly failOver = (): void => {
    this.finishReads();
    this.untilSafe();
    const { world, master } = this;
    this.exchange([...this.model.next(), ...this.model.next()], () => {
      world.advance(20 * this.random.fraction());
      world.kill(master);
    });
    world.until(() => this.master !== '', 60_000);
    world.restart(master);
    this.checkData('after a failover');
  };
}

function withPatches(patches: readonly Patch[], act: () => void): void {
  try {
    act();
  } finally {
    for (const each of patches) each.remove();
  }
}

function playAll(): void {
  for (let number = 0; number < RUNS; number++) new Run(number).play(true).checkFiles();
  new Run(RUNS, SMALL_PROXY).play(false);
}

it(
  'large values keep their bytes through changes in place, slow readers, eviction, snapshots and failovers',
  playAll,
);

it('each hold of a buffer is released', () => {
  const held = new Set<SharedBuffer>();
  const spy = patch(
    SharedBuffer,
    'hold',
    (original) =>
      function (this: SharedBuffer) {
        held.add(this);
        return original.call(this);
      },
  );
  withPatches(spy, () => new Run(2).play(false).forgetLargeValues());
  expect(held.size).toBeGreaterThan(100);
  expect([...held].filter(({ holderCount }) => holderCount > 0).length).toBe(0);
});

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** The method keeps bytes, but its holds do not count. */
function withoutHold(owner: { readonly prototype: object }, method: string): Patch[] {
  let depth = 0;
  const during = (original: Method): Method =>
    function (...args) {
      depth++;
      try {
        return original.apply(this, args);
      } finally {
        depth--;
      }
    };
  return all(
    patch(owner as { prototype: Record<string, Method> }, method, during),
    patch(
      SharedBuffer,
      'hold',
      (original) =>
        function (this: SharedBuffer) {
          return depth === 0 ? original.call(this) : new SharedBuffer(this.bytes, () => undefined);
        },
    ),
  );
}

const MUTATIONS: Record<string, () => Patch[]> = {
  'a value is changed in place while others hold it': () =>
    patchPrivateGetter(
      LargeByteValue,
      (self) => self['isHeldByOthers'],
      () => false,
    ),
  'a reply is released before it is sent': () =>
    patch(
      OutputBuffer,
      'send',
      (original) =>
        function (this: OutputBuffer, ...args) {
          original.apply(this, args);
          this.releaseSent();
        },
    ),
  'the keyspace has no hold': () => withoutHold(Entry, 'adoptString'),
  'a reply has no hold': () => withoutHold(OutputBuffer, 'bulkShared'),
  'a transaction has no hold': () => withoutHold(Transaction, 'add'),
  'an execution unit has no hold': () => withoutHold(Propagation, 'addRequest'),
  'the AOF has no hold': () => withoutHold(CommandBuffer, 'add'),
  'the backlog has no hold': () => withoutHold(Backlog, 'append'),
  "a replica's unapplied input has no hold": () => withoutHold(StreamApplier, 'holdInput'),
  "the proxy's output has no hold": () => withoutHold(Output, 'lend'),
};

it.each(Object.keys(MUTATIONS))('the test fails if %s', (name) => {
  withPatches(MUTATIONS[name](), () =>
    expect(playAll).toThrow(/ instead of |not a reply|used after it was freed/),
  );
});
