/** The context of all subcommands of the cluster manager. */
import type { Credentials } from '../../../client/credentials.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { ClusterOptions } from './command-line.js';
import { ClusterNode } from './node.js';
import type { NodeAddress } from '../../../client/cluster-nodes.js';
import type { Prompter } from './prompter.js';
import type { Report } from './report.js';

export interface ClusterSession {
  readonly platform: Pick<Platform, 'network' | 'timers' | 'clock' | 'disk' | 'random' | 'processes'>;
  readonly terminal: Terminal;
  readonly report: Report;
  readonly prompter: Prompter;
  readonly options: ClusterOptions;
  /** Valid for every node of the cluster. */
  readonly credentials: Credentials;
  /** The timeout for connecting and for each reply; null if only the timeouts of individual commands apply. */
  readonly timeoutMs: number | null;
  /** All connected nodes. They are closed when the subcommand ends. */
  readonly connected: ClusterNode[];
}

/** @throws NodeUnreachableError, or NodeReplyError when the node refuses the password */
export async function connectNode(
  session: ClusterSession,
  address: NodeAddress,
  credentials = session.credentials,
): Promise<ClusterNode> {
  const node = await ClusterNode.connect(session.platform, address, credentials, session.timeoutMs);
  session.connected.push(node);
  return node;
}
