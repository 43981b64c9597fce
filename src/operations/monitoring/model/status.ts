/**
 * The model of a topology. `vedette status`, the dashboard, the metrics, the health checks and the table of `vedette up` all show it. It is
 * plain data without passwords, and it is the JSON of `vedette status --json`.
 */
import { counted } from '../../../base/text/format.js';
import { slotCountIn } from '../../../client/cluster-nodes.js';
import type { AwaitedVoterState, Wait } from '../../../failover/durable/unavailability-reason.js';
import type { OverloadReport } from '../../../member/model/overload-report.js';
import type { Action } from './advice/step.js';
import type { Fact } from './facts/observed-fact.js';

/** `at-risk`: a failover would not work now or could not be checked, or data are in danger. `down`: some data cannot be written now, or no member answers. */
export type Health = 'healthy' | 'at-risk' | 'down';

export interface Status {
  /** `standalone`: servers that were named without sentinels. */
  readonly mode: 'sentinel' | 'cluster' | 'standalone';
  readonly timeMs: number;
  readonly health: Health;
  /** The health in one sentence. */
  readonly summary: string;
  readonly members: readonly InstanceStatus[];
  readonly groups: readonly GroupStatus[];
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** The findings as they are shown to people: one entry for each root cause, the most severe first. */
  readonly causes: readonly Cause[];
  /** The availability in one sentence: whether clients are served now, and whether another failure can be tolerated. */
  readonly outlook: string;
  /** One sentence on the cost of a crash and of a partition. Only for healthy groups that are manually configured and not durable. */
  readonly exposure?: string;
  /** The instances that need no login. Only for manually configured ones, and not during an outage. */
  readonly openAccess?: OpenAccess;
  /** Only for `vedette serve`: its members, whose servers and ports for Sentinel clients are in `members`. */
  readonly served?: readonly ManagedMemberStatus[];
  /** The state of the backup; only for members of `vedette serve` with `--backup`. */
  readonly backup?: BackupStatus;
  /** The state of a migration; only while it keeps clients from writing. */
  readonly migration?: MigrationStatus;
  /** Those with lost data first. */
  readonly rescuedFiles: readonly RescuedFileStatus[];
}

export interface OpenAccess {
  /** The sentinels that accept administrative commands without a login. */
  readonly sentinels: readonly string[];
  /** The nodes whose buses need neither a secret nor a certificate. */
  readonly buses: readonly string[];
}

export interface RescuedFileStatus {
  /** The name of the server on whose machine the file is. */
  readonly server: string;
  readonly path: string;
  readonly reason: string;
  readonly sizeBytes: number;
  /** The shell command that adds the file's data to the group; null for an AOF or a part of one. */
  readonly command: string | null;
  /** For a file without that command: the one that shows its contents. */
  readonly inspectCommand?: string;
}

export interface MigrationStatus {
  readonly phase: string;
  readonly source: string | null;
  readonly failure: string | null;
  readonly text: string;
}

/** The name of its member under `vedette serve`, and otherwise its address. */
export function nameOfServer({ served }: Status, address: string): string {
  return served?.find(({ addresses }) => addresses.includes(address))?.name ?? address;
}

/** More ranges than this are shown as their number of slots. */
const MAX_SHOWN_RANGES = 3;

/** `Slots 0-5460`, `Slots 0, 5461-5560`, `5562 slots from 0`, or `shard-1 (4096 slots)`. */
export function shardTitle({
  name,
  slotCount,
  slots = [name],
}: Pick<GroupStatus, 'name' | 'slotCount' | 'slots'>): string {
  if (slotCount !== undefined) return `${name} (${counted(slotCount, 'slot')})`;
  return slots.length > MAX_SHOWN_RANGES
    ? `${slotCountIn({ slots })} slots from ${parseInt(name)}`
    : `Slots ${slots.join(', ')}`;
}

/** The name of a group within a sentence, such as `mymaster`, `shard-1` or `the slots 0-5460`. */
export function groupName({ name, slots }: Pick<GroupStatus, 'name' | 'slots'>): string {
  return slots === undefined ? name : `the ${shardTitle({ name, slots }).toLowerCase()}`;
}

export interface BackupStatus {
  readonly place: string;
  /** The newest restore point and its age; null if there is none. */
  readonly newestMs: number | null;
  readonly ageMs: number | null;
  readonly problem: string | null;
}

