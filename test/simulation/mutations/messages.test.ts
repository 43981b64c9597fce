/** Deliberate faults in the messages that servers keep for a proxy's subscribers, and in the proxy's use of them. */
import { ShardMap } from '../../../src/proxy/cluster/map/shard-map.js';
import { MessageOrder } from '../../../src/proxy/cluster/messages/message-order.js';
import { PubSubBacklogPosition } from '../../../src/proxy/messages/pubsub-backlog-position.js';
import { ProxySubscribers } from '../../../src/instance/sessions/messages/proxy-subscribers.js';
import { MessageBacklog } from '../../../src/instance/sessions/messages/message-backlog.js';
import { MessageBacklogController } from '../../../src/instance/sessions/messages/backlog-controller.js';
import type { Fault } from '../../simulator/faults/fault.js';
import { PROXY } from '../../simulator/plan/server-names.js';
import { ALL_STEPS } from '../../simulator/run/slot-move.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario, MOVED_SLOT, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations, type Mutation } from './mutation.js';
import { patch, type Patch } from './patch.js';

const RULES = ['each-message-once'];
const CONDITIONS = {
  workload: { clients: 1, thinkMs: 20, waitShare: 0, mixShare: 0 },
  latency: 0.5,
  syncLatency: 1,
  proxyClients: 1,
  subscribers: 'stay',
} as const;

function groupPlan(faults: readonly Fault[]): Mutation['plan'] {
  return (seed) => ({
    ...asDurable(sentinelScenario(seed, faults, { downAfterMs: 300 }), 1),
    ...CONDITIONS,
    chaosMs: 1800,
  });
}

function clusterPlan(faults: readonly Fault[]): Mutation['plan'] {
  const topology = {
    replicas: [2, 1, 1],
    nodeTimeoutMs: 500,
    requiresFullCoverage: false,
    persistence: 'none',
    electionDelay: 'fast',
  } as const;
  return (seed) => ({
    ...asDurable(clusterScenario(seed, faults, topology), 1),
    ...CONDITIONS,
    chaosMs: 1500,
  });
}

/** The master dies when its replicas have messages that have not reached the proxy. */
function messagesLost(master: string): Fault[] {
  return [
    at(600, 400, { kind: 'one-way', from: [master], to: [PROXY] }),
    at(800, 700, { kind: 'power-loss', target: master, torn: false }),
  ];
}

const lostMaster = groupPlan(messagesLost('server-1'));

/** The master dies with messages that only it has. */
const cutOffMaster = groupPlan([
  at(600, 400, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] }),
  at(800, 700, { kind: 'power-loss', target: 'server-1', torn: false }),
]);

/** The way from each former owner to the subscriber's proxy is slow, so its last messages come late. */
function lateSource(move: (target: string) => Fault): Mutation['plan'] {
  return clusterPlan(
    [400, 700, 1000].flatMap((atMs, index) => {
      const [source, target] = index % 2 === 0 ? ['m1', 'm2'] : ['m2', 'm1'];
      return [
        { ...move(target), atMs },
        at(atMs - 100, 200, { kind: 'slow-link', left: [PROXY], right: [source], minMs: 100, maxMs: 100 }),
      ];
    }),
  );
}

const wholeMoves = lateSource((target) =>
  at(0, 0, { kind: 'whole-slot-move', slot: MOVED_SLOT, count: 1, target }),
);
const movesByKeys = lateSource((target) =>
  at(0, 0, { kind: 'slot-move', slot: MOVED_SLOT, steps: ALL_STEPS, target }),
);

/** The proxy passes each message on as it comes, from whichever shard. */
function withoutOrder(): Patch[] {
  return patch(
    MessageOrder,
    'add',
    () =>
      function (this: MessageOrder, _feed, message) {
        this['replies'].message(message);
      },
  );
}

testMutations([
  {
    name: 'a replay leaves out the missed messages',
    apply: () =>
      patch(
        ProxySubscribers,
        'replay',
        (original) =>
          function (this: ProxySubscribers, client, backlog) {
            return original.call(this, client, backlog, `${backlog?.id}:${backlog?.end}`, 0);
          },
      ),
    plan: lostMaster,
    rules: RULES,
  },
  {
    name: 'a proxy does not count the messages after its place',
    apply: () => patch(PubSubBacklogPosition, 'count', () => () => undefined),
    plan: lostMaster,
    rules: RULES,
  },
  {
    name: 'keyspace events are not kept',
    apply: () => patch(MessageBacklogController, 'retainEvent', () => () => false),
    plan: lostMaster,
    rules: RULES,
  },
  {
    name: 'a successor forgets the messages of its former master',
    apply: () =>
      patch(
        MessageBacklog,
        'continueUnder',
        (original) =>
          function (this: MessageBacklog, id) {
            original.call(this, id);
            this['masters'].shift();
          },
      ),
    plan: lostMaster,
    rules: ['proxy-errors'],
  },
  {
    name: 'a subscriber gets messages before the replicas have them',
    apply: () =>
      patch(
        ProxySubscribers,
        'add',
        (original) =>
          function (this: ProxySubscribers, client, backlog) {
            original.call(this, client, backlog);
            Object.defineProperty(client, 'plainReplyBytes' satisfies keyof typeof client, {
              get: () => client.reply.pendingBytes,
              set: () => undefined,
              configurable: true,
            });
          },
      ),
    plan: cutOffMaster,
    timings: 4,
    rules: [...RULES, 'proxy-errors'],
  },
  {
    name: 'a proxy publishes at another shard while the first one elects a master',
    apply: () => patch(ShardMap, 'isRecovering', () => () => false),
    plan: clusterPlan(messagesLost('m1')),
    timings: 4,
    rules: [...RULES, 'proxy-errors'],
  },
  {
    name: "the messages of a slot's new owner pass those of its former one",
    apply: withoutOrder,
    plan: wholeMoves,
    timings: 8,
    rules: RULES,
  },
  {
    name: 'the events of a slot that moves key by key pass those of its owner',
    apply: withoutOrder,
    plan: movesByKeys,
    timings: 8,
    rules: RULES,
  },
]);
