/** A node of the cluster: its connection and the state that it reported. */
import { formatAddress } from '../../../client/address.js';
import {
  parseNodeLine,
  rangesOf,
  rangeText,
  type NodeAddress,
  type NodeView,
} from '../../../client/cluster-nodes.js';
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { infoFields } from '../../../client/info.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { ClusterManagerError, NodeReplyError, NodeUnreachableError } from './errors.js';

/** The arguments of a command. A list stands for its elements. */
export type CommandArgs = readonly (string | readonly string[])[];

export class ClusterNode {
  id = '';
  flags: ReadonlySet<string> = new Set();
  /** Null for a master. */
  masterId: string | null = null;
  configEpoch = 0;
  slots = new SlotSet();
  migrating: ReadonlyMap<number, string> = new Map();
  importing: ReadonlyMap<number, string> = new Map();
  replicaCount = 0;
  /** True if the node serves clients during a MIGRATE. See {@link migrateConnections}. */
  servesDuringMigrate = false;
  busPort: number;
  /** Additional connections to the same node. See {@link migrateConnections}. */
  private readonly extraConnections: ClusterNode[] = [];

  private constructor(
    readonly host: string,
    readonly port: number,
    busPort: number,
    private readonly connection: ClientConnection,
    private readonly connectAgain: () => Promise<ClusterNode>,
    /** The user's timeout for each reply, which overrides all other timeouts; null if none was given. */
    private readonly limitMs: number | null,
  ) {
    this.busPort = busPort;
  }

  /** @throws NodeUnreachableError, or NodeReplyError when the node refuses the password */
  static async connect(
    platform: ClientPlatform,
    address: NodeAddress,
    credentials: Credentials,
    limitMs: number | null,
  ): Promise<ClusterNode> {
    const { host, port, busPort } = address;
    const again = (): Promise<ClusterNode> => ClusterNode.connect(platform, address, credentials, limitMs);
    try {
      const connection = await ClientConnection.connect(platform, {
        address: { host, port },
        ...credentials,
        ...(limitMs === null ? {} : { connectTimeoutMs: limitMs }),
      });
      return new ClusterNode(host, port, busPort, connection, again, limitMs);
    } catch (error) {
      if (error instanceof ReplyError) throw new NodeReplyError(`${host}:${port}`, error.message);
      throw new NodeUnreachableError(`${host}:${port}`, systemErrorText(error));
    }
  }

  /** `host:port`, as printed. */
  get address(): string {
    return `${this.host}:${this.port}`;
  }

  get isMaster(): boolean {
    return this.masterId === null;
  }

  /**
   * Returns connections for concurrent MIGRATEs from this node. Commands on one connection are executed in order.
   * Redis serves no other client during a MIGRATE, and several would only block it longer, so there the same
   * connection is returned several times. Vedette serves clients during a MIGRATE and prepares the next keys while
   * the target stores the previous ones.
   */
  async migrateConnections(count: number): Promise<readonly ClusterNode[]> {
    this.servesDuringMigrate = (await this.info('vedette_version')) !== undefined;
    if (!this.servesDuringMigrate) return Array.from({ length: count }, () => this);
    while (this.extraConnections.length < count - 1) {
      const extra = await this.connectAgain();
      extra.servesDuringMigrate = true;
      extra.id = this.id;
      extra.slots = this.slots;
      this.extraConnections.push(extra);
    }
    return [this, ...this.extraConnections.slice(0, count - 1)];
  }

  /**
   * Sends a command without waiting for earlier replies. Resolves to its reply.
   * @throws NodeReplyError when the reply is an error; NodeUnreachableError when the connection is lost
   */
  async call(...args: CommandArgs): Promise<Reply> {
    return this.required(await this.request(...args));
  }

  /** Like {@link call}, but also resolves to error replies. */
  request(...args: CommandArgs): Promise<Reply> {
    return this.send(args.flat());
  }

  private required(reply: Reply): Reply {
    if (reply instanceof ReplyError) throw new NodeReplyError(this.address, reply.message);
    return reply;
  }

