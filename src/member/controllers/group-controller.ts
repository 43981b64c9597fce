/**
 * Controls the server and the Sentinel port of a member whose group is not a cluster.
 *
 * The servers elect their master by themselves. This class starts the server, maintains its settings, and notifies the Sentinel port and
 * the proxy of the master.
 */
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { allMembers } from '../../failover/durable/membership-record.js';
import { isOnlyCopy, ONLY_COPY_RISK, onlyCopyTitle } from '../model/unreplicated-master.js';
import { configuredValue } from '../access/config-file-precedence.js';
import {
  isRaisingAcknowledgements,
  nextSize,
  nonDurableConditions,
} from '../decisions/durable-mode-switch.js';
import { outageConditions } from '../decisions/outage-explanations.js';
import type { GroupView } from '../decisions/group-view.js';
import { diskOutageOf } from '../decisions/corruption-repair.js';
import { decideServerStart } from '../decisions/server-start.js';
import { savedMaster } from '../directory/saved-configuration.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import { addressOf, dataMembers, isMemberName, shortName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Report, ServerReport, ServerView } from '../model/status-report.js';
import { serverLines } from '../components/configuration.js';
import { ServerProcess } from '../components/server-process.js';
import { externalReplicasOf } from '../components/server-state-query.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { MasterAnnouncer } from '../sentinel-port/master-announcer.js';
import { SentinelPort } from '../sentinel-port/sentinel-port.js';
import type { Vote } from '../sentinel-port/sentinel-model.js';
import { RETRY_MS } from '../timeouts.js';
import type { ReconcileResult, Controller, ControllerReport } from './controller.js';
import type { ControllerContext } from './controller-context.js';
import { ensureCredentials } from './server-credentials.js';
import { Witness } from './witness.js';

export class GroupController implements Controller {
  readonly server: ServerProcess | null;
  readonly witness: Witness | null;
  readonly recovery = null;
  private readonly formerDataServer: ServerProcess | null;
  private readonly onlyJob: Report['onlyJob'];
  private readonly conditionTimer: StatusConditionTimer<'silent' | 'busy' | 'astray'>;
  private readonly savedPortLines: readonly (readonly string[])[];
  /** The announcer and the port are created at the first reconciliation, because a new member learns master and epoch from its peers. */
  private announcer: MasterAnnouncer | null = null;
  private port: SentinelPort | null = null;
  private hasData = false;
  /** A master without durable mode sends no heartbeat, so only its member's responses show that it is alive. */
  private isNonDurableMasterAbsent = false;
  private outsideReplicas: ServerView['outsideReplicas'];
  /** Whether this controller has ever set the server's preferred zone, which comes from SENTINEL SET. */
  private hasSetZone = false;
  /** Whether any member's Sentinel port has announced this member as the master. */
  private wasAnnounced = false;
  private hasStopped = false;

  constructor(private readonly context: ControllerContext) {
    const { settings } = context;
    const isWitness = settings.list.witnesses.includes(settings.self);
    this.server = isWitness ? null : new ServerProcess(context);
    // The following file reads may throw, so nothing is started before them.
    this.savedPortLines = context.memberDirectory.savedConfig('sentinel');
    this.readDirectory();
    this.witness = Witness.of(context);
    const hasFormerVote = isWitness ? context.memberDirectory.hasGroupRecord : this.witness !== null;
    this.onlyJob = hasFormerVote ? undefined : isWitness ? 'witness' : 'copy';
    this.formerDataServer = isWitness ? new ServerProcess(context) : null;
    this.conditionTimer = new StatusConditionTimer(context.schedule);
  }

  get hasAllComponents(): boolean {
    return this.server?.view !== null && this.port?.isListening === true;
  }

  describe(): ControllerReport {
    const view = this.server?.view?.shared ?? null;
    const sentinel = this.port?.view ?? null;
    this.hasData ||= view !== null && (view.isInSync || view.term > 0);
    const isEmptied =
      view?.offset === 0 &&
      view.wait?.voters.some(
        ({ name, state }) => name === this.context.settings.self && state === 'outdated',
      ) === true;
    return {
      hasData:
        (this.hasData && !isEmptied) ||
        (this.formerDataServer?.isRunning === true && this.formerDataServer.view === null),
      onlyJob: this.onlyJob,
      view: view && {
        ...view,
        isInSync: view.isInSync && !this.isNonDurableMasterAbsent,
        outsideReplicas: this.outsideReplicas,
      },
      sentinel,
    };
  }

  heartbeat(): void {
    (this.server ?? this.formerDataServer)?.heartbeat();
  }

