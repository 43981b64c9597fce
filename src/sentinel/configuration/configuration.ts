/**
 * The `sentinel ...` lines of a configuration file as one plain value, and the code that reads them.
 *
 * The running state gives the same value when the file is written (configuration-lines.ts). The order of the lines does
 * not matter, because they are read in three passes: global settings, monitored masters, all others.
 */
import { ConfigFileError, type ConfigLine } from '../../base/config/errors.js';
import { NO_EPOCH, type Epoch } from '../../failover/epoch.js';
import { toNodeId, type NodeId } from '../../failover/node-ids.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import type { Periods } from '../timing-parameters.js';
import { readEpoch, readInteger, readYesOrNo, InvalidLineError } from './line-values.js';
import {
  defaultMasterSettings,
  findMasterSetting,
  type ExecutableCheck,
  type MasterSettings,
} from './master-settings.js';

/** The values of `tls-verify-hostnames`. Redis has `yes` and `no`; `names` is `yes` except for IP addresses. */
export const HOST_VERIFICATIONS = ['yes', 'no', 'names'] as const;
export type HostVerification = (typeof HOST_VERIFICATIONS)[number];

export function parseHostVerification(value: string): HostVerification | undefined {
  return HOST_VERIFICATIONS.find((each) => each === toLowerAscii(value));
}

/** The sentinel's global settings. An empty string or port 0 means not set. */
export interface SentinelOptions {
  announceIp: string;
  announcePort: number;
  denyScriptsReconfig: boolean;
  resolveHostnames: boolean;
  announceHostnames: boolean;
  tlsVerifyHostnames: HostVerification;
  sentinelUser: string;
  sentinelPass: string;
}

export interface KnownAddress {
  readonly host: string;
  readonly port: number;
}

export interface KnownSentinel extends KnownAddress {
  readonly runId: NodeId;
}

export interface MasterConfiguration extends KnownAddress {
  readonly name: string;
  readonly settings: MasterSettings;
  readonly configEpoch: Epoch;
  readonly leaderEpoch: Epoch;
  readonly replicas: readonly KnownAddress[];
  readonly sentinels: readonly KnownSentinel[];
}

export interface SentinelConfiguration {
  readonly myId: NodeId | null;
  readonly currentEpoch: Epoch;
  readonly options: SentinelOptions;
  readonly masters: readonly MasterConfiguration[];
}

export const MY_ID_LENGTH = 40;

export function defaultOptions(): SentinelOptions {
  return {
    announceIp: '',
    announcePort: 0,
    denyScriptsReconfig: true,
    resolveHostnames: false,
    announceHostnames: false,
    tlsVerifyHostnames: 'names',
    sentinelUser: '',
    sentinelPass: '',
  };
}

export interface ReadingContext {
  readonly periods: Periods;
  readonly isExecutable: ExecutableCheck;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
interface MasterDraft extends Mutable<Omit<MasterConfiguration, 'replicas' | 'sentinels'>> {
  replicas: KnownAddress[];
  sentinels: KnownSentinel[];
}

const UNRECOGNIZED = 'Unrecognized sentinel configuration statement.';

/**
 * Reads the sentinel lines. The first word of each is `sentinel`.
 * @throws {ConfigFileError} for the first line that is not valid
 */
export function readConfiguration(
  lines: readonly ConfigLine[],
  context: ReadingContext,
): SentinelConfiguration {
  const reader = new Reader(context);
  const relevant = withoutRepeatedMasters(lines);
  for (const pass of [reader.readGlobal, reader.readMonitor, reader.readOther]) {
    for (const line of relevant) {
      try {
        pass.call(reader, toLowerAscii(line.args[1] ?? ''), line.args.slice(2));
      } catch (error) {
        if (error instanceof InvalidLineError) throw new ConfigFileError(error.message, line);
        throw error;
      }
    }
  }
  return reader;
}

/**
 * Removes the `monitor` lines of included files for masters that the main file names as well. A sentinel writes its
 * masters into the main file, so the address after the last failover is there.
 */
function withoutRepeatedMasters(lines: readonly ConfigLine[]): readonly ConfigLine[] {
  const isMonitor = ({ args }: ConfigLine): boolean => isWord(args[1] ?? '', 'monitor');
  const isMain = ({ includedFrom }: ConfigLine): boolean => includedFrom === null;
  const names = new Set(lines.filter((line) => isMonitor(line) && isMain(line)).map(({ args }) => args[2]));
  return lines.filter((line) => isMain(line) || !isMonitor(line) || !names.has(line.args[2]));
}

const GLOBAL = [
  'announce-ip',
  'announce-port',
  'deny-scripts-reconfig',
  'sentinel-user',
  'sentinel-pass',
  'current-epoch',
  'myid',
  'resolve-hostnames',
  'announce-hostnames',
  'tls-verify-hostnames',
];

class Reader implements SentinelConfiguration {
  myId: NodeId | null = null;
  currentEpoch: Epoch = NO_EPOCH;
  readonly options = defaultOptions();
  readonly masters: MasterDraft[] = [];

  constructor(private readonly context: ReadingContext) {}

