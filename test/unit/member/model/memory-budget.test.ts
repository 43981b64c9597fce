/** A member derives its server's limits from its memory, and its master releases memory before it refuses a write. */
import { expect, test } from 'vitest';
import { IGNORING_HANDLER } from '../../../../src/base/platform/ignoring-handler.js';
import { ClientConnection } from '../../../../src/client/connection.js';
import { memoryBudget } from '../../../../src/member/model/memory-budget.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';

const MB = 1024 * 1024;
const PAGE = 'x'.repeat(MB / 4);

function writerAt(world: ServedWorld, host: string): (megabytes: number) => void {
  const ask = connect(world, host);
  ask('AUTH', PASSWORD);
  return (megabytes) => {
    for (let count = 0; count < 4 * megabytes; count++) expect(ask('SET', 'page', PAGE)).toBe('OK');
  };
}

/** From now on the server's process has this size, plus the stream that it keeps for lagging replicas. */
function limitMemory(world: ServedWorld, host: string, residentMegabytes: number): void {
  const { server, replication } = world.serverOf(host)!;
  const figures = world.components.member(host).process.memoryFigures;
  figures.containerBytes = 512 * MB;
  server.platform.memory.residentBytes = () =>
    residentMegabytes * MB + replication.history.stream.backlog!.overflowBytes;
}

test.each([
  [256, 1, 32, [16, 8, 4]],
  [512, 1, 160, [36, 18, 9]],
  [1024, 1, 442, [100, 50, 16]],
  [1024, 3, 365, [27, 13, 6]],
  [8192, 1, 4384, [256, 64, 16]],
])('%i MB for %i servers give the data %i MB, and the buffers %j', (megabytes, servers, data, buffers) => {
  const { dataBytes, bufferBytes } = memoryBudget(megabytes * MB, servers);
  expect([dataBytes / MB, Object.values(bufferBytes).map((bytes) => bytes / MB)]).toEqual([data, buffers]);
});

test('the derived limits are in force, and a line of --config overrides one', () => {
  const world = formed({
    ...THREE,
    bufferBytes: memoryBudget(512 * MB, 1).bufferBytes,
    directives: ['session-max-memory 64mb'],
  });
  const { values } = world.serverOf('a')!.server.config;
  const { replica, pubsub } = values['client-output-buffer-limit'];
  const limits = [
    replica.hardBytes,
    pubsub.hardBytes,
    values['session-max-memory'],
    values['message-backlog-size'],
  ];
  expect(limits.map((bytes) => bytes / MB)).toEqual([36, 32, 64, 9]);
});

test('under pressure a hung replica is dropped instead of writes, and catches up from the disk', () => {
  const world = formed({ ...THREE, maxMemoryBytes: 32 * MB });
  const { server, replication } = world.serverOf('a')!;
  const fullSyncs = server.statistics.syncFull;
  limitMemory(world, 'a', 425);
  const resume = world.freeze('c');
  writerAt(world, 'a')(24);
  expect([replication.replicas.count, replication.history.stream.backlog!.overflowBytes]).toEqual([1, 0]);
  resume();
  world.until(
    () => world.serverOf('c')!.server.propagation.streamOffset >= replication.history.stream.lastWriteOffset,
    LIMIT_MS,
  );
  expect([server.statistics.syncFull, replication.diskBacklog.resumeCount]).toEqual([fullSyncs, 1]);
});

test('under pressure the replica that writes wait for stays connected', () => {
  const world = formed({ members: ['a', 'b'], maxMemoryBytes: 32 * MB, downAfterMs: 3000 });
  const { server } = world.serverOf('a')!;
  limitMemory(world, 'a', 400);
  const resume = world.freeze('b');
  const address = { host: world.virtualWorld.host('a').address, port: 16379 };
  const writer = new ClientConnection(world.virtualWorld.createProcess('writer'), {
    address,
    password: PASSWORD,
  });
  for (let count = 0; count < 56; count++) writer.ask(['SET', 'page', PAGE], () => undefined);
  world.advance(500);
  expect(server.ports.replication.memory().beyondBacklogBytes).toBeGreaterThan(8 * MB);
  resume();
  world.advance(1000);
  expect(server.statistics.outputLimitDisconnections).toBe(0);
});

