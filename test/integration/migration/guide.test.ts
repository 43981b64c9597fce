/** The commands of docs/moving.md with real members, and their output. */
import { expect, test } from 'vitest';
import { OBSERVER_NAME } from '../../../src/base/resp/well-known-names.js';
import { clientAt, formed, masterOf } from '../../support/counting-client.js';
import { newPool, QUICK_SYNC, StepProcess } from '../../support/migrations.js';
import { send, sendAll } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { follow } from '../../support/real-servers.js';
import { nameOf } from '../../support/restores.js';
import { missingLines, shownCommands } from '../../support/documented-output.js';

const EXAMPLES = new Map(shownCommands('docs/moving.md').map((example) => [example.name, example]));

test(
  'a team migrates to a group that fails over meanwhile, rolls back, and copies by SCAN',
  { timeout: 300_000 },
  async () => {
    needs('redis', 'loopback-addresses');
    const pool = newPool();
    const startRedis = () => pool.start('stock', QUICK_SYNC, { password: 'secret' });
    const [source, replica, members] = await Promise.all([startRedis(), startRedis(), formed()]);
    await sendAll(
      source,
      'DEBUG POPULATE 5000',
      'ACL SETUSER shop on >word ~* +@all',
      'CONFIG SET notify-keyspace-events Ex',
    );
    await follow(replica, source);
    const start = (line: string): StepProcess =>
      new StepProcess(
        line
          .trim()
          .replace('r.example:6379', nameOf(source))
          .replace('a.example', members.nameOf(2))
          .split(' ')
          .slice(1),
        {
          VEDETTE_SOURCE_PASSWORD: 'secret',
          ...members.environment,
        },
      );
    const expectShown = (name: string, output: string): void => {
      expect(missingLines(EXAMPLES.get(name)!.output, output), output).toEqual([]);
    };
    const run = async (name: string): Promise<void> => {
      let output = '';
      for (const line of EXAMPLES.get(name)!.commands.trim().split('\n')) output += await start(line).exits();
      expectShown(name, output);
    };

    await run('check');
    const follower = await start(EXAMPLES.get('follow')!.commands).prints('Following');
    expectShown('follow', follower.output);
    await expect(clientAt(members, 3).get('key:1')).rejects.toThrow('MIGRATING');
    const master = await masterOf(members, 2);
    await run('forward');
    expect(await start('vedette status a.example').exits()).toMatch(/^MIGRATING/);
    process.kill(master.pid, 'SIGKILL');
    const client = clientAt(members, 3, { username: 'shop', password: 'word' });
    expect([await client.incr('counter'), await send(source, 'GET counter')]).toEqual([1, '1']);
    // The cutover would name the connections of this test.
    for (const server of [source, replica]) await send(server, `CLIENT SETNAME ${OBSERVER_NAME}`);
    await members.untilReady(1, 2, 3);
    await run('cutover');
    await follower.exits();
    expect(await client.incr('counter')).toBe(2);
    await run('rollback');
    expect(await client.incr('counter')).toBe(3);
    await run('abort');
    await start('vedette migrate forward --stop --yes --from r.example:6379 --to a.example').exits();
    await send(source, 'ACL SETUSER shop >new');
    await run('copy');
    expect(await clientAt(members, 3, { username: 'shop', password: 'new' }).incr('counter')).toBe(4);
  },
);
