/** `vedette migrate` between real members. */
// Runs alone, because its many processes would starve those of other files.
import { Cluster } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clientAt, formed, masterOf, whileCounting } from '../../support/counting-client.js';
import { stepsBetween } from '../../support/migrations.js';
import { needs } from '../../support/programs.js';

test('a group becomes sharded with its users, and goes back', { timeout: 300_000 }, async () => {
  needs('loopback-addresses');
  const group = await formed();
  const shards = await formed([11, 12, 13, 14, 15, 16, 17, 18, 19], '--cluster', '--down-after', '10000');
  const step = stepsBetween(`redis://:secret@${group.nameOf(2)}`, `redis://:secret@${shards.nameOf(15)}`);
  const old = clientAt(group, 1);
  await old.mset('a', 1, 'b', 2, 'c', 3);
  await old.call('ACL', 'SETUSER', 'shop', 'on', '>word', '~*', '+@all');
  await whileCounting(old, () => step('follow').prints('Following'));
  const server = clientAt(group, (await masterOf(group, 1)).number, { port: group.port + 10_000 });
  const count = await old.incr('counter');
  await step('cutover', '--verify').exits();
  // A proxy would hold the write until its --max-wait.
  await expect(server.incr('counter')).rejects.toThrow('NOREPLICAS');
  await expect(old.get('counter')).rejects.toThrow('NOPERM');
  const sharded = new Cluster([{ host: shards.hostOf(11), port: shards.port }], {
    redisOptions: { username: 'shop', password: 'word' },
  });
  onTestFinished(() => sharded.disconnect());
  expect(await sharded.incr('counter')).toBe(count + 1);
  await step('rollback', '--yes').exits();
  expect(await old.incr('counter')).toBe(count + 2);
  await expect(sharded.incr('counter')).rejects.toThrow('MIGRATING');
});
