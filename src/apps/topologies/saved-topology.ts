/** Reads the directory that an earlier run of a topology left. It has a subdirectory for each member. */
import { parseClusterNodes } from '../../client/cluster-nodes.js';
import { maxOf } from '../../base/platform/arrays.js';
import type { Disk } from '../../base/platform/platform.js';
import { LabError } from './errors.js';
import { valueOf } from './saved-configuration.js';
import { CONFIGURATION_FILE } from './member.js';

export interface SavedMember {
  readonly directory: string;
  readonly port: number;
  readonly hasTls: boolean;
  /** The lines of the member's configuration file. */
  readonly lines: readonly string[];
}

export interface SavedSentinelTopology {
  readonly masterName: string;
  readonly servers: readonly SavedMember[];
  readonly sentinels: readonly SavedMember[];
  /** The server that was the master at the end of the run. */
  readonly master: SavedMember;
}

export interface SavedCluster {
  readonly nodes: readonly SavedMember[];
  /** The number of masters with slots. */
  readonly masterCount: number;
  readonly shards: readonly { readonly master: SavedMember; readonly replicas: readonly SavedMember[] }[];
}

type ReadableDisk = Pick<Disk, 'statusSync' | 'readFileSync'>;

/** Null if the directory has no such topology. @throws LabError BAD_DIRECTORY if a part of it is missing */
export function readSavedSentinelTopology(
  disk: ReadableDisk,
  directory: string,
): SavedSentinelTopology | null {
  const servers = readMembers(disk, directory, 'server');
  const sentinels = readMembers(disk, directory, 'sentinel');
  if (servers.length === 0 && sentinels.length === 0) return null;
  // The newest configuration has the greatest epoch. A sentinel that was down does not know of the last failover.
  let newest: { readonly epoch: number; readonly name: string; readonly port: number } | null = null;
  for (const { lines } of sentinels) {
    const [name, , port] = valueOf(lines, 'sentinel monitor')?.split(/\s+/) ?? [];
    if (name === undefined) continue;
    const epoch = Number(valueOf(lines, `sentinel config-epoch ${name}`) ?? 0);
    if (newest === null || epoch > newest.epoch) newest = { epoch, name, port: Number(port) };
  }
  const master = servers.find(({ port }) => port === newest?.port);
  if (newest === null || master === undefined) {
    throw new LabError('BAD_DIRECTORY', `The sentinels in ${directory} name none of the servers there`);
  }
  const promoted = promotedByUnfinishedFailover(servers, sentinels, newest);
  return { masterName: newest.name, servers, sentinels, master: promoted ?? master };
}

/**
 * Finds the replica that an interrupted failover has promoted. A promoted replica accepts writes before the sentinels have saved its
 * address. If the topology stopped in between, a sentinel was elected in a later epoch than the configuration's, and a second server has no
 * master.
 */
function promotedByUnfinishedFailover(
  servers: readonly SavedMember[],
  sentinels: readonly SavedMember[],
  newest: { readonly epoch: number; readonly name: string; readonly port: number },
): SavedMember | null {
  const leaderEpochs = sentinels.map(({ lines }) =>
    Number(valueOf(lines, `sentinel leader-epoch ${newest.name}`) ?? 0),
  );
  if (maxOf(leaderEpochs) <= newest.epoch) return null;
  const promoted = servers.filter(
    ({ port, lines }) =>
      port !== newest.port && valueOf(lines, 'replicaof') === null && valueOf(lines, 'slaveof') === null,
  );
  return promoted.length === 1 ? promoted[0]! : null;
}

/** Null if the directory has no such topology. @throws LabError BAD_DIRECTORY if a part of it is missing */
export function readSavedCluster(disk: ReadableDisk, directory: string): SavedCluster | null {
  const nodes = readMembers(disk, directory, 'node');
  if (nodes.length === 0) return null;
  const views = nodes.map((node) => {
    const path = `${node.directory}/nodes.conf`;
    if (disk.statusSync(path) === null) throw new LabError('BAD_DIRECTORY', `There is no ${path}`);
    const text = disk
      .readFileSync(path)
      .toString('latin1')
      .replace(/^vars .*$/m, '');
    const view = parseClusterNodes(text);
    const itself = view.find(({ flags }) => flags.has('myself'));
    if (itself === undefined) throw new LabError('BAD_DIRECTORY', `${path} does not identify its node`);
    return { node, view, itself };
  });
  const shards = views
    .filter(({ itself }) => itself.masterId === null)
    .map(({ node: master, itself: { id } }) => ({
      master,
      replicas: views.filter(({ itself }) => itself.masterId === id).map(({ node }) => node),
    }));
  const masterCount = views[0]!.view.filter(({ masterId, slots }) => masterId === null && slots.length > 0);
  return { nodes, masterCount: masterCount.length, shards };
}

/** Reads the members of one role: `server-1`, `server-2` and so on. */
function readMembers(disk: ReadableDisk, directory: string, role: string): SavedMember[] {
  const members: SavedMember[] = [];
  for (;;) {
    const memberDirectory = `${directory}/${role}-${members.length + 1}`;
    const path = `${memberDirectory}/${CONFIGURATION_FILE}`;
    if (disk.statusSync(path) === null) return members;
    const lines = disk.readFileSync(path).toString('utf8').split('\n');
    const tlsPort = Number(valueOf(lines, 'tls-port') ?? 0);
    const port = tlsPort > 0 ? tlsPort : Number(valueOf(lines, 'port'));
    if (!(port > 0)) throw new LabError('BAD_DIRECTORY', `${path} names no port`);
    members.push({ directory: memberDirectory, port, hasTls: tlsPort > 0, lines });
  }
}
