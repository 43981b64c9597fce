/** The clients of a plan. They write keys with unique names, and increment one counter. */
import { elementsOf, ReplyError } from '../../../src/client/reply.js';
import { masterNamesOf } from './configuration.js';
import { keyOf, type Ledger } from './ledger.js';
import type { Machine } from './machine.js';
import type { RepeatedValue } from './outcome.js';
import { isPersistent } from './plan.js';
import type { Site } from './site.js';

const COUNTER = '{b}counter';

export class Application {
  readonly repeatedValues: RepeatedValue[] = [];
  target: Machine | 'discovered' | 'idle' = 'idle';
  /** The master that the application has last heard of. */
  master: Machine;

  constructor(
    private readonly site: Site,
    private readonly ledger: Ledger,
  ) {
    this.master = site.machine('master');
  }

  /** Lets the ledger look at the servers, and makes one attempt to write the key and to increment the counter. */
  tick(name: string): void {
    const { site, target } = this;
    this.ledger.look();
    if (target === 'idle') return;
    if (target !== 'discovered') return this.request(target, name);
    const sentinel = site.runningSentinels.at(0);
    if (sentinel === undefined) return this.request(this.master, name);
    site.send(
      sentinel,
      [['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterNamesOf(site.setup)[0]]],
      ([reply]) => {
        this.master = site.serverAt(elementsOf(reply).at(0)) ?? this.master;
        this.request(this.master, name);
      },
    );
  }

  write(machine: Machine, names: readonly string[], value = '1'): void {
    const keys = names.map(keyOf);
    this.site.send(
      machine,
      keys.map((key) => ['SET', key, value]),
      (replies) => {
        for (const [index, reply] of replies.entries())
          if (reply === 'OK') this.ledger.acknowledge(keys[index], machine);
      },
    );
  }

  private request(machine: Machine, name: string): void {
    const { site } = this;
    const key = keyOf(name);
    site.send(
      machine,
      [
        ['SET', key, 1],
        ['INCR', COUNTER],
      ],
      ([reply, value]) => {
        if (reply === 'OK') this.ledger.acknowledge(key, machine);
        if (typeof value === 'number') this.checkValue(machine, value);
        if (reply === 'OK' || site.setup.topology !== 'cluster') return;
        const movedTo = reply instanceof ReplyError ? /^MOVED \d+ (.*):/.exec(reply.message)?.[1] : undefined;
        this.master =
          site.serverAt(movedTo) ?? site.servers[(site.servers.indexOf(machine) + 1) % site.servers.length];
      },
    );
  }

  /** A replica that follows the master has at most its value, so only a higher one proves a repetition. */
  private checkValue(master: Machine, value: number): void {
    const { site } = this;
    const { sinceRestartMs } = master;
    if (sinceRestartMs === Infinity || master.hasBeenReplica || site.isolated !== null) return;
    const { setup } = site;
    const hasTrace = setup.topology === 'cluster' || (isPersistent(setup) && master.hasGroupVolume);
    const hasProof = isPersistent(setup) && master.hasStoppedAsMaster;
    const hadReasonToWait = !master.isStock && !master.isStranger && hasTrace && !hasProof;
    for (const replica of site.servers) {
      if (replica.masterHost !== master.member.address || replica.isStranger) continue;
      const facts = { value, server: master.name, replica: replica.name, sinceRestartMs, hadReasonToWait };
      const wasReplaceable = !replica.isStock && site.couldReplace(master, replica);
      site.send(replica, [['READONLY'], ['GET', COUNTER]], ([, reply]) => {
        if (typeof reply === 'string' && Number(reply) > value)
          this.repeatedValues.push({ ...facts, wasReplaceable });
      });
    }
  }
}
