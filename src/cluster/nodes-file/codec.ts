/**
 * The text of nodes.conf: one line per node and one of variables, in the syntax of Redis 7.2; those of 7.0 and Valkey are read too.
 *
 * A line that cannot be parsed is an error, because a node with a wrong epoch or vote could vote twice.
 * Reference: the bus of Redis Cluster 7.2.
 */
import { NO_EPOCH, parseEpoch, type Epoch } from '../../failover/epoch.js';
import { toNodeId, type NodeId } from '../../failover/node-ids.js';
import { KnownNode } from '../view/node.js';
import { ClusterView, VOTE_SUBJECT } from '../view/cluster-view.js';
import { nodeLine } from '../view/cluster-nodes-line.js';
import { clientPort } from '../view/ports.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { isSlot, type Slot } from '../view/slots.js';

/** The default bus port is the client port plus this. */
export const BUS_PORT_OFFSET = 10_000;

const ID = /^[0-9a-z]{40}$/;
const NUMBER = /^[0-9]{1,16}$/;
const ADDRESS = /^(.*):([0-9]{1,5})(?:@([0-9]{1,5}))?$/;
const SLOTS = /^([0-9]{1,5})(?:-([0-9]{1,5}))?$/;
const MOVE = /^\[([0-9]{1,5})-([<>])-([0-9a-z]{40})\]$/;
const EXTRA_FIELD = /^[a-z][a-z0-9-]*=[^=]*$/;
const FIELDS_BEFORE_SLOTS = 8;
/** Not in Redis: see {@link ClusterView.datasetShardId}. */
const DATASET_SHARD = 'datasetShard';
/** Not in Redis: see {@link ClusterView.givenAway}. The value is ranges with commas between them. */
const GIVEN_AWAY = 'givenAway';
/** Not in Redis: see {@link ClusterView.usesShardElections}. */
const SHARD_ELECTIONS = 'shardElections';

/** Valkey's fields after the address. They are skipped, because each node announces them again on the bus. */
const IGNORED_VALKEY_FIELDS = [
  'availability-zone',
  'client-ipv4',
  'client-ipv6',
  'client-tcp-port',
  'client-tls-port',
];

/** `line` is the first line that cannot be parsed. */
export class CorruptNodesFile extends Error {
  constructor(readonly line: string) {
    super(`Unrecoverable error: corrupted cluster config file "${line}".`);
  }
}

export function formatNodesFile(view: ClusterView): string {
  let text = '';
  for (const node of view.nodes) {
    if (node.membership === 'member') text += `${nodeLine(node, view, auxFieldsOf(node, view), false)}\n`;
  }
  // Redis ignores unknown variables.
  const dataset = view.datasetShardId === null ? '' : ` ${DATASET_SHARD} ${view.datasetShardId}`;
  const given =
    view.givenAway.size === 0 ? '' : ` ${GIVEN_AWAY} ${formatRanges(view.givenAway).replaceAll(' ', ',')}`;
  const elections = view.usesShardElections ? ` ${SHARD_ELECTIONS} 1` : '';
  return `${text}vars currentEpoch ${view.currentEpoch} lastVoteEpoch ${view.lastVoteEpoch}${dataset}${given}${elections}\n`;
}

/** The text after the address: the host name and the auxiliary fields of 7.2. */
function auxFieldsOf(node: KnownNode, view: ClusterView): string {
  const names = [node.hostname, `tls-port=${clientPort(node, view, true)}`];
  if (node.humanName !== '') names.push(`nodename=${node.humanName}`);
  names.push(`shard-id=${node.shardId}`);
  return `,${[...names, ...node.unknownFields].join(',')}`;
}

export interface ReadingContext {
  readonly nowMs: number;
  /** `tls-cluster`. A line has the plain port; one without further fields may come from an older release. */
  readonly isBusTls: boolean;
  /** Creates the shard id of a master whose line has none. */
  readonly newShardId: () => string;
}

