/** An operator's ordinary work, each case as an explicit plan. The plans take a seed, so that a test can vary the timing. */
import {
  ACTIVE_MASTER,
  GROUP_FILE,
  REPLICAS,
  SNAPSHOTTING,
  type Fault,
  type FaultDetail,
} from '../faults/fault.js';
import type { Plan } from '../plan/plan.js';
import { asDurable, durableScenario } from './durable-scenarios.js';
import { at, clusterScenario, replicationScenario, sentinelScenario, type Scenario } from './scenarios.js';

const KILL_MASTER: FaultDetail = { kind: 'kill', target: ACTIVE_MASTER };
const CUT_FROM_REPLICAS = at(0, 2000, { kind: 'partition', left: [ACTIVE_MASTER], right: [REPLICAS] });

const DISK_HANGS = at(0, 1000, { kind: 'disk-hang', target: ACTIVE_MASTER });

function durableSentinelScenario(seed: string, faults: readonly Fault[]): Plan {
  return asDurable(sentinelScenario(seed, faults, { downAfterMs: 500, failoverTimeoutMs: 2000 }), 1);
}

function switchMode(value: string, targets: readonly string[], gapMs: number): FaultDetail {
  return { kind: 'setting', name: 'min-replicas-to-acknowledge', value, targets, gapMs };
}

function fromStart(fault: Fault): Fault {
  return { ...fault, isFromStart: true };
}

export function shutdownDuringSave(seed: string): Plan {
  const shutdown = at(1000, 200, { kind: 'shutdown', target: SNAPSHOTTING, how: 'SIGTERM' });
  const faults = [
    at(1000, 0, { kind: 'command', target: 'server-1', args: ['BGSAVE'] }),
    { ...shutdown, afterSnapshotMs: 0 },
  ];
  return replicationScenario(seed, faults, { persistence: 'rdb' });
}

export function writesDuringLastFsync(seed: string): Plan {
  const faults = [at(1000, 200, { kind: 'shutdown', target: 'server-1', how: 'SIGTERM' })];
  const plan = replicationScenario(seed, faults, { persistence: 'aof-everysec' });
  return { ...plan, syncLatency: 100, workload: { ...plan.workload, thinkMs: 10, waitShare: 0 } };
}

export function replicasAtOneAddress(seed: string): Plan {
  return durableScenario(seed, [
    fromStart(at(0, 6000, { kind: 'shared-address', by: 'nat' })),
    // The replica that connects later is the one that would take the place of the other.
    at(1500, 0, { kind: 'cut', left: ['server-1'], right: ['server-2'] }),
    at(2000, 3000, { kind: 'partition', left: ['server-1'], right: ['server-2'] }),
    at(2000, 0, { kind: 'cut', left: ['server-1'], right: ['server-2'] }),
    at(3000, 2000, { kind: 'power-loss', target: 'server-1', torn: false }),
  ]);
}

export function unwritableGroupFile(seed: string): Plan {
  const disk = { kind: 'disk', target: 'server-1', operation: 'open', code: 'ENOSPC' } as const;
  return durableScenario(seed, [
    fromStart(at(0, 200, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] })),
    fromStart(at(100, 600, { ...disk, path: GROUP_FILE })),
    at(1000, 20, KILL_MASTER),
  ]);
}

export function modeSwitchedOn(seed: string): Plan {
  const plan = durableScenario(seed, [
    at(500, 0, switchMode('1', ['server-3', 'server-2', 'server-1'], 500)),
  ]);
  const durability = { acknowledgements: 1, exceedsPromise: false, isOffAtFirst: true } as const;
  return { ...plan, durability, trials: [at(0, 1000, KILL_MASTER)] };
}

function modeSwitchedOffWithoutMember(seed: string): Plan {
  const plan = durableSentinelScenario(seed, [
    at(500, 200, { kind: 'relocation', target: 'server-3', keepsDisk: true }),
    at(1500, 0, switchMode('0', ['server-1', 'server-2', 'server-3'], 10)),
  ]);
  return { ...plan, trials: [at(0, 1000, KILL_MASTER)] };
}

export function masterDiesAfterReplacement(seed: string): Plan {
  const plan = durableSentinelScenario(seed, [
    at(500, 500, { kind: 'relocation', target: 'server-2', keepsDisk: false }),
  ]);
  return { ...plan, trials: [at(0, 1000, KILL_MASTER)] };
}

export function masterCutFromReplicas(seed: string): Plan {
  return { ...durableSentinelScenario(seed, []), trials: [CUT_FROM_REPLICAS] };
}

