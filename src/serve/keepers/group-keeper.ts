/**
 * Keeps the server, the sentinel and the proxy of a member of a Sentinel group.
 *
 * Failovers are the work of the sentinels and the servers. This class steps in only where they have had time and cannot succeed.
 */
import type { Proxy } from '../../proxy/proxy.js';
import { nextSize } from '../decisions/group-size.js';
import { lostCopiesNote, STALL_MS } from '../decisions/lost-copies.js';
import type { Outlook } from '../decisions/outlook.js';
import {
  decideServerStart,
  leaderOf,
  longestHistory,
  newestConfiguration,
} from '../decisions/server-start.js';
import { addressOf, dataMembers, type MemberName } from '../member-list.js';
import {
  MASTER_NAME,
  savedConfiguration,
  savedMaster,
  sentinelLines,
  serverLines,
} from '../parts/configuration.js';
import type { Part } from '../parts/part.js';
import { startGroupProxy } from '../parts/proxy.js';
import { sentinelPart, serverPart, type OwnSentinel, type OwnServer } from '../parts/views.js';
import type { Report } from '../report.js';
import type { Condition, Keeper, KeeperContext } from './keeper.js';
import { Lasting } from './lasting.js';

/** The time beyond the timeout that the sentinels have for a failover. */
const PATIENCE_MS = 2000;
/** The reports of a new master and of its replicas arrive within this time. */
const ASTRAY_MS = 500;
/** Members restart their sentinels this far apart. */
const TURN_MS = 2000;

export class GroupKeeper implements Keeper {
  /** A witness has neither a server nor a proxy. */
  readonly server: Part<OwnServer> | null;
  readonly proxy: Proxy | null;
  private readonly sentinel: Part<OwnSentinel>;
  private readonly lasting: Lasting<
    'leaderless' | 'stalled' | 'astray' | 'election' | 'misled' | 'ghosts' | 'leaving'
  >;
  private hasData = false;
  /** The master for the next start of the sentinel, in place of the one in its file. */
  private correctedMaster: MemberName | null = null;

  constructor(private readonly context: KeeperContext) {
    const { settings, users, machine } = context;
    const isWitness = settings.list.witnesses.includes(settings.self);
    this.server = isWitness ? null : serverPart(context, settings, users);
    this.sentinel = sentinelPart(context, settings, users);
    this.proxy = isWitness
      ? null
      : startGroupProxy(machine, settings, settings.self, users, context.onFailure);
    this.lasting = new Lasting(machine.platform.clock);
    this.readFolder();
  }

  get hasAllParts(): boolean {
    return this.server?.view !== null && this.sentinel.view !== null;
  }

  describe(): Pick<Report, 'hasData' | 'server' | 'sentinel'> {
    const server = this.server?.view?.shared ?? null;
    const sentinel = this.sentinel.view?.shared ?? null;
    this.hasData ||= server?.counts === true;
    // The link to a machine without power stays up for a minute.
    const isLinkDead =
      server !== null &&
      server.master !== null &&
      sentinel !== null &&
      !sentinel.servers.includes(server.master);
    return { hasData: this.hasData, server: isLinkDead ? { ...server, counts: false } : server, sentinel };
  }

  look(outlook: Outlook): Condition {
    const { own, list } = outlook;
    const leader = leaderOf(outlook);
    this.keepSentinel(outlook, leader);
    const notes = [...this.startServer(outlook), ...this.keepServer(outlook, leader)];
    this.saveProgress(outlook);

    const serves = this.server === null || (own.server?.counts === true && this.proxy?.isReady === true);
    const works =
      serves &&
      outlook.hasMajority &&
      own.sentinel !== null &&
      (leader === null || own.sentinel.master === leader.name);
    const isKnownTo = (other: Report): boolean =>
      other.sentinel === null ||
      ((other === own ||
        (other.sentinel.sentinels.includes(own.name) &&
          own.sentinel?.sentinels.includes(other.name) === true)) &&
        (this.server === null || other.sentinel.servers.includes(own.name)));
    const isAcknowledged = leader?.server?.counts === true && outlook.all.every(isKnownTo);
    for (const part of [this.server, this.sentinel])
      if (part !== null) part.isUrgent = !(works && isAcknowledged);

    const successors = outlook.successors?.filter(({ name, list }) => !list.witnesses.includes(name));
    const isReplaced =
      successors?.every(({ server }) => server?.counts === true) === true && list.names.length > 1;
    // The master goes last, so that it hands over to a member that stays.
    const mayRetire = this.lasting.hasHeld('leaving', isReplaced, leader === own ? 2 * TURN_MS : TURN_MS);
    return { works, isAcknowledged, mayRetire, notes };
  }