  followLeader({ groupView, localServer }: LocalGroupView): void {
    if (this.hasStopped) return;
    const { context } = this;
    const former = this.announcer?.current;
    const announcer = (this.announcer ??= new MasterAnnouncer(context, groupView, this.savedPortLines));
    announcer.follow(groupView);
    if (announcer.current !== former)
      this.context.proxy()?.setMaster(addressOf(announcer.current.master, 'server'));
    context.proxy()?.setOutage(diskOutageOf(groupView));
    if (this.port?.isClosed !== false) this.port = new SentinelPort(context, announcer, groupView);
    this.port.show(groupView, this.vote);
    this.notifyAnnouncedMasters(groupView, announcer);
    const view = this.server?.view ?? undefined;
    this.outsideReplicas = view && externalReplicasOf(view, [...groupView.contacts.keys()]);
    this.isNonDurableMasterAbsent =
      localServer.view?.acknowledgements === 0 &&
      localServer.view.master !== null &&
      groupView.reportOf(localServer.view.master) === undefined;
  }

  reconcile(local: LocalGroupView): ReconcileResult {
    const { groupView, localServer, shard } = local;
    const leader = shard.master;
    const conditions = [
      ...this.startServer(groupView),
      ...this.reconcileServer(local),
      ...nonDurableConditions(groupView),
    ];
    this.reconcileFormerDataServer(groupView, leader);
    this.saveProgress(local);
    this.port?.applyPasswords();
    this.port?.applyReportedVersion(configuredValue(this.context.ledger, 'reported-redis-version'));
    const hasCredentials = this.server === null || ensureCredentials(this.server, 'server', this.context);

    // A new witness can get its vote only when the master and its membership record have the new member list.
    const isUnknown =
      leader !== null &&
      (groupView.reportOf(leader.name)?.list.witnesses.includes(localServer.name) !== true ||
        leader.view?.committed?.list.includes(localServer.name) === false);
    const votes = this.witness?.isJoining !== true || leader?.view?.acknowledgements === 0 || isUnknown;
    const serves =
      this.server === null
        ? votes
        : localServer.view?.isInSync === true && this.context.proxy()?.isReady === true;
    const works = serves && groupView.hasMajority;
    const isAcknowledged =
      shard.isWritable &&
      groupView.localMember.sentinel?.master === leader?.name &&
      !isRaisingAcknowledgements(groupView);

    return { isServing: works, isAcknowledged, hasCredentials, conditions };
  }

  acceptLoss(
    { groupView, others }: LocalGroupView,
    _lostSlots: string,
    callback: (refusal: string | null) => void,
  ): void {
    const { server } = this;
    if (server === null) return callback('a witness has no data');
    if (!server.isRunning && others.some(({ hasData }) => hasData))
      return callback('another member has data, and is starting');
    if (!server.isRunning)
      return this.context.memberDirectory.save({ isFounding: true }, () => callback(null));
    server.sendCommand(
      groupView.group.size.acknowledgements > 0 ? ['FAILOVER', 'ACCEPT-LOSS'] : ['REPLICAOF', 'NO', 'ONE'],
      callback,
    );
  }

  stop(callback: () => void): void {
    const server = this.server ?? this.formerDataServer;
    if (server === null) callback();
    else server.stop(callback);
  }

  close(): void {
    this.hasStopped = true;
    this.port?.close();
  }

  private get vote(): Vote {
    const { witness } = this;
    const view = this.server?.view;
    const record = view?.record ?? witness?.record;
    const owner = view?.info.get('promised_to') ?? witness?.promised.owner;
    const name = record && allMembers(record).find(({ id }) => id === owner)?.name;
    return {
      term: Number(view?.info.get('durable_term') ?? witness?.promised.number ?? 0),
      candidate: isMemberName(name) ? name : null,
    };
  }

  /**
   * Tells the server which masters the Sentinel ports announce, so that a former master can disconnect the clients that a port has sent to
   * it (replication/role/demoted-master-clients.ts).
   */
  private notifyAnnouncedMasters({ localMember, others }: GroupView, { current }: MasterAnnouncer): void {
    const masters = [current.master, ...others.map(({ sentinel }) => sentinel?.master)];
    this.wasAnnounced ||= masters.includes(localMember.name);
    if (this.wasAnnounced) this.server?.ensure('announced', [MEMBER_COMMAND, 'ANNOUNCED', masters.join()]);
  }

  private readDirectory(): void {
    const { state, hasAof, hasGroupRecord } = this.context.memberDirectory;
    const isDurable = state.group?.size.acknowledgements !== 0;
    this.hasData = this.server !== null && (state.isFounding || (hasAof && (hasGroupRecord || !isDurable)));
  }

  private startServer(groupView: GroupView): MemberCondition[] {
    const { server, context } = this;
    const { memberDirectory } = context;
    const downtime = server?.downtime ?? null;
    if (server === null || downtime === null) return [];
    this.readDirectory();
    const { hasAof } = memberDirectory;
    const saved = hasAof ? savedMaster(memberDirectory.savedConfig('server')) : undefined;
    const start = decideServerStart(groupView, {
      ...downtime,
      downAfterMs: context.settings.downAfterMs,
      isFounding: memberDirectory.state.isFounding,
      hasFiles: this.hasData || memberDirectory.hasAofWrites,
      // A server that has lost its vote file must not restart as the master, because it would start a separate group.
      savedMaster: this.hasData ? saved : undefined,
    });
    if (start.kind === 'wait')
      return start.condition === null ? [] : [{ ...start.condition, holdsServerBack: true }];
    const role = {
      kind: 'member',
      master: start.master,
      acknowledgements: groupView.group.size.acknowledgements,
    } as const;
    server.start(serverLines(context.configurationInputs(), role));
    return [];
  }

