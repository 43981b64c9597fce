/**
 * The interface of checkers, coverage and timelines to a run: the world, and everything that happens in it as typed
 * events.
 *
 * Listeners must not change the run. They only read: they send nothing, schedule nothing and draw no random numbers.
 */
import { EventEmitter } from 'eventemitter3';
import type { Reply } from '../../../src/client/reply.js';
import type { SlotSet } from '../../../src/cluster/view/slots.js';
import type { FailoverEvent } from '../../../src/failover/events.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { BeforeRepliesRank } from '../../../src/engine/server/pre-reply-hooks.js';
import type { Command } from '../commands/command-line.js';
import type { Fault } from '../faults/fault.js';
import type { SettingChange } from '../faults/settings.js';
import type { UnrelatedGroup } from '../faults/unrelated-groups.js';
import { hasCarelessOperator, isSharded, type AnyPlan } from '../plan/plan.js';
import { OperatedGroup } from '../serve/operator/operated-group.js';
import { ServedGroup } from '../serve/served-group.js';
import type { ServedMachines } from '../serve/served-machines.js';
import { ShardedGroup } from '../serve/shards/sharded-group.js';
import type { ServedWorld } from '../serve/served-world.js';
import type { SentChange } from '../workload/admin-client.js';
import type { BlockedRead } from '../workload/blocked-reader.js';
import type { ProbedKey } from '../workload/key-prober.js';
import { OperationLog } from '../workload/operation-log.js';
import type { ProxiedCommand } from '../workload/pipelining-client.js';
import type { Publication } from '../workload/publishing-client.js';
import type { SplitCommand } from '../workload/splitting-client.js';
import type { Subscription } from '../workload/subscribing-client.js';
import type { Write } from '../workload/write-ledger.js';
import { WriteLedger } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { SimulatedWorld } from '../world/simulated-world.js';
import { DataLosses } from './data-losses.js';
import { DurableMode } from './durable-mode.js';
import { Histories } from './histories.js';
import { observeKeyMoves } from './key-moves.js';
import { observeLogSteps, type LogStep } from './log-steps.js';
import { LossWindows } from './loss-windows.js';
import type { SlotMoveStage } from './slot-move.js';

/** A rule that was broken. */
export interface Violation {
  readonly atMs: number;
  /** The checker that found it. */
  readonly rule: string;
  readonly text: string;
}

/** How a process ends: by a fault (`replacement`: its disk is lost, too), by an operator's command, or by its own decision. */
export type Ending = 'kill' | 'power-loss' | 'replacement' | 'shutdown' | 'exit';

/** A data server begins a step that changes the files of its AOF. */
type LogEvents = Record<`log: ${LogStep}`, () => void>;

