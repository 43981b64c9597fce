/** The virtual disk: the data that survives a kill or a power failure, and disk faults. */
import { describe, expect, test } from 'vitest';
import { textOfReplacedFile } from '../../../../../../src/base/platform/in-place-file-replacement.js';
import type { FileHandle, OpenMode } from '../../../../../../src/base/platform/platform.js';
import {
  VirtualWorld,
  type VirtualProcess,
  type WorldOptions,
} from '../../../../../../src/base/platform/virtual/index.js';

const PATH = '/a/file';

function fixture(options: WorldOptions = {}): { world: VirtualWorld; process: VirtualProcess } {
  const world = new VirtualWorld(options);
  return { world, process: world.createProcess('a') };
}

type Done = (error: Error | null) => void;

/** Runs an operation with a callback to its end. Returns the error's code, or null. */
function run(process: VirtualProcess, operation: (callback: Done) => void): string | null {
  let outcome: { code: string | null } | null = null;
  operation((error) => (outcome = { code: (error as NodeJS.ErrnoException | null)?.code ?? null }));
  process.world.runUntil(() => outcome !== null, 10_000);
  return outcome!.code;
}

function open(process: VirtualProcess, path: string, mode: OpenMode): FileHandle {
  let opened: FileHandle | null = null;
  process.disk.open(path, mode, (error, file) => {
    if (error !== null) throw error;
    opened = file;
  });
  process.world.runUntil(() => opened !== null, 10_000);
  return opened!;
}

function write(process: VirtualProcess, file: FileHandle, text: string): string | null {
  return run(process, (callback) => file.write(Buffer.from(text, 'latin1'), callback));
}

function sync(process: VirtualProcess, file: FileHandle): string | null {
  return run(process, (callback) => file.sync(callback));
}

function syncDirectory(process: VirtualProcess, path = '/a'): string | null {
  return run(process, (callback) => process.disk.syncDirectory(path, callback));
}

test('code that goes on after the exit of its process changes no file, and does not fail the run', () => {
  const { world, process } = fixture();
  process.timers.after(1, () => {
    process.exit(1);
    process.disk.openSync(PATH, 'create');
  });
  world.advance(10);
  expect([process.isAlive, world.host('a').disk.text(PATH)]).toEqual([false, null]);
});

