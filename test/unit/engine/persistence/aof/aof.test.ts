/** The append-only log as clients and operators see it, on a disk that can fail and a machine that can lose power. */
import { beforeEach, describe, expect, it } from 'vitest';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import type { FunctionLibraries } from '../../../../../src/engine/server/function-libraries.js';
import { ABSENT_PORTS } from '../../../../../src/engine/server/ports.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../../support/logged-server.js';
import { encodeRequest, ErrorReply } from '../../../../support/resp.js';
import { installScripting } from '../../../../../src/engine/scripting/install-scripting.js';

const SYNC_MS = 10;
const NO_FUNCTIONS: FunctionLibraries = {
  sources: () => [],
  restore: () => null,
  check: () => null,
};

let world: VirtualWorld;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
});

function start(directives: Readonly<Record<string, string>> = {}): LoggedServer {
  return LoggedServer.started(world, directives);
}

/** The machine loses power and starts again with the same configuration. */
function restart(server: LoggedServer, directives: Readonly<Record<string, string>> = {}): LoggedServer {
  const host = world.host('server');
  server.process.kill();
  host.powerLoss();
  host.powerOn();
  return start(directives);
}

function append(name: string, text: string): void {
  const { disk } = world.host('server');
  disk.put(`${LOG_DIRECTORY}/${name}`, (disk.text(`${LOG_DIRECTORY}/${name}`) ?? '') + text);
}

it('a signal between the load and the opening of the log makes the writes of a killed server durable', () => {
  const killed = start({ appendfsync: 'no' });
  killed.call('SET', 'a', '1');
  killed.process.kill();
  killed.disk.syncLatency = SYNC_MS;

  const stopped = new LoggedServer(world, { appendfsync: 'no' });
  const { server } = stopped.test;
  let hasExited = false;
  stopped.test.onExit = () => (hasExited = true);
  stopped.persistence.loadAtStart(() => undefined);
  world.runUntil(() => server.pause.purposes.includes('opening the log'), 1000);
  expect(stopped.persistence.aof.isOpen).toBe(false);
  server.shutdown.schedule({ save: 'default', now: false, force: false });
  world.runUntil(() => hasExited, 1000);

  expect([hasExited, restart(stopped).call('GET', 'a')]).toEqual([true, '1']);
});

it('a server does not exit before it has rewritten a log that another process has truncated', () => {
  const running = start();
  const { shutdown } = running.test.server;
  let hasExited = false;
  running.test.onExit = () => (hasExited = true);
  const stop = () => {
    shutdown.schedule({ save: 'default', now: false, force: false });
    world.runUntil(() => hasExited || !shutdown.isInProgress, 1000);
  };
  running.call('SET', 'a', '1');
  running.call('WAITAOF', 1, 0, 0);
  world.advance(200);
  running.disk.put(`${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`, '');
  running.call('SET', 'b', '2');
  stop();
  expect(hasExited).toBe(false);
  world.advance(1000);
  stop();
  expect([hasExited, restart(running).call('MGET', 'a', 'b')]).toEqual([true, ['1', '2']]);
});

it('the reply to appendfsync always waits until the earlier writes are durable', () => {
  const server = start({ appendfsync: 'no' });
  server.call('SET', 'a', '1');
  server.disk.syncLatency = SYNC_MS;
  expect(server.call('CONFIG', 'SET', 'appendfsync', 'always')).toBe('OK');
  expect(restart(server).call('GET', 'a')).toBe('1');
});

