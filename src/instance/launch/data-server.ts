/**
 * Composes a data server: the server core with its commands, persistence, replication and, in cluster mode, the
 * cluster.
 */

import { hasAdministeringMember, ManagedServer } from '../administration/managed-server.js';
import { ConfigFileError, type ConfigLine } from '../../base/config/errors.js';
import { registerConfigDebugging } from '../../engine/commands/config.js';
import { dataCommands } from '../../engine/commands/index.js';
import { addServerSections } from '../../engine/commands/info/index.js';
import { serverCommands } from '../../engine/commands/server-commands.js';
import { Cluster } from '../../cluster/cluster.js';
import { openNodesFile } from '../../cluster/nodes-file/open-nodes-file.js';
import { registerClusterCommands, registerCommandsWithoutCluster } from '../../cluster/register-commands.js';
import type { ClusterView } from '../../cluster/view/cluster-view.js';
import { replicationPortOf } from '../../cluster/view/ports.js';
import { Migration } from '../../engine/key-transfer/migration.js';
import type { SnapshotFacts } from '../../engine/persistence/loading/keyspace-loader.js';
import { Persistence } from '../../engine/persistence/persistence.js';
import { prefetchAddress } from '../../base/platform/dns-cache.js';
import type { Replication } from '../../replication/replication.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { isAbsentCommand } from '../../engine/server/acl/unsupported-commands.js';
import { Server } from '../../engine/server/server.js';
import { MigrationTarget } from '../migration/migration-target.js';
import { Sessions } from '../sessions/sessions.js';
import { removeTemporaryFilesAtStart } from './temporary-files.js';
import { reportLoadFailure } from './member-files.js';
import { READY, type ServiceDependencies, type Service } from './server-lifecycle.js';
import { checkFailedSyncs } from '../../replication/group/failed-fsync-check.js';
import { checkLogLength, giveUpClaim } from '../../replication/group/truncated-aof-check.js';
import { sessionCommand } from '../sessions/session-command.js';
import { installScripting } from '../../engine/scripting/install-scripting.js';
import { installReplication } from '../../replication/install-replication.js';

export interface DataService extends Service {
  /** Null outside cluster mode. */
  readonly cluster: Cluster | null;
  readonly replication: Replication;
  readonly persistence: Persistence;
  readonly sessions: Sessions;
}

