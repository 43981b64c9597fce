/** Collects the steps of failovers from all members, and keeps those of members that restart. */
import { kindOf } from '../../../failover/steps.js';
import { addressIn, fieldsOfMap, numberIn } from '../reading/member-text.js';
import type { Probe } from '../reading/probe.js';
import { elementsOf } from '../reading/questions.js';
import type { Reading, Readings } from '../reading/reading.js';
import { failoversOf, isFalseAlarm, type Failover, type Step } from './failovers.js';

const MOST_OWN_STEPS = 2000;
const MOST_PROCESSES = 2000;

export class Chronicle {
  /** By the run id of the member's process. */
  private readonly told = new Map<string, readonly Step[]>();
  private readonly own: Step[] = [];

  /** Asks a member for its history. Resolves to false if it tells none, like Redis and Valkey. */
  async fetch(probe: Probe): Promise<boolean> {
    const { address: observer, kind } = probe.options;
    const info = probe.reading?.answer?.info;
    if (kind === 'server' || info?.has('vedette_version') !== true) return false;
    // The next reading shows a failed connection.
    const reply = await probe.ask(kind === 'node' ? 'CLUSTER' : 'SENTINEL', 'HISTORY').catch(() => null);
    if (!Array.isArray(reply)) return false;
    const steps = elementsOf(reply)
      .map(fieldsOfMap)
      .map((fields) => {
        const [name, master, event, replica, text] = ['name', 'master', 'event', 'replica', 'text'].map(
          (field) => fields.get(field) ?? '',
        );
        const [timeMs, silentMs] = [numberIn(fields, 'time') ?? 0, numberIn(fields, 'silent-ms')];
        const step = { timeMs, name, master, event: kindOf(event), replica, text, observer };
        return silentMs === null ? step : { ...step, silentMs };
      });
    this.told.set(info.get('run_id') ?? observer, steps);
    if (this.told.size > MOST_PROCESSES) this.told.delete(this.told.keys().next().value!);
    return true;
  }

  /** Adds a step that this program has seen itself. */
  add(step: Step): void {
    if (this.own.push(step) > MOST_OWN_STEPS) this.own.shift();
  }

  /** The failovers, with addresses in the place of the members' ids. */
  failovers({ byAddress, names, mode }: Readings): Failover[] {
    const addresses = new Map<string, string>();
    for (const { address, lastAnswer } of byAddress.values()) {
      for (const peer of lastAnswer?.masters.flatMap(({ sentinels }) => sentinels) ?? [])
        addresses.set(peer.get('runid') ?? '', addressIn(peer));
      if (lastAnswer !== null && !addresses.has(lastAnswer.id)) addresses.set(lastAnswer.id, address);
    }
    const steps = [...this.own, ...[...this.told.values()].flat()]
      .filter(({ name }) => mode === 'cluster' || name === '' || names.includes(name))
      .map((step) => ({
        ...(step.event === 'suspected'
          ? { silentMs: timeoutOf(byAddress.get(step.observer), step.name) }
          : {}),
        ...step,
        text: step.text.replace(/\b[0-9a-f]{40}\b/g, (id) => addresses.get(id) ?? id.slice(0, 8)),
      }));
    return failoversOf(steps).filter(
      (failover) => !isFalseAlarm(failover, Boolean(byAddress.get(failover.master)?.answer)),
    );
  }
}

/** The silence before a suspicion, for members that do not tell it: Redis, Valkey and older releases. */
function timeoutOf(voter: Reading | undefined, masterName: string): number {
  const view = voter?.lastAnswer?.masters.find(({ name }) => name === masterName);
  return (
    numberIn(view?.fields, 'down-after-milliseconds') ??
    numberIn(voter?.lastAnswer?.settings, 'cluster-node-timeout') ??
    0
  );
}