describe('after a power failure', () => {
  test('content survives if the file and its directory were synced', () => {
    const { process } = fixture();
    const file = open(process, PATH, 'append');
    write(process, file, 'synced');
    sync(process, file);
    syncDirectory(process);
    write(process, file, ', and not');
    expect(process.host.disk.text(PATH)).toBe('synced, and not');
    process.host.powerLoss();
    expect(process.host.disk.text(PATH)).toBe('synced');
  });

  test('a new file is lost if only its content was synced', () => {
    const { process } = fixture();
    const file = open(process, PATH, 'write');
    write(process, file, 'content');
    sync(process, file);
    process.host.powerLoss();
    expect(process.host.disk.text(PATH)).toBeNull();
  });

  test('a new file is empty if only its directory was synced', () => {
    const { process } = fixture();
    write(process, open(process, PATH, 'write'), 'content');
    syncDirectory(process);
    process.host.powerLoss();
    expect(process.host.disk.text(PATH)).toBe('');
  });

  test('a rename is undone unless the directory was synced', () => {
    const { world, process } = fixture();
    process.host.disk.put(PATH, 'old');
    process.host.disk.put('/a/new', 'new');
    run(process, (callback) => process.disk.rename('new', 'file', callback));
    expect(process.host.disk.text(PATH)).toBe('new');
    process.host.powerLoss();
    expect([process.host.disk.text(PATH), process.host.disk.text('/a/new')]).toEqual(['old', 'new']);

    const restarted = world.createProcess('a');
    run(restarted, (callback) => restarted.disk.rename('/a/new', '/a/file', callback));
    syncDirectory(restarted);
    restarted.host.powerLoss();
    expect([restarted.host.disk.text(PATH), restarted.host.disk.text('/a/new')]).toEqual(['new', null]);
  });

  test('a removed file is back unless the directory was synced', () => {
    const { process } = fixture();
    process.host.disk.put(PATH, 'content');
    run(process, (callback) => process.disk.unlink(PATH, callback));
    process.host.powerLoss();
    expect(process.host.disk.text(PATH)).toBe('content');
  });

  test('emptying and truncating a file is undone, too', () => {
    const { world, process } = fixture();
    process.host.disk.put(PATH, 'long content');
    const file = open(process, PATH, 'append');
    run(process, (callback) => file.truncate(4, callback));
    write(process, file, '!');
    expect(process.host.disk.text(PATH)).toBe('long!');
    process.host.powerLoss();
    expect(process.host.disk.text(PATH)).toBe('long content');
    const restarted = world.createProcess('a');
    restarted.disk.writeFileSync(PATH, Buffer.from('short'));
    restarted.host.powerLoss();
    expect(restarted.host.disk.text(PATH)).toBe('long content');
  });

  test('a torn crash keeps a random part of the appended bytes and all synced ones', () => {
    const survivors = new Set<string>();
    for (let seed = 0; seed < 50; seed++) {
      const { process } = fixture({ seed });
      process.host.disk.put(PATH, 'synced|');
      write(process, open(process, PATH, 'append'), '0123456789');
      process.host.powerLoss({ torn: true });
      survivors.add(process.host.disk.text(PATH) ?? 'gone');
    }
    for (const survivor of survivors) expect('synced|0123456789'.startsWith(survivor)).toBe(true);
    for (const survivor of survivors) expect(survivor.startsWith('synced|')).toBe(true);
    expect(survivors.size).toBeGreaterThan(5);
  });

  test('a torn crash may undo a rename or not', () => {
    const outcomes = new Set<string | null>();
    for (let seed = 0; seed < 20; seed++) {
      const { process } = fixture({ seed });
      process.host.disk.put(PATH, 'old');
      process.host.disk.put('/a/new', 'new');
      run(process, (callback) => process.disk.rename('/a/new', PATH, callback));
      process.host.powerLoss({ torn: true });
      outcomes.add(process.host.disk.text(PATH));
    }
    expect(outcomes).toEqual(new Set(['old', 'new']));
  });

  test('a torn crash keeps any subset of the new names, but a rename stays atomic and in order', () => {
    const outcomes = new Set<string>();
    for (let seed = 0; seed < 100; seed++) {
      const { host } = fixture({ seed }).process;
      host.disk.put('/a/1', 'text');
      host.disk.open('/a/other', 'create');
      host.disk.rename('/a/1', '/a/2');
      host.disk.rename('/a/2', '/a/3');
      host.powerLoss({ torn: true });
      outcomes.add(host.disk.list('/a').join());
    }
    expect(outcomes).toEqual(new Set(['1', '2', '3', '1,other', '2,other', '3,other']));
  });
});

test('a killed process leaves all written data, and its pending operations are not applied', () => {
  const { world, process } = fixture({ diskLatency: 5 });
  const file = open(process, PATH, 'append');
  write(process, file, 'written');
  let told = false;
  file.write(Buffer.from(', under way'), () => (told = true));
  world.advance(1);
  process.kill();
  world.advance(100);
  expect(told).toBe(false);
  expect(process.host.disk.text(PATH)).toBe('written');
});

