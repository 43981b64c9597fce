/**
 * The replica's side of the handshake before the stream begins. Pure: it receives the master's lines and returns the next step, which the
 * link carries out.
 */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { INTERNAL_USER_PREFIX } from '../../base/resp/well-known-names.js';
import { infoFields } from '../../client/info.js';
import { parseReplicationId, type Offset, type ReplicationId } from '../ids-and-offsets.js';
import { INTERLEAVING_CAPABILITY } from '../interleaved-full-sync.js';
import { serverFactsIn, type ServerFacts } from '../dataset/server-facts.js';
import { ALL_DIALECTS_CAPABILITY } from '../master/replica-capabilities.js';

export interface HandshakeOptions {
  /** `masterauth`, null when none is set. */
  readonly password: string | null;
  /** `masteruser`, null for the default user. */
  readonly user: string | null;
  /** The port that the master shows in INFO and ROLE. */
  readonly listeningPort: number;
  /** `replica-announce-ip`, null when unset. */
  readonly announcedAddress: string | null;
  /** The current history and the last applied offset; null requests a full resynchronization. */
  readonly resumeFrom: { readonly replid: ReplicationId; readonly offset: Offset } | null;
  /** This server as a member of a durable group; null without durable mode. */
  readonly group: GroupIntroduction | null;
  /** Checks the master's dataset before PSYNC; null if the replica has no reason to refuse a master. */
  readonly check: MasterCheck | null;
  readonly history?: HistoryQuery | null;
  /** In a cluster: classifies the node id of the server that responds. */
  readonly identifyNode?: (id: string) => MasterIdentity;
  /** This node's own id. Behind NAT its master cannot recognize it by its address. */
  readonly nodeId?: () => string;
  /** FAILOVER: tells the new master to promote itself first. */
  readonly failover: boolean;
  /** Set if the other server is a replica that has lost the same master. It must confirm that its dataset has reached this position. */
  readonly catchUp?: { readonly term: string; readonly offset: number };
  /** The replica can receive the stream interleaved with a snapshot (interleaved-full-sync.ts). */
  readonly supportsInterleaving?: boolean;
}

/** The server at the address of a cluster replica's master: that master, another node of the cluster, or an unknown one. */
export type MasterIdentity = 'master' | 'other-member' | 'stranger';

/** How a replica in durable mode and its master introduce themselves. */
export interface GroupIntroduction {
  readonly text: string;
  /**
   * Decides by the master's reply whether this server may follow it.
   * @param reply null if the master does not know durable groups
   * @returns the reason against it, or null
   */
  readonly refusal: (reply: string | null) => string | null;
}

/** `confirm`: the master has restarted, and has lost nothing. `wait`: it is loading its data. */
export type MasterVerdict =
  { readonly kind: 'follow' | 'confirm' | 'wait' } | { readonly kind: 'refuse'; readonly reason: string };

/** How a replica finds out whether its master has its data (data-loss-guard/). */
export interface MasterCheck {
  /** This replica's run id, by which the master remembers its verdict. */
  readonly runId: string;
  /** @param master null if it reports nothing */
  readonly verdict: (master: ServerFacts | null) => MasterVerdict;
  /** Called when the master has passed all other checks. Returns true if this attempt is to end. */
  readonly postponesSync: () => boolean;
}

/** How a member of a durable group finds out whether it must rewind before PSYNC (rewind/). */
export interface HistoryQuery {
  readonly memberId: string;
  /** Handles the reply of a master that has passed all other checks. Returns true if this attempt is to end. */
  readonly postponesSync: (reply: string) => boolean;
}

export interface LogMessage {
  readonly level: 'notice' | 'warning';
  readonly text: string;
}

export type HandshakeStep =
  | { readonly kind: 'wait' }
  | { readonly kind: 'send'; readonly commands: readonly (readonly string[])[] }
  /** The stream continues at the requested offset. `replid` is null if the reply had no replication id. */
  | { readonly kind: 'continue'; readonly replid: ReplicationId | null }
  /** A snapshot follows, then the stream from `offset` on. */
  | {
      readonly kind: 'full';
      readonly replid: ReplicationId;
      readonly offset: Offset;
      readonly isInterleaved: boolean;
    }
  /** The master does not know PSYNC. Send SYNC; a snapshot follows, and offsets are unknown. */
  | { readonly kind: 'legacy' }
  /** The handshake has failed. Close the connection and try again later. */
  | { readonly kind: 'give-up'; readonly reason: string };

