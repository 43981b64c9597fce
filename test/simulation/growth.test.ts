/**
 * Members, a sidecar and sentinels in virtual time go through rounds of client churn, failovers and reshardings, and nothing keeps
 * growing.
 *
 * That applies to every collection and directory. A deliberate history needs a limit in the product, and an entry here.
 */
import { expect, onTestFinished, test } from 'vitest';
import { ClientConnection } from '../../src/client/connection.js';
import { ScriptStore } from '../../src/proxy/script-store.js';
import { findGrowth, measureCollections, measureDirectories, type Sizes } from './bounded-growth.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../simulator/serve/served-world.js';
import { MASTER_NAME, SentinelWorld } from '../support/sentinel-world.js';
import { formed, LIMIT_MS, THREE, untilReady } from '../support/served-calls.js';
import { changeLayout, layoutAt, moveSlots, TWO_SHARDS, untilConverged } from '../support/sharded-group.js';
import { patch } from './mutations/patch.js';

/** Longer than the times for which closed links and sessions are kept. */
const REST_MS = 35_000;
const DIRECTIVES = ['session-timeout 30', 'slowlog-max-len 1', 'acllog-max-len 1'];

/** The collections that a run of this length does not fill, with the product's limit for one instance. */
const LIMITS: Readonly<Record<string, number>> = {
  'ScriptCache.scripts': 500,
  'ScriptCache.evictable': 500,
  'ScriptLookupCache.entries': 1024,
  'ScriptStore.evaluated': 500,
  'History.current.earlier': 64,
  'History.logged.earlier': 64,
  'History.ancestors': 32,
  'SlotMigrations.entries': 1000,
  'FailoverHistory.#steps': 1024,
  'FailoverHistory.#steps[]': 256,
  // For two sentinels. A server reports at most 8 histories.
  'GroupDatasetHistory.lineage': 64,
  'GroupDatasetHistory.lastReport.histories': 16,
  'GroupDatasetHistory.latest.histories': 16,
  'Replica.dataset.histories': 32,
  // The last import at three servers, if its source was removed before it had dropped its claim. The next move of those slots replaces it.
  'OpenSlotRecords.groups': 3,
  'OwnershipRecords.lastMoves': 2048,
  // Eight for each of two shards at three members.
  'AdaptiveHeartbeatTimeout.roundTripsMs': 48,
};
/** These follow the cached scripts, or a window of time. */
const DEPENDENT = /^(?:Closure\.|EncodedCall\.|LinkProbeHistory\.probes$|ForgottenNodes\.|ChunkPool\.)/;
/** A proxy asks the nodes in turn, so it needs some minutes until it has a connection to each. */
const WARM_UP_MS = 120_000;

class Deployment {
  readonly world: ServedWorld;
  readonly hosts: readonly string[];
  private readonly front: object;
  private round = 0;

  constructor(options: ServedOptions) {
    this.hosts = options.members;
    this.world = formed({ ...options, directives: DIRECTIVES });
    this.front = this.world.startSidecarProxy('sidecar', options);
    this.world.advance(1000);
  }

  /** Clients use names, channels, scripts and addresses that no earlier round has used, and then leave or crash. */
  churn(): void {
    const { world } = this;
    const name = `round-${++this.round}`;
    const script = `return redis.call('SET', KEYS[1], '${name}')`;
    const conversations = [
      [
        ['CLIENT', 'SETNAME', name],
        ['SET', name, '1', 'PX', '100'],
        ['EVAL', script, '1', 'key'],
      ],
      [['WATCH', name], ['MULTI'], ['SET', name, '1']],
      [['XREAD', 'BLOCK', '0', 'STREAMS', `${name}-stream`, '$']],
      [['BLPOP', `${name}-list`, '0']],
      [['HELLO', '2', 'SETNAME', name], ['PUBLISH', name, 'x'], [name], ['AUTH', name, name]],
      [['SUBSCRIBE', name]],
      [['PSUBSCRIBE', `${name}*`]],
    ];
    const application = world.virtualWorld.createProcess(name);
    for (const host of ['sidecar', this.hosts[this.round % this.hosts.length]]) {
      for (const commands of conversations) {
        const address = { host: world.virtualWorld.host(host).address, port: 6379 };
        const connection = new ClientConnection(application, { address, password: PASSWORD });
        for (const command of commands) connection.ask(command, () => undefined);
      }
    }
    world.advance(300);
    application.kill();
  }

