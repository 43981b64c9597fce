/** Finds the masters of a server, a Sentinel group or a cluster, and connects to them. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { parseClusterNodes, type SlotRange } from '../../client/cluster-nodes.js';
import type { ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import { infoFields, type InfoFields } from '../../client/info.js';
import { SlotMap } from '../../client/slot-map.js';
import { bytesFromText, textFromBytes } from '../../resp/ascii.js';
import { keySlot, SLOT_COUNT } from '../../resp/key-slot.js';
import { RestoreError } from './errors.js';
import { itemsOf, MasterLink, textOf } from './master-link.js';

export interface RestoreTarget {
  readonly mode: 'server' | 'sentinel' | 'cluster';
  readonly seeds: readonly HostAndPort[];
  /** The master's name at the sentinels; null for their only master. */
  readonly name: string | null;
  readonly serverCredentials: Credentials;
  readonly sentinelCredentials: Credentials;
}

interface Owner {
  readonly address: HostAndPort;
  readonly slots: readonly SlotRange[];
}

export interface Master {
  readonly link: MasterLink;
  /** A slot that it owns. */
  readonly slot: number;
  /** INFO at the time of the connection. */
  readonly info: InfoFields;
}

const SEED_LIMIT_MS = 5000;
/** FUNCTION RESTORE and a large payload keep a master busy for some time. */
const MASTER_LIMIT_MS = 60_000;
const ALL_SLOTS = [{ first: 0, last: SLOT_COUNT - 1 }];

export class Masters {
  readonly all: Master[] = [];
  /** For each slot, the index of its master in {@link all}. */
  readonly indexBySlot = new Uint16Array(SLOT_COUNT);

  private constructor(
    private readonly platform: ClientPlatform,
    private readonly target: RestoreTarget,
    private readonly owners: readonly Owner[],
  ) {}

  /** @throws RestoreError */
  static async open(platform: ClientPlatform, target: RestoreTarget): Promise<Masters> {
    const masters = new Masters(platform, target, await findOwners(platform, target));
    try {
      for (const owner of masters.owners) await masters.add(owner);
      return masters;
    } catch (error) {
      masters.close();
      throw error;
    }
  }

  get isCluster(): boolean {
    return this.target.mode === 'cluster';
  }

  linkOf(key: string): MasterLink {
    return this.all[this.indexBySlot[keySlot(key)]].link;
  }

  /** Runs a step on all masters at the same time. Fails only when all have ended it, so that no link is in use then. */
  async each<Result>(step: (master: Master) => Promise<Result>): Promise<Result[]> {
    const steps = this.all.map(step);
    await Promise.allSettled(steps);
    return await Promise.all(steps);
  }

  /** A replaced master accepts writes until it learns of its successor, and they are lost. @throws RestoreError */
  async expectNoFailover(): Promise<void> {
    const addressesOf = (owners: readonly Owner[]): Set<string> =>
      new Set(owners.map(({ address }) => formatAddress(address)));
    const present = addressesOf(await findOwners(this.platform, this.target));
    const replaced = [...addressesOf(this.owners)].find((address) => !present.has(address));
    if (replaced !== undefined) throw new RestoreError('UNAVAILABLE', `${replaced} was replaced as master`);
  }

  close(): void {
    for (const { link } of this.all) link.close();
  }

  private async add({ address, slots }: Owner): Promise<void> {
    const link = await MasterLink.open(
      this.platform,
      address,
      this.target.serverCredentials,
      MASTER_LIMIT_MS,
    );
    const info = new Map<string, string>();
    const index = this.all.push({ link, slot: slots[0].first, info }) - 1;
    for (const { first, last } of slots) this.indexBySlot.fill(index, first, last + 1);
    for (const [name, value] of infoFields(textOf(await link.call('INFO')))) info.set(name, value);
    const mode = info.get('redis_mode') ?? info.get('server_mode');
    if ((mode === 'cluster' || mode === 'sentinel') && mode !== this.target.mode)
      throw new RestoreError('REFUSED', `${link.name} runs in ${mode} mode. Name it with --${mode}.`);
    if (info.get('role') !== 'master')
      throw new RestoreError(
        this.target.mode === 'server' ? 'REFUSED' : 'UNAVAILABLE',
        `${link.name} is a replica`,
      );
  }
}

async function findOwners(platform: ClientPlatform, target: RestoreTarget): Promise<readonly Owner[]> {
  if (target.mode === 'server') return [{ address: target.seeds[0], slots: ALL_SLOTS }];
  if (target.mode === 'cluster') return await findShards(platform, target);
  const views = await askSeeds(platform, target.seeds, target.sentinelCredentials, (link) =>
    masterAtSentinel(link, target.name),
  );
  const { address } = views.reduce((newest, view) => (view.configEpoch > newest.configEpoch ? view : newest));
  return [{ address, slots: ALL_SLOTS }];
}

async function masterAtSentinel(link: MasterLink, name: string | null) {
  const masters = itemsOf(await link.call('SENTINEL', 'MASTERS')).map((master) => {
    const words = itemsOf(master).map(textOf);
    return new Map(words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]] as const] : [])));
  });
  const named = masters.filter((fields) => name === null || fields.get('name') === bytesFromText(name));
  if (named.length !== 1) {
    const names = textFromBytes(masters.map((fields) => fields.get('name')).join(', '));
    const problem = masters.length === 0 ? 'no master' : `${names}. Choose one with --name.`;
    throw new RestoreError('REFUSED', `${link.name} monitors ${problem}`);
  }
  const [fields] = named;
  if (fields.get('flags')?.includes('failover_in_progress'))
    throw new RestoreError('UNAVAILABLE', `${link.name} runs a failover`);
  const address = { host: fields.get('ip') ?? '', port: Number(fields.get('port')) };
  return { address, configEpoch: Number(fields.get('config-epoch')) };
}

async function findShards(platform: ClientPlatform, target: RestoreTarget): Promise<readonly Owner[]> {
  const map = new SlotMap();
  await askSeeds(platform, target.seeds, target.serverCredentials, async (link, address) =>
    map.take(parseClusterNodes(textOf(await link.call('CLUSTER', 'NODES'))), address),
  );
  for (let slot = 0; slot < SLOT_COUNT; slot++)
    if (map.ownerOf(slot) === null) throw new RestoreError('UNAVAILABLE', `slot ${slot} has no master`);
  return [...map.owners().values()];
}

/** The answers of the seeds that give one. @throws the first error if there is no answer */
async function askSeeds<Answer>(
  platform: ClientPlatform,
  seeds: readonly HostAndPort[],
  login: Credentials,
  ask: (link: MasterLink, address: HostAndPort) => Promise<Answer>,
): Promise<Answer[]> {
  const attempts = seeds.map(async (address) => {
    const link = await MasterLink.open(platform, address, login, SEED_LIMIT_MS);
    try {
      return await ask(link, address);
    } finally {
      link.close();
    }
  });
  const outcomes = await Promise.allSettled(attempts);
  const answers = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  return answers.length > 0 ? answers : await Promise.all(attempts);
}