const WAIT: HandshakeStep = { kind: 'wait' };

/** Errors in reply to PING after which the handshake continues, because AUTH follows. */
const TOLERATED_PING_ERRORS = ['-NOAUTH', '-NOPERM', '-ERR operation not permitted'];

const CAPABILITIES = ['eof', 'psync2', ALL_DIALECTS_CAPABILITY];
/** Valkey sends fields that expire only to a replica that announces this version. It then passes CLUSTER SETSLOT on, too. */
const VALKEY_VERSION = '9.0.0';
const NO_VERSION_OPTION = '-ERR Unrecognized REPLCONF option: version';

type Expected =
  | 'pong'
  | 'auth'
  | 'listening-port'
  | 'ip-address'
  | 'capa'
  | 'node'
  | 'stock-node'
  | 'group'
  | 'history'
  | 'dataset'
  | 'info'
  | 'verdict'
  | 'catch-up'
  | 'psync';

/** The prefix of a master's reply to REPLCONF GROUP-MEMBER. */
const GROUP_REPLY = '+GROUP ';
/** The prefix of a master's reply to REPLCONF NODE-ID. */
const NODE_REPLY = '+NODE ';
const MAX_INFO_BYTES = 1024 * 1024;
const OTHER_NODE = 'Not following this master: another node has its address now';

export class Handshake {
  /** The replies that have not arrived yet, in order. */
  private expected: Expected[] = ['pong'];
  /** Which server has responded. `untold`: it does not know REPLCONF NODE-ID. */
  private identity: MasterIdentity | 'untold' = 'master';
  private historyReply = '';
  /** The master has sent no report of its dataset, as a stock one does not, so INFO is needed. */
  private needsInfo = false;
  private refusal: string | null = null;
  private isLoginRefused = false;
  /** The reply to INFO or REPLCONF DATASET while it arrives. */
  private info: { text: string; leftBytes: number } | null = null;

  constructor(
    private readonly options: HandshakeOptions,
    private readonly log: (log: LogMessage) => void,
  ) {}

  /**
   * The first command, for a new connection. A master that does not lead its durable group rejects PING, so a member of one begins with its
   * introduction. A `vedette serve` member skips PING too, so that it causes no NOAUTH in its master's error statistics.
   */
  start(): HandshakeStep {
    const { group, catchUp, user } = this.options;
    if (group !== null || catchUp !== undefined || user === `${INTERNAL_USER_PREFIX}replica`)
      return this.authenticateAndConfigure();
    return { kind: 'send', commands: [['PING']] };
  }

  /** The line comes without its line end. Empty lines are keepalives. */
  receive(line: string): HandshakeStep {
    const step = this.expected[0];
    if (line === '' && this.info === null) return WAIT;
    if (line.startsWith('-LOADING') && (step === 'stock-node' || step === 'group' || step === 'dataset'))
      return this.giveUp(`Master is not ready: ${line}`, 'notice');
    if (step === 'auth' ? line.startsWith('-') : step === 'listening-port' && line.startsWith('-NOAUTH')) {
      this.isLoginRefused = true;
      return this.giveUp(`Unable to AUTH to MASTER: ${line}`);
    }
    switch (step) {
      case 'pong':
        return this.receivePong(line);
      case 'auth':
        return this.proceed();
      case 'listening-port':
      case 'ip-address':
      case 'capa':
        if (line.startsWith('-') && line !== NO_VERSION_OPTION) {
          this.notice(`(Non critical) Master does not understand REPLCONF ${step}: ${line}`);
        }
        return this.proceed();
      case 'node':
        return this.receiveNodeId(line.startsWith(NODE_REPLY) ? line.slice(NODE_REPLY.length) : null);
      case 'stock-node':
        return this.receiveMyId(line);
      case 'group':
        return this.receiveGroup(line);
      case 'history':
        this.historyReply = line.slice(1);
        return this.proceed();
      case 'dataset':
      case 'info':
        return this.receiveInfo(line);
      case 'verdict':
        return this.proceedUnless(this.refusal);
      case 'catch-up':
        return line === '+OK'
          ? this.proceed()
          : this.giveUp(`The other replica does not pass its writes on: ${line}`);
      case 'psync':
        return this.receivePsyncReply(line);
      case undefined:
        return this.giveUp(`Unexpected line from master after the handshake: ${line}`);
    }
  }

