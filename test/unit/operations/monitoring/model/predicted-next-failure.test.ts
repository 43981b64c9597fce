/** The status promises no failure that a group would not survive, and gives no step that would harm it. */
import { expect, test } from 'vitest';
import { DISK_CHECK_MS, HEARTBEAT_MS } from '../../../../../src/member/timeouts.js';
import { assess } from '../../../../../src/operations/monitoring/model/assess-topology.js';
import type { Status } from '../../../../../src/operations/monitoring/model/status.js';
import type {
  InstanceResponse,
  Reading,
  Readings,
} from '../../../../../src/operations/monitoring/reading/instance-responses.js';
import { scrapeTopology } from '../../../../../src/operations/monitoring/web/metrics.js';
import { targetOfMembers } from '../../../../../src/operations/monitoring/reading/member-probe-target.js';
import { parseMemberName, shortName } from '../../../../../src/member/model/member-list.js';
import { Bench } from '../../../../simulation/verdict/bench.js';
import { readingsAt, statusAt } from '../../../../simulation/verdict/served-experiment.js';
import { printed } from '../../../../support/printed-status.js';
import { call, formed, THREE } from '../../../../support/served-calls.js';

const flat = (status: Status): string => printed(status).replace(/\s+/g, ' ');
const assessed = (readings: Readings): Status => assess(readings, ['vedette-cli']);

function started(): Bench {
  const layout = { isFast: false, isDurable: false, replicas: 2, voters: 3, hosts: null };
  const bench = new Bench({ ...layout, mode: 'sentinel', login: 'password' }, 1);
  bench.start(() => []);
  return bench;
}

function edited(readings: Readings, edit: (reading: Reading) => Reading): Readings {
  return { ...readings, byAddress: new Map([...readings.byAddress].map(([key, each]) => [key, edit(each)])) };
}

function withAnswers(
  readings: Readings,
  edit: (answer: InstanceResponse) => Partial<InstanceResponse>,
): Readings {
  return edited(readings, (each) => ({
    ...each,
    response: each.response && { ...each.response, ...edit(each.response) },
  }));
}

test.each([
  ['a group', THREE],
  ['a cluster', { members: 'abcdefghi'.split(''), isCluster: true }],
])(
  'a member of %s that cannot write its folder does not count, although its parts can',
  async (_, options) => {
    const world = formed(options);
    const victim = options.members.find((host) => !world.masters.includes(host))!;
    world.virtualWorld.host(victim).disk.faults.add({ operation: 'open', code: 'ENOENT', path: 'check.tmp' });
    world.advance(DISK_CHECK_MS + HEARTBEAT_MS + 500);
    expect((await statusAt(world, 'a')).causes).toMatchObject([
      { severity: 'at-risk', title: 'A member has lost its files' },
    ]);
  },
);

test('a shared machine holds the majority while another member is down', async () => {
  const world = formed({ members: 'abcde'.split('') });
  const status = async (): Promise<Status> =>
    assessed(
      await readingsAt(world, 'a', [], (report) => {
        const host = shortName(report.name);
        return { ...report, machine: host < 'c' ? 'node' : host };
      }),
    );
  expect(flat(await status())).toMatch(/^HEALTHY.*the others keep the majority/);
  world.kill('e');
  world.advance(3000);
  expect(flat(await status())).toMatch(
    /^AT RISK.*a, b fail together, and no writes are possible\. Bring back/,
  );
});

test.each([
  ['loading its', false],
  ['copying the', true],
])('a replica that is %s data is one cause, and is not to be restarted', async (verb, isEmpty) => {
  const world = formed();
  call(world, 'a', 'EVAL', "for i = 1, 1000 do redis.call('SET', i, i) end", '0');
  world.advance(1500);
  world.kill('c');
  if (isEmpty) world.loseDisk('c');
  world.start('c', {
    ...THREE,
    directives: ['key-load-delay 100000', 'loading-process-events-interval-bytes 1024'],
  });
  world.advance(6000);
  const status = await statusAt(world, 'a');
  expect(status.causes.filter(({ severity }) => severity !== 'advice')).toMatchObject([
    { title: `A replica is ${verb} data`, members: ['c'] },
  ]);
  expect(flat(status)).not.toMatch(/replica-priority|no link/);
});

test('a former master whose server is loading is not to be restarted', async () => {
  const directives = ['key-load-delay 100000', 'loading-process-events-interval-bytes 1024'];
  const world = formed({ ...THREE, directives });
  call(world, 'a', 'EVAL', "for i = 1, 1000 do redis.call('SET', i, i) end", '0');
  world.advance(1500);
  world.killComponent('a', 'server');
  world.advance(8000);
  const status = await statusAt(world, 'c');
  expect(status.causes).toMatchObject([{ title: 'A replica is loading its data', members: ['a'] }]);
  expect(flat(status)).not.toMatch(/disagree|Restart/);
});

