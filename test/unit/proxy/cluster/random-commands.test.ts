/** Sends random pipelines through the proxy of a cluster while slots move, links break and masters change, and to one plain server. */
import { expect, it } from 'vitest';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { between, oneOf } from '../../../simulator/plan/draw.js';
import { DATA, KEYS, Sequences } from '../../../integration/proxy/random/sequences.js';
import { PORT } from '../../../support/cluster-world.js';
import { SEED } from '../../../support/fixed-seeds.js';
import { ProxiedCluster, VirtualClient } from '../../../support/proxied-cluster.js';
import { ErrorReply, type TestReply } from '../../../support/resp.js';
import { SessionWorld } from '../../../support/session-world.js';

/** The environment can ask for more runs: `PROXY_RUNS=200`. */
const RUNS = Number(process.env.PROXY_RUNS ?? 2);
const FAULTS_PER_RUN = 12;
const TAGS = ['{a}', '{b}', '{c}', '{d}', '{e}'];
/** Commands without a key, which have tests of their own, and those whose replies depend on the clock or are refused in a cluster. */
const NOT_COMPARED =
  /^(?:sort|sort_ro|move|copy|ssubscribe|spublish|eval|fcall|restore|.*expire|.*getex|.*setex|set|increx|xadd|xclaim|xautoclaim)/;

type Command = readonly string[];

class Workload {
  /** The commands whose replies may differ between two servers. */
  readonly varying = new Set<Command>();
  private readonly sequences: Sequences;
  private count = 0;

  constructor(
    plain: SessionWorld,
    private readonly random: SeededRandom,
  ) {
    this.sequences = new Sequences(plain.service('plain').server.commands.all(), random);
  }

  get data(): Command[] {
    return TAGS.flatMap((tag) =>
      DATA.map((text) => text.split(' ').map((word, at) => (at === 1 ? tag + word : word))),
    );
  }

  batch(): Command[] {
    return Array.from({ length: between(this.random, 1, 14) }, () => this.block()).flat();
  }

  private block(): Command[] {
    const { random } = this;
    const tag = oneOf(random, TAGS);
    const keys = (): string[] =>
      Array.from({ length: between(random, 1, 5) }, () => `${oneOf(random, TAGS)}k${random.integer(3)}`);
    switch (random.integer(12)) {
      case 0:
        return [
          ['multi'],
          ...Array.from({ length: between(random, 0, 3) }, () => this.single(tag)),
          ['exec'],
        ];
      case 1:
        return [[oneOf(random, ['mget', 'mget', 'del', 'exists', 'unlink', 'touch']), ...keys()]];
      case 2:
        return [['mset', ...keys().flatMap((key) => [key, String(++this.count)])]];
      case 3:
        return [
          oneOf(random, [
            ['ping'],
            ['hello', '2'],
            ['hello', '3'],
            ['client', 'setname', tag],
            ['client', 'getname'],
          ]),
        ];
      default:
        return [this.single(tag)];
    }
  }

  private single(tag: string): Command {
    const { random } = this;
    const share = random.fraction();
    if (share < 0.25) return ['rpush', `${tag}log`, String(++this.count)];
    if (share < 0.35) return ['lmove', `${tag}log`, `${tag}moved`, 'left', 'right'];
    if (share < 0.45) return ['lrange', `${tag}${oneOf(random, ['log', 'moved'])}`, '-2', '-1'];
    if (share < 0.55) {
      const own = oneOf(random, [
        'MOVED 1 10.0.0.1:6379',
        'ASK 1 10.0.0.1:6379',
        'CLUSTERDOWN The cluster is down',
      ]);
      const ending = random.chance(0.5) ? 'return n' : `return {err="${own}"}`;
      return ['eval', `local n = redis.call('incr', KEYS[1]) ${ending}`, '1', `${tag}n`];
    }
    for (;;) {
      const { words, varies } = this.sequences.fromTable();
      // The subcommands of FUNCTION LIST and XINFO STREAM look like keys.
      const hasSubcommand = this.sequences.table.some(
        ({ fullName }) => fullName === `${words[0]}|${words[1]}`,
      );
      const isKey = (word: string, at: number): boolean => at > Number(hasSubcommand) && KEYS.includes(word);
      if (NOT_COMPARED.test(words[0]) || !words.some(isKey)) continue;
      const command = words.map((word, at) => (isKey(word, at) ? tag + word : word));
      if (varies) this.varying.add(command);
      return command;
    }
  }
}

