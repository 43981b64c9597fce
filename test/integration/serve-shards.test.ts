/** Three real members of `vedette serve --shards`. */
import { readdirSync } from 'node:fs';
import { Cluster } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clientAt, formed, THREE, whileCounting } from '../support/counting-client.js';

const KEYS = ['a', 'b', 'c', 'd'];

// Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux')(
  'three members with two shards serve ordinary and Cluster clients, and hide the death of a member',
  { timeout: 600_000 },
  async () => {
    const members = await formed(THREE, '--shards', '2');
    expect(readdirSync(members.folderOf(1))).toEqual(
      expect.arrayContaining(['member', 'shard-1', 'shard-2']),
    );
    const cluster = new Cluster([{ host: members.hostOf(2), port: members.port + 10_000 }], {
      redisOptions: { password: 'secret' },
    });
    onTestFinished(() => cluster.disconnect());
    await Promise.all(KEYS.map((key) => cluster.set(key, key)));
    cluster.disconnect();
    const { status, output } = await members.run('group', 'accept-loss', members.nameOf(3));
    expect([status, output]).toEqual([1, expect.stringMatching(/shard-2: .* the shard is available/)]);

    const scrapedServers = async (): Promise<string[] | null> => {
      const url = `http://${members.hostOf(2)}:${members.port + 2000}/metrics?scope=member`;
      const headers = { authorization: `Basic ${btoa('prometheus:secret')}` };
      return (await (await fetch(url, { headers })).text()).match(/(?<=^redis_db_keys{addr=")[^:]+/gm);
    };
    await expect.poll(scrapedServers, { timeout: 60_000 }).toEqual([members.hostOf(2), members.hostOf(2)]);

    // The counter's key belongs to the first shard.
    const victim = Number(/The master of shard-1 is 127\.0\.7\.(\d)/.exec(members.members.get(1)!.log)![1]);
    await whileCounting(clientAt(members, (victim % 3) + 1), async () => {
      await members.stop(victim, 'SIGKILL');
      members.start(victim, THREE, '--shards', '2');
      await members.untilReady(victim);
    });
    expect(await clientAt(members, victim).mget(KEYS)).toEqual(KEYS);
    expect(await Promise.all(THREE.map((number) => members.stop(number)))).toEqual([0, 0, 0]);
  },
);