test('at maxmemory, scripts of EVAL and the output of a client that does not read give way to writes', () => {
  const world = formed({ ...THREE, maxMemoryBytes: 32 * MB });
  const { server } = world.serverOf('a')!;
  const ask = connect(world, 'a', 16379);
  ask('AUTH', PASSWORD);
  for (let count = 0; count < 12; count++) ask('EVAL', `return ${count} --${PAGE}${PAGE}`, '0');
  ask('SET', 'page', PAGE);
  const reader = world.virtualWorld.createProcess('reader');
  const address = { host: world.virtualWorld.host('a').address, port: 16379 };
  const connection = new ClientConnection(reader, { address, password: PASSWORD });
  connection.ask(['PING'], () => {
    for (let count = 0; count < 48; count++) connection.ask(['GET', 'page'], () => undefined);
    reader.timers.endOfTurn(() => reader.pause());
  });
  world.advance(1500);
  expect([server.statistics.evictedScripts, server.statistics.evictedClients]).toEqual([0, 0]);
  for (let count = 0; count < 80; count++) expect(ask('SET', `page:${count}`, PAGE)).toBe('OK');
  world.advance(5000);
  for (let count = 80; count < 84; count++) expect(ask('SET', `page:${count}`, PAGE)).toBe('OK');
  expect([server.statistics.evictedScripts > 0, server.statistics.evictedClients]).toEqual([true, 1]);
});

test.each([
  { reader: 'sends PING and does not read', reads: false, setting: '50%', writes: 'OK', evicted: 1 },
  { reader: 'reads slowly', reads: true, setting: '50%', writes: 'OK', evicted: 0 },
  { reader: 'does not read', reads: false, setting: '0', writes: 'OOM', evicted: 0 },
])(
  'with maxmemory-clients $setting, a client that $reader beyond maxmemory leaves writes with $writes',
  ({ reads, setting, writes, evicted }) => {
    const world = formed({
      members: ['a'],
      maxMemoryBytes: 32 * MB,
      directives: [`maxmemory-clients ${setting}`],
    });
    const { server } = world.serverOf('a')!;
    const ask = connect(world, 'a', 16379);
    ask('AUTH', PASSWORD);
    for (let count = 0; count < 96; count++) ask('SET', `page:${count}`, PAGE);
    const address = { host: world.virtualWorld.host('a').address, port: 16379 };
    const reader = world.virtualWorld
      .createProcess('reader')
      .network.connect(address, {}, { ...IGNORING_HANDLER, onData: () => reader.pause() });
    world.advance(10);
    reader.write(Buffer.from(`AUTH ${PASSWORD}\r\n${'GET page:0\r\n'.repeat(60)}`));
    const replies = new Set<unknown>();
    for (let step = 0; step < 28; step++) {
      world.advance(250);
      if (reads) reader.resume();
      else reader.write(Buffer.from('PING\r\n'));
      replies.add(ask('SET', 'small', '1'));
    }
    expect([[...replies], server.statistics.evictedClients]).toEqual([[writes], evicted]);
    expect(server.memory.isWithinLimit()).toBe(evicted > 0);
  },
);

test('a master whose overhead fills its memory switches over and restarts, and one that its data fill stays', () => {
  const world = formed();
  const former = world.serverOf('a')!;
  const read = former.server.memory.read.bind(former.server.memory);
  former.server.memory.read = () => 400 * MB;
  limitMemory(world, 'a', 480);
  world.advance(10_000);
  expect([world.masters, call(world, 'b', 'SET', 'key', '1')]).toEqual([['a'], 'OOM']);
  former.server.memory.read = read;
  world.until(() => world.masters.length === 1 && world.masters[0] !== 'a', 5000);
  expect(call(world, 'b', 'SET', 'key', '1')).toBe('OK');
  world.until(() => ![null, former].includes(world.serverOf('a')), LIMIT_MS);
  untilReady(world, THREE.members);
});
