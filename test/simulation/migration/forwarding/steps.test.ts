import { expect, test } from 'vitest';
import { copyDirectory } from '../../../simulator/serve/mistakes.js';
import { PASSWORD } from '../../../simulator/serve/served-world.js';
import { call, connect, formed, untilReady } from '../../../support/served-calls.js';
import { runVedetteIn } from '../../../support/virtual-commands.js';
import { ForwardedMigration, REPLICA_PORT } from './forwarded-migration.js';
import { thereAndBack } from './scenarios.js';

async function following(password?: string): Promise<ForwardedMigration> {
  const migration = new ForwardedMigration('steps', { password });
  await migration.run(null, 'follow');
  return migration;
}

test('the proxies forward only between `forward` and `forward --stop`', async () => {
  const migration = await following();
  const [client, source] = [migration.connect('side'), migration.connect('s1')];
  expect([client('INCR', 'n'), client('GET', 'n')]).toEqual(['MIGRATING', 'MIGRATING']);
  expect(await migration.run(0, 'forward')).toContain('at 4 proxies');
  expect([client('INCR', 'n'), source('GET', 'n')]).toEqual([1, '1']);
  await migration.run(0, 'forward');
  expect(await migration.run(0, 'abort --yes')).toContain('still forward');
  expect(client('INCR', 'n')).toBe(2);
  expect(await migration.run(1, 'forward --stop')).toContain('will get errors');
  await migration.run(0, 'forward --stop --yes');
  expect(migration.connect('side')('INCR', 'n')).toBe('MIGRATING');
  expect(await migration.run(0, 'abort --yes')).toContain('accepts writes');
});

test("the address of a group that forwards is not taken for the source's", async () => {
  const migration = await following();
  await migration.run(0, 'forward');
  migration.from = 'b';
  for (const step of ['cutover', 'rollback --yes'])
    expect(await migration.run(1, step)).toContain('are the same');
  expect(migration.connect('side')('INCR', 'n')).toBe(1);
});

test('a connection keeps its login, database, name and open transaction through both switches', async () => {
  const migration = await following();
  for (const name of ['s1', 's2'])
    migration.connect(name)('ACL', 'SETUSER', 'shop', 'on', '>word', '~*', '+@all', '-keys');
  await migration.run(0, 'forward');
  const client = migration.connect('side');
  for (const line of ['AUTH shop word', 'SELECT 3', 'CLIENT SETNAME till', 'SET n 1'])
    client(...line.split(' '));
  for (const [step, count] of [
    ['cutover', 2],
    ['rollback --yes', 3],
  ] as const) {
    // A denial that the client has earned itself is no sign of a fence.
    expect([client('KEYS', '*'), client('MULTI'), client('INCR', 'n')]).toEqual(['NOPERM', 'OK', 'QUEUED']);
    await migration.run(0, step);
    expect([client('EXEC'), client('ACL', 'WHOAMI'), client('CLIENT', 'GETNAME')]).toEqual([
      [count],
      'shop',
      'till',
    ]);
  }
});

test('`check` names a different password, and `forward` refuses it until the source accepts that of the group', async () => {
  const migration = await following('old');
  expect(await migration.run(0, 'check')).toMatch(
    /cannot forward. The user "default" has no password that both/,
  );
  expect(await migration.run(1, 'forward')).toContain('ACL SETUSER default >PASSWORD');
  migration.connect('s1')('ACL', 'SETUSER', 'default', `>${PASSWORD}`);
  expect(await migration.run(1, 'forward')).toContain('a failover would lock clients out');
  migration.connect('s2')('ACL', 'SETUSER', 'default', `>${PASSWORD}`);
  expect(await migration.run(0, 'forward')).toContain('fail from the cutover on');
  expect(migration.connect('a')('INCR', 'n')).toBe(1);
});

test('a cutover refuses a password that has changed at the source since `forward`', async () => {
  const migration = new ForwardedMigration('steps', { hasSentinel: false });
  await migration.run(null, 'follow');
  await migration.run(0, 'forward');
  for (const name of ['s1', 's2']) migration.connect(name)('ACL', 'SETUSER', 'default', 'resetpass', '>new');
  migration.password = 'new';
  expect(await migration.run(1, 'cutover')).toContain('cannot move their clients');
});

