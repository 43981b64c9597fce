/** The journal that `appendfsync always` syncs instead of the AOF. */
import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_KNOBS } from '../../../../../../src/base/platform/tuning-constants.js';
import { SeededRandom, VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../../../support/logged-server.js';

const PREFIX = `${LOG_DIRECTORY}/appendonly.aof`;
const INCREMENT = `${PREFIX}.1.incr.aof`;

let world: VirtualWorld;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
});

function start(): LoggedServer {
  return LoggedServer.started(world, { appendfsync: 'always' });
}

function losePower(torn = false): void {
  const host = world.host('server');
  host.powerLoss({ torn });
  host.powerOn();
}

/** The first writes make the journal, and the last one is durable only there. */
function withJournaledWrite(): LoggedServer {
  const server = start();
  for (const key of ['a', 'b', 'c']) {
    server.call('SET', key, 'first');
    world.advance(10);
  }
  expect(server.call('SET', 'last', 'journaled')).toBe('OK');
  expect(server.disk.durableText(INCREMENT)).not.toContain('journaled');
  return server;
}

function journalFiles(): string[] {
  return world
    .host('server')
    .disk.list(LOG_DIRECTORY)
    .filter((name) => name.includes('journal'));
}

describe('after a power failure', () => {
  it('a start completes the AOF, and removes the journal', () => {
    const whole = withJournaledWrite().file('1.incr.aof');
    losePower();
    const restarted = start();
    expect(restarted.call('GET', 'last')).toBe('journaled');
    expect(restarted.disk.durableText(INCREMENT)).toBe(whole);
    expect(journalFiles()).toEqual([]);
  });

  it('zeros in the place of the last writes are filled in', () => {
    const server = withJournaledWrite();
    const whole = server.file('1.incr.aof');
    losePower();
    server.disk.put(INCREMENT, server.file('1.incr.aof').padEnd(whole.length, '\0'));
    expect(start().call('GET', 'last')).toBe('journaled');
  });

  it('another file of the same name is not extended, and the journal is kept', () => {
    const server = withJournaledWrite();
    losePower();
    const other = '*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$1\r\n1\r\n';
    server.disk.put(INCREMENT, other);
    expect(start().call('MGET', 'x', 'last')).toEqual(['1', null]);
    expect(journalFiles()).toEqual(['appendonly.aof.journal-a.unused', 'appendonly.aof.journal-b.unused']);
  });

  it('a journal that is set aside does not replace an earlier one', () => {
    const server = withJournaledWrite();
    losePower();
    server.disk.put(`${PREFIX}.journal-b.unused`, 'earlier');
    server.disk.put(INCREMENT, '*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$1\r\n1\r\n');
    expect(start().info('rescued_files')).toBe('3');
    expect(server.file('journal-b.unused')).toBe('earlier');
    expect(server.file('journal-a.unused-2') + server.file('journal-b.unused-2')).toContain('journaled');
  });

  it('an older manifest does not cost the journal', () => {
    const server = start();
    const older = server.manifest;
    server.call('CONFIG', 'SET', 'aof-disable-auto-gc', 'yes');
    server.rewrite();
    for (const key of ['a', 'b', 'c', 'last']) server.call('SET', key, 'journaled');
    losePower();
    server.disk.put(`${PREFIX}.manifest`, older);
    new LoggedServer(world).load();
    expect(server.file('journal-a.unused') + server.file('journal-b.unused')).toContain('last');
  });

  it('a server with the only copy does not start after a corrupt record that valid ones follow', () => {
    const server = withJournaledWrite();
    for (const key of ['later', 'latest']) server.call('SET', key, '1');
    losePower();
    for (const name of ['journal-a', 'journal-b'])
      server.disk.put(`${PREFIX}.${name}`, server.file(name).replace('journaled', 'corrupted'));
    expect(new LoggedServer(world).load()).toMatch(/^The AOF journal is corrupt.*vedette-check-aof --fix/);
    expect(journalFiles()).toEqual(['appendonly.aof.journal-a', 'appendonly.aof.journal-b']);
  });

  it.each(['a', 'b', 'ab'])('a server with the only copy does not start without journal-%s', (letters) => {
    const { disk } = withJournaledWrite();
    losePower();
    for (const letter of letters) disk.rename(`${PREFIX}.journal-${letter}`, `/server/${letter}`);
    const refused = new LoggedServer(world);
    expect(refused.load()).toMatch(/^The AOF journal is missing/);
    refused.process.kill();
    for (const letter of letters) disk.rename(`/server/${letter}`, `${PREFIX}.journal-${letter}`);
    expect(start().call('GET', 'last')).toBe('journaled');
  });

  it('the manifest lists the journal, also after a rewrite, until a start has completed the AOF', () => {
    const server = withJournaledWrite();
    server.rewrite();
    losePower();
    expect(server.manifest).toContain('file appendonly.aof.journal-b seq 2 type j');
    expect(start().manifest).not.toContain('journal');
  });

  it.each([
    ['its creation', [['SET', 'x', '1']]],
    ['its removal', [['CONFIG', 'SET', 'appendonly', 'no']]],
    ['its removal and the next creation', [['DEBUG', 'LOADAOF'], ...Array(3).fill(['SET', 'x', '1'])]],
  ])('the journal never seems to be missing, at any moment of %s', (title, commands) => {
    for (let afterMs = 0; afterMs < 40; afterMs++) {
      world = new VirtualWorld({ seed: afterMs });
      const server = title === 'its creation' ? start() : withJournaledWrite();
      server.call('SET', 'last', 'journaled');
      server.disk.latency = server.disk.syncLatency = 1;
      for (const command of commands) server.client.send(...command);
      world.advance(afterMs);
      losePower(true);
      expect(start().call('GET', 'last'), `after ${afterMs} ms`).toBe('journaled');
    }
  });

  it('an edit of the journaled part is not overwritten', () => {
    const server = withJournaledWrite();
    server.process.kill();
    const edited = server.file('1.incr.aof').replace('journaled', 'by editor');
    server.disk.put(INCREMENT, edited);
    expect(new LoggedServer(world).load()).toMatch(/^Checksum mismatch/);
    expect(server.file('1.incr.aof')).toBe(edited);
  });

  it('a second power failure at any moment of the start loses nothing', () => {
    for (let afterMs = 0; afterMs < 40; afterMs++) {
      world = new VirtualWorld({ seed: afterMs });
      const { disk } = withJournaledWrite();
      losePower(true);
      disk.latency = disk.syncLatency = 1;
      new LoggedServer(world).persistence.loadAtStart(() => undefined);
      world.advance(afterMs);
      losePower(true);
      expect(start().call('GET', 'last'), `after ${afterMs} ms`).toBe('journaled');
    }
  });

  it('no acknowledged write is lost, with short laps, large writes, rewrites and torn sectors', () => {
    for (let seed = 0; seed < 60; seed++) {
      const knobs = { ...DEFAULT_KNOBS, journalWriteBytes: 6000, journalCheckpointBytes: 16_384 };
      world = new VirtualWorld({ seed, knobs });
      const random = new SeededRandom(`writes ${seed}`);
      let acknowledged = 0;
      for (let life = 0; life < 3; life++) {
        const server = start();
        expect(server.logged.join('\n'), `seed ${seed}`).not.toContain('corrupt');
        const kept = Number(server.call('LLEN', 'list'));
        expect(kept, `seed ${seed}`).toBeGreaterThanOrEqual(acknowledged);
        acknowledged = kept;
        server.disk.syncLatency = { minMs: 0.1, maxMs: 4 };
        const operator = server.test.connect();
        for (let step = random.integer(120); step > 0; step--) {
          server.client.send('RPUSH', 'list', 'x'.repeat(random.chance(0.1) ? random.integer(9000) : 20));
          if (random.chance(0.02)) operator.send('BGREWRITEAOF');
          world.advance(random.integer(4));
          acknowledged = Number(server.client.replies().at(-1) ?? acknowledged);
        }
        losePower(true);
      }
    }
  });
});

