/** Servers that start from their append-only log and go on from the position to which its dataset belongs. */
import { beforeEach, describe, expect, it } from 'vitest';
import { CommandReader } from '../../../../../src/engine/persistence/aof/command-reader.js';
import { WINDOW_MS } from '../../../../../src/failover/restart-window.js';
import { digestOfDataset } from '../../../../simulator/checkers/dataset-digest.js';
import { SimulatedWorld } from '../../../../simulator/world/simulated-world.js';

const PORT = 6379;
/** With checksums a server refuses an edited log. */
const LINES = [
  'aof-checksum no',
  'repl-diskless-sync-delay 0',
  'protected-mode no',
  'save ""',
  'appendonly yes',
];

let world: SimulatedWorld;

beforeEach(() => {
  world = new SimulatedWorld();
});

function start(name: string, master: string | null = null, lines: readonly string[] = []): void {
  const upstream = master === null ? [] : [`replicaof ${world.address(master)} ${PORT}`];
  world.add({ name, kind: 'server', port: PORT, lines: [...LINES, ...upstream, ...lines] });
  settle();
}

/** Waits until every running server is a master or has the whole stream of its master, and no log is rewritten. */
function settle(): void {
  world.untilHolds(() =>
    world.runningNames.every((name) => {
      const { replication, persistence } = world.service(name);
      const { asReplica, history } = replication;
      const master = world.members.find(({ address }) => address === asReplica?.link.host)?.dataService;
      const isRewriting = persistence.aof.rewrites.isRunning || !persistence.aof.hasSynced(0);
      if (isRewriting) return false;
      return (
        asReplica === null || (asReplica.link.isUp && master?.replication.history.offset === history.offset)
      );
    }),
  );
}

function restart(name: string): void {
  world.restart(name);
  settle();
}

/** Resynchronizations that a master has answered. */
function syncs(name: string): { readonly full: number; readonly partial: number } {
  const { syncFull, syncPartialOk } = world.service(name).server.statistics;
  return { full: syncFull, partial: syncPartialOk };
}

function expectSameDataset(): void {
  const digests = world.runningNames.map((name) =>
    digestOfDataset(world.service(name).server.keyspace.databases),
  );
  expect(new Set(digests).size).toBe(1);
}

/** Changes that show when one of them is missing or done twice. */
function write(name: string): void {
  for (const command of [
    ['INCR', 'counter'],
    ['INCRBYFLOAT', 'float', '0.1'],
    ['SADD', 'set', 'a', 'b', 'c', 'd'],
    ['SPOP', 'set'],
    ['SET', 'short', 'x', 'PX', 5],
    [
      'EVAL',
      "redis.call('APPEND', 'text', 'a') redis.call('SELECT', 3) redis.call('APPEND', 'text', 'b')",
      0,
    ],
    ['PUBLISH', 'channel', 'message'],
    ['WAIT', 0, 0],
    ['APPEND', 'text', 'c'],
  ]) {
    world.call(name, ...command);
  }
}

function incrementOf(name: string): string {
  const directory = `/${name}/appendonlydir`;
  const { disk } = world.virtualWorld.host(name);
  const last = disk
    .list(directory)
    .filter((file) => file.endsWith('.incr.aof'))
    .sort()
    .at(-1);
  return `${directory}/${last}`;
}

/** The files of a log by path. */
function logFiles(name: string): ReadonlyMap<string, string> {
  const directory = `/${name}/appendonlydir`;
  const { disk } = world.virtualWorld.host(name);
  return new Map(
    disk.list(directory).map((file) => [`${directory}/${file}`, disk.text(`${directory}/${file}`) ?? '']),
  );
}

/** Whether a log ends with a complete command or transaction that no position follows. */
function endsWithCommand(text: string): boolean {
  const reader = new CommandReader();
  reader.feed(Buffer.from(text, 'latin1'));
  let last = '';
  let isInTransaction = false;
  for (let found = reader.next(); found !== 'more'; found = reader.next()) {
    last = found;
    if (found === 'command' && reader.request.text(0) === 'MULTI') isInTransaction = true;
    if (found === 'command' && reader.request.text(0) === 'EXEC') isInTransaction = false;
  }
  return last === 'command' && !isInTransaction && !reader.isInsideItem;
}