export interface SceneEvents extends LogEvents {
  /** A process is composed and has not run yet. */
  composed: (member: SimulatedMember) => void;
  /** A process has loaded its data and serves clients. */
  started: (member: SimulatedMember) => void;
  /** A process cannot serve, and has ended. */
  'start-failed': (member: SimulatedMember, problem: string) => void;
  /** A process is about to be ended. */
  ending: (member: SimulatedMember, how: Ending) => void;
  /** The machine of a server that does not serve loses its unsynced data, or the machine of any server its disk. */
  'files-lost': (server: string, which: 'unsynced' | 'all') => void;
  /** A sentinel or cluster node reports a step of a failover, after the step is on its disk. */
  'failover-event': (member: SimulatedMember, event: FailoverEvent) => void;
  /** A data server ends a turn of its event loop, before it sends its output. */
  turn: (member: SimulatedMember, service: DataService) => void;
  /** A data server begins a snapshot of its present dataset, for any purpose. */
  snapshot: (member: SimulatedMember, service: DataService) => void;
  /** A server of a durable group is about to cut its log, or starts without loading it. */
  rewinding: (member: SimulatedMember) => void;
  /** A client got the reply to a command on shared keys. */
  mixed: (command: readonly string[], reply: Reply) => void;
  /** A client of the proxy got the reply to a command or a transaction. */
  proxied: (command: ProxiedCommand) => void;
  /** A connection to the proxy has seen that one of its acknowledged writes is gone. */
  undone: (problem: string) => void;
  /** A client of a cluster's proxy got the reply to a command with several keys. */
  split: (command: SplitCommand) => void;
  /** A client of the proxy publishes a message. The client records the reply later. */
  published: (publication: Publication) => void;
  /** A subscriber connects to the proxy. It fills in its messages later. */
  subscribing: (subscription: Subscription) => void;
  'subscriber-closed': (name: string) => void;
  /** A client of the proxy that was blocked in XREAD got entries. */
  'blocked-read': (read: BlockedRead) => void;
  /** The proxy has seen the end of a client that had no reply to this write. */
  abandoned: (key: string, number: number) => void;
  /** A client got +OK for a write. */
  acknowledged: (write: Write) => void;
  /** A client got the reply to WAIT for its latest write. */
  waited: (write: Write, replicas: number) => void;
  /** A cluster master has imported a key from another node; with the digest of the value. */
  'key-taken': (member: SimulatedMember, key: string, digest: string) => void;
  /** A master of a cluster is about to delete a key because it was moved; with the digest of the value. */
  'key-moved': (member: SimulatedMember, key: string, digest: string) => void;
  /** The prober has read one of its keys from this server; null: the key was missing. */
  'key-probed': (key: ProbedKey, value: string | null, server: string) => void;
  /** An operator has completed this stage of a slot move. */
  'slot-move': (stage: SlotMoveStage) => void;
  /** With `--shards`: a server on one machine has begun an atomic slot migration to a server on the other. */
  'slots-leaving': (source: string, target: string, slots: SlotSet) => void;
  /** A node has imported slots from another node atomically. */
  'slots-taken': (member: SimulatedMember, slots: SlotSet) => void;
  /** Members can now reach an unrelated group at the former address of a server. */
  'unrelated-group': (group: UnrelatedGroup) => void;
  /** All sentinels have been replaced, so their epochs begin at 0. */
  'epochs-restarted': () => void;
  /** A fault is about to begin, if it is possible now. */
  'fault-begins': (fault: Fault) => void;
  /** An operator has started a command. */
  command: (command: Command) => void;
  /** A server is about to lead its durable group without the writes that it lacks. */
  'loss-accepted': (member: SimulatedMember) => void;
  /** A fault has begun. */
  fault: (fault: Fault) => void;
  /** A server has confirmed a CONFIG SET of the operator's tool. */
  'setting-changed': (server: string, change: SettingChange) => void;
  /** A client of `vedette serve` sends a change of a user or a setting. It fills in the outcome later. */
  'change-sent': (change: SentChange) => void;
  /** Durable mode is in force in the whole group, or a server has left it. */
  'mode-switched': (isOn: boolean) => void;
  /** Clients could write while the fault of a trial lasted. */
  'trial-passed': (fault: Fault) => void;
  /** A trial was skipped, because the topology does not guarantee to pass it. */
  'trial-skipped': (reason: string) => void;
  /** The operator has done something without which the members might not have recovered. */
  repaired: (what: string, member: string) => void;
  /** Something has happened that only the coverage needs to know. */
  counted: (name: string) => void;
  /** A line for the timeline, for example the end of a fault. */
  noted: (text: string) => void;
  /** All faults have ended and all members agree. */
  settled: () => void;
}

export class Scene extends EventEmitter<SceneEvents> {
  readonly violations: Violation[] = [];
  readonly writes = new WriteLedger();
  readonly operations = new OperationLog();
  readonly probedKeys = new Map<string, ProbedKey>();
  readonly lossWindows = new LossWindows(this);
  readonly histories: Histories;
  /** Null in plans of plain Redis, and under `vedette serve`. */
  readonly losses: DataLosses | null;
  /** Only under `vedette serve`. */
  readonly machines: ServedMachines | null;
  /** The same object, except with `--shards` or a careless operator. */
  readonly served: ServedGroup | null;
  readonly mode: DurableMode;
  /** The write that was acknowledged last; null before the first one. */
  latestWrite: Write | null = null;
  /** Whether the topology is complete. Until then members that know no others may decide alone. */
  isBuilt = false;
  /** The machines with corrupt files or faulty disks, whose servers may fail to start. */
  readonly machinesWithStorageFaults = new Set<string>();
  /** Whether all faults have ended. From then on everything must work. */
  isHealed = false;
  /** Whether the clients have stopped, so that the members can reach the same offset. */
  areClientsStopped = false;

