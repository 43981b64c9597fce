/** What the status says in a split brain, a stuck failover and a total outage, and what a monitor remembers meanwhile. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { ReplyError } from '../../../../src/client/reply.js';
import { headlineOf } from '../../../../src/operations/monitoring/status-headline.js';
import { Monitor } from '../../../../src/operations/monitoring/live/monitor.js';
import type { Status } from '../../../../src/operations/monitoring/model/status.js';
import type { Target } from '../../../../src/operations/monitoring/reading/topology-survey.js';
import { healthOf } from '../../../../src/operations/monitoring/web/health.js';
import { scrapeTopology } from '../../../../src/operations/monitoring/web/metrics.js';
import { Bench, NAME, type Layout } from '../../../simulation/verdict/bench.js';
import { advanceWithPromises } from '../../../simulator/commands/command-line.js';
import { printed } from '../../../support/printed-status.js';
import { flawsOfWording } from '../../../support/status-wording.js';

const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

function started(layout: Partial<Layout> = {}, lines: string[] = []): Bench {
  const usual = { mode: 'sentinel', isDurable: false, isFast: false, replicas: 2, voters: 3 } as const;
  const bench = new Bench({ ...usual, login: 'none', hosts: null, ...layout }, 1);
  bench.start(() => lines);
  expect(bench.asClient('SET', 'key', '1')).toBe('OK');
  bench.world.advance(3000);
  return bench;
}

async function statusOf(bench: Bench, target?: Target): Promise<Status> {
  const status = await bench.status(target);
  expect([...flawsOfWording(status)]).toEqual([]);
  return status;
}

const flat = (status: Status): string => printed(status).replace(/\s+/g, ' ');
const pass = (bench: Bench, ms: number): Promise<void> => advanceWithPromises(bench.world.virtualWorld, ms);

async function watching(bench: Bench, named?: readonly string[]): Promise<Monitor> {
  const monitor = new Monitor(bench.world.virtualWorld.createProcess('watch'), bench.targetOf(named), [
    'vedette-cli',
  ]);
  onTestFinished(() => monitor.stop());
  await Promise.all([monitor.start(), pass(bench, 2000)]);
  return monitor;
}

function cutOff(bench: Bench, names: readonly string[]): void {
  bench.network.partition(
    names,
    bench.names.filter((name) => !names.includes(name)),
  );
}

describe('two masters that accept writes', () => {
  test('are the first line, also for metrics and health checks, with what healing discards', async () => {
    const bench = started();
    cutOff(bench, ['server-1', 'sentinel-1']);
    bench.world.advance(15_000);
    const [former, present] = ['server-1', bench.master!].map((name) => bench.addressOf(name));
    const status = await statusOf(bench, bench.targetOf(['sentinel-1']));
    expect(flat(status)).toContain(
      `AT RISK: Split brain: ${former} and ${present} are masters and accept writes.`,
    );
    expect(status.causes[0].reason).toContain(`the writes that only ${former} has will be lost`);
    expect(status.causes[0].reason).toContain(
      `clients that ask ${bench.addressOf('sentinel-1')} are sent there`,
    );
    expect(status.causes[0].actions.map(({ effect }) => effect)).toEqual(['discards']);
    expect(healthOf(status, 'failover', new URLSearchParams({ name: NAME }))[0]).toBe(503);
    const monitor = await watching(bench);
    const metrics = await scrapeTopology(monitor.status, monitor.survey.readings).text();
    expect(metrics).toContain('vedette_findings{code="split-brain"} 1');
    expect(metrics).toContain(`vedette_survives_one_failure{name="${NAME}"} 0`);
  });

  test.each([
    ['maxmemory', 1],
    ['maxclients', 1],
  ])('stay a split brain when the former one reaches %s', async (setting, value) => {
    const bench = started();
    bench.call('server-3', 'REPLICAOF', 'NO', 'ONE');
    bench.call('server-3', 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    bench.world.advance(12_000);
    bench.call('server-3', 'CONFIG', 'SET', setting, value);
    expect(flat(await statusOf(bench))).toMatch(/^AT RISK: .*Split brain: /);
  });

  test('are no split brain if the former one refuses writes', async () => {
    const bench = started();
    bench.call('server-1', 'CONFIG', 'SET', 'min-replicas-to-write', 1, 'min-replicas-max-lag', 2);
    cutOff(bench, ['server-1']);
    bench.world.advance(15_000);
    expect((await statusOf(bench)).findings.map(({ code }) => code)).not.toContain('split-brain');
  });

  test('are found in a cluster, while the former master has not noticed its isolation', async () => {
    const bench = started({ mode: 'cluster' });
    bench.call('server-1', 'CONFIG', 'SET', 'cluster-node-timeout', 60_000);
    cutOff(bench, ['server-1']);
    bench.world.advance(8000);
    expect(flat(await statusOf(bench))).toMatch(/^AT RISK: Split brain: /);
  });
});

test("a cluster's master that was cut off is named, and no new replica is advised for its shard", async () => {
  const bench = started({ mode: 'cluster', replicas: 1 });
  cutOff(bench, ['server-1']);
  bench.world.advance(8000);
  const { causes } = await statusOf(bench);
  const isAbout = (name: string) => causes.filter(({ members }) => members.includes(bench.addressOf(name)));
  expect(isAbout('server-1')).toMatchObject([{ severity: 'at-risk' }]);
  expect(isAbout('server-2').flatMap(({ codes }) => codes)).not.toContain('no-replica');
});

describe('a failover that does not come has its reason, and its commands work', () => {
  const kill = (bench: Bench, ...names: string[]): void => names.forEach((name) => bench.world.kill(name));
  const returnLate = (bench: Bench): void => {
    kill(bench, ...SENTINELS, 'server-1');
    bench.world.advance(15_000);
    for (const name of SENTINELS) bench.world.restart(name);
  };
  const CASES: [string, Partial<Layout>, string[], (bench: Bench) => void, string, RegExp][] = [
    ['sentinels that were away', {}, [], returnLate, 'link down', /^SENTINEL FAILOVER \w+ ACCEPT-LOSS$/],
    [
      'the same without guards',
      {},
      ['data-loss-guards no'],
      returnLate,
      'link down',
      /^REPLICAOF NO ONE,SENTINEL/,
    ],
    [
      'too few sentinels',
      {},
      [],
      (bench) => kill(bench, 'sentinel-1', 'sentinel-2', 'server-1'),
      'only 1 sentinel would vote',
      /^SENTINEL FAILOVER \w+$/,
    ],
    [
      'too few sentinels of a durable group',
      { isDurable: true },
      [],
      (bench) => kill(bench, 'sentinel-1', 'sentinel-2', 'server-1'),
      'only 1 sentinel would vote',
      /^SENTINEL FAILOVER \w+$/,
    ],
    [
      'too few servers of a durable group',
      { isDurable: true },
      [],
      (bench) => kill(bench, 'server-1', 'server-2'),
      'passes over',
      /^SENTINEL FAILOVER \w+ ACCEPT-LOSS$/,
    ],
    [
      'too few masters',
      { mode: 'cluster' },
      [],
      (bench) => kill(bench, 'master-1', 'server-1'),
      'only 1 master would vote',
      /^CLUSTER FAILOVER TAKEOVER$/,
    ],
    [
      'replicas that may not fail over',
      { mode: 'cluster' },
      ['cluster-replica-no-failover yes'],
      (bench) => kill(bench, 'server-1'),
      'cluster-replica-no-failover is set',
      /^CLUSTER FAILOVER FORCE$/,
    ],
  ];

  test.each(CASES)('%s', async (_name, layout, lines, fault, reason, commands) => {
    const bench = started(layout, lines);
    fault(bench);
    bench.world.advance(15_000);
    const status = await statusOf(bench);
    const cause = status.causes.find(({ codes }) => codes.includes('stuck-failover'));
    expect(cause?.reason, printed(status)).toContain(reason);
    const sent = cause!.actions.flatMap((action) => {
      if (action.kind !== 'command') return [];
      const [, host, , port, ...words] = action.args;
      const name = bench.names.find((each) => bench.addressOf(each) === `${host}:${port}`)!;
      const hasFailedOver = bench.master !== null && bench.master !== 'server-1';
      if (!hasFailedOver) expect(bench.call(name, ...words)).not.toBeInstanceOf(ReplyError);
      bench.world.advance(3000);
      return words.join(' ');
    });
    expect(sent.join()).toMatch(commands);
    expect(['server-2', 'server-3']).toContain(bench.master);
    expect(bench.call(bench.master!, 'DBSIZE')).toBe(1);
  });
});

describe('while a sentinel runs a failover', () => {
  /** The leader waits for a promotion that cannot happen, because the master has no link to its replicas. */
  function withPendingSwitchover(): Bench {
    const bench = started();
    for (const name of SENTINELS) bench.call(name, 'SENTINEL', 'SET', NAME, 'failover-timeout', '180000');
    bench.network.partition(['server-1'], ['server-2', 'server-3']);
    bench.asClient('SET', 'key', '2');
    bench.world.send('sentinel-1', ['SENTINEL', 'FAILOVER', NAME, 'COORDINATED'], () => undefined);
    bench.world.advance(100);
    return bench;
  }

  test('no other failover is promised', async () => {
    const bench = withPendingSwitchover();
    // The master serves again, and the leader does not see that.
    bench.network.partition(['sentinel-1'], ['server-1']);
    bench.call('server-1', 'FAILOVER', 'ABORT');
    const { groups } = await statusOf(bench);
    expect(groups[0].verdict.unchecked).toContain(
      `whether the failover that ${bench.addressOf('sentinel-1')} is running will succeed`,
    );
  });

  test('the forced failover goes to another sentinel', async () => {
    const bench = withPendingSwitchover();
    // The leader never sees ODOWN, like a sentinel that does not give way.
    bench.call('sentinel-1', 'SENTINEL', 'SET', NAME, 'quorum', '4');
    bench.world.kill('server-1');
    bench.world.advance(25_000);
    const cause = (await statusOf(bench)).causes.find(({ codes }) => codes.includes('stuck-failover'));
    expect(cause?.reason).toContain(`${bench.addressOf('sentinel-1')} is still running a failover`);
    const [host] = bench.addressOf('sentinel-2').split(':');
    expect(cause?.commands).toEqual([expect.stringMatching(`-h ${host} .*SENTINEL FAILOVER`)]);
  });
});

