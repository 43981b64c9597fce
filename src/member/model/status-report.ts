/**
 * The *report*: the description that a member publishes of itself and of its servers.
 *
 * Members have no shared store. Each one pushes its report to its peers, and all decisions are pure functions of the latest reports
 * (decisions/group-view.ts). Sidecars and `vedette status` read the same reports.
 *
 * A report is a complete snapshot and never a delta, so a reader needs only the latest one. It says what its member believed when it was
 * built, and may be older than an election. Only decisions/shard-view.ts therefore interprets the roles in it. All names in a report are
 * those of members.
 *
 * A {@link Report} has the member's identity, its member list, the {@link Group}, its conditions, and one {@link ServerReport} for each
 * server. That in turn has the {@link ServerView}, which is what the server says about itself, and the member's observations, such as
 * stalls and fitness.
 *
 * Different releases read each other's reports, so field names cannot change, and new fields are optional. An absent `flag` means false.
 * Any other absent field either does not apply, is not known yet, or comes from a release that lacks it.
 */
import * as v from 'valibot';
import { quarantinedCallShape } from '../../instance/administration/member-protocol.js';
import { VOTER_STATES, WAIT_REASONS } from '../../failover/durable/unavailability-reason.js';
import { overloadShape } from './overload-report.js';
import { STALL_OUTCOMES, type StallReport } from './stalled-command-report.js';
import { count, hex, type Shape, type Shaped } from '../../base/platform/json-schemas.js';
import { groupIdentityShape, dataEvidenceShape } from './dataset-identity.js';
import {
  isSameShard,
  layoutShape,
  layoutVoteShape,
  shardedLayoutOf,
  shardIdFields,
  type ShardedLayout,
  type ShardId,
} from './shard-layout.js';
import { memberName } from './member-list.js';
import { machineMemoryShape } from './memory-budget.js';
import { conditionShape, conditionText, type MemberCondition } from './status-conditions.js';

export type { Layout, Shard } from './shard-layout.js';

/** Slots as `0-99,200`. */
export const slotRangesShape = v.pipe(v.string(), v.regex(/^[\d,-]*$/));

const names = v.array(memberName);
const flag = v.optional(v.boolean());
const addressFields = { host: v.string(), port: v.pipe(count, v.maxValue(65_535)) };

