/**
 * Decides whether this node serves a request, or which error the client gets: MOVED, ASK, TRYAGAIN, CROSSSLOT,
 * CLUSTERDOWN.
 *
 * The order of the rules is that of Redis, because clients and tools rely on it. Every request passes this gate. So
 * the usual one, with the keys in one slot that this node owns and is not migrating, costs only checksums and a
 * look-up.
 */
import { keySlot, SLOT_COUNT, slotOfRange } from '../../base/resp/key-slot.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import type { ScriptSlots, SlotRules, SlotState } from '../../engine/server/dispatch/cluster-slot-rules.js';
import type { Server } from '../../engine/server/server.js';
import { endpointHost, endpointPort } from '../endpoint.js';
import { StaleKeyRemovalGuard } from '../open-slots/stale-key-removal-guard.js';
import { isReplacedSender, REPLACED_SENDER } from '../open-slots/stale-migrate-detection.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import type { Slot } from '../view/slots.js';
import { isSubscription, refusalByFence, withFence } from './pipeline-fence.js';
import { RequestKeyScan } from './request-key-scan.js';

type ServerParts = Pick<
  Server,
  'blocking' | 'clients' | 'config' | 'discardTransaction' | 'keyLocks' | 'keyspace' | 'ports' | 'pubsub'
>;

export const CLUSTER_DOWN = 'CLUSTERDOWN The cluster is down';
const CLUSTER_READ_ONLY = 'CLUSTERDOWN The cluster is down and only accepts read commands';
export const SLOT_NOT_SERVED = 'CLUSTERDOWN Hash slot not served';
const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";
const TRY_AGAIN = 'TRYAGAIN Multiple keys request during rehashing of slot';

/**
 * Whether this node serves the keys of a command, and if not, the reason.
 *
 * - `here`: this node serves them. `slot` is null for a command without keys.
 * - `down`, `read-only`: the cluster is down, for all commands or for writes.
 * - `unserved`: the slot has no owner.
 * - `cross-slot`: the keys are in several slots.
 * - `unstable`: the slot is migrating, and only some of the keys are on this node.
 * - `elsewhere`: another node has the keys; the text names it.
 */
type Verdict =
  | { readonly kind: 'here'; readonly slot: Slot | null }
  | {
      readonly kind: 'down' | 'read-only' | 'unserved' | 'cross-slot' | 'unstable' | 'elsewhere';
      readonly text: string;
    };

/** Errors for commands in scripts. The script engine appends the position in the script. */
const SEVERAL_SLOTS_IN_SCRIPT = 'ERR Script attempted to access keys that do not hash to the same slot';
const SCRIPT_ERRORS: Readonly<Record<Exclude<Verdict['kind'], 'here'>, string>> = {
  down: 'ERR Script attempted to execute a command while the cluster is down',
  'read-only': 'ERR Script attempted to execute a write command while the cluster is down and readonly',
  'cross-slot': SEVERAL_SLOTS_IN_SCRIPT,
  unserved: 'ERR Script attempted to access a non local key in a cluster node',
  unstable: 'ERR Script attempted to access a non local key in a cluster node',
  elsewhere: 'ERR Script attempted to access a non local key in a cluster node',
};

/** The error for a key that MIGRATE sends from a database other than 0. */
const OTHER_DATABASE = 'ERR The key is from another database, but this cluster node has only database 0';

interface RequestTraits {
  readonly writes: boolean;
  readonly isShardPubSub: boolean;
  readonly isMigrate: boolean;
  readonly isAsking: boolean;
}

export class Redirections implements Gate, SlotRules {
  readonly rank = GateRank.Cluster;
  private readonly keyScan: RequestKeyScan;
  private readonly removals: StaleKeyRemovalGuard;

  constructor(
    private readonly server: ServerParts,
    private readonly view: ClusterView,
    /** The target of a slot that this replica's master is migrating. */
    targetOfMaster: (slot: Slot) => KnownNode | null,
  ) {
    const [database] = server.keyspace.databases;
    const isStored = (key: string): boolean => {
      const entry = database.get(key);
      if (entry !== undefined && !entry.isExpired) return true;
      // A key that is due to expire must expire here before clients are redirected. An expiry after a write at the target would come too
      // late for subscribers, and would pin the key, which undoes the write.
      const mustExpireFirst =
        entry !== undefined &&
        (server.pubsub.retained?.isOn === true ||
          server.ports.cluster?.targetCopies.mayExist(key) === true ||
          server.keyLocks.has(key));
      return mustExpireFirst || server.ports.cluster?.targetCopies.isPinned(key) === true;
    };
    this.removals = new StaleKeyRemovalGuard(view);
    this.keyScan = new RequestKeyScan(view, isStored, targetOfMaster);
  }

  get nodeId(): string {
    return this.view.myself.id;
  }

  stateOf(slot: Slot): SlotState {
    const { view } = this;
    if (view.ownerOf(slot) !== view.myself) return view.importingFrom.has(slot) ? 'importing' : 'elsewhere';
    if (view.slotsInDoubt?.has(slot) === true) return 'elsewhere';
    return view.migratingTo.has(slot) ? 'migrating' : 'owned';
  }

