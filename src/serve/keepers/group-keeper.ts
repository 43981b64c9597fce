/**
 * Keeps the server, the sentinel and the proxy of a member of a Sentinel group.
 *
 * The servers find their master by themselves, and the sentinels and the proxy follow them. This class starts them, and keeps their settings.
 */
import { subjectOf } from '../../administration/changes.js';
import { isOnlyCopy, ONLY_COPY_RISK, onlyCopyTitle } from '../../monitoring/model/only-copy.js';
import type { Proxy } from '../../proxy/proxy.js';
import { isRaisingAcknowledgements, nextSize, plainGroupNotes } from '../decisions/group-size.js';
import { outageNotes } from '../decisions/outage.js';
import type { Outlook } from '../decisions/outlook.js';
import { decideServerStart, leaderOf, namedMaster, newestConfiguration } from '../decisions/server-start.js';
import { StaleCopy } from '../decisions/stale-copy.js';
import { savedConfiguration, savedMaster } from '../folder/saved-configuration.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { addressOf, dataMembers, majorityOf } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import type { Report } from '../model/report.js';
import { MASTER_NAME, sentinelLines, serverLines } from '../parts/configuration.js';
import type { Part } from '../parts/part.js';
import { startGroupProxy } from '../parts/proxy.js';
import {
  sentinelPart,
  serverPart,
  type OwnSentinel,
  type OwnServer,
  type WatchedPart,
} from '../parts/views.js';
import { FormerCopy } from './former-copy.js';
import type { Condition, Keeper, KeeperContext } from './keeper.js';
import { assumeSentinelLogins, keepLogins, sentinelLogins } from './logins.js';
import { Witness } from './witness.js';

/** A member leaves when its successors have worked for this time. */
const LEAVING_MS = 2000;
/** Within this time a new member that the sentinel knows has answered this member too. */
const GHOST_MS = 1000;
/** A member notices within this time that a part of its own hangs. */
const REFUSED_MS = 4000;
const LEAST_REPLICAS = subjectOf('setting', 'min-replicas-to-write');

export class GroupKeeper implements Keeper {
  /** A witness has neither a server nor a proxy. */
  readonly server: Part<OwnServer> | null;
  readonly proxy: Proxy | null;
  readonly witness: Witness | null;
  private readonly formerCopy: FormerCopy | null;
  private readonly sentinel: Part<OwnSentinel>;
  private readonly conditions: ConditionTimer<'refused' | 'ghosts' | 'leaving'>;
  private readonly staleCopy = new StaleCopy();
  /** The `replica-priority` that the running server had before its copy was stale. */
  private priority: string | undefined;
  private hasData = false;
  /** Holds for the next start of the server. */
  private isLossAccepted = false;
  /** The last run of the sentinel that has answered. */
  private answeredRun: number | null = null;

  constructor(private readonly context: KeeperContext) {
    const { settings, users, machine } = context;
    const isWitness = settings.list.witnesses.includes(settings.self);
    this.server = isWitness ? null : serverPart(context, settings, users);
    // This may throw, so nothing is started before it.
    this.readFolder();
    this.witness = Witness.of(context);
    this.formerCopy = isWitness && this.witness !== null ? new FormerCopy(context, this.witness) : null;
    this.sentinel = sentinelPart(context, settings, users);
    this.proxy = isWitness
      ? null
      : startGroupProxy(machine, settings, settings.self, users, context.onFailure);
    this.conditions = new ConditionTimer(machine.platform.clock);
  }

  get hasAllParts(): boolean {
    return this.server?.view !== null && (this.sentinel.view !== null || this.canSpareSentinel);
  }

  /** A durable group serves and fails over while its sentinels hang or lack votes, so that must not take its members from a load balancer. */
  private get canSpareSentinel(): boolean {
    return (
      this.sentinel.run === this.answeredRun && this.context.folder.state.group?.size.acknowledgements !== 0
    );
  }

