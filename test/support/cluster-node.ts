/**
 * A cluster node for tests of commands: a server without a network and without a bus. The test sets the view of the
 * cluster, and the node records the actions that the commands request.
 */
import { FailoverHistory } from '../../src/failover/failover-history.js';
import type { ClusterActions, LinkReport } from '../../src/cluster/cluster-actions.js';
import type { TargetCopies } from '../../src/engine/server/keys/migration-duplicate-keys.js';
import { registerClusterCommands } from '../../src/cluster/register-commands.js';
import { ClusterView } from '../../src/cluster/view/cluster-view.js';
import { KnownNode } from '../../src/cluster/view/node.js';
import { SlotSet, type Slot } from '../../src/cluster/view/slots.js';
import { toEpoch, type Epoch } from '../../src/failover/epoch.js';
import { toNodeId } from '../../src/failover/node-ids.js';
import { TestServer } from './test-server.js';

/** A valid node id that begins with `name`. */
export function idOf(name: string): string {
  return name.padEnd(40, '0');
}

/** Records each action, and changes the view as far as the commands depend on it. */
class RecordedActions implements ClusterActions {
  readonly mayLackKeys = false;
  readonly history = new FailoverHistory({ hold: String, abort: String });
  readonly requestedActions: string[] = [];
  readonly forgotten = new Set<string>();
  readonly links: LinkReport[] = [];
  readonly messageCounts = {
    sent: new Map([
      ['ping', 4],
      ['pong', 0],
      ['auth-req', 1],
    ]),
    received: new Map([['pong', 3]]),
  };
  linksOverLimit = 0;
  reasonNotFailingOver: string | null = null;
  saveProblem: string | null = null;
  nextEpoch: Epoch | null = null;
  failureReports = 0;

  readonly changesToSave = 0;
  offset = 0;

  constructor(readonly view: ClusterView) {}

  /** Atomic slot migrations need nodes with a bus; see ClusterWorld. */
  readonly slotMigrations = {
    hasGranted: false,
    imports: { isReceiving: (_slot) => false },
  } as ClusterActions['slotMigrations'];

  readonly openSlots = {
    record: () => undefined,
    targetOfMaster: () => null,
    targetCopies: { deletedKeysIn: () => [] },
  } as unknown as ClusterActions['openSlots'];
  readonly records = {} as ClusterActions['records'];
  readonly commitWaiter = { isNeeded: false } as ClusterActions['commitWaiter'];
  readonly claimConflicts = {} as ClusterActions['claimConflicts'];

  whenSaved(run: () => void): void {
    run();
  }

  meet(host: string, port: number, busPort: number): void {
    this.requestedActions.push(`meet ${host} ${port} ${busPort}`);
  }

  forget(node: KnownNode): void {
    this.requestedActions.push(`forget ${node.id}`);
    this.forgotten.add(node.id);
    this.view.remove(node);
  }

  isForgotten(id: string): boolean {
    return this.forgotten.has(id);
  }

  mayLeaveShard(): boolean {
    return true;
  }

  replicate(master: KnownNode): void {
    this.requestedActions.push(`replicate ${master.id}`);
  }

  failOver(kind: string, acceptsLoss = false): void {
    this.requestedActions.push(`fail over: ${kind}${acceptsLoss ? ' accept loss' : ''}`);
  }

  reset(hard: boolean): void {
    this.requestedActions.push(hard ? 'hard reset' : 'soft reset');
  }

  assignSlots(slots: readonly Slot[], owner: KnownNode): void {
    for (const slot of slots) this.view.setOwner(slot, owner);
  }

  unassignSlots(slots: readonly Slot[]): void {
    for (const slot of slots) this.view.setOwner(slot, null);
  }

  setMigrating(slot: Slot, target: KnownNode): void {
    this.view.migratingTo.set(slot, target);
  }

  setImporting(slot: Slot, source: KnownNode): void {
    this.view.importingFrom.set(slot, source);
  }

