/** Writes the steps of advice for a group. Its members configure their servers, and would undo or hinder a manual change. Pure. */
import { RESERVED_DIRECTIVES } from '../../../../base/config/scopes.js';
import { maxOf } from '../../../../base/platform/arrays.js';
import { numberIn } from '../../../../client/printable-text.js';
import { memoryOf } from '../../../../member/decisions/memory-capacity.js';
import type { Readings } from '../../reading/instance-responses.js';
import {
  AdviceWriter,
  ALL_SLOTS,
  megabytes,
  type Addressee,
  type Placeholder,
} from '../advice/advice-writer.js';
import { advice, line, processStep, type Step } from '../advice/step.js';
import type { ConsistencyStatus } from '../status.js';
import type { Peer, Topology } from '../topology.js';
import { raisedLimitBytes } from '../write-availability.js';
import type { Members } from './members.js';
import type { ReportedGroup } from './reported-group.js';

const ADD_MEMBER = advice('Add a member on another machine (docs/operating.md has the steps).');

export class GroupAdviceWriter extends AdviceWriter {
  override readonly isManaged = true;

  constructor(
    cliArgs: readonly string[],
    readings: Readings,
    private readonly topology: Topology,
    private readonly group: ReportedGroup,
    private readonly members: Members,
  ) {
    super(cliArgs, readings);
  }

  override change(instance: Addressee): Step {
    const name = this.processOf(instance);
    return processStep(`Restart the member ${name}, which then reconfigures its server.`, 'restart', [name]);
  }

  /** Gives no advice that discards data, because the members decide what a replica follows, and keep the data that this replaces. */
  override discard(): Step[] {
    return [];
  }

  override set(server: Peer, name: string, value: string | number | Placeholder): Step {
    const member = this.processOf(server);
    const means = RESERVED_DIRECTIVES[name] as string | undefined;
    if (means?.startsWith('--') === true)
      return advice(`Check ${means} of ${member}, and restart that member.`);
    if (means !== undefined) return this.change(server);
    const isLimit = name === 'maxmemory' && Number(value) > 0;
    const meaning = typeof value === 'object' ? value.meaning : line([value]);
    const text = isLimit
      ? `Raise the maxmemory of ${member} to at least ${megabytes(Number(value) * this.divisorOf(server))}, and restart that member.`
      : `Set ${name} to ${meaning} in the --config file of ${member}, and restart that member.`;
    return { ...advice(text), setting: name };
  }

  override setNow(master: Peer, name: string, value: string | number, purpose: string): Step[] {
    return super.setNow(
      { ...master, address: this.clientAddressOf(master) },
      name,
      value,
      `${purpose}. This applies immediately to all members`,
    );
  }

  /** The value is the budget of every machine, which its servers share. So it must lower no budget, and no limit of any shard. */
  override raiseMemory(): Step[] {
    const { view, names } = this.group;
    const masters = this.topology.groups.map(({ master }) => master);
    const servers = [...masters, ...this.topology.groups.flatMap(({ replicas }) => replicas)];
    const full = masters.filter(
      ({ response }) => response !== null && (response.write?.code ?? 'OOM') === 'OOM',
    );
    const budgetBytes = maxOf([
      ...full.map((master) => raisedLimitBytes(master) * this.divisorOf(master)),
      ...servers.map(
        (each) => (numberIn(each.info, 'maxmemory') || raisedLimitBytes(each)) * this.divisorOf(each),
      ),
      ...names.map((name) => (view && memoryOf(view, name)?.budgetBytes) ?? 0),
    ]);
    const purpose = 'If the machines have enough memory, raise the limit';
    return this.setNow(full[0], 'maxmemory', megabytes(budgetBytes), purpose);
  }

  override announce(instance: Peer): Step {
    return advice(
      `The name ${this.processOf(instance)} in --members must resolve to its machine, with all its ports open.`,
    );
  }

  override renew(_instance: Peer, directive: string): Step {
    const flag = directive === 'tls-ca-cert-file' ? '--cacert' : '--cert';
    return advice(`The members reload the file of ${flag} without a restart.`);
  }

  /** Gives no command, because a member restarts a server that stays busy. */
  override endScript(): Step[] {
    return [];
  }

  override checkCluster(): Step[] {
    return [];
  }

  /** Avoids `--cluster fix`, which would give the slots of a lost shard to other shards, empty and against the layout. */
  override fixSlots(): Step[] {
    const { view, reports } = this.group;
    if (view === null || this.topology.uncovered.length > 0 || view.health === 'unavailable')
      return [
        advice(
          'Start all members, and check again (docs/troubleshooting.md has the steps for a lost shard).',
        ),
      ];
    return [
      advice('Otherwise continue it with:'),
      this.group.step(`vedette group rebalance ${reports[0].name}`),
    ];
  }

  override reconcile({ differing, hasMajority }: ConsistencyStatus): ReturnType<AdviceWriter['reconcile']> {
    const owners = differing.map((name) => this.members.at(name)?.member ?? name);
    const warning =
      'List the keys and save what you need, because the resynchronization loses the values that differ:';
    const list = this.group.step(`vedette verify ${owners[0]}`);
    const resyncs = owners.map((name) => this.group.step(`vedette group resync ${name}`));
    const members = differing.map((name) => this.members.at(name)?.addresses[0] ?? name);
    return { members, commands: hasMajority ? [advice(warning), list, ...resyncs] : [list] };
  }

  /** Advises to start the member, because a manually started server would occupy its member's port. */
  override start(instance: Addressee): Step {
    const name = this.processOf(instance);
    return processStep(`Restart ${name} with the usual command line or service.`, 'start', [name]);
  }

  override addVoter(): Step {
    return ADD_MEMBER;
  }

  override addReplica(): Step {
    return ADD_MEMBER;
  }

  override restoreMissingKeys(master: Addressee, path: string): string {
    const member = this.members.at(master.address)?.report ?? this.group.reports.at(0);
    return member === undefined
      ? super.restoreMissingKeys(master, path)
      : `${this.group.restoreStep(path, member.name).line} ${line(ALL_SLOTS)}`;
  }

  override replay(master: Addressee, path: string): string {
    return super.replay({ address: this.clientAddressOf(master) }, path);
  }

  /** The member's port is a proxy that leads to the master. Only with `--cluster` is it the node's own. */
  private clientAddressOf({ address }: Addressee): string {
    return this.members.at(address)?.report?.name ?? address;
  }

  private processOf({ address }: Addressee): string {
    return this.members.at(address)?.machine ?? this.members.nameOf(address);
  }

  private divisorOf({ address }: Peer): number {
    const divisors = this.group.layout?.shards.map(({ memoryDivisor }) => memoryDivisor) ?? [];
    return this.members.at(address)?.shard?.memoryDivisor ?? maxOf(divisors, 1);
  }
}
