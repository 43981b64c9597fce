/** The description that a member gives of itself to the others. All decisions of a member rest on these reports. */
import * as v from 'valibot';
import { quarantinedCallShape, type QuarantinedCall } from '../../instance/administration/protocol.js';
import type { HostAndPort } from '../../client/address.js';
import { VOTER_STATES, WAIT_REASONS, type VoterState, type Wait } from '../../failover/durable/wait.js';
import type { BackupReport } from '../../operations/monitoring/model/backup.js';
import { OVERLOAD_CAUSES, type OverloadReport } from '../../operations/monitoring/model/overload.js';
import { STALL_OUTCOMES, type StallReport } from '../../operations/monitoring/model/stall.js';
import { count, hex, type Shape } from '../../base/platform/json-shapes.js';
import {
  layoutShape,
  layoutVoteShape,
  shardIdFields,
  type Layout,
  type LayoutVote,
  type ShardId,
} from './layout.js';
import { memberName, type MemberList, type MemberName } from './member-list.js';
import { noteShape, type Note } from './note-kinds.js';

export type { Layout, Shard } from './layout.js';

/** The numbers that follow from the list of members. They change only when that is safe (decisions/group-size.ts). */
export interface GroupSize {
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
  /** The majority of the list. 0.4.0 accepts no report without it. */
  readonly quorum: number;
}

/** The facts that all members of a group share. */
export interface Group {
  readonly id: string;
  /** The first master. */
  readonly founder: MemberName;
  readonly size: GroupSize;
  readonly layout: Layout | null;
}

export interface AwaitedMember {
  readonly name: MemberName;
  readonly state: VoterState;
  readonly isWitness?: boolean;
}

export type ServerWait = Wait<AwaitedMember>;

/** A data server that answers and has loaded its data. */
export interface ServerView {
  /** Null for a master. */
  readonly master: MemberName | null;
  /** A master that may take writes as soon as it has enough replicas. */
  readonly isLeading: boolean;
  /** It is the master with enough replicas, or a replica that has all data and counts. */
  readonly counts: boolean;
  /** Its own reason why it neither takes writes nor follows a master. Absent in 0.3.0. */
  readonly wait?: ServerWait;
  /** It may lack writes that it has acknowledged, as after a power failure. */
  readonly isRecovering?: boolean;
  readonly acknowledgements: number;
  /** The members that its latest record names, whether or not that is committed. */
  readonly recorded?: readonly MemberName[];
  /** From a leader whose committed record has a list: that list, and the members with a vote. */
  readonly committed?: { readonly list: readonly MemberName[]; readonly voters: readonly MemberName[] };
  /** The term and the offset order the histories of a durable group. */
  readonly term: number;
  readonly termOwner?: string;
  readonly offset: number;
  readonly node: NodeState | null;
  /** Its master refuses connections, or has been silent for the timeout. */
  readonly lostMaster?: 'refused' | 'silent';
  /** The rest is only shown to Sentinel clients. Absent in 0.3.0. */
  readonly runId?: string;
  readonly priority?: number;
  readonly isMasterMachineSilent?: boolean;
  readonly isHidden?: boolean;
  readonly isLinkUp?: boolean;
  readonly isWholeVoter?: boolean;
  readonly answersNeeded?: number;
  readonly refusal?: string;
  readonly outsideReplicas?: readonly HostAndPort[];
}

export interface NodeState {
  readonly id: string;
  readonly slots: number;
}

/** The master that a member names to its proxy and to Sentinel clients (decisions/announcement.ts). */
export interface Announcement {
  readonly master: MemberName;
  readonly epoch: number;
  /** The term that the epoch stands for. Absent if a sentinel has chosen the epoch. */
  readonly term?: number;
}

/** An external replica, with the address under which it has followed each master. */
export interface KnownReplica extends HostAndPort {
  readonly aliases: readonly (readonly [master: MemberName, address: string])[];
}

/** The state of a member's port for Sentinel clients. */
export interface SentinelView extends Announcement {
  /** Absent in 0.3.0, whose members run a sentinel. */
  readonly id?: string;
  /** The members whose server, and those whose port, it shows as up. */
  readonly servers: readonly MemberName[];
  readonly sentinels: readonly MemberName[];
  /** Absent in 0.4.0. */
  readonly externalReplicas?: readonly KnownReplica[];
}

/** The reason why a member does not do its share, with the next step. */
export interface Trouble {
  readonly title: string;
  readonly text: string;
  readonly command: string | null;
  /** The member fixes it by itself, if the others work. */
  readonly isRepairable?: boolean;
}

