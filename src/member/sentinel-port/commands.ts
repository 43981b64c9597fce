/** The SENTINEL subcommands at a member's Sentinel port. Changed settings apply to this member only, until it restarts. */
import { isOwnPart, refusalWith } from '../../instance/administration/guards.js';
import { sameAddress } from '../../client/address.js';
import { NOT_AN_INTEGER } from '../../engine/commands/error-texts.js';
import { answerWithChecks } from '../../engine/commands/failover-checks.js';
import { writeHistory } from '../../engine/commands/failover-history.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import { NO_EPOCH, parseEpoch } from '../../failover/epoch.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { writePeriods } from '../../sentinel/commands/debugging.js';
import { writeAnswer } from '../../sentinel/commands/failover.js';
import { configHandler } from '../../sentinel/commands/global-settings.js';
import { commandsAround } from '../../sentinel/commands/index.js';
import { writeQuorumCheck, writeRanking } from '../../sentinel/commands/inspection.js';
import { writeFields } from '../../sentinel/commands/instance-maps.js';
import {
  answerWhenReady,
  NO_SUCH_MASTER,
  SAVE_FAILED,
  subcommand,
  type SubcommandName,
} from '../../sentinel/commands/subcommand.js';
import { applySettings } from '../../sentinel/configuration/master-settings.js';
import type { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import { defaultPeriods } from '../../sentinel/periods.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../../engine/server/dispatch/command.js';
import { addressOf, nameAt } from '../model/member-list.js';
import { MASTER_NAME } from '../components/configuration.js';
import type { Announcer } from './announcer.js';
import type { PortContext } from './context.js';
import { fieldsOf, rankingOf, safetyOf } from './descriptions.js';
import type { ExternalReplicas } from './external-replicas.js';
import type { MasterQueries } from './master-queries.js';
import { OWN_SENTINEL, wayForSettings } from './refusals.js';
import { ServerRequests } from './server-requests.js';
import type { ShownGroup, ShownInstance } from './shown-group.js';

interface CommandParts {
  readonly context: PortContext;
  readonly config: ServerConfig;
  readonly group: ShownGroup;
  readonly events: SentinelEventPublisher;
  readonly announcer: Announcer;
  readonly external: ExternalReplicas;
  readonly masterQueries: MasterQueries;
}

type Handlers = Record<SubcommandName, CommandHandler>;

export function portCommands(parts: CommandParts): CommandSpec[] {
  const { context, group } = parts;
  const requests = new ServerRequests(context, group, parts.external);
  const handlers: Handlers = {
    ...inspections(parts),
    ...changes(parts),
    failover: withMaster((client, words) => requests.failOver(client, words)),
    ckfailover: withMaster((client, words) => answerWithChecks(client, words, requests.trials)),
    'info-cache': (client, request) => requests.writeInfos(client, request.texts(2)),
    'is-master-down-by-addr': (client, request) => answerWhetherDown(parts, client, request.texts(2)),
    // A member is never a candidate in an election among sentinels, so it ignores their candidacies.
    standing: ({ reply }) => reply.ok(),
    'stand-down': ({ reply }) => reply.ok(),
  };
  return commandsAround(
    Object.entries(handlers).map(([name, handler]) => subcommand(name as SubcommandName, handler)),
    () => [MASTER_NAME],
    () => undefined,
  );
}

function inspections({ group, events, announcer, masterQueries }: CommandParts) {
  const writeAll = ({ reply }: Client, instances: readonly ShownInstance[]): void => {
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
      if (isOwnPart(client)) return writeAddress(client);
      answerWhenReady<void>(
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
        safetyOf(group),
      );
    }),
    ranking: withMaster((client) => writeRanking(client, rankingOf(group), safetyOf(group))),
    'pending-scripts': ({ reply }) => reply.arrayHeader(0),
  } satisfies Partial<Handlers>;
}

function changes({ context, config, group, events, announcer, external }: CommandParts) {
  const { settings, users } = context;
  const options = {
    resolveHostnames: true,
    announceHostnames: true,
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
      const way = request.isWord(2, 'set') ? wayForSettings(request.texts(3)) : null;
      return way === null ? configure(client, request) : refuse(client, 'config', way);
    },
    set: withMaster((client, args) => {
      const way = wayForSettings(args, group.settings.quorum);
      if (way !== null) return refuse(client, 'set', way);
      const scripts = { scriptsDenied: true, isExecutable: () => false };
      const problem = applySettings(group.settings, args, scripts, (_setting, words) =>
        events.publish({ kind: 'setting-changed', master: group.reference, words }),
      );
      context.onChange();
      return problem === null ? client.reply.ok() : client.reply.error(problem);
    }),
    flushconfig: (client) =>
      answerWhenReady<boolean>(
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

function answerWhetherDown(
  { group: { master } }: CommandParts,
  client: Client,
  [host, portText, epochText]: readonly string[],
): void {
  const [port, epoch] = [parseSafeInteger(portText), parseEpoch(epochText)];
  if (Number.isNaN(port) || epoch === null) return client.reply.error(NOT_AN_INTEGER);
  const isMaster = nameAt({ host, port }, 'server') === master.name;
  // The port never votes for a sentinel, because the servers hold their own elections.
  writeAnswer(client, { down: isMaster && master.downSinceMs !== null, leader: null, epoch: NO_EPOCH });
}

/** Checks the master's name, and passes the arguments after it to the handler. */
function withMaster(handler: (client: Client, words: string[]) => void): CommandHandler {
  return (client, request) =>
    request.text(2) === MASTER_NAME ? handler(client, request.texts(3)) : client.reply.error(NO_SUCH_MASTER);
}

function refuse({ reply }: Client, name: SubcommandName, way = OWN_SENTINEL): void {
  reply.error(refusalWith({ fullName: `sentinel|${name}` }, way));
}
