/** Members of `vedette serve` start from the folders that a released version left at a power failure, and serve their data. */
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.mjs';
import { contentsOf, filesOf, RELEASES } from './releases.js';

interface RecordedGroup {
  readonly port: number;
  readonly password: string;
  readonly group: string;
  /** The numbers of the members with data. */
  readonly holders: readonly number[];
  readonly counters: Readonly<Record<string, string>>;
}

const NUMBERS = [1, 2, 3];
const PORT_DISTANCES = [0, 10_000, 20_000];

// The first three releases had no members.
const releases = RELEASES.filter((release) => existsSync(join(filesOf(release), 'members')));

/** Copies the folders, and replaces their ports with reserved ones, because other programs may use the recorded ports. */
async function copied(from: string, recordedPort: number): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 120_000);
  cpSync(from, members.directory, { recursive: true });
  const ports = new RegExp(
    `(?<=[: ])(${PORT_DISTANCES.map((each) => recordedPort + each).join('|')})\\b`,
    'g',
  );
  for (const name of readdirSync(members.directory, { recursive: true, encoding: 'utf8' })) {
    if (!/\.(conf|json)$/.test(name)) continue;
    const path = join(members.directory, name);
    const move = (port: string): string => String(Number(port) - recordedPort + members.port);
    writeFileSync(path, readFileSync(path, 'latin1').replace(ports, move), 'latin1');
  }
  return members;
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== 'linux').each(releases)('the folders of release %s', (release) => {
  test.each([
    { kind: 'members', title: 'three members' },
    { kind: 'witness', title: 'two members and a witness' },
  ])('give $title their group and its data', { timeout: 300_000 }, async ({ kind }) => {
    const { port, password, group, holders, counters } =
      contentsOf<Record<string, RecordedGroup>>(release)[kind];
    const members = await copied(join(filesOf(release), kind), port);
    const flags = NUMBERS.flatMap((number) =>
      holders.includes(number) ? [] : ['--witness', members.nameOf(number)],
    );
    for (const number of NUMBERS) members.start(number, holders, ...flags);
    await members.untilReady(...NUMBERS);

    expect(Object.keys(counters)).toEqual(['after:counter', 'before:counter', 'without:counter']);
    for (const number of holders) {
      const client = new Redis({ host: members.hostOf(number), port: members.port, password });
      onTestFinished(() => client.disconnect());
      expect(await client.mget(Object.keys(counters))).toEqual(Object.values(counters));
      expect(await client.lrange('without:list', 0, -1)).toEqual(['a', 'b', 'c']);
      expect(await client.incr('new')).toBe(number);
    }
    for (const number of NUMBERS) {
      const text = readFileSync(join(members.folderOf(number), 'member', 'member.json'), 'utf8');
      expect(JSON.parse(text)).toMatchObject({ group: { id: group } });
    }
  });
});
