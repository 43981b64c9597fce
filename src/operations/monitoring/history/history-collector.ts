/** Collects the steps of failovers from all instances, and keeps those of instances that restart. */
import { formatAddress } from '../../../client/address.js';
import { elementsOf } from '../../../client/reply.js';
import { kindOf } from '../../../failover/steps.js';
import { addressIn, fieldsOfMap, numberIn, splitAddress } from '../../../client/printable-text.js';
import { shardTitle, type Status } from '../model/status.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import type { Reading, Readings } from '../reading/instance-responses.js';
import { failoversOf, type Failover, type MasterState, type Names } from './failovers.js';
import { FAILURE_EVENTS, type Step } from './outages.js';

const MAX_LOCAL_STEPS = 2000;
const MAX_PROCESSES = 2000;
/** The margin after a process's start. INFO rounds the uptime to seconds, and a process needs some time for its first connections. */
const FIRST_CONNECTIONS_MS = 3000;

const ADDRESS = /(?:\[[\da-f:]+\]|[\w.-]+):\d+/g;
const NODE_ID = /\b[0-9a-f]{40}\b/g;

export class HistoryCollector {
  /** The reported steps, by the run id of the instance's process. */
  private readonly stepsByProcess = new Map<string, readonly Step[]>();
  private readonly localSteps: Step[] = [];

  /** Resolves to false if the instance keeps no history, like Redis and Valkey. */
  async fetch(probe: InstanceProbe): Promise<boolean> {
    const { address: observer, kind } = probe.options;
    const info = probe.reading?.response?.info;
    if (kind === 'server' || info?.has('vedette_version') !== true) return false;
    // The next reading shows a failed connection.
    const reply = await probe.request(kind === 'node' ? 'CLUSTER' : 'SENTINEL', 'HISTORY').catch(() => null);
    if (!Array.isArray(reply)) return false;
    const steps = elementsOf(reply)
      .map(fieldsOfMap)
      .map((fields) => {
        const [name, master, event, replica, text] = ['name', 'master', 'event', 'replica', 'text'].map(
          (field) => fields.get(field) ?? '',
        );
        const [timeMs, silentMs] = [numberIn(fields, 'time') ?? 0, numberIn(fields, 'silent-ms')];
        const step = { timeMs, name, master, event: kindOf(event), replica, text, observer };
        const epoch = fields.get('epoch');
        return withLastContact(
          { ...step, ...(silentMs !== null && { silentMs }), ...(epoch && { epoch }) },
          probe.reading,
        );
      });
    this.stepsByProcess.set(info.get('run_id') ?? observer, steps);
    if (this.stepsByProcess.size > MAX_PROCESSES)
      this.stepsByProcess.delete(this.stepsByProcess.keys().next().value!);
    return true;
  }

  /** Adds a step that this program has seen itself. */
  add(step: Step, observer: Reading | null): void {
    if (this.localSteps.push(withLastContact(step, observer)) > MAX_LOCAL_STEPS) this.localSteps.shift();
  }

  failovers(readings: Readings, status: Status): Failover[] {
    const { mode } = readings;
    const names = namesIn(readings, status);
    const addresses = addressesById(readings);
    const nameOfId = (id: string): string =>
      addresses.has(id) ? names.instance(addresses.get(id)!) : id.slice(0, 8);
    const steps = [...this.localSteps, ...[...this.stepsByProcess.values()].flat()]
      .filter(({ name }) => mode === 'cluster' || name === '' || readings.names.includes(name))
      .map((step) => {
        const text = step.text.replace(ADDRESS, (address) => names.instance(address));
        return { ...step, text: text.replace(NODE_ID, nameOfId) };
      });
    return failoversOf(steps, names, (master) => stateOf(master, status));
  }
}

/** The history alone cannot end an outage, because an instance that restarts forgets its suspicion. */
function stateOf(master: string, { groups, members }: Status): MasterState {
  if (groups.length > 0 && !groups.some((group) => group.master === master)) return 'former';
  const { role, state } = members.find(({ address }) => address === master) ?? {};
  return role === 'master' && state === 'up' ? 'serving' : 'down';
}

function namesIn({ mode, group, byAddress: readings }: Readings, { members, groups }: Status): Names {
  const byAddress = new Map(members.map((member) => [member.address, member]));
  return {
    // A former instance is no longer in any topology.
    instance: (address) =>
      byAddress.get(address)?.name ??
      group?.nameAt(
        splitAddress(address),
        readings.get(address)?.kind === 'sentinel' ? 'sentinel' : 'server',
      ) ??
      address,
    group: (steps) => {
      if (mode !== 'cluster') return steps.find(({ name }) => name !== '')?.name ?? null;
      // Nodes identify a master by its id, which means nothing to people.
      const nodes = steps.flatMap(({ replica, master }) => [replica, master]);
      const shard = groups.find(({ name }) => nodes.some((node) => byAddress.get(node)?.group === name));
      return shard === undefined ? null : shard.slotCount === undefined ? shardTitle(shard) : shard.name;
    },
  };
}

/** Votes name sentinels and nodes by their ids. */
function addressesById({ byAddress }: Readings): Map<string, string> {
  const addresses = new Map<string, string>();
  for (const { address, lastResponse } of byAddress.values()) {
    if (lastResponse === null) continue;
    for (const peer of lastResponse.masters.flatMap(({ sentinels }) => sentinels))
      addresses.set(peer.get('runid') ?? '', addressIn(peer));
    for (const node of lastResponse.cluster?.nodes.values() ?? [])
      if (node.address !== null && !addresses.has(node.id))
        addresses.set(node.id, formatAddress(node.address));
    if (!addresses.has(lastResponse.id)) addresses.set(lastResponse.id, address);
  }
  return addresses;
}

/** An instance counts a master's silence from its own start, so only a later time proves a contact. */
function withLastContact(step: Step, observer: Reading | null): Step {
  const info = observer?.lastResponse?.info;
  const nowMicroseconds = numberIn(info, 'server_time_usec');
  const uptimeMs = 1000 * (numberIn(info, 'uptime_in_seconds') ?? 0);
  // The uptime is rounded, so this is the earliest possible start.
  const startedMs =
    nowMicroseconds === null ? undefined : Math.round(nowMicroseconds / 1000) - uptimeMs - 1000;
  if (!FAILURE_EVENTS.includes(step.event)) return { ...step, startedMs };
  const silentMs = step.silentMs ?? (step.event === 'suspected' ? timeoutOf(observer, step.name) : undefined);
  const heardMs = step.timeMs - (silentMs ?? 0);
  const hasHeard = step.event !== 'confirmed' && heardMs > (startedMs ?? Infinity) + FIRST_CONNECTIONS_MS;
  return { ...step, silentMs, startedMs, heardMs: hasHeard ? heardMs : undefined };
}

/** The silence before a suspicion, for instances that do not report it: Redis and Valkey. */
function timeoutOf(voter: Reading | null, masterName: string): number {
  const view = voter?.lastResponse?.masters.find(({ name }) => name === masterName);
  return (
    numberIn(view?.fields, 'down-after-milliseconds') ??
    numberIn(voter?.lastResponse?.settings, 'cluster-node-timeout') ??
    0
  );
}
