/** What `vedette status` says when a data-loss guard blocks, and that its overrides work. */
import { describe, expect, test } from 'vitest';
import { ReplyError } from '../../../../src/client/reply.js';
import type { Cause, Status } from '../../../../src/operations/monitoring/model/status.js';
import { Bench, NAME, type Layout } from '../../../simulation/verdict/bench.js';
import { printed } from '../../../support/printed-status.js';
import { flawsOfWording } from '../../../support/status-wording.js';

const OFF = ['data-loss-guards no'];
const STOCK = [...OFF, 'aof-resume-replication no'];
const KEYS = 200;

function started(layout: Partial<Layout>, serverLines: string[] = [], sentinelLines: string[] = []): Bench {
  const usual = { mode: 'sentinel', isDurable: false, isFast: false, replicas: 1, voters: 3 } as const;
  const bench = new Bench({ ...usual, login: 'none', hosts: null, ...layout }, 1);
  bench.start((name) => (name.startsWith('sentinel') ? sentinelLines : serverLines));
  write(bench, 'server-1', 'old');
  bench.world.advance(11_000);
  return bench;
}

function write(bench: Bench, name: string, prefix: string, count = KEYS): void {
  const pairs = Array.from({ length: count }, (_, index) => [`{06S}${prefix}${index}`, 1]);
  expect(bench.call(name, 'MSET', ...pairs.flat())).toBe('OK');
  bench.world.advance(50);
}

/** Stops a server, deletes its snapshot, and starts it again with an edited configuration. */
function restartEmpty(bench: Bench, name: string, edit = (text: string): string => text): void {
  const { world } = bench;
  const { disk } = bench.hostOf(name);
  const { configPath } = world.member(name);
  world.kill(name);
  disk.removeTree(`/${name}/dump.rdb`);
  disk.put(configPath, edit(disk.text(configPath)!));
  world.restart(name);
  world.advance(100);
}

async function statusOf(bench: Bench): Promise<Status> {
  const status = await bench.status();
  expect([...flawsOfWording(status)]).toEqual([]);
  return status;
}

function blockIn(status: Status): Cause {
  const blocks = status.causes.filter(({ codes }) => codes.includes('blocked-by-guard'));
  expect(blocks, printed(status)).toHaveLength(1);
  return blocks[0];
}

/** Runs the commands of a cause that have this effect, and returns their words. */
function follow(bench: Bench, { actions }: Cause, effect: 'repairs' | 'discards'): string[] {
  return actions.flatMap((action) => {
    if (action.kind !== 'command' || action.effect !== effect) return [];
    const [, host, , port, ...words] = action.args;
    const name = bench.names.find((each) => bench.addressOf(each) === `${host}:${port}`)!;
    expect(bench.call(name, ...words)).not.toBeInstanceOf(ReplyError);
    return words.join(' ');
  });
}

const replicaOf = (bench: Bench, name: string): string =>
  `REPLICAOF ${bench.addressOf(name).replace(':', ' ')}`;
const effectsIn = ({ causes }: Status): string[] =>
  causes.flatMap(({ actions }) => actions.map(({ effect }) => effect));
const codesIn = ({ findings }: Status): string[] => findings.map(({ code }) => code);

describe('a master that has lost data', () => {
  test.each(['sentinel', 'cluster'] as const)(
    'is refused, and nothing needs an override (%s)',
    async (mode) => {
      const bench = started({ mode });
      for (const name of bench.voters.slice(-2)) bench.world.kill(name);
      restartEmpty(bench, 'server-1');
      bench.world.advance(4000);
      const status = await statusOf(bench);
      const block = blockIn(status);
      expect(block).toMatchObject({ severity: 'down', members: [bench.addressOf('server-2')] });
      expect(block.reason).toContain('it is empty');
      expect(codesIn(status)).not.toContain('unreachable-address');
      expect(follow(bench, block, 'discards')).toEqual([]);
      bench.world.advance(10_000);
      expect(bench.call('server-2', 'DBSIZE')).toBe(0);
      expect(codesIn(await statusOf(bench))).not.toContain('blocked-by-guard');
    },
  );

  test('is not called unreachable if only the sentinels notice the loss', async () => {
    const bench = started({}, STOCK);
    for (const name of bench.voters.slice(1)) bench.world.kill(name);
    restartEmpty(bench, 'server-1', (text) => `${text}\nrepl-diskless-sync-delay 60\n`);
    bench.world.advance(2000);
    const status = await statusOf(bench);
    expect(status.groups[0].verdict.outage).toBe('it lacks data that a replica has');
    expect(codesIn(status)).toContain('data-differ');
    expect(codesIn(status)).not.toContain('unreachable-address');
  });

  test('does not get the only copy as a replica without a warning', async () => {
    const bench = started({}, STOCK);
    const heal = bench.network.partition('server-1');
    bench.world.until(() => bench.master === 'server-2');
    bench.world.advance(1000);
    restartEmpty(bench, 'server-2', (text) => text.replace(/^replicaof .*$/m, ''));
    write(bench, 'server-2', 'new', 5);
    bench.world.advance(80_000);
    heal();
    bench.world.advance(20_000);
    const status = await statusOf(bench);
    const block = blockIn(status);
    expect(block).toMatchObject({ severity: 'at-risk', members: [bench.addressOf('server-1')] });
    expect(block.reason).toContain('it has data that the master has lost');
    expect(follow(bench, block, 'discards')).toEqual([replicaOf(bench, 'server-2')]);
    bench.world.advance(4000);
    expect((await statusOf(bench)).health).toBe('healthy');
  });
});

