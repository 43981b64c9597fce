/** A member's port for Sentinel clients. It presents the results of the servers' elections, and repoints external replicas. */
import { isInternalClient, refusalOf } from '../../instance/administration/command-guards.js';
import { formatAddress } from '../../client/address.js';
import { loadConfig } from '../../base/config/config-file.js';
import { ServerConfig } from '../../base/config/server-config.js';
import { REDIS_VERSION } from '../../base/config/version.js';
import { toEpoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/node-ids.js';
import { firstSpareDescriptor } from '../../instance/launch/open-files-limit.js';
import { SELF_ADMINISTERED } from '../../engine/server/administration-port.js';
import { MEMBER_POLICY } from '../../instance/administration/member-policy.js';
import { createSentinelCore } from '../../instance/launch/sentinel-server.js';
import type { LogFields } from '../../base/log/logger.js';
import type { Connection, Listener } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { defaultMasterSettings, type MasterSettings } from '../../sentinel/configuration/master-settings.js';
import { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import { defaultPeriods } from '../../sentinel/timing-parameters.js';
import { Client } from '../../engine/server/clients/client.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { listeningOnAll } from '../addresses/bind-addresses.js';
import type { GroupView } from '../decisions/group-view.js';
import { ServeError } from '../model/errors.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import { UNLIMITED_PROCESS } from '../model/process-limits.js';
import type { SentinelView } from '../model/status-report.js';
import { sentinelPortLines } from '../components/configuration.js';
import { FAILOVER_MARGIN_MS } from '../timeouts.js';
import type { MasterAnnouncer } from './master-announcer.js';
import { portCommands } from './commands.js';
import type { SentinelPortContext } from './context.js';
import { infoSectionOf } from './reply-fields.js';
import { DiscoveryUsers } from './discovery-users.js';
import { ExternalReplicas } from './external-replicas.js';
import { MasterAddressQueries } from './master-address-queries.js';
import { ReplicaRepointer } from './replica-repointer.js';
import { SentinelModel, type MemberInstance, type Vote } from './sentinel-model.js';
import type { Command } from '../../engine/server/dispatch/command.js';

const REASON = 'This member is cut off from its group, and cannot tell which server is the master';

const ID_LENGTH = 40;

export class SentinelPort {
  /** The settings that SENTINEL SET changes. */
  readonly settings: MasterSettings;
  isClosed = false;
  private readonly server: Server;
  private readonly group: SentinelModel;
  private readonly external: ExternalReplicas;
  private readonly repointer: ReplicaRepointer;
  private readonly masterQueries: MasterAddressQueries;
  private readonly discoveryUsers: DiscoveryUsers;
  private listener: Listener | null = null;
  private appliedPasswords = '';

  constructor(
    private readonly context: SentinelPortContext,
    private readonly announcer: MasterAnnouncer,
    groupView: GroupView,
  ) {
    const { platform } = context.machine;
    const { list, downAfterMs } = context.settings;
    this.settings = {
      ...defaultMasterSettings(majorityOf(list.names.length), defaultPeriods()),
      downAfterMs,
      downWhenRefused: true,
      failoverTimeoutMs: Math.max(2 * FAILOVER_MARGIN_MS, 3 * downAfterMs),
      parallelSyncs: list.names.length,
    };
    const config = new ServerConfig(platform.processes, 'sentinel');
    const options = sentinelPortLines(context.configurationInputs()).join('\n');
    const { users } = loadConfig(config, platform.disk, { path: null, standardInput: null, options });
    config.assign('maxclients', (context.settings.limits ?? UNLIMITED_PROCESS).sentinelClients);
    const exit = (): void => this.close();
    const server = (this.server = createSentinelCore({ platform, config, log: context.log, exit }));
    const events = this.createEvents();
    const external = (this.external = new ExternalReplicas(context, announcer.externalReplicas));
    const dependencies = {
      clock: platform.clock,
      settings: this.settings,
      events,
      external,
      timers: platform.timers,
      refusesWhenCutOff: context.settings.refusesWhenCutOff === true,
      lastResponseAtMs: (name: MemberName) => context.lastResponseAtMs(name),
      idOf: (name: MemberName) => this.idOf(name),
    };
    const group = (this.group = new SentinelModel(dependencies, groupView, announcer.current));
    this.repointer = new ReplicaRepointer(context, external, group);
    const masterQueries = (this.masterQueries = new MasterAddressQueries(platform.timers, group));
    server.commands.register(
      portCommands({ context, config, group, events, announcer, external, masterQueries }),
    );
    server.info.add(INFO_ORDER.sentinel, infoSectionOf(group));
    server.acl.loadAtStart(users);
    this.discoveryUsers = new DiscoveryUsers(context, server);
    server.portTable.install('administration', {
      ...SELF_ADMINISTERED,
      policy: { ...MEMBER_POLICY, savesUsers: false },
      isOpenToClients: context.settings.isOpenToClients === true,
      intercept: (client, command, request) =>
        this.discoveryUsers.refusalFor(client, command) ??
        (group.isCutOff && !isInternalClient(client) ? cutOffRefusal(command) : null) ??
        (command.isAdmin && !isInternalClient(client) && (refusalOf(client, command, request) ?? false)),
    });
    server.clients.admission.firstSpareDescriptor = firstSpareDescriptor(platform.disk);
    this.listen();
  }

  get isListening(): boolean {
    return this.listener !== null;
  }

  get view(): SentinelView {
    const { servers, sentinels, announcement } = this.group;
    return {
      id: this.announcer.id,
      servers: respondingMembers(servers),
      sentinels: respondingMembers(sentinels),
      externalReplicas: this.announcer.externalReplicas,
      ...announcement,
    };
  }

  show(groupView: GroupView, vote: Vote): void {
    const { server, announcer, external } = this;
    server.beginTurn();
    const { master } = announcer.current;
    this.discoveryUsers.update(groupView, master);
    external.update(groupView, master, this.settings.forgetAfterMs);
    announcer.remember(external.known);
    this.group.update(groupView, announcer.current, vote);
    this.masterQueries.update();
    this.repointer.update();
    // A server without keys needs no other periodic work.
    server.statistics.sample(server.nowMs);
    server.clients.cron();
    server.scheduleTurnEnd();
  }

  applyPasswords(): void {
    const { users, passwordHashes } = this.context.configurationInputs();
    const commands = users.passwordCommands('sentinel', passwordHashes);
    if (commands.join() === this.appliedPasswords) return;
    this.appliedPasswords = commands.join();
    for (const [, , name, ...rules] of commands) {
      const problem = this.server.acl.setUser(name, rules);
      if (problem !== null)
        this.context.log.warning(`Sentinel clients keep their former passwords: ${problem}`);
    }
  }

  /** Applies `reported-redis-version`, because clients that depend on the version query this port before any server. */
  applyReportedVersion(version: string = REDIS_VERSION): void {
    const { config } = this.server;
    if (config.values['reported-redis-version'] !== version) config.assign('reported-redis-version', version);
  }

  close(): void {
    this.isClosed = true;
    this.listener?.close();
    this.listener = null;
    this.repointer.close();
    this.external.close();
    this.masterQueries.release();
    this.group.publishSwitch();
    this.server.close();
  }

  /** An id is derived from the name of a member that has reported none, because clients distinguish sentinels by their ids. */
  private idOf(name: MemberName): string {
    return (
      this.group.groupView.reportOf(name)?.sentinel?.id ??
      this.context.machine.platform.hash.sha256Hex(name).slice(0, ID_LENGTH)
    );
  }

  private createEvents(): SentinelEventPublisher {
    const { context, announcer, server } = this;
    // Sentinel events are logged only after SENTINEL CONFIG SET loglevel, because the member logs the group's events itself.
    const write = (text: string, fields?: LogFields): void => {
      if (!['warning', 'nothing'].includes(server.config.values.loglevel)) context.log.notice(text, fields);
    };
    const epoch = (): number => this.group.currentEpoch;
    return new SentinelEventPublisher({
      clock: server.platform.clock,
      log: { debug: write, verbose: write, notice: write, warning: write, hasFields: context.log.hasFields },
      pubsub: server.pubsub,
      ledger: {
        get currentEpoch() {
          return toEpoch(epoch());
        },
      },
      myId: () => toNodeId(announcer.id),
      whenOnDisk: (_discloses, deliver) => deliver(),
      notifyScript: () => undefined,
    });
  }

  private accept(connection: Connection): void {
    // A TLS handshake may end after the port was closed.
    if (this.isClosed) return connection.destroy();
    this.server.clients.accept(connection);
    if (connection.handler instanceof Client) this.discoveryUsers.onConnected(connection.handler);
  }

  private listen(): void {
    const { machine, settings, log } = this.context;
    const { clients } = this.server;
    const { listenTls, bindHost, self } = settings;
    const address = { host: bindHost, port: addressOf(self, 'sentinel').port };
    const onFailure = (error: Error): void =>
      log.verbose(`No TLS connection with a Sentinel client: ${error.message}`);
    listeningOnAll(machine.platform.network, settings).listen(
      address,
      listenTls === null ? {} : { tls: { settings: listenTls, admits: clients.admitsHandshake, onFailure } },
      (connection) => this.accept(connection),
      (error, listener) => {
        if (this.isClosed) return listener?.close();
        this.listener = listener;
        if (listener !== null) return this.context.onChange();
        const text = `cannot listen on ${formatAddress(address)}: ${systemErrorText(error)}`;
        this.context.onFailure(new ServeError('PORT_IN_USE', text));
      },
    );
  }
}

function respondingMembers(instances: ReadonlyMap<MemberName, MemberInstance>): MemberName[] {
  return [...instances.values()]
    .flatMap(({ name, silentSinceMs }) => (silentSinceMs === null ? [name] : []))
    .sort();
}

/**
 * The errors with which a partitioned member makes client libraries try the next sentinel. AUTH, SENTINEL MASTERS and SENTINEL FAILOVER are
 * never refused, because operators and `vedette status` need them when a group has lost its majority.
 */
function cutOffRefusal({ fullName }: Command): string | null {
  switch (fullName) {
    // Predis tries another sentinel only after this code.
    case 'sentinel|get-master-addr-by-name':
    case 'sentinel|get-primary-addr-by-name':
      return `IDONTKNOW ${REASON}`;
    // Lettuce moves on only if its handshake fails, and node-redis if SENTINEL MASTER does.
    case 'hello':
    case 'sentinel|master':
    case 'sentinel|primary':
      return `LOADING ${REASON}`;
    default:
      return null;
  }
}