export interface Run {
  readonly name: MemberName;
  readonly runId: string;
}

/** A member's share in the users, settings and secret of its group (access/). */
export interface AccessReport {
  /** The digest of the ledger, which changes when the others have to fetch it. */
  readonly ledger: string;
  /** The same digest, when the ledger is on disk and in force at the server. */
  readonly appliedLedger: string | null;
  readonly isInformed: boolean;
  /** The server may lack an acknowledged change. */
  readonly isInDoubt: boolean;
  /** The fingerprint of each user and directive of the group in `--config`; null if no server has read that file. */
  readonly files: readonly (readonly [subject: string, fingerprint: string])[] | null;
  /** The stamp of the keyring, and the same one when the parts have its passwords. */
  readonly keyring: string;
  readonly appliedKeyring: string | null;
  readonly isChangingSecret: boolean;
  /** The member's settings have a password that the group has given up. */
  readonly hasOldPassword: boolean;
  /** The passwords of the members have differed for longer than a rotation takes. */
  readonly arePasswordsDisputed?: boolean;
  /** The member has `--clients-without-password`. */
  readonly isOpenToClients?: boolean;
}

export const WEAKNESSES = ['cpu', 'disk', 'distance', 'link', 'clock'] as const;
export type Weakness = (typeof WEAKNESSES)[number];

const LINK_STATES = ['up', 'late', 'down'] as const;

/** The link from a member to the server of another one (fitness/link-probe.ts). */
export interface LinkReport {
  readonly name: MemberName;
  readonly state: (typeof LINK_STATES)[number];
  /** The recent stalls, up to the number that is conclusive, and the time that they add to the average probe. */
  readonly stalls: number;
  readonly delayMs: number;
}

/** The facts by which members compare each other as masters (decisions/fitness.ts). */
export interface Fitness {
  /** The usual wait for the CPU, an fsync, answers of most copies and lost packets, and the error of the clock; 0 if it is too short to matter. */
  readonly delaysMs: Readonly<Record<Weakness, number>>;
  /** `replica-priority`; 0 if the server cannot take over. */
  readonly priority: number;
  readonly isInPreferredZone: boolean;
  /** The member has handed over for this reason, and gets the role back only by an election or an order. */
  readonly yieldedFor?: Weakness;
  /** The links that have had a problem. Absent in 0.4.0. */
  readonly links?: readonly LinkReport[];
  /** The group's time minus that of this machine, if it is known. */
  readonly clockCorrectionMs?: number;
}

export interface Report {
  readonly name: MemberName;
  /** Stays as long as the member's folder. */
  readonly id: string;
  /** New at each start. */
  readonly runId: string;
  /** The last addresses of the other members' hosts. */
  readonly addresses?: readonly (readonly [host: string, addresses: readonly string[]])[];
  readonly list: MemberList;
  /** The names of the last list on which all its members have agreed. Absent in 0.2.0. */
  readonly agreedNames?: readonly MemberName[];
  /** The name that the folder had, if it was copied or moved. */
  readonly formerName?: MemberName;
  /** The runs that answer this member under these names. Absent in 0.2.0. */
  readonly reachedRuns?: readonly Run[];
  readonly trouble?: Trouble;
  readonly hasFailingDisk?: boolean;
  readonly isFsyncOverdue?: boolean;
  readonly hasDamagedFiles?: boolean;
  readonly zone: string;
  /** The text of `--machine`. */
  readonly machine?: string;
  readonly shardLabel: string;
  readonly group: Group | null;
  /** Before the formation: the digest of all members' runs, if this member has heard them all and agrees. */
  readonly roster: string | null;
  /** Before the formation any data, and afterwards those of the group. */
  readonly hasData: boolean;
  /** The member can vote in this job alone. Absent if its folder still has a vote from the other one. */
  readonly onlyJob?: 'copy' | 'witness';
  /** The member has `--replicate-from`, and the move has not ended. */
  readonly hasSource: boolean;
  /** The SHA-256 of each password in this member's own settings. */
  readonly passwordHashes: readonly string[];
  /** `retired`: the member has a group, but takes no part in it. It has left, or is not admitted (decisions/admission.ts). */
  readonly phase: 'running' | 'retired' | 'stopping';
  readonly isReady: boolean;
  /** The member was asked to stop, and waits for its turn (decisions/stop-turn.ts). */
  readonly isLeaving?: boolean;
  readonly server: ServerView | null;
  readonly sentinel: SentinelView | null;
  /** Sentences about all that the member waits for or objects to. */
  readonly notes: readonly string[];
  /** The same with kinds and fields. Absent in 0.2.0. */
  readonly typedNotes?: readonly Note[];
  /** Absent in releases whose members keep no users and settings for the group. */
  readonly access?: AccessReport;
  /** The directives that have a value for the whole group. */
  readonly changedSettings?: readonly string[];
  /** Always true from 0.4.0 on, whose dashboard and backup wait for it. */
  readonly hasObserverUser?: boolean;
  /** For how long it lets its master's machine be silent. Absent with `--down-after` and in 0.3.0; such a member is not watched. */
  readonly silenceLimitMs?: number;
  /** Only with `--backup`. */
  readonly backup?: BackupReport;
  /** The last command that has stalled the server, for some minutes. */
  readonly stall?: StallReport;
  readonly overload?: OverloadReport;
  /** Set while the server runs a slow command within the busy timeout. Each change shows that it still does. */
  readonly busyHeartbeat?: number;
  /** The calls that have stalled this member's server, and that all servers refuse. */
  readonly quarantine?: readonly QuarantinedCall[];
  /** Changes with the slow log of its server, so that the others fetch the news at once. */
  readonly slowLogSerial?: number;
  /** Absent in 0.3.0. */
  readonly fitness?: Fitness;
  /** Only with `--shards`, and then {@link server} is null. See server-reports.ts. */
  readonly servers?: readonly ShardServerReport[];
  readonly layoutVote?: LayoutVote;
}