describe('replacing a file', () => {
  test('after a power failure at any moment the file has the old or the new content', () => {
    const seen = new Set<string>();
    for (let crashAtMs = 0; crashAtMs <= 50; crashAtMs++) {
      for (const torn of [false, true]) {
        const { world, process } = fixture({ seed: crashAtMs, syncLatency: 10, diskLatency: 10 });
        process.host.disk.put(PATH, 'old');
        let acknowledged = false;
        process.disk.replaceFile(PATH, Buffer.from('new'), 0o644, () => (acknowledged = true));
        world.advance(crashAtMs);
        process.host.powerLoss({ torn });
        const content = process.host.disk.text(PATH);
        expect(['old', 'new']).toContain(content);
        if (acknowledged) expect(content).toBe('new');
        seen.add(`${content} ${acknowledged}`);
      }
    }
    expect(seen).toEqual(new Set(['old false', 'new false', 'new true']));
  });

  test.each(['write', 'sync', 'rename'] as const)(
    'a failed %s leaves the old content and no temporary file',
    (operation) => {
      const { process } = fixture();
      process.host.disk.put(PATH, 'old');
      process.host.disk.faults.add({ operation, code: 'EIO', path: PATH, times: 2 });
      const replace = (callback: Done): void =>
        process.disk.replaceFile(PATH, Buffer.from('new'), 0o600, callback);
      expect(run(process, replace)).toBe('EIO');
      expect(() => process.disk.replaceFileSync(PATH, Buffer.from('new'), 0o600)).toThrow('EIO');
      expect(process.disk.listDirectorySync('/a')).toEqual(['file']);
      expect(process.host.disk.text(PATH)).toBe('old');
      expect(run(process, replace)).toBeNull();
      expect(process.host.disk.durableText(PATH)).toBe('new');
      expect(process.disk.statusSync(PATH)?.mode).toBe(0o600);
    },
  );
});

/** Makes the disk refuse all renames onto the file, as for a file that is a mount. */
function mount(process: VirtualProcess, code = 'EBUSY'): void {
  process.host.disk.faults.add({ operation: 'rename', code, path: PATH });
}

function read(process: VirtualProcess): string {
  return textOfReplacedFile(process.disk.readFileSync(PATH)).latin1Slice();
}

describe('replacing a text onto which a rename is refused', () => {
  test.each(['EBUSY', 'EXDEV', 'EACCES', 'EPERM', 'EROFS'])(
    'the text is replaced in place after %s',
    (code) => {
      const { process } = fixture();
      process.host.disk.put(PATH, 'old\n', 0o640);
      mount(process, code);
      expect(
        run(process, (callback) => process.disk.replaceFile(PATH, Buffer.from('new\n'), 0o644, callback)),
      ).toBeNull();
      expect(process.host.disk.durableText(PATH)).toBe('new\n');
      process.disk.replaceFileSync(PATH, Buffer.from('a longer one\n'), 0o644);
      expect(process.host.disk.durableText(PATH)).toBe('a longer one\n');
      expect(process.disk.statusSync(PATH)?.mode).toBe(0o640);
      expect(process.disk.listDirectorySync('/a')).toEqual(['file']);
    },
  );

  test('after a power failure or a kill at any moment the file has the old or the new text', () => {
    const old = `${'old line\n'.repeat(150)}`;
    const next = `${'new line, longer\n'.repeat(150)}`;
    const seen = new Set<string>();
    for (let crashAtMs = 0; crashAtMs <= 130; crashAtMs += 5) {
      for (const death of ['kill', 'power', 'torn'] as const) {
        const { world, process } = fixture({ seed: crashAtMs, syncLatency: 10, diskLatency: 10 });
        process.host.disk.put(PATH, old);
        mount(process);
        let isAcknowledged = false;
        process.disk.replaceFile(PATH, Buffer.from(next), 0o644, () => (isAcknowledged = true));
        world.advance(crashAtMs);
        if (death === 'kill') process.kill();
        else process.host.powerLoss({ torn: death === 'torn' });
        const text = read(world.createProcess('a')).replace(/\n+$/, '\n');
        expect([old, next]).toContain(text);
        if (isAcknowledged) expect(text).toBe(next);
        seen.add(`${text === next ? 'new' : 'old'} ${isAcknowledged}`);
      }
    }
    expect(seen).toEqual(new Set(['old false', 'new false', 'new true']));
  });

  test.each(['write', 'sync'] as const)('the old text stays when the %s fails, too', (operation) => {
    const { process } = fixture();
    process.host.disk.put(PATH, 'old\n');
    // No temporary file can be created in the directory.
    process.host.disk.faults.add({ operation: 'open', code: 'EACCES', path: `${PATH}.tmp` });
    process.host.disk.faults.add({ operation, code: 'ENOSPC', times: 1 });
    const replace = (callback: Done): void =>
      process.disk.replaceFile(PATH, Buffer.from('new\n'), 0o644, callback);
    expect(run(process, replace)).toBe('ENOSPC');
    expect(process.host.disk.text(PATH)).toBe('old\n');
    expect(run(process, replace)).toBeNull();
    expect(process.host.disk.text(PATH)).toBe('new\n');
  });

  test('an error is reported when the file cannot be read', () => {
    const { process } = fixture();
    process.host.disk.put(PATH, 'old\n');
    mount(process);
    process.host.disk.faults.add({ operation: 'read', code: 'EIO' });
    const replace = (callback: Done): void =>
      process.disk.replaceFile(PATH, Buffer.from('new\n'), 0o644, callback);
    expect(run(process, replace)).toBe('EIO');
    expect(process.host.disk.text(PATH)).toBe('old\n');
  });

  test('binary content and missing files are not replaced in place', () => {
    const { process } = fixture();
    process.host.disk.put(PATH, 'old');
    mount(process);
    expect(() => process.disk.replaceFileSync(PATH, Buffer.from([1, 0, 2]), 0o644)).toThrow('EBUSY');
    process.disk.unlinkSync(PATH);
    expect(() => process.disk.replaceFileSync(PATH, Buffer.from('new'), 0o644)).toThrow('EBUSY');
    expect(process.disk.listDirectorySync('/a')).toEqual([]);
  });
});

