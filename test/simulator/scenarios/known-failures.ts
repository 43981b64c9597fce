/** Known failure scenarios from the issue trackers of Redis and its clients, each as an explicit plan. */
import { MASTER, type FaultDetail } from '../faults/fault.js';
import {
  abandonedSwitchoverScenario,
  ALL_SERVERS,
  at,
  ATOMIC_MOVE,
  clusterScenario,
  CONDITIONS,
  deathInSwitchoverScenario,
  EMPTY_MASTER,
  emptyShardMasterScenario,
  emptySuccessorScenario,
  failingDiskScenario,
  isolatedMasterScenario,
  LATE_MOVE,
  mistakenMasterScenario,
  noFailover,
  oldSnapshotScenario,
  otherGroupScenario,
  OUTBID_MOVE,
  plannedFailoverScenario,
  promotedAfterFailedLoadScenario,
  REPLACED_TARGET,
  REPLICA_MOVES,
  replicationScenario,
  reusedAddressScenario,
  SENTINEL_NAMES,
  sentinelScenario,
  SLOW_MOVE,
  staleMasterScenario,
  switchedOffLogScenario,
  unguardedServersScenario,
  WITHOUT_PERSISTENCE,
  type Scenario,
} from './scenarios.js';

const ALL_SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const LAST_EPOCH = '9223372036854775807';
/** -1 as a signed number, the same as Redis reads it (2^64 - 1), and a number beyond 64 bits. */
const ABSURD_EPOCHS = ['-1', '18446744073709551615', '99999999999999999999999'];

/** A hello message of a sentinel that does not exist, for a master that does not exist. */
function forgedHello(epoch: string): FaultDetail {
  const hello = `10.9.9.9,26379,${'f'.repeat(40)},${epoch},mymaster,10.9.9.8,6379,${epoch}`;
  return { kind: 'command', target: 'server-1', args: ['PUBLISH', '__sentinel__:hello', hello] };
}

