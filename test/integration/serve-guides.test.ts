/** A newcomer's way through the guides with one real group, as written except for addresses and folders. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { startCommand } from '../support/commands.js';
import { clientAt, masterOf, THREE } from '../support/counting-client.js';
import { codeBlocks, GuideProject, textOf } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import { DEBIAN_GO_PATH, needs } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.ts';
import { missingLines, outputOf } from '../support/documented-output.js';

needs('loopback-addresses');

const CONNECT = 'docs/clients.md';
const BACKUPS = 'docs/backups.md';
const LIMIT = { timeout: 300_000 };
const PATIENTLY = { timeout: 60_000, interval: 1000 };
const PROXY_NUMBER = 4;
/** The name of an example, or null for a program in client-programs/, its file, and the command that runs the file. */
const PROGRAMS = [
  ['ioredis', 'first.js', 'node'],
  ['node-redis', 'second.js', 'node'],
  ['own-proxy', 'third.js', 'node'],
  ['redis-py', 'visits.py', '/usr/bin/python3'],
  [null, 'visits.go', `GO111MODULE=off GOPATH=${DEBIAN_GO_PATH} GOCACHE=$PWD/go-cache go run`],
  [null, 'visits.rb', 'ruby'],
] as const;

let project: GuideProject;
let members: ServedMembers;

beforeAll(async () => {
  project = new GuideProject();
  members = new ServedMembers(await freeMemberPort());
  Object.assign(members.environment, { VEDETTE_METRICS_TOKEN: 'token' });
  for (const number of THREE) members.start(number, THREE, '--backup', localized('/backup'));
  await members.untilReady(...THREE);
}, LIMIT.timeout);

afterAll(() => members.close().finally(() => project.remove()), LIMIT.timeout);

function localized(text: string): string {
  const numberOf = (letter: string): number => 'abc'.indexOf(letter) + 1;
  return text
    .replaceAll(/\b6379\b/g, String(members.port))
    .replaceAll('127.0.0.1', members.hostOf(PROXY_NUMBER))
    .replaceAll(
      /-h (\w)\.example/g,
      (_, letter) => `-h ${members.hostOf(numberOf(letter))} -p ${members.port}`,
    )
    .replaceAll(/(\w)\.example/g, (_, letter) => members.nameOf(numberOf(letter)))
    .replaceAll('/backup', join(members.directory, 'archive'));
}

function blockOf(page: string, example: string): string {
  return codeBlocks(page).find(({ name }) => name === example)!.text;
}

async function shell(commands: string): Promise<string> {
  const options = { cwd: project.directory, env: project.environment(members.environment) };
  return (await promisify(execFile)('sh', ['-ec', localized(commands)], options)).stdout;
}

/** Repeats an example until it prints what the page shows. Resolves to that output. */
function untilShown(page: string, example: string, commands = blockOf(page, example)): Promise<string> {
  return vi.waitFor(async () => {
    const output = await shell(commands);
    expect(missingLines(outputOf(page, example), output), output).toEqual([]);
    return output;
  }, PATIENTLY);
}

test.each([
  ['docs/production.md', 'check'],
  ['docs/monitoring.md', 'status'],
  ['docs/production.md', 'user'],
])('%s shows the real output of "%s"', LIMIT, async (page, example) => {
  await untilShown(page, example);
});

test('Prometheus accepts the configuration, and its token opens only the metrics', LIMIT, async () => {
  needs('prometheus');
  project.write('prometheus.yml', blockOf('docs/monitoring.md', 'prometheus'));
  project.write('alerts.yml', textOf('conf/alerts.yml'));
  project.write('vedette-token', 'token\n');
  expect(await shell('promtool check config prometheus.yml')).toContain('SUCCESS');
  const headers = { authorization: `Basic ${btoa('prometheus:token')}` };
  expect(await members.statusOf(1, '/metrics', { headers })).toBe(200);
  for (const path of ['/', '/status.json', '/metrics/../status.json'])
    expect(await members.statusOf(1, path, { headers })).toBe(401);
});