  /** A switchover, so that all processes stay. */
  switchOver(): void {
    const { world } = this;
    const [master] = world.masters;
    const operator = world.virtualWorld.createProcess('operator/failover', { host: 'operator' });
    const address = { host: world.virtualWorld.host(master).address, port: 26379 };
    new ClientConnection(operator, { address, password: PASSWORD }).ask(
      ['SENTINEL', 'FAILOVER', 'mymaster'],
      () => undefined,
    );
    world.until(() => world.masters.length === 1 && world.masters[0] !== master, LIMIT_MS);
    untilReady(world, this.hosts);
    operator.kill();
  }

  measure(): Sizes {
    const { world } = this;
    world.advance(REST_MS);
    const servers = world.components.members.flatMap(({ dataService }) => dataService ?? []);
    const sizes = measureCollections([
      this.front,
      ...this.hosts.map((host) => world.machine(host).member!),
      ...servers,
    ]);
    for (const host of this.hosts) measureDirectories(world.virtualWorld.host(host), '/data', sizes);
    const processes = ['sidecar', ...this.hosts].flatMap((host) => [
      ...world.virtualWorld.host(host).processes,
    ]);
    // Those of EVAL are bounded by their bytes, and no client here loads one.
    sizes.set(
      'pinned scripts',
      (sizes.get('ScriptCache.scripts') ?? 0) - (sizes.get('ScriptCache.evictable') ?? 0),
    );
    sizes.set(
      'connections',
      processes.reduce((sum, { connections }) => sum + connections.size, 0),
    );
    return sizes;
  }

  growth(fewRounds: number, furtherRounds: number, round: () => void): string[] {
    for (let count = 0; count < fewRounds; count++) round();
    this.world.advance(WARM_UP_MS);
    const few = this.measure();
    for (let count = 0; count < furtherRounds; count++) round();
    return findGrowth(few, this.measure(), furtherRounds, LIMITS).filter(
      (line) => !DEPENDENT.test(line.split(':')[0]),
    );
  }
}

test('a group does not grow with switchovers, crashes of a server and clients', () => {
  const group = new Deployment(THREE);
  const { world } = group;
  const growth = group.growth(3, 12, () => {
    group.churn();
    group.switchOver();
    // The other two servers live through all rounds.
    world.killComponent('c', 'server');
    world.advance(15_000);
    untilReady(world, group.hosts);
    for (const host of group.hosts) world.serverOf(host)!.persistence.aof.rewrites.schedule();
  });
  expect(growth).toEqual([]);
});

test('a sharded group does not grow with reshardings and clients', () => {
  const group = new Deployment(TWO_SHARDS);
  const { world, hosts } = group;
  const growth = group.growth(2, 6, () => {
    group.churn();
    expect(changeLayout(world, 'a', 3)).toBeNull();
    untilConverged(world, hosts);
    moveSlots(world, 1, 3, 0, 99);
    expect(world.adminCommand('a', 'finish-layout')).toBeNull();
    expect(changeLayout(world, 'a', 2)).toBeNull();
    world.advance(2000);
    moveSlots(world, 3, 1, 0, 99);
    world.until(() => layoutAt(world, 'a').shards.length === 2, LIMIT_MS);
    untilConverged(world, hosts);
    expect(world.adminCommand('a', 'finish-layout')).toBeNull();
  });
  expect(growth).toEqual([]);
});

test('sentinels do not grow with failovers, and with peers that return under a new id', () => {
  const world = SentinelWorld.of(3, 3, { downAfterMs: 1000, failoverTimeoutMs: 3000 });
  const sizesAfter = (rounds: number): Sizes => {
    for (let count = 0; count < rounds; count++) {
      const master = world.masterAt('sentinel-1');
      world.kill(master);
      world.until(() => world.masterAt('sentinel-1') !== master);
      world.restart(master);
      world.kill('sentinel-3');
      world.member('sentinel-3').replaceMachine();
      world.restart('sentinel-3');
      world.advance(20_000);
    }
    world.advance(REST_MS);
    expect(world.maps('sentinel-1', 'SENTINELS', MASTER_NAME)).toHaveLength(2);
    return measureCollections(['sentinel-1', 'sentinel-2'].map((name) => world.member(name).service!));
  };
  const few = sizesAfter(3);
  expect([...few.keys()].filter((place) => place.includes('.#'))).not.toEqual([]);
  expect(findGrowth(few, sizesAfter(12), 12, LIMITS)).toEqual([]);
});

test('the checker finds the scripts that pile up if a proxy replays those of EVAL as loaded ones', () => {
  const [applied] = patch(ScriptStore, 'loadCommand', () => (source) => ['SCRIPT', 'LOAD', source]);
  onTestFinished(() => applied.remove());
  const group = new Deployment(THREE);
  const growth = group.growth(1, 4, () => {
    group.churn();
    group.switchOver();
  });
  expect(growth.join()).toContain('pinned scripts');
});