describe('a fresh log', () => {
  it('a new log has an empty base, an increment, and a manifest that names both', () => {
    const server = start();
    expect(server.manifest).toBe(
      'file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n',
    );
    expect(server.file('1.base.rdb')).toMatch(/^REDIS0010.*aof-base/s);
    expect(server.file('1.incr.aof')).toBe('');
  });

  it('the log has the commands that changed data, with SELECT where the database changes', () => {
    const server = start({ 'aof-checksum': 'no' });
    server.call('SET', 'a', '1');
    server.call('GET', 'a');
    server.call('DEL', 'nothing');
    server.call('SELECT', 2);
    server.call('SET', 'b', '2');
    server.call('MULTI');
    server.call('INCR', 'n');
    server.call('INCR', 'n');
    server.call('EXEC');
    expect(server.file('1.incr.aof').replace(/\r\n/g, ' ')).toBe(
      '*2 $6 SELECT $1 0 *3 $3 SET $1 a $1 1 *2 $6 SELECT $1 2 *3 $3 SET $1 b $1 2 ' +
        '*1 $5 MULTI *2 $4 INCR $1 n *2 $4 INCR $1 n *1 $4 EXEC ',
    );
  });

  it('with aof-timestamp-enabled there is a timestamp before the commands, at most once a second', () => {
    const server = start({ 'aof-timestamp-enabled': 'yes' });
    server.call('SET', 'a', '1');
    server.call('SET', 'a', '2');
    world.advance(1000);
    server.call('SET', 'a', '3');
    expect(server.file('1.incr.aof').match(/#TS:\d+\r\n/g)).toHaveLength(2);
    world.advance(2000);
    expect(restart(server).call('GET', 'a')).toBe('3');
  });
});

describe('appendfsync always', () => {
  it('no client sees a write before it is on disk', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.syncLatency = SYNC_MS;
    const reader = server.test.connect();
    server.client.send('SET', 'a', '1');
    reader.send('GET', 'a');
    world.advance(SYNC_MS - 1);
    expect(server.client.replies()).toEqual([]);
    expect(reader.replies()).toEqual([]);
    world.advance(1);
    expect(server.client.replies()).toEqual(['OK']);
    expect(reader.replies()).toEqual(['1']);
  });

  it('one sync covers all writes that arrived while another was running', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.syncLatency = SYNC_MS;
    const clients = Array.from({ length: 20 }, () => server.test.connect());
    server.client.send('SET', 'first', '1');
    world.advance(1);
    clients.forEach((client, i) => client.send('SET', `key:${i}`, '1'));
    world.advance(SYNC_MS - 1);
    expect(server.client.replies()).toEqual(['OK']);
    expect(clients.flatMap((client) => client.replies())).toEqual([]);
    world.advance(SYNC_MS);
    expect(clients.flatMap((client) => client.replies())).toEqual(clients.map(() => 'OK'));
  });

  it('the replies to a pipeline stay in order', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.syncLatency = SYNC_MS;
    const { client } = server;
    client.send('GET', 'a');
    client.send('SET', 'a', '1');
    client.send('GET', 'a');
    world.advance(1);
    client.send('SET', 'a', '2');
    client.send('GET', 'a');
    world.advance(3 * SYNC_MS);
    expect(client.replies()).toEqual([null, 'OK', '1', 'OK', '2']);
  });

  it('a read does not wait while no write is pending', () => {
    const server = start({ appendfsync: 'always' });
    server.call('SET', 'a', '1');
    server.disk.syncLatency = SYNC_MS;
    expect(server.client.call('GET', 'a')).toBe('1');
  });

  it('a connection that sent QUIT is closed after its last reply', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.syncLatency = SYNC_MS;
    server.client.send('SET', 'a', '1');
    server.client.send('QUIT');
    expect(server.client.isOpen).toBe(true);
    world.advance(2 * SYNC_MS);
    expect(server.client.replies()).toEqual(['OK', 'OK']);
    expect(server.client.isOpen).toBe(false);
  });

  it('the server exits without confirming a write whose sync failed', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.faults.add({ operation: 'sync', code: 'EIO', times: 1 });
    server.client.send('SET', 'a', '1');
    world.advance(1000);
    expect(server.client.replies()).toEqual([]);
    expect(server.process.state).toEqual({ kind: 'exited', code: 1 });
  });

  it('waiting replies are sent when the policy changes', () => {
    const server = start({ appendfsync: 'always' });
    server.disk.syncLatency = SYNC_MS;
    const other = server.test.connect();
    server.client.send('SET', 'a', '1');
    world.advance(1);
    server.client.send('SET', 'a', '2');
    other.send('CONFIG', 'SET', 'appendfsync', 'everysec');
    world.advance(3 * SYNC_MS);
    expect(server.client.replies()).toEqual(['OK', 'OK']);
    expect(other.replies()).toEqual(['OK']);
  });
});

