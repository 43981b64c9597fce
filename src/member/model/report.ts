/**
 * The description that a member gives of itself and of its servers. All decisions of a member rest on these reports.
 * All names in them are those of members.
 */
import * as v from 'valibot';
import { quarantinedCallShape } from '../../instance/administration/protocol.js';
import { VOTER_STATES, WAIT_REASONS } from '../../failover/durable/wait.js';
import { OVERLOAD_CAUSES, type OverloadReport } from './overload.js';
import { STALL_OUTCOMES, type StallReport } from './stall.js';
import { count, hex, type Shape, type Shaped } from '../../base/platform/json-shapes.js';
import { groupIdentityShape, signShape } from './dataset.js';
import {
  isSameShard,
  layoutShape,
  layoutVoteShape,
  shardedLayoutOf,
  shardIdFields,
  type ShardedLayout,
  type ShardId,
} from './layout.js';
import { memberName } from './member-list.js';
import { machineMemoryShape } from './memory-budget.js';
import { noteShape, wordsOf, type Note } from './note-kinds.js';

export type { Layout, Shard } from './layout.js';

/** Slots as `0-99,200`. */
export const slotRangesShape = v.pipe(v.string(), v.regex(/^[\d,-]*$/));

const names = v.array(memberName);
const flag = v.optional(v.boolean());
const addressFields = { host: v.string(), port: v.pipe(count, v.maxValue(65_535)) };

/** The facts that all members of a group share. */
export const groupShape = v.object({
  id: hex,
  /** The first master. */
  founder: memberName,
  /** The numbers that follow from the list of members. They change only when that is safe (decisions/group-size.ts). */
  size: v.object({
    /** `min-replicas-to-acknowledge` */
    acknowledgements: count,
    /** The majority of the list. */
    quorum: count,
  }),
  layout: v.nullable(layoutShape),
  /** It was founded empty despite these (decisions/empty-start.ts). */
  signs: v.optional(v.array(signShape)),
});
export type Group = Shaped<typeof groupShape>;
export type GroupSize = Group['size'];

const waitShape = v.object({
  reason: v.picklist(WAIT_REASONS),
  voters: v.array(v.object({ name: memberName, state: v.picklist(VOTER_STATES), isWitness: flag })),
  needsVoters: v.boolean(),
});
export type ServerWait = Shaped<typeof waitShape>;
export type AwaitedMember = ServerWait['voters'][number];

/** What a server says of itself when it answers and has loaded its data. Its claims to a role may be stale (decisions/shard-view.ts). */
export const serverViewShape = v.object({
  /** Null for a master. */
  master: v.nullable(memberName),
  /** A master that may take writes as soon as it has enough replicas. */
  isLeading: v.boolean(),
  /** It is the master with enough replicas, or a replica that has all data and whose acknowledgements count. */
  isInSync: v.boolean(),
  /** Its own reason why it neither takes writes nor follows a master. A later release may have more reasons. */
  wait: v.fallback(v.optional(waitShape), undefined),
  /** It may lack writes that it has acknowledged, as after a power failure. */
  isRecovering: flag,
  acknowledgements: count,
  /** The members that its latest record names, whether or not that is committed. */
  recorded: v.optional(names),
  /** From a leader whose committed record has a list: that list, and the members with a vote. */
  committed: v.optional(v.object({ list: names, voters: names })),
  /** The term and the offset order the histories of a durable group. */
  term: count,
  termOwner: v.optional(hex),
  offset: count,
  /** The id of its present replication history. Absent in version 6. */
  replid: v.optional(v.string()),
  /** Only in a cluster. */
  node: v.nullable(
    v.object({
      id: hex,
      /** The number that it owns. */
      slots: count,
      /** The slots that its data have. Absent for a replica that is in sync. */
      ranges: v.optional(slotRangesShape),
      /** For such a replica: those that the cluster bus gives its master. */
      assignedRanges: v.optional(slotRangesShape),
    }),
  ),
  /** Its master refuses connections, or has been silent for the timeout. */
  lostMaster: v.optional(v.picklist(['refused', 'silent'])),
  /** It has a vote, and all writes that it has acknowledged. */
  isWholeVoter: flag,
  // The rest is only shown to Sentinel clients.
  runId: v.optional(hex),
  priority: v.optional(count),
  isMasterMachineSilent: flag,
  isHidden: flag,
  isLinkUp: flag,
  answersNeeded: v.optional(count),
  refusal: v.optional(v.string()),
  outsideReplicas: v.optional(v.array(v.object(addressFields))),
});
export type ServerView = Shaped<typeof serverViewShape>;

/** The master that a member names to its proxy and to Sentinel clients (decisions/announcement.ts). */
const announcementShape = v.object({
  master: memberName,
  epoch: count,
  /** The term that the epoch stands for. Absent if a sentinel has chosen the epoch. */
  term: v.optional(count),
});
export type Announcement = Shaped<typeof announcementShape>;

/** An external replica, with the address under which it has followed each master. */
const knownReplicaShape = v.object({ aliases: v.array(v.tuple([memberName, v.string()])), ...addressFields });
export type KnownReplica = Shaped<typeof knownReplicaShape>;

