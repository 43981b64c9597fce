/** `vedette serve` with real processes: the procedures of the guides, under the writes of a client without retries. */
// Runs alone, because the processes of its cluster would starve the sentinels of other files.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, type RedisOptions } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { makeLocalCertificates } from '../../src/base/platform/node/certificates/local-certificates.js';
import {
  clientAt,
  formed,
  masterOf,
  newMembers,
  restartEach,
  THREE,
  whileCounting,
} from '../support/counting-client.js';
import { codeBlocks } from '../support/documentation.js';
import type { ServedMembers } from '../support/served-members.ts';
import { missingLines, outputOf } from '../support/documented-output.js';
import { SteadyWriter } from '../support/steady-writer.js';

const PAGES = ['docs/troubleshooting.md', 'docs/reference/member.md', 'docs/operating.md'];
const PATIENTLY = { timeout: 90_000, interval: 100 };
const LIMIT = { timeout: 600_000 };
const DAY_MS = 86_400_000;

/** The words of the page's command, for this member. */
function commandOf(example: string, members: ServedMembers, number: number): string[] {
  return PAGES.flatMap(codeBlocks)
    .find(({ name }) => name === example)!
    .text.trim()
    .replace(/\w\.example/, members.nameOf(number))
    .split(' ')
    .slice(1);
}

type Run = Awaited<ReturnType<ServedMembers['run']>>;

/** Whether a real output has the lines that the page shows for an example. */
function shows(example: string, output: string): boolean {
  const page = PAGES.find((each) => codeBlocks(each).some(({ name }) => name === example))!;
  return missingLines(outputOf(page, example), output).length === 0;
}

