/** A group knows its dataset, and an empty, older or foreign one does not take its place. The time is virtual. */
import { describe, expect, test } from 'vitest';
import { infoFields } from '../../../../src/client/info.js';
import type { DataEvidence } from '../../../../src/member/model/dataset-identity.js';
import { NEW_GROUP_MS } from '../../../../src/member/timeouts.js';
import { compareDatasets } from '../../../../src/replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../../../src/replication/dataset/identity.js';
import { identityInInfo } from '../../../../src/replication/dataset/info-fields.js';
import { readFiles, writeFiles } from '../../../simulator/serve/file-corruption.js';
import { copyDirectory } from '../../../simulator/serve/mistakes.js';
import {
  DIRECTORY,
  PASSWORD,
  ServedWorld,
  type ServedOptions,
} from '../../../simulator/serve/served-world.js';
import {
  call,
  connect,
  formed,
  LIMIT_MS,
  NO_REPLY,
  THREE,
  untilReady,
} from '../../../support/served-calls.js';
import { vedette } from '../../../support/sharded-operator.js';

const ONE = { members: ['a'] };
const BRANCH = 'b'.repeat(40);

const identityAt = (world: ServedWorld, host: string): DatasetIdentity =>
  identityInInfo(infoFields(call(world, host, 'INFO')));
const relationTo = (world: ServedWorld, host: string, known: DatasetIdentity): string =>
  compareDatasets(identityAt(world, host), known).relation;
const diskOf = (world: ServedWorld, host: string) => world.virtualWorld.host(host).disk;
const labelsIn = (world: ServedWorld, hosts = THREE.members): unknown[] =>
  hosts.map((host) => world.machine(host).member?.report.identity?.label);

function stop(world: ServedWorld, ...hosts: string[]): void {
  for (const host of hosts) world.terminate(host);
  world.until(() => !hosts.some((host) => world.isRunning(host)), LIMIT_MS);
}

function start(world: ServedWorld, ...hosts: string[]): void {
  for (const host of hosts) world.start(host);
  untilReady(world, hosts);
}

function bootWithoutVolumes(world: ServedWorld, options: ServedOptions): void {
  for (const host of options.members) world.loseDisk(host);
  formed(options, world).advance(2000);
}

/** The reply to a command that may wait. */
function attempt(world: ServedWorld, host: string, ...args: string[]): unknown {
  const ask = connect(world, host, 6379, 3000);
  const reply = ask('AUTH', PASSWORD) === 'OK' ? ask(...args) : NO_REPLY;
  ask.close();
  return reply;
}