describe('appendfsync everysec', () => {
  it('a write is confirmed at once and is on disk within a second', () => {
    const server = start({ appendfsync: 'everysec' });
    server.disk.syncLatency = SYNC_MS;
    expect(server.client.call('SET', 'a', '1')).toBe('OK');
    world.advance(1000 + 100 + SYNC_MS);
    expect(restart(server).call('GET', 'a')).toBe('1');
  });

  it('a write is given to the operating system before the reply', () => {
    const server = start({ appendfsync: 'everysec' });
    server.client.call('SET', 'a', '1');
    server.process.kill();
    expect(start().call('GET', 'a')).toBe('1');
  });
});

describe('a disk that fails', () => {
  it('the server refuses writes until one succeeds, and keeps all earlier writes', () => {
    const server = start();
    const endOfFault = server.disk.faults.add({ operation: 'write', code: 'ENOSPC', path: 'incr' });
    expect(server.call('SET', 'a', '1')).toBe('OK');
    expect(server.call('SET', 'a', '2')).toEqual(
      new ErrorReply('MISCONF Errors writing to the AOF file: No space left on device'),
    );
    expect(server.call('PING')).toBeInstanceOf(ErrorReply);
    expect(server.call('GET', 'a')).toBe('1');
    expect(server.info('aof_last_write_status')).toBe('err');
    endOfFault();
    world.advance(1000);
    expect(server.call('SET', 'b', '3')).toBe('OK');
    expect(server.info('aof_last_write_status')).toBe('ok');
    world.advance(2000);
    expect(restart(server).call('MGET', 'a', 'b')).toEqual(['1', '3']);
  });
});

describe('an increment that cannot be synced when the next one begins', () => {
  /** Writes everything so far to a first increment that the disk refuses to sync, and opens a second one. */
  function between(): { readonly server: LoggedServer; readonly endOfFault: () => void } {
    const server = start({ 'rdb-key-save-delay': '100000000' });
    server.call('SET', 'a', '1');
    const endOfFault = server.disk.faults.add({ operation: 'sync', code: 'EIO', path: '1.incr' });
    server.disk.syncLatency = 10 * SYNC_MS;
    server.call('BGREWRITEAOF');
    world.advance(SYNC_MS);
    expect(server.call('SET', 'b', '2')).toBe('OK');
    world.advance(500);
    expect(server.manifest).toContain('2.incr');
    expect(server.call('SET', 'c', '3')).toBeInstanceOf(ErrorReply);
    return { server, endOfFault };
  }

  it('nothing is written to the next increment, so that there can be no gap', () => {
    const { server, endOfFault } = between();
    world.advance(5000);
    expect(server.file('2.incr.aof')).toBe('');
    endOfFault();
    const restarted = restart(server);
    expect(restarted.call('GET', 'c')).toBeNull();
  });

  it('the increment is replaced, and the log continues', () => {
    const { server, endOfFault } = between();
    endOfFault();
    server.call('CONFIG', 'SET', 'rdb-key-save-delay', '0');
    world.advance(100_000);
    world.advance(3000);
    expect(server.call('SET', 'c', '3')).toBe('OK');
    world.advance(3000);
    expect(restart(server).call('MGET', 'a', 'b', 'c')).toEqual(['1', '2', '3']);
  });
});