  /** @param timeoutMs when absent, there is no timeout, as MIGRATE needs */
  private send(args: readonly string[], timeoutMs?: number): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const callback = (error: Error | null, reply: Reply): void => {
        if (error === null) resolve(reply);
        else reject(new NodeUnreachableError(this.address, systemErrorText(error)));
      };
      this.connection.ask(args, callback, this.limitMs ?? timeoutMs);
    });
  }

  /** The node's view of all nodes, from CLUSTER NODES. */
  async views(): Promise<NodeView[]> {
    const reply = String(this.required(await this.send(['CLUSTER', 'NODES'], STATE_TIMEOUT_MS)));
    const lines = reply.split('\n').filter((line) => line !== '');
    return lines.map((line) => parseNodeLine(line) ?? invalidReply());
  }

  /** Loads the node's own state. @returns its view of the other nodes */
  async load(): Promise<NodeView[]> {
    const views = await this.views();
    const self = views.find(({ flags }) => flags.has('myself')) ?? invalidReply();
    this.id = self.id;
    this.busPort = self.busPort;
    this.flags = self.flags;
    this.masterId = self.masterId;
    this.configEpoch = self.configEpoch;
    this.slots = SlotSet.ofRanges(rangesOf(self));
    this.migrating = self.migrating;
    this.importing = self.importing;
    return views.filter((view) => view !== self);
  }

  async info(field: string): Promise<string | undefined> {
    return infoFields(this.required(await this.send(['INFO'], STATE_TIMEOUT_MS))).get(field);
  }

  async keyCountInSlot(slot: number): Promise<number> {
    return Number(await this.call('CLUSTER', 'COUNTKEYSINSLOT', String(slot)));
  }

  async keysInSlot(slot: number, limit: number): Promise<string[]> {
    const keys = await this.call('CLUSTER', 'GETKEYSINSLOT', String(slot), String(limit));
    return Array.isArray(keys) ? keys.filter((key) => typeof key === 'string') : [];
  }

  async setSlot(
    slot: number,
    state: 'IMPORTING' | 'MIGRATING' | 'NODE',
    { id }: Pick<ClusterNode, 'id'>,
  ): Promise<void> {
    await this.call('CLUSTER', 'SETSLOT', String(slot), state, id);
  }

  async closeSlot(slot: number): Promise<void> {
    await this.call('CLUSTER', 'SETSLOT', String(slot), 'STABLE');
  }

  async meet(other: NodeAddress): Promise<void> {
    const { host, port, busPort } = other;
    const isUsualBusPort = busPort === 0 || busPort === port + BUS_PORT_OFFSET;
    await this.call('CLUSTER', 'MEET', host, String(port), ...(isUsualBusPort ? [] : [String(busPort)]));
  }

  /** A description of several lines. All lines except the first are indented by three more than `indent`. */
  describe(indent = 0): string {
    const spaces = ' '.repeat(indent);
    const flags = [...this.flags].filter((flag) => flag !== 'myself').join(',');
    const lines = [
      `${this.isMaster ? 'M' : 'S'}: ${this.id} ${this.address}`,
      `   slots:${formatSlots(this.slots)} (${this.slots.size} slots) ${flags}`,
    ];
    if (this.masterId !== null) lines.push(`   replicates ${this.masterId}`);
    else if (this.replicaCount > 0) lines.push(`   ${this.replicaCount} additional replica(s)`);
    return lines.map((line) => spaces + line).join('\n');
  }

  close(): void {
    for (const extra of this.extraConnections) extra.close();
    this.connection.close();
  }
}

const BUS_PORT_OFFSET = 10_000;
/** A node that does not report its state within this time counts as unreachable. */
const STATE_TIMEOUT_MS = 10_000;

function invalidReply(): never {
  throw new ClusterManagerError('Error: invalid CLUSTER NODES reply', 'errors');
}

/** Node ids are lower-case hexadecimal. The user may enter upper case. */
export function sameId(id: string, wanted: string): boolean {
  return id === toLowerAscii(wanted);
}

/** Resolves a node's host name, because CLUSTER MEET accepts only IP addresses. */
export function resolveAddress(
  network: ClientPlatform['network'],
  node: Pick<ClusterNode, 'host' | 'port' | 'busPort'>,
): Promise<NodeAddress> {
  return new Promise((resolve, reject) => {
    network.resolve(node.host, (error, host) => {
      if (error === null) resolve({ host, port: node.port, busPort: node.busPort });
      else
        reject(
          new ClusterManagerError(
            `Invalid IP address or hostname specified: ${formatAddress(node)}`,
            'errors',
          ),
        );
    });
  });
}

/** Formats slots as the cluster manager prints them: `[0-5460],[7000]`. */
export function formatSlots(slots: SlotSet): string {
  return slots
    .ranges()
    .map((range) => `[${rangeText(range)}]`)
    .join();
}