  /**
   * Keeps running the server of a data member that is becoming a witness, because its vote and its writes are needed until the membership
   * record has the witness instead. That server never becomes the master.
   */
  private reconcileFormerDataServer({ group, list }: GroupView, leader: ServerReport | null): void {
    const { formerDataServer: server, context } = this;
    if (server === null) return;
    const { acknowledgements } = group.size;
    if (this.witness?.isJoining !== true || acknowledgements === 0) {
      if (server.isRunning)
        server.stop(() => context.log.notice('The server of this witness is not needed any more.'));
    } else if (server.downtime !== null && context.memberDirectory.hasGroupRecord) {
      const role = {
        kind: 'member',
        master: leader?.name ?? dataMembers(list)[0],
        acknowledgements,
      } as const;
      server.start([...serverLines(context.configurationInputs(), role), 'replica-priority 0']);
    }
    ensureCredentials(server, 'server', context);
  }

  private reconcileServer(local: LocalGroupView): MemberCondition[] {
    const { server, conditionTimer } = this;
    const { settings } = this.context;
    const { groupView, localServer, shard } = local;
    const { acknowledgements } = groupView.group.size;
    const conditions = outageConditions(local);
    if (shard.master === localServer && isOnlyCopy(server?.view?.info))
      conditions.push({
        kind: 'only-copy',
        text: `${onlyCopyTitle(shortName(localServer.name))}.`,
        detail: ONLY_COPY_RISK,
      });
    if (server === null) return conditions;

    server.ensure('mode', ['CONFIG', 'SET', 'min-replicas-to-acknowledge', String(acknowledgements)]);
    // SENTINEL SET can make a failover sooner, but not later.
    const timeoutMs = Math.min(settings.downAfterMs, this.port?.settings.downAfterMs ?? Infinity);
    server.ensure('timeout', ['CONFIG', 'SET', 'durable-election-timeout', String(timeoutMs)]);
    const whenRefused = this.port?.settings.downWhenRefused === false ? 'no' : 'yes';
    server.ensure('refusal', ['CONFIG', 'SET', 'durable-down-when-refused', whenRefused]);
    const zone = this.port?.settings.preferredZone ?? '';
    this.hasSetZone ||= zone !== '';
    if (this.hasSetZone) server.ensure('zone', ['CONFIG', 'SET', 'durable-preferred-zone', zone]);
    // Kills a script that blocks the server for too long. The server refuses if the script has written.
    if (
      conditionTimer.hasHeld('silent', server.view === null, settings.downAfterMs) &&
      conditionTimer.isDue('busy', server.isBusy, RETRY_MS)
    )
      server.sendCommand(['SCRIPT', 'KILL']);
    this.repointNonDurableServer(local);
    return conditions;
  }

  /** Points a non-durable server at the announced master, because only the servers of a durable group find a new master by themselves. */
  private repointNonDurableServer({
    groupView,
    localServer: { name, view },
    shard: { master: leader },
  }: LocalGroupView): void {
    const isNamed =
      leader !== null && leader.name !== name && leader.name === groupView.localMember.sentinel?.master;
    const followsWrongMaster = isNamed && view?.term === 0 && view.master !== leader.name;
    // A master is demoted only after a delay, because it may just have been promoted and be announced next.
    const isDue = this.conditionTimer.isDue(
      'astray',
      followsWrongMaster,
      view?.master === null ? RETRY_MS : 0,
    );
    if (!followsWrongMaster || !isDue) return;
    const { host, port } = addressOf(leader.name, 'server');
    this.server?.sendCommand(['REPLICAOF', host, String(port)]);
  }

  private saveProgress({ groupView, localServer }: LocalGroupView): void {
    const { memberDirectory, log } = this.context;
    const { group } = groupView;
    const size = nextSize(groupView, this.server?.view?.record ?? null);
    // Without durable mode the saved announcement decides who starts as the master.
    const maySave = size.acknowledgements > 0 || this.announcer?.isSaved === true;
    if (size.acknowledgements !== group.size.acknowledgements && maySave) {
      memberDirectory.save({ group: { ...group, size } }, () =>
        log.notice(`Writes need ${size.acknowledgements} replicas.`),
      );
    } else if (
      memberDirectory.state.isFounding &&
      localServer.view?.isInSync === true &&
      memberDirectory.hasAof
    ) {
      memberDirectory.save({ isFounding: false }, () => undefined);
    }
  }
}