test('a restarted master that waits for its replicas is not said to load', async () => {
  const bench = started({});
  bench.world.kill('server-2');
  restartEmpty(bench, 'server-1');
  expect((await statusOf(bench)).groups[0].verdict.outage).toContain(
    'waits for a replica to confirm its data',
  );
});

test('a replica that cannot save what its master has lost names the error', async () => {
  const bench = started({}, ['replica-priority 0', 'repl-diskless-load swapdb', 'save 3600 1']);
  bench.hostOf('server-2').disk.faults.add({ operation: 'write', code: 'ENOSPC', path: '/server-2/' });
  restartEmpty(bench, 'server-1');
  bench.world.advance(15_000);
  const block = blockIn(await statusOf(bench));
  expect([block.title, block.reason]).toEqual([
    expect.stringContaining('cannot save'),
    expect.stringContaining('/server-2/'),
  ]);
  const alone = await bench.status({ ...bench.targetOf(['server-2']), mode: 'standalone' });
  expect(blockIn(alone).reason).toBe(block.reason);
  expect(follow(bench, block, 'discards')).toEqual(['CONFIG SET data-loss-guards no']);
  bench.world.advance(1000);
  expect(bench.call('server-2', 'DBSIZE')).toBe(0);
});

describe('a replica that lacks the data', () => {
  test('is no successor if it is a former master, until ACCEPT-LOSS', async () => {
    const bench = started({}, ['appendonly yes']);
    bench.world.kill('server-1');
    bench.world.until(() => bench.master === 'server-2');
    write(bench, 'server-2', 'new');
    bench.world.advance(3000);
    bench.world.kill('server-2');
    bench.world.advance(3000);
    bench.world.restart('server-1');
    bench.world.advance(15_000);
    const status = await statusOf(bench);
    expect(status.groups[0].verdict).toMatchObject({
      successor: null,
      refused: [{ reason: 'it has not replicated since it was replaced as master' }],
    });
    expect(status.causes[0].actions).toMatchObject([{ kind: 'start', effect: 'repairs' }]);
    expect(follow(bench, blockIn(status), 'discards')).toEqual([`SENTINEL FAILOVER ${NAME} ACCEPT-LOSS`]);
    expect(bench.master).toBe('server-1');
  });

  test.each([
    ['guarded sentinels and servers', 'sentinel', [], [], `SENTINEL FAILOVER ${NAME} ACCEPT-LOSS`],
    ['guarded sentinels', 'sentinel', STOCK, [], `SENTINEL FAILOVER ${NAME} ACCEPT-LOSS`],
    ['guarded servers', 'sentinel', [], OFF, 'CONFIG SET data-loss-guards no'],
    ['a cluster', 'cluster', [], [], 'CLUSTER FAILOVER FORCE'],
  ] as const)(
    'takes over only after the override, with %s',
    async (_, mode, servers, sentinels, override) => {
      const bench = started({ mode }, [...servers], [...sentinels]);
      bench.world.kill('server-1');
      restartEmpty(bench, 'server-2');
      bench.world.advance(15_000);
      const status = await statusOf(bench);
      expect(status.groups[0].verdict.successor).toBeNull();
      expect(bench.master).not.toBe('server-2');
      expect(follow(bench, blockIn(status), 'discards')).toEqual([override]);
      bench.world.advance(15_000);
      expect(bench.master).toBe('server-2');
    },
  );
});