describe('the identity of a group', () => {
  test('contains its earlier states after failovers, a new disk and a restart of all', () => {
    const world = formed();
    call(world, 'a', 'SET', 'key', '1');
    world.advance(1500);
    const known = identityAt(world, 'a');
    for (const host of THREE.members) {
      world.loseDisk(host);
      world.advance(3000);
      start(world, host);
    }
    stop(world, ...THREE.members);
    start(world, ...THREE.members);
    expect(relationTo(world, 'a', known)).toBe('contains');
  });

  test('lacks the writes that a rollback of all volumes has lost, whatever is written afterwards', () => {
    const world = formed();
    stop(world, ...THREE.members);
    const rollbacks = THREE.members.map((host) => diskOf(world, host).snapshot());
    start(world, ...THREE.members);
    call(world, 'a', 'SET', 'key', 'lost');
    const known = identityAt(world, 'a');
    stop(world, ...THREE.members);
    for (const rollBack of rollbacks) rollBack();
    start(world, ...THREE.members);
    call(world, 'a', 'SET', 'key', 'x'.repeat(10_000));
    expect(relationTo(world, 'a', known)).toBe('lacks-writes');
  });

  test('is another one for a separated clone, which names its origin', () => {
    const world = formed();
    const known = identityAt(world, 'a');
    const members = ['x', 'y', 'z'];
    for (const [index, host] of members.entries()) copyDirectory(world, THREE.members[index], host);
    for (const host of members) world.start(host, { members });
    world.advance(3000);
    expect(world.adminCommand('x', 'separate')).toBeNull();
    untilReady(world, members);
    const clone = identityAt(world, 'x');
    expect(compareDatasets(clone, known).relation).toBe('unrelated');
    expect(clone.label?.branch).toMatchObject({ cause: 'separate', origin: { dataset: known.label?.id } });
    expect(labelsIn(world, members)).toEqual(members.map(() => clone.label));
  });

  test('gets a branch by accept-loss, which a returning member learns', () => {
    const world = formed();
    const { label } = identityAt(world, 'a');
    for (const host of ['b', 'c']) world.kill(host);
    world.advance(5000);
    expect(world.adminCommand('a', 'accept-loss')).toBeNull();
    start(world, 'b', 'c');
    const branch = expect.objectContaining({
      cause: 'accept-loss',
      origin: { dataset: label?.id, branch: label?.id },
    });
    expect(labelsIn(world)).toEqual(THREE.members.map(() => ({ id: label?.id, branch })));
  });

  test('gets one branch for a restore, which outlasts its master', () => {
    const world = formed();
    const known = identityAt(world, 'a');
    for (let round = 0; round < 2; round++) expect(call(world, 'a', 'DATASET', 'RESTORE', BRANCH)).toBe('OK');
    const [master] = world.masters;
    world.loseDisk(master);
    const survivor = THREE.members.find((host) => host !== master)!;
    expect(call(world, survivor, 'SET', 'key', 'restored')).toBe('OK');
    expect(identityAt(world, survivor).label?.branch).toMatchObject({
      id: BRANCH,
      number: 1,
      cause: 'restore',
    });
    expect(relationTo(world, survivor, known)).toBe('lacks-writes');
  });
});