/** The fields of a report that exist once for each server. */
export type ServerReport = Pick<
  Report,
  | 'server'
  | 'hasData'
  | 'isReady'
  | 'trouble'
  | 'hasFailingDisk'
  | 'isFsyncOverdue'
  | 'hasDamagedFiles'
  | 'typedNotes'
  | 'silenceLimitMs'
  | 'stall'
  | 'overload'
  | 'busyHeartbeat'
  | 'quarantine'
  | 'fitness'
>;

/** The names in it are those of servers (`serverName`). */
export interface ShardServerReport extends ServerReport, Pick<AccessReport, 'appliedLedger' | 'isInDoubt'> {
  readonly shard: ShardId;
}

const names = v.array(memberName);
const addressFields = { host: v.string(), port: v.pipe(count, v.maxValue(65_535)) };

export const groupShape: Shape<Group> = v.object({
  id: hex,
  founder: memberName,
  size: v.object({ acknowledgements: count, quorum: count }),
  layout: v.nullable(layoutShape),
});

const waitShape: Shape<ServerWait> = v.object({
  reason: v.picklist(WAIT_REASONS),
  voters: v.array(
    v.object({ name: memberName, state: v.picklist(VOTER_STATES), isWitness: v.optional(v.boolean()) }),
  ),
  needsVoters: v.boolean(),
});

const backupShape: Shape<BackupReport> = v.object({
  place: v.string(),
  runsSinceMs: v.nullable(count),
  isStandby: v.boolean(),
  newestMs: v.nullable(count),
  problem: v.nullable(v.string()),
});

export const stallShape: Shape<StallReport> = v.object({
  command: v.string(),
  clientId: count,
  client: v.string(),
  sinceMs: count,
  outcome: v.picklist(STALL_OUTCOMES),
});

const overloadShape: Shape<OverloadReport> = v.object({
  cause: v.picklist(OVERLOAD_CAUSES),
  command: v.string(),
  client: v.string(),
  sinceMs: count,
});

const fitnessShape: Shape<Fitness> = v.object({
  delaysMs: v.object({
    cpu: count,
    disk: count,
    distance: count,
    // 0.4.0 lacks these two.
    link: v.fallback(count, 0),
    clock: v.fallback(count, 0),
  }),
  links: v.optional(
    v.array(
      v.object({ name: memberName, state: v.picklist(LINK_STATES), stalls: count, delayMs: v.number() }),
    ),
  ),
  clockCorrectionMs: v.optional(v.pipe(v.number(), v.safeInteger())),
  priority: count,
  isInPreferredZone: v.boolean(),
  // A later release may have more reasons.
  yieldedFor: v.fallback(v.optional(v.picklist(WEAKNESSES)), undefined),
});