  acceptLoss(outlook: Outlook, callback: (refusal: string | null) => void): void {
    const { server } = this;
    const leader = leaderOf(outlook);
    const holder = longestHistory(outlook.all.filter(({ hasData }) => hasData));
    if (server === null) return callback('a witness has no data');
    if (leader?.server?.counts === true) return callback(`the group works, and ${leader.name} is its master`);
    if (holder !== null && holder !== outlook.own)
      return callback(`${holder.name} has more of the data; name that member`);
    if (!server.isRunning && outlook.others.some(({ hasData }) => hasData))
      return callback('another member has data, and is starting');
    if (!server.isRunning) return this.context.folder.save({ isFounding: true }, () => callback(null));
    this.correctSentinel(outlook.own.name);
    server.order(
      outlook.group.size.acknowledgements > 0 ? ['FAILOVER', 'ACCEPT-LOSS'] : ['REPLICAOF', 'NO', 'ONE'],
      callback,
    );
  }

  stop(callback: () => void): void {
    const { server, proxy, sentinel } = this;
    const stopSentinel = (): void => sentinel.stop(callback);
    if (server === null || proxy === null) stopSentinel();
    else server.stop(() => proxy.stop(stopSentinel));
  }

  private readFolder(): void {
    const { state, hasLog, hasGroupRecord } = this.context.folder;
    const isDurable = state.group?.size.acknowledgements !== 0;
    this.hasData = this.server !== null && (state.isFounding || (hasLog && (hasGroupRecord || !isDurable)));
  }