test('a trial that is older than a member does not ask for rights', async () => {
  const readings = withAnswers(await readingsAt(formed(), 'a'), ({ checks }) => {
    const own = new Map(checks.selfChecks);
    if (own.has(''))
      own.set(
        '',
        own.get('')!.filter(({ subject }) => subject === 'file'),
      );
    return { checks: { ...checks, selfChecks: own } };
  });
  expect(assessed(readings).causes).toMatchObject([{ codes: ['unchecked'], advice: ['Check again.'] }]);
});

test('an election that waits for a slow disk is no reason to give up writes', async () => {
  const world = formed();
  world.virtualWorld.host('b').disk.syncLatency = 4000;
  world.kill('a');
  world.advance(20_000);
  const text = flat(await statusAt(world, 'c'));
  expect(text).toContain('The group waits for a slow or failing disk at b.');
  expect(text).not.toMatch(/may lack|empty (folder|data directory)|accept-loss/);
});

test('with everysec a group whose master has a hanging disk is at risk', async () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'], directives: ['appendfsync everysec'] });
  world.advance(2000);
  world.virtualWorld.host('a').disk.faults.hang('.aof');
  world.advance(20_000);
  expect(await statusAt(world, 'b')).toMatchObject({
    health: 'at-risk',
    outlook: 'The group is available, but may not survive another failure.',
  });
});

test('a certificate near its end needs no restart of a member', async () => {
  const readings = await readingsAt(formed(), 'a');
  const line = `use=server,valid_until=${new Date(readings.timeMs + 86_400_000).toISOString()}`;
  const status = assessed(
    withAnswers(readings, ({ info }) => ({ info: new Map(info).set('certificate0', line) })),
  );
  expect(status.causes).toMatchObject([
    { advice: ['The members reload the file of --cert without a restart.'], commands: [] },
  ]);
});

test('TLS files that the next start would fail with are one cause', async () => {
  const reason = 'The key does not belong to the certificate.';
  const readings = withAnswers(await readingsAt(formed(), 'a'), ({ info }) => ({
    info: new Map(info).set('tls_files_refused', reason),
  }));
  expect(assessed(readings).causes).toMatchObject([
    { codes: ['certificate'], members: ['a', 'b', 'c'], reason: expect.stringContaining(reason) },
  ]);
});

test('a dead member has one series that is down, under its name', async () => {
  const world = formed();
  world.kill('c');
  world.advance(3000);
  const readings = await readingsAt(world, 'a');
  const text = await scrapeTopology(assessed(readings), readings).registry.metrics();
  expect(text.match(/^vedette_member_up.*/gm)).toEqual(
    ['"a"} 1', '"b"} 1', '"c"} 0'].map((end) => `vedette_member_up{addr=${end}`),
  );
});

test('servers whose members all give no report are still shown', async () => {
  const readings = await readingsAt(formed(), 'a');
  const list = { names: THREE.members.map((host) => parseMemberName(host)), witnesses: [], isCluster: false };
  const group = targetOfMembers(list, {}).group!();
  expect(flat(assessed({ ...readings, group }))).toContain('of a, b and c do not answer');
});

test('members get advice that lasts beyond their next start, and none that starts a server by hand', async () => {
  const world = formed();
  world.kill('c');
  world.start('c', { ...THREE, directives: ['maxmemory-policy allkeys-lru'] });
  world.until(() => world.isReady('c'), 30_000);
  const { causes } = await statusAt(world, 'a');
  expect(causes.flatMap(({ advice }) => advice)).toContain(
    'Set maxmemory-policy to noeviction in the --config file of c, and restart that member.',
  );
  world.kill('b');
  world.advance(3000);
  expect((await statusAt(world, 'a')).findings.flatMap(({ commands }) => commands)).toEqual([]);
});

test('the servers keep their password if all of them refuse this program', async () => {
  const bench = started();
  bench.observerLogin = {};
  const text = flat(await bench.status());
  expect(text).toContain('Give the password with --password.');
  expect(text).not.toContain('requirepass');
});

test('a member with another timeout is told its flag', async () => {
  const world = formed();
  world.kill('c');
  world.start('c', { ...THREE, downAfterMs: 2000 });
  world.until(() => world.isReady('c'), 30_000);
  expect(flat(await statusAt(world, 'a'))).toContain('Check --down-after of c');
});
