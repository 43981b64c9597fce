/**
 * Plans the steps that make the failovers of running, manually configured groups lossless and fast. Pure.
 *
 * A step is offered only if its instances support it and lack it, and if clients can go on writing during it and after the next
 * failure. Everything else becomes a note.
 */
import { maxOf } from '../../../base/platform/arrays.js';
import { formatDuration } from '../../../base/text/format.js';
import { refusesConfig } from '../model/advice/advice-writer.js';
import { line } from '../model/advice/step.js';
import { isolatedWritesMs } from '../model/data-loss-exposure.js';
import { allServers } from '../model/topology.js';
import { viewOf } from '../model/sentinel-views.js';
import {
  isVedette,
  numberSetting,
  settingOf,
  type Group,
  type Peer,
  type Server,
  type Topology,
} from '../model/topology.js';
import { numberIn } from '../../../client/printable-text.js';
import type { OpenAccess } from '../model/status.js';
import { openAccessText } from '../status-headline.js';
import { HardeningScript, type CliPrefixes, type Hardening } from './hardening-script.js';
import type { Permission, ServerFacts } from './server-facts.js';

const ACKNOWLEDGEMENTS = 'min-replicas-to-acknowledge';
/** With one replica the master would accept no writes while either server is down. */
const MIN_REPLICAS = 2;
/** The failure timeout in conf/recommended/. */
const RECOMMENDED_TIMEOUT_MS = 3000;
/** A timeout below this gets no note, because lowering it would gain too little. */
const LONG_TIMEOUT_MS = 10_000;
const DEFAULT_MAX_LAG_SECONDS = 10;
const REWRITE_LIMIT_SECONDS = 3600;
const DURABLE_LIMIT_SECONDS = 300;

interface Context {
  readonly script: HardeningScript;
  readonly factsOf: (server: Peer) => ServerFacts;
}

/** @param factsOf must know each server of the topology */
export function planHardening(
  topology: Topology,
  factsOf: Context['factsOf'],
  open: OpenAccess,
  prefixes: CliPrefixes,
): Hardening {
  const script = new HardeningScript(prefixes, open.sentinels);
  const context = { script, factsOf };
  const { groups } = topology;
  const nodes = allServers(topology).filter(({ response }) => response?.cluster);
  const isFastCluster = nodes.length > 0 && supportAll(script, nodes, 'Failovers without the timeout');
  const durable = groups.filter((group) => canBeDurable(script, group));
  const watched = groups.filter(({ electors }) => electors === 'sentinels');

  for (const servers of isFastCluster ? [nodes] : durable.map(replicasFirst)) letPeersLogIn(context, servers);
  for (const group of watched.filter(({ voters }) => voters.some(isVedette)))
    allowSwitchovers(context, group);
  for (const group of durable) enableAof(context, replicasFirst(group));
  for (const group of durable) makeDurable(script, group);
  for (const group of watched.filter((each) => !durable.includes(each))) limitIsolatedWrites(script, group);
  for (const group of watched) speedUpSentinels(script, group);
  if (isFastCluster) speedUpCluster(script, nodes);
  for (const group of durable) enableAofSync(context, replicasFirst(group));
  closeAccess(script, open, nodes);
  warnOfLongTimeout(script, groups);
  const sets = [...groups.map(replicasFirst), ...topology.spares.map(({ server }) => [server])];
  return script.finish(sets.map((servers) => servers.filter((server) => !refusesConfig(server))));
}

/** The users with which the servers of a group, or the nodes of a cluster, will log in at each other. */
export function peerUsersOf(servers: readonly Server[]): string[] {
  const withLogin = servers.filter(hasLogin);
  return withLogin.length === 0
    ? ['default']
    : [...new Set(withLogin.map((server) => settingOf(server, 'masteruser') || 'default'))];
}

function replicasFirst({ master, replicas }: Group): Server[] {
  return [...replicas, master];
}

function hasLogin(server: Peer): boolean {
  return Boolean(settingOf(server, 'masterauth'));
}

/** Whether all servers support a feature. Adds a note about those that do not. */
function supportAll(script: HardeningScript, servers: readonly Peer[], feature: string): boolean {
  const stock = servers.filter((server) => !isVedette(server));
  const closed = servers.filter(refusesConfig);
  if (stock.length > 0)
    script.note(
      (names) => `${feature} need vedette-server in place of ${names}. It starts with the same files.`,
      stock,
    );
  else if (closed.length > 0)
    script.note(
      (names) =>
        `${feature} need CONFIG, which is refused at ${names}. Log in as a user that may run it, or add the lines of conf/recommended/ to the files.`,
      closed,
    );
  return stock.length + closed.length === 0;
}