/** `unlinked`: a replica without a link to its master. `unreachable`: only other instances get a response. `suspected`: the reverse. */
export type MemberState = 'up' | 'loading' | 'syncing' | 'unlinked' | 'suspected' | 'unreachable' | 'down';

/** The status of one server, sentinel or cluster node. Figures are null where it does not respond or has none. */
export interface InstanceStatus {
  readonly address: string;
  /** The instance's name in the sentences of the status. */
  readonly name: string;
  readonly id: string;
  /** The role that the instance reports or, if it does not respond, the role that the others know. */
  readonly role: 'master' | 'replica' | 'sentinel';
  /** The name of the instance's group; null for a sentinel, and for a node outside all shards with slots. */
  readonly group: string | null;
  readonly state: MemberState;
  /** The progress of the instance's loading or full resynchronization, as text. */
  readonly progress: string | null;
  /** Why the instance does not respond. */
  readonly problem: string | null;
  /** The wall-clock time at which the instance was last queried; null if never. */
  readonly observedMs: number | null;
  /** The wall-clock time at which the instance went down; null if it runs, or if no responding instance has seen that. */
  readonly downSinceMs: number | null;
  /** `vedette 0.7.0`, `redis 7.0.15`, `valkey 9.1.0` */
  readonly version: string | null;
  /** The address of the master that a replica follows. */
  readonly follows: string | null;
  /** The configuration epoch of a cluster node, or the greatest one of a sentinel. */
  readonly epoch: number | null;
  /** The bytes of the master's stream that a replica lacks. */
  readonly lagBytes: number | null;
  /** The time since a replica has last confirmed its position to the master. */
  readonly lagSeconds: number | null;
  readonly clients: number | null;
  readonly memoryBytes: number | null;
  readonly commandsPerSecond: number | null;
  /** The differences between this instance's view and that of the others. */
  readonly disagreement: string | null;
}

/** A server's own reason why it neither takes writes nor follows a master. */
export type WaitStatus = Wait<{ readonly name: string; readonly state: AwaitedVoterState }>;

export interface ManagedMemberStatus {
  /** The name as in the member list. With `--shards` there is one entry for each server, such as `a.example/shard-2`. */
  readonly name: string;
  /** Only with `--shards`: the member that runs this server. */
  readonly machine?: string;
  /** The member's role; null if none of its components reports it. */
  readonly role: 'master' | 'replica' | 'witness' | 'spare' | null;
  readonly group: string | null;
  /** `hanging`: the member's components respond, but its own process does not. `idle`: it runs no components. */
  readonly state:
    MemberState | 'overloaded' | 'hanging' | 'stopping' | 'idle' | 'not ready' | 'disk fails' | 'load fails';
  readonly progress: string | null;
  readonly wait: WaitStatus | null;
  /** Present while the member's server is overloaded, so that its clients wait. */
  readonly overload?: OverloadReport;
  /**
   * The states of the member's components; empty unless the member responds and its server does not. `sentinel` is its port for Sentinel
   * clients.
   */
  readonly parts: readonly { readonly part: 'server' | 'sentinel'; readonly state: MemberState }[];
  /** The addresses of the member's server and of its port for Sentinel clients. */
  readonly addresses: readonly string[];
  readonly version: string | null;
  readonly lagBytes: number | null;
  readonly memoryBytes: number | null;
  /** The application connections at the member's server. Those of all proxies count at the master. */
  readonly clients: number | null;
  readonly commandsPerSecond: number | null;
}

/** A master with its replicas. */
export interface GroupStatus {
  /** The master's name at the sentinels. In a cluster the first range of slots, and `+2` for two more ranges. With `--shards` the shard's name. */
  readonly name: string;
  /** Only with `--shards`. */
  readonly slotCount?: number;
  /** The ranges of a cluster's master, such as `0-5460`; absent with `--shards`. */
  readonly slots?: readonly string[];
  readonly master: string;
  readonly replicas: readonly string[];
  readonly isDurable: boolean;
  /** The sentinels, the masters of a cluster, or the members of `vedette serve`. `working` counts those that would vote after the master's death. */
  readonly voters: { readonly known: number; readonly working: number; readonly needed: number };
  /** The text of the verdict. */
  readonly forecast: string;
  readonly verdict: Verdict;
  /** The result of the last consistency check; absent before the first one. */
  readonly consistency?: ConsistencyStatus;
}

