/** Writes the commands that mend findings. Words from members are quoted, so a command is safe to paste. Pure. */
import { partsOf } from '../../reading/member-text.js';
import type { Mode } from '../../reading/reading.js';
import type { Peer } from '../topology.js';

/** A part that is started by hand would hold the port of its member. */
const START_MEMBER = 'vedette serve ITS_FLAGS';
const ADD_MEMBER = 'vedette serve --members NEW_LIST --dir NEW_FOLDER';

export class Shell {
  constructor(
    private readonly cliWords: readonly string[],
    private readonly mode: Mode,
    private readonly isServed = false,
  ) {}

  /** Sends a command to a member. */
  at({ address }: Pick<Peer, 'address'>, ...words: readonly (string | number | readonly string[])[]): string {
    const { host, port } = partsOf(address);
    return line([...this.cliWords, '-h', host, '-p', port, ...words.flat()]);
  }

  /** Sends a command to a member whose announced address is of no use. */
  atUnknownAddress(words: readonly string[]): string {
    return line([...this.cliWords, '-h', 'ITS_HOST', '-p', 'ITS_PORT', ...words]);
  }

  set(server: Peer, name: string, value: string | number): string {
    return this.at(server, 'CONFIG', 'SET', name, value);
  }

  /** A command of the cluster manager. */
  manager(...words: readonly string[]): string {
    return line([...this.cliWords, '--cluster', ...words]);
  }

  /** Starts a member again, on its own machine. */
  start({ lastAnswer }: Peer, program: 'server' | 'sentinel'): string {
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