export const scenarios: readonly Scenario[] = [
  {
    name: 'all servers and sentinels lose power together',
    story:
      'All members start again at the same time: there is one master, and with appendfsync always no acknowledged write is lost.',
    plan: sentinelScenario('both-sides', [
      at(3000, 1500, { kind: 'blackout', targets: [...ALL_SERVERS, ...ALL_SENTINELS], torn: true }),
    ]),
  },
  {
    name: 'a master restarts from its log before it is suspected',
    story: 'The log has every acknowledged write, so the replicas lose nothing and no failover happens.',
    plan: sentinelScenario('reborn-with-log', [at(3000, 200, { kind: 'kill', target: 'server-1' })], {
      downAfterMs: 3000,
    }),
  },
  {
    name: 'a master without persistence restarts before it is suspected',
    story:
      'The master comes back empty, and without the guards its replicas copy the empty dataset, as in Redis. All members must agree and continue.',
    plan: { ...sentinelScenario('reborn-empty', EMPTY_MASTER, WITHOUT_PERSISTENCE), unguarded: 'all' },
  },
  {
    name: 'a master without persistence restarts, and its replicas refuse it',
    story:
      'The master comes back empty before it is suspected. The replicas keep the data, and one of them replaces the master.',
    plan: sentinelScenario('refused-empty', EMPTY_MASTER, WITHOUT_PERSISTENCE),
  },
  {
    name: 'a master restarts empty, and only the sentinels have guards',
    story: 'The sentinels promote a replica before the master sends its snapshot.',
    plan: unguardedServersScenario('unguarded-servers'),
  },
  {
    name: 'a master restarts from an old snapshot',
    story: 'The replicas have more than the snapshot. They keep it, and one of them replaces the master.',
    plan: oldSnapshotScenario('old-snapshot'),
  },
  {
    name: 'a master of a cluster restarts empty before it is suspected',
    story: 'Its replica keeps the data, and takes over.',
    plan: emptyShardMasterScenario('empty-shard-master'),
  },
  {
    name: 'a stale former master is the only candidate',
    story: 'The sentinels do not promote it. They wait for its successor, which has all writes.',
    plan: staleMasterScenario('stale-master'),
  },
  {
    name: 'the successor of a stale former master comes back as an empty replica',
    story:
      'The sentinels stop waiting for the successor, and promote the former master, which has the last copy.',
    plan: emptySuccessorScenario('empty-successor'),
  },
  {
    name: 'an operator promotes a replica that has lost its dataset',
    story:
      'It does not claim the history of that dataset, so the others save all their keys before they follow it.',
    plan: promotedAfterFailedLoadScenario('promoted-after-failed-load'),
  },
  {
    name: 'a former master rejoins while its disk fails',
    story: 'It keeps the writes that the failover has discarded until it can save them.',
    plan: failingDiskScenario('failing-disk'),
  },
  {
    name: 'a master restarts after its AOF was switched off',
    story: 'It loads the AOF, because that is newer than its snapshot.',
    plan: switchedOffLogScenario('switched-off-log', 1000),
  },
  {
    name: "an unrelated master gets the master's address while the replicas are away",
    story:
      'The sentinels take it for their restarted master, and replace it when the replicas return. It saves its keys.',
    plan: mistakenMasterScenario('mistaken-master'),
  },
  {
    name: "an unrelated master gets a replica's address",
    story: 'The sentinels leave it and its replica alone, and take their own replica back when it returns.',
    plan: reusedAddressScenario('reused-address'),
  },
  {
    name: 'an operator orders a failover in a healthy group',
    story: 'The master hands over to a replica, which then has every acknowledged write.',
    plan: plannedFailoverScenario('planned-failover'),
  },
  {
    name: 'a switchover prefers a zone whose replica lags',
    story: 'The master waits until that replica has caught up, so no write is lost.',
    plan: {
      ...sentinelScenario('lagging-zone', [
        at(1000, 3000, {
          kind: 'slow-link',
          left: ['server-1'],
          right: ['server-3'],
          minMs: 200,
          maxMs: 200,
        }),
        at(2000, 0, { kind: 'manual-failover', target: 'sentinel-1', how: 'COORDINATED' }),
      ]),
      hasGuards: true,
      workload: { ...CONDITIONS.workload, waitShare: 0 },
    },
  },
  {
    name: 'the master dies during a coordinated switchover',
    story: 'The switchover ends with ODOWN, and a failover follows without a wait for the failover timeout.',
    plan: deathInSwitchoverScenario('death-in-switchover'),
  },
  {
    name: 'the master gives up a coordinated switchover, and dies later',
    story: 'The sentinel ends the switchover too, so the sentinels are free to replace the master.',
    plan: abandonedSwitchoverScenario('abandoned-switchover'),
  },
  {
    name: 'a former master returns with a higher offset',
    story:
      'The master is cut off together with a client that continues to write to it, and a replica is promoted. The former master returns with a longer stream of its own history and must save it, and replace it by the new one.',
    plan: isolatedMasterScenario('higher-offset'),
  },
  {
    name: 'a master is cut off from its replicas but not from the sentinels',
    story: 'No failover happens, and the replicas catch up afterwards.',
    plan: sentinelScenario('partial', [
      at(2000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] }),
    ]),
  },
  {
    name: 'hello messages bring invalid epochs',
    story:
      'Hello messages with epochs of -1 and beyond 64 bits are published. Then the master dies, and the election still succeeds.',
    plan: sentinelScenario('absurd-epoch', [
      ...ABSURD_EPOCHS.map((epoch, index) => at(1000 + index, 0, forgedHello(epoch))),
      at(3000, 10_000, { kind: 'kill', target: 'server-1' }),
    ]),
  },
  {
    name: 'two sentinels have the same id',
    story:
      'Two of three sentinels were cloned with their configuration file and its id. Each ignores the other one, the third takes them for one sentinel, and both may win with its one vote. They choose a replica by the same facts: no epoch may have two masters, and at the end all agree.',
    plan: sentinelScenario('copied-id', [at(3000, 10_000, { kind: 'kill', target: 'server-1' })], {
      copies: ['sentinel-2', 'sentinel-3'],
    }),
  },
  {
    name: 'two masters of a cluster fail together',
    story:
      'Two of five masters lose power at the same moment. A replica replaces each of them, each in an epoch of its own.',
    plan: clusterScenario(
      'two-masters',
      [at(2000, 15_000, { kind: 'blackout', targets: ['m1', 'm2'], torn: true })],
      { masters: 5, replicas: [1, 1, 0, 0, 0] },
    ),
  },
  {
    name: 'an operator switches a shard back and forth four times',
    story:
      'The manual failovers follow each other faster than voters may vote again for the same shard. Each needs votes of its own.',
    // Voters wait twice the node timeout before they vote for the same shard again.
    plan: clusterScenario(
      'a-b-a-b',
      ['r1-1', 'm1', 'r1-1', 'm1'].map((target, index) =>
        at(2000 + 600 * index, 0, { kind: 'manual-failover', target, how: '' }),
      ),
      { nodeTimeoutMs: 500 },
    ),
  },
  {
    name: 'a new master fails before the other replica has synchronized with it',
    story:
      "A master hangs, and one of its two replicas takes over and hangs as well. The other replica has not reached the new master yet, but it has the first master's data and takes over with them.",
    plan: clusterScenario(
      'two-deaths',
      [
        at(1000, 0, noFailover('r1-2', true)),
        at(2000, 30_000, { kind: 'pause', target: 'm1' }),
        at(2000, 30_000, { kind: 'partition', left: ['r1-1'], right: ['r1-2'] }),
        at(7000, 25_000, { kind: 'pause', target: 'r1-1' }),
        at(7000, 0, noFailover('r1-2', false)),
      ],
      { replicas: [2, 1, 1] },
    ),
  },
  {
    name: 'a replica still has the data of another shard',
    story:
      "A replica is assigned to another master, which dies before they have synchronized. The replica has more data, but those of another shard. The master's own replica must take over.",
    plan: clusterScenario('data-of-another-shard', REPLICA_MOVES, { validityFactor: 0 }),
  },
  {
    name: 'a replica still has the data of another sentinel group',
    story:
      "A replica of another master is assigned to the group, whose master dies before they have synchronized. The replica has more data, but not the group's, so it must not be promoted.",
    plan: otherGroupScenario('data-of-another-group'),
  },
  {
    name: 'the target of a MIGRATE dies before it replies',
    story:
      'The target has taken the keys and loses power before the source gets the reply. Its replica takes over. The source keeps every key without a reply.',
    plan: clusterScenario('target-dies', [
      ...SLOW_MOVE,
      at(4150, 8000, { kind: 'power-loss', target: 'm2', torn: true }),
    ]),
  },
  {
    name: 'the replies of a MIGRATE are lost, and the keys are sent again',
    story:
      'The connection breaks after the target has taken the keys and before the source gets the replies. The source sends the keys over a new connection, and they replace the copies at the target.',
    plan: clusterScenario('answers-lost', [
      ...SLOW_MOVE,
      at(4150, 0, { kind: 'cut', left: ['m1'], right: ['m2'] }),
    ]),
  },
  {
    name: 'the target of a MIGRATE is paused and replaced',
    story:
      'The keys are in the socket buffers of the target when its process is paused. Its replica takes over, and then the process continues. It must not accept the keys, because the source would delete the only lasting copy.',
    plan: clusterScenario('target-stands-still', REPLACED_TARGET),
  },
  {
    name: 'the keys of an abandoned MIGRATE arrive after those of the next one',
    story:
      'The keys of the first MIGRATE are delayed until it gives up. A second MIGRATE moves the same keys over another connection. The delayed keys must not replace them.',
    plan: clusterScenario('late-migrate', LATE_MOVE),
  },
  {
    name: 'the source of a slot outbids its target',
    story:
      'The keys have moved, and the target has taken the slot. Then it gets a claim of the source, which has just taken a greater epoch for other slots. The target must keep the keys, and have the slot in the end.',
    plan: clusterScenario('outbid-target', OUTBID_MOVE),
  },
  {
    name: 'the target of whole slots dies when it has just taken them',
    story:
      'The source has granted the slots, and the target has taken them. The target dies before the source learns of it. The replica of the target must have the slots in the end, with all keys.',
    plan: clusterScenario('taken-and-dead', [...ATOMIC_MOVE, at(4130, 8000, { kind: 'kill', target: 'm2' })]),
  },
  {
    name: 'a node restarts without resetting the links of the others',
    story:
      'A node hangs until the others hold it to have failed. Then its machine restarts so fast that no connection is reset. The others wait for replies on links that the new process does not know, while it writes to them on links of its own. They must replace their links and accept the node again.',
    plan: clusterScenario(
      'unknown-link',
      [
        at(3000, 15_600, { kind: 'pause', target: 'm3' }),
        at(18_500, 60, { kind: 'power-loss', target: 'm3', torn: false }),
      ],
      // The node must write to each of the others more often than every half node timeout.
      { nodeTimeoutMs: 10_000, replicas: [0, 0, 0] },
    ),
  },
  {
    name: 'a replica is promoted while its master runs',
    story:
      'An operator promotes a replica that is behind because of a slow link. The former master follows it without a gap.',
    plan: replicationScenario('promoted-behind', [
      at(1000, 4000, { kind: 'slow-link', left: ['server-1'], right: ['server-2'], minMs: 200, maxMs: 900 }),
      at(3000, 0, { kind: 'promotion', target: 'server-2' }),
      at(6000, 0, { kind: 'promotion', target: 'server-1' }),
    ]),
  },
  {
    name: 'failovers are ordered on both sides of a partition',
    story:
      'Both take the same epoch, because ordered failovers need no votes, and name different masters. When the partition ends, the roles of the servers show which configuration holds, and all sentinels adopt it.',
    plan: sentinelScenario('two-orders-5', [
      at(1000, 15_000, {
        kind: 'partition',
        left: ['sentinel-1', 'sentinel-2', 'server-3'],
        right: ['sentinel-3', 'server-2'],
      }),
      at(4500, 0, { kind: 'manual-failover', target: 'sentinel-1', how: '' }),
      at(4500, 0, { kind: 'manual-failover', target: 'sentinel-3', how: '' }),
    ]),
  },
  {
    name: 'a hello message brings the greatest epoch',
    story: 'No sentinel can start an election any more, which is logged. The master stays known.',
    plan: sentinelScenario('last-epoch', [
      at(1000, 0, {
        kind: 'command',
        target: MASTER,
        args: [
          'PUBLISH',
          '__sentinel__:hello',
          `10.9.9.9,26379,${'e'.repeat(40)},${LAST_EPOCH},mymaster,10.9.9.8,6379,0`,
        ],
      }),
    ]),
  },
  {
    name: 'the configuration files of sentinels are mount points',
    story:
      'A rename onto a mount point fails. The sentinels save their votes all the same, lose power in the middle of the election, and vote once per epoch.',
    plan: sentinelScenario('mounted-files', [
      ...SENTINEL_NAMES.map((target) => at(0, 20_000, { kind: 'mount', target })),
      at(2000, 10_000, { kind: 'kill', target: 'server-1' }),
      at(3015, 500, { kind: 'blackout', targets: SENTINEL_NAMES, torn: true }),
    ]),
  },
];