describe('an empty group', () => {
  function afterLostVolumes(options: ServedOptions = THREE) {
    const world = formed(options);
    world.startSidecarProxy('app', THREE);
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    const id = world.machine('a').member!.report.identity!.label.id;
    const origin = { dataset: id, branch: id };
    const backupEvidence: DataEvidence = {
      kind: 'backup',
      text: '/backup has 1 key.',
      location: '/backup',
      origin,
    };
    bootWithoutVolumes(world, { ...options, backupEvidence });
    return { world, id };
  }

  test.each([
    ['', THREE],
    ['with shards', { ...THREE, shardCount: 2 }],
  ])(
    '%s serves nothing while its backup location has data, until the operator consents',
    async (_kind, options) => {
      const { world } = afterLostVolumes(options);
      expect([attempt(world, 'a', 'GET', 'n'), attempt(world, 'b', 'INCR', 'n')]).toEqual([
        'WITHHELD',
        'WITHHELD',
      ]);
      expect(attempt(world, 'app', 'GET', 'n')).toBe(NO_REPLY);
      const { output } = await vedette(world, 'status a');
      expect(output).toMatch(/^DOWN.* restore --from \/backup a.* group start-empty a/);
      expect((await vedette(world, 'group start-empty a')).status).toBe(0);
      world.advance(1000);
      expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    },
  );

  test('keeps waiting after a restart at which the location looks empty, and admits a restore', () => {
    const { world, id } = afterLostVolumes();
    stop(world, ...THREE.members);
    formed(THREE, world).advance(2000);
    expect(attempt(world, 'a', 'GET', 'n')).toBe('WITHHELD');
    const restore = connect(world, 'a');
    restore('AUTH', PASSWORD);
    const replies = [
      ['DATASET', 'ADMIT'],
      ['SET', 'n', '1'],
      ['DATASET', 'RESTORE', BRANCH, id, id],
    ];
    expect(replies.map((words) => restore(...words))).toEqual(['OK', 'OK', 'OK']);
    world.advance(1000);
    expect(call(world, 'app', 'INCR', 'n')).toBe(2);
  });

  test('waits while its backup location cannot be read, and starts when that is empty', () => {
    const world = formed({ ...ONE, backupEvidence: { kind: 'unreadable', text: 'No access.' } });
    expect(attempt(world, 'a', 'INCR', 'n')).toBe('WITHHELD');
    world.machine('a').member!.setBackupEvidence(null);
    world.advance(500);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  });

  test('is not remembered by a new sidecar while it is withheld', () => {
    const world = formed();
    call(world, 'a', 'INCR', 'n');
    stop(world, ...THREE.members);
    const mounts = THREE.members.map((host) => diskOf(world, host).snapshot());
    world.startSidecarProxy('app', THREE);
    bootWithoutVolumes(world, { ...THREE, backupEvidence: { kind: 'backup', text: 'It has keys.' } });
    expect(attempt(world, 'app', 'GET', 'n')).toBe('WITHHELD');
    stop(world, ...THREE.members);
    for (const mount of mounts) mount();
    formed(THREE, world).advance(3000);
    expect(call(world, 'app', 'INCR', 'n')).toBe(2);
  });

  test('gets no command from a running sidecar, even if clients need no password', () => {
    const options = { members: ['a'], isOpenToClients: true };
    const world = formed(options);
    world.startSidecarProxy('app', options);
    const ask = connect(world, 'app', 6379, 5000);
    expect(ask('INCR', 'n')).toBe(1);
    bootWithoutVolumes(world, options);
    expect(ask('INCR', 'n')).toBe(NO_REPLY);
  });

  test('replaces an ephemeral one without a question', () => {
    const { world } = afterLostVolumes({ ...THREE, isEphemeral: true });
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  });

  test('is refused by a sidecar that has restarted meanwhile, until the operator consents', async () => {
    const world = formed();
    world.startSidecarProxy('app', THREE, { directory: '/' });
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    world.virtualWorld.host('app').powerLoss();
    bootWithoutVolumes(world, THREE);
    const front = world.startSidecarProxy('app', THREE, { directory: '/' });
    world.advance(15_000);
    expect([front.isReady, attempt(world, 'app', 'GET', 'n')]).toEqual([false, NO_REPLY]);
    expect(attempt(world, 'b', 'INCR', 'n')).toBe('WITHHELD');
    expect((await vedette(world, 'status a')).output).toMatch(/^DOWN.*A sidecar has served.* start-empty a/);
    expect((await vedette(world, 'group start-empty a')).status).toBe(0);
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    expect((await vedette(world, 'status a')).output).toMatch(/^HEALTHY/);
  });

  test.each([
    ['', THREE],
    ['with shards', { ...THREE, shardCount: 2 }],
  ])('%s gives no first reply while a sidecar runs whose user it has lost too', (_kind, options) => {
    const world = formed(options);
    call(world, 'a', 'ACL', 'SETUSER', 'sidecar', 'on', '>word', '~*', '&*', '+@all');
    const front = world.startSidecarProxy('app', THREE, { username: 'sidecar', passwords: () => ['word'] });
    world.until(() => front.isReady, LIMIT_MS);
    for (const host of options.members) world.kill(host);
    world.advance(500);
    for (const host of options.members) world.loseDisk(host);
    formed(options, world);
    expect(options.members.map((host) => attempt(world, host, 'INCR', 'n'))).toEqual(
      Array(3).fill('WITHHELD'),
    );
  });

  test('is withheld from Sentinel clients, which get no data from the master that it names', () => {
    const world = formed();
    world.startSidecarProxy('app', THREE);
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    bootWithoutVolumes(world, THREE);
    const sentinel = connect(world, 'b', 26379);
    sentinel('AUTH', PASSWORD);
    const [host, port] = sentinel('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster') as string[];
    const master = connect(world, host, Number(port));
    expect([master('AUTH', PASSWORD), master('INCR', 'n')]).toEqual(['OK', 'WITHHELD']);
  });

  test.each([
    ['is withheld for a sidecar that returns in its first hour', 60_000, 'WITHHELD', /^DOWN/],
    [
      'keeps serving when a sidecar returns later',
      NEW_GROUP_MS,
      2,
      /AT RISK: Sidecars refuse.* adopt-sidecars a/,
    ],
  ])('%s', async (_title, absenceMs, reply, status) => {
    const world = formed(ONE);
    world.startSidecarProxy('app', ONE, { directory: '/' });
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    world.virtualWorld.host('app').powerLoss();
    bootWithoutVolumes(world, ONE);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    stop(world, 'a');
    world.advance(absenceMs);
    start(world, 'a');
    world.startSidecarProxy('app', ONE, { directory: '/' });
    world.advance(2000);
    expect(attempt(world, 'a', 'INCR', 'n')).toBe(reply);
    expect((await vedette(world, 'status a')).output).toMatch(status);
    expect((await vedette(world, 'group adopt-sidecars a')).status).toBe(0);
    world.advance(1000);
    expect(call(world, 'app', 'GET', 'n')).toBe(reply === 2 ? '2' : '1');
  });

  test('is withheld by a marker file, which neither a first start nor one replaced volume notices', async () => {
    const options = { ...THREE, markerFile: '/marker.json' };
    const world = formed(options);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    world.loseDisk('b');
    start(world, 'b');
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
    bootWithoutVolumes(world, options);
    expect(attempt(world, 'c', 'INCR', 'n')).toBe('WITHHELD');
    expect((await vedette(world, 'status a')).output).toMatch(/^DOWN.*\/marker\.json.* start-empty a/);
    expect((await vedette(world, 'group start-empty a')).status).toBe(0);
    world.advance(1000);
    expect(call(world, 'c', 'INCR', 'n')).toBe(1);
    expect(diskOf(world, 'b').text('/marker.json')).toContain(identityAt(world, 'b').label?.id);
  });

  test('is withheld by a marker file of a deployment tool, and leaves that file alone', () => {
    const world = new ServedWorld();
    diskOf(world, 'a').put('/formed', 'yes');
    formed({ ...ONE, markerFile: '/formed' }, world);
    expect(attempt(world, 'a', 'INCR', 'n')).toBe('WITHHELD');
    expect(world.adminCommand('a', 'start-empty')).toBeNull();
    world.advance(1000);
    expect([call(world, 'a', 'INCR', 'n'), diskOf(world, 'a').text('/formed')]).toEqual([1, 'yes']);
  });

  test.each(['old.rdb', 'appendonly.aof.1.incr.aof', 'volume/appendonlydir/appendonly.aof.2.base.rdb'])(
    'does not form beside %s without consent',
    (name) => {
      const world = new ServedWorld();
      diskOf(world, 'b').put(`${DIRECTORY}/${name}`, 'data');
      for (const host of THREE.members) world.start(host, THREE);
      world.advance(5000);
      expect(world.conditionsOf('a').join()).toContain(name);
      expect(world.machine('a').member?.report.group).toBeNull();
      expect(world.adminCommand('c', 'start-empty')).toBeNull();
      untilReady(world, THREE.members);
      expect(diskOf(world, 'b').text(`${DIRECTORY}/${name}`)).toBe('data');
    },
  );
});