test('sentinels in TILT mode are waited for, and not overruled', async () => {
  const bench = started();
  for (const name of SENTINELS) bench.world.pause(name);
  bench.world.advance(4000);
  for (const name of SENTINELS) bench.world.resume(name);
  bench.world.kill('server-1');
  bench.world.advance(3000);
  const cause = (await statusOf(bench)).causes.find(({ codes }) => codes.includes('stuck-failover'));
  expect(cause).toMatchObject({ advice: [expect.stringContaining('TILT')], commands: [] });
});

describe('a server that answers', () => {
  test.each([
    ['standalone', 'Sentinels monitor'],
    ['sentinel', 'it is not a sentinel'],
    ['cluster', 'it is not a cluster node'],
  ] as const)('is not down if it is read as %s', async (mode, text) => {
    const bench = started();
    const status = await statusOf(bench, { ...bench.targetOf(['server-1']), mode });
    expect(status.health).toBe('at-risk');
    expect(flat(status).toLowerCase()).toContain(text.toLowerCase());
  });

  test('is said to have no sentinels only if none is connected', async () => {
    const bench = started();
    for (const name of SENTINELS) bench.world.kill(name);
    bench.world.advance(100);
    const status = await statusOf(bench, { ...bench.targetOf(['server-1']), mode: 'standalone' });
    expect(headlineOf(status, 0)[0]).toBe(
      `${bench.addressOf('server-1')} is a Vedette server without sentinels.`,
    );
  });
});

