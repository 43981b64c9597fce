/** Collects the steps of `vedette status --harden` as shell commands, and then those that save their changes. Pure. */
import { enumerated } from '../../../base/text/format.js';
import { line } from '../model/advice/step.js';
import { addressesOf } from '../model/topology.js';
import { compareAddresses, type Peer } from '../model/topology.js';
import { splitAddress } from '../../../client/printable-text.js';

export interface HardeningStep {
  readonly text: string;
  /** Lines for a POSIX shell. They contain no password. */
  readonly commands: readonly string[];
}

export interface Hardening {
  readonly steps: readonly HardeningStep[];
  /** What the steps cannot do, and why. */
  readonly notes: readonly string[];
  /** The ACL rules for the commands of the steps. */
  readonly permissions: Readonly<Record<Addressee, readonly string[]>>;
}

type Addressee = 'server' | 'sentinel';

/** The start of a command of vedette-cli with its login, as shell text. */
export type CliPrefixes = Readonly<Record<Addressee | 'withoutLogin', string>>;

interface Wait {
  /** Shell patterns for the reply to INFO. */
  readonly done: string;
  readonly failed?: string;
  readonly limitSeconds: number;
  readonly subject: string;
}

type NoteText = (names: string) => string;

export class HardeningScript {
  private readonly steps = new Map<string, string[]>();
  private readonly notes = new Map<string, { readonly text: NoteText; readonly about: readonly Peer[] }>();
  private readonly permissions = { server: new Set<string>(), sentinel: new Set<string>() };
  /** The changed lines of each server's configuration file. */
  private readonly changes = new Map<Peer, Map<string, string>>();

  /** @param openSentinels the sentinels without a password, which would refuse one */
  constructor(
    private readonly prefixes: CliPrefixes,
    private readonly openSentinels: readonly string[],
  ) {}

  /** Steps with the same text are merged, and a step without commands is left out. */
  step(text: string, commands: readonly string[]): void {
    if (commands.length > 0) this.steps.set(text, [...(this.steps.get(text) ?? []), ...commands]);
  }

  /** Notes that differ only in their instances are merged. */
  note(text: NoteText, about: readonly Peer[] = []): void {
    const key = text('');
    this.notes.set(key, { text, about: [...(this.notes.get(key)?.about ?? []), ...about] });
  }

  /** @param args a command with a subcommand, or INFO */
  command(
    { address, response }: Peer,
    args: readonly (string | number)[],
    options: readonly string[] = [],
  ): string {
    const addressee = response?.info.has('sentinel_masters') === true ? 'sentinel' : 'server';
    const isOpen = this.openSentinels.includes(address);
    if (!isOpen)
      this.permissions[addressee].add(args[0] === 'INFO' ? '+info' : `+${args[0]}|${args[1]}`.toLowerCase());
    const { host, port } = splitAddress(address);
    return `${this.prefixes[isOpen ? 'withoutLogin' : addressee]} ${line([...options, '-h', host, '-p', port, ...args])}`;
  }

  /** Polls INFO once a second. The script ends with an error unless a reply shows the success in time. */
  waitFor(server: Peer, section: string, { done, failed, limitSeconds, subject }: Wait): string {
    const fail = (outcome: string): string =>
      `{ ${line(['echo', `${subject} at ${server.address} ${outcome}. See its log.`])} >&2; exit 1; }`;
    const cases = [
      `${done}) break;;`,
      ...(failed === undefined ? [] : [`${failed}) ${fail('has failed')};;`]),
    ];
    const body = [
      `info=$(${this.command(server, ['INFO', section])}) || ${fail('cannot be checked')}`,
      `case $info in ${cases.join(' ')} esac`,
      `[ $((seconds += 1)) -le ${limitSeconds} ] || ${fail(`has not finished in ${limitSeconds} seconds`)}`,
      'sleep 1',
    ];
    return `seconds=0; while :; do ${body.join('; ')}; done`;
  }

  set(server: Peer, name: string, value: string | number): string {
    this.changed(server, name, line([name, value]));
    return this.command(server, ['CONFIG', 'SET', name, value]);
  }

  /** @param source a command that prints the value, which stays out of the script and of the process list */
  setSecret(server: Peer, name: string, source: string): string {
    this.changed(server, name, `${name} ...`);
    return `${source} | ${this.command(server, ['CONFIG', 'SET', name], ['-x'])}`;
  }

  allow(server: Peer, user: string, rules: readonly string[], hasAclFile: boolean): string[] {
    if (!hasAclFile) this.changed(server, `user ${user}`, line(['user', user, '...', ...rules]));
    const grant = this.command(server, ['ACL', 'SETUSER', user, ...rules]);
    return hasAclFile ? [grant, this.command(server, ['ACL', 'SAVE'])] : [grant];
  }

  /**
   * Saving comes last, so that a read-only file does not stop the script between two servers of a group.
   * @param groups all servers of a changed group are saved, because an interrupted script may have changed the others
   */
  finish(groups: readonly (readonly Peer[])[]): Hardening {
    const linesAt = (servers: readonly Peer[]): string =>
      [...new Set(servers.flatMap((server) => [...(this.changes.get(server)?.values() ?? [])]))]
        .map((text) => `"${text}"`)
        .join(', ');
    const changed = groups.filter((servers) => servers.some((server) => this.changes.has(server))).flat();
    const withFile = changed.filter(({ response }) => response?.info.get('config_file'));
    const without = changed.filter((server) => !withFile.includes(server) && this.changes.has(server));
    this.step(
      `Save the settings. If the files are read-only or generated, put these lines into their source instead: ${linesAt(withFile)}.`,
      withFile.map((server) => this.command(server, ['CONFIG', 'REWRITE'])),
    );
    if (without.length > 0) {
      const rest = `There is no configuration file at ${enumerated(addressesOf(without))}. Add these settings to the command line, or a restart undoes them: ${linesAt(without)}.`;
      this.step('Fail, because one step is left to you.', [`${line(['echo', rest])} >&2`, 'false']);
    }
    const { server, sentinel } = this.permissions;
    return {
      steps: [...this.steps].map(([text, commands]) => ({ text, commands })),
      notes: [...this.notes.values()].map(({ text, about }) =>
        text(enumerated([...new Set(addressesOf(about))].sort(compareAddresses))),
      ),
      permissions: { server: [...server], sentinel: [...sentinel] },
    };
  }

  private changed(server: Peer, subject: string, text: string): void {
    this.changes.set(server, (this.changes.get(server) ?? new Map<string, string>()).set(subject, text));
  }
}
