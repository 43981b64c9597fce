/** What goes wrong while the proxies forward, and what the steps and `vedette status` then say. */
import { describe, expect, test } from 'vitest';
import { PASSWORD } from '../../../simulator/serve/served-world.js';
import { THREE, untilReady } from '../../../support/served-calls.js';
import { ForwardedMigration, type RunningStep, type SourceOptions } from './forwarded-migration.js';

const SOURCES = ['s1', 's2'];
const LIMIT_MS = 10_000;

async function underLoad(source?: SourceOptions): Promise<ForwardedMigration> {
  const migration = new ForwardedMigration('faults', source);
  await migration.moveApplication();
  return migration;
}

function changeUser(migration: ForwardedMigration, rules: string): void {
  for (const name of SOURCES)
    expect(migration.connect(name)('ACL', 'SETUSER', ...rules.split(' '))).toBe('OK');
}

/** Resolves when the first master of the group has recorded this phase, and the source has its fence. */
async function startUntil(migration: ForwardedMigration, line: string, phase: string): Promise<RunningStep> {
  const { world } = migration;
  const running = migration.start(line);
  const { server } = world.serverOf(world.masters[0])!;
  const isThere = (): boolean =>
    migration.isFenced && server.info.render(['migration']).includes(`migration_phase:${phase}`);
  await migration.pass(LIMIT_MS, isThere);
  expect(isThere()).toBe(true);
  return running;
}

describe('a rollback changes nothing', () => {
  test('if the source no longer accepts the password of the group', async () => {
    const migration = await underLoad({ hasSentinel: false });
    await migration.run(0, 'cutover');
    changeUser(migration, 'default resetpass >new');
    migration.password = 'new';
    expect(await migration.run(1, 'rollback --yes')).toMatch(/"default" has no password that both.*--stop/);
    expect(migration.connect('a')('INCR', 'n')).toBe(1);
    changeUser(migration, `default >${PASSWORD}`);
    await migration.run(0, 'rollback --yes');
    await migration.expectAllWritesAt('source');
  });

  test("if the source no longer accepts the password of an application's user", async () => {
    const migration = await underLoad();
    changeUser(migration, 'shop on >word ~* +@all');
    await migration.run(0, 'cutover');
    changeUser(migration, 'shop resetpass >other');
    expect(await migration.run(1, 'rollback --yes')).toContain('"shop" has no password that both');
    // A user that has changed in the group returns to the source.
    migration.connect('a')('ACL', 'SETUSER', 'shop', 'resetpass', '>third');
    await migration.run(0, 'rollback --yes');
    await migration.expectAllWritesAt('source');
  });

  test('if a proxy cannot reach the source', async () => {
    const migration = await underLoad();
    const { virtualWorld } = migration.world;
    await migration.run(0, 'cutover');
    const heal = virtualWorld.network.partition(['side'], SOURCES);
    for (const line of ['rollback --yes', 'forward'])
      expect(await migration.run(1, line)).toContain(
        `cannot use the source: ${virtualWorld.host('side').address}`,
      );
    heal();
    expect(await migration.run(0, 'rollback --yes')).toContain('4 proxies to the source');
    await migration.expectAllWritesAt('source');
  });
});

describe('SIGINT', () => {
  test('undoes a cutover that has fenced the source', async () => {
    const migration = await underLoad();
    const cutover = await startUntil(migration, 'cutover', 'importing');
    cutover.interrupt();
    await migration.finish(cutover);
    expect([cutover.status, migration.isFenced]).toEqual([1, false]);
    expect(cutover.output).toMatch(/was interrupted.\sThe cutover is undone/);
    await migration.expectAllWritesAt('source');
  });

  test('undoes a rollback that is copying, and lets a committed one finish', async () => {
    const migration = await underLoad();
    await migration.run(0, 'cutover');
    for (const [phase, status, text] of [
      ['exporting', 1, 'The target accepts writes again'],
      ['releasing', 0, 'so it has finished'],
    ] as const) {
      const rollback = await startUntil(migration, 'rollback --yes', phase);
      rollback.interrupt();
      await migration.finish(rollback);
      expect([rollback.status, rollback.output]).toEqual([status, expect.stringContaining(text)]);
      expect(migration.connect('side')('SET', 'phase', phase)).toBe('OK');
    }
    await migration.expectAllWritesAt('source');
  });
});

