/** The SENTINEL subcommands at a member's Sentinel port. Changed settings apply to this member only, until it restarts. */
import { isInternalClient, refusalWith } from '../../instance/administration/command-guards.js';
import { sameAddress } from '../../client/address.js';
import { NOT_AN_INTEGER } from '../../engine/commands/error-texts.js';
import { replyWithChecks } from '../../engine/commands/failover-checks.js';
import { writeHistory } from '../../engine/commands/failover-history.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import { NO_EPOCH, parseEpoch } from '../../failover/epoch.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { writePeriods } from '../../sentinel/commands/debugging.js';
import { writeResponse } from '../../sentinel/commands/failover.js';
import { configHandler } from '../../sentinel/commands/global-settings.js';
import { sentinelCommandTable } from '../../sentinel/commands/index.js';
import { writeQuorumCheck, writeRanking } from '../../sentinel/commands/inspection.js';
import { writeFields } from '../../sentinel/commands/instance-fields.js';
import {
  replyWhenReady,
  NO_SUCH_MASTER,
  SAVE_FAILED,
  subcommand,
  type SubcommandName,
} from '../../sentinel/commands/subcommand.js';
import { applySettings } from '../../sentinel/configuration/master-settings.js';
import type { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import { defaultPeriods } from '../../sentinel/timing-parameters.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../../engine/server/dispatch/command.js';
import { addressOf, nameAt } from '../model/member-list.js';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';
import type { MasterAnnouncer } from './master-announcer.js';
import type { SentinelPortContext } from './context.js';
import { fieldsOf, rankingOf, failoverSafetyOf } from './reply-fields.js';
import type { ExternalReplicas } from './external-replicas.js';
import type { MasterAddressQueries } from './master-address-queries.js';
import { MANAGED_SENTINEL_ADVICE, adviceForSettings } from './immutable-settings.js';
import { ServerBackedSubcommands } from './server-backed-subcommands.js';
import type { SentinelModel, SentinelInstance } from './sentinel-model.js';

interface CommandDependencies {
  readonly context: SentinelPortContext;
  readonly config: ServerConfig;
  readonly group: SentinelModel;
  readonly events: SentinelEventPublisher;
  readonly announcer: MasterAnnouncer;
  readonly external: ExternalReplicas;
  readonly masterQueries: MasterAddressQueries;
}

type Handlers = Record<SubcommandName, CommandHandler>;

export function portCommands(dependencies: CommandDependencies): CommandSpec[] {
  const { context, group } = dependencies;
  const requests = new ServerBackedSubcommands(context, group, dependencies.external);
  const handlers: Handlers = {
    ...readHandlers(dependencies),
    ...writeHandlers(dependencies),
    failover: withMaster((client, words) => requests.failOver(client, words)),
    ckfailover: withMaster((client, words) => replyWithChecks(client, words, requests.trials)),
    'info-cache': (client, request) => requests.writeInfos(client, request.texts(2)),
    'is-master-down-by-addr': (client, request) => replyIsMasterDown(dependencies, client, request.texts(2)),
    // A member is never a candidate in an election among sentinels, so it ignores their candidacies.
    standing: ({ reply }) => reply.ok(),
    'stand-down': ({ reply }) => reply.ok(),
  };
  return sentinelCommandTable(
    Object.entries(handlers).map(([name, handler]) => subcommand(name as SubcommandName, handler)),
    () => [MASTER_NAME],
    () => undefined,
  );
}

function readHandlers({ group, events, announcer, masterQueries }: CommandDependencies) {
  const writeAll = ({ reply }: Client, instances: readonly SentinelInstance[]): void => {
    reply.arrayHeader(instances.length);
    for (const instance of instances) writeFields(reply, fieldsOf(group, instance));
  };
  const writeAddress = ({ reply }: Client): void => {
    const { host, port } = group.reference;
    reply.arrayHeader(2);
    reply.bulk(host);
    reply.bulkInteger(port);
  };
  const replicas = withMaster((client) =>
    writeAll(
      client,
      group.allReplicas.filter(({ view }) => view?.isHidden !== true),
    ),
  );
  return {
    masters: (client) => writeAll(client, [group.master]),
    master: withMaster(({ reply }) => writeFields(reply, fieldsOf(group, group.master))),
    replicas,
    slaves: replicas,
    sentinels: withMaster((client) => writeAll(client, [...group.sentinels.values()])),
    'get-master-addr-by-name': (client, request) => {
      if (request.text(2) !== MASTER_NAME) return client.reply.nullArray();
      // A member's proxy gets the address without delay, because it verifies the role itself.
      if (isInternalClient(client)) return writeAddress(client);
      replyWhenReady<void>(
        client,
        (ready) => masterQueries.whenSettled(ready),
        () => writeAddress(client),
      );
    },
    history: ({ reply }) => writeHistory(reply, events.history),
    myid: ({ reply }) => reply.bulk(announcer.id),
    ckquorum: withMaster((client) => {
      const { sentinels, settings } = group;
      const usable = 1 + [...sentinels.values()].filter(({ downSinceMs }) => downSinceMs === null).length;
      writeQuorumCheck(
        client,
        { usable, known: 1 + sentinels.size, quorum: settings.quorum },
        failoverSafetyOf(group),
      );
    }),
    ranking: withMaster((client) => writeRanking(client, rankingOf(group), failoverSafetyOf(group))),
    'pending-scripts': ({ reply }) => reply.arrayHeader(0),
  } satisfies Partial<Handlers>;
}

function writeHandlers({ context, config, group, events, announcer, external }: CommandDependencies) {
  const { settings, users } = context;
  const options = {
    resolveHostnames: true,
    announceHostnames: true,
    tlsVerifyHostnames: 'names' as const,
    announceIp: addressOf(settings.self, 'sentinel').host,
    announcePort: 0,
    sentinelUser: users.loginOf('sentinel').username,
    // The password is not shown, because clients must not learn the members' credentials.
    sentinelPass: '',
    denyScriptsReconfig: true,
  };
  const configure = configHandler({ options, config }, ({ reply }) => reply.ok());
  const periods = { ...defaultPeriods(), tiltMs: settings.downAfterMs };
  return {
    monitor: (client) => refuse(client, 'monitor'),
    remove: (client) => refuse(client, 'remove'),
    'simulate-failure': (client) => refuse(client, 'simulate-failure'),
    debug: (client, { count }) => (count > 2 ? refuse(client, 'debug') : writePeriods(client, { periods })),
    config: (client, request) => {
      const advice = request.isWord(2, 'set') ? adviceForSettings(request.texts(3)) : null;
      return advice === null ? configure(client, request) : refuse(client, 'config', advice);
    },
    set: withMaster((client, args) => {
      const advice = adviceForSettings(args, group.settings.quorum);
      if (advice !== null) return refuse(client, 'set', advice);
      const scripts = { scriptsDenied: true, isExecutable: () => false };
      const problem = applySettings(group.settings, args, scripts, (_setting, words) =>
        events.publish({ kind: 'setting-changed', master: group.reference, args: words }),
      );
      context.onChange();
      return problem === null ? client.reply.ok() : client.reply.error(problem);
    }),
    flushconfig: (client) =>
      replyWhenReady<boolean>(
        client,
        (ready) => announcer.save(ready),
        (isSaved) => (isSaved ? client.reply.ok() : client.reply.error(SAVE_FAILED)),
      ),
    // RESET and FORGET remove only external replicas, because the member list determines the members.
    reset: ({ reply }, request) => {
      const matches = matchesGlob(request.text(2), MASTER_NAME, false);
      if (matches) events.publish({ kind: 'master-reset', master: group.reference });
      if (matches) external.forget(() => true);
      reply.integer(Number(matches));
    },
    forget: withMaster(({ reply }, [host, portText]) => {
      const port = parseSafeInteger(portText);
      if (Number.isNaN(port)) return reply.error('ERR Invalid port');
      const known = [...group.replicas, ...group.sentinels.values()];
      const forgotten = external.forget((address) => sameAddress(address, { host, port }));
      reply.integer(
        forgotten + known.filter(({ name, kind }) => name === nameAt({ host, port }, kind)).length,
      );
    }),
  } satisfies Partial<Handlers>;
}

function replyIsMasterDown(
  { group: { master } }: CommandDependencies,
  client: Client,
  [host, portText, epochText]: readonly string[],
): void {
  const [port, epoch] = [parseSafeInteger(portText), parseEpoch(epochText)];
  if (Number.isNaN(port) || epoch === null) return client.reply.error(NOT_AN_INTEGER);
  const isMaster = nameAt({ host, port }, 'server') === master.name;
  // The port never votes for a sentinel, because the servers hold their own elections.
  writeResponse(client, { down: isMaster && master.downSinceMs !== null, leader: null, epoch: NO_EPOCH });
}

/** Checks the master's name, and passes the arguments after it to the handler. */
function withMaster(handler: (client: Client, words: string[]) => void): CommandHandler {
  return (client, request) =>
    request.text(2) === MASTER_NAME ? handler(client, request.texts(3)) : client.reply.error(NO_SUCH_MASTER);
}

function refuse({ reply }: Client, name: SubcommandName, advice = MANAGED_SENTINEL_ADVICE): void {
  reply.error(refusalWith({ fullName: `sentinel|${name}` }, advice));
}
