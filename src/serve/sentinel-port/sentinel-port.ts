/** A member's port for Sentinel clients. It repeats what the servers have decided, and has no lasting link and no timer of its own. */
import { isOwnPart, refusalOf } from '../../administration/guards.js';
import { formatAddress } from '../../client/address.js';
import { loadConfig } from '../../config/config-file.js';
import { ServerConfig } from '../../config/server-config.js';
import { REDIS_VERSION } from '../../config/version.js';
import { toEpoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/identity.js';
import { firstSpareDescriptor } from '../../launch/open-files.js';
import { createSentinelCore } from '../../launch/sentinel-server.js';
import type { LogFields } from '../../log/logger.js';
import type { Listener } from '../../platform/platform.js';
import { systemErrorText } from '../../platform/system-errors.js';
import { defaultMasterSettings, type MasterSettings } from '../../sentinel/configuration/master-settings.js';
import { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import { defaultPeriods } from '../../sentinel/periods.js';
import { INFO_ORDER } from '../../server/info.js';
import type { Server } from '../../server/server.js';
import { listeningOnAll } from '../addresses/listening.js';
import type { Outlook } from '../decisions/outlook.js';
import { ServeError } from '../model/errors.js';
import { addressOf, majorityOf, type MemberName } from '../model/member-list.js';
import { UNLIMITED_PROCESS } from '../model/process-limits.js';
import type { SentinelView } from '../model/report.js';
import { sentinelPortLines } from '../parts/configuration.js';
import { FAILOVER_MARGIN_MS } from '../times.js';
import type { Announcer } from './announcer.js';
import { portCommands } from './commands.js';
import type { PortContext } from './context.js';
import { infoSectionOf } from './descriptions.js';
import { OlderSentinels } from './older-sentinels.js';
import { OutsideReplicas } from './outside-replicas.js';
import { ShownGroup, type Instance } from './shown-group.js';

const ID_LENGTH = 40;

export class SentinelPort {
  /** Those of SENTINEL SET. */
  readonly settings: MasterSettings;
  /** By its member, or by SHUTDOWN. */
  isClosed = false;
  private readonly server: Server;
  private readonly group: ShownGroup;
  private readonly olderSentinels: OlderSentinels;
  private readonly outside: OutsideReplicas;
  private listener: Listener | null = null;
  private appliedPasswords = '';

  constructor(
    private readonly context: PortContext,
    private readonly announcer: Announcer,
    outlook: Outlook,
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
    const options = sentinelPortLines(context.configurationFacts()).join('\n');
    const { users } = loadConfig(config, platform.disk, { path: null, standardInput: null, options });
    config.assign('maxclients', (context.settings.limits ?? UNLIMITED_PROCESS).sentinelClients);
    const server = (this.server = createSentinelCore({ platform, config, log: context.log }));
    const events = this.createEvents();
    const olderSentinels = (this.olderSentinels = new OlderSentinels(context, announcer));
    this.outside = new OutsideReplicas(context.machine);
    const parts = {
      clock: platform.clock,
      settings: this.settings,
      events,
      outside: this.outside,
      answeredAtMs: (name: MemberName) => context.answeredAtMs(name),
      idOf: (name: MemberName) => this.idOf(name),
    };
    const group = (this.group = new ShownGroup(parts, outlook, announcer.current));
    server.commands.register(portCommands({ context, config, group, events, announcer, olderSentinels }));
    server.info.add(INFO_ORDER.sentinel, infoSectionOf(group));
    server.acl.loadAtStart(users);
    server.administration = {
      isOpenToClients: context.settings.isOpenToClients === true,
      intercept: (client, command, request) =>
        command.isAdmin && !isOwnPart(client) && (refusalOf(client, command, request) ?? false),
      hides: () => false,
      acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
    };
    server.clients.admission.firstSpareDescriptor = firstSpareDescriptor(platform.disk);
    server.shutdown.exit = () => this.close();
    this.listen();
  }

  get isListening(): boolean {
    return this.listener !== null;
  }

  get view(): SentinelView {
    const { servers, sentinels, announcement } = this.group;
    return {
      id: this.announcer.id,
      servers: answering(servers),
      sentinels: answering(sentinels),
      ...announcement,
    };
  }

  /** @param promisedTerm the latest term for which the member's own server has voted */
  show(outlook: Outlook, promisedTerm: number): void {
    const { server } = this;
    server.beginTurn();
    this.group.update(outlook, this.announcer.current, promisedTerm);
    this.outside.follow(this.group.master.view?.outsideReplicas ?? []);
    this.olderSentinels.inform(outlook);
    // A server without keys needs no other periodic work.
    server.statistics.sample(server.nowMs);
    server.clients.cron();
    server.scheduleTurnEnd();
  }

  keepPasswords(): void {
    const { users, passwordHashes } = this.context.configurationFacts();
    const commands = users.passwordCommands('sentinel', passwordHashes);
    if (commands.join() === this.appliedPasswords) return;
    this.appliedPasswords = commands.join();
    for (const [, , name, ...rules] of commands) {
      const problem = this.server.acl.setUser(name, rules);
      if (problem !== null)
        this.context.log.warning(`Sentinel clients keep their former passwords: ${problem}`);
    }
  }

  /** Clients that go by the version ask this port before a server. */
  keepVersion(version: string = REDIS_VERSION): void {
    const { config } = this.server;
    if (config.values['reported-redis-version'] !== version) config.assign('reported-redis-version', version);
  }

  close(): void {
    this.isClosed = true;
    this.listener?.close();
    this.listener = null;
    this.server.close();
  }

  /** Clients tell sentinels apart by their ids, so a member that has not told its own needs one too. */
  private idOf(name: MemberName): string {
    return (
      this.group.outlook.reportOf(name)?.sentinel?.id ??
      this.olderSentinels.ids.get(name) ??
      this.context.machine.platform.hash.sha256Hex(name).slice(0, ID_LENGTH)
    );
  }

  private createEvents(): SentinelEventPublisher {
    const { context, announcer, server } = this;
    // The member's log tells of the group in its own words. SENTINEL CONFIG SET loglevel adds these lines.
    const write = (text: string, fields?: LogFields): void => {
      if (!['warning', 'nothing'].includes(server.config.values.loglevel)) context.log.notice(text, fields);
    };
    return new SentinelEventPublisher({
      clock: server.platform.clock,
      log: { debug: write, verbose: write, notice: write, warning: write, hasFields: context.log.hasFields },
      pubsub: server.pubsub,
      ledger: {
        get currentEpoch() {
          return toEpoch(announcer.current.epoch);
        },
      },
      myId: () => toNodeId(announcer.id),
      whenOnDisk: (_discloses, deliver) => deliver(),
      notifyScript: () => undefined,
    });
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
      // A TLS handshake may end after the port was closed.
      (connection) => (this.isClosed ? connection.destroy() : clients.accept(connection)),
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

function answering(instances: ReadonlyMap<MemberName, Instance>): MemberName[] {
  return [...instances.values()]
    .flatMap(({ name, silentSinceMs }) => (silentSinceMs === null ? [name] : []))
    .sort();
}