describe('an open file', () => {
  test('operations on an open file run in order and take their time', () => {
    const { world, process } = fixture({ diskLatency: 1, syncLatency: 20 });
    const file = open(process, PATH, 'write');
    const startMs = world.nowMs;
    const times: [string, number][] = [];
    const note = (name: string) => (): number => times.push([name, world.nowMs - startMs]);
    file.write(Buffer.from('abcdef'), note('write'));
    file.truncate(2, note('truncate'));
    file.sync(note('sync'));
    file.write(Buffer.from('X'), note('write again'));
    file.close(note('close'));
    world.advance(100);
    expect(times).toEqual([
      ['write', 1],
      ['truncate', 2],
      ['sync', 22],
      ['write again', 23],
      ['close', 24],
    ]);
    expect(process.host.disk.text(PATH)).toBe('abX');
    expect(write(process, file, 'late')).toBe('EBADF');
  });

  test('a paused process gets its callbacks when it is resumed', () => {
    const { world, process } = fixture({ syncLatency: 5 });
    const file = open(process, PATH, 'write');
    let synced = false;
    file.sync(() => (synced = true));
    process.pause();
    world.advance(100);
    expect(synced).toBe(false);
    process.resume();
    world.advance(0);
    expect(synced).toBe(true);
  });

  test('a file is read in pieces, and an empty one marks the end', () => {
    const { world, process } = fixture();
    process.host.disk.put(PATH, 'abcde');
    const file = open(process, PATH, 'read');
    const pieces: string[] = [];
    for (let count = 0; count < 3; count++)
      file.read(3, (_error, bytes) => pieces.push(bytes.toString('latin1')));
    world.advance(0);
    expect(pieces).toEqual(['abc', 'de', '']);
    expect(write(process, file, 'x')).toBe('EBADF');
  });

  test('a file can grow in small steps with syncs in between', () => {
    const { process } = fixture();
    const file = open(process, PATH, 'append');
    syncDirectory(process);
    let expected = '';
    for (let count = 0; count < 300; count++) {
      write(process, file, `line ${count}\n`);
      expected += `line ${count}\n`;
      if (count % 7 === 0) {
        sync(process, file);
        expect(process.host.disk.durableText(PATH)).toBe(expected);
      }
    }
    expect(process.host.disk.text(PATH)).toBe(expected);
  });
});