export interface ConsistencyStatus {
  /** `incomplete`: the members that have responded agree. */
  readonly outcome: 'consistent' | 'incomplete' | 'inconsistent';
  readonly ageMs: number;
  /** The members whose data differ from the majority's, or without a majority from the master's. */
  readonly differing: readonly string[];
  readonly hasMajority: boolean;
  readonly unanswered: readonly string[];
}

/** The predicted outcome if the master died now. */
export interface Verdict {
  readonly health: Health;
  /** The complete verdict in sentences. */
  readonly text: string;
  /** Whether the master accepts writes by its own reply, whatever the voters think of it. */
  readonly acceptsWrites: Fact;
  /** Why the master does not serve now; null if it does. */
  readonly outage: string | null;
  /** Why no replica would take over; null if one would. */
  readonly obstacle: string | null;
  readonly successor: string | null;
  /** Replicas that may take over instead of the successor. Chance decides between them. */
  readonly rivals: readonly string[];
  /** The replicas that may take over if the master's host fails. The successor and its rivals if all members are on one host. */
  readonly successorsWithoutHost: readonly string[];
  /** Why the successor would not give clients a working master with their data. */
  readonly risks: readonly string[];
  /** What could not be checked. */
  readonly unchecked: readonly string[];
  /** An estimate of the time without a master, if its machine freezes or fails. */
  readonly takesMs: number | null;
  /** An estimate of the time without a master if only its process exits. It is shorter with `down-when-refused`. */
  readonly takesAfterExitMs: number | null;
  /** The writes that could be lost. */
  readonly loss: string | null;
  readonly refused: readonly { readonly replica: string; readonly reason: string }[];
}

export const FINDING_CODES = [
  'member-trouble',
  'no-answer',
  'incomplete-restore',
  'master-down',
  'uncovered-slots',
  'stuck-failover',
  'split-brain',
  'data-differ',
  'blocked-by-guard',
  'wrong-master',
  'copied-sentinel-file',
  'copied-node-file',
  'split-sentinels',
  'no-sentinels',
  'no-quorum',
  'no-replica',
  'no-successor',
  'shared-host',
  'majority-on-one-machine',
  'majority-in-one-zone',
  'unchecked',
  'overloaded',
  'stalled-command',
  'too-many-clients',
  'member-down',
  'unreachable-address',
  'no-access',
  'loopback-address',
  'disagreement',
  'broken-replication',
  'order-refused',
  'unwritable-file',
  'left-over-sentinels',
  'passwords-differ',
  'no-client-password',
  'certificate',
  'failed-migration',
  'old-backup',
  'split-backup',
  'other-dataset',
  'open-slot',
  'no-persistence',
  'unsynced-writes',
  'small-disk',
  'small-backlog',
  'settings-differ',
  'low-quorum',
  'even-voters',
  'one-host',
  'shared-machine',
  'machine-fault',
  'clocks-differ',
] as const;

export type FindingCode = (typeof FINDING_CODES)[number];

export const SEVERITIES = ['down', 'at-risk', 'advice'] as const;

export interface Finding {
  readonly code: FindingCode;
  /** The health that this finding causes. Advice does not change the health. */
  readonly severity: Exclude<Health, 'healthy'> | 'advice';
  readonly title: string;
  /** The addresses of the instances that this finding concerns. */
  readonly members: readonly string[];
  readonly reason: string;
  /** Shell commands that fix the finding. Words in capitals stand for values that only the operator knows. */
  readonly commands: readonly string[];
}

/** One thing that is wrong, with all findings that follow from it. Its texts call members of `vedette serve` by their names. */
export interface Cause {
  /** The highest severity among the cause's findings. */
  readonly severity: Finding['severity'];
  /** The codes of the cause's findings. A condition that a member reports has none. */
  readonly codes: readonly FindingCode[];
  readonly title: string;
  /** Whether members are down. Then the title names them. */
  readonly isAbsence: boolean;
  /** The wall-clock time at which the cause began, if that is known. */
  readonly sinceMs: number | null;
  readonly members: readonly string[];
  readonly reason: string;
  /** The observations from which the cause was inferred. Empty if the reason is itself the observation. */
  readonly evidence: readonly Fact[];
  /** The steps that have no command, as sentences. */
  readonly advice: readonly string[];
  /** Shell commands that can be pasted as they are. */
  readonly commands: readonly string[];
  /** The commands, and the advice to start or stop processes, as data. */
  readonly actions: readonly Action[];
}
