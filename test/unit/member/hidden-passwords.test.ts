/** No password of a group of `vedette serve`, and no hash of one, is in a backup, in the log or at a replica that is no member. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { ServedWorld, DIRECTORY } from '../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../support/memory-backup-location.js';
import { connect, THREE, untilReady } from '../../support/served-calls.js';
import { SimulatedBackups } from '../../support/simulated-backups.js';

const GROUP = 'word-of-group';
const IN_FILE = 'word-in-file';
const EARLY = 'word-before-snapshot';
const LATE = 'word-in-stream';
const IN_TRANSACTION = 'word-in-transaction';
const MISTYPED = 'word-in-error';

/** The hashes of passwords, the members' secret and all that follows from it have this form. */
const DIGEST = /[0-9a-f]{64}/g;

test('backups, the log and the stream to a replica have the data, and no password or hash', async () => {
  const world = new ServedWorld({}, 'debug');
  const { virtualWorld } = world;
  const log: string[] = [];
  virtualWorld.onLogLine = (_process, line) => log.push(line);
  const options = { ...THREE, directives: [`user filed on >${IN_FILE} +ping`, 'rdbcompression no'] };
  for (const host of THREE.members) world.start(host, options, [GROUP]);
  untilReady(world, THREE.members);
  const ask = connect(world, 'b');
  ask('AUTH', GROUP);
  expect([ask('ACL', 'SETUSER', 'early', 'on', `>${EARLY}`), ask('SET', 'k', 'early-value')]).toEqual([
    'OK',
    'OK',
  ]);

  const master = { host: virtualWorld.host(world.masters[0]).address, port: 16379 };
  let stream = '';
  const ignore = (): void => undefined;
  const link = virtualWorld.createProcess('replica').network.connect(
    master,
    {},
    {
      onConnect: () => link.write(Buffer.from(`AUTH ${GROUP}\r\n`)),
      onData: (chunk) => (stream += chunk.toString('latin1')),
      onDrain: ignore,
      onEnd: ignore,
      onClose: ignore,
    },
  );
  world.until(() => stream === '+OK\r\n', 1000);
  link.write(Buffer.from('PSYNC ? -1\r\n'));
  world.until(() => stream.includes('early-value'), 10_000);
  const place = new MemoryBackupLocation();
  const backups = new SimulatedBackups(virtualWorld, place, { password: GROUP });
  const follower = backups.follow({ mode: 'sentinel', seeds: [{ host: 'a', port: 26379 }] });
  await follower.untilCurrent();

  const commands = [
    ['ACL', 'SETUSER', 'late', 'on', `>${LATE}`],
    ['ACL', 'SETUSER', 'late', `>${MISTYPED}`, 'nonsense'],
    ['MULTI'],
    ['ACL', 'SETUSER', 'late', `>${IN_TRANSACTION}`],
    ['ACL', 'LIST'],
    ['SET', 'k', 'late-value'],
    ['EXEC'],
    ['ACL', 'GETUSER', 'late'],
  ];
  const replies = commands.map((command) => ask(...command));
  expect(JSON.stringify(replies.at(-2))).toContain(hashOf(IN_TRANSACTION));
  expect(world.adminCommand('a', 'rotate-secret')).toBeNull();
  await backups.pass(4000);
  await follower.untilCurrent();
  await follower.stop();

  const backup = [...place.objects.values()].map((bytes) => bytes.toString('latin1')).join();
  const files = THREE.members.flatMap((host) =>
    ['member.json', 'server.conf'].map((name) =>
      virtualWorld.host(host).disk.text(`${DIRECTORY}/member/${name}`)!,
    ),
  );
  const passwords = [GROUP, IN_FILE, EARLY, LATE, IN_TRANSACTION, MISTYPED];
  const secrets = [
    ...passwords,
    ...passwords.map(hashOf),
    ...files.flatMap((text) => text.match(DIGEST) ?? []),
  ];
  for (const text of [backup, stream])
    expect(text).toMatch(/early-value.*late-value|late-value.*early-value/s);
  expect(log.join()).toContain("Rotating the members' secret");
  for (const text of [backup, stream, log.join()])
    expect(secrets.filter((each) => text.includes(each))).toEqual([]);
});

function hashOf(password: string): string {
  return createHash('sha256').update(password).digest('hex');
}