test('every address that was tried is named', async () => {
  const bench = started({ voters: 5 });
  const typo = { host: bench.hostOf('sentinel-1').address, port: 1 };
  const target = bench.targetOf();
  expect(flat(await statusOf(bench, { ...target, seeds: [...target.seeds, typo] }))).toContain(
    `${typo.host}:1)`,
  );
  for (const name of bench.voters) bench.world.kill(name);
  const [headline] = headlineOf(await statusOf(bench), 0);
  expect(bench.voters.filter((name) => !headline.includes(bench.addressOf(name)))).toEqual([]);
});

test('a wrong --name gets the names that the sentinels have', async () => {
  const bench = started();
  expect(flat(await statusOf(bench, { ...bench.targetOf(), name: 'typo' }))).toContain(
    `The sentinels monitor ${NAME}.`,
  );
});

test('a group with its own password gets no advice that removes it', async () => {
  const bench = started();
  bench.world.add({
    name: 'other',
    host: 'other',
    kind: 'server',
    port: 6379,
    lines: ['bind *', 'requirepass word'],
    logLevel: 'nothing',
  });
  for (const name of SENTINELS) {
    bench.call(name, 'SENTINEL', 'MONITOR', 'locked', bench.world.address('other'), 6379, 2);
    bench.call(name, 'SENTINEL', 'SET', 'locked', 'auth-pass', 'word');
  }
  bench.world.advance(5000);
  const status = await statusOf(bench);
  expect(flat(status)).toContain('This command has no login for the group locked');
  expect(JSON.stringify(status)).not.toContain('requirepass');
});

