/** Deliberate faults in the way on which a proxy sends commands to the shards of a cluster. */
import { ShardConnection } from '../../../src/proxy/cluster/lanes/shard-connection.js';
import { Dispatcher } from '../../../src/proxy/cluster/order/dispatcher.js';
import { encodeCommand } from '../../../src/base/resp/command-writer.js';
import type { Fault } from '../../simulator/faults/fault.js';
import { PROXY } from '../../simulator/plan/server-names.js';
import { ALL_STEPS } from '../../simulator/run/slot-move.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario, MOVED_SLOT } from '../../simulator/scenarios/scenarios.js';
import { testMutations, type Mutation } from './mutation.js';
import { patch, patchPrivate, patchPrivateGetter } from './patch.js';

const ORDER_RULES = ['program-order', 'true-replies'];

function planOf(faults: readonly Fault[]): Mutation['plan'] {
  return (seed) => {
    const plan = clusterScenario(seed, faults, {
      replicas: [2, 1, 0],
      nodeTimeoutMs: 500,
      requiresFullCoverage: false,
      persistence: 'none',
      electionDelay: 'fast',
    });
    const workload = { clients: 1, thinkMs: 10, waitShare: 0, mixShare: 0 };
    return { ...asDurable(plan, 1), workload, latency: 0.5, syncLatency: 1, chaosMs: 1500, proxyClients: 2 };
  };
}

/** The master dies when its replicas have writes whose replies have not reached the proxy. */
const repliesLost = planOf([
  at(500, 400, { kind: 'one-way', from: ['m1'], to: [PROXY] }),
  at(700, 1500, { kind: 'power-loss', target: 'm1', torn: false }),
]);

/** The proxy learns of the move from other nodes, while commands are on their way to the former owner. */
const slowSource = planOf([
  at(400, 1000, { kind: 'slow-link', left: [PROXY], right: ['m1'], minMs: 10, maxMs: 10 }),
  ...[500, 700, 900, 1100].map((atMs, index) =>
    at(atMs, 0, {
      kind: 'whole-slot-move',
      slot: MOVED_SLOT,
      count: 1,
      target: index % 2 === 0 ? 'm2' : 'm1',
    }),
  ),
]);

const MOVES_AT_MS = [300, 550, 800, 1050];

/** The slot is open for a time before its keys move. A command for an old and a missing key gets TRYAGAIN. */
const OPEN_SLOT = MOVES_AT_MS.flatMap((atMs, index) => {
  const move = { kind: 'slot-move', slot: MOVED_SLOT, target: index % 2 === 0 ? 'm2' : 'm1' } as const;
  return [at(atMs, 0, { ...move, steps: 2 }), at(atMs + 180, 0, { ...move, steps: ALL_STEPS })];
});
const openSlot = planOf(OPEN_SLOT);

/** The same, and the proxy's links break before it has got the redirections. */
const redirectionsLost = planOf([
  ...OPEN_SLOT,
  ...MOVES_AT_MS.flatMap((atMs) => [
    at(atMs, 60, { kind: 'one-way', from: ['m1', 'm2'], to: [PROXY] }),
    at(atMs + 59, 0, { kind: 'cut', left: [PROXY], right: ['m1', 'm2'] }),
  ]),
]);

testMutations([
  {
    name: 'a proxy routes the writes in flight at a failed shard anew, and does not ask what has run',
    apply: () =>
      patch(
        Dispatcher,
        'submit',
        (original) =>
          function (this: Dispatcher, part) {
            part.isMovable ||= part.slot >= 0;
            original.call(this, part);
          },
      ),
    plan: repliesLost,
    rules: ['each-command-once', 'true-replies'],
  },
  {
    name: 'a new map of slots lets commands pass those in flight',
    apply: () =>
      patch(
        Dispatcher,
        'pump',
        (original) =>
          function (this: Dispatcher) {
            this['version'] = this['map'].version;
            original.call(this);
          },
      ),
    plan: slowSource,
    timings: 4,
    rules: ORDER_RULES,
  },
  {
    name: 'a proxy sends redirected commands again behind those that wait',
    apply: () =>
      patch(
        Dispatcher,
        'pump',
        (original) =>
          function (this: Dispatcher) {
            if (this['inFlight'] === 0) for (const part of this['redirected'].splice(0)) this.submit(part);
            original.call(this);
          },
      ),
    plan: slowSource,
    timings: 4,
    rules: ORDER_RULES,
  },
  {
    name: 'a node runs the commands of a proxy behind a redirected one',
    apply: () =>
      patchPrivateGetter(
        ShardConnection,
        (self) => self['fenceCommand'],
        () => encodeCommand(['PING']),
      ),
    plan: openSlot,
    timings: 4,
    rules: ORDER_RULES,
  },
  {
    name: 'a new link gets the commands behind a redirection that the former link has lost',
    apply: () =>
      patchPrivate(
        ShardConnection,
        (self) => self['withdraw'],
        () => () => undefined,
      ),
    plan: redirectionsLost,
    timings: 4,
    rules: ORDER_RULES,
  },
]);