describe('disk faults', () => {
  test('a fault applies to an operation and a path, as often as configured', () => {
    const { process } = fixture();
    const { faults } = process.host.disk;
    const file = open(process, PATH, 'append');
    const lift = faults.add({ operation: 'sync', code: 'EIO', path: 'file' });
    faults.add({ operation: 'write', code: 'ENOSPC', times: 1 });
    expect(write(process, file, 'full')).toBe('ENOSPC');
    expect(write(process, file, 'x')).toBeNull();
    expect([sync(process, file), sync(process, file), syncDirectory(process, '/')]).toEqual([
      'EIO',
      'EIO',
      null,
    ]);
    lift();
    expect(sync(process, file)).toBeNull();
    faults.add({ operation: 'open', code: 'EMFILE' });
    expect(() => process.disk.readFileSync(PATH)).toThrow('EMFILE');
    faults.clear();
    expect(() => process.disk.readFileSync(PATH)).not.toThrow();
  });

  test('a failed write may have written a part of the bytes', () => {
    const lengths = new Set<number>();
    for (let seed = 0; seed < 20; seed++) {
      const { process } = fixture({ seed });
      process.host.disk.faults.add({ operation: 'write', code: 'ENOSPC' });
      write(process, open(process, PATH, 'append'), '0123456789');
      const content = process.host.disk.text(PATH) ?? '';
      expect('0123456789'.startsWith(content)).toBe(true);
      lengths.add(content.length);
    }
    expect(lengths.size).toBeGreaterThan(3);
    expect(lengths.has(10)).toBe(false);
  });
});

describe('files by path', () => {
  test('missing files and directories are reported as by the system', () => {
    const { process } = fixture();
    process.disk.makeDirectorySync('sub/deeper');
    const code = (operation: () => void): unknown => {
      try {
        operation();
        return null;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code;
      }
    };
    expect(code(() => process.disk.readFileSync('missing'))).toBe('ENOENT');
    expect(code(() => process.disk.readFileSync('sub'))).toBe('EISDIR');
    expect(code(() => process.disk.writeFileSync('no/file', Buffer.alloc(0)))).toBe('ENOENT');
    expect(code(() => process.disk.renameSync('missing', 'x'))).toBe('ENOENT');
    expect(code(() => process.disk.unlinkSync('missing'))).toBe('ENOENT');
    expect(code(() => process.disk.listDirectorySync('missing'))).toBe('ENOENT');
    expect(code(() => process.processes.changeDirectory('missing'))).toBe('ENOENT');
    process.disk.writeFileSync('plain', Buffer.from('x'));
    expect(code(() => process.disk.makeDirectorySync('plain'))).toBe('EEXIST');
    expect(code(() => process.disk.listDirectorySync('plain'))).toBe('ENOTDIR');
    expect(code(() => process.processes.changeDirectory('plain'))).toBe('ENOTDIR');
  });

  test('paths are relative to the working directory, and processes of a host share its files', () => {
    const { world, process } = fixture();
    process.disk.makeDirectorySync('sub');
    process.processes.changeDirectory('./sub');
    expect(process.processes.workingDirectory).toBe('/a/sub');
    process.disk.writeFileSync('../file', Buffer.from('12'));
    process.disk.appendFileSync(PATH, Buffer.from('34'));
    const neighbor = world.createProcess('b', { host: 'a' });
    expect(neighbor.disk.readFileSync('../a/file').toString()).toBe('1234');
    expect(neighbor.disk.absolutePath('x/./y//../z')).toBe('/b/x/z');
    expect(neighbor.disk.listDirectorySync('/')).toEqual(['a', 'b']);
    process.disk.renameSync(PATH, '/b/moved');
    expect(neighbor.disk.listDirectorySync('/b')).toEqual(['moved']);
  });

  test('files are removed with their directory', () => {
    const { process } = fixture();
    process.host.disk.put('/a/sub/deeper/file', 'x');
    process.host.disk.put('/a/subway', 'y');
    process.disk.removeTreeSync('sub');
    process.disk.removeTreeSync('missing');
    expect(process.disk.listDirectorySync('/a')).toEqual(['subway']);
    process.host.powerLoss();
    expect(process.host.disk.text('/a/sub/deeper/file')).toBeNull();
  });

  test('files have a status, and their modes are enforced', () => {
    const { process } = fixture();
    process.host.disk.put('/scripts/notify.sh', '#!', 0o555);
    expect(process.disk.statusSync('/scripts/notify.sh')).toEqual({
      isFile: true,
      isDirectory: false,
      sizeBytes: 2,
      mode: 0o555,
      isExecutable: true,
    });
    expect(process.disk.statusSync('/scripts')).toMatchObject({ isDirectory: true });
    expect(process.disk.statusSync('/missing')).toBeNull();
    expect(process.disk.isWritableSync('/scripts/notify.sh')).toBe(false);
    expect(process.disk.isWritableSync('/scripts')).toBe(true);
    expect(() => process.disk.writeFileSync('/scripts/notify.sh', Buffer.alloc(0))).toThrow('EACCES');
    process.host.disk.setMode('/scripts/notify.sh', 0o644);
    expect(process.disk.isWritableSync('/scripts/notify.sh')).toBe(true);
  });
});

