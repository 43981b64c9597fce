/** `vedette backup` without --follow, against real servers. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { EntryScanner } from '../../../src/engine/persistence/rdb/entry-scanner.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Engine } from '../../../src/apps/topologies/programs.js';
import { oracleEngine } from '../../support/oracles.js';
import { idOf, RealCluster } from '../../support/real-cluster.js';
import { digest, follow, RealServers, settle, until } from '../../support/real-servers.js';
import { nameOf, vedette } from '../../support/restores.js';
import { OUR_CLI } from '../../support/running-server.js';

const DAY_MS = 86_400_000;
const AT_ONCE = ['repl-diskless-sync-delay 0'];
const ENGINES: [string, Engine][] = [
  ['Vedette', 'vedette'],
  ['Redis 7.0', 'stock'],
  ['Redis 8', oracleEngine('redis8')],
  ['Valkey', oracleEngine('valkey9')],
];

interface Printed {
  readonly servers: string[];
  readonly files: { name: string }[];
}

let place: string;
let servers: RealServers;
beforeEach(() => {
  place = mkdtempSync(join(tmpdir(), 'vedette-backup-'));
  servers = new RealServers();
});
afterEach(async () => {
  await servers.close();
  rmSync(place, { recursive: true, force: true });
});

async function backUp(...words: string[]): Promise<Printed> {
  const { status, output, errors } = await vedette(['backup', '--to', place, '--json', ...words]);
  expect(status, errors).toBe(0);
  return JSON.parse(output) as Printed;
}

/** `key@day of expiry` for each entry of the files. MIGRATE changes the time a little. */
function keysIn({ files }: Printed): string[] {
  const keys: string[] = [];
  for (const { name } of files) {
    const onEntry = (entry: { keyText: string; expiresAtMs: number }) =>
      keys.push(`${entry.keyText}@${Math.floor(entry.expiresAtMs / DAY_MS)}`);
    const scanner = new EntryScanner({ onEntry, onFunction: () => undefined, onModuleAux: () => undefined });
    scanner.push(readFileSync(join(place, name)));
    scanner.end();
  }
  return keys.sort();
}

describe('a backup of a server', { timeout: 120_000 }, () => {
  it.each(ENGINES)(
    'of %s comes from a current replica, and is a file that the server loads',
    async (name, engine) => {
      const [master, replica] = [await servers.start(engine, AT_ONCE), await servers.start(engine, AT_ONCE)];
      await follow(replica, master);
      await master.call('SET', 'text', 'value', 'PX', '100000000');
      if (name !== 'Redis 7.0')
        await master.call('HSETEX', 'hash', 'EX', '100000', 'FIELDS', '1', 'field', 'value');
      await settle(master, replica);
      const backup = await backUp('--server', nameOf(master));
      expect(backup.servers).toEqual([nameOf(replica)]);
      const loaded = await servers.start(engine, [`dir ${join(place, backup.files[0].name, '..')}`]);
      expect(await digest(loaded)).toBe(await digest(master));
    },
  );

  it('passes over a replica that is behind, and refuses one without a link', async () => {
    const [master, replica] = [await servers.start('stock', AT_ONCE), await servers.start('stock', AT_ONCE)];
    await follow(replica, master);
    await replica.call('CLIENT', 'PAUSE', '600000', 'WRITE');
    await master.call('SET', 'late', 'value');
    const backup = await backUp('--server', nameOf(replica));
    expect([backup.servers, keysIn(backup)]).toEqual([[nameOf(master)], ['late@-1']]);

    await replica.call('CLIENT', 'UNPAUSE');
    await master.kill();
    await until(async () => (await replica.info('master_link_status', 'replication')) === 'down', replica);
    const { status, errors } = await vedette(['backup', '--to', place, '--server', nameOf(replica)]);
    expect([status, errors]).toEqual([1, expect.stringContaining('a replica without a link')]);
    expect(readdirSync(join(place, 'snapshots'))).toHaveLength(1);
  });

  it('needs the password, stores none, and deletes older backups with --keep', async () => {
    const master = await servers.start('stock', AT_ONCE, { password: 'open-sesame' });
    const refused = await vedette(['backup', '--to', place, '--server', nameOf(master)]);
    expect([refused.status, refused.errors]).toEqual([1, expect.stringContaining('NOAUTH')]);
    expect(existsSync(join(place, 'archive.json'))).toBe(false);
    const words = ['--server', nameOf(master), '--password', 'open-sesame'];
    const [first] = (await backUp(...words)).files;
    for (const name of ['archive.json', first.name, join(first.name, '../manifest.json')])
      expect(readFileSync(join(place, name), 'latin1')).not.toContain('sesame');
    await until(
      async () => (await backUp(...words, '--keep', '1s'), !existsSync(join(place, first.name))),
      master,
    );
  });
});

describe('a backup of a cluster', { timeout: 180_000 }, () => {
  const EXPIRY = '4102444800000';
  const KEYS = Array.from({ length: 3000 }, (_, index) => `key:${index}`);

  async function filledCluster(engine: Engine): Promise<Member[]> {
    const cluster = await RealCluster.start({ engines: [engine, engine, engine], directives: AT_ONCE });
    onTestFinished(() => cluster.close());
    await cluster.form(3);
    for (const node of cluster.nodes) {
      const connection = await node.openConnection(60_000);
      // Each node refuses the keys of the others.
      await Promise.allSettled(KEYS.map((key) => connection.call('SET', key, key, 'PXAT', EXPIRY)));
      connection.close();
    }
    return [...cluster.nodes];
  }

  const expected = KEYS.map((key) => `${key}@${Number(EXPIRY) / DAY_MS}`).sort();

  it.each(ENGINES.slice(0, 2))('of %s has each key once while slots move', async (_name, engine) => {
    const [first, second] = await filledCluster(engine);
    const [from, to] = [await idOf(first), await idOf(second)];
    const words = ['--cluster', 'reshard', nameOf(first), '--cluster-from', from, '--cluster-to', to];
    let failure: Error | null | undefined;
    const moving = execFile(
      process.execPath,
      [OUR_CLI, ...words, '--cluster-slots', '1500', '--cluster-yes'],
      (error) => (failure = error),
    );
    onTestFinished(() => void moving.kill('SIGKILL'));
    do expect(keysIn(await backUp('--cluster', nameOf(first)))).toEqual(expected);
    while (failure === undefined);
    expect(failure).toBeNull();
  });

  it.each([ENGINES[3]])('of %s joins the halves of a slot that stays open', async (_name, engine) => {
    const [source, target] = await filledCluster(engine);
    const [slot, halves] = [String(keySlot('{b}')), ['{b}moved', '{b}both', '{b}stayed']];
    for (const key of halves) await source.call('SET', key, 'value');
    await target.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', await idOf(source));
    await source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', await idOf(target));
    const migrate = ['MIGRATE', target.address.host, String(target.address.port)];
    await source.call(...migrate, halves[0], '0', '30000');
    await source.call(...migrate, halves[1], '0', '30000', 'COPY');
    const backup = await backUp('--cluster', nameOf(target));
    expect(keysIn(backup)).toEqual([...expected, ...halves.map((key) => `${key}@-1`)].sort());

    await source.kill();
    const { status, errors } = await vedette(['backup', '--to', place, '--cluster', nameOf(target)]);
    expect([status, errors]).toEqual([1, expect.stringContaining(nameOf(source))]);
  });
});