  hasAllKeysOf(slot: Slot): boolean {
    const { myself, migratingTo } = this.view;
    return slot >= 0
      ? this.stateOf(slot) === 'owned'
      : myself.slots.size === SLOT_COUNT && migratingTo.size === 0;
  }

  redirectionFor(client: Client, slot: Slot): string {
    const { view } = this;
    const owner = view.ownerOf(slot);
    const target = this.stateOf(slot) === 'migrating' ? view.migratingTo.get(slot) : undefined;
    let text = SLOT_NOT_SERVED;
    if (target !== undefined) text = `ASK ${slot} ${this.endpointOf(target, client)}`;
    else if (owner !== null && owner !== view.myself && !owner.hasNoAddress)
      text = this.movedText(slot, owner, client);
    return withFence(client, null, text);
  }

  postponementFor(client: Client): string {
    return withFence(client, null, TRY_AGAIN);
  }

  /** Redirects a proxy's blocked clients as soon as their keys have moved. Other clients wait for the end of the move, as in Redis. */
  onKeysMoved(): void {
    const { clients, blocking } = this.server;
    if (blocking.blockedClients === 0) return;
    for (const client of clients.all()) {
      const { blocked, fence } = client;
      if (fence === null || blocked?.kind !== 'keys' || blocked.command === null) continue;
      const { command, request, keys } = blocked;
      if (this.isServedHere(command, request) || this.view.importingFrom.has(keySlot(keys[0]) as Slot))
        continue;
      const verdict = this.evaluate(client, command, request);
      if (verdict.kind !== 'here') blocking.unblock(client, withFence(client, command, verdict.text));
    }
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    if (client.fence === null) return this.refusalByView(client, command, request);
    // A proxy's subscriber keeps its shard channels at every master, so that it misses nothing when a slot moves.
    if (client.listener !== null && isSubscription(command)) return null;
    const text = refusalByFence(client, command, request) ?? this.refusalByView(client, command, request);
    return text === null ? null : withFence(client, command, text);
  }

  private refusalByView(client: Client, command: Command, request: Request): string | null {
    if (client.isAsking) {
      if (client.isImportingSlots) return null;
      this.followAsking(client, command, request);
    }
    if (command.name === 'exec') return this.refusalForTransaction(client);
    if (command.name === 'restore-asking') {
      if (isReplacedSender(this.view, client.name)) return REPLACED_SENDER;
      // The MIGRATE of Valkey sends its keys without waiting for the reply to SELECT.
      if (client.isSelectRefused) return OTHER_DATABASE;
      const slot = slotOfArgument(request, 1);
      if (this.removals.isRemoval(client, request)) return this.removals.refusal(client, slot);
      this.removals.onKeyArrived(client, slot);
    }
    if (this.isServedHere(command, request)) return null;
    const verdict = this.evaluate(client, command, request);
    return verdict.kind === 'here' ? null : verdict.text;
  }

  scriptRefusal(caller: Client, command: Command, request: Request, script: ScriptSlots): string | null {
    if (caller.isTrusted || (script.allowsCrossSlotKeys && this.isServedHere(command, request))) return null;
    const verdict = this.evaluate(caller, command, request);
    if (verdict.kind !== 'here') return SCRIPT_ERRORS[verdict.kind];
    if (verdict.slot === null || script.allowsCrossSlotKeys) return null;
    const { slot } = verdict;
    if (script.slot === -1) script.slot = this.declaredSlot(caller) ?? slot;
    return script.slot === slot ? null : SEVERAL_SLOTS_IN_SCRIPT;
  }

  /** The slot of the keys in the EVAL or FCALL command; null: it has none. */
  private declaredSlot({ command, request }: Client): Slot | null {
    if (command === null) return null;
    this.keyScan.begin();
    this.collectKeys(command, request);
    return this.keyScan.slot;
  }

  private evaluate(client: Client, command: Command, request: Request): Verdict {
    const { keyScan } = this;
    keyScan.begin();
    this.collectKeys(command, request);
    return this.verdict(client, traitsOf(client, command));
  }

  movedText(slot: Slot, owner: KnownNode, client: Client): string {
    return `MOVED ${slot} ${this.endpointOf(owner, client)}`;
  }

  /**
   * ASKING is valid for one command, or for one transaction if that command is MULTI. A command that was delayed by a write pause passes
   * here twice, and its request is marked `isKept` the second time.
   */
  private followAsking(client: Client, command: Command, request: Request): void {
    if (command.name === 'asking' || client.transaction !== null || request.isKept) return;
    if (client.hasUsedAsking) client.isAsking = false;
    client.hasUsedAsking = true;
  }

