/** The commands of docs/operating.md#shards with real members, under the writes of clients without retries. */
// Runs alone, because its servers would starve those of other files.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startCommand } from '../support/commands.js';
import { clientAt, formed, newMembers, THREE, whileCounting } from '../support/counting-client.js';
import { codeBlocks } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import type { ServedMembers } from '../support/served-members.ts';
import { missingLines, outputOf } from '../support/documented-output.js';

const PAGE = 'docs/operating.md#shards';
const LIMIT = { timeout: 600_000 };
const PATIENTLY = { timeout: 90_000, interval: 100 };
const HOSTS = ['a.example', 'b.example', 'c.example'];
const KEYS = Array.from({ length: 2000 }, (_, index) => `key:${index}`);
/** One in each quarter of the slots. */
const TAGS = ['{b}', '{c}', '{d}', '{a}'];
const STATUS = `HEALTHY: The cluster is available, and can tolerate the loss of any one member.
MEMBER ROLE STATE SLOTS LAG VERSION
a.example/shard-1 master up 8192 vedette 0.8.0
b.example/shard-2 master up 8192 vedette 0.8.0
${'c.example/shard-1 replica up 8192 0 B vedette 0.8.0\n'.repeat(4)}`;

function wordsOf(example: string): string[] {
  return codeBlocks(PAGE)
    .find(({ name }) => name === example)!
    .text.trim()
    .split(' ')
    .slice(1);
}

/** Runs a command that must succeed. Its words and its output have the names of the page. */
async function run(members: ServedMembers, ...words: string[]): Promise<string> {
  const { status, output } = await members.run(
    ...words.map((word) => (word === HOSTS[0] ? members.nameOf(1) : word)),
  );
  expect(status, output).toBe(0);
  return HOSTS.reduce((text, host, index) => text.replaceAll(members.nameOf(index + 1), host), output);
}

test(
  'a group migrates into two shards, which become four and two again without an error, a loss or a duplicate',
  LIMIT,
  async () => {
    const [source, members] = await Promise.all([formed([4]), newMembers(4)]);
    for (const number of THREE) members.start(number, THREE, '--shards', '2');
    await members.untilReady(...THREE);
    const [client, former] = [clientAt(members, 3), clientAt(source, 4)];
    const expectShown = async (example: string): Promise<void> => {
      const output = await run(members, ...wordsOf(example));
      expect(missingLines(outputOf(PAGE, example), output), output).toEqual([]);
    };
    await former.mset(KEYS.flatMap((key) => [key, key]));
    await former.acl('SETUSER', 'app', 'on', '>app-secret', '~*', '+@all');
    const sides = ['--from', `redis://:secret@${source.nameOf(4)}`, '--to', members.nameOf(1)];
    const environment = { ...process.env, ...members.environment };
    await startCommand(`${members.program} migrate follow ${sides.join(' ')}`, environment, /Following/);
    await run(members, 'migrate', 'cutover', ...sides);
    await source.stop(4);
    const status = await run(members, 'status', HOSTS[0]);
    expect(missingLines(STATUS, status), status).toEqual([]);

    const resharding = (async () => {
      await expectShown('reshard');
      await run(members, 'backup', HOSTS[0], '--to', join(members.directory, 'backup'));
      const server = clientAt(members, 3, { port: members.port + 10_000 });
      const owners = async (): Promise<string> =>
        String(await server.cluster('SLOTS'))
          .match(/\b\d{1,5},\d{1,5},127/g)!
          .join();
      const before = await owners();
      const shrinking = run(members, 'group', 'reshard', HOSTS[0], '--shards', '2');
      await expect.poll(owners, { ...PATIENTLY, interval: 20 }).not.toBe(before);
      for (const pid of members.pidsOf(1)) process.kill(pid, 'SIGKILL');
      expect(await shrinking).toContain('The group has 2 shards');
    })();
    await Promise.all(
      TAGS.map((keyPrefix) => whileCounting(clientAt(members, 3, { keyPrefix }), () => resharding)),
    );
    expect(await client.mget(KEYS)).toEqual(KEYS);
    expect(await client.dbsize()).toBe(KEYS.length + TAGS.length);

    members.start(1, THREE, '--shards', '2');
    await members.untilReady(...THREE);
    await run(members, 'verify', HOSTS[0]);
    await client.flushall();
    await run(members, 'restore', HOSTS[0], '--from', join(members.directory, 'backup'));
    expect(await clientAt(members, 1, { username: 'app', password: 'app-secret' }).mget(KEYS)).toEqual(KEYS);
  },
);

test('up serve runs shards on one machine', LIMIT, async () => {
  const [members, port] = [await newMembers(), await freeMemberPort(4, 2)];
  members.environment = {};
  const cli = join(import.meta.dirname, '../../bin/vedette-cli');
  const script = `${cli} -p ${port} SET a 1 && ${cli} -p ${port + 10_001} CLUSTER INFO`;
  const output = await run(members, ...wordsOf('up'), '--port', String(port + 1), '--exec', script);
  expect(output).toMatch(/^OK\n.*cluster_size:2/s);
});