  /** Whether giving up means that the other server does not take over. A durable group tries the login again, because its switchover has a timeout. */
  get endsFailover(): boolean {
    return this.expected[0] === 'psync' || (this.isLoginRefused && this.options.group === null);
  }

  private receivePong(line: string): HandshakeStep {
    // A restarted master may reply LOADING because it waits for this replica's verdict.
    const mayAwaitVerdict = this.options.check !== null && line.startsWith('-LOADING');
    if (
      !line.startsWith('+') &&
      !mayAwaitVerdict &&
      !TOLERATED_PING_ERRORS.some((start) => line.startsWith(start))
    ) {
      return this.giveUp(`Error reply to PING from master: '${line}'`);
    }
    this.notice('Master replied to PING, replication can continue...');
    return this.authenticateAndConfigure();
  }

  /** AUTH and REPLCONF are sent together, without waiting for each reply. */
  private authenticateAndConfigure(): HandshakeStep {
    const { password, user, listeningPort, announcedAddress, group, history, check, catchUp } = this.options;
    const commands: string[][] = [];
    this.expected = [];
    const add = (expected: Expected, command: string[]): void => {
      this.expected.push(expected);
      commands.push(command);
    };
    if (password !== null) add('auth', user === null ? ['AUTH', password] : ['AUTH', user, password]);
    add('listening-port', ['REPLCONF', 'listening-port', String(listeningPort)]);
    if (announcedAddress !== null) add('ip-address', ['REPLCONF', 'ip-address', announcedAddress]);
    const capabilities =
      this.options.supportsInterleaving === true ? [...CAPABILITIES, INTERLEAVING_CAPABILITY] : CAPABILITIES;
    // Redis accepts the capabilities before it rejects the version.
    add('capa', ['REPLCONF', ...capabilities.flatMap((name) => ['capa', name]), 'version', VALKEY_VERSION]);
    if (this.options.identifyNode !== undefined)
      add('node', ['REPLCONF', 'node-id', this.options.nodeId?.() ?? '?']);
    if (group !== null) add('group', ['REPLCONF', 'group-member', group.text]);
    if (history) add('history', ['REPLCONF', 'history', history.memberId]);
    if (check !== null) add('dataset', ['REPLCONF', 'dataset', check.runId]);
    if (catchUp !== undefined) add('catch-up', ['REPLCONF', 'catch-up', `${catchUp.term} ${catchUp.offset}`]);
    return { kind: 'send', commands };
  }

  /** An unknown node is refused only just before PSYNC. The replies up to there may show that it is the master without its data. */
  private receiveNodeId(id: string | null): HandshakeStep {
    this.identity = id === null ? 'untold' : (this.options.identifyNode?.(id) ?? 'master');
    return this.identity === 'other-member' ? this.giveUp(OTHER_NODE) : this.proceed();
  }

  /** The reply to CLUSTER MYID. A master that does not allow that command is trusted, as by Redis. */
  private receiveMyId(line: string): HandshakeStep {
    if (line.startsWith('$')) return WAIT;
    if (!line.startsWith('-') || line.includes('cluster support disabled')) return this.receiveNodeId(line);
    this.identity = 'master';
    return this.proceed();
  }

  private receiveGroup(line: string): HandshakeStep {
    const reply = line.startsWith(GROUP_REPLY) ? line.slice(GROUP_REPLY.length) : null;
    return this.proceedUnless(this.options.group?.refusal(reply) ?? null);
  }

  /** An ACL may deny INFO. The check then has only the reply to PSYNC. */
  private receiveInfo(line: string): HandshakeStep {
    if (this.info === null) {
      const leftBytes = line.startsWith('$') ? parseSafeInteger(line.slice(1)) : NaN;
      if (leftBytes > 0 && leftBytes <= MAX_INFO_BYTES) {
        this.info = { text: '', leftBytes };
        return WAIT;
      }
      this.needsInfo = this.expected[0] === 'dataset';
      return this.needsInfo ? this.proceed() : this.judge(null);
    }
    this.info.text += `${line}\r\n`;
    this.info.leftBytes -= line.length + 2;
    if (this.info.leftBytes > 0) return WAIT;
    const master = serverFactsIn(infoFields(this.info.text));
    this.info = null;
    return this.judge(master.histories.length > 0 ? master : null);
  }