test('`forward` names a proxy that cannot reach the source, and leaves the forwarding off', async () => {
  const migration = await following();
  const { virtualWorld } = migration.world;
  virtualWorld.network.partition(['side'], ['s1']);
  expect(await migration.run(1, 'forward')).toMatch(
    new RegExp(`${virtualWorld.host('side').address}.*Forwarding is off`),
  );
  expect(migration.connect('a')('INCR', 'n')).toBe('MIGRATING');
});

test('a cutover names the clients that are still connected to the source, and does not go without the fence', async () => {
  const migration = await following();
  await migration.run(0, 'forward');
  migration.connect('s2')('CLIENT', 'SETNAME', 'reports');
  migration.connect('a')('CLIENT', 'SETNAME', 'moved');
  expect(await migration.run(1, 'cutover --writers-stopped')).toContain('needs its fence');
  const output = await migration.run(0, 'cutover');
  expect(output).toMatch(
    /NOREPLICAS, and their reads with NOPERM: [\d.]+ \(reports\), user default, 1 connection Moved/,
  );
});

test('a client that has written is disconnected if the source is lost, because the copy may lack its write', async () => {
  const migration = await following();
  await migration.run(0, 'forward');
  const [writer, reader] = [migration.connect('a'), migration.connect('a')];
  expect([writer('INCR', 'n'), reader('EXISTS', 'other')]).toEqual([1, 0]);
  for (const name of ['s1', 's2', 'sentinel']) migration.world.components.kill(name);
  await migration.run(0, 'cutover --source-lost');
  expect([writer('PING'), reader('EXISTS', 'other')]).toEqual([expect.stringMatching(/closed/i), 0]);
});

test('a clone of a forwarding target does not forward', async () => {
  const migration = await following();
  const { world } = migration;
  await migration.run(0, 'forward');
  world.advance(2500);
  copyDirectory(world, 'a', 'x');
  world.start('x', { members: ['x'] });
  world.advance(1000);
  expect(world.adminCommand('x', 'separate')).toBeNull();
  world.advance(3000);
  expect(world.adminCommand('x', 'accept-loss')).toBeNull();
  untilReady(world, ['x']);
  expect([call(world, 'x', 'INCR', 'n'), migration.connect('s1')('GET', 'n')]).toEqual([1, null]);
});

test('`check` names the ports that a member would share with the source, and a sharded target cannot forward', async () => {
  const { world } = new ForwardedMigration('ports');
  const run = (step: string, to: string) =>
    runVedetteIn(world.virtualWorld, [
      'migrate',
      step,
      '--from',
      `redis://:${PASSWORD}@sentinel:26379`,
      '--to',
      `redis://:${PASSWORD}@${to}`,
    ]);
  for (const [host, port] of [
    ['s1', 6379],
    ['sentinel', 26_379],
  ] as const)
    expect(await run('check', host)).toEqual({
      status: 2,
      output: expect.stringContaining(`The member ${host} needs the port ${port},`),
    });
  formed({ members: ['x', 'y', 'z'], shardCount: 2 }, world);
  expect((await run('check', 'x')).output).toContain('The target has shards');
});

test('an application moves from a server without sentinels, and back', async () => {
  expect(await thereAndBack(new ForwardedMigration('plain', { hasSentinel: false }))).toBeLessThan(500);
});

test('the replica port reads from the source until the cutover, and refuses writes', async () => {
  const migration = await following();
  await migration.run(0, 'forward');
  const [writer, reader] = [migration.connect('a'), connect(migration.world, 'side', REPLICA_PORT)];
  reader('AUTH', PASSWORD);
  expect([writer('INCR', 'n'), reader('GET', 'n'), reader('INCR', 'n')]).toEqual([1, '1', 'READONLY']);
  await migration.run(0, 'cutover');
  expect(writer('INCR', 'n')).toBe(2);
  await migration.pass(100);
  expect(reader('GET', 'n')).toBe('2');
});

test('a script that a client has loaded at the source runs in the group', async () => {
  const migration = await following();
  await migration.run(0, 'forward');
  const client = migration.connect('side');
  const digest = String(client('SCRIPT', 'LOAD', "return redis.call('INCR', 'n')"));
  await migration.run(0, 'cutover');
  expect(client('EVALSHA', digest, '0')).toBe(1);
});
