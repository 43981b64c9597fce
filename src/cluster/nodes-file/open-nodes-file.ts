/**
 * Reads nodes.conf when a cluster node starts, or creates a new identity if there is no such file.
 *
 * This comes before the dataset is loaded, because the node's role decides how it is loaded.
 */
import { modeForReplacing } from '../../base/platform/file-modes.js';
import type { ConfigValues } from '../../base/config/directives/index.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { textOfReplacedFile } from '../../base/platform/in-place-file-replacement.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import { toNodeId } from '../../failover/node-ids.js';
import { setBusTls } from '../view/ports.js';
import { KnownNode } from '../view/node.js';
import { ClusterView } from '../view/cluster-view.js';
import { BUS_PORT_OFFSET, CorruptNodesFile, formatNodesFile, parseNodesFile } from './codec.js';

const ID_LENGTH = 40;
const MAX_PORT = 65_535;

/** The message is for the log. */
export class ClusterStartError extends Error {}

export interface OpenedNodesFile {
  readonly view: ClusterView;
  readonly path: string;
  /** There was no nodes.conf: this node has never been part of a cluster. */
  readonly isNew: boolean;
  /** The port of the bus. It stays until the process ends, also when the port for clients changes. */
  readonly busPort: number;
}

/** Directives that change the address, the names or the flags that this node announces. */
export const ANNOUNCE_DIRECTIVES = [
  'cluster-announce-ip',
  'cluster-announce-port',
  'cluster-announce-tls-port',
  'port',
  'tls-port',
  'tls-cluster',
  'tls-replication',
  'cluster-announce-bus-port',
  'cluster-announce-hostname',
  'cluster-announce-human-nodename',
  'cluster-replica-no-failover',
  'cluster-preferred-zone',
  'durable-handicap',
  'availability-zone',
] as const;

/** @throws {ClusterStartError} */
export function openNodesFile(platform: Platform, config: ServerConfig, log: Logger): OpenedNodesFile {
  const { values } = config;
  checkPort(config);
  const path = platform.disk.absolutePath(textFromBytes(values['cluster-config-file']));
  const text = readIfExists(platform, path);
  const view = text === '' ? newNode(platform, log) : readNodes(platform, text, values['tls-cluster']);
  view.isBusTls = values['tls-cluster'];
  const busPort = values['cluster-port'] === 0 ? defaultBusPort(values) : values['cluster-port'];
  config.follow(ANNOUNCE_DIRECTIVES, (announced) => announce(view, announced, busPort));
  if (text === '') {
    try {
      platform.disk.replaceFileSync(
        path,
        Buffer.from(formatNodesFile(view), 'latin1'),
        modeForReplacing(platform.disk, path),
      );
    } catch (error) {
      throw new ClusterStartError(`Fatal: can't update cluster config file. (${systemErrorText(error)})`);
    }
  } else log.notice(`Node configuration loaded, I'm ${view.myself.id}`);
  return { view, path, isNew: text === '', busPort };
}

function checkPort({ values }: ServerConfig): void {
  if (values['cluster-port'] !== 0 || defaultBusPort(values) <= MAX_PORT) return;
  throw new ClusterStartError(
    'Redis port number too high. Cluster communication port is 10,000 port numbers higher than your Redis port. ' +
      'Your Redis port number must be 55535 or less.',
  );
}

function readIfExists({ disk }: Platform, path: string): string {
  if (disk.statusSync(path) === null) return '';
  try {
    return textOfReplacedFile(disk.readFileSync(path)).latin1Slice();
  } catch (error) {
    throw new ClusterStartError(`Loading the cluster node config from ${path}: ${systemErrorText(error)}`);
  }
}

function readNodes({ clock, random }: Platform, text: string, isBusTls: boolean): ClusterView {
  try {
    return parseNodesFile(text, {
      nowMs: Math.floor(clock.nowMs()),
      isBusTls,
      newShardId: () => random.hex(ID_LENGTH),
    });
  } catch (error) {
    if (error instanceof CorruptNodesFile) throw new ClusterStartError(error.message);
    throw error;
  }
}

function newNode({ clock, random }: Platform, log: Logger): ClusterView {
  const id = toNodeId(random.hex(ID_LENGTH));
  log.notice(`No cluster configuration found, I'm ${id}`);
  const identity = { id, shardId: random.hex(ID_LENGTH), host: '', port: 0, busPort: 0 };
  return new ClusterView(new KnownNode(identity, Math.floor(clock.nowMs())));
}

function defaultBusPort(values: ConfigValues): number {
  return (values['tls-cluster'] ? values['tls-port'] : values.port) + BUS_PORT_OFFSET;
}

/** Sets the address and the names that this node announces, from the configuration. */
function announce(
  view: ClusterView,
  values: Pick<ConfigValues, (typeof ANNOUNCE_DIRECTIVES)[number]>,
  busPort: number,
): void {
  setBusTls(view, values['tls-cluster']);
  view.isReplicationTls = values['tls-replication'];
  const { myself, isBusTls } = view;
  if (values['cluster-announce-ip'] !== '') myself.host = values['cluster-announce-ip'];
  const plainPort = values['cluster-announce-port'] || values.port;
  const tlsPort = values['cluster-announce-tls-port'] || values['tls-port'];
  myself.port = isBusTls ? tlsPort : plainPort;
  myself.secondaryPort = isBusTls ? plainPort : tlsPort;
  myself.busPort = values['cluster-announce-bus-port'] || busPort;
  myself.hostname = values['cluster-announce-hostname'];
  myself.humanName = values['cluster-announce-human-nodename'];
  const zone = values['availability-zone'];
  myself.isInPreferredZone = zone !== '' && zone === values['cluster-preferred-zone'];
  myself.electionPenalty = values['durable-handicap'];
  myself.neverFailsOver = values['cluster-replica-no-failover'] === 'yes';
}