test('the base of an AOF without its manifest prevents a founding, and outlasts the consent', () => {
  const world = new ServedWorld();
  const name = 'appendonly.aof.1.base.rdb';
  const disk = diskOf(world, 'a');
  disk.put(`${DIRECTORY}/appendonlydir/${name}`, 'data');
  world.start('a', ONE);
  world.advance(3000);
  expect([world.serverOf('a'), world.conditionsOf('a').join()]).toEqual([
    null,
    expect.stringContaining(name),
  ]);
  expect(world.adminCommand('a', 'start-empty')).toBeNull();
  untilReady(world, ['a']);
  const aside = disk.list(DIRECTORY).find((each) => each.startsWith('damaged-'));
  expect(disk.text(`${DIRECTORY}/${aside}/${name}`)).toBe('data');
});

describe("a snapshot in a member's directory", () => {
  const PATH = `${DIRECTORY}/dump.rdb`;

  function foreignSnapshot(): string {
    const world = formed(ONE);
    call(world, 'a', 'SET', 'key', 'foreign');
    expect(call(world, 'a', 'SAVE')).toBe('OK');
    stop(world, 'a');
    start(world, 'a');
    return diskOf(world, 'a').text(PATH)!;
  }

  test('keeps the server from starting if the member has not written it, and would ignore it', () => {
    const world = formed(ONE, new ServedWorld({ seed: 7 }));
    stop(world, 'a');
    diskOf(world, 'a').put(PATH, foreignSnapshot());
    world.start('a');
    world.advance(3000);
    expect([world.serverOf('a'), world.conditionsOf('a').join()]).toEqual([
      null,
      expect.stringContaining(PATH),
    ]);
    diskOf(world, 'a').rename(PATH, `${PATH}.old`);
    untilReady(world, ['a']);
  });

  test('does not count if an earlier release has run last, which marks none', () => {
    const world = formed(ONE, new ServedWorld({ seed: 7 }));
    const [disk, config] = [diskOf(world, 'a'), `${DIRECTORY}/member/server.conf`];
    stop(world, 'a');
    disk.put(PATH, foreignSnapshot());
    disk.put(config, disk.text(config)!.replace(/^dataset-state .*\n/m, ''));
    start(world, 'a');
    stop(world, 'a');
    start(world, 'a');
    expect(call(world, 'a', 'DBSIZE')).toBe(0);
  });

  test('is loaded at the founding, and outlasts a full resynchronization', () => {
    const world = new ServedWorld({ seed: 7 });
    const snapshot = foreignSnapshot();
    diskOf(world, 'a').put(PATH, snapshot);
    expect(call(formed(THREE, world), 'b', 'GET', 'key')).toBe('foreign');
    stop(world, 'a');
    diskOf(world, 'a').removeTree(`${DIRECTORY}/appendonlydir`);
    start(world, 'a');
    stop(world, 'a');
    start(world, 'a');
    expect(diskOf(world, 'a').text(PATH)).toBe(snapshot);
  });
});