function canBeDurable(script: HardeningScript, group: Group): boolean {
  const { master, replicas, limits } = group;
  const isSupported = supportAll(script, replicasFirst(group), 'Lossless failovers');
  if (replicas.length >= MIN_REPLICAS || limits.membersOnly) return isSupported;
  script.note(
    (names) =>
      `Give ${names} at least two replicas, and run this command again. With fewer, protecting the writes would stop them whenever a server is down.`,
    [master],
  );
  return false;
}

function letPeersLogIn(context: Context, servers: readonly Server[]): void {
  const { script, factsOf } = context;
  const text = 'Let the servers log in at each other.';
  const source = servers.find((server) => hasLogin(server) && server.info.get('master_link_status') === 'up');
  for (const server of servers) {
    grant(context, text, server, factsOf(server).ofPeers);
    if (source === undefined || hasLogin(server)) continue;
    const user = settingOf(source, 'masteruser') ?? '';
    const password = `${script.command(source, ['CONFIG', 'GET', 'masterauth'])} | tail -n 1 | tr -d '\\n'`;
    script.step(text, [
      ...(settingOf(server, 'masteruser') === user ? [] : [script.set(server, 'masteruser', user)]),
      script.setSecret(server, 'masterauth', password),
    ]);
  }
}

function allowSwitchovers(context: Context, group: Group): void {
  const text = 'Let the sentinels pause the writes during a planned failover.';
  for (const server of replicasFirst(group).filter((each) => !refusesConfig(each)))
    grant(context, text, server, context.factsOf(server).ofSentinels);
}

function grant(
  { script, factsOf }: Context,
  text: string,
  server: Peer,
  permissions: readonly Permission[],
): void {
  for (const user of new Set(permissions.map((each) => each.user))) {
    const rulesThatAre = (state: Permission['state']): string[] =>
      permissions.filter((each) => each.user === user && each.state === state).map(({ rule }) => rule);
    const [missing, unknown] = [rulesThatAre('missing'), rulesThatAre('unknown')];
    if (user !== null && missing.length > 0)
      script.step(
        text,
        script.allow(server, user, missing, Boolean(factsOf(server).settings.get('aclfile'))),
      );
    if (unknown.length > 0)
      script.note(
        () =>
          `Make sure that ${user === null ? "the sentinels' user" : `the user ${user}`} has ${unknown.join(' ')} at each server, because that could not be checked.`,
      );
  }
}

/** A server that restarts with `appendonly yes` loads only its AOF, so the AOF must be complete before the setting is saved. */
function enableAof({ script }: Context, servers: readonly Server[]): void {
  for (const server of servers.filter((each) => settingOf(each, 'appendonly') !== 'yes'))
    script.step('Turn the AOF on, one server at a time. Each writes its whole dataset to its disk.', [
      script.set(server, 'appendonly', 'yes'),
      script.waitFor(server, 'persistence', {
        done: '*aof_rewrite_in_progress:0*aof_rewrite_scheduled:0*aof_last_bgrewrite_status:ok*',
        failed: '*aof_rewrite_in_progress:0*aof_last_bgrewrite_status:err*',
        limitSeconds: REWRITE_LIMIT_SECONDS,
        subject: 'The first AOF rewrite',
      }),
    ]);
}

function makeDurable(script: HardeningScript, group: Group): void {
  const servers = replicasFirst(group);
  const valueAt = (server: Peer): number => numberSetting(server, ACKNOWLEDGEMENTS) ?? 0;
  // With the master, half of the servers are a majority.
  const count = maxOf(servers.map(valueAt)) || Math.floor(servers.length / 2);
  const commands = servers
    .filter((server) => valueAt(server) === 0)
    .map((server) => script.set(server, ACKNOWLEDGEMENTS, count));
  if (commands.length === 0) return;
  const field =
    servers.length > MIN_REPLICAS ? 'durable_survives_failure:1' : `durable_members:${servers.length}`;
  script.step(
    'Turn durable mode on, so that no failover loses an acknowledged write. Each write then waits for a round trip to the replicas, and a master without them accepts none.',
    [
      ...commands,
      script.waitFor(group.master, 'replication', {
        done: `*${field}*`,
        limitSeconds: DURABLE_LIMIT_SECONDS,
        subject: 'The switch to durable mode',
      }),
    ],
  );
  if (group.electors === 'sentinels' && !group.voters.every(isVedette))
    script.note(() => 'Stock sentinels may need several attempts for the failover of a durable group.');
}