test('blocking operations keep their process busy for their duration', () => {
  const { world, process } = fixture({ syncLatency: 30 });
  let firedMs = 0;
  process.timers.after(1, () => {
    process.disk.replaceFileSync(PATH, Buffer.from('x'), 0o644);
    process.timers.endOfTurn(() => (firedMs = world.nowMs));
  });
  world.advance(100);
  expect(firedMs).toBe(61);
  expect(process.host.disk.durableText(PATH)).toBe('x');
});

describe('a second writer of a file', () => {
  const bytes = Buffer.from('text');

  test.each([
    ['opens it', ({ disk }: VirtualProcess) => void disk.openSync(PATH, 'append')],
    ['writes it as a whole', ({ disk }: VirtualProcess) => disk.writeFileSync(PATH, bytes)],
  ])('fails the run when it %s', (_, second) => {
    const { world, process } = fixture();
    open(process, PATH, 'write');
    second(process);
    expect(() => world.advance(1)).toThrow('a writes /a/file while a is still writing it');
  });

  test('fails the run when it replaces the file during another replacement', () => {
    const { world, process } = fixture({ syncLatency: 5 });
    process.disk.replaceFile(PATH, bytes, 0o644, () => undefined);
    process.disk.replaceFileSync(PATH, bytes, 0o644);
    expect(() => world.advance(100)).toThrow('still writing');
  });

  test('is allowed when the first one has closed the file or has ended', () => {
    const { world, process } = fixture();
    const file = open(process, PATH, 'create');
    expect(() => process.disk.openSync(PATH, 'create')).toThrow('EEXIST');
    run(process, (callback) => file.close(callback));
    open(process, PATH, 'append');
    process.kill();
    const next = world.createProcess('a');
    expect(write(next, open(next, PATH, 'append'), 'text')).toBeNull();
  });
});

test('a disk with a size takes the bytes that fit, and has room again after a removal', () => {
  const { world, process } = fixture();
  const { disk } = world.host('a');
  disk.capacityBytes = 10;
  process.disk.writeFileSync(PATH, Buffer.from('123456'));
  expect(disk.availableBytes).toBe(4);
  expect(() => process.disk.writeFileSync('/a/other', Buffer.from('abcdef'))).toThrow(/ENOSPC/);
  expect(disk.text('/a/other')).toBe('abcd');
  process.disk.unlinkSync(PATH);
  expect(disk.availableBytes).toBe(6);
});
