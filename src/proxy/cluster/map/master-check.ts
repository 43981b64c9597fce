/** Learns what ROLE does not tell: which node answers at a master's address, what it can do, and whether its durable group has a quorum. */
import { parseClusterNodes } from '../../../client/cluster-nodes.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import type { MonitoredServer } from '../../servers/monitored-server.js';

/** The facts about a master, valid for one control connection. */
export class MasterCheck {
  /** Null until the node has responded. */
  nodeId: string | null = null;
  hasQuorum = true;
  /** Whether the node guards scripts and scans by slot. It is known with the id. */
  supportsProxyFeatures = false;

  constructor(
    private readonly server: MonitoredServer,
    private readonly onChange: () => void,
  ) {}

  /** Called each time that the server has reported itself as a master. */
  renew(): void {
    const { server } = this;
    if (server.isVedette) {
      server.request(['INFO', 'replication'], (reply) => {
        if (typeof reply !== 'string') return;
        const info = infoFields(reply);
        server.updateMode(info);
        if (hasQuorum(info) === this.hasQuorum) return;
        this.hasQuorum = !this.hasQuorum;
        this.onChange();
      });
    }
    if (this.nodeId !== null) return;
    if (server.isVedette)
      server.request(['SESSION', 'SHARDS', '1'], (reply) => (this.supportsProxyFeatures = reply === 'OK'));
    server.request(['CLUSTER', 'NODES'], (reply) => {
      server.warnOfDenial('CLUSTER NODES', reply, 'It gets no commands, because it may be another node.');
      if (typeof reply !== 'string') return;
      this.nodeId = parseClusterNodes(reply).find(({ flags }) => flags.has('myself'))?.id ?? null;
      this.onChange();
    });
  }
}

function hasQuorum(info: InfoFields): boolean {
  if (!info.has('durable_state')) return true;
  return (
    info.get('durable_state') === 'leading' &&
    info.get('durable_isolated') !== '1' &&
    Number(info.get('durable_members_connected')) >= Number(info.get('durable_replicas_needed'))
  );
}
