/** The users and settings in the backups of simulated members. */
import { generateX25519Identity } from 'age-encryption';
import { beforeEach, expect, it } from 'vitest';
import { decodeAccess } from '../../../../../src/operations/backup/format/users-and-settings.js';
import type { RestoreRequest } from '../../../../../src/operations/backup/restoring/request.js';
import { decryptor, encryptor } from '../../../../../src/base/platform/node/storage/age-encryption.js';
import { PASSWORD, ServedWorld, type ServedOptions } from '../../../../simulator/serve/served-world.js';
import { accessFields } from '../../../../../src/apps/vedette/backup/restored-users-output.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { call, connect, formed } from '../../../../support/served-calls.js';
import { SimulatedBackups } from '../../../../support/simulated-backups.js';

let world: ServedWorld;
let place: MemoryBackupLocation;
let backups: SimulatedBackups;
beforeEach(() => {
  [world, place] = [new ServedWorld(), new MemoryBackupLocation()];
  backups = new SimulatedBackups(world.virtualWorld, place, { password: PASSWORD });
});

const named = (host: string) =>
  ({
    mode: 'server',
    seeds: [{ host: world.virtualWorld.host(host).address, port: 16_379 }],
    login: { password: PASSWORD },
  }) as const;
const start = (host: string, more: Partial<ServedOptions> = {}) =>
  formed({ members: [host], ...more }, world);
const logIn = (host: string, user: string, password = 'word') => connect(world, host)('AUTH', user, password);
const restore = async (host: string, request: Partial<RestoreRequest> = {}) =>
  accessFields((await backups.restore(named(host), { replaces: false, ...request })).access);

function send(host: string, ...lines: string[]): void {
  for (const line of lines) expect(['OK', 1], line).toContain(call(world, host, ...line.split(' ')));
}

async function encrypt(): Promise<void> {
  const opening = await decryptor([await generateX25519Identity()]);
  Object.assign(place, {
    decryptor: backups.withFrozenTime(opening),
    encryptor: backups.withFrozenTime(await encryptor(opening.publicKeys)),
  });
}

it('a new group gets users with their passwords, the rights of default and settings, and a dry run lists them', async () => {
  await encrypt();
  for (const host of 'ax') start(host);
  send(
    'a',
    'ACL SETUSER app on >word ~a:* +get (~b:* +set)',
    'ACL SETUSER default -del',
    'CONFIG SET timeout 700',
  );
  const { manifest } = await backups.backUp(named('a'));
  const { users } = await decodeAccess(place, manifest.access!);
  expect(users.map(({ name, rules }) => [name, rules.join().includes('#')])).toEqual([
    ['app', true],
    ['default', false],
  ]);
  const listed = { users: ['app', 'default'], settings: { timeout: '700' }, notRestored: [] };
  expect(await restore('x', { isDryRun: true })).toMatchObject(listed);
  await restore('x', { access: 'skip' });
  await restore('x', { pattern: '*' });
  expect(logIn('x', 'app')).toBe('WRONGPASS');
  expect(await restore('x')).toMatchObject(listed);
  expect(logIn('x', 'app')).toBe('OK');
  for (const words of [
    ['ACL', 'GETUSER', 'app'],
    ['ACL', 'DRYRUN', 'default', 'DEL', 'key'],
    ['CONFIG', 'GET', 'timeout'],
  ])
    expect(call(world, 'x', ...words)).toEqual(call(world, 'a', ...words));
});

it('a plain place has no hash, and the restore names the users that need a password', async () => {
  for (const host of 'ax') start(host);
  send('a', 'ACL SETUSER app on >word +get', 'ACL SETUSER open on nopass +ping');
  await backups.backUp(named('a'));
  expect([...place.objects.values()].join()).not.toMatch(/#[0-9a-f]{64}/);
  expect(await restore('x')).toMatchObject({ users: ['app', 'open'], usersWithoutPassword: ['app'] });
  expect([logIn('x', 'app'), logIn('x', 'open')]).toEqual(['WRONGPASS', 'OK']);
  send('x', 'ACL SETUSER app >new +set');
  expect(await restore('x', { access: 'replace' })).toMatchObject({
    users: ['app'],
    usersWithoutPassword: [],
  });
  expect(logIn('x', 'app', 'new')).toBe('OK');
});

it('a revoked user returns only on request', async () => {
  await encrypt();
  start('a');
  send('a', 'ACL SETUSER app on >word');
  await backups.backUp(named('a'));
  send('a', 'ACL DELUSER app');
  expect(await restore('a')).toMatchObject({ users: [], notRestored: [{ subjects: ['user app'] }] });
  expect(logIn('a', 'app')).toBe('WRONGPASS');
  send('a', 'ACL SETUSER later on >word', 'CONFIG SET timeout 700');
  expect(await restore('a', { access: 'replace' })).toMatchObject({ settings: { timeout: '0' } });
  expect([logIn('a', 'app'), logIn('a', 'later')]).toEqual(['OK', 'WRONGPASS']);
});

it('the users of --config return if the file is lost, and one that a command has deleted stays deleted', async () => {
  await encrypt();
  start('a', { directives: ['user app on >word', 'user gone on >word', 'databases 20'] });
  start('x');
  start('y', { directives: ['user app on >new', 'user gone on >word'] });
  send('a', 'ACL DELUSER gone');
  await backups.backUp(named('a'));
  for (const host of 'xy') await restore(host);
  expect([logIn('x', 'app'), logIn('y', 'app', 'new'), logIn('y', 'gone')]).toEqual([
    'OK',
    'OK',
    'WRONGPASS',
  ]);
});

it('a user without the rights for users still restores the data', async () => {
  start('a');
  start('x', { directives: ['user limited on >word ~* +@all -acl|setuser'] });
  send('a', 'ACL SETUSER app on', 'SET key value');
  await backups.backUp(named('a'));
  const target = { ...named('x'), login: { username: 'limited', password: 'word' } };
  await expect(backups.restore(target, { access: 'replace' })).rejects.toThrow('NOPERM');
  expect(call(world, 'x', 'DBSIZE')).toBe(0);
  expect(accessFields((await backups.restore(target)).access).notRestored).toMatchObject([
    { subjects: ['user app'] },
  ]);
  expect(call(world, 'x', 'GET', 'key')).toBe('value');
});

it('each moment has its own users, a lost record brings back no older ones, and records expire', async () => {
  for (const host of 'ax') start(host);
  const follower = backups.follow(named('a'));
  await follower.untilCurrent();
  const moments = [];
  for (const line of ['SETUSER one on', 'SETUSER two on', 'DELUSER one']) {
    send('a', `ACL ${line}`);
    await backups.pass(600);
    moments.push(backups.machine.clock.nowMs());
  }
  await follower.untilCurrent();
  await follower.stop();
  await backups.backUp(named('a'), 60_000);
  const usersAt = async (untilMs: number) => (await restore('x', { untilMs, isDryRun: true })).users.join();
  for (const [at, users] of ['one', 'one,two', 'two'].entries())
    expect(await usersAt(moments[at])).toBe(users);
  await place.remove((await place.list('access/')).at(-1)!);
  expect([await usersAt(moments[2]), backups.warnings]).toEqual([
    '',
    [expect.stringContaining('not restored')],
  ]);
  await backups.pass(2000);
  await backups.backUp(named('a'), 0);
  expect(await place.list('access/')).toEqual([]);
});
