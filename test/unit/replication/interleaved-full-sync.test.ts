/** A full resynchronization whose writes exceed the output limit of replicas. */
import { describe, expect, it } from 'vitest';
import { Channel, ChannelSplitter, frameHeader } from '../../../src/replication/interleaved-full-sync.js';
import { PORT, ReplicationWorld, type ReplicatedServer } from '../../support/replication-world.js';

const KEYS = 300;
const VALUE = 'v'.repeat(100_000);

/** The transfer takes 150 ms. The load takes as long, if the replica has `key-load-delay 500`. */
function start(masterDirectives: Record<string, string>, replicaDirectives: Record<string, string>) {
  const world = new ReplicationWorld({ latency: 0.1, diskLatency: 0.1, syncLatency: 1 });
  const master = world.start('master', {
    'client-output-buffer-limit': 'replica 1mb 0 0',
    'rdb-key-save-delay': '500',
    ...masterDirectives,
  });
  const replica = world.start('replica', replicaDirectives);
  for (let i = 0; i < KEYS; i++) master.call('SET', `key:${i}`, i);
  replica.call('REPLICAOF', master.host, PORT);
  let writes = 0;
  /** Writes 50 MB a second. The list shows a write that is lost, repeated or out of order. */
  const writeUntil = (condition: () => boolean): void => {
    for (let rounds = 0; !condition(); rounds++) {
      expect(rounds).toBeLessThan(1000);
      master.call('SET', 'large', VALUE);
      master.call('RPUSH', 'order', writes++);
      world.advance(2);
    }
  };
  return { world, master, replica, writeUntil };
}

function spoolFiles({ process, server }: ReplicatedServer): string[] {
  return process.disk
    .listDirectorySync(server.config.values.dir)
    .filter((name) => name.includes('temp-stream'));
}

describe('the stream beside a snapshot', () => {
  it.each([
    { diskless: 'yes', load: 'disabled', delay: '0' },
    { diskless: 'yes', load: 'disabled', delay: '500' },
    { diskless: 'no', load: 'disabled', delay: '500' },
    { diskless: 'yes', load: 'swapdb', delay: '500' },
  ])(
    'needs one attempt: repl-diskless-sync $diskless, load $load, delay $delay',
    ({ diskless, load, delay }) => {
      const { world, master, replica, writeUntil } = start(
        { 'repl-diskless-sync': diskless },
        { 'repl-diskless-load': load, 'key-load-delay': delay },
      );
      writeUntil(() => spoolFiles(replica).length > 0);
      writeUntil(() => replica.isUp && spoolFiles(replica).length === 0);
      world.settle(master, replica);
      expect(master.server.statistics).toMatchObject({
        syncFull: 1,
        syncPartialOk: 0,
        outputLimitDisconnections: 0,
      });
      expect(replica.dataset()).toEqual(master.dataset());
    },
  );

  it('is applied to its end when the master dies during the load', () => {
    const { world, master, replica, writeUntil } = start({}, { 'key-load-delay': '500' });
    writeUntil(() => replica.server.persistenceStatus.loading !== null);
    world.advance(20);
    expect(spoolFiles(replica)).toHaveLength(1);
    master.process.kill();
    world.until(() => replica.offset === master.offset && !replica.isUp);
    expect(replica.dataset()).toEqual(master.dataset());
  });

  it('leaves no file when the replica gets another role', () => {
    const { world, replica, writeUntil } = start({}, {});
    writeUntil(() => spoolFiles(replica).length > 0);
    replica.send(replica.connect(), 'REPLICAOF', 'NO', 'ONE');
    world.advance(10);
    expect(spoolFiles(replica)).toEqual([]);
  });

  it.each(['open', 'write', 'read'] as const)(
    'stays on the master if the replica cannot %s its file',
    (operation) => {
      const { world, master, replica, writeUntil } = start({}, {});
      replica.process.host.disk.faults.add({ operation, code: 'EIO', path: 'temp-stream' });
      writeUntil(() => replica.logged("Can't keep the stream of the MASTER on disk").length > 0);
      writeUntil(() => master.server.statistics.outputLimitDisconnections > 0);
      world.settle(master, replica);
      expect(replica.dataset()).toEqual(master.dataset());
      expect(spoolFiles(replica)).toEqual([]);
    },
  );

  it('makes a second replica wait for the next file when the backlog has lost its beginning', () => {
    const { world, master, replica, writeUntil } = start({ 'repl-diskless-sync': 'no' }, {});
    writeUntil(() => spoolFiles(replica).length > 0);
    const late = world.start('late');
    world.follow(late, master);
    world.settle(master, replica, late);
    expect(master.logged("Can't attach the replica")).toHaveLength(1);
    expect(late.dataset()).toEqual(master.dataset());
  });
});

describe('ChannelSplitter', () => {
  function split(bytes: Buffer, chunkBytes: number): Record<string, string> {
    const got = { payload: '', stream: '', error: '' };
    const splitter = new ChannelSplitter({
      onPayload: (part) => (got.payload += part.toString()),
      onStream: (part) => (got.stream += part.toString()),
      onPayloadEnd: () => (got.payload += '.'),
      onError: (reason) => (got.error += reason),
    });
    for (let at = 0; at < bytes.length; at += chunkBytes) splitter.push(bytes.subarray(at, at + chunkBytes));
    return got;
  }
  const part = (channel: Channel, text: string): Buffer[] => [
    frameHeader(channel, text.length),
    Buffer.from(text),
  ];

  it.each([1, 3, 100])('separates the channels in chunks of %i bytes', (chunkBytes) => {
    const bytes = Buffer.concat([
      ...part(Channel.Payload, 'snap'),
      ...part(Channel.Stream, 'one'),
      ...part(Channel.Stream, ''),
      ...part(Channel.Payload, 'shot'),
      ...part(Channel.End, ''),
      Buffer.from('two'),
    ]);
    expect(split(bytes, chunkBytes)).toEqual({ payload: 'snapshot.', stream: 'one', error: '' });
  });

  it('stops at an unknown channel', () => {
    expect(split(Buffer.from('$1234567890'), 100)).toEqual({
      payload: '',
      stream: '',
      error: 'Bad protocol from MASTER, a part begins with 0x2431323334',
    });
  });
});