  describe(): Pick<Report, 'hasData' | 'server' | 'sentinel'> {
    const server = this.server?.view?.shared ?? null;
    const sentinel = this.sentinel.view?.shared ?? null;
    this.hasData ||= server !== null && (server.counts || server.term > 0);
    // The link to a machine without power stays up for a minute. Nothing is known of a master that is followed under another address.
    const watched = [
      ...this.context.settings.list.names,
      ...(this.sentinel.view?.down ?? []).map(({ name }) => name),
    ];
    const master = watched.find((name) => name === server?.master);
    const isLinkDead =
      server !== null && master !== undefined && sentinel?.servers.includes(master) === false;
    const isEmptied =
      server?.offset === 0 &&
      server.wait?.voters.some(
        ({ name, state }) => name === this.context.settings.self && state === 'outdated',
      ) === true;
    return {
      hasData: (this.hasData && !isEmptied) || this.formerCopy?.isLoading === true,
      server: server && {
        ...server,
        counts: server.counts && !isLinkDead,
      },
      sentinel,
    };
  }

  look(outlook: Outlook): Condition {
    const { own, list } = outlook;
    const leader = leaderOf(outlook);
    if (this.sentinel.view !== null) this.answeredRun = this.sentinel.run;
    this.keepSentinel(outlook, leader);
    this.barStaleCopy(outlook);
    const notes = [
      ...this.startServer(outlook),
      ...this.keepServer(outlook, leader),
      ...plainGroupNotes(outlook),
    ];
    this.formerCopy?.look(outlook);
    this.saveProgress(outlook);
    const hasLogins = [
      keepLogins(this.sentinel, 'sentinel', this.context),
      this.server === null || keepLogins(this.server, 'server', this.context),
    ].every(Boolean);

    // A new witness can get its vote only after the master has restarted with the new list.
    const isUnknown = leader !== null && !leader.list.witnesses.includes(own.name);
    const votes = this.witness?.isJoining !== true || leader?.server?.acknowledgements === 0 || isUnknown;
    const serves = this.server === null ? votes : own.server?.counts === true && this.proxy?.isReady === true;
    const isLeaderUnknown = own.sentinel !== null && leader !== null && own.sentinel.master !== leader.name;
    const works =
      serves && outlook.hasMajority && (this.canSpareSentinel || (own.sentinel !== null && !isLeaderUnknown));
    const isKnownTo = (other: Report): boolean =>
      other.sentinel === null ||
      ((other === own ||
        (other.sentinel.sentinels.includes(own.name) &&
          own.sentinel?.sentinels.includes(other.name) === true)) &&
        (this.server === null || other.sentinel.servers.includes(own.name)));
    // The sentinels learn of an election among the servers by a vote of their own.
    const canSentinelsVote =
      outlook.all.filter(({ sentinel }) => sentinel !== null).length >= majorityOf(list.names.length);
    const isAcknowledged =
      leader?.server?.counts === true &&
      (!isLeaderUnknown || (this.canSpareSentinel && !canSentinelsVote)) &&
      outlook.all.every(isKnownTo) &&
      !isRaisingAcknowledgements(outlook);
    for (const part of [this.server, this.sentinel])
      if (part !== null) part.isUrgent = !(works && isAcknowledged);

    const successors = outlook.successors?.filter(({ name, list }) => !list.witnesses.includes(name));
    const isReplaced =
      successors?.every(({ server }) => server?.counts === true) === true && list.names.length > 1;
    // The master goes last, so that it hands over to a member that stays.
    const mayRetire = this.conditions.hasHeld(
      'leaving',
      isReplaced,
      leader === own ? 2 * LEAVING_MS : LEAVING_MS,
    );
    return { works, isAcknowledged, mayRetire, hasLogins, notes };
  }