/** @throws {ClusterStartError} if the server is to be a cluster node and cannot start as one */
export function composeDataServer(dependencies: ServiceDependencies): DataService {
  const { platform, config, log, lines, onRoleChange, exit } = dependencies;
  const runningMode = config.values['cluster-enabled'] ? 'cluster' : 'standalone';
  const nodes = runningMode === 'cluster' ? openNodesFile(platform, config, log) : null;
  // The role in the cluster decides how the dataset is loaded, so it is set first.
  if (nodes !== null) config.assign('replicaof', masterAddress(nodes.view));
  const server = new Server({ platform, config, log, mode: runningMode, exit });
  server.commands.register([...dataCommands, ...serverCommands]);
  registerConfigDebugging(server);
  addServerSections(server);
  installScripting(server);
  const persistence = new Persistence(server);
  const migration = new Migration(server);
  let cluster: Cluster | null = null;
  const replication = installReplication({
    server,
    persistence,
    onRoleChange: (role) => {
      migration.roleChanged();
      sessions.roleChanged();
      cluster?.roleChanged();
      managed?.roleChanged();
      onRoleChange(role);
    },
  });
  const sessions = new Sessions(server, replication, persistence);
  server.commands.registerUnlisted(sessionCommand(sessions));
  const migrationTarget = new MigrationTarget(server, replication, persistence);
  const managed = hasAdministeringMember(lines.users)
    ? new ManagedServer(server, replication, () => cluster)
    : null;
  cluster = nodes === null ? null : new Cluster({ server, replication, persistence, nodes });
  if (cluster === null) registerCommandsWithoutCluster(server);
  else registerClusterCommands(server, cluster.actions, cluster.serverPort());
  if (managed !== null) server.clients.internalTraffic.hide();
  server.acl.loadAtStart(lines.users);
  renameCommands(server, lines.renamedCommands);
  return {
    server,
    cluster,
    replication,
    persistence,
    sessions,
    runningMode,
    status: () => statusOf(replication),
    lockFiles: () => persistence.locks.acquireAtStart(),
    release() {
      cluster?.close();
      persistence.temporaries.removeAll();
      persistence.locks.releaseAll();
    },
    start(done) {
      removeTemporaryFilesAtStart(server, persistence.temporaryPrefixes);
      managed?.start(lines);
      server.start([
        ...(cluster === null ? (['cluster'] as const) : []),
        ...(managed === null ? (['administration'] as const) : []),
      ]);
      const onLoaded = (problem: string | null, facts: SnapshotFacts | null): void => {
        migrationTarget.adoptLoadedRecord();
        if (problem === null) persistence.saving.checkDirectory();
        if (problem === null) replication.start(facts);
        else reportLoadFailure(config, platform.disk, problem);
        if (problem === null && cluster !== null) cluster.start(done);
        else done(problem);
      };
      const load = (failure: string | null): void => {
        const problem = failure ?? checkLogLength(server, persistence.aof);
        if (problem !== null) return onLoaded(problem, null);
        replication.rewind.beforeLoad((loads) =>
          loads ? persistence.loadAtStart(onLoaded) : onLoaded(null, null),
        );
      };
      const fileProblem = persistence.chooseStartFile() ?? checkFailedSyncs(server, persistence.aof);
      if (fileProblem === null) persistence.aof.recover(load, () => giveUpClaim(server));
      else load(fileProblem);
      warmUpConfigRewrite(server);
      learnAddressesOfGroup(server, replication);
    },
  };
}

function statusOf({ asReplica }: Replication): string {
  if (asReplica === null) return READY;
  return asReplica.link.isUp
    ? `MASTER <-> REPLICA sync: Finished with success. ${READY} in read-write mode.`
    : `${READY} in read-only mode. Waiting for MASTER <-> REPLICA sync`;
}

/** The address of this replica's master in nodes.conf, or null for a master. */
function masterAddress(view: ClusterView): { host: string; port: number } | null {
  const { master } = view.myself;
  return master === null || master.host === ''
    ? null
    : { host: master.host, port: replicationPortOf(master, view) };
}

/** Caches the addresses of the durable group's members, because DNS may fail together with the master, and the election needs them all. */
function learnAddressesOfGroup({ cronTasks, platform }: Server, { group }: Replication): void {
  let learned: typeof group.record = null;
  cronTasks.push(() => {
    if (group.record === learned) return;
    learned = group.record;
    for (const { host } of learned?.members ?? []) prefetchAddress(platform.network, host);
  });
}

/** Runs `ConfigWriter.warmUp` once, a few ticks after the start, when there is no more urgent work. */
function warmUpConfigRewrite(server: Server): void {
  const { configWriter, cronTasks } = server;
  let ticksLeft = 5;
  // The task stays in the list, because removing it during the tick would skip the next task.
  cronTasks.push(() => {
    if (ticksLeft > 0 && --ticksLeft === 0) configWriter.warmUp();
  });
}

/** Must be called after all components have registered their commands. */
export function renameCommands(server: Server, lines: readonly ConfigLine[]): void {
  for (const line of lines) {
    const [, name = '', newName = ''] = line.args;
    if (server.commands.find(name) === undefined) {
      if (isAbsentCommand(toLowerAscii(name))) continue;
      throw new ConfigFileError('No such command in rename-command', line);
    }
    if (newName !== '' && server.commands.find(newName) !== undefined) {
      throw new ConfigFileError('Target command name already exists', line);
    }
    server.commands.rename(name, newName);
  }
}