function succeedsAs(example: string): (run: Run) => boolean {
  return ({ status, output }) => status === 0 && shows(example, output);
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== 'linux')('vedette serve', LIMIT, () => {
  test('a disk and a machine are replaced, the group grows and shrinks, and two lost disks need one command', async () => {
    const members = await formed();
    await whileCounting(clientAt(members, 2), async () => {
      await members.stop(1, 'SIGKILL');
      rmSync(members.folderOf(1), { recursive: true, maxRetries: 10 });
      members.start(1, THREE);
      await members.untilReady(1);
    });
    const changeList = async (
      from: readonly number[],
      to: readonly number[],
      acknowledgements: number,
    ): Promise<void> => {
      const coming = to.filter((number) => !from.includes(number));
      for (const number of coming) members.start(number, to);
      await members.untilReady(...coming);
      await restartEach(
        members,
        to.filter((number) => from.includes(number)),
        to,
      );
      for (const number of from.filter((each) => !to.includes(each))) {
        await expect.poll(() => members.members.get(number)!.log, PATIENTLY).toContain('has left the group');
        await members.stop(number);
      }
      const client = clientAt(members, to[0]);
      const expected = new RegExp(
        `min_replicas_to_acknowledge:${acknowledgements}.*durable_members:${to.length}.*survives_failure:1`,
        's',
      );
      await expect.poll(() => client.info('replication'), PATIENTLY).toMatch(expected);
    };
    await changeList(THREE, [1, 2, 4, 5, 6], 2);
    await changeList([1, 2, 4, 5, 6], [4, 5, 6], 1);
    await expect
      .poll(async () => (await members.run('status', members.nameOf(4))).output, PATIENTLY)
      .not.toMatch(/127\.0\.7\.[123]:|^(?!HEALTHY)/);

    const count = await clientAt(members, 4).get('counter');
    const master = (await masterOf(members, 4)).number;
    const [survivor, other] = [4, 5, 6].filter((number) => number !== master);
    await Promise.all([master, other].map((number) => members.stop(number, 'SIGKILL')));
    for (const number of [master, other]) {
      rmSync(members.folderOf(number), { recursive: true, maxRetries: 10 });
      members.start(number, [4, 5, 6]);
    }
    const command = commandOf('accept-loss', members, survivor);
    await expect
      .poll(() => members.run('status', members.nameOf(master)), PATIENTLY)
      .toSatisfy(({ output }: Run) => shows('two disks', output) && output.includes(command.join(' ')));
    expect(await members.run(...command)).toSatisfy(succeedsAs('accept-loss'));
    await members.untilReady(4, 5, 6);
    expect(await clientAt(members, master).get('counter')).toBe(count);
  });

  test('with TLS, the password and the authority change without a restart or an error', async () => {
    const members = await newMembers();
    const path = (name: string): string => join(members.directory, name);
    const [old, renewed] = [0, 1].map(() =>
      makeLocalCertificates({ validFromMs: Date.now() - DAY_MS, validUntilMs: Date.now() + 90 * DAY_MS }),
    );
    const write = (files: Record<string, string>): void =>
      Object.entries(files).forEach(([name, text]) => writeFileSync(path(name), text));
    write({
      password: 'secret\n',
      ca: old.ca + renewed.ca,
      cert: old.server.certificate,
      key: old.server.key,
    });
    members.environment = {
      VEDETTE_PASSWORD_FILE: path('password'),
      VEDETTE_CERT: path('cert'),
      VEDETTE_CERT_KEY: path('key'),
      VEDETTE_CACERT: path('ca'),
    };
    for (const number of THREE) members.start(number, THREE);
    const status = () =>
      members.run(
        'status',
        members.nameOf(1),
        '--tls',
        '--cacert',
        path('ca'),
        '--password-file',
        path('password'),
      );
    await expect.poll(async () => (await status()).output, PATIENTLY).toMatch(/^HEALTHY/);
    const tlsOf = (ca: string): RedisOptions => ({ tls: { ca, servername: 'localhost' } });
    const ping = (options: RedisOptions) => clientAt(members, 3, options).ping().catch(String);

    await whileCounting(clientAt(members, 2, tlsOf(old.ca)), async () => {
      write({ password: 'new\n', cert: renewed.server.certificate, key: renewed.server.key });
      await expect.poll(() => ping({ ...tlsOf(renewed.ca), password: 'new' }), PATIENTLY).toBe('PONG');
      await expect.poll(() => ping(tlsOf(renewed.ca)), PATIENTLY).not.toBe('PONG');
      expect(await members.stop(1)).toBe(0);
    });
    expect(await clientAt(members, 3).ping().catch(String)).not.toBe('PONG');
    const login = { ...tlsOf(renewed.ca), password: 'new' };
    const bySentinel = {
      name: 'mymaster',
      sentinels: [{ host: members.hostOf(3), port: members.port + 20_000 }],
      sentinelPassword: 'new',
      sentinelRetryStrategy: () => null,
      enableTLSForSentinelMode: true,
    };
    expect(await ping({ ...login, ...bySentinel, sentinelTLS: login.tls })).toBe('PONG');
    expect(await ping({ ...login, ...bySentinel })).toContain('All sentinels are unreachable');
  });

  test('two members and a witness say what they promise, and outlive the master', async () => {
    const members = await newMembers();
    for (const number of THREE) members.start(number, [1, 2], '--witness', members.nameOf(3));
    await members.untilReady(...THREE);
    expect(members.members.get(3)!.log).toContain(
      'any one member may fail, and no acknowledged write is lost',
    );
    await whileCounting(clientAt(members, 2), () => members.stop(1));
  });

  test('a cluster grows by a shard and shrinks again', async () => {
    const nine = [1, 2, 3, 4, 5, 6, 7, 8, 9];
    const twelve = [...nine, 10, 11, 12];
    const flags = ['--cluster', '--down-after', '10000'];
    const members = await formed(nine, ...flags);
    const nodes = nine.map((number) => ({ host: members.hostOf(number), port: members.port }));
    const client = new Cluster(nodes, { redisOptions: { password: 'secret' } });
    const writer = new SteadyWriter(client);
    onTestFinished(() => writer.close());
    const changeList = async (list: readonly number[]): Promise<void> => {
      // One member of each shard at a time.
      for (const place of [1, 2, 3]) {
        const numbers = nine.filter((number) => number % 3 === place % 3);
        await Promise.all(
          numbers.map((number) => members.stop(number).then(() => members.start(number, list, ...flags))),
        );
        await members.untilReady(...nine);
      }
    };
    const shardCount = async () => /cluster_size:(\d+)/.exec(await clientAt(members, 1).cluster('INFO'))![1];

    const proxied = () => clientAt(members, 2, { port: members.port + 1000 });
    const library = "#!lua name=keys\nredis.register_function('first', function(keys) return keys[1] end)";
    await proxied().function('LOAD', library);

    for (const number of [10, 11, 12]) members.start(number, twelve, ...flags);
    await members.untilReady(10, 11, 12);
    await changeList(twelve);
    const rebalance = commandOf('rebalance', members, 1);
    await whileCounting(proxied(), async () =>
      expect(await members.run(...rebalance)).toMatchObject({ status: 0 }),
    );
    expect(await shardCount()).toBe('4');
    const [caller, keys] = [proxied(), Array.from({ length: 30 }, (_, index) => `key:${index}`)];
    expect(await Promise.all(keys.map((key) => caller.fcall('first', 1, key)))).toEqual(keys);
    expect(
      await members.run(...rebalance, '--members', nine.map((number) => members.nameOf(number)).join()),
    ).toMatchObject({ status: 0 });
    expect(await shardCount()).toBe('3');
    await changeList(nine);
    await expect.poll(() => members.members.get(12)!.log, PATIENTLY).toContain('has left the group');
    expect(await writer.lostWrites()).toEqual([]);
  });
});