  acceptLoss(outlook: Outlook, callback: (refusal: string | null) => void): void {
    const { server } = this;
    if (server === null) return callback('a witness has no data');
    if (!server.isRunning && outlook.others.some(({ hasData }) => hasData))
      return callback('another member has data, and is starting');
    // Without durable mode the sentinels must promote a replica, or they would go on naming the lost master.
    const isPlainReplica =
      outlook.group.size.acknowledgements === 0 && namedMaster(outlook) !== outlook.own.name;
    if (!server.isRunning && this.hasData && isPlainReplica) {
      this.isLossAccepted = true;
      return callback(null);
    }
    if (!server.isRunning) return this.context.folder.save({ isFounding: true }, () => callback(null));
    server.order(
      outlook.group.size.acknowledgements > 0 ? ['FAILOVER', 'ACCEPT-LOSS'] : ['REPLICAOF', 'NO', 'ONE'],
      callback,
    );
  }

  stop(callback: () => void): void {
    const { server, proxy, sentinel, formerCopy } = this;
    const stopSentinel = (): void => sentinel.stop(callback);
    if (formerCopy !== null) formerCopy.stop(stopSentinel);
    else if (server === null || proxy === null) stopSentinel();
    else server.stop(() => proxy.stop(stopSentinel));
  }

  private readFolder(): void {
    const { state, hasLog, hasGroupRecord } = this.context.folder;
    const isDurable = state.group?.size.acknowledgements !== 0;
    this.hasData = this.server !== null && (state.isFounding || (hasLog && (hasGroupRecord || !isDurable)));
  }

  private barStaleCopy(outlook: Outlook): void {
    const { server, context, staleCopy } = this;
    if (server === null) return;
    const nowMs = context.machine.platform.clock.monotonicMs();
    if (staleCopy.mustEnd(outlook, nowMs) && server.isRunning) {
      context.log.warning(
        'Stopping the server until the master is back, because its copy must not take over.',
      );
      server.stop(() => undefined);
    }
    const isStale = staleCopy.isStale(nowMs);
    // A server without a complete dataset shows 0 whatever its setting is.
    const shown = server.view?.info.get('slave_priority');
    if (isStale && shown !== '0') this.priority ??= shown;
    if (this.priority === undefined) return;
    server.ensure('priority', ['CONFIG', 'SET', 'replica-priority', isStale ? '0' : this.priority]);
  }

  private startServer(outlook: Outlook): Note[] {
    const { server, context } = this;
    const { folder } = context;
    const rest = server?.rest ?? null;
    const nowMs = context.machine.platform.clock.monotonicMs();
    if (server === null || rest === null || this.staleCopy.holdsBack(outlook, nowMs)) return [];
    this.readFolder();
    const { hasLog } = folder;
    const saved = hasLog ? savedMaster(folder.savedConfig('server')) : undefined;
    const start = decideServerStart(outlook, {
      ...rest,
      downAfterMs: context.settings.downAfterMs,
      isLossAccepted: this.isLossAccepted,
      isFounding: folder.state.isFounding,
      hasFiles: this.hasData || folder.hasLoggedWrites,
      // A master without its vote would begin another group.
      savedMaster: this.hasData ? saved : undefined,
    });
    if (start.kind === 'wait') return start.note === null ? [] : [{ ...start.note, holdsServerBack: true }];
    this.isLossAccepted = false;
    this.priority = undefined;
    this.staleCopy.noteStart(outlook, start.master, nowMs);
    const role = {
      kind: 'member',
      master: start.master,
      acknowledgements: outlook.group.size.acknowledgements,
    } as const;
    server.start(
      serverLines(context.configurationFacts(), role, start.master === null && !hasLog && folder.hasSnapshot),
    );
    return [];
  }

