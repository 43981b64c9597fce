/** Draws a topology and its mistakes, asks for the verdict, writes, kills the master or its host, and compares. */
import type { Status, Verdict } from '../../../src/operations/monitoring/model/status.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { flawsOfWording } from '../../support/status-wording.js';
import { Bench, TIMEOUT_MS, type Layout } from './bench.js';
import { MISTAKES, OVERLOADS, RIVALS } from './mistakes.js';

export interface Case {
  readonly seed: number;
  readonly layout: Layout;
  readonly mistakes: readonly { readonly name: string; readonly at: readonly string[] }[];
  readonly victim: 'process' | 'host';
}

export interface Outcome {
  readonly tookWrites: boolean;
  /** The same for a client that ignores the suspicions of the sentinels. */
  readonly tookDirectWrites: boolean;
  /** The address of the new master. */
  readonly winner: string | null;
  readonly winnerTookWrites: boolean;
  readonly hasLostData: boolean;
}

export interface Result {
  readonly status: Status;
  /** Null if no member of the group could be read. */
  readonly verdict: Verdict | null;
  readonly outcome: Outcome;
}

/** Longer than the silence after which the verdict holds a link to be cut. */
const SETTLING_MS = 5000;
const FAILOVER_LIMIT_MS = 9000;
const LOOK_MS = 250;
const KNOWN = { ...MISTAKES, ...OVERLOADS, ...RIVALS };

export function drawCase(seed: number): Case {
  const random = new SeededRandom(`verdict ${seed}`);
  const pick = <Item>(items: readonly Item[]): Item => items[random.integer(items.length)];
  const mode = pick(['sentinel', 'sentinel', 'cluster'] as const);
  const isDurable = random.chance(0.3);
  const layout: Layout = {
    mode,
    isDurable,
    isFast: random.chance(0.3),
    replicas: pick(isDurable ? [2, 2, 3] : [1, 2, 2, 3]),
    voters: pick(mode === 'sentinel' ? [1, 2, 3, 3, 3, 3, 5] : [3, 3, 4, 5]),
    login: pick(['none', 'password', 'users']),
    hosts: pick([null, null, null, null, 1, 2, 3, 3]),
  };
  const { servers, voters } = new Bench(layout, seed);
  const members = { master: servers.slice(0, 1), replicas: servers.slice(1), servers, voters };
  const fitting = Object.keys(MISTAKES).filter((name) => MISTAKES[name].fits?.(layout) ?? true);
  const names = new Set(Array.from({ length: pick([0, 1, 1, 1, 2, 2, 2, 3, 3, 3]) }, () => pick(fitting)));
  const mistakes = [...names].map((name) => {
    const all = members[MISTAKES[name].at];
    return {
      name,
      at: random.chance(0.3) ? all : [...new Set([pick(all), ...(random.chance(0.3) ? [pick(all)] : [])])],
    };
  });
  // Nothing survives the loss of the only host, and the verdict says so as advice.
  return { seed, layout, mistakes, victim: layout.hosts === 1 ? 'process' : pick(['process', 'host']) };
}

/** Starts the instances, writes the key `first`, and makes the mistakes. */
export function breakBench(bench: Bench, { mistakes }: Case): void {
  const { world } = bench;
  bench.start((member) =>
    mistakes.flatMap(({ name, at }) => {
      const { lines = [], sentinelLines = [] } = KNOWN[name];
      return member.startsWith('sentinel') ? sentinelLines : at.includes(member) ? lines : [];
    }),
  );
  world.untilHolds(() => bench.asClient('SET', 'first', '1') === 'OK');
  world.advance(50);
  // The operator logs in before any password changes.
  for (const name of bench.names) bench.call(name, 'PING');
  for (const { name, at } of mistakes) for (const member of at) KNOWN[name].make?.(bench, member);
  if (mistakes.length > 0) world.advance(SETTLING_MS);
}