/** Begins a fault. Returns its name, and a function that tells whether it is over. */
function beginFault(cluster: ProxiedCluster, random: SeededRandom): [string, () => boolean] {
  const { world } = cluster;
  const tag = oneOf(random, TAGS);
  const source = cluster.ownerOf(tag);
  const target = oneOf(
    random,
    cluster.masters.filter((name) => name !== source),
  );
  const isReplaced = (): boolean => ![source, ''].includes(cluster.ownerOf(tag));
  switch (random.integer(6)) {
    case 0:
      world.kill(source);
      return ['kill', () => isReplaced() && (world.restart(source), true)];
    case 1: {
      const replica = world.names.find(
        (name) => world.cluster(name).view.myself.master?.id === world.id(source),
      );
      world.send(replica ?? '', ['CLUSTER', 'FAILOVER'], () => undefined);
      return ['hand-over', isReplaced];
    }
    case 2:
    case 3:
      cluster.moveAtomically(tag, target);
      return ['whole slot', isReplaced];
    default: {
      let isDone = false;
      cluster.moveByKeys(tag, target, () => (isDone = true));
      return ['key by key', () => isDone];
    }
  }
}

function comparable(
  batch: readonly Command[],
  replies: readonly TestReply[],
  varying: ReadonlySet<Command>,
): unknown[] {
  let queuesVarying = false;
  return batch.map((command, at) => {
    queuesVarying = command[0] !== 'multi' && (queuesVarying || varying.has(command));
    const varies = varying.has(command) || command[0] === 'hello' || (command[0] === 'exec' && queuesVarying);
    return [command.join(' '), varies ? replies[at] instanceof ErrorReply : replies[at]];
  });
}

it.each(Array.from({ length: RUNS }, (_, run) => run))(
  'gives the replies and the data of one server, run %i',
  (run) => {
    const seed = `${SEED} ${run}`;
    const random = new SeededRandom(seed);
    const cluster = new ProxiedCluster({ seed });
    const { world } = cluster;
    const plain = new SessionWorld().start('plain', null);
    const direct = new VirtualClient(plain, 'client', { host: plain.address('plain'), port: PORT });
    const client = cluster.connect();
    const workload = new Workload(plain, random);
    const compare = (batch: readonly Command[], story: string, breaks = 0): void => {
      client.send(...batch);
      for (let count = 0; count < breaks; count++) {
        world.advance(random.fraction() * 4);
        cluster.network.cut('proxy', [cluster.ownerOf(oneOf(random, TAGS)) || 'm1']);
      }
      const [proxied, expected] = [client.take(batch.length), direct.pipeline(...batch)];
      expect(comparable(batch, proxied, workload.varying), story).toEqual(
        comparable(batch, expected, workload.varying),
      );
    };

    for (let count = 0; count < FAULTS_PER_RUN; count++) {
      compare(workload.data, 'data');
      const [name, isOver] = beginFault(cluster, random);
      const endMs = world.nowMs + 20_000;
      for (let after = 0; after < 3; after += after > 0 || isOver() ? 1 : 0) {
        compare(workload.batch(), `fault ${count}: ${name}`, random.integer(3));
        expect(world.nowMs, name).toBeLessThan(endMs);
      }
      cluster.untilDurable();
    }

    const keys = (direct.call('keys *') as string[]).sort();
    expect((client.call('keys *') as string[]).sort()).toEqual(keys);
    compare(
      [
        ['dbsize'],
        ...TAGS.flatMap((tag) => ['log', 'moved'].map((list) => ['lrange', tag + list, '0', '-1'])),
      ],
      'end',
    );
    const digestAt = (key: string): TestReply =>
      world.call(cluster.ownerOf(key), 'DEBUG', 'DIGEST-VALUE', key) as TestReply;
    expect(keys.map(digestAt)).toEqual(keys.map((key) => plain.call('plain', 'DEBUG', 'DIGEST-VALUE', key)));
    expect(cluster.proxy.counters.unknownOutcomes).toBe(0);
  },
);