describe('a rewrite', () => {
  it.each(['yes', 'no'])(
    'a rewrite writes the dataset to a new base (aof-use-rdb-preamble %s)',
    (preamble) => {
      const server = start({ 'aof-use-rdb-preamble': preamble });
      for (let i = 0; i < 100; i++) server.call('RPUSH', 'list', i);
      server.rewrite();
      server.call('SET', 'after', '1');
      const suffix = preamble === 'yes' ? 'rdb' : 'aof';
      expect(server.manifest).toBe(
        `file appendonly.aof.2.base.${suffix} seq 2 type b\nfile appendonly.aof.2.incr.aof seq 2 type i\n`,
      );
      expect(server.disk.list(LOG_DIRECTORY)).toEqual([
        `appendonly.aof.2.base.${suffix}`,
        'appendonly.aof.2.incr.aof',
        'appendonly.aof.manifest',
        'appendonly.aof.watermark',
      ]);
      world.advance(2000);
      const restarted = restart(server);
      expect(restarted.call('LLEN', 'list')).toBe(100);
      expect(restarted.call('GET', 'after')).toBe('1');
    },
  );

  it('a failed rewrite leaves a log of all files and can be repeated', () => {
    const server = start();
    server.call('SET', 'before', '1');
    server.disk.faults.add({ operation: 'write', code: 'ENOSPC', path: 'temp-rewriteaof', times: 1 });
    server.rewrite();
    expect(server.info('aof_last_bgrewrite_status')).toBe('err');
    server.call('SET', 'after', '1');
    expect(server.manifest).toBe(
      'file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n' +
        'file appendonly.aof.2.incr.aof seq 2 type i\n',
    );
    world.advance(2000);
    const restarted = restart(server);
    expect(restarted.call('MGET', 'before', 'after')).toEqual(['1', '1']);
    restarted.rewrite();
    expect(restarted.manifest).toBe(
      'file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.3.incr.aof seq 3 type i\n',
    );
  });

  it('a rewrite starts by itself when the log has grown', () => {
    const server = start({ 'auto-aof-rewrite-min-size': '1000', 'auto-aof-rewrite-percentage': '100' });
    for (let i = 0; i < 200; i++) server.call('SET', 'key', i);
    world.advance(1000);
    expect(server.info('aof_rewrites')).toBe('1');
    expect(server.manifest).toContain('appendonly.aof.2.base.rdb');
  });

  it('a rewrite waits for a running save', () => {
    const server = start({ 'rdb-key-save-delay': '1000000' });
    for (let i = 0; i < 3; i++) server.call('SET', `key:${i}`, i);
    server.call('BGSAVE');
    expect(server.call('BGREWRITEAOF')).toBe('Background append only file rewriting scheduled');
    server.call('CONFIG', 'SET', 'rdb-key-save-delay', '0');
    server.settle();
    expect(server.manifest).toContain('appendonly.aof.2.base.rdb');
  });
});

describe('switching the log at run time', () => {
  it('a log that is switched on begins with a base of the present dataset', () => {
    const server = start({ appendonly: 'no' });
    server.call('SET', 'before', '1');
    expect(server.call('CONFIG', 'SET', 'appendonly', 'yes')).toBe('OK');
    server.call('SET', 'after', '1');
    server.settle();
    world.advance(2000);
    expect(server.manifest).toBe(
      'file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n',
    );
    expect(restart(server).call('MGET', 'before', 'after')).toEqual(['1', '1']);
  });

  it('a log that is switched off keeps the writes until then', () => {
    const server = start();
    server.call('SET', 'before', '1');
    server.call('CONFIG', 'SET', 'appendonly', 'no');
    server.call('SET', 'after', '1');
    world.advance(100);
    expect(server.info('aof_enabled')).toBe('0');
    expect(restart(server).call('MGET', 'before', 'after')).toEqual(['1', null]);
  });

  it('a log that is switched on again does not continue the old one', () => {
    const server = start();
    server.call('SET', 'a', '1');
    server.call('CONFIG', 'SET', 'appendonly', 'no');
    server.call('SET', 'a', '2');
    server.call('CONFIG', 'SET', 'appendonly', 'yes');
    server.settle();
    server.call('APPEND', 'a', '3');
    world.advance(2000);
    expect(restart(server).call('GET', 'a')).toBe('23');
  });
});