/** @throws {CorruptNodesFile} */
export function parseNodesFile(text: string, context: ReadingContext): ClusterView {
  const lines = text.split('\n').filter((line) => line !== '');
  const records = lines.filter((line) => !line.startsWith('vars ')).map((line) => new NodeRecord(line));
  const localRecord = records.find(({ isMyself }) => isMyself);
  if (localRecord === undefined) throw new CorruptNodesFile(lines[0] ?? '');
  const nodes = new Map(records.map((record) => [record.id, record.makeNode(context)]));
  const view = new ClusterView(nodeOf(nodes, localRecord.id, localRecord.line));
  view.isBusTls = context.isBusTls;
  for (const node of nodes.values()) view.add(node);
  for (const record of records) record.connect(view, nodes);
  for (const line of lines) if (line.startsWith('vars ')) readVariables(view, line);
  for (const node of nodes.values()) view.ledger.observe(node.configEpoch);
  return view;
}

function nodeOf(nodes: ReadonlyMap<NodeId, KnownNode>, id: NodeId, line: string): KnownNode {
  const node = nodes.get(id);
  if (node === undefined) throw new CorruptNodesFile(line);
  return node;
}

/** Ignores unknown variables, because newer releases may have more. */
function readVariables(view: ClusterView, line: string): void {
  const fields = line.split(' ');
  for (let at = 1; at + 1 < fields.length; at += 2) {
    const [name, value] = [fields[at], fields[at + 1]];
    if (name === DATASET_SHARD) {
      if (!ID.test(value)) throw new CorruptNodesFile(line);
      view.datasetShardId = value;
    }
    if (name === SHARD_ELECTIONS) view.usesShardElections = value === '1';
    if (name === GIVEN_AWAY) {
      const slots = parseRanges(value.replaceAll(',', ' '));
      if (slots === null) throw new CorruptNodesFile(line);
      view.givenAway.addAll(slots.difference(view.myMaster?.slots ?? view.myself.slots));
    }
    if (name !== 'currentEpoch' && name !== 'lastVoteEpoch') continue;
    const epoch = parseEpoch(value);
    if (epoch === null) throw new CorruptNodesFile(line);
    if (name === 'currentEpoch') view.ledger.observe(epoch);
    else view.ledger.restore(VOTE_SUBJECT, epoch);
  }
}

class NodeRecord {
  readonly id: NodeId;
  readonly isMyself: boolean;
  private readonly fields: readonly string[];
  private readonly flags: ReadonlySet<string>;

  constructor(readonly line: string) {
    this.fields = line.split(' ').filter((field) => field !== '');
    if (this.fields.length < FIELDS_BEFORE_SLOTS || !ID.test(this.fields[0])) throw this.corrupt();
    this.id = toNodeId(this.fields[0]);
    this.flags = new Set(this.fields[2].split(','));
    this.isMyself = this.flags.has('myself');
  }

  makeNode({ nowMs, isBusTls, newShardId }: ReadingContext): KnownNode {
    const [, addressField, , , pingSent, pongReceived, epochText] = this.fields;
    const [addressText, hostname = '', ...extra] = addressField.split(',');
    const address = ADDRESS.exec(addressText);
    if (address === null) throw this.corrupt();
    const [, host, portText, busPortText] = address;
    const port = this.portOf(portText);
    const busPort = busPortText === undefined ? port + BUS_PORT_OFFSET : this.portOf(busPortText);
    const node = new KnownNode({ id: this.id, shardId: '', host, port, busPort }, nowMs);
    node.hostname = hostname;
    for (const field of extra) this.readExtra(node, field);
    // The line's main port is the plain one if a `tls-port` field follows, and the TLS one if a `tcp-port` field does.
    const isTlsPort = extra.some((field) => field.startsWith('tcp-port='));
    const isPlainPort = extra.some((field) => field.startsWith('tls-port='));
    if (isBusTls ? isPlainPort : isTlsPort) {
      [node.port, node.secondaryPort] = [node.secondaryPort, node.port];
    }
    if (node.shardId === '' && this.fields[3] === '-') node.shardId = newShardId();
    this.readFlags(node, nowMs);
    const epoch = this.epochOf(epochText);
    node.configEpoch = node.isMaster ? epoch : NO_EPOCH;
    // The saved times are meaningless after a restart. Keep only whether a PING was pending or a PONG had arrived.
    node.pingSentMs = this.numberOf(pingSent) === 0 ? 0 : nowMs;
    node.pongReceivedMs = this.numberOf(pongReceived) === 0 ? 0 : nowMs;
    return node;
  }