describe('`vedette status`', () => {
  test('names the step that was killed', async () => {
    const migration = await underLoad();
    for (const [step, line, phase] of [
      ['cutover', 'cutover', 'importing'],
      ['rollback', 'rollback --yes', 'exporting'],
    ]) {
      (await startUntil(migration, line, phase)).kill();
      const status = await migration.status();
      expect(status).toMatch(new RegExp(`^DOWN.*The ${step} .* has not finished.*vedette migrate ${step}`));
      expect(status).not.toContain('proxies forward');
      await migration.run(0, line);
    }
    expect(await migration.status()).toMatch(/^MIGRATING.*rolled back. Its proxies forward/);
    await migration.expectAllWritesAt('source');
  });

  test('names a proxy that has lost the source', async () => {
    const migration = await underLoad();
    const { virtualWorld } = migration.world;
    virtualWorld.network.partition(['c'], SOURCES);
    await migration.pass(8000);
    expect(await migration.status()).toMatch(
      new RegExp(`A proxy cannot forward.*${virtualWorld.host('c').address}`),
    );
  });
});

test.each(['kill', 'terminate'] as const)(
  "a sidecar's forwarded clients do not notice that all members restart (%s)",
  async (stop) => {
    const migration = new ForwardedMigration('restarts');
    const { world } = migration;
    await migration.run(null, 'follow');
    const source = migration.connect('s1');
    for (let count = 0; count < 300; count++) {
      source('INCR', 'before');
      await migration.pass(2);
    }
    await migration.run(0, 'forward');
    // The client has no scripts, because a proxy with scripts waits until a server has loaded its data.
    const client = migration.connect('side');
    // A server answers the proxies while it slowly replays these writes, with the record from before the forwarding.
    const options = { ...THREE, directives: ['key-load-delay 1000'] };
    for (const early of [world.masters, ['c'], THREE.members]) {
      const count = Number(client('INCR', 'n'));
      for (const host of THREE.members) world[stop](host);
      await migration.pass(30_000, () => !THREE.members.some((host) => world.isRunning(host)));
      for (const host of early) world.start(host, options);
      await migration.pass(2000);
      expect(client('INCR', 'n')).toBe(count + 1);
      for (const host of THREE.members) if (!early.includes(host)) world.start(host, options);
      untilReady(world, THREE.members);
      expect(client('INCR', 'n')).toBe(count + 2);
    }
  },
);

test("a proxy that learns of a cutover during its rollback resends what the source's sessions have recorded as denied", async () => {
  const migration = await underLoad({ hasSessions: true });
  const heal = migration.world.virtualWorld.network.partition(['side'], THREE.members);
  await migration.run(0, 'cutover');
  (await startUntil(migration, 'rollback --yes', 'exporting')).kill();
  heal();
  await migration.pass(3000);
  await migration.run(0, 'rollback --yes');
  await migration.expectAllWritesAt('source');
});

test('no flag permits a cutover that could not stop the reads of a late proxy', async () => {
  const migration = await underLoad({ hasSentinel: false });
  changeUser(migration, `weak on >${PASSWORD} ~* &* +@all -acl|setuser`);
  migration.user = 'weak';
  const reason = /refuses ACL SETUSER .* no fence could stop a proxy/;
  expect(await migration.run(0, 'check')).toMatch(reason);
  for (const line of ['forward', 'cutover', 'cutover --allow-weak-fence'])
    expect(await migration.run(1, line)).toMatch(reason);
  await migration.expectAllWritesAt('source');
  expect(migration.application?.subscriptionCount).toBe(1);
});

describe.each([2500, 12_000])(
  'writes that CLIENT PAUSE holds at the source for %i ms get their replies',
  (pauseMs) => {
    const paused = async (): Promise<ForwardedMigration> => {
      const migration = await underLoad();
      migration.connect('s1')('CLIENT', 'PAUSE', String(pauseMs), 'WRITE');
      await migration.pass(100);
      return migration;
    };

    test('after a cutover', async () => {
      const migration = await paused();
      expect(await migration.run(0, 'cutover')).toContain('it waits for replies of the source');
      await migration.pass(pauseMs);
      await migration.expectAllWritesAt('target');
    });

    test('after a cutover that is undone', async () => {
      const migration = await paused();
      const cutover = await startUntil(migration, 'cutover', 'importing');
      cutover.interrupt();
      await migration.pass(pauseMs);
      expect(cutover.output).toContain('The cutover is undone');
      await migration.expectAllWritesAt('source');
    });
  },
);
