/** Members of `vedette serve` start from the directories that a released version left, and have their data, users and settings. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Reply } from '../../src/client/reply.js';
import { CORRUPTIBLE_FILES } from '../simulator/serve/file-corruption.js';
import { DIRECTORY, type ServedWorld } from '../simulator/serve/served-world.js';
import { freeMemberPort } from '../support/ports.js';
import { connect, LIMIT_MS } from '../support/served-calls.js';
import { ServedMembers } from '../support/served-members.ts';
import { runVedetteIn } from '../support/virtual-commands.js';
import { filesIn, hostOf, numbersIn, startedFrom, type RecordedMembers } from './recorded-members.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

interface RecordedGroup extends RecordedMembers {
  readonly password: string;
  readonly group: string;
  readonly counters: Readonly<Record<string, string>>;
  /** Lines of ACL LIST. These and the settings are recorded since 0.3.0. */
  readonly users?: readonly string[];
  readonly settings?: Readonly<Record<string, string>>;
  /** The goal of an interrupted resharding. */
  readonly goalShardCount?: number;
}

const KINDS = [
  { kind: 'members', title: 'three members after a power failure' },
  { kind: 'stopped-members', title: 'three members after an orderly stop' },
  { kind: 'witness', title: 'two members and a witness' },
  { kind: 'cluster-members', title: 'a cluster of nine members' },
  { kind: 'sharded-members', title: 'three members with two shards' },
  { kind: 'resharding-members', title: 'three members on their way from two shards to three' },
];
const PREFIXES = ['after', 'before', 'without'];
const KEYS_OF_A_PREFIX = 4;
const [PROXY_DISTANCE, SERVER_DISTANCE, SENTINEL_DISTANCE, SHARD_DISTANCE] = [1000, 10_000, 20_000, 20];

const groups = KINDS.flatMap(({ kind, title }) =>
  releasesWith(kind).map((release) => ({
    release,
    kind,
    title,
    folder: join(filesOf(release), kind),
    recorded: contentsOf<Record<string, RecordedGroup>>(release)[kind],
  })),
);