  /** Reads the fields that need the other nodes: the master, slots, migrations. */
  connect(view: ClusterView, nodes: ReadonlyMap<NodeId, KnownNode>): void {
    const node = nodeOf(nodes, this.id, this.line);
    const masterId = this.fields[3];
    if (masterId !== '-') {
      const master = nodeOf(nodes, toNodeId(masterId), this.line);
      if (master === node) throw this.corrupt();
      view.setMaster(node, master);
      if (node.shardId === '') node.shardId = master.shardId;
    }
    for (const field of this.fields.slice(FIELDS_BEFORE_SLOTS)) {
      const move = MOVE.exec(field);
      if (move === null) this.readSlots(view, node, field);
      else this.readMove(view, nodes, move);
    }
  }

  private readExtra(node: KnownNode, field: string): void {
    const [name, value = ''] = field.split('=');
    switch (name) {
      case 'tls-port':
      case 'tcp-port':
        node.secondaryPort = this.portOf(value);
        return;
      case 'nodename':
        node.humanName = value;
        return;
      case 'shard-id':
        if (!ID.test(value)) throw this.corrupt();
        node.shardId = value;
        return;
      default:
        if (!EXTRA_FIELD.test(field)) throw this.corrupt();
        if (!IGNORED_VALKEY_FIELDS.includes(name)) node.unknownFields.push(field);
    }
  }

  private readFlags(node: KnownNode, nowMs: number): void {
    for (const flag of this.flags) {
      switch (flag) {
        case 'myself':
        case 'noflags':
          break;
        case 'master':
        case 'slave':
          node.role = flag === 'master' ? 'master' : 'replica';
          break;
        case 'fail?':
          node.health = 'suspected';
          break;
        case 'fail':
          node.health = 'failed';
          node.failedAtMs = nowMs;
          break;
        case 'handshake':
          node.membership = 'handshake';
          break;
        case 'noaddr':
          node.hasNoAddress = true;
          break;
        case 'nofailover':
          node.neverFailsOver = true;
          break;
        default:
          throw this.corrupt();
      }
    }
  }

  private readSlots(view: ClusterView, node: KnownNode, field: string): void {
    const range = SLOTS.exec(field);
    if (range === null) throw this.corrupt();
    const first = this.slotOf(range[1]);
    const last = range[2] === undefined ? first : this.slotOf(range[2]);
    for (let slot: number = first; slot <= last; slot++) view.setOwner(slot as Slot, node);
  }

  private readMove(view: ClusterView, nodes: ReadonlyMap<NodeId, KnownNode>, move: RegExpExecArray): void {
    const slot = this.slotOf(move[1]);
    const peer = nodeOf(nodes, toNodeId(move[3]), this.line);
    (move[2] === '>' ? view.migratingTo : view.importingFrom).set(slot, peer);
  }

  private slotOf(text: string): Slot {
    const slot = this.numberOf(text);
    if (!isSlot(slot)) throw this.corrupt();
    return slot;
  }

  private portOf(text: string): number {
    const port = this.numberOf(text);
    if (port > 0xffff) throw this.corrupt();
    return port;
  }

  private numberOf(text: string): number {
    if (!NUMBER.test(text)) throw this.corrupt();
    return Number(text);
  }

  private epochOf(text: string): Epoch {
    const epoch = parseEpoch(text);
    if (epoch === null) throw this.corrupt();
    return epoch;
  }

  private corrupt(): CorruptNodesFile {
    return new CorruptNodesFile(this.line);
  }
}