  private keepServer(outlook: Outlook, leader: Report | null): Note[] {
    const { server } = this;
    const { settings, ledger } = this.context;
    const { own, list } = outlook;
    const { acknowledgements } = outlook.group.size;
    const notes = outageNotes(outlook, dataMembers(list));
    if (leader === own && isOnlyCopy(server?.view?.info))
      notes.push({ kind: 'only-copy', text: `${onlyCopyTitle(own.name)}.`, detail: ONLY_COPY_RISK });
    if (server === null) return notes;

    server.ensure('log', ['CONFIG', 'SET', 'appendonly', 'yes']);
    server.ensure('mode', ['CONFIG', 'SET', 'min-replicas-to-acknowledge', String(acknowledgements)]);
    // Without durable mode nothing else stops a master that the majority is about to replace.
    const isCutOff = acknowledgements === 0 && list.witnesses.length > 0 && !outlook.hasMajority;
    const changed = ledger.changes.get(LEAST_REPLICAS)?.words;
    const leastReplicas = Math.max(
      Number(changed?.[0] ?? settings.config.minReplicasToWrite),
      isCutOff ? 1 : 0,
    );
    server.ensure('fence', ['CONFIG', 'SET', 'min-replicas-to-write', String(leastReplicas)]);
    return notes;
  }

  private keepSentinel(outlook: Outlook, leader: Report | null): void {
    const { sentinel, context, conditions } = this;
    const { own, group } = outlook;
    if (sentinel.rest !== null) return this.startSentinel(outlook, leader);
    sentinel.ensure('quorum', ['SENTINEL', 'SET', MASTER_NAME, 'quorum', String(group.size.quorum)]);
    // After a pause of its machine a sentinel would not fail over for 30 s, although one timeout renews all its measurements.
    sentinel.ensure('tilt', ['SENTINEL', 'DEBUG', 'TILT-PERIOD', String(context.settings.downAfterMs)]);

    // A sentinel keeps a link whose login has failed, as at a part that got the new secret later than itself.
    const isRefused = ({ name, server, sentinel: other, access }: Report): boolean =>
      access?.appliedKeyring === own.access?.keyring &&
      ((server !== null && own.sentinel?.servers.includes(name) === false) ||
        (other !== null && name !== own.name && own.sentinel?.sentinels.includes(name) === false));
    if (conditions.isDue('refused', context.folder.hasRotated && outlook.all.some(isRefused), REFUSED_MS))
      for (const command of sentinelLogins(context.users)) sentinel.order(command);

    // A sentinel that is gone raises the number of votes for a failover, so it is forgotten during one too.
    const isGhost = ({ name, kind }: WatchedPart): boolean =>
      outlook.all.every(({ list }) => !(kind === 'server' ? dataMembers(list) : list.names).includes(name));
    const ghosts =
      outlook.hasMajority && outlook.hasAskedAll ? (sentinel.view?.down.filter(isGhost) ?? []) : [];
    if (!conditions.isDue('ghosts', ghosts.length > 0, GHOST_MS)) return;
    for (const { host, port } of ghosts.map(({ name, kind }) => addressOf(name, kind)))
      sentinel.order(['SENTINEL', 'FORGET', MASTER_NAME, host, String(port)]);
  }

  private startSentinel(outlook: Outlook, leader: Report | null): void {
    const { context } = this;
    const { group } = outlook;
    const saved = context.folder.savedConfig('sentinel');
    const known = savedConfiguration(saved) ??
      newestConfiguration(outlook) ?? { master: leader?.name ?? group.founder, epoch: 0 };
    assumeSentinelLogins(this.sentinel, context.users);
    this.sentinel.start(
      sentinelLines(context.configurationFacts(), {
        master: known.master,
        epoch: known.epoch,
        size: group.size,
        saved,
      }),
    );
  }

  private saveProgress(outlook: Outlook): void {
    const { folder, log } = this.context;
    const { own, group } = outlook;
    const size = nextSize(outlook);
    if (size.quorum !== group.size.quorum || size.acknowledgements !== group.size.acknowledgements) {
      folder.save({ group: { ...group, size } }, () =>
        log.notice(`Writes need ${size.acknowledgements} replicas, and a failover ${size.quorum} sentinels.`),
      );
    } else if (folder.state.isFounding && own.server?.counts === true && folder.hasLog) {
      folder.save({ isFounding: false }, () => undefined);
    }
  }
}