  /** Applies the rules to all queued commands together. An error ends the transaction. */
  private refusalForTransaction(client: Client): string | null {
    const { transaction } = client;
    if (transaction === null) return null;
    const { keyScan } = this;
    keyScan.begin();
    const { commands } = transaction;
    for (let i = 0; i < commands.length; i++)
      if (!this.collectKeys(commands[i], transaction.requestAt(i))) break;
    // A watched key that another node serves may have changed there. The proxy turns the redirection into a null reply.
    for (let key = client.fence === null ? null : client.watched; key !== null; key = key.earlier)
      keyScan.addKey(key.key);
    const verdict = this.verdict(client, {
      writes: commands.some(({ isWrite }) => isWrite),
      isShardPubSub: false,
      isMigrate: false,
      isAsking: client.isAsking,
    });
    // A script may turn out to need a key of the other node, and a transaction cannot be rolled back.
    const isOpen = keyScan.target !== null || keyScan.isImporting;
    const mustWait = isOpen && client.fence !== null && commands.some(callsScript);
    if (verdict.kind === 'here' && !mustWait) return null;
    this.server.discardTransaction(client);
    return verdict.kind === 'here' ? TRY_AGAIN : verdict.text;
  }

  /** Whether the command has no keys, or only keys of one slot that this node owns and is not migrating. */
  private isServedHere(command: Command, request: Request): boolean {
    const { view } = this;
    const { positions, count } = command.routingKeys.find(request);
    if (count === 0) return true;
    if (!view.isServing || view.slotsInDoubt !== null) return false;
    const slot = slotOfArgument(request, positions[0]);
    for (let i = 1; i < count; i++) if (slotOfArgument(request, positions[i]) !== slot) return false;
    return view.ownerOf(slot) === view.myself && (view.migratingTo.size === 0 || !view.migratingTo.has(slot));
  }

  /** Returns false if further keys cannot change the verdict. */
  private collectKeys(command: Command, request: Request): boolean {
    const { keyScan } = this;
    // This node serves MIGRATE for a migrating slot whether or not it has the keys.
    const add = command.isShardPubSub || isMigrate(command) ? keyScan.addChannel : keyScan.addKey;
    const { positions, count } = command.routingKeys.find(request);
    for (let i = 0; i < count; i++) if (!add(request.text(positions[i]))) break;
    return !keyScan.isCrossSlot && (keyScan.slot === null || keyScan.owner !== null);
  }

  private verdict(client: Client, traits: RequestTraits): Verdict {
    const { keyScan, view, server } = this;
    const { slot, owner, target, isImporting, missingKeys } = keyScan;
    const { values } = server.config;
    if (slot === null) return { kind: 'here', slot };
    if (owner === null || (owner === view.myself && view.slotsInDoubt?.has(slot) === true))
      return { kind: 'unserved', text: SLOT_NOT_SERVED };
    if (keyScan.isCrossSlot) return { kind: 'cross-slot', text: CROSS_SLOT };
    if (!view.isServing) {
      const mayGoOn = traits.isShardPubSub
        ? values['cluster-allow-pubsubshard-when-down']
        : values['cluster-allow-reads-when-down'];
      if (!mayGoOn) return { kind: 'down', text: CLUSTER_DOWN };
      if (traits.writes) return { kind: 'read-only', text: CLUSTER_READ_ONLY };
    }
    const readsOurMaster = (client.isReadOnlyMode || traits.isShardPubSub) && !traits.writes;
    const isMine = owner === view.myself || (readsOurMaster && owner === view.myMaster);
    const isMigrating = isMine && target !== null;
    if (traits.isMigrate && (isMigrating || isImporting)) return { kind: 'here', slot };
    if (isMigrating && missingKeys > 0) {
      if (keyScan.existingKeys > 0) return { kind: 'unstable', text: TRY_AGAIN };
      return { kind: 'elsewhere', text: `ASK ${slot} ${this.endpointOf(target, client)}` };
    }
    if (isImporting && traits.isAsking) {
      if (keyScan.hasSeveralKeys && missingKeys > 0) return { kind: 'unstable', text: TRY_AGAIN };
      return { kind: 'here', slot };
    }
    if (isMine) return { kind: 'here', slot };
    // Redis redirects to `:0` here, which clients mistake for an address.
    if (owner.hasNoAddress) return { kind: 'unserved', text: SLOT_NOT_SERVED };
    return { kind: 'elsewhere', text: this.movedText(slot, owner, client) };
  }

  private endpointOf(node: KnownNode, client: Client): string {
    const preferred = this.server.config.values['cluster-preferred-endpoint-type'];
    return `${endpointHost(node, preferred, client)}:${endpointPort(node, this.view, client.isTls)}`;
  }
}

function traitsOf(client: Client, command: Command): RequestTraits {
  return {
    writes: command.isWrite,
    isShardPubSub: command.isShardPubSub,
    isMigrate: isMigrate(command),
    isAsking: client.isAsking || command.spec.flags.includes('asking'),
  };
}

function slotOfArgument(request: Request, index: number): Slot {
  return slotOfRange(request.buffer, request.startOf(index), request.endOf(index)) as Slot;
}

function callsScript({ spec, parent }: Command): boolean {
  return spec.group === 'scripting' && parent === null;
}

function isMigrate({ name }: Command): boolean {
  return name === 'migrate';
}