describe('a running server', () => {
  it('syncs the AOF itself within about a second', () => {
    const server = withJournaledWrite();
    world.advance(1200);
    expect(server.disk.durableText(INCREMENT)).toContain('journaled');
  });

  it('reuses the files, so their size follows the writes of a second', () => {
    const server = withJournaledWrite();
    for (let i = 0; i < 200; i++) {
      server.call('INCR', 'n');
      world.advance(250);
    }
    expect(server.file('journal-a').length + server.file('journal-b').length).toBeLessThan(200 * 1024);
  });

  it('writes a large value only once', () => {
    const server = withJournaledWrite();
    server.call('SET', 'large', 'L'.repeat(DEFAULT_KNOBS.journalWriteBytes));
    expect(server.disk.durableText(INCREMENT)).toContain('LLLL');
    expect(server.file('journal-a') + server.file('journal-b')).not.toContain('LLLL');
  });

  it.each(['write', 'sync'] as const)('syncs the AOF when a %s of the journal fails', (operation) => {
    const server = withJournaledWrite();
    server.disk.faults.add({ operation, code: 'EIO', path: 'journal', times: 1 });
    expect(server.call('SET', 'during', '1')).toBe('OK');
    expect(server.disk.durableText(INCREMENT)).toContain('during');
    world.advance(31_000);
    for (const key of ['d', 'e', 'f', 'after']) server.call('SET', key, '1');
    expect(server.disk.durableText(INCREMENT)).not.toContain('after');
    losePower();
    expect(start().call('MGET', 'last', 'during', 'after')).toEqual(['journaled', '1', '1']);
  });

  it('leaves a complete AOF and no journal at a shutdown', () => {
    const { test, disk } = withJournaledWrite();
    let hasExited = false;
    test.onExit = () => (hasExited = true);
    test.server.shutdown.schedule({ save: 'default', now: false, force: false });
    world.runUntil(() => hasExited, 1000);
    losePower();
    expect(journalFiles()).toEqual([]);
    expect(disk.text(`${PREFIX}.manifest`)).not.toContain('journal');
    expect(disk.text(INCREMENT)).toContain('journaled');
  });
});