/** The facts that all members of a group share. */
export const groupShape = v.object({
  id: hex,
  /** The member that founded the group, and ran its first master. */
  founder: memberName,
  /** The quorum sizes that follow from the member list. They change only when that is safe (decisions/durable-mode-switch.ts). */
  size: v.object({
    /** `min-replicas-to-acknowledge` */
    acknowledgements: count,
    /** The majority of the list. */
    quorum: count,
  }),
  layout: v.nullable(layoutShape),
  /** The evidence of existing data despite which the group was founded empty (decisions/empty-start-guard.ts). */
  signs: v.optional(v.array(dataEvidenceShape)),
  /** When the group was founded, by its founder's clock. Absent if it was founded with data, or with `--ephemeral`. */
  foundedEmptyAtMs: v.optional(count),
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

/**
 * What a server reports about itself once it responds and has loaded its data. Its claim to a role may be stale (decisions/shard-view.ts).
 */
export const serverViewShape = v.object({
  /** The member from whose server this one replicates; null for a master. */
  master: v.nullable(memberName),
  /** The server is a master that may accept writes as soon as it has enough replicas. */
  isLeading: v.boolean(),
  /** The server is the master with enough replicas, or a replica that has all data and whose acknowledgements count toward the quorum. */
  isInSync: v.boolean(),
  /** Why the server neither accepts writes nor follows a master. A later release may add reasons. */
  wait: v.fallback(v.optional(waitShape), undefined),
  /** The server may lack writes that it has acknowledged, as after a power failure. */
  isRecovering: flag,
  acknowledgements: count,
  /** The members in the server's latest membership record, whether or not that record is committed. */
  recorded: v.optional(names),
  /** From a leader whose committed membership record has a member list: that list, and the members with a vote. */
  committed: v.optional(v.object({ list: names, voters: names })),
  /** The term and the offset order the histories of a durable group. */
  term: count,
  termOwner: v.optional(hex),
  offset: count,
  /** The id of the server's current replication history. */
  replid: v.optional(v.string()),
  /** The server's state as a cluster node; null outside a cluster. */
  node: v.nullable(
    v.object({
      id: hex,
      /** The number of slots that the node owns. */
      slots: count,
      /** The slots that the node's data contain. Absent for a replica that is in sync. */
      ranges: v.optional(slotRangesShape),
      /** For a replica that is not in sync: the slots that the cluster bus assigns to its master. */
      assignedRanges: v.optional(slotRangesShape),
    }),
  ),
  /** Set if the server's master refuses connections, or has been silent for the timeout. */
  lostMaster: v.optional(v.picklist(['refused', 'silent'])),
  /** The server is an intact voter: it has a vote, and all writes that it has acknowledged. */
  isWholeVoter: flag,
  // The remaining fields are only shown to Sentinel clients.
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

/** The master that a member announces to its proxy and to Sentinel clients (decisions/master-announcement.ts). */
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
  /** The members whose servers, and those whose Sentinel ports, this port shows as up. */
  servers: names,
  sentinels: names,
  externalReplicas: v.array(knownReplicaShape),
});
export type SentinelView = Shaped<typeof sentinelViewShape>;

/** A *blocker*: why a member or a server cannot do its job, with the operator's next step. Reports carry it in the field `trouble`. */
const blockerShape = v.object({
  title: v.string(),
  text: v.string(),
  command: v.nullable(v.string()),
  /** The member fixes the problem by itself, provided that the other members work. */
  isRepairable: flag,
});
export type Blocker = Shaped<typeof blockerShape>;

const appliedLedgerFields = {
  /** The digest of the ledger, when that is on disk and in force at the server. */
  appliedLedger: v.nullable(hex),
  /** The server may lack an acknowledged change of users or settings, so its access gate is closed. */
  isInDoubt: v.boolean(),
};

/** The backup state in a member's report. `place` is the backup location. */
const backupShape = v.object({
  place: v.string(),
  /** Since when this member's backup follower has been running; null if it has none. */
  runsSinceMs: v.nullable(count),
  /** This member's backup follower is on standby, because another one writes to the backup location. */
  isStandby: v.boolean(),
  /** The latest restorable point in time that this member knows of. */
  newestMs: v.nullable(count),
  /** When a follower last read the archive to find that point, which may then be older than one that was known before. */
  checkedMs: v.optional(count),
  /** The last problem of this member's follower, until a later restore point is stored. */
  problem: v.nullable(v.string()),
  /** Present while this member's marker is in the backup directory: the members whose markers are not. */
  unsharedWith: v.optional(names),
});
export type BackupReport = Shaped<typeof backupShape>;

/** A member's state regarding the users, settings and secret of its group (access/). */
const accessShape = v.object({
  /** The digest of the ledger. When it changes, the other members have to fetch the ledger. */
  ledger: hex,
  ...appliedLedgerFields,
  isInformed: v.boolean(),
  /** The fingerprint of each user and directive of the group in `--config`; null if no server has read that file. */
  files: v.nullable(v.array(v.strictTuple([v.string(), hex]))),
  /**
   * `keyring` is the stamp of the member's keyring. `appliedKeyring` equals it once the member's components have that keyring's passwords.
   */
  keyring: hex,
  appliedKeyring: v.nullable(hex),
  isChangingSecret: v.boolean(),
  /** The member's settings still have a password that the group has retired. */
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
  /** The number of recently stalled probes, capped at `CONCLUSIVE_STALLS`, and the delay that they add to the average probe. */
  stalls: count,
  delayMs: v.number(),
});
export type LinkReport = Shaped<typeof linkShape>;

/** The facts by which members compare their servers as masters (decisions/master-fitness.ts). */
const fitnessShape = v.object({
  /**
   * The typical delays from CPU scheduling, fsync, the round trip to a majority and packet loss, and the clock's error. Each is 0 if it is
   * too small to matter.
   */
  delaysMs: v.object({ cpu: count, disk: count, distance: count, link: count, clock: count }),
  /** `replica-priority`; 0 if the server cannot be promoted, or only as a last resort. */
  priority: count,
  isInPreferredZone: v.boolean(),
  /**
   * The weakness because of which this server has switched over. It regains the master role only by an election or a command. A later
   * release may add reasons.
   */
  yieldedFor: v.fallback(v.optional(v.picklist(WEAKNESSES)), undefined),
  /** The links that have had a problem. */
  links: v.array(linkShape),
  /** The group's time minus that of this machine, if it is known. */
  clockCorrectionMs: v.optional(v.pipe(v.number(), v.safeInteger())),
});
export type Fitness = Shaped<typeof fitnessShape>;

export const stallShape: Shape<StallReport> = v.object({
  command: v.string(),
  clientId: count,
  client: v.string(),
  sinceMs: count,
  outcome: v.picklist(STALL_OUTCOMES),
});

/** The health fields that both a member and each of its servers have. */
const healthFields = {
  isReady: v.boolean(),
  trouble: v.optional(blockerShape),
  hasFailingDisk: flag,
  hasDamagedFiles: flag,
  /** The conditions that the member or server waits for, and the problems that it reports. */
  typedNotes: v.optional(v.array(conditionShape)),
};

/** The report of one server. A witness has one without a view, because it votes and measures links like a server. */
export const serverReportShape = v.object({
  /** The member that runs the server. */
  name: memberName,
  /** The server's shard; only with `--shards`. */
  shard: v.optional(v.object(shardIdFields)),
  view: v.nullable(serverViewShape),
  /** Before the group is formed: whether the server has any data. Afterwards: whether it has its shard's data. */
  hasData: v.boolean(),
  ...healthFields,
  ...appliedLedgerFields,
  isFsyncOverdue: flag,
  /** From a master: the memory that its data need, rounded up. */
  usedBytes: v.optional(count),
  /** From a server that waits for its group: what `accept-loss` would continue with. */
  dataset: v.optional(v.object({ keyCount: count, lastWriteMs: v.optional(count) })),
  /** How long the server lets its master's machine be silent. Absent with `--down-after`, because the machine is then not watched. */
  silenceLimitMs: v.optional(count),
  /** The last command that has stalled the server. It is reported for some minutes. */
  stall: v.optional(stallShape),
  /** Set while clients have to wait for the server. A later release may add causes. */
  overload: v.fallback(v.optional(overloadShape), undefined),
  /** Set while the server runs a slow command within the busy timeout. Each increment proves that the command is still running. */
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
  /** The member's id, which lasts as long as its data directory. */
  id: hex,
  /** The id of the member's process, which is new at each start. */
  runId: hex,
  /** The last addresses of the other members' hosts. */
  addresses: v.array(v.tuple([v.string(), v.array(v.string())])),
  list: v.object({ names, witnesses: names, isCluster: v.boolean(), shardCount: v.optional(count) }),
  /** The names of the last list on which all its members have agreed. Absent at a new member. */
  agreedNames: v.optional(names),
  /** The name that the directory had, if it was copied or moved. */
  formerName: v.optional(memberName),
  /** The run id of each process that responds to this member, by member name. */
  reachedRuns: v.array(v.object({ name: memberName, runId: hex })),
  zone: v.string(),
  /** The text of `--machine`. */
  machine: v.optional(v.string()),
  shardLabel: v.string(),
  memory: machineMemoryShape,
  group: v.nullable(groupShape),
  /** The dataset's identity. Absent before the group is formed. */
  identity: v.optional(groupIdentityShape),
  /** The evidence of existing data that this member finds. Reported until its group serves clients. */
  signs: v.optional(v.array(dataEvidenceShape)),
  /** An operator has agreed to found the group without the data files in `signs`. */
  ignoresFiles: flag,
  /**
   * The member has `--ephemeral`: evidence of existing data does not hold its group back, and sidecars serve it whichever dataset they
   * served before.
   */
  isEphemeral: flag,
  /** The datasets expected by the sidecars that refuse this group, or that would refuse a new one. */
  awaitedDatasets: v.optional(v.array(hex)),
  /**
   * Before the group is formed: the digest of all members' run ids, once this member has reached them all and agrees to found the group.
   */
  roster: v.nullable(hex),
  /**
   * The only role in which this member can vote: data member (`copy`) or witness. Absent if its directory still has a vote from the other
   * role.
   */
  onlyJob: v.optional(v.picklist(['copy', 'witness'])),
  /** The member has no group, and its data come from a replica of an outside server that may have later writes. */
  hasSource: v.boolean(),
  /** The SHA-256 of each password in this member's own settings. */
  passwordHashes: v.array(hex),
  /** The verifier of each password in `passwordHashes` (internal-users.ts). */
  passwordVerifiers: v.optional(v.array(hex)),
  /** `retired`: the member has a group, but does not participate in it, because it has left or is not admitted (decisions/startup-admission.ts). */
  phase: v.picklist(['running', 'retired', 'stopping']),
  ...healthFields,
  typedNotes: v.array(conditionShape),
  /** The member was asked to stop, and waits for its turn (decisions/shutdown-order.ts). */
  isLeaving: flag,
  /** One for each shard on this machine with `--shards`, and otherwise exactly one. */
  servers: v.array(serverReportShape),
  sentinel: v.nullable(sentinelViewShape),
  /** Absent in the response to a proxy that has logged in as an ACL user. */
  access: v.optional(accessShape),
  /** The directives that have a value for the whole group. */
  changedSettings: v.array(v.string()),
  /** Only with `--backup`. */
  backup: v.optional(backupShape),
  /** The last backup state of the listed members that have `--backup` and no longer respond. */
  silentBackups: v.optional(v.array(v.object({ name: memberName, backup: backupShape }))),
  /** Changes with the slow log of the member's servers, so that its peers fetch the new entries immediately. */
  slowLogSerial: v.optional(count),
  layoutVote: v.optional(layoutVoteShape),
});
export type Report = Shaped<typeof reportShape>;

/** Without `--shards` a member has one server, and a shard has no id. */
export function serverIn(report: Report | undefined, shard?: ShardId): ServerReport | undefined {
  return report?.servers.find((server) => isSameShard(server.shard, shard));
}

/** Null without `--shards`, and before the formation. */
export function newestLayoutIn(reports: readonly Report[]): ShardedLayout | null {
  const layouts = reports.flatMap(({ group }) => shardedLayoutOf(group) ?? []);
  return layouts.sort((a, b) => b.version - a.version).at(0) ?? null;
}

export function noteTextsOf({ typedNotes }: Report): string[] {
  return typedNotes.map(conditionText);
}

export function hasData({ servers }: Report): boolean {
  return servers.some((server) => server.hasData);
}

/** Whether a server has its group's data. A voter has them even before the membership change that adds it is complete. */
export function hasGroupData({ isInSync, isWholeVoter, recorded = [] }: ServerView): boolean {
  return isInSync || (isWholeVoter === true && recorded.length > 1);
}

export function hasSlots({ view }: ServerReport): boolean {
  return (view?.node?.slots ?? 0) > 0;
}

export function blockerCondition({ text, command, isRepairable }: Blocker): MemberCondition {
  return { kind: isRepairable === true ? 'repairable' : 'problem', text, command: command ?? undefined };
}

export function describeBlocker({ text, command }: Blocker): string {
  return command === null ? text : `${text} ${command}`;
}