  /** A master that has answered REPLCONF DATASET is told a verdict that changes what it does. */
  private judge(master: ServerFacts | null): HandshakeStep {
    const verdict = this.options.check?.verdict(master) ?? { kind: 'follow' };
    if (verdict.kind === 'wait') return this.giveUp('Master is not ready: it is loading its data', 'notice');
    this.refusal = verdict.kind === 'refuse' ? verdict.reason : null;
    if (verdict.kind === 'follow' || this.expected[0] === 'info') return this.proceedUnless(this.refusal);
    this.expected = ['verdict'];
    return { kind: 'send', commands: [['REPLCONF', 'dataset-verdict', verdict.kind]] };
  }

  private proceedUnless(refusal: string | null): HandshakeStep {
    return refusal === null ? this.proceed() : this.giveUp(`Not following this master: ${refusal}`);
  }

  private proceed(): HandshakeStep {
    this.expected.shift();
    if (this.expected.length > 0) return WAIT;
    if (this.identity === 'untold') {
      this.expected = ['stock-node'];
      return { kind: 'send', commands: [['CLUSTER', 'MYID']] };
    }
    if (this.needsInfo) {
      this.needsInfo = false;
      this.expected = ['info'];
      return { kind: 'send', commands: [['INFO']] };
    }
    if (this.identity !== 'master') return this.giveUp(OTHER_NODE);
    if (this.options.check?.postponesSync() === true)
      return this.giveUp('The master may lack writes of this server. Saving them first.', 'notice');
    if (this.options.history?.postponesSync(this.historyReply) === true)
      return this.giveUp(
        "The master cannot continue from this server's position. Looking for an earlier one.",
        'notice',
      );
    this.expected = ['psync'];
    return { kind: 'send', commands: [this.psync()] };
  }

  private psync(): string[] {
    const { resumeFrom, failover } = this.options;
    const command = ['PSYNC', '?', '-1'];
    if (resumeFrom === null) {
      this.notice('Partial resynchronization not possible (no cached master)');
    } else {
      command[1] = resumeFrom.replid;
      command[2] = String(resumeFrom.offset + 1);
      this.notice(`Trying a partial resynchronization (request ${command[1]}:${command[2]}).`);
    }
    if (failover) command.push('FAILOVER');
    return command;
  }

  private receivePsyncReply(line: string): HandshakeStep {
    if (line.startsWith('+FULLRESYNC')) return this.receiveFullResync(line);
    if (line.startsWith('+CONTINUE')) return this.receiveContinue(line);
    if (line.startsWith('-NOMASTERLINK') || line.startsWith('-LOADING')) {
      return this.giveUp(
        `Master is currently unable to PSYNC but should be in the future: ${line}`,
        'notice',
      );
    }
    if (line.startsWith('-ERR')) {
      this.notice(`Master does not support PSYNC or is in error state (reply: ${line})`);
    } else {
      this.log({ level: 'warning', text: `Unexpected reply to PSYNC from master: ${line}` });
    }
    this.expected = [];
    return { kind: 'legacy' };
  }

  private receiveFullResync(line: string): HandshakeStep {
    this.expected = [];
    const [, id, offsetText, form] = line.split(' ');
    const replid = parseReplicationId(id ?? '');
    const offset = parseSafeInteger(offsetText ?? '');
    if (replid === null || !(offset >= 0)) {
      return this.giveUp('Master replied with wrong +FULLRESYNC syntax.');
    }
    this.notice(`Full resync from master: ${replid}:${offset}`);
    return {
      kind: 'full',
      replid,
      offset: offset as Offset,
      isInterleaved: form === INTERLEAVING_CAPABILITY,
    };
  }

  private receiveContinue(line: string): HandshakeStep {
    // A replica that asked for a full resynchronization has no dataset to continue with.
    if (this.options.resumeFrom === null) return this.giveUp('Master replied +CONTINUE to a full request.');
    this.expected = [];
    const spaceIndex = line.indexOf(' ');
    const rest = spaceIndex === -1 ? '' : line.slice(spaceIndex + 1);
    const replid = rest === '' ? null : parseReplicationId(rest);
    if (rest !== '' && replid === null) return this.giveUp('Master replied with wrong +CONTINUE syntax.');
    return { kind: 'continue', replid };
  }

  private notice(text: string): void {
    this.log({ level: 'notice', text });
  }

  private giveUp(reason: string, level: LogMessage['level'] = 'warning'): HandshakeStep {
    this.log({ level, text: reason });
    return { kind: 'give-up', reason };
  }
}

export function isSameHistory(a: string, b: string): boolean {
  return isWord(a, toLowerAscii(b));
}