  constructor(
    readonly world: SimulatedWorld,
    readonly plan: AnyPlan,
    servedWorld: ServedWorld | null = null,
  ) {
    super();
    this.on('ending', ({ name }, how) => {
      if (how === 'replacement') this.emit('files-lost', name, 'all');
    });
    world.onComposed.push((member, service) => {
      this.emit('composed', member);
      if ('sentinel' in service) {
        service.sentinel.events.on('failover', (event) => this.emit('failover-event', member, event));
        return;
      }
      service.cluster?.events.on('failover', (event) => this.emit('failover-event', member, event));
      if (service.cluster !== null) observeKeyMoves(this, member, service);
      service.server.beforeReplies.add(BeforeRepliesRank.Observation, () =>
        this.emit('turn', member, service),
      );
      service.replication.rewind.listeners.push(() => this.emit('rewinding', member));
      observeLogSteps(service.persistence.aof, (step) => this.emit(`log: ${step}`));
      // These operations have no events, so their methods are wrapped.
      const { group } = service.replication;
      const acceptLoss = group.acceptLoss.bind(group);
      group.acceptLoss = () => {
        this.emit('loss-accepted', member);
        acceptLoss();
      };
      const { snapshots } = service.persistence;
      const begin = snapshots.begin.bind(snapshots);
      snapshots.begin = (receiver, version, backLengths) => {
        this.emit('snapshot', member, service);
        return begin(receiver, version, backLengths);
      };
    });
    world.onExit.push((member) => this.emit('ending', member, member.hasShutDown ? 'shutdown' : 'exit'));
    world.onKill.push((member, how) => this.emit('ending', member, how));
    world.onStarted.push((member) => this.emit('started', member));
    world.onStartFailure = (member, problem) => this.startFailed(member, problem);
    this.histories = new Histories(this);
    const isServed = plan.kind === 'serve' && servedWorld !== null;
    const Group = hasCarelessOperator(plan) ? OperatedGroup : isSharded(plan) ? ShardedGroup : ServedGroup;
    this.machines = isServed ? new Group(this, servedWorld, plan.topology) : null;
    this.served = this.machines instanceof ServedGroup ? this.machines : null;
    this.losses = plan.durability === undefined || isServed ? null : new DataLosses(this, plan.durability);
    this.mode = new DurableMode(this);
    this.on('acknowledged', (write) => (this.latestWrite = write));
  }

  get nowMs(): number {
    return this.world.nowMs;
  }

  /** The running data servers. */
  get dataServers(): { readonly member: SimulatedMember; readonly service: DataService }[] {
    return this.world.members.flatMap((member) => {
      const service = member.dataService;
      return service === null ? [] : [{ member, service }];
    });
  }

  /** Records that a member could not start. That is a violation only after all faults have ended. */
  startFailed(member: SimulatedMember, problem: string): void {
    this.emit('start-failed', member, problem);
    if (this.isHealed && !this.machinesWithStorageFaults.has(member.host.name))
      this.violate('recovery', `${member.name} cannot start: ${problem}`);
    else this.emit('noted', `${member.name} cannot start: ${problem}`);
  }

  /** Records an exception that nothing has handled. */
  violateBy(error: unknown): void {
    this.violate('unexpected-error', error instanceof Error ? (error.stack ?? error.message) : String(error));
  }

  /** Records that a rule was broken. */
  violate(rule: string, text: string): void {
    this.violations.push({ atMs: this.nowMs, rule, text });
  }
}