describe('a server that is closed', () => {
  it('a closed server leaves a complete log and no longer writes to it', () => {
    const server = start();
    server.call('SET', 'a', '1');
    server.test.server.close();
    world.advance(100);
    const files = (): string[] => [server.manifest, server.file('1.incr.aof')];
    const before = files();
    world.advance(5000);
    expect(files()).toEqual(before);
    expect(restart(server).call('GET', 'a')).toBe('1');
  });

  it('a closed server aborts a running rewrite', () => {
    const server = start({ 'rdb-key-save-delay': '1000000' });
    for (const key of ['a', 'b', 'c']) server.call('SET', key, '1');
    server.call('BGREWRITEAOF');
    world.advance(100);
    server.test.server.close();
    world.advance(10_000);
    expect(server.persistence.aof.rewrites.isRunning).toBe(false);
    expect(server.manifest).not.toContain('2.base');
    expect(restart(server).call('DBSIZE')).toBe(3);
  });
});

describe('loading', () => {
  it.each([
    ['an incomplete command', '*3\r\n$3\r\nSET\r\n$1\r\na'],
    ['zeros, as a power failure can leave them', '\0'.repeat(300_000)],
  ])('%s at the end is removed, and the offset is logged', (_what, rest) => {
    const server = start();
    server.call('SET', 'a', '1');
    const whole = server.file('1.incr.aof').length;
    server.process.kill();
    append('appendonly.aof.1.incr.aof', rest);
    const restarted = start();
    expect(restarted.call('GET', 'a')).toBe('1');
    expect(restarted.file('1.incr.aof')).toHaveLength(whole);
    expect(restarted.logged).toContain(
      `!!! Truncating the AOF appendonly.aof.1.incr.aof at offset ${whole} !!!`,
    );
  });

  it.each(['*3\r\n$3\r\nSET\r\n$1\r\na\r\n$2\r\n22\r\n', '#TS:1700000000\r\n'])(
    'zeros at the end are removed wherever they begin in %j',
    (item) => {
      let server = start();
      server.call('SET', 'a', '1');
      for (let kept = 1; kept < item.length; kept++) {
        const whole = server.file('1.incr.aof').length;
        server.process.kill();
        append('appendonly.aof.1.incr.aof', item.slice(0, kept) + '\0'.repeat(4096));
        server = start();
        expect(server.call('GET', 'a')).toBe('1');
        expect(server.file('1.incr.aof')).toHaveLength(whole);
      }
    },
  );

  it('an incomplete transaction is discarded', () => {
    const server = start();
    server.call('SET', 'a', '1');
    server.process.kill();
    append('appendonly.aof.1.incr.aof', '*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n2\r\n');
    const restarted = start();
    expect(restarted.call('GET', 'a')).toBe('1');
    expect(restarted.call('SET', 'a', '3')).toBe('OK');
  });

  it.each([
    [
      'an incomplete end that must not be truncated',
      '*3\r\n$3\r\nSET',
      /^Unexpected end of file reading the append only file/,
    ],
    [
      'a file with other content than commands',
      'GARBAGE\r\n',
      /^Bad file format reading the append only file/,
    ],
    [
      'a file with zeros between commands',
      `${'\0'.repeat(300_000)}*1\r\n$4\r\nPING\r\n`,
      /^Bad file format reading the append only file/,
    ],
    [
      'a file with zeros from inside a command up to a later one',
      `*1\r\n$4\r\nPI${'\0'.repeat(300_000)}*1\r\n$4\r\nPING\r\n`,
      /^Bad file format reading the append only file/,
    ],
    [
      'a file with a wrong byte before its zeros',
      `*1\r\n$4\r\nPING\rx${'\0'.repeat(100)}`,
      /^Bad file format reading the append only file/,
    ],
    ['an unknown command', '*1\r\n$5\r\nBLAHH\r\n', /^Unknown command 'BLAHH' reading the append only file/],
  ])('%s is refused, and the file is not changed', (_what, text, problem) => {
    const server = start();
    server.call('SET', 'a', '1');
    server.process.kill();
    append('appendonly.aof.1.incr.aof', text);
    const before = server.file('1.incr.aof');
    const next = new LoggedServer(world, { 'aof-load-truncated': 'no' });
    const said = next.load()?.split('\n').at(-1);
    expect(said).toMatch(problem);
    expect(next.file('1.incr.aof')).toBe(before);
  });

  it('a log with a missing file is refused', () => {
    const server = start();
    server.process.kill();
    server.disk.unlink(`${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`);
    expect(new LoggedServer(world).load()).toBe(
      'Unable to obtain the AOF file appendonly.aof.1.incr.aof length. stat: No such file or directory',
    );
  });

  it('clients get LOADING while a long script of the log runs, and loading continues after it', () => {
    const script = "for i = 1, 300000 do end redis.call('set', KEYS[1], 'done') return 1";
    world
      .host('server')
      .disk.put(
        '/server/appendonly.aof',
        [
          encodeRequest(['SET', 'key', 'before', 'PXAT', 1]),
          encodeRequest([
            'EVAL',
            `if redis.call('exists', KEYS[1]) == 0 then return end ${script}`,
            1,
            'key',
          ]),
          encodeRequest(['MULTI']),
          encodeRequest(['EVAL', script, 1, 'inside']),
          encodeRequest(['RPUSH', 'list', 'after']),
          encodeRequest(['EXEC']),
        ].join(''),
      );
    const server = new LoggedServer(world, { 'busy-reply-threshold': '1' });
    installScripting(server.test.server);
    const { suspension } = server.test.server;
    let outcome: { problem: string | null } | null = null;
    server.persistence.loadAtStart((problem) => (outcome = { problem }));
    world.runUntil(() => suspension.isActive, 1000);
    expect(server.call('GET', 'key')).toEqual(
      new ErrorReply('LOADING Redis is loading the dataset in memory'),
    );
    world.runUntil(() => outcome !== null, 1000);
    expect(outcome).toEqual({ problem: null });
    expect(server.logged.filter((line) => line.startsWith('Slow script detected'))).toHaveLength(2);
    expect(['key', 'inside'].map((key) => server.call('GET', key))).toEqual(['done', 'done']);
    expect(server.call('LRANGE', 'list', 0, -1)).toEqual(['after']);
  });

  it('a base whose functions cannot be loaded is refused', () => {
    const server = start();
    server.persistence.snapshots.installFunctions(['#!lua name=lib\n']);
    server.rewrite();
    server.process.kill();
    const next = new LoggedServer(world);
    const functions = { ...NO_FUNCTIONS, restore: () => 'ERR no such engine' };
    next.test.server.portTable.install('scripting', { ...ABSENT_PORTS.scripting, functions });
    expect(next.load()).toBe(
      'ERR no such engine\nError reading the RDB base file appendonly.aof.2.base.rdb, AOF loading aborted',
    );
  });

  it('an invalid manifest is reported with the reason and the line', () => {
    const server = start();
    server.process.kill();
    append('appendonly.aof.manifest', 'nonsense\n');
    expect(new LoggedServer(world).load()).toBe(
      '*** FATAL AOF MANIFEST FILE ERROR ***\nReading the manifest file, at line 3\n' +
        ">>> 'nonsense'\nInvalid AOF manifest file format",
    );
  });

  it('the single log file of an older Redis is moved into the directory', () => {
    world.host('server').disk.put('/server/appendonly.aof', '*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n');
    const server = start();
    expect(server.call('GET', 'a')).toBe('1');
    expect(server.manifest).toBe(
      'file appendonly.aof seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n',
    );
    expect(server.disk.text('/server/appendonly.aof')).toBeNull();
  });

  it('without the guards the snapshot file is not read when the log is on', () => {
    const server = start();
    server.call('SET', 'a', '1');
    server.call('SAVE');
    server.process.kill();
    server.disk.removeTree(LOG_DIRECTORY);
    expect(start({ 'data-loss-guards': 'no' }).call('DBSIZE')).toBe(0);
  });

  it('DEBUG LOADAOF loads the same dataset again', () => {
    const server = start();
    server.call('SET', 'a', '1');
    server.call('RPUSH', 'list', 'x');
    const digest = server.call('DEBUG', 'DIGEST');
    expect(server.call('DEBUG', 'LOADAOF')).toBe('OK');
    expect(server.call('DEBUG', 'DIGEST')).toBe(digest);
  });
});
