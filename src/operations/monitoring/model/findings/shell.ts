/**
 * Writes the steps that fix findings. A step is a command that is safe to paste, because words from members are quoted. If only
 * the operator knows a part of the command, the step is a sentence. Pure.
 */
import { partsOf } from '../../reading/member-text.js';
import type { LoginWords, Mode, Served } from '../../reading/reading.js';
import type { Peer } from '../topology.js';

export type Step =
  | { readonly kind: 'command'; readonly line: string }
  /** @property line for `commands` in the JSON, with words in capitals for the unknown values */
  | {
      readonly kind: 'advice';
      readonly text: string;
      readonly line: string | null;
      readonly setting?: string;
    };

/** A value that only the operator knows. */
export interface Blank {
  readonly word: string;
  readonly meaning: string;
}

export const PASSWORD: Blank = { word: 'PASSWORD', meaning: 'the password of the other servers' };
export const MORE: Blank = { word: 'MORE', meaning: 'a higher value' };
const NEW_CERTIFICATE: Blank = { word: 'NEW_FILE', meaning: 'a renewed certificate' };

type Words = readonly (string | number | readonly string[])[];
type Addressee = Pick<Peer, 'address'> & Partial<Pick<Peer, 'lastAnswer'>>;

const ADD_MEMBER = advice('Add a member on another machine (docs/operating.md has the steps).');

export class Shell {
  constructor(
    private readonly cliWords: readonly string[],
    private readonly mode: Mode,
    private readonly served?: Served,
    private readonly logins: LoginWords = { server: [], sentinel: [] },
  ) {}

  get isServed(): boolean {
    return this.served !== undefined;
  }

  /** Sends a command to a member. */
  at({ address, lastAnswer }: Addressee, ...words: Words): Step {
    const { host, port } = partsOf(address);
    const isSentinel = words.flat()[0] === 'SENTINEL' || lastAnswer?.info.has('sentinel_masters') === true;
    const login = isSentinel ? this.logins.sentinel : this.logins.server;
    return command([...this.cliWords, ...login, '-h', host, '-p', port, ...words.flat()]);
  }

  /** Tells a step in a sentence, because its command has words in capitals. */
  inWords(text: string, step: Step): Step {
    return step.kind === 'command' ? advice(text, step.line) : step;
  }

  /** Corrects the address that a member announces. @param words the command, which ends with the directive */
  announce({ address, problem }: Peer, words: readonly string[]): Step {
    if (this.isServed)
      return advice(
        `The name of ${address} in --members must resolve to its machine, with all its ports open.`,
      );
    const { host, port } = problem === null ? partsOf(address) : { host: 'ITS_HOST', port: 'ITS_PORT' };
    return advice(
      `If ${address} is wrong, set ${words.at(-1)} there.`,
      line([...this.cliWords, '-h', host, '-p', port, ...words, 'REACHABLE_IP']),
    );
  }

  /** Sends a command that changes a member. `vedette serve` would undo it, and fixes its parts when it starts. */
  change(member: Peer, ...words: Words): Step {
    return this.isServed
      ? advice(`Restart the member ${member.address}, which then reconfigures its components.`)
      : this.at(member, ...words);
  }

  set(server: Peer, name: string, value: string | number | Blank): Step {
    const { address } = server;
    const [word, meaning] = typeof value === 'object' ? [value.word, value.meaning] : [value, line([value])];
    if (this.served === undefined) {
      const step = this.at(server, 'CONFIG', 'SET', name, word);
      return typeof value === 'object'
        ? this.inWords(`Set ${name} at ${address} to ${meaning}.`, step)
        : step;
    }
    const means = this.served.reservedDirectives[name] as string | undefined;
    if (means === undefined)
      return {
        kind: 'advice',
        text: `Set ${name} to ${meaning} in the --config file of ${address}, and restart that member.`,
        line: null,
        setting: name,
      };
    return means.startsWith('--')
      ? advice(`Check ${means} of ${address}, and restart that member.`)
      : this.change(server);
  }

  /** For a setting that must change at once. Under `vedette serve` the master changes it for the whole group. */
  setNow(master: Peer, name: string, value: string | number, purpose: string): Step[] {
    const text = `${purpose}${this.isServed ? '. This applies immediately to all members' : ''}:`;
    return [
      { kind: 'advice', text, line: null, setting: name },
      this.at(master, 'CONFIG', 'SET', name, value),
    ];
  }

  /** Gives a server a renewed certificate. `vedette serve` notices a changed file. */
  renew(server: Peer, directive: string): Step {
    if (this.served === undefined) return this.set(server, directive, NEW_CERTIFICATE);
    const flag = directive === 'tls-ca-cert-file' ? '--cacert' : '--cert';
    return advice(`The members reload the file of ${flag} without a restart.`);
  }

  /** A command of the cluster manager. */
  manager(...words: readonly string[]): Step {
    return command([...this.cliWords, ...this.logins.server, '--cluster', ...words]);
  }

  /** Starts a member again, on its own machine. A part that is started by hand would hold the port of its member. */
  start({ address, lastAnswer }: Addressee, program: 'server' | 'sentinel'): Step {
    if (this.isServed) return advice(`Restart ${address} with the usual command line or service.`);
    const file = lastAnswer?.info.get('config_file');
    return file
      ? command([`vedette-${program}`, file])
      : advice(`Start the ${program} ${address} on its host.`, `vedette-${program} ITS_FILE`);
  }

  addVoter(voters: readonly Peer[]): Step {
    if (this.isServed) return ADD_MEMBER;
    if (this.mode === 'sentinel')
      return advice('Start an additional sentinel on another host.', 'vedette-sentinel NEW_FILE');
    const { address } = voters.find(({ answer }) => answer !== null) ?? voters[0];
    const rebalance = this.manager('rebalance', address, '--cluster-use-empty-masters');
    return advice(
      'Add a master on another host, and move slots to it (docs/cluster.md has the steps).',
      `${this.manager('add-node', 'NEW_HOST:PORT', address).line} && ${rebalance.line}`,
    );
  }

  /** Adds a replica to a master. */
  addReplica({ address, id }: Peer): Step {
    if (this.isServed) return ADD_MEMBER;
    const { host, port } = partsOf(address);
    return this.inWords(
      `Add a replica of ${address} on another host.`,
      this.mode === 'sentinel'
        ? command(['vedette-server', '--replicaof', host, port])
        : this.manager('add-node', 'NEW_HOST:PORT', address, '--cluster-slave', '--cluster-master-id', id),
    );
  }
}

export function advice(text: string, template: string | null = null): Step {
  return { kind: 'advice', text, line: template };
}

function command(words: readonly (string | number)[]): Step {
  return { kind: 'command', line: line(words) };
}

export function line(words: readonly (string | number)[]): string {
  return words.map((word) => quoted(String(word))).join(' ');
}

function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