  readGlobal(name: string, args: readonly string[]): void {
    if (!GLOBAL.includes(name)) return;
    if (args.length !== 1) throw new InvalidLineError(UNRECOGNIZED);
    const [value] = args;
    switch (name) {
      case 'announce-ip':
        if (value !== '') this.options.announceIp = value;
        return;
      case 'announce-port':
        this.options.announcePort = readInteger(value);
        return;
      case 'deny-scripts-reconfig':
        this.options.denyScriptsReconfig = readYesOrNo(value, 'deny-scripts-reconfig options');
        return;
      case 'resolve-hostnames':
        this.options.resolveHostnames = readYesOrNo(value, 'resolve-hostnames option');
        return;
      case 'announce-hostnames':
        this.options.announceHostnames = readYesOrNo(value, 'announce-hostnames option');
        return;
      case 'tls-verify-hostnames': {
        const verification = parseHostVerification(value);
        if (verification === undefined)
          throw new InvalidLineError('Please specify yes, no or names for the tls-verify-hostnames option.');
        this.options.tlsVerifyHostnames = verification;
        return;
      }
      case 'sentinel-user':
        this.options.sentinelUser = value;
        return;
      case 'sentinel-pass':
        this.options.sentinelPass = value;
        return;
      case 'current-epoch':
        this.raiseEpoch(readEpoch(value));
        return;
      case 'myid':
        if (value.length !== MY_ID_LENGTH)
          throw new InvalidLineError('Malformed Sentinel id in myid option.');
        this.myId = toNodeId(value);
        return;
    }
  }

  readMonitor(name: string, args: readonly string[]): void {
    if (name !== 'monitor') return;
    if (args.length !== 4) throw new InvalidLineError(UNRECOGNIZED);
    const [masterName, host, portText, quorumText] = args;
    const quorum = readInteger(quorumText);
    if (quorum <= 0) throw new InvalidLineError('Quorum must be 1 or greater.');
    const address = this.readAddress(host, portText);
    if (this.masters.some((master) => master.name === masterName))
      throw new InvalidLineError('Duplicate master name.');
    this.masters.push({
      ...address,
      name: masterName,
      settings: defaultMasterSettings(quorum, this.context.periods),
      configEpoch: NO_EPOCH,
      leaderEpoch: NO_EPOCH,
      replicas: [],
      sentinels: [],
    });
  }

  readOther(name: string, args: readonly string[]): void {
    if (name === 'monitor' || GLOBAL.includes(name)) return;
    const named = findMasterSetting(name);
    const setting = named?.readLine === null ? undefined : named;
    const argCounts = setting === undefined ? STATE_LINES.get(name) : [1 + setting.valueCount];
    if (argCounts?.includes(args.length) !== true) throw new InvalidLineError(UNRECOGNIZED);
    const master = this.masters.find((each) => each.name === args[0]);
    if (master === undefined) throw new InvalidLineError('No such master with specified name.');
    const values = args.slice(1);
    if (setting === undefined) this.readStateLine(name, master, values);
    else setting.readLine?.(master.settings, values, this.context.isExecutable);
  }

  /** Reads a line that holds what the sentinel has learned about a master. */
  private readStateLine(
    name: string,
    master: MasterDraft,
    [value, second = '', third]: readonly string[],
  ): void {
    switch (name) {
      case 'config-epoch':
        master.configEpoch = readEpoch(value);
        this.raiseEpoch(master.configEpoch);
        return;
      case 'leader-epoch':
        master.leaderEpoch = readEpoch(value);
        return;
      case 'known-replica':
      case 'known-slave':
        this.addReplica(master, this.readAddress(value, second));
        return;
      case 'known-sentinel':
        if (third !== undefined) this.addSentinel(master, this.readAddress(value, second), toNodeId(third));
        return;
    }
  }

  private addReplica(master: MasterDraft, address: KnownAddress): void {
    if (master.replicas.some(({ host, port }) => host === address.host && port === address.port)) {
      throw new InvalidLineError('Duplicate hostname and port for replica.');
    }
    master.replicas.push(address);
  }

  private addSentinel(master: MasterDraft, address: KnownAddress, runId: NodeId): void {
    if (master.sentinels.some((known) => known.runId === runId)) {
      throw new InvalidLineError('Duplicate runid for sentinel.');
    }
    master.sentinels.push({ ...address, runId });
  }

  private readAddress(host: string, portText: string): KnownAddress {
    const port = readInteger(portText);
    if (port < 0 || port > 65535) throw new InvalidLineError('Invalid port number.');
    if (!this.options.resolveHostnames && !isNumericAddress(host)) {
      throw new InvalidLineError("Can't resolve instance hostname.");
    }
    return { host, port };
  }

  private raiseEpoch(epoch: Epoch): void {
    if (epoch > this.currentEpoch) this.currentEpoch = epoch;
  }
}

/** The lines with the state of a master, and the valid numbers of arguments after the option's name, the master's name included. */
const STATE_LINES: ReadonlyMap<string, readonly number[]> = new Map([
  ['config-epoch', [2]],
  ['leader-epoch', [2]],
  ['known-replica', [3]],
  ['known-slave', [3]],
  ['known-sentinel', [3, 4]],
]);