export async function experiment(drawn: Case): Promise<Result> {
  const { seed, layout, victim } = drawn;
  const bench = new Bench(layout, seed);
  const { world } = bench;
  breakBench(bench, drawn);
  const status = await bench.status();
  const group = status.groups.find(({ name }) => layout.mode === 'sentinel' || name.startsWith('0-'));
  const tookWrites = bench.asClient('SET', 'last', '1') === 'OK';
  const tookDirectWrites = tookWrites || bench.takesDirectWrite();
  world.advance(50);
  const master = bench.names.find((name) => bench.addressOf(name) === group?.master) ?? bench.servers[0];
  if (victim === 'host') bench.hostOf(master).powerLoss();
  else if (world.member(master).isRunning) world.kill(master);

  // A new master that fails its clients may be replaced in turn. The verdict is about the first one.
  let winner: string | null = null;
  let winnerTookWrites = false;
  const takesWrite = (): boolean => bench.master === winner && bench.asClient('SET', 'after', '1') === 'OK';
  for (const endMs = world.nowMs + FAILOVER_LIMIT_MS; !winnerTookWrites && world.nowMs < endMs;) {
    world.advance(LOOK_MS);
    if (bench.master !== master) winner ??= bench.master;
    winnerTookWrites = winner !== null && takesWrite();
  }
  if (winnerTookWrites) {
    // The voters may turn against the new master.
    world.advance(2 * TIMEOUT_MS);
    winnerTookWrites = takesWrite();
  }
  const keys = tookWrites ? ['first', 'last'] : ['first'];
  const hasLostData = winnerTookWrites && keys.some((key) => bench.asClient('EXISTS', key) === 0);
  const address = winner === null ? null : bench.addressOf(winner);
  return {
    status,
    verdict: group?.verdict ?? null,
    outcome: { tookWrites, tookDirectWrites, winner: address, winnerTookWrites, hasLostData },
  };
}

/** The causes must stand for all findings, and their commands must need no editing. */
function* faultsOfCauses({ findings, causes, health }: Status): Iterable<string> {
  for (const { code } of findings)
    if (!causes.some(({ codes }) => codes.includes(code))) yield `no cause stands for ${code}`;
  if ((causes.at(0)?.severity ?? 'advice') !== (health === 'healthy' ? 'advice' : health))
    yield 'the first cause has another severity than the group';
  for (const command of causes.flatMap(({ commands }) => commands))
    if (/[A-Z]+_[A-Z]+|\b(PASSWORD|MORE|HOST|RULES)\b/.test(command)) yield `"${command}" cannot be pasted`;
}

/** The ways in which the verdict and the outcome contradict each other. */
export function* contradictions(
  { victim, mistakes }: Case,
  { status, verdict, outcome }: Result,
): Iterable<string> {
  const { tookWrites, winner, winnerTookWrites, hasLostData } = outcome;
  const isGood = winnerTookWrites && !hasLostData;
  yield* faultsOfCauses(status);
  yield* flawsOfWording(status);
  if (verdict === null) {
    const isRefused = status.findings.some(({ code }) => code === 'unchecked');
    if (status.health !== (isRefused ? 'at-risk' : 'down'))
      yield `there is no verdict, and the health is ${status.health}`;
    return;
  }
  if (verdict.health === 'healthy' && !(tookWrites && isGood)) yield 'healthy, but clients have failed';
  if (verdict.health !== 'healthy' && status.health === 'healthy') yield 'no finding tells of the verdict';
  // A verdict that admits a doubt claims nothing. Only a mistake may be the cause of a doubt.
  if (
    status.findings.some(
      ({ code, title }) => code === 'unchecked' && verdict.unchecked.some((text) => title.endsWith(text)),
    )
  ) {
    if (mistakes.length === 0) yield 'a doubt without a mistake';
    return;
  }
  // The verdict may say itself that only some clients can write.
  const isAvoided = verdict.risks.some((text) => text.includes('clients that check this'));
  if ((verdict.outage === null) !== (isAvoided ? outcome.tookDirectWrites : tookWrites))
    yield tookWrites ? 'an outage, but a write worked' : 'no outage, but a write failed';
  // During an outage the verdict does not look at hosts.
  if (victim === 'host' && verdict.outage !== null && verdict.successor !== null) return;
  const named =
    victim === 'host' ? verdict.successorsWithoutHost : [verdict.successor ?? [], verdict.rivals].flat();
  if (named.length === 0) {
    if (winner !== null) yield 'no successor, but a failover happened';
    return;
  }
  // With these risks the verdict says itself that the failover may not come to its end.
  const mayStall = verdict.risks.some((text) =>
    /min-replicas-to-acknowledge|from winning|one more failure/.test(text),
  );
  if (winner === null && !mayStall) yield 'a successor, but no failover happened';
  if (winner !== null && !named.includes(winner)) yield 'another replica took over';
  const risks = verdict.risks.filter((text) => victim === 'host' || !text.startsWith('if the host'));
  if (risks.length === 0 && winner !== null && !isGood)
    yield 'no risk, but the new master failed its clients';
  const isCertain = named.length === 1 && named[0] === verdict.successor && tookWrites;
  // These risks are about the time that a failover takes, and about the failure of another member.
  const harms = risks.filter((text) => !/failover-timeout|from winning|one more failure/.test(text));
  if (harms.length > 0 && isCertain && isGood) yield 'a risk, but all went well';
}
