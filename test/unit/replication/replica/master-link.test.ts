/** The replica's link over a network that fails, and with masters that send invalid data. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PORT, ReplicationWorld, type ReplicatedServer } from '../../../support/replication-world.js';
import { fullResync, REPLID, ScriptedMaster } from '../../../support/scripted-master.js';

/** A snapshot of 51 keys. */
function somePayload(world: ReplicationWorld): Buffer {
  const source = world.start('source');
  for (let i = 0; i < 50; i++) source.call('SET', `key${i}`, 'v'.repeat(i * 20));
  source.call('RPUSH', 'list', 'a', 'b', 'c');
  return source.snapshot();
}

function replicaWithData(world: ReplicationWorld, load: string): ReplicatedServer {
  const replica = world.start('replica', { 'repl-diskless-load': load });
  replica.call('SET', 'precious', 'data');
  return replica;
}

describe('a replica whose network fails', () => {
  it('has the dataset of its master again after the connection was cut at any point', async () => {
    await fc.assert(
      fc.property(
        fc.integer(),
        fc.array(fc.record({ afterMs: fc.nat(40), cuts: fc.boolean(), burst: fc.nat(20) }), {
          minLength: 5,
          maxLength: 25,
        }),
        fc.constantFrom('yes', 'no'),
        fc.constantFrom('disabled', 'swapdb'),
        (seed, steps, diskless, load) => {
          const world = new ReplicationWorld({ seed, latency: 1, socketBufferBytes: 5000 });
          world.world.network.splitChunks = true;
          const master = world.start('master', {
            'repl-diskless-sync': diskless,
            'repl-backlog-size': '16kb',
          });
          const replica = world.start('replica', { 'repl-diskless-load': load });
          const chained = world.start('chained');
          for (let i = 0; i < 30; i++) master.call('SET', `initial${i}`, 'x'.repeat(200));
          replica.call('REPLICAOF', master.host, PORT);
          chained.call('REPLICAOF', replica.host, PORT);
          let written = 0;
          for (const { afterMs, cuts, burst } of steps) {
            for (let i = 0; i < burst; i++) {
              master.call('SELECT', i % 3);
              if (i % 5 === 0) {
                master.call('MULTI');
                master.call('RPUSH', 'list', written++);
                master.call('INCR', 'counter');
                master.call('EXEC');
              } else master.call('SET', `k${written++ % 40}`, 'y'.repeat(written % 300));
            }
            world.advance(afterMs);
            if (cuts) world.world.network.cut(afterMs % 2 === 0 ? 'master' : 'chained', 'replica');
          }
          world.settle(master, replica, chained);
          expect(replica.dataset()).toEqual(master.dataset());
          expect(chained.dataset()).toEqual(master.dataset());
          expect(chained.replid).toBe(master.replid);
        },
      ),
      { numRuns: 60 },
    );
  });

  it.each([
    ['', 0],
    [', also when the clocks are set back an hour', -3_600_000],
    [', not earlier when the clocks are set forward an hour', 3_600_000],
  ])('is disconnected by both sides after repl-timeout without data%s', (_, jumpMs) => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-timeout': '5' });
    const replica = world.start('replica', { 'repl-timeout': '5' });
    world.follow(replica, master);
    world.world.network.partition('master', 'replica');
    for (const { process } of [master, replica]) process.wallClockOffsetMs += jumpMs;
    world.advance(4000);
    expect(replica.isUp).toBe(true);
    expect(master.replication.replicas.count).toBe(1);
    world.advance(3500);
    expect(replica.isUp).toBe(false);
    expect(replica.logged('MASTER timeout: no data nor PING received...')).toHaveLength(1);
    expect(master.replication.replicas.count).toBe(0);
    expect(master.logged('Disconnecting timedout replica (streaming sync)')).toHaveLength(1);
  });

  it('is disconnected when it receives nothing of its snapshot for repl-timeout', () => {
    const world = new ReplicationWorld({ socketBufferBytes: 4096 });
    const master = world.start('master', { 'repl-timeout': '5' });
    const replica = world.start('replica');
    master.call('SET', 'large', 'x'.repeat(1_000_000));
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.info().master_sync_in_progress === '1');
    replica.process.pause();
    world.advance(4000);
    expect(master.replication.replicas.count).toBe(1);
    world.advance(4000);
    expect(master.replication.replicas.count).toBe(0);
    expect(master.logged('Disconnecting timedout replica (full sync)')).toHaveLength(1);
    replica.process.resume();
    world.settle(master, replica);
  });

  it('stays connected while the master sends only PINGs', () => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-timeout': '5', 'repl-ping-replica-period': '2' });
    const replica = world.start('replica', { 'repl-timeout': '5' });
    const chained = world.start('chained', { 'repl-timeout': '5' });
    world.follow(replica, master);
    world.follow(chained, replica);
    world.advance(60_000);
    expect(master.server.statistics).toMatchObject({ syncFull: 1, syncPartialOk: 0 });
    expect(replica.server.statistics).toMatchObject({ syncFull: 1, syncPartialOk: 0 });
  });

  it('connects soon after its master has returned, and logs the refused connections once', () => {
    const world = new ReplicationWorld();
    const replica = world.start('replica');
    const master = world.start('master');
    master.process.kill();
    replica.call('REPLICAOF', master.host, PORT);
    world.advance(30_000);
    expect(replica.logged('Connection refused')).toHaveLength(1);
    const reborn = world.start('master');
    expect(world.until(() => replica.isUp)).toBeLessThan(1200);
    expect(reborn.server.statistics.syncFull).toBe(1);
  });
});

