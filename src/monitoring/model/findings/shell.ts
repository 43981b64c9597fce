/** Writes the commands that mend findings. Words from members are quoted, so a command is safe to paste. Pure. */
import { partsOf } from '../../reading/member-text.js';
import type { Mode, Served } from '../../reading/reading.js';
import type { Peer } from '../topology.js';

/** A part that is started by hand would hold the port of its member. The member writes the files of its parts at each start. */
const START_MEMBER = 'vedette serve ITS_FLAGS';
const ADD_MEMBER = 'vedette serve --members NEW_LIST --dir NEW_FOLDER';
const CHANGE_LIST = 'vedette serve ITS_FLAGS --members NEW_LIST';

export class Shell {
  constructor(
    private readonly cliWords: readonly string[],
    private readonly mode: Mode,
    private readonly served?: Served,
  ) {}

  get isServed(): boolean {
    return this.served !== undefined;
  }

  /** Sends a command to a member. */
  at({ address }: Pick<Peer, 'address'>, ...words: readonly (string | number | readonly string[])[]): string {
    const { host, port } = partsOf(address);
    return line([...this.cliWords, '-h', host, '-p', port, ...words.flat()]);
  }

  /** Changes a member whose announced address is of no use. */
  changeAtUnknownAddress(words: readonly string[]): string {
    if (this.isServed) return CHANGE_LIST;
    return line([...this.cliWords, '-h', 'ITS_HOST', '-p', 'ITS_PORT', ...words]);
  }

  /** Sends a command that changes a member. `vedette serve` would undo it, and mends its parts when it starts. */
  change(member: Peer, ...words: readonly (string | number | readonly string[])[]): string {
    return this.isServed ? START_MEMBER : this.at(member, ...words);
  }

  set(server: Peer, name: string, value: string | number): string {
    if (this.served === undefined) return this.at(server, 'CONFIG', 'SET', name, value);
    const means = this.served.reservedDirectives[name] as string | undefined;
    if (means === undefined)
      return `echo ${quoted(line([name, value]))} >> ITS_CONFIG && ${START_MEMBER} --config ITS_CONFIG`;
    return means.startsWith('--') ? `${START_MEMBER} ${means} NEW_VALUE` : START_MEMBER;
  }

  /** Changes a sentinel's setting for a master. */
  setAtSentinel(sentinel: Peer, master: string, name: string, value: string | number): string {
    if (this.isServed && name === 'down-after-milliseconds')
      return `${START_MEMBER} ${line(['--down-after', value])}`;
    return this.change(sentinel, 'SENTINEL', 'SET', master, name, value);
  }

  /** Lets a sentinel forget the sentinels that are gone. */
  forgetSentinels(sentinel: Peer, master: string): string {
    return this.isServed ? CHANGE_LIST : this.at(sentinel, 'SENTINEL', 'RESET', master);
  }

  /** A command of the cluster manager. */
  manager(...words: readonly string[]): string {
    return line([...this.cliWords, '--cluster', ...words]);
  }

  /** Starts a member again, on its own machine. */
  start({ lastAnswer }: Pick<Peer, 'lastAnswer'>, program: 'server' | 'sentinel'): string {
    if (this.isServed) return START_MEMBER;
    return line([`vedette-${program}`, lastAnswer?.info.get('config_file') || 'ITS_FILE']);
  }

  addVoter(voters: readonly Peer[]): string {
    if (this.isServed) return ADD_MEMBER;
    if (this.mode === 'sentinel') return line(['vedette-sentinel', 'NEW_FILE']);
    const { address } = voters.find(({ answer }) => answer !== null) ?? voters[0];
    const rebalance = this.manager('rebalance', address, '--cluster-use-empty-masters');
    return `${this.manager('add-node', 'NEW_HOST:PORT', address)} && ${rebalance}`;
  }

  /** Adds a replica to a master. */
  addReplica(master: Peer): string {
    if (this.isServed) return ADD_MEMBER;
    const { host, port } = partsOf(master.address);
    if (this.mode === 'sentinel') return line(['vedette-server', '--replicaof', host, port]);
    return this.manager(
      'add-node',
      'NEW_HOST:PORT',
      master.address,
      '--cluster-slave',
      '--cluster-master-id',
      master.id,
    );
  }
}

function line(words: readonly (string | number)[]): string {
  return words.map((word) => quoted(String(word))).join(' ');
}

function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