describe('a monitor', () => {
  test('shows the servers without any sentinel, and finds the group again through sentinels that it was not given', async () => {
    const bench = started();
    const monitor = await watching(bench, ['sentinel-1']);
    for (const name of SENTINELS) bench.world.kill(name);
    await pass(bench, 25_000);
    const { status } = monitor;
    expect([...flawsOfWording(status)]).toEqual([]);
    expect(status.members.map(({ role, state }) => `${role} ${state}`)).toEqual([
      ...['master up', 'replica up', 'replica up'],
      ...SENTINELS.map(() => 'sentinel down'),
    ]);
    expect(flat(status)).toMatch(
      /^DOWN: \S+ \S+ and \S+ are down since 00:00\. Clients that need the sentinels/,
    );
    for (const name of SENTINELS.slice(1)) bench.world.restart(name);
    await pass(bench, 5000);
    expect(monitor.status.health, printed(monitor.status)).toBe('healthy');
  });

  test('names a split brain in the headline while all sentinels are down', async () => {
    const bench = started();
    const monitor = await watching(bench);
    for (const name of SENTINELS) bench.world.kill(name);
    bench.call('server-2', 'REPLICAOF', 'NO', 'ONE');
    await pass(bench, 3000);
    expect(headlineOf(monitor.status, 0).join(' ')).toContain('Split brain');
  });

  test('shows the nodes of a cluster that has failed completely', async () => {
    const bench = started({ mode: 'cluster' });
    const monitor = await watching(bench, ['server-1']);
    for (const name of bench.names) bench.world.kill(name);
    await pass(bench, 12_000);
    expect(monitor.status.health).toBe('down');
    expect(monitor.status.members.map(({ state }) => state)).toEqual(bench.names.map(() => 'down'));
  });

  test.each(['sentinel', 'cluster'] as const)(
    'keeps the time of a death when the voters restart, and a new status names none (%s)',
    async (mode) => {
      const bench = started({ mode });
      const monitor = await watching(bench);
      const sinceIn = ({ members }: Status) =>
        members.find(({ address }) => address === bench.addressOf('server-3'))!.downSinceMs;
      bench.world.kill('server-3');
      await pass(bench, 5000);
      const sinceMs = sinceIn(monitor.status)!;
      expect(Math.abs(sinceIn(await bench.status())! - sinceMs)).toBeLessThan(2000);
      for (const name of mode === 'sentinel'
        ? SENTINELS
        : bench.names.filter((each) => each !== 'server-3')) {
        if (mode === 'cluster') bench.call(name, 'CLUSTER', 'SAVECONFIG');
        bench.world.kill(name);
        bench.world.restart(name);
      }
      await pass(bench, 8000);
      expect(sinceIn(monitor.status)).toBe(sinceMs);
      expect(sinceIn(await bench.status())).toBeNull();
    },
  );

  test('gives each fact and each instance the time of its observation', async () => {
    const bench = started();
    const monitor = await watching(bench);
    bench.world.pause('server-3');
    await pass(bench, 5000);
    const { timeMs, members, causes } = monitor.status;
    const ages = [...members, ...causes.flatMap(({ evidence }) => evidence)].map(
      ({ observedMs }) => timeMs - observedMs!,
    );
    expect(ages.length).toBeGreaterThan(members.length);
    expect(ages.filter((ageMs) => !(ageMs >= 0 && ageMs < 4000))).toEqual([]);
  });

  test('keeps an aborted switchover apart from a later crash, whose title has its name, time and epoch', async () => {
    const bench = started({ replicas: 1 });
    const monitor = await watching(bench);
    bench.network.partitionOneWay(['server-2'], ['server-1']);
    bench.world.send('sentinel-1', ['SENTINEL', 'FAILOVER', NAME], () => undefined);
    await pass(bench, 3000);
    bench.network.heal();
    await pass(bench, 8000);
    bench.world.kill('server-1');
    await pass(bench, 5000);
    const [former, successor] = bench.servers.map((name) => bench.addressOf(name));
    expect(monitor.failovers.map(({ title }) => title)).toEqual([
      `${NAME}: the switchover from ${former} was aborted`,
      expect.stringMatching(`^${NAME}: ${former} was replaced by ${successor} in [\\d.]+ s \\(epoch 2\\)$`),
    ]);
    expect(monitor.failovers[1].totalMs).toBeLessThan(3000);
  });
});