/** The state of a member's port for Sentinel clients. */
const sentinelViewShape = v.object({
  ...announcementShape.entries,
  id: hex,
  /** The members whose server, and those whose port, it shows as up. */
  servers: names,
  sentinels: names,
  externalReplicas: v.array(knownReplicaShape),
});
export type SentinelView = Shaped<typeof sentinelViewShape>;

/** The reason why a member or a server does not do its share, with the next step. */
const troubleShape = v.object({
  title: v.string(),
  text: v.string(),
  command: v.nullable(v.string()),
  /** The member fixes it by itself, if the others work. */
  isRepairable: flag,
});
export type Trouble = Shaped<typeof troubleShape>;

const appliedLedgerFields = {
  /** The digest of the ledger, when that is on disk and in force at the server. */
  appliedLedger: v.nullable(hex),
  /** The server may lack an acknowledged change. */
  isInDoubt: v.boolean(),
};

/** The part of a member's report about the backup. */
export interface BackupReport {
  readonly place: string;
  /** Since when this member's follower runs; null if it has none. */
  readonly runsSinceMs: number | null;
  /** Its follower waits, because another one writes to the place. */
  readonly isStandby: boolean;
  /** The newest restorable moment that this member has heard of. */
  readonly newestMs: number | null;
  readonly problem: string | null;
}

/** A member's share in the users, settings and secret of its group (access/). */
const accessShape = v.object({
  /** The digest of the ledger, which changes when the others have to fetch it. */
  ledger: hex,
  ...appliedLedgerFields,
  isInformed: v.boolean(),
  /** The fingerprint of each user and directive of the group in `--config`; null if no server has read that file. */
  files: v.nullable(v.array(v.strictTuple([v.string(), hex]))),
  /** The stamp of the keyring, and the same one when the parts have its passwords. */
  keyring: hex,
  appliedKeyring: v.nullable(hex),
  isChangingSecret: v.boolean(),
  /** The member's settings have a password that the group has given up. */
  hasOldPassword: v.boolean(),
  /** The passwords of the members have differed for longer than a rotation takes. */
  arePasswordsDisputed: flag,
  /** The member has `--clients-without-password`. */
  isOpenToClients: flag,
});
export type AccessReport = Shaped<typeof accessShape>;

export const WEAKNESSES = ['cpu', 'disk', 'distance', 'link', 'clock'] as const;
export type Weakness = (typeof WEAKNESSES)[number];

/** The link from a member to the server of another one (fitness/link-probe.ts). */
const linkShape = v.object({
  name: memberName,
  state: v.picklist(['up', 'late', 'down']),
  /** The recent stalls, up to the number that is conclusive, and the time that they add to the average probe. */
  stalls: count,
  delayMs: v.number(),
});
export type LinkReport = Shaped<typeof linkShape>;

/** The facts by which members compare their servers as masters (decisions/fitness.ts). */
const fitnessShape = v.object({
  /** The usual wait for the CPU, an fsync, most replicas and lost packets, and the error of the clock; 0 if it is too short to matter. */
  delaysMs: v.object({ cpu: count, disk: count, distance: count, link: count, clock: count }),
  /** `replica-priority`; 0 if the server cannot take over, or only as a last resort. */
  priority: count,
  isInPreferredZone: v.boolean(),
  /** It has switched over for this reason, and gets the role back only by an election or a command. A later release may have more reasons. */
  yieldedFor: v.fallback(v.optional(v.picklist(WEAKNESSES)), undefined),
  /** The links that have had a problem. */
  links: v.array(linkShape),
  /** The group's time minus that of this machine, if it is known. */
  clockCorrectionMs: v.optional(v.pipe(v.number(), v.safeInteger())),
});
export type Fitness = Shaped<typeof fitnessShape>;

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

/** A member has these as a whole, and so has each of its servers. */
const conditionFields = {
  isReady: v.boolean(),
  trouble: v.optional(troubleShape),
  hasFailingDisk: flag,
  hasDamagedFiles: flag,
  /** All that it waits for or objects to. */
  typedNotes: v.optional(v.array(noteShape)),
};

/** The record of one server. A witness has one without a view, because it votes and measures links like a server. */
export const serverReportShape = v.object({
  /** The member that runs it. */
  name: memberName,
  /** Only with `--shards`. */
  shard: v.optional(v.object(shardIdFields)),
  view: v.nullable(serverViewShape),
  /** Before the formation any data, and afterwards those of its shard. */
  hasData: v.boolean(),
  ...conditionFields,
  ...appliedLedgerFields,
  isFsyncOverdue: flag,
  /** From a master: the memory that its data need, rounded up. */
  usedBytes: v.optional(count),
  /** From a server that waits for its group: what `accept-loss` would continue with. */
  dataset: v.optional(v.object({ keyCount: count, lastWriteMs: v.optional(count) })),
  /** For how long it lets its master's machine be silent. Absent with `--down-after`; such a machine is not watched. */
  silenceLimitMs: v.optional(count),
  /** The last command that has stalled the server, for some minutes. */
  stall: v.optional(stallShape),
  /** A later release may have more causes. */
  overload: v.fallback(v.optional(overloadShape), undefined),
  /** Set while the server runs a slow command within the busy timeout. Each change shows that it still does. */
  busyHeartbeat: v.optional(count),
  /** The calls that have stalled this server, and that all servers refuse. */
  quarantine: v.optional(v.array(quarantinedCallShape)),
  fitness: v.optional(fitnessShape),
});
export type ServerReport = Shaped<typeof serverReportShape>;

