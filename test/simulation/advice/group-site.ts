/** Groups of `vedette serve`, with shards and without, after random faults and mistakes. */
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import { MISTAKES } from '../../simulator/serve/mistakes.js';
import { PASSWORD, ServedWorld, type ServedOptions } from '../../simulator/serve/served-world.js';
import { call, connect, formed } from '../../support/served-calls.js';
import { statusAt } from '../verdict/served-experiment.js';
import type { Site } from './operator.js';

const MIB = 1024 * 1024;
/** Longer than a failover, and than the members need to name a loss. */
const SETTLING_MS = 9000;
const KEYS = Array.from({ length: 12 }, (_, index) => `session:${index}`);

const SHAPES = {
  three: { members: [...'abc'] },
  witness: { members: [...'ab'], witnesses: ['c'] },
  five: { members: [...'abcde'] },
  'two shards': { members: [...'abc'], shardCount: 2 },
  'three shards': { members: [...'abc'], shardCount: 3 },
  'spread shards': { members: [...'abcde'], shardCount: 2 },
} satisfies Record<string, ServedOptions>;

/** @param lost the machines that the operator can only start with a new disk */
type Fault = (world: ServedWorld, host: string, lost: Set<string>) => unknown;

const FAULTS = {
  kill: (world, host) => world.kill(host),
  'power loss': (world, host) => world.losePower(host),
  'new disk': (world, host) => {
    world.loseDisk(host);
    world.start(host);
  },
  'lost machine': (world, host, lost) => {
    world.loseDisk(host);
    lost.add(host);
  },
  partition: (world, host) => {
    const others = [...world.machines.keys()].filter((other) => other !== host);
    world.virtualWorld.network.partition([host], others);
  },
  'full disk': (world, host) => MISTAKES['full disk'](world, host),
  'other list': (world, host) => {
    const { options } = world.machine(host);
    const other = options.members.find((each) => each !== host)!;
    world.virtualWorld.host('typo');
    world.kill(host);
    world.start(host, {
      ...options,
      members: options.members.map((each) => (each === other ? 'typo' : each)),
    });
  },
  // The others are told that this member has been replaced, and its successor never starts.
  unlisted: (world, host) => {
    const successor = world.virtualWorld.host(`${host}2`).name;
    const replaced = (hosts: readonly string[] = []): string[] =>
      hosts.map((each) => (each === host ? successor : each));
    for (const [other, { options }] of [...world.machines].filter(
      ([name]) => name !== host && world.isRunning(name),
    )) {
      world.kill(other);
      world.start(other, {
        ...options,
        members: replaced(options.members),
        witnesses: replaced(options.witnesses),
      });
    }
  },
  'full memory': (world) => {
    const ask = connect(world, 'a', 6379, 3000);
    ask('AUTH', PASSWORD);
    // This shard evicts its own sessions, and then refuses writes. The other shards keep theirs.
    for (const bytes of [200_000, 5000]) {
      let reply = ask('RPUSH', '{a}queue', 'x');
      for (let count = 0; count < 60 && typeof reply === 'number'; count++)
        reply = ask('RPUSH', '{a}queue', 'x'.repeat(bytes));
    }
    ask(
      'EVAL',
      "redis.call('DEL', KEYS[2]) redis.call('SETRANGE', KEYS[2], 500000, 'x')",
      '2',
      '{a}queue',
      '{a}large',
    );
  },
} satisfies Record<string, Fault>;

export interface GroupCase {
  readonly seed: number;
  readonly shape: keyof typeof SHAPES;
  readonly faults: readonly (readonly [fault: keyof typeof FAULTS, host: string])[];
  /** Before the faults with these indexes a client writes, and a minute passes. */
  readonly pauses?: readonly number[];
}

export function drawGroupCase(seed: number): GroupCase {
  const random = new SeededRandom(`advice ${seed}`);
  const pick = <Item>(items: readonly Item[]): Item => items[random.integer(items.length)];
  const shape = pick(Object.keys(SHAPES) as (keyof typeof SHAPES)[]);
  const { members, witnesses = [] }: ServedOptions = SHAPES[shape];
  const hosts = [...members, ...witnesses];
  const names = Object.keys(FAULTS) as (keyof typeof FAULTS)[];
  const faults = Array.from({ length: pick([1, 2, 2, 3]) }, () => {
    const [host] = hosts.splice(random.integer(hosts.length), 1);
    return [pick([...names, 'kill', 'new disk'] as const), host] as const;
  });
  return { seed, shape, faults };
}

export function groupSite({ seed, shape, faults, pauses = [] }: GroupCase): Site {
  const { shardCount }: ServedOptions = SHAPES[shape];
  const options = {
    ...SHAPES[shape],
    maxMemoryBytes: 5 * MIB * (shardCount ?? 1),
    directives: ['maxmemory-policy volatile-lru'],
  };
  const world = formed(options, new ServedWorld({ seed }));
  const hosts = [...world.machines.keys()];
  for (const key of KEYS) call(world, 'a', 'SETEX', key, '86400', 'x'.repeat(100_000));
  world.advance(2500);
  const lost = new Set<string>();
  for (const [index, [fault, host]] of faults.entries()) {
    if (pauses.includes(index)) {
      world.advance(60_000);
      const ask = connect(world, host, 6379, 3000);
      ask('AUTH', PASSWORD);
      ask('INCR', 'n');
    }
    FAULTS[fault](world, host, lost);
  }
  world.advance(SETTLING_MS);
  const shards =
    shardCount === undefined ? [undefined] : Array.from({ length: shardCount }, (_, index) => index + 1);
  const start = (host: string): boolean => !world.isRunning(host) && (world.start(host), true);
  let shown: Status | null = null;
  return {
    world: world.virtualWorld,
    password: PASSWORD,
    status: async () => {
      // Without any member the status knows nothing, so the operator starts one.
      if (!hosts.some((host) => world.isRunning(host)))
        world.start(hosts.find((host) => !lost.has(host)) ?? hosts[0]);
      shown = await statusAt(
        world,
        hosts.find((host) => world.isRunning(host))!,
      );
      return shown;
    },
    perform: ({ kind, targets }) =>
      targets
        .filter((host) => hosts.includes(host))
        .map((host) => {
          if (kind === 'start') return !lost.has(host) && start(host);
          if (kind === 'start-empty') return lost.delete(host) && start(host);
          if (kind === 'stop') lost.add(host);
          world.terminate(host);
          // A member that the group still needs waits, until a second signal stops it.
          if (!world.holdsWithin(() => !world.isRunning(host), 5000)) world.kill(host);
          if (kind === 'restart')
            world.start(host, { ...world.machine(host).options, ...advisedList(shown) });
          return true;
        })
        .includes(true),
    keys: () => {
      const servers = hosts.flatMap((host) => shards.flatMap((shard) => world.serverOf(host, shard) ?? []));
      return new Set(
        KEYS.filter((key) => servers.some(({ server }) => server.keyspace.databases[0].exists(key))),
      );
    },
  };
}

/** The member list that the status tells the operator to restart with, if any. */
function advisedList(status: Status | null): Partial<ServedOptions> {
  const text = status?.causes.flatMap(({ advice }) => advice).join('\n') ?? '';
  const match = /restart .* with --members ([\w,]+)(?: --witness (\w+))?/.exec(text);
  return match === null ? {} : { members: match[1].split(','), witnesses: match.slice(2).filter(Boolean) };
}
