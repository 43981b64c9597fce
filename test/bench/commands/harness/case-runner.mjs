/** Loads the data of a case into both servers and runs rounds of its requests. */
import { DATASETS } from './datasets.mjs';
import { cpuNsOf } from './rounds.mjs';
import { datasetsOf, keyCountOf, keyName, Template } from './template.mjs';

const MAX_ROUND_REQUESTS = 20_000;
const MAX_ROUND_BYTES = 8 << 20;
const WARM_UP_REQUESTS = 20_000;
/** A round may spend this many times its measured time on refills before it gets shorter. */
const REFILL_ALLOWANCE = 3;

export class CaseRunner {
  #servers;
  #keys;
  #pipeline;
  #loaded = new Set();
  /** The group whose data is loaded, or null if the servers must be cleared before the next case. */
  #group = null;
  #serial = 0;

  /** @param servers ours and the stock server */
  constructor(servers, { keys, pipeline }) {
    this.#servers = servers;
    this.#keys = keys;
    this.#pipeline = pipeline;
  }

  /** Prepares the servers for a case, and calls `measure` with its work for `measureInRounds`. */
  async use(testCase, measure) {
    const { name, size, once, subscription, evictionPolicy } = testCase;
    const undoSteps = [];
    try {
      const work = await this.#workOf(testCase);
      for (const server of this.#servers) {
        if (once) await server.administrator.call(...once);
        if (subscription) undoSteps.push(await server.subscribe(subscription));
        if (evictionPolicy) undoSteps.push(await server.configure('maxmemory-policy', evictionPolicy));
      }
      const result = await measure(work);
      for (const undo of undoSteps) await undo();
      return result;
    } catch (cause) {
      throw new Error(`${name} with ${size.name} values: ${cause.message}`, { cause });
    }
  }

  async #workOf(testCase) {
    const { size, run, before, after } = testCase;
    const datasets = datasetsOf([...before, ...run, ...after]);
    await this.#load(testCase, datasets);
    const keyCount = Math.min(this.#keys, ...datasets.map((name) => keyCountOf(name, size, this.#keys)));
    const payload = run.join().includes('<payload>') ? await this.#dump(keyName(datasets[0], size, 0)) : '';
    const templates = [before, run, after].map((list) => new Template(list, { size, keyCount, payload }));
    const requestBytes = Math.max(...templates.map((template) => template.requestBytes));
    return {
      round: (count) => this.#round(testCase, templates, count),
      minCount: Math.max(16, this.#pipeline),
      maxCount: Math.min(MAX_ROUND_REQUESTS, Math.floor(MAX_ROUND_BYTES / requestBytes)),
      warmUpCount: WARM_UP_REQUESTS,
    };
  }

  async #load({ group, size, spoilsData }, datasets) {
    if (group !== this.#group) {
      for (const server of this.#servers) await server.clear();
      this.#loaded.clear();
    }
    this.#group = spoilsData ? null : group;
    for (const name of datasets.filter((dataset) => !this.#loaded.has(`${dataset} ${size.name}`))) {
      const keyCount = keyCountOf(name, size, this.#keys);
      const template = new Template(DATASETS[name].fill(`<${name}>`, size), { size, keyCount });
      const requests = template.requests(0, keyCount);
      for (const server of this.#servers) await server.sendInOrder(template, requests);
      this.#loaded.add(`${name} ${size.name}`);
    }
  }

  async #dump(key) {
    const reply = await this.#servers[0].administrator.call('DUMP', key);
    return reply.slice(reply.indexOf('\n') + 1, -2);
  }

  async #round({ mayBeEmpty }, [before, run, after], count) {
    const [refills, requests, repairs] = [before, run, after].map((each) =>
      each.requests(this.#serial, count),
    );
    this.#serial += count;
    const costsNs = [];
    let effortNs = 0;
    for (const server of this.#servers) {
      const unmeasured = (template, bytes) =>
        bytes.length === 0 ? 0 : cpuNsOf(server, () => server.sendInOrder(template, bytes));
      const refillNs = await unmeasured(before, refills);
      const costNs = await cpuNsOf(server, async () => {
        const emptyReplies = await server.sendFromClients(run, requests, this.#pipeline);
        if (emptyReplies > 0 && !mayBeEmpty) {
          throw new Error(`${server.program}: ${emptyReplies} of ${count} requests found no data`);
        }
      });
      const repairNs = await unmeasured(after, repairs);
      costsNs.push(costNs);
      effortNs = Math.max(effortNs, costNs, (refillNs + repairNs) / REFILL_ALLOWANCE);
    }
    return { oursNs: costsNs[0], stockNs: costsNs[1], effortNs };
  }
}