test('a member whose volume was rolled back does not stand in for the last copy of a write', () => {
  const world = formed();
  const [master] = world.masters;
  const [victim, lagging] = THREE.members.filter((host) => host !== master);
  stop(world, victim);
  const rollBack = diskOf(world, victim).snapshot();
  start(world, victim);
  world.advance(3000);
  const heal = world.virtualWorld.network.partition([`${lagging}/server`], [master]);
  expect(call(world, master, 'SET', 'key', 'acknowledged')).toBe('OK');
  // The kernel of a killed master would still deliver the write.
  world.kill(master);
  world.virtualWorld.host(master).switchOff();
  world.losePower(victim);
  heal();
  rollBack();
  world.start(victim);
  world.advance(15_000);
  expect(world.masters).toEqual([]);
  start(world, master);
  expect(call(world, victim, 'GET', 'key')).toBe('acknowledged');
});

test('a single member does not start with a shorter AOF, even if its files look like a restored copy', () => {
  const world = formed(ONE);
  const disk = diskOf(world, 'a');
  const log = `${DIRECTORY}/appendonlydir/appendonly.aof`;
  world.advance(2500);
  const older = readFiles(world, 'a', /\.incr\.aof$/);
  call(world, 'a', 'SET', 'key', 'acknowledged');
  world.advance(2500);
  world.kill('a');
  const watermark = disk.text(`${log}.watermark`)!;
  disk.unlink(`${log}.watermark`);
  writeFiles(world, 'a', new Map([...older, [`${log}.watermark`, watermark]]));
  world.start('a');
  world.advance(3000);
  expect(world.conditionsOf('a').join()).toMatch(/lost synced writes.*vedette-check-aof --fix/);
});