const accessShape: Shape<AccessReport> = v.object({
  ledger: hex,
  appliedLedger: v.nullable(hex),
  isInformed: v.boolean(),
  isInDoubt: v.boolean(),
  files: v.nullable(v.array(v.strictTuple([v.string(), hex]))),
  keyring: hex,
  appliedKeyring: v.nullable(hex),
  isChangingSecret: v.boolean(),
  hasOldPassword: v.boolean(),
  arePasswordsDisputed: v.optional(v.boolean()),
  isOpenToClients: v.optional(v.boolean()),
});

const serverFields = {
  hasData: v.boolean(),
  isReady: v.boolean(),
  typedNotes: v.optional(v.array(noteShape)),
  silenceLimitMs: v.optional(count),
  fitness: v.optional(fitnessShape),
  trouble: v.optional(
    v.object({
      title: v.string(),
      text: v.string(),
      command: v.nullable(v.string()),
      isRepairable: v.optional(v.boolean()),
    }),
  ),
  hasFailingDisk: v.optional(v.boolean()),
  isFsyncOverdue: v.optional(v.boolean()),
  hasDamagedFiles: v.optional(v.boolean()),
  server: v.nullable(
    v.object({
      master: v.nullable(memberName),
      isLeading: v.boolean(),
      counts: v.boolean(),
      // A later release may have more reasons.
      wait: v.fallback(v.optional(waitShape), undefined),
      isRecovering: v.optional(v.boolean()),
      recorded: v.optional(names),
      committed: v.optional(v.object({ list: names, voters: names })),
      acknowledgements: count,
      term: count,
      termOwner: v.optional(hex),
      offset: count,
      lostMaster: v.optional(v.picklist(['refused', 'silent'])),
      runId: v.optional(hex),
      priority: v.optional(count),
      isMasterMachineSilent: v.optional(v.boolean()),
      isHidden: v.optional(v.boolean()),
      isLinkUp: v.optional(v.boolean()),
      isWholeVoter: v.optional(v.boolean()),
      answersNeeded: v.optional(count),
      refusal: v.optional(v.string()),
      outsideReplicas: v.optional(v.array(v.object(addressFields))),
      node: v.nullable(v.object({ id: hex, slots: count })),
    }),
  ),
  stall: v.optional(stallShape),
  // A later release may have more causes.
  overload: v.fallback(v.optional(overloadShape), undefined),
  busyHeartbeat: v.optional(count),
  quarantine: v.optional(v.array(quarantinedCallShape)),
};

export const reportShape: Shape<Report> = v.object({
  name: memberName,
  id: hex,
  runId: hex,
  list: v.object({ names: names, witnesses: names, isCluster: v.boolean(), shardCount: v.optional(count) }),
  agreedNames: v.optional(names),
  formerName: v.optional(memberName),
  addresses: v.optional(v.array(v.tuple([v.string(), v.array(v.string())]))),
  reachedRuns: v.optional(v.array(v.object({ name: memberName, runId: hex }))),
  zone: v.string(),
  machine: v.optional(v.string()),
  shardLabel: v.string(),
  group: v.nullable(groupShape),
  roster: v.nullable(hex),
  onlyJob: v.optional(v.picklist(['copy', 'witness'])),
  hasSource: v.boolean(),
  passwordHashes: v.array(hex),
  phase: v.picklist(['running', 'retired', 'stopping']),
  isLeaving: v.optional(v.boolean()),
  sentinel: v.nullable(
    v.object({
      master: memberName,
      epoch: count,
      term: v.optional(count),
      id: v.optional(hex),
      servers: names,
      sentinels: names,
      externalReplicas: v.optional(
        v.array(v.object({ aliases: v.array(v.tuple([memberName, v.string()])), ...addressFields })),
      ),
    }),
  ),
  notes: v.array(v.string()),
  access: v.optional(accessShape),
  changedSettings: v.optional(v.array(v.string())),
  hasObserverUser: v.optional(v.boolean()),
  backup: v.optional(backupShape),
  slowLogSerial: v.optional(count),
  ...serverFields,
  servers: v.optional(
    v.array(
      v.object({
        shard: v.object(shardIdFields),
        appliedLedger: v.nullable(hex),
        isInDoubt: v.boolean(),
        ...serverFields,
      }),
    ),
  ),
  layoutVote: v.optional(layoutVoteShape),
});

export function noteOf({ text, command, isRepairable }: Trouble): Note {
  return { kind: isRepairable === true ? 'repairable' : 'problem', text, command: command ?? undefined };
}

export function sentenceOf({ text, command }: Trouble): string {
  return command === null ? text : `${text} ${command}`;
}
