/** What the server core needs from the components above it (port-table.ts). */
import type { Value } from '../../data/keyspace/value.js';
import type { DryRun } from '../../failover/failover-checks.js';
import { SELF_ADMINISTERED, type AdministrationPort } from './administration-port.js';
import type { Client } from './clients/client.js';
import type { ClusterMessaging } from './cluster-messaging.js';
import type { SlotRules } from './dispatch/cluster-slot-rules.js';
import type { UnitOwner } from './dispatch/propagation.js';
import {
  NO_SCRIPT_MEMORY,
  type FunctionLibraries,
  type FunctionPayloads,
  type ScriptMemory,
} from './function-libraries.js';
import type { TargetCopies } from './keys/migration-duplicate-keys.js';
import type { Provider } from './port-table.js';
import type { RetainedMessages } from './retained-pubsub-messages.js';

export interface PersistencePort {
  /** The payload for RESTORE of a value, which may be frozen. */
  payloadOf(value: Value): Buffer | null;
  readonly functionPayloads: FunctionPayloads;
}

export interface ScriptingPort {
  /** Null without scripting. */
  readonly functions: FunctionLibraries | null;
  memory(): ScriptMemory;
  /** The memory of cached scripts and of functions. Unlike {@link memory}, it is cheap enough for every command. */
  bytes(): number;
}

export interface KeyTransferPort {
  /** The idle connections to targets of MIGRATE that are cached for the next call. */
  cachedLinks(): number;
}

/** The server has one copy of the stream for all replicas. */
export interface ReplicationMemory {
  /** The part that is within the size of the backlog. */
  readonly backlogBytes: number;
  /** The part beyond the size of the backlog. It is kept because a replica has not received it yet. */
  readonly beyondBacklogBytes: number;
}

export interface ReplicationPort {
  /** Whether other servers rely on the position in this server's AOF. It must then be known after a crash, with no gap before it. */
  reliesOnAof(): boolean;
  /** Whether other servers give back the writes that the files of this master have lost. */
  restoresLostWrites(): boolean;
  /** Whether replies to writes wait for other servers, so that a stall of the event loop delays their writes too. */
  awaitsAcknowledgements(): boolean;
  memory(): ReplicationMemory;
  /** The part of a replica's output that does not count towards its limit. */
  exemptOutputBytes(replica: Client): number;
  /** Whether expired keys that no client accesses must not be deleted yet. */
  keepsExpiredKeys(): boolean;
  /** Whether CLIENT KILL TYPE leaves the target connected. */
  sparesFromKill(sender: Client, target: Client): boolean;
  /** The limit of CLIENT PAUSE; Infinity if there is none. */
  maxPauseMs(): number;
  /** The further checks of CONFIG CKFAILOVER. */
  failoverChecks(): readonly DryRun[];
}

export interface ClusterPort {
  readonly messaging: ClusterMessaging;
  readonly slotRules: SlotRules;
  readonly targetCopies: TargetCopies;
  /** The connections and the memory of the bus, which count towards this server's limits. */
  busConnections(): number;
  busBytes(): number;
  /** Called before an eviction. Returns true if a slot move holds the missing memory, and is about to free it. */
  reclaimMemory(): boolean;
  /** Called when a turn begins after `Server.standstillAtMs`. */
  onStandstill(): void;
}

export interface SessionsPort {
  readonly unit: UnitOwner;
  readonly messages: RetainedMessages;
}

export interface ServerPorts {
  persistence: PersistencePort | null;
  scripting: ScriptingPort;
  keyTransfer: KeyTransferPort;
  replication: ReplicationPort;
  cluster: ClusterPort | null;
  sessions: SessionsPort | null;
  administration: AdministrationPort;
}

const NO_REPLICATION_MEMORY: ReplicationMemory = { backlogBytes: 0, beyondBacklogBytes: 0 };

export const ABSENT_PORTS: ServerPorts = {
  persistence: null,
  scripting: { functions: null, memory: () => NO_SCRIPT_MEMORY, bytes: () => 0 },
  keyTransfer: { cachedLinks: () => 0 },
  replication: {
    reliesOnAof: () => false,
    restoresLostWrites: () => false,
    awaitsAcknowledgements: () => false,
    memory: () => NO_REPLICATION_MEMORY,
    exemptOutputBytes: () => 0,
    keepsExpiredKeys: () => false,
    sparesFromKill: () => false,
    maxPauseMs: () => Infinity,
    failoverChecks: () => [],
  },
  cluster: null,
  sessions: null,
  administration: SELF_ADMINISTERED,
};

/** What a server without a dataset lacks. */
export const DATASET_PROVIDERS: readonly Provider[] = [
  'persistence',
  'scripting',
  'keyTransfer',
  'replication',
  'cluster',
  'sessions',
  'migration',
];