export function shardMasterCutFromReplicas(seed: string): Plan {
  const plan = clusterScenario(seed, [], { replicas: [2, 0, 0], nodeTimeoutMs: 500 });
  return { ...asDurable(plan, 1), trials: [CUT_FROM_REPLICAS] };
}

function logging<Kind extends Plan>(plan: Kind): Kind {
  return { ...plan, topology: { ...plan.topology, persistence: 'aof-always' } };
}

export function powerFailsWithReplicasAhead(seed: string): Plan {
  return logging(
    durableSentinelScenario(seed, [
      at(1000, 150, { kind: 'disk-hang', target: 'server-1' }),
      at(1100, 500, { kind: 'outage', how: 'power-loss', spreadMs: 0, hitsSentinels: true }),
    ]),
  );
}

/** The master is told to follow its only replica, which has just lost its data. Stock sentinels never promote the server that they take for the master. */
export function masterFollowsEmptyReplica(seed: string): Plan {
  const faults = [
    at(1000, 100, { kind: 'kill', target: 'server-2' }),
    at(1050, 0, { kind: 'command', target: 'server-1', args: ['REPLICAOF', 'server-2', '6379'] }),
  ];
  const topology = { replicas: 1, upstreams: ['server-1'], persistence: 'none', downAfterMs: 500 } as const;
  return { ...asDurable(sentinelScenario(seed, faults, topology), 1), hasNames: true };
}

export function masterDiskHangs(seed: string): Plan {
  return { ...logging(durableSentinelScenario(seed, [])), trials: [DISK_HANGS] };
}

export function shardMasterDiskHangs(seed: string): Plan {
  const plan = clusterScenario(seed, [], { replicas: [1, 1, 1], nodeTimeoutMs: 500 });
  return { ...logging(plan), trials: [DISK_HANGS] };
}

export const operatorScenarios: readonly Scenario[] = [
  {
    name: 'a durable group loses power while the replicas are ahead of the master',
    story: 'All servers and sentinels start again. A replica has the longest history, and takes over.',
    plan: powerFailsWithReplicasAhead('replicas-ahead'),
  },
  {
    name: 'the disk of a durable master hangs',
    story: 'The master refuses PING, and the sentinels replace it.',
    plan: masterDiskHangs('disk-hangs'),
  },
  {
    name: 'the disk of a cluster master hangs',
    story:
      'With appendfsync always the master serves no client. It is silent on the bus, and its replica takes over.',
    plan: shardMasterDiskHangs('shard-disk-hangs'),
  },
  {
    name: 'a server gets SIGTERM during a background save',
    story:
      'The final save and the aborted one do not share a file, and the server restarts with all its data.',
    plan: shutdownDuringSave('shutdown-during-save'),
  },
  {
    name: 'clients write while a server syncs its log for the last time',
    story: 'The last fsync of a shutdown takes long. The log has every write that the server has executed.',
    plan: writesDuringLastFsync('last-fsync'),
  },
  {
    name: 'a durable master sees its replicas at one address',
    story:
      'Both replicas are members. One is cut off and misses writes, then the master dies. That replica must not become master.',
    plan: replicasAtOneAddress('one-address'),
  },
  {
    name: 'a durable master cannot write the file of its group',
    story:
      'The file names the master alone while the replicas join. After a restart without data the master must not lead alone.',
    plan: unwritableGroupFile('group-file'),
  },
  {
    name: 'durable mode is switched on under writes',
    story:
      'The replicas get the setting first, then the master. The group forms, and survives the death of its master.',
    plan: modeSwitchedOn('switched-on'),
  },
  {
    name: 'durable mode is switched off after a replica has left its address',
    story:
      'The last report from that address is that of a member. It does not keep the sentinels from promoting a plain replica.',
    plan: modeSwitchedOffWithoutMember('switched-off'),
  },
  {
    name: 'a durable master dies soon after a replica was replaced at a new address',
    story:
      'The former replica never returns. The other two elect a master, and clients write while the old one is down.',
    plan: masterDiesAfterReplacement('new-address'),
  },
  {
    name: 'a durable master is cut off from its replicas but not from the sentinels',
    story: 'The master cannot acknowledge a write, so the sentinels replace it while the cut lasts.',
    plan: masterCutFromReplicas('cut-from-replicas'),
  },
  {
    name: 'the master of a durable shard is cut off from its replicas but not from the other masters',
    story: 'The master cannot acknowledge a write, so a replica is elected while the cut lasts.',
    plan: shardMasterCutFromReplicas('shard-cut-from-replicas'),
  },
];
