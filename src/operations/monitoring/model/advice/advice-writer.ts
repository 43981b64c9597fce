/** Writes the steps of advice for manually configured instances. It names a server program of Vedette only where Vedette runs. Pure. */
import { splitAddress } from '../../../../client/printable-text.js';
import type { Readings } from '../../reading/instance-responses.js';
import type { ConsistencyStatus } from '../status.js';
import { isVedette, type Peer, type Server } from '../topology.js';
import {
  advice,
  command,
  line,
  processStep,
  withSentence,
  type CommandStep,
  type Effect,
  type Step,
} from './step.js';

/** A value that only the operator knows. */
export interface Placeholder {
  readonly word: string;
  readonly meaning: string;
}

export const PASSWORD: Placeholder = { word: 'PASSWORD', meaning: "the master's password" };
export const MORE: Placeholder = { word: 'MORE', meaning: 'a higher value' };
const NEW_CERTIFICATE: Placeholder = { word: 'NEW_FILE', meaning: 'a renewed certificate' };

/** Makes a restore keep the keys that its target has. */
export const ALL_SLOTS = ['--slots', '0-16383'];

export type Args = readonly (string | number | readonly string[])[];
export type Addressee = Pick<Peer, 'address'> & Partial<Pick<Peer, 'lastResponse'>>;

export class AdviceWriter {
  /** Whether `vedette serve` configures the instances, and would undo a manual change. */
  readonly isManaged: boolean = false;

  /** @param cliArgs the start of a vedette-cli command line, with the TLS options */
  constructor(
    private readonly cliArgs: readonly string[],
    private readonly readings: Pick<Readings, 'mode' | 'logins' | 'byAddress'>,
  ) {}

  /** A command that only reads. */
  at(instance: Addressee, ...args: Args): CommandStep {
    return this.send('inspects', instance, args);
  }

  /** A command that changes an instance, and keeps its data. */
  change(instance: Addressee, ...args: Args): Step {
    return this.send('repairs', instance, args);
  }

  /** As {@link change}, for a state that is no configuration. */
  unblock(instance: Addressee, ...args: Args): Step {
    return this.send('repairs', instance, args);
  }

  /**
   * A command that can lose data.
   * @param warning names these data, and ends with a colon
   */
  discard(warning: string, instance: Addressee, ...args: Args): Step[] {
    return [advice(warning), this.send('discards', instance, args)];
  }

  set(server: Peer, name: string, value: string | number | Placeholder): Step {
    if (typeof value !== 'object') return this.configure(server, name, value);
    const template = this.change(server, 'CONFIG', 'SET', name, value.word);
    return withSentence(`Set its ${name} to ${value.meaning}.`, template);
  }

  /** For a setting that ends an outage, and must change immediately. */
  setNow(master: Peer, name: string, value: string | number, purpose: string): Step[] {
    const step = this.configure(master, name, value, this.unblock(master, 'CONFIG', 'SET', name, value));
    return [{ ...advice(`${purpose}${refusesConfig(master) ? '.' : ':'}`), setting: name }, step];
  }

  /** @param limitBytes more than the master's current limit */
  raiseMemory(master: Server, limitBytes: number): Step[] {
    const purpose = 'If the machine has enough memory, raise the limit';
    return this.setNow(master, 'maxmemory', megabytes(limitBytes), purpose);
  }

  /**
   * Corrects the address that an instance announces.
   * @param args the command, which ends with the directive for the IP address
   */
  announce(_instance: Peer, args: readonly string[]): Step {
    const directive = args.at(-1)!;
    return advice(
      `Check the firewall, and its settings ${directive}, ${directive.replace(/ip$/, 'port')} and bind.`,
      line([...this.cliArgs, '-h', 'ITS_HOST', '-p', 'ITS_PORT', ...args, 'REACHABLE_IP']),
    );
  }

  renew(instance: Peer, directive: string): Step {
    return instance.lastResponse?.info.has('sentinel_masters') === true
      ? this.at(instance, 'INFO', 'tls')
      : this.set(instance, directive, NEW_CERTIFICATE);
  }

  endScript(server: Peer): Step[] {
    return ['SCRIPT', 'FUNCTION'].map((kind) => this.unblock(server, kind, 'KILL'));
  }

  /** Shows what the nodes of a cluster disagree on. */
  checkCluster({ address }: Peer): Step[] {
    return [this.manager('inspects', 'check', address)];
  }

  /** Closes open slots, and gives each slot an owner. Every node must respond, because a silent one may have the keys. */
  fixSlots({ address }: Peer): Step[] {
    return [this.manager('repairs', 'fix', address)];
  }