test('the scope of a scrape selects all servers, the own one, or only the proxy', LIMIT, async () => {
  const headers = { authorization: `Basic ${btoa('prometheus:secret')}` };
  const scrape = async (query: string): Promise<string> =>
    (await fetch(`http://${members.hostOf(2)}:${members.port + 2000}/metrics${query}`, { headers })).text();
  const serversIn = async (query: string, metric: string): Promise<string[]> => [
    ...new Set((await scrape(query)).match(new RegExp(`(?<=^redis_${metric}{addr=")[^"]+`, 'gm'))),
  ];
  await clientAt(members, 1).set('scraped', 1);
  await expect.poll(() => serversIn('', 'db_keys'), LIMIT).toHaveLength(3);
  for (const metric of ['db_keys', 'commands_total', 'instance_info'])
    await expect
      .poll(() => serversIn('?scope=member', metric), LIMIT)
      .toEqual([`${members.hostOf(2)}:${members.port + 10_000}`]);
  await clientAt(members, 1).del('scraped');
  expect(await scrape('?scope=member')).toMatch(/^vedette_health [^]*^vedette_proxy_has_master 1/m);
  expect(new Set((await scrape('?scope=proxy')).match(/^[a-z]+_[a-z]+/gm))).toEqual(
    new Set(['vedette_proxy']),
  );
  expect(await members.statusOf(2, '/metrics?scope=other', { headers })).toBe(400);
});

test('the group goes back to the moment before FLUSHALL', LIMIT, async () => {
  const client = clientAt(members, 1);
  await client.mset('order:1', 'paid', 'order:2', 'open');
  const writtenMs = Date.now();
  await vi.waitFor(async () => {
    const { windows } = JSON.parse(await shell('vedette backups /backup --json')) as {
      windows: { toMs: number }[];
    };
    expect(windows.at(-1)?.toMs).toBeGreaterThan(writtenMs);
  }, PATIENTLY);
  await shell('vedette backup a.example --to /backup');
  expect(await shell(blockOf(BACKUPS, 'verify'))).toContain('Verified');

  await client.flushall();
  const [moment] = /--until \S+/.exec(await untilShown(BACKUPS, 'list'))!;
  const atMoment = (example: string): string => blockOf(BACKUPS, example).replace(/--until \S+/, moment);
  await untilShown(BACKUPS, 'dry run', atMoment('dry run'));
  expect(await client.dbsize()).toBe(0);
  await shell(atMoment('go back'));
  expect(await client.mget('order:1', 'order:2')).toEqual(['paid', 'open']);
});

// This test comes last, because it leaves a member dead.
test(
  'the program of each language counts through its proxy, before and after a failover',
  LIMIT,
  async () => {
    needs('redis-py', 'redigo', 'redis-rb');
    expect(await shell(blockOf(CONNECT, 'users'))).toBe('OK\nOK\n');
    const environment = project.environment({ VEDETTE_DIR: project.directory });
    await startCommand(`env ${localized(blockOf(CONNECT, 'proxy'))}`, environment, /\S/);
    await expect.poll(() => clientAt(members, PROXY_NUMBER).ping(), PATIENTLY).toBe('PONG');
    for (const [example, file] of PROGRAMS)
      project.write(
        file,
        example === null
          ? textOf(`test/integration/client-programs/${file}`)
          : localized(blockOf(CONNECT, example)),
      );
    const commands = [
      blockOf(CONNECT, 'url'),
      ...PROGRAMS.map(([, file, runner]) => `${runner} ${file}`),
    ].join('\n');

    expect(await shell(commands)).toBe('1\n2\n3\n4\n5\n6\n');
    await members.stop((await masterOf(members, 1)).number, 'SIGKILL');
    expect(await shell(commands)).toBe('7\n8\n9\n10\n11\n12\n');
  },
);