  private startServer(outlook: Outlook): string[] {
    const { server, context } = this;
    const { folder } = context;
    const rest = server?.rest ?? null;
    if (server === null || rest === null) return [];
    this.readFolder();
    const { hasLog } = folder;
    const saved = hasLog ? savedMaster(folder.savedConfig('server')) : undefined;
    const start = decideServerStart(outlook, {
      ...rest,
      isFounding: folder.state.isFounding,
      savedMaster: saved,
    });
    if (start.kind === 'wait') return start.note === null ? [] : [start.note];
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

  private keepServer(outlook: Outlook, leader: Report | null): string[] {
    const { server, lasting } = this;
    const { settings, users } = this.context;
    const { own, list } = outlook;
    const { acknowledgements } = outlook.group.size;
    const isLeaderless = outlook.all.every((report) => report.server?.counts !== true);
    const isStuck = lasting.hasHeld(
      'leaderless',
      isLeaderless && outlook.hasAskedAll,
      settings.downAfterMs + PATIENCE_MS,
    );
    const loss = isStuck ? lostCopiesNote(outlook, dataMembers(list), Math.max(1, acknowledgements)) : null;
    const isStalled = lasting.hasHeld(
      'stalled',
      isStuck && leader === null && acknowledgements > 0,
      STALL_MS,
    );
    const note = isStalled ? lostCopiesNote(outlook, dataMembers(list), 0) : loss;
    const notes = note === null ? [] : [note];
    if (server === null) return notes;

    const { passwordHashes } = this.context.configurationFacts();
    server.ensure('passwords', ['ACL', 'SETUSER', 'default', ...users.passwordRules(passwordHashes)]);
    server.ensure('log', ['CONFIG', 'SET', 'appendonly', 'yes']);
    server.ensure('mode', ['CONFIG', 'SET', 'min-replicas-to-acknowledge', String(acknowledgements)]);
    // Without durable mode nothing else stops a master that the majority is about to replace.
    const isCutOff = acknowledgements === 0 && list.witnesses.length > 0 && !outlook.hasMajority;
    const leastReplicas = Math.max(settings.config.minReplicasToWrite, isCutOff ? 1 : 0);
    server.ensure('fence', ['CONFIG', 'SET', 'min-replicas-to-write', String(leastReplicas)]);
    // In a durable group this only asks for an election, which refuses a server that may lack a write.
    const mayAsk =
      isStuck &&
      leader === null &&
      loss === null &&
      acknowledgements > 0 &&
      own.server !== null &&
      own.server.master !== null;
    const isBest = longestHistory(outlook.all.filter(({ hasData }) => hasData)) === own;
    if (lasting.isDue('election', mayAsk && isBest, TURN_MS)) server.order(['REPLICAOF', 'NO', 'ONE']);
    this.followLeader(server, outlook, leader);
    return notes;
  }

  /**
   * Sentinels need seconds to redirect a replica if several members stop together. And they leave one that has found its master
   * by address, although they know the master by its name.
   */
  private followLeader(server: Part<OwnServer>, { own }: Outlook, leader: Report | null): void {
    const followed = own.server?.master ?? null;
    const isElected =
      leader !== null &&
      leader.server?.acknowledgements !== 0 &&
      (leader.server?.term ?? 0) >= (own.server?.term ?? 0);
    const isAstray = isElected && followed !== null && followed !== leader.name;
    if (!this.lasting.isDue('astray', isAstray, ASTRAY_MS) || leader === null) return;
    const { host, port } = addressOf(leader.name, 'server');
    server.order(['REPLICAOF', host, String(port)]);
  }

  private keepSentinel(outlook: Outlook, leader: Report | null): void {
    const { sentinel, context, lasting } = this;
    const { own, group, list } = outlook;
    if (sentinel.rest !== null) return this.startSentinel(outlook, leader);
    const { passwordHashes } = context.configurationFacts();
    sentinel.ensure('passwords', [
      'ACL',
      'SETUSER',
      'default',
      ...context.users.passwordRules(passwordHashes),
    ]);
    sentinel.ensure('quorum', ['SENTINEL', 'SET', MASTER_NAME, 'quorum', String(group.size.quorum)]);
    // After a pause of its machine a sentinel would not fail over for 30 s, although one timeout renews all its measurements.
    sentinel.ensure('tilt', ['SENTINEL', 'DEBUG', 'TILT-PERIOD', String(context.settings.downAfterMs)]);

    const turnMs = list.names.toSorted().indexOf(own.name) * TURN_MS;
    // A master that its durable group has elected is the only one that can take writes.
    const isElected = leader?.server?.counts === true && leader.server.acknowledgements > 0;
    const isMisled = isElected && own.sentinel !== null && own.sentinel.master !== leader.name;
    if (lasting.isDue('misled', isMisled, PATIENCE_MS) && leader !== null)
      return this.correctSentinel(leader.name);
    const isSettled = outlook.agreementOn(list)?.every(({ isReady }) => isReady) === true;
    const ghost = sentinel.view?.down.find((name) => !list.names.includes(name));
    if (lasting.isDue('ghosts', isSettled && ghost !== undefined, TURN_MS + turnMs)) {
      context.log.notice(`Restarting the sentinel, so that it forgets ${ghost}.`);
      sentinel.stop(() => undefined);
    }
  }

  private correctSentinel(master: MemberName): void {
    this.context.log.notice(`Restarting the sentinel, so that it monitors ${master}.`);
    this.correctedMaster = master;
    this.sentinel.stop(() => undefined);
  }

  private startSentinel(outlook: Outlook, leader: Report | null): void {
    const { context } = this;
    const { group } = outlook;
    const saved = context.folder.savedConfig('sentinel');
    const known = savedConfiguration(saved) ??
      newestConfiguration(outlook) ?? { master: leader?.name ?? group.founder, epoch: 0 };
    const master = this.correctedMaster ?? known.master;
    this.correctedMaster = null;
    this.sentinel.start(
      sentinelLines(context.configurationFacts(), { master, epoch: known.epoch, size: group.size, saved }),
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
