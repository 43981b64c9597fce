/** Each program that meets a file of Valkey 9.2 that it cannot read names it, says what to do at the source, and leaves it as it is. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { GuideProject } from '../support/documentation.js';
import { compressedSnapshot } from '../support/newer-files.js';
import { freePort } from '../support/ports.js';
import { encodeRequest } from '../support/resp.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';

const SNAPSHOT = compressedSnapshot();
const ADVICE = /compressed with LZ4 .*At the source, run CONFIG SET rdbcompression yes/s;
const BASE = 'appendonlydir/appendonly.aof.1.base.rdb';
const MANIFEST = 'appendonlydir/appendonly.aof.manifest';

let project: GuideProject;

beforeEach(() => {
  project = new GuideProject();
  mkdirSync(join(project.directory, 'appendonlydir'));
  project.write(MANIFEST, 'file appendonly.aof.1.base.rdb seq 1 type b\n');
});
afterEach(() => project.remove());

async function expectRefusal(command: string, file: string, contents: string, advice: RegExp): Promise<void> {
  const path = project.write(file, contents);
  const { status, stdout, stderr } = spawnSync(`exec ${command.replace('PORT', String(await freePort()))}`, {
    shell: true,
    cwd: project.directory,
    env: project.environment(),
    input: 'y\n',
    encoding: 'utf8',
    timeout: 30_000,
  });
  expect(stdout + stderr).toMatch(advice);
  expect([status, readFileSync(path, 'latin1')]).toEqual([1, contents]);
}

test.each([
  ['dump.rdb', 'vedette-server --port PORT --bind 127.0.0.1'],
  [BASE, 'vedette-server --port PORT --bind 127.0.0.1 --appendonly yes'],
  ['dump.rdb', 'vedette-check-rdb dump.rdb'],
  [BASE, `vedette-check-aof --fix ${MANIFEST}`],
  ['old.aof', 'vedette-check-aof --fix old.aof'],
  ['dump.rdb', 'vedette restore --from dump.rdb --to-file plain.rdb'],
])('%s is refused by %s', async (file, command) => {
  await expectRefusal(command, file, SNAPSHOT, ADVICE);
});

test('an AOF with a command of a newer server is refused', async () => {
  const log = encodeRequest(['PHSET', 'k', '/', 'FIELDS', 1, 'f', 'v']).latin1Slice();
  const advice = /'PHSET'.*newer Redis or Valkey. At the source.*BGREWRITEAOF/;
  await expectRefusal('vedette-server --port PORT --bind 127.0.0.1 --appendonly yes', BASE, log, advice);
});

test('a replica refuses such a snapshot from its master, and keeps its data', async () => {
  const master = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', (bytes) => {
      for (const [, name] of bytes.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g)) {
        const snapshot = `+FULLRESYNC ${'a'.repeat(40)} 0\r\n$${SNAPSHOT.length}\r\n${SNAPSHOT}`;
        socket.write({ PING: '+PONG\r\n', PSYNC: snapshot }[name.toUpperCase()] ?? '+OK\r\n');
      }
    });
  });
  await new Promise<void>((resolve) => master.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void master.close());
  const replica = await RunningServer.start(OUR_SERVER);
  onTestFinished(() => replica.stop());
  const client = await replica.connect();
  await client.call('SET', 'kept', 'yes');
  await client.call('REPLICAOF', '127.0.0.1', String((master.address() as AddressInfo).port));
  await expect.poll(() => client.call('INFO', 'replication'), { timeout: 20_000 }).toMatch(ADVICE);
  expect(await client.call('GET', 'kept')).toBe('yes');
});