describe('a replica whose master disconnects during a snapshot', () => {
  const ways = (['length', 'mark'] as const).flatMap((framing) =>
    ['disabled', 'swapdb'].map((load) => ({ framing, load })),
  );

  it.each(ways)('keeps the old dataset and connects again ($framing, $load)', ({ framing, load }) => {
    const world = new ReplicationWorld();
    const whole = fullResync(somePayload(world), framing);
    const replica = replicaWithData(world, load);
    const before = replica.dataset();
    const master = new ScriptedMaster(world, () => whole.subarray(0, whole.length - 50));
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.info().master_sync_in_progress === '1');
    world.advance(100);
    master.current?.reset();
    world.until(() => master.connections >= 2);
    expect(replica.dataset()).toEqual(before);
    expect(replica.isUp).toBe(false);
  });

  it.each(ways)('loads the snapshot of the second attempt ($framing, $load)', ({ framing, load }) => {
    const world = new ReplicationWorld();
    const whole = fullResync(somePayload(world), framing);
    const replica = replicaWithData(world, load);
    const master = new ScriptedMaster(world, (attempt) => {
      if (attempt > 1) return whole;
      world.world.scheduleAt(world.world.nowMs + 20, null, () => master.current?.destroy());
      return whole.subarray(0, 700);
    });
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.isUp);
    expect(Object.keys(replica.dataset())).toHaveLength(51);
    expect(replica.offset).toBe(100);
    expect(replica.info()).toMatchObject({ master_replid: REPLID, slave_repl_offset: '100' });
  });
});

describe('a replica whose full resynchronization with a new master is incomplete', () => {
  it('can resume the stream of the old master', () => {
    const world = new ReplicationWorld();
    const [old, replica] = [world.start('old'), world.start('replica')];
    world.follow(replica, old);
    old.call('SET', 'a', '1');
    world.settle(old, replica);
    const half = fullResync(somePayload(world), 'length').subarray(0, 500);
    const master = new ScriptedMaster(world, () => half);
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.info().master_sync_in_progress === '1');
    world.advance(50);
    old.call('SET', 'b', '2');
    world.follow(replica, old);
    world.settle(old, replica);
    expect(replica.dataset()).toEqual(old.dataset());
    expect(old.server.statistics).toMatchObject({ syncFull: 1, syncPartialOk: 1 });
  });
});

describe('a replica whose master sends a damaged snapshot', () => {
  it.each(['disabled', 'swapdb'])('keeps the old dataset (%s)', async (load) => {
    await fc.assert(
      fc.property(fc.nat(), fc.integer({ min: 1, max: 255 }), (place, change) => {
        const world = new ReplicationWorld();
        const payload = somePayload(world);
        payload[place % payload.length] ^= change;
        const replica = replicaWithData(world, load);
        const before = replica.dataset();
        const master = new ScriptedMaster(world, () => fullResync(payload, 'mark'));
        replica.call('REPLICAOF', master.host, PORT);
        world.until(() => master.connections >= 2);
        expect(replica.dataset()).toEqual(before);
        expect(replica.isUp).toBe(false);
        expect(replica.server.persistenceStatus.loading).toBeNull();
        expect(replica.call('GET', 'precious')).toBe('data');
      }),
      { numRuns: 40 },
    );
  });
});