describe.each(groups)('the folders of release $release give $title', ({ folder, recorded }) => {
  const { port, password, group, holders, counters, isCluster, users, settings, shardCount, goalShardCount } =
    recorded;
  const [serverPort, proxyPort] = isCluster ? [port, port + PROXY_DISTANCE] : [port + SERVER_DISTANCE, port];

  function logIn(world: ServedWorld, number: number, atPort: number): (...args: string[]) => Reply {
    const ask = connect(world, hostOf(number), atPort);
    expect(ask('AUTH', password)).toBe('OK');
    return ask;
  }

  /** A member that cannot read its files sets them aside, and would get all the rest from the others. */
  function expectOwnFiles(world: ServedWorld): void {
    for (const number of numbersIn(folder)) {
      const { disk } = world.virtualWorld.host(hostOf(number));
      expect(disk.list(DIRECTORY).filter((name) => name.startsWith('damaged-'))).toEqual([]);
      for (const name of filesIn(join(folder, String(number)))) {
        const read = (): [Record<string, unknown>, unknown] => [
          JSON.parse(readFileSync(join(folder, String(number), name), 'utf8')) as Record<string, unknown>,
          JSON.parse(disk.text(join(DIRECTORY, name))!),
        ];
        if (CORRUPTIBLE_FILES.state.test(name)) {
          const [{ id, secret }, now] = read();
          expect(now).toMatchObject({ id, secret, group: { id: group } });
        } else if (CORRUPTIBLE_FILES.vote.test(name)) {
          const [{ member, origin }, now] = read();
          // A server of 0.2.0 gets a new id at its first start.
          if (origin !== undefined) expect(now).toMatchObject({ member });
        }
      }
    }
  }

  function expectData(world: ServedWorld): void {
    expect(Object.keys(counters)).toEqual(PREFIXES.map((prefix) => `${prefix}:counter`));
    const ports = Array.from(
      { length: goalShardCount ?? shardCount ?? 1 },
      (_, index) => serverPort + index * SHARD_DISTANCE,
    );
    const keyCounts = holders.flatMap((number) =>
      ports.map((each) => Number(logIn(world, number, each)('DBSIZE'))),
    );
    const copyCount = Math.min(holders.length, 3);
    expect(keyCounts.reduce((sum, count) => sum + count)).toBe(
      copyCount * PREFIXES.length * KEYS_OF_A_PREFIX,
    );
    for (const number of holders) {
      const ask = logIn(world, number, proxyPort);
      for (const prefix of PREFIXES) {
        expect(ask('GET', `${prefix}:counter`)).toBe(counters[`${prefix}:counter`]);
        expect(ask('LRANGE', `${prefix}:list`, '0', '-1')).toEqual(['a', 'b', 'c']);
        expect(ask('HGETALL', `${prefix}:hash`)).toEqual(['field', 'value']);
        expect(ask('PEXPIRETIME', `${prefix}:expiring`)).toBe(4_102_444_800_000);
      }
      expect(ask('INCR', 'new')).toBe(number);
    }
  }

  function expectChanges(world: ServedWorld): void {
    for (const number of holders) {
      const ask = logIn(world, number, serverPort);
      const lines = ask('ACL', 'LIST') as string[];
      expect(lines.filter((line) => !/^user (default|vedette-)/.test(line))).toEqual(users ?? []);
      for (const [name, value] of Object.entries(settings ?? {}))
        expect(ask('CONFIG', 'GET', name)).toEqual([name, value]);
      if (users === undefined) continue;
      const client = connect(world, hostOf(number), proxyPort);
      expect([client('AUTH', 'retired', 'retired'), client('AUTH', 'app', 'app')]).toEqual([
        'WRONGPASS',
        'OK',
      ]);
      expect([client('GET', 'before:counter'), client('GET', 'after:counter')]).toEqual(['3', 'NOPERM']);
    }
  }

  /** The stored layout has none, so this takes a vote on its next version. */
  function untilVotersAreRecorded(world: ServedWorld): void {
    const reports = () => holders.map((number) => world.machine(hostOf(number)).member!.report);
    world.until(
      () => reports().every(({ id, group }) => group?.layout?.voters?.some((voter) => voter.id === id)),
      LIMIT_MS,
    );
  }

  test('their group, data, users and settings, and outlive the loss of a master', async () => {
    const world = startedFrom(folder, recorded);
    expectOwnFiles(world);
    if (goalShardCount !== undefined) {
      const args = ['group', 'reshard', `${hostOf(1)}:${port}`, '--shards', String(goalShardCount)];
      const { status, output } = await runVedetteIn(world.virtualWorld, [...args, '--password', password]);
      expect([status, output]).toEqual([0, expect.stringContaining(`has ${goalShardCount} shards`)]);
    }
    expectData(world);
    expectChanges(world);
    if (isCluster || shardCount !== undefined) untilVotersAreRecorded(world);
    const [master] = shardCount === undefined ? world.masters : world.mastersOf(1);
    world.kill(master);
    const ask = logIn(
      world,
      holders.find((number) => hostOf(number) !== master)!,
      proxyPort,
    );
    expect(PREFIXES.map((prefix) => ask('INCR', `${prefix}:counter`))).toEqual([4, 4, 4]);
  });
});

/** Copies the folders, and replaces their ports with reserved ones, because other programs may use the recorded ports. */
async function copied(from: string, recordedPort: number): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 120_000);
  cpSync(from, members.directory, { recursive: true });
  const recordedPorts = [0, SERVER_DISTANCE, SENTINEL_DISTANCE].map((each) => recordedPort + each);
  const ports = new RegExp(`(?<=[: ])(${recordedPorts.join('|')})\\b`, 'g');
  for (const name of filesIn(members.directory).filter((each) => /\.(conf|json|txt)$/.test(each))) {
    const path = join(members.directory, name);
    const move = (port: string): string => String(Number(port) - recordedPort + members.port);
    writeFileSync(path, readFileSync(path, 'latin1').replace(ports, move), 'latin1');
  }
  return members;
}

// Here the folders are copies, and the command line reads them too. Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux')(
  'real members start from the newest recorded folders',
  { timeout: 300_000 },
  async () => {
    const { folder, recorded } = groups.findLast(({ kind }) => kind === 'witness')!;
    const { port, password, holders, counters, directives, users, settings } = recorded;
    const members = await copied(folder, port);
    const configuration = join(members.directory, 'further.conf');
    writeFileSync(configuration, `${directives!.join('\n')}\n`);
    const numbers = numbersIn(folder);
    for (const number of numbers)
      members.start(number, holders, '--witness', members.nameOf(3), '--config', configuration);
    await members.untilReady(...numbers);

    for (const number of holders) {
      const client = new Redis({ host: members.hostOf(number), port: members.port, password });
      onTestFinished(() => client.disconnect());
      expect(await client.mget(Object.keys(counters))).toEqual(Object.values(counters));
      expect(await client.acl('LIST')).toEqual(expect.arrayContaining([...users!]));
      for (const [name, value] of Object.entries(settings!))
        expect(await client.config('GET', name)).toEqual([name, value]);
      expect(await client.incr('new')).toBe(number);
    }
  },
);
