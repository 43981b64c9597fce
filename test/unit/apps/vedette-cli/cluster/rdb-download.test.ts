/** Saving a master's snapshot to a file: both formats of the transfer, and all failures. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { downloadRdb } from '../../../../../src/apps/vedette-cli/cluster/rdb-download.js';
import type { Credentials } from '../../../../../src/client/credentials.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { PayloadFrame } from '../../../../../src/base/resp/snapshot-framing.js';
import { ScriptedNetwork, type ScriptedConnection } from '../../../client/scripted-network.js';

const { disk, timers, processes, random } = createNodePlatform();
const MARK = 'm'.repeat(40);
let directory: string;
let path: string;
let network: ScriptedNetwork;
let frames: PayloadFrame[];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-rdb-'));
  path = join(directory, 'node.rdb');
  network = new ScriptedNetwork();
  frames = [];
});

afterEach(async () => {
  // A failed download removes its temporary file in the background.
  await expect
    .poll(() => readdirSync(directory).filter((name) => join(directory, name) !== path), { timeout: 20_000 })
    .toEqual([]);
  rmSync(directory, { recursive: true });
});

/** Starts a download. The connection follows after the file is created. */
async function begin(credentials: Credentials = {}): Promise<[Promise<number>, ScriptedConnection]> {
  const source = { host: '127.0.0.1', port: 7000, credentials, timeoutMs: null };
  const outcome = downloadRdb({ network, disk, timers, processes, random }, source, path, (frame) =>
    frames.push(frame),
  );
  outcome.catch(() => undefined);
  while (network.connections.length === 0) await new Promise((resolve) => setTimeout(resolve, 1));
  network.last.establish();
  return [outcome, network.last];
}

/** Resolves when the program has requested the snapshot. */
function asked(master: ScriptedConnection): Promise<void> {
  return vi.waitFor(() => expect(master.sent).toContain('SYNC'), 20_000);
}

/** The master accepts `rdb-only` and receives the request for the snapshot. */
async function accept(master: ScriptedConnection): Promise<void> {
  await vi.waitFor(() => expect(master.sent).toContain('rdb-only'), 20_000);
  expect(master.sent).not.toContain('SYNC');
  master.receive('+OK\r\n');
  await asked(master);
}

function content(): string {
  return readFileSync(path, 'latin1');
}

describe('a snapshot', () => {
  test('a snapshot with its length first ends after that many bytes', async () => {
    const [outcome, master] = await begin();
    await accept(master);
    master.receive('\n\n$10\r\n01234');
    master.receive('56789*1\r\n$4\r\nPING\r\n');
    expect(await outcome).toBe(10);
    expect(content()).toBe('0123456789');
    expect(frames).toEqual([{ kind: 'length', bytes: 10 }]);
    expect(master.destroyed).toBe(true);
  });

  test('a snapshot with an end mark ends at the mark, for every division into chunks', async () => {
    const [outcome, master] = await begin();
    await accept(master);
    master.receive(`$EOF:${MARK}\r\nabc`);
    for (const byte of `def${MARK}`) master.receive(byte);
    expect(await outcome).toBe(6);
    expect(content()).toBe('abcdef');
    expect(frames).toEqual([{ kind: 'mark', mark: MARK }]);
  });

  test('a snapshot is complete even if the master closes right after it', async () => {
    const [outcome, master] = await begin();
    await accept(master);
    master.receive('$3\r\nabc');
    master.handler.onEnd();
    expect(await outcome).toBe(3);
    expect(content()).toBe('abc');
  });

  test('a snapshot follows the password, and also comes from a master that does not know rdb-only', async () => {
    const [outcome, master] = await begin({ username: 'me', password: 'pw' });
    await vi.waitFor(() => expect(master.sent).not.toBe(''), 20_000);
    expect(master.sent).toContain('$4\r\nAUTH\r\n$2\r\nme\r\n$2\r\npw\r\n');
    master.receive('+OK\r\n-ERR Unrecog');
    expect(master.sent).not.toContain('SYNC');
    master.receive('nized REPLCONF option\r\n');
    await asked(master);
    master.receive('$1\r\nx');
    expect(await outcome).toBe(1);
  });
});

describe('no file is left when', () => {
  test.each<[string, (master: ScriptedConnection) => void | Promise<void>, RegExp]>([
    ['the master breaks off', (master) => master.handler.onClose(null), /I\/O Error reading RDB payload/],
    [
      'the snapshot is cut short',
      async (master) => {
        await accept(master);
        master.receive('$10\r\n0123');
        master.handler.onEnd();
      },
      /closed the connection/,
    ],
    [
      'the master refuses',
      async (master) => {
        await accept(master);
        master.receive("-NOMASTERLINK Can't SYNC\r\n");
      },
      /NOMASTERLINK/,
    ],
  ])('%s', async (_, act, reason) => {
    const [outcome, master] = await begin();
    await act(master);
    await expect(outcome).rejects.toThrow(reason);
    expect(existsSync(path)).toBe(false);
  });

  test('a wrong password leaves no file', async () => {
    const [outcome, master] = await begin({ password: 'pw' });
    await vi.waitFor(() => expect(master.sent).not.toBe(''), 20_000);
    master.receive('-WRONGPASS invalid\r\n-NOAUTH\r\n');
    await expect(outcome).rejects.toThrow(/WRONGPASS invalid/);
    expect(existsSync(path)).toBe(false);
  });

  test('a missing directory is reported before any connection is opened', async () => {
    const source = { host: '127.0.0.1', port: 7000, credentials: {}, timeoutMs: null };
    const nowhere = join(directory, 'nosuch', 'node.rdb');
    await expect(
      downloadRdb({ network, disk, timers, processes, random }, source, nowhere, () => undefined),
    ).rejects.toThrow(/No such file or directory/);
    expect(network.connections).toEqual([]);
  });
});