describe('a replica whose master sends invalid data', () => {
  it.each([
    'HTTP/1.1 400 Bad Request\r\n\r\n',
    '+FULLRESYNC what\r\n',
    `+FULLRESYNC ${REPLID} 5\r\nnot a payload\r\n`,
    `+FULLRESYNC ${REPLID} 5\r\n$12\r\nnot a rdb!!!`,
    `+FULLRESYNC ${REPLID} 5\r\n-ERR no luck\r\n`,
    `+CONTINUE ${'x'.repeat(100)}\r\n`,
    'y'.repeat(100_000),
  ])('keeps its dataset and connects again (%#)', (answer) => {
    const world = new ReplicationWorld();
    const replica = replicaWithData(world, 'disabled');
    const before = replica.dataset();
    const master = new ScriptedMaster(world, () => answer);
    replica.call('REPLICAOF', master.host, PORT);
    world.advance(200);
    master.current?.destroy();
    // After an unknown reply to PSYNC the replica sends SYNC, which times out.
    world.until(() => master.connections >= 3, 150_000);
    expect(replica.dataset()).toEqual(before);
    replica.call('REPLICAOF', 'NO', 'ONE');
    expect(replica.call('SET', 'still', 'alive')).toBe('OK');
  });

  it('continues to work after any bytes in the handshake, in the payload and in the stream', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 400 }), fc.constantFrom(0, 1, 2), (bytes, stage) => {
        const world = new ReplicationWorld();
        const garbage = Buffer.from(bytes);
        const empty = Buffer.concat([Buffer.from('REDIS0009'), Buffer.from('ff0000000000000000', 'hex')]);
        const heads = [
          Buffer.alloc(0),
          Buffer.from(`+FULLRESYNC ${REPLID} 5\r\n`),
          fullResync(empty, 'length', 5),
        ];
        const replica = replicaWithData(world, 'disabled');
        const master = new ScriptedMaster(world, () => Buffer.concat([heads[stage], garbage]));
        replica.call('REPLICAOF', master.host, PORT);
        world.advance(500);
        replica.call('REPLICAOF', 'NO', 'ONE');
        expect(replica.call('SET', 'still', 'alive')).toBe('OK');
      }),
      { numRuns: 150 },
    );
  });

  it('logs and skips each command of the stream that fails, with propagation-error-behavior ignore', () => {
    const world = new ReplicationWorld();
    const stream =
      '*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\nx\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*1\r\n$4\r\nNOPE\r\n';
    const payload = somePayload(world);
    const master = new ScriptedMaster(world, () =>
      Buffer.concat([fullResync(payload, 'length'), Buffer.from(stream)]),
    );
    const replica = world.start('replica', { 'propagation-error-behavior': 'ignore' });
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.offset === 100 + stream.length);
    const errors = replica.logged('== CRITICAL == This replica is sending an error to its master');
    expect(errors).toHaveLength(2);
    expect(errors[0]).toContain(
      "'ERR value is not an integer or out of range' after processing the command 'incr'",
    );
    expect(replica.isUp).toBe(true);
  });

  it.each([
    ['something other than commands', ':1\r\n'],
    ['an argument that is too long for a string', '$536870889\r\n'],
  ])('asks for a snapshot when the stream has %s', (_, end) => {
    const world = new ReplicationWorld();
    const payload = somePayload(world);
    const broken = '*3\r\n$3\r\nSET\r\n$1\r\na\r\n';
    const master = new ScriptedMaster(world, (attempt) =>
      Buffer.concat([fullResync(payload, 'length'), Buffer.from(attempt === 1 ? broken + end : '')]),
    );
    const replica = world.start('replica');
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => master.connections === 2);
    master.received = '';
    world.until(() => master.received.includes('PSYNC'));
    expect(master.received).toContain('PSYNC\r\n$1\r\n?\r\n$2\r\n-1\r\n');
  });

  it('synchronizes with SYNC if the master does not know PSYNC', () => {
    const world = new ReplicationWorld();
    const payload = somePayload(world);
    const master = new ScriptedMaster(world, () => "-ERR unknown command 'PSYNC'\r\n");
    const replica = world.start('replica');
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => master.received.includes('SYNC\r\n'));
    master.current?.write(Buffer.concat([Buffer.from(`$${payload.length}\r\n`), payload]));
    world.until(() => replica.isUp);
    expect(Object.keys(replica.dataset())).toHaveLength(51);
    world.advance(5000);
    expect(master.received).not.toContain('ACK');
  });
});

describe('a replica that has received a part of a command or transaction', () => {
  it('neither applies it nor adds it to its offset', () => {
    const world = new ReplicationWorld();
    const payload = somePayload(world);
    const select = '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n';
    const open = '*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*3\r\n$3\r\nSET\r\n$1\r\nb';
    const master = new ScriptedMaster(world, (attempt) =>
      attempt === 1
        ? Buffer.concat([fullResync(payload, 'length'), Buffer.from(select + open)])
        : '-LOADING busy\r\n',
    );
    const replica = world.start('replica');
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => Number(replica.info().slave_read_repl_offset) > 100 + select.length);
    expect(replica.info().slave_repl_offset).toBe(String(100 + select.length));
    expect(replica.call('EXISTS', 'a', 'b')).toBe(0);
    master.received = '';
    master.current?.destroy();
    world.until(() => master.received.includes('PSYNC'));
    expect(master.received).toContain(`${REPLID}\r\n$3\r\n${101 + select.length}\r\n`);
  });
});