function limitIsolatedWrites(script: HardeningScript, group: Group): void {
  const servers = replicasFirst(group);
  if (group.replicas.length < MIN_REPLICAS || group.limits.membersOnly || servers.some(refusesConfig)) return;
  const unlimited = servers.filter((master) => isolatedWritesMs({ ...group, master }) === Infinity);
  script.step(
    'Stop the writes of a master that has lost its replicas for min-replicas-max-lag. A new master then accepts writes only once a replica follows it.',
    unlimited.flatMap((server) =>
      Object.entries({ 'min-replicas-max-lag': DEFAULT_MAX_LAG_SECONDS, 'min-replicas-to-write': 1 })
        .filter(([name]) => numberSetting(server, name) === 0)
        .map(([name, value]) => script.set(server, name, value)),
    ),
  );
}

function speedUpSentinels(script: HardeningScript, { name, voters }: Group): void {
  const fieldsAt = (sentinel: Peer) => viewOf(sentinel, name)?.fields;
  const watchers = voters.filter((sentinel) => fieldsAt(sentinel) !== undefined);
  const own = watchers.filter(isVedette);
  const stock = watchers.filter((sentinel) => !own.includes(sentinel));
  const quorum = maxOf(watchers.map((sentinel) => numberIn(fieldsAt(sentinel), 'quorum') ?? 1));
  if (own.length < quorum)
    return script.note(
      (names) =>
        `Failovers without the timeout need vedette-sentinel in place of ${names}. It starts with the same file.`,
      stock,
    );
  script.step(
    'Replace a master whose process has died immediately, instead of after the timeout.',
    own
      .filter((sentinel) => fieldsAt(sentinel)?.get('down-when-refused') !== 'yes')
      .map((sentinel) => script.command(sentinel, ['SENTINEL', 'SET', name, 'down-when-refused', 'yes'])),
  );
}

function speedUpCluster(script: HardeningScript, nodes: readonly Server[]): void {
  for (const [name, value] of Object.entries({
    'cluster-down-when-refused': 'yes',
    'cluster-election-delay': 'fast',
  }))
    script.step(
      'Replace a master whose process has died immediately, instead of after the timeout.',
      nodes.filter((node) => settingOf(node, name) !== value).map((node) => script.set(node, name, value)),
    );
}

function enableAofSync({ script, factsOf }: Context, servers: readonly Server[]): void {
  script.step(
    'Keep the writes even if all machines lose power. Each write then also waits for the disks; you may skip this step if they are slow.',
    servers
      .filter((server) => factsOf(server).settings.get('appendfsync') !== 'always')
      .map((server) => script.set(server, 'appendfsync', 'always')),
  );
}

function closeAccess(script: HardeningScript, open: OpenAccess, nodes: readonly Server[]): void {
  const text = openAccessText(open);
  if (text === null) return;
  if (open.sentinels.length > 0)
    return script.note(
      () =>
        `${text} Choose a password and give it to the Sentinel clients. Then add it as requirepass to the file of each sentinel, and restart them one at a time.`,
    );
  if (!nodes.every((node) => isVedette(node) && !refusesConfig(node)))
    return script.note(() => `${text} Let only the nodes reach the bus ports, or use tls-cluster.`);
  const optional = (value: string): string[] =>
    nodes.map((node) => script.set(node, 'cluster-bus-secrets-optional', value));
  script.step(
    'Admit only nodes with a new secret to the cluster bus. Nodes that you add later need the same cluster-bus-secrets.',
    [
      'secret=$(openssl rand -hex 24)',
      ...optional('yes'),
      ...nodes.map((node) => script.setSecret(node, 'cluster-bus-secrets', 'printf %s "$secret"')),
      ...optional('no'),
    ],
  );
}

/** Only adds a note about a long timeout, because only the operator knows the longest pause of a healthy master. */
function warnOfLongTimeout(script: HardeningScript, groups: readonly Group[]): void {
  for (const { name, electors, takesMs } of groups.filter((group) => group.takesMs > LONG_TIMEOUT_MS)) {
    const change =
      electors === 'sentinels'
        ? `"${line(['SENTINEL', 'SET', name, 'down-after-milliseconds', RECOMMENDED_TIMEOUT_MS])}" to each sentinel`
        : `"CONFIG SET cluster-node-timeout ${RECOMMENDED_TIMEOUT_MS}" to each node`;
    script.note(
      () =>
        `A master that hangs or loses power is replaced only after about ${formatDuration(takesMs)}. If a healthy one never pauses for ${formatDuration(RECOMMENDED_TIMEOUT_MS)}, send ${change}.`,
    );
  }
}