describe("another server at a replica's address", () => {
  function reused(hasReplica: boolean): Bench {
    const bench = started({ replicas: 2 }, STOCK);
    const { world } = bench;
    restartEmpty(bench, 'server-3', (text) => text.replace(/^replicaof .*$/m, ''));
    write(bench, 'server-3', 'theirs', 50);
    if (!hasReplica) {
      bench.call('server-3', 'SAVE');
      world.kill('server-3');
      world.restart('server-3');
    }
    const lines = ['port 6379', 'bind *', 'save ""', replicaOf(bench, 'server-3')];
    if (hasReplica)
      world.add({ name: 'theirs', host: 'theirs', kind: 'server', port: 6379, lines, logLevel: 'nothing' });
    world.advance(15_000);
    return bench;
  }

  async function blockOfStranger(bench: Bench): Promise<Cause> {
    const status = await statusOf(bench);
    const stranger = bench.addressOf('server-3');
    expect(status.health).toBe('healthy');
    expect(JSON.stringify([status.members, status.groups])).not.toContain(stranger);
    expect(status.findings.filter(({ members }) => members.includes(stranger))).toHaveLength(1);
    return blockIn(status);
  }

  test('is only forgotten if it belongs to another group', async () => {
    const bench = reused(true);
    expect(effectsIn(await statusOf(bench))).not.toContain('discards');
    const block = await blockOfStranger(bench);
    expect(block.reason).toContain('replicas of its own');
    expect(follow(bench, block, 'repairs')).toHaveLength(3);
    bench.world.advance(15_000);
    expect(codesIn(await statusOf(bench))).not.toContain('blocked-by-guard');
    expect(bench.call('server-3', 'DBSIZE')).toBe(50);
  });

  test('joins by a discarding command if its data are unknown', async () => {
    const bench = reused(false);
    const block = await blockOfStranger(bench);
    expect(follow(bench, block, 'repairs')).toEqual([]);
    expect(follow(bench, block, 'discards')).toEqual([replicaOf(bench, 'server-1')]);
    bench.world.advance(3000);
    expect((await statusOf(bench)).groups[0].replicas).toHaveLength(2);
  });

  test('is forgotten after the announcement is corrected if it is the master', async () => {
    const bench = started({});
    bench.network.names.set('gateway', bench.hostOf('server-1').address);
    const announce = (host: string, port: number): void => {
      bench.call('server-2', 'CONFIG', 'SET', 'replica-announce-ip', host, 'replica-announce-port', port);
      bench.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'replica');
      bench.world.advance(15_000);
    };
    for (const name of bench.voters) {
      const sentinel = bench.world.sentinel(name);
      // The name hides the address from the sentinel, as a gateway does.
      const alias = { host: 'gateway', ip: 'gateway', port: bench.portOf('server-1') };
      sentinel.addReplica(sentinel.masters.get(NAME)!, alias, true);
    }
    announce('gateway', bench.portOf('server-1'));
    const { causes } = await statusOf(bench);
    expect(causes).toHaveLength(1);
    expect(causes[0].advice.join()).toMatch(/Correct replica-announce-ip.*Then remove/);
    announce('', 0);
    const block = blockIn(await statusOf(bench));
    expect(block.advice.join()).not.toContain('replica-announce-ip');
    expect(follow(bench, block, 'repairs')).toHaveLength(3);
    expect(codesIn(await statusOf(bench))).not.toContain('blocked-by-guard');
  });
});

describe('the warnings about an empty restart', () => {
  test.each([
    ['are dropped with guards', [], null],
    ['advise the guards where they are off', OFF, 'data-loss-guards yes'],
    ['stay if no replica may take over', ['replica-priority 0'], 'appendonly yes'],
  ])('%s', async (_, lines, setting) => {
    const bench = started({}, lines);
    const finding = (await statusOf(bench)).findings.find(({ code }) => code === 'no-persistence');
    expect(finding?.commands[0].split('CONFIG SET ')[1] ?? null).toBe(setting);
    for (const name of ['sentinel-2', 'sentinel-3', 'server-1']) bench.world.kill(name);
    bench.world.advance(3000);
    const status = await statusOf(bench);
    const causes = status.causes.filter(({ isAbsence }) => isAbsence);
    // One sentinel cannot fail over, so the guards would only save the replica's data in a file.
    expect(effectsIn({ ...status, causes })).toContain('discards');
  });
});