function changeFile(name: string, change: (text: string) => string): void {
  const { disk } = world.virtualWorld.host(name);
  const path = incrementOf(name);
  disk.put(path, change(disk.text(path) ?? ''));
}

describe('a replica that starts from its log', () => {
  beforeEach(() => {
    start('master');
    start('replica', 'master');
    write('master');
    settle();
  });

  it('resumes the stream after it was killed', () => {
    for (let round = 1; round <= 5; round++) {
      write('master');
      world.advance(round);
      world.kill('replica');
      write('master');
      restart('replica');
      expect(syncs('master')).toEqual({ full: 1, partial: round });
      expectSameDataset();
    }
  });

  it('resumes the stream wherever a power failure has cut the last writes to the log', () => {
    world.kill('replica');
    const files = logFiles('replica');
    const path = incrementOf('replica');
    const text = files.get(path) ?? '';
    for (let length = text.length; length > 0; length -= 11) {
      const { disk } = world.virtualWorld.host('replica');
      for (const [name, content] of files) disk.put(name, content);
      disk.put(path, text.slice(0, length));
      const { full, partial } = syncs('master');
      restart('replica');
      expectSameDataset();
      // Between two commands the file does not show that something is missing.
      const resumes = !endsWithCommand(text.slice(0, length));
      expect(syncs('master')).toEqual(resumes ? { full, partial: partial + 1 } : { full: full + 1, partial });
      world.kill('replica');
    }
  });

  it.each(['yes', 'no'])('resumes the stream after a rewrite (aof-use-rdb-preamble %s)', (preamble) => {
    world.call('replica', 'CONFIG', 'SET', 'aof-use-rdb-preamble', preamble);
    world.call('master', 'SELECT', 2);
    write('master');
    settle();
    world.call('replica', 'BGREWRITEAOF');
    settle();
    const path = incrementOf('replica');
    expect(world.member('replica').fileText(path)).not.toContain('*');
    // Only the base is to name the position.
    world.processOf('replica').disk.replaceFileSync(path, Buffer.alloc(0), 0o600);
    world.kill('replica');
    write('master');
    restart('replica');
    expect(syncs('master')).toEqual({ full: 1, partial: 1 });
    expectSameDataset();
  });

  it('resumes the stream when it was killed during a rewrite', () => {
    world.call('replica', 'CONFIG', 'SET', 'rdb-key-save-delay', 1_000_000);
    world.call('replica', 'BGREWRITEAOF');
    world.advance(100);
    write('master');
    world.advance(100);
    expect(world.service('replica').persistence.aof.rewrites.isRunning).toBe(true);
    world.kill('replica');
    restart('replica');
    expect(syncs('master')).toEqual({ full: 1, partial: 1 });
    expectSameDataset();
  });

  it('resumes the stream after a long time in which the master wrote nothing', () => {
    world.call('master', 'CONFIG', 'SET', 'repl-backlog-size', 16_384, 'repl-backlog-disk-size', 0);
    world.call('master', 'CONFIG', 'SET', 'repl-ping-replica-period', 1);
    world.advance(3_600_000);
    world.kill('replica');
    restart('replica');
    expect(syncs('master')).toEqual({ full: 1, partial: 1 });
  });

  it('synchronizes fully if another program has written to the log', () => {
    world.kill('replica');
    changeFile(
      'replica',
      (text) => `${text}*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n`,
    );
    restart('replica');
    expect(syncs('master')).toEqual({ full: 2, partial: 0 });
    expectSameDataset();
  });

  it('keeps the commands that it has executed as a master without replicas', () => {
    world.kill('master');
    world.call('replica', 'REPLICAOF', 'NO', 'ONE');
    world.call('replica', 'CONFIG', 'SET', 'repl-backlog-ttl', 1);
    world.advance(3000);
    world.call('replica', 'INCR', 'alone');
    world.call('replica', 'INCR', 'alone');
    world.call('replica', 'REPLICAOF', world.address('master'), PORT);
    world.call('replica', 'CONFIG', 'REWRITE');
    world.kill('replica');
    changeFile('replica', (text) => `${text}*2\r\n$4\r\nINC`);
    world.restart('replica');
    world.advance(1000);
    expect(world.call('replica', 'GET', 'alone')).toBe('2');
  });

  it.each([
    ['without positions', /#REPL:.*\r\n/g, ''],
    [
      'with a position that is no number',
      /#REPL:\w{40}:\d+/g,
      `#REPL:${'a'.repeat(40)}:99999999999999999999`,
    ],
    ['with an unreadable position', /#REPL:/g, '#REPL:?'],
  ])('synchronizes fully after a log %s', (_what, mark, replacement) => {
    world.kill('replica');
    changeFile('replica', (text) => text.replace(mark, replacement));
    restart('replica');
    expect(syncs('master')).toEqual({ full: 2, partial: 0 });
    expectSameDataset();
  });
});

describe('a master that starts from its log', () => {
  beforeEach(() => {
    start('master');
    start('replica', 'master');
    write('master');
    world.advance(1000);
    settle();
  });

  it('resumes as a replica if it was replaced while it was away, even if keys have expired', () => {
    for (let key = 0; key < 100; key++) world.call('master', 'SET', `key:${key}`, 'x', 'PX', 700);
    settle();
    world.kill('master');
    world.call('replica', 'REPLICAOF', 'NO', 'ONE');
    write('replica');
    world.restart('master');
    world.advance(500);
    // As sentinels do.
    world.call('master', 'PUBLISH', '__sentinel__:hello', 'message');
    world.call('master', 'REPLICAOF', world.address('replica'), PORT);
    settle();
    expect(syncs('replica')).toEqual({ full: 0, partial: 1 });
    expectSameDataset();
  });

  it('synchronizes fully if it has written before it became a replica', () => {
    world.kill('master');
    world.call('replica', 'REPLICAOF', 'NO', 'ONE');
    world.restart('master');
    world.advance(WINDOW_MS + 500);
    expect(world.call('master', 'INCR', 'counter')).toBeTypeOf('number');
    world.call('master', 'REPLICAOF', world.address('replica'), PORT);
    settle();
    expect(syncs('replica')).toEqual({ full: 1, partial: 0 });
    expectSameDataset();
  });

  it('synchronizes fully if it has writes that the new master does not have', () => {
    world.kill('replica');
    world.call('master', 'INCR', 'counter');
    world.kill('master');
    world.restart('replica');
    world.call('replica', 'REPLICAOF', 'NO', 'ONE');
    world.restart('master');
    world.advance(500);
    world.call('master', 'REPLICAOF', world.address('replica'), PORT);
    settle();
    expect(syncs('replica')).toEqual({ full: 1, partial: 0 });
    expectSameDataset();
  });

  it('goes on with its replicas after SHUTDOWN', () => {
    world.send('master', ['SHUTDOWN'], () => undefined);
    world.until(() => !world.member('master').isRunning);
    restart('master');
    expect(syncs('master')).toEqual({ full: 0, partial: 1 });
    write('master');
    settle();
    expectSameDataset();
  });
});

describe.each(['master', 'replica'])('a log that was edited on the %s', (name) => {
  const SET = '*3\r\n$3\r\nSET\r\n$5\r\nearly\r\n$3\r\none\r\n';
  const OTHER = SET.replace('early', 'other');
  const EDITS: readonly (readonly [string, (text: string) => string])[] = [
    ['cut out', (text) => text.replace(SET, '')],
    ['cut out with its mark', (text) => text.replace(/\*3\r\n\$3\r\nSET\r\n\$5\r\nearly[^#]*#.*\r\n/, '')],
    ['changed without a change of length', (text) => text.replace(SET, SET.replace('one', 'two'))],
    ['inserted', (text) => text.replace(SET, SET + OTHER)],
    ['appended', (text) => text + OTHER],
  ];

  function begin(lines: readonly string[] = []): void {
    start('master', null, lines);
    start('replica', 'master', lines);
    world.call('master', 'SET', 'early', 'one');
    write('master');
    world.advance(1000);
    settle();
  }

  function stop(): void {
    world.processOf(name).signal('SIGTERM');
    world.until(() => !world.member(name).isRunning);
  }

  /** Restarts the server. Returns the number of full synchronizations that this has caused. */
  function fullSyncsOfRestart(edit: () => void = () => undefined): number {
    const before = name === 'master' ? 0 : syncs('master').full;
    stop();
    edit();
    restart(name);
    write('master');
    world.advance(1000);
    settle();
    expectSameDataset();
    return syncs('master').full - before;
  }

  it.each(EDITS)('causes one full synchronization if a command was %s', (_how, edit) => {
    begin();
    expect(fullSyncsOfRestart(() => changeFile(name, edit))).toBe(1);
    expect(fullSyncsOfRestart()).toBe(0);
  });

  it('is noticed in the part from before an earlier restart', () => {
    begin();
    expect(fullSyncsOfRestart()).toBe(0);
    expect(fullSyncsOfRestart(() => changeFile(name, EDITS[0][1]))).toBe(1);
  });

  it('gives equal datasets if the file was truncated', () => {
    begin();
    const fullSyncs = fullSyncsOfRestart(() => changeFile(name, (text) => text.slice(0, text.indexOf(SET))));
    // A replica gets the missing commands again.
    expect(fullSyncs).toBeLessThanOrEqual(1);
    expect(world.call('replica', 'GET', 'early')).toBe(name === 'master' ? null : 'one');
  });

  it.each(EDITS.filter(([how]) => !how.includes('mark')))(
    'is noticed in a base of commands with one %s',
    (_how, edit) => {
      begin(['aof-use-rdb-preamble no']);
      world.call(name, 'BGREWRITEAOF');
      settle();
      write('master');
      const { disk } = world.virtualWorld.host(name);
      const directory = incrementOf(name).replace(/\/[^/]*$/, '');
      const base = `${directory}/${disk.list(directory).find((file) => file.endsWith('.base.aof'))}`;
      expect(fullSyncsOfRestart()).toBe(0);
      expect(fullSyncsOfRestart(() => disk.put(base, edit(disk.text(base) ?? '')))).toBe(1);
      expect(fullSyncsOfRestart()).toBe(0);
    },
  );

  it('is not taken for an edit after a torn write, or with the marks of an older release', () => {
    begin();
    const withoutChecksums = (text: string): string => text.replace(/^(#REPL:.*):[0-9a-f]{8}\r$/gm, '$1\r');
    expect(fullSyncsOfRestart(() => changeFile(name, withoutChecksums))).toBe(0);
    expect(fullSyncsOfRestart(() => changeFile(name, (text) => `${text}*2\r\n$4\r\nINC`))).toBe(0);
    expect(fullSyncsOfRestart()).toBe(0);
  });
});

describe.each([
  ['with marks', true],
  ['without marks', false],
])('a log %s that seems to end inside a string', (_, hasReplica) => {
  const COMMANDS = '*1\r\n$4\r\nPING\r\n#REPL:+14:0:00000000\r\n'.repeat(100);

  beforeEach(() => {
    start('master');
    if (hasReplica) start('replica', 'master');
    world.call('master', 'SET', 'large', 'x'.repeat(1000));
    write('master');
    settle();
  });

  it.each(['$9000', '$1900'])('is left alone if the length was changed to %s', (length) => {
    world.kill('master');
    changeFile('master', (text) => text.replace('$1000', length));
    const files = logFiles('master');
    expect([...files.values()].some((text) => text.includes('#REPL:'))).toBe(hasReplica);
    expect(() => restart('master')).toThrow(`The length ${length} in this command is corrupt. With $1000`);
    expect(logFiles('master')).toEqual(files);
  });

  it('is cut if the incomplete value only looks like further writes', () => {
    world.call('master', 'SET', 'commands', COMMANDS);
    settle();
    world.kill('master');
    changeFile('master', (text) => text.slice(0, text.indexOf(COMMANDS) + COMMANDS.length - 3));
    restart('master');
    expect(world.call('master', 'EXISTS', 'large', 'commands')).toBe(1);
  });
});