export const reportShape = v.object({
  /** See failover/protocol-version.ts. */
  protocol: count,
  name: memberName,
  /** Stays as long as the member's directory. */
  id: hex,
  /** New at each start. */
  runId: hex,
  /** The last addresses of the other members' hosts. */
  addresses: v.array(v.tuple([v.string(), v.array(v.string())])),
  list: v.object({ names, witnesses: names, isCluster: v.boolean(), shardCount: v.optional(count) }),
  /** The names of the last list on which all its members have agreed. Absent at a new member. */
  agreedNames: v.optional(names),
  /** The name that the directory had, if it was copied or moved. */
  formerName: v.optional(memberName),
  /** The runs that answer this member under these names. */
  reachedRuns: v.array(v.object({ name: memberName, runId: hex })),
  zone: v.string(),
  /** The text of `--machine`. */
  machine: v.optional(v.string()),
  shardLabel: v.string(),
  memory: machineMemoryShape,
  group: v.nullable(groupShape),
  /** Absent before the formation, and in version 6. */
  identity: v.optional(groupIdentityShape),
  /** What this member finds, until its group serves. */
  signs: v.optional(v.array(signShape)),
  /** An operator has consented to a founding without the files among the signs. */
  ignoresFiles: flag,
  /** The member has `--ephemeral`. No sign holds its group back, and sidecars follow it whichever they have served. */
  isEphemeral: flag,
  /** The datasets that the sidecars which refuse this group have served. */
  awaitedDatasets: v.optional(v.array(hex)),
  /** Before the formation: the digest of all members' runs, if this member has heard them all and agrees. */
  roster: v.nullable(hex),
  /** The member can vote in this job alone. Absent if its directory still has a vote from the other one. */
  onlyJob: v.optional(v.picklist(['copy', 'witness'])),
  /** The member has no group, and its data are a replica's copy of a server that may have later writes. */
  hasSource: v.boolean(),
  /** The SHA-256 of each password in this member's own settings. */
  passwordHashes: v.array(hex),
  /** The verifier of each of these (users.ts). Absent in version 6. */
  passwordVerifiers: v.optional(v.array(hex)),
  /** `retired`: the member has a group, but takes no part in it. It has left, or is not admitted (decisions/admission.ts). */
  phase: v.picklist(['running', 'retired', 'stopping']),
  ...conditionFields,
  typedNotes: v.array(noteShape),
  /** The member was asked to stop, and waits for its turn (decisions/stop-turn.ts). */
  isLeaving: flag,
  /** One for each shard on this machine with `--shards`, and otherwise exactly one. */
  servers: v.array(serverReportShape),
  sentinel: v.nullable(sentinelViewShape),
  /** Absent in the answer to a proxy with the login of an ACL user. */
  access: v.optional(accessShape),
  /** The directives that have a value for the whole group. */
  changedSettings: v.array(v.string()),
  /** Only with `--backup`. */
  backup: v.optional(backupShape),
  /** Changes with the slow log of its servers, so that the others fetch the news immediately. */
  slowLogSerial: v.optional(count),
  layoutVote: v.optional(layoutVoteShape),
});
export type Report = Shaped<typeof reportShape>;

/** The member's server of this shard. Without `--shards` a member has one server, and a shard has no id. */
export function serverIn(report: Report | undefined, shard?: ShardId): ServerReport | undefined {
  return report?.servers.find((server) => isSameShard(server.shard, shard));
}

/** The newest layout in these reports; null without `--shards`, and before the formation. */
export function newestLayoutIn(reports: readonly Report[]): ShardedLayout | null {
  const layouts = reports.flatMap(({ group }) => shardedLayoutOf(group) ?? []);
  return layouts.sort((a, b) => b.version - a.version).at(0) ?? null;
}

export function noteTextsOf({ typedNotes }: Report): string[] {
  return typedNotes.map(wordsOf);
}

export function hasData({ servers }: Report): boolean {
  return servers.some((server) => server.hasData);
}

/** A voter has its group's data also before the change that adds it is complete. */
export function hasGroupData({ isInSync, isWholeVoter, recorded = [] }: ServerView): boolean {
  return isInSync || (isWholeVoter === true && recorded.length > 1);
}

export function hasSlots({ view }: ServerReport): boolean {
  return (view?.node?.slots ?? 0) > 0;
}

export function noteOf({ text, command, isRepairable }: Trouble): Note {
  return { kind: isRepairable === true ? 'repairable' : 'problem', text, command: command ?? undefined };
}

export function sentenceOf({ text, command }: Trouble): string {
  return command === null ? text : `${text} ${command}`;
}
