/**
 * Tracks `min-replicas-to-acknowledge` in the first group of a run, and so which writes the group guarantees to keep.
 *
 * Durable mode is on from the time when all servers have the setting and are members, until one of them loses the setting. A non-durable
 * failover leaves two masters for a while, and each forms a group if the setting arrives then. The mode is on when one of them has been
 * redirected to the other.
 *
 * While the mode is off, a failover may lose writes as in Redis. Without a failover nothing may be lost even then.
 *
 * Clients reconnect after such a failover, because a demoted non-durable master keeps its clients. When all servers are in sync again, the
 * guarantees cover every write that the master has.
 */
import { FIRST_GROUP, isInFirstGroup } from '../plan/server-names.js';
import type { Write } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { acknowledgementsAt, serversIn } from './groups.js';
import { processName } from './histories.js';
import { isLeading, isRecovered } from './leadership.js';
import type { Scene } from './scene.js';

const POLL_INTERVAL_MS = 20;

export class DurableMode {
  isOn: boolean;
  offSinceMs = 0;
  /** The master has changed while the mode was off, and the mode is not on again yet. */
  areGuaranteesSuspended = false;
  /** Writes that may have been lost while the guarantees were suspended. */
  readonly unguaranteed = new Set<Write>();
  /** All servers have been members since the setting came, perhaps of two groups. */
  haveAllJoined = false;
  /** The process that has led last with the mode on. Before that, the first one that was seen as master. */
  private master: string | null = null;
  private checkedAtMs = 0;
  private hasResumed = false;

  constructor(private readonly scene: Scene) {
    const { durability, faults } = scene.plan;
    this.isOn = (durability?.acknowledgements ?? 0) > 0;
    const isChanged = durability?.isOffAtFirst === true || faults.some((fault) => fault.kind === 'setting');
    if (!this.isOn || !isChanged) return;
    scene.on('turn', (member) => this.observe(member));
    // Delayed commands can switch the mode off and on again within one turn.
    scene.on('composed', ({ name, dataService }) => {
      let previous = 0;
      dataService?.server.config.follow(
        ['min-replicas-to-acknowledge'],
        ({ 'min-replicas-to-acknowledge': value }) => {
          if (value === 0 && previous > 0 && this.isOn && isInFirstGroup(name)) this.switchOff();
          previous = value;
        },
      );
    });
    scene.on('ending', (member) => {
      if (!this.isOn && processName(member) === this.master) this.areGuaranteesSuspended = true;
    });
  }

  /** Whether the guarantees cover every acknowledged write of the run. */
  get wasAlwaysGuaranteed(): boolean {
    return !this.areGuaranteesSuspended && !this.hasResumed;
  }

  private observe(member: SimulatedMember): void {
    const { scene } = this;
    // A server that has shut down in this turn has no setting any more.
    if (!isInFirstGroup(member.name) || member.dataService === null) return;
    if (this.isOn && acknowledgementsAt(member) === 0) this.switchOff();
    if (!scene.isBuilt) return;
    if (this.isOn) {
      if (isLeading(member.dataService)) this.master = processName(member);
      return;
    }
    const isMaster = member.dataService.replication.isMaster;
    if (isMaster) this.master ??= processName(member);
    if (isMaster !== (processName(member) === this.master)) this.areGuaranteesSuspended = true;
    if (scene.nowMs - this.checkedAtMs < POLL_INTERVAL_MS) return;
    this.checkedAtMs = scene.nowMs;
    const servers = serversIn(scene, FIRST_GROUP);
    this.haveAllJoined =
      servers.every((each) => acknowledgementsAt(each) > 0) &&
      (this.haveAllJoined || servers.every((each) => isRecovered(scene, each)));
    if (this.haveAllJoined && isGroupChosen(scene, servers)) this.switchOn();
  }

  private switchOff(): void {
    const { scene } = this;
    this.isOn = this.haveAllJoined = false;
    this.offSinceMs = scene.nowMs;
    scene.emit('mode-switched', false);
    // A server that has lost its data may be the next master, because a plain promotion asks no member.
    if (scene.isBuilt && scene.losses?.isAnyLost === true) this.areGuaranteesSuspended = true;
  }

  private switchOn(): void {
    const { scene } = this;
    this.isOn = true;
    scene.emit('mode-switched', true);
    if (!this.areGuaranteesSuspended) return;
    this.areGuaranteesSuspended = false;
    this.hasResumed = true;
    scene.lossWindows.add('durable mode was off', this.offSinceMs);
    scene.operations.rotateKeys();
    const masters = scene.dataServers.filter(({ service }) => service.replication.isMaster);
    for (const write of scene.writes.all) {
      const isKept = masters.some(({ service }) => service.server.keyspace.databases[0].exists(write.key));
      if (!isKept) this.unguaranteed.add(write);
    }
  }
}

/** Whether all servers are in one group, or a server of a second group was sent to the only master that is left. */
function isGroupChosen({ world }: Scene, servers: readonly SimulatedMember[]): boolean {
  const groupAt = ({ dataService }: SimulatedMember): string | undefined =>
    dataService?.replication.group.record?.group;
  if (new Set(servers.map(groupAt)).size === 1) return true;
  const masters = servers.filter(({ dataService }) => dataService?.replication.asReplica === null);
  const isSent = (server: SimulatedMember): boolean =>
    groupAt(server) !== groupAt(masters[0]) &&
    world.nameOf(server.dataService?.replication.asReplica?.link.host ?? '') === masters[0].name;
  return masters.length === 1 && servers.some(isSent);
}