  setStable(slot: Slot): void {
    this.view.migratingTo.delete(slot);
    this.view.importingFrom.delete(slot);
  }

  announceSlotAcquisition(): void {}

  setSlotOwner(slot: Slot, owner: KnownNode): void {
    this.setStable(slot);
    this.view.setOwner(slot, owner);
  }

  bumpEpoch(): Epoch | null {
    return this.nextEpoch;
  }

  setConfigEpoch(epoch: Epoch): void {
    this.view.myself.configEpoch = epoch;
  }

  saveConfiguration(): string | null {
    return this.saveProblem;
  }

  failureReportsAbout(): number {
    return this.failureReports;
  }

  publish(channel: string, message: string, sharded: boolean): void {
    this.requestedActions.push(`publish ${channel} ${message}${sharded ? ' to the shard' : ''}`);
  }

  killLinks(direction: string, node: KnownNode): void {
    this.requestedActions.push(`kill links ${direction} ${node.id}`);
  }

  dropMessagesOfType(type: number | null): void {
    this.requestedActions.push(`drop messages of type ${type}`);
  }
}

export class ClusterTestNode extends TestServer {
  readonly view: ClusterView;
  readonly actions: RecordedActions;
  private nextPort = 7001;

  constructor(directives: Readonly<Record<string, string>> = {}) {
    super({ 'cluster-enabled': 'yes', databases: '1', ...directives }, { mode: 'cluster' });
    this.view = new ClusterView(
      new KnownNode(
        {
          id: toNodeId(idOf('me')),
          shardId: idOf('shard1'),
          host: '127.0.0.1',
          port: 7000,
          busPort: 17000,
        },
        1,
      ),
    );
    this.view.isServing = true;
    this.actions = new RecordedActions(this.view);
    const never = () => false;
    registerClusterCommands(this.server, this.actions, {
      targetCopies: {
        arePossible: false,
        mayExist: never,
        isPinned: never,
        onKeyChanged: never,
      } as unknown as TargetCopies,
      busConnections: () => (this.view.nodeCount - 1) * 2,
      busBytes: () => 512,
      reclaimMemory: never,
      onStandstill: never,
    });
  }

  get myself(): KnownNode {
    return this.view.myself;
  }

  /** Adds a node to the view; `master`: its master, if it is a replica. */
  addNode(name: string, master: KnownNode | null = null): KnownNode {
    const port = this.nextPort++;
    const node = new KnownNode(
      {
        id: toNodeId(idOf(name)),
        shardId: master === null ? idOf(`shard-${name}`) : master.shardId,
        host: '127.0.0.1',
        port,
        busPort: port + 10000,
      },
      1,
    );
    this.view.add(node);
    if (master !== null) {
      node.role = 'replica';
      this.view.setMaster(node, master);
    }
    return node;
  }

  /** Adds a connection of the bus to a node. */
  link(node: KnownNode): void {
    node.isLinked = true;
    this.actions.links.push({
      direction: 'to',
      node,
      createdAtMs: 17,
      canWrite: true,
      sendBufferAllocatedBytes: 512,
      sendBufferUsedBytes: 100,
    });
  }

  /** Makes this node a replica of another one. */
  follow(master: KnownNode): void {
    this.myself.role = 'replica';
    this.view.setMaster(this.myself, master);
  }

  give(owner: KnownNode | null, ...slots: number[]): void {
    for (const slot of slots) this.view.setOwner(slot as Slot, owner);
    this.endTurn();
  }

  giveAll(owner: KnownNode): void {
    this.view.setOwnerOfAll(SlotSet.all(), owner);
    this.endTurn();
  }

  migrate(slot: number, target: KnownNode): void {
    this.view.migratingTo.set(slot as Slot, target);
  }

  import(slot: number, source: KnownNode): void {
    this.view.importingFrom.set(slot as Slot, source);
  }

  setServing(isServing: boolean): void {
    this.view.isServing = isServing;
    this.endTurn();
  }
}

export function epoch(number: number): Epoch {
  return toEpoch(number);
}