  /** The servers that a consistency check has found to differ, and the steps that make them equal. */
  reconcile({ differing }: ConsistencyStatus): { members: readonly string[]; commands: Step[] } {
    const text =
      'REPLCONF VERIFY STATUS at the master lists the keys. REPLCONF VERIFY RESYNC replaces the data of a replica.';
    return { members: differing, commands: [advice(text)] };
  }

  /** Starts an instance again, on its own machine. */
  start({ address, lastResponse = null }: Addressee, role: 'server' | 'sentinel'): Step {
    const file = lastResponse?.info.get('config_file');
    if (file && isVedette({ lastResponse })) return command(`vedette-${role}`, [file], 'repairs');
    const text = `Start the ${role} ${address} on its host, with its usual command or service.`;
    return { ...processStep(text, 'start', [address]), line: this.template(role, 'ITS_FILE') };
  }

  addVoter(voters: readonly Peer[]): Step {
    if (this.readings.mode === 'sentinel')
      return advice('Start an additional sentinel on another host.', this.template('sentinel', 'NEW_FILE'));
    const { address } = voters.find(({ response }) => response !== null) ?? voters[0];
    const addition = this.manager('repairs', 'add-node', 'NEW_HOST:PORT', address);
    const rebalance = this.manager('repairs', 'rebalance', address, '--cluster-use-empty-masters');
    return advice(
      'Add a master on another host, and move slots to it (docs/cluster.md has the steps).',
      `${addition.line} && ${rebalance.line}`,
    );
  }

  addReplica({ address, id }: Peer): Step {
    const { host, port } = splitAddress(address);
    return advice(
      'Add a replica on another host.',
      this.readings.mode === 'sentinel'
        ? this.template('server', '--replicaof', host, port)
        : this.manager(
            'repairs',
            'add-node',
            'NEW_HOST:PORT',
            address,
            '--cluster-slave',
            '--cluster-master-id',
            id,
          ).line,
    );
  }

  /** The command line that adds the keys of an RDB file which the group lacks. */
  restoreMissingKeys({ address }: Addressee, path: string): string {
    // `vedette` has another name for one option of vedette-cli, and never prompts for a password.
    const tlsAt = this.cliArgs.findIndex((arg) => arg.endsWith('vedette-cli')) + 1;
    const program = this.cliArgs.slice(0, tlsAt).map((arg) => arg.replace(/-cli$/, ''));
    const tls = this.cliArgs.slice(tlsAt).map((arg) => (arg === '--key' ? '--cert-key' : arg));
    const login = (this.readings.logins?.server ?? []).filter((arg) => arg !== '--askpass');
    const target = [this.readings.mode === 'cluster' ? '--cluster' : '--server', address];
    return line([...program, 'restore', '--from', path, ...target, ...login, ...tls, ...ALL_SLOTS]);
  }

  /** The command line that sends a file of commands to a master. */
  replay(master: Addressee, path: string): string {
    return `${this.send('repairs', master, ['--pipe']).line} < ${line([path])}`;
  }

  private configure(
    server: Peer,
    name: string,
    value: string | number,
    step = this.change(server, 'CONFIG', 'SET', name, value),
  ): Step {
    const text = `${server.name} refuses CONFIG, so set ${line([name, value])} with the name or the user that it allows.`;
    return refusesConfig(server) ? withSentence(text, step) : step;
  }

  private send(effect: Effect, { address, lastResponse }: Addressee, args: Args): CommandStep {
    const { host, port } = splitAddress(address);
    const isSentinel = args.flat()[0] === 'SENTINEL' || lastResponse?.info.has('sentinel_masters') === true;
    const login = this.readings.logins?.[isSentinel ? 'sentinel' : 'server'] ?? [];
    return command('vedette-cli', [...login, '-h', host, '-p', port, ...args.flat()], effect, this.cliArgs);
  }

  private manager(effect: Effect, ...args: readonly string[]): CommandStep {
    const login = this.readings.logins?.server ?? [];
    return command('vedette-cli', [...login, '--cluster', ...args], effect, this.cliArgs);
  }

  /** Null unless all known instances of this role are Vedette's, because starting another program would change the engine. */
  private template(role: 'server' | 'sentinel', ...args: readonly (string | number)[]): string | null {
    const known = [...this.readings.byAddress.values()].filter(
      ({ kind, lastResponse }) => lastResponse !== null && (kind === 'sentinel') === (role === 'sentinel'),
    );
    return known.length > 0 && known.every(isVedette) ? line([`vedette-${role}`, ...args]) : null;
  }
}

/** Whether CONFIG is renamed, or this user may not send it. */
export function refusesConfig({ response }: Peer): boolean {
  return response?.settings.size === 0;
}

/** A size for a setting, rounded up. */
export function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)}mb`;
}
