/**
 * Sends random sequences through a proxy whose links break at random bytes, and then directly. The replies and the data must agree,
 * or differ as the manual says.
 */
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startProxy } from '../../../src/index.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { between, oneOf } from '../../simulator/plan/draw.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { SEED } from '../../support/fixed-seeds.js';
import { oracleEngine, ORACLES } from '../../support/oracles.js';
import { needs } from '../../support/programs.js';
import { CLOSED, RawClient } from '../../support/raw-client.js';
import { ErrorReply, type TestReply } from '../../support/resp.js';
import { SessionWorld } from '../../support/session-world.js';
import { BreakingRelay } from './random/breaking-relay.js';
import { LARGE_BYTES, Sequences, USER, type Sequence, type Step } from './random/sequences.js';

/** The environment can ask for more runs: `PROXY_RUNS=5000`. */
const RUNS = Number(process.env.PROXY_RUNS ?? 60);
/** The commands of the sequences whose effect a session does not know. */
const NOT_REPLICATED = /^(?:nonsense|config|script|function|acl|pubsub|object|pfselftest|hotkeys)$/;

interface Run {
  /** The replies of each step that was answered. */
  readonly replies: ReadonlyMap<Step, TestReply[]>;
  readonly isClosed: boolean;
  readonly digest: TestReply;
}

function isMessage(reply: TestReply): boolean {
  const items =
    typeof reply === 'object' && reply !== null && 'push' in reply && !Array.isArray(reply) ? reply.push : [];
  return Array.isArray(items) && items[0] === 'invalidate';
}

function hasCode(replies: readonly TestReply[] | undefined, code: string): boolean {
  return replies?.[0] instanceof ErrorReply && replies[0].text.startsWith(code);
}

/** @param skipped these steps have no effect */
async function run(
  port: number,
  admin: RawClient,
  sequence: Sequence,
  skipped: ReadonlySet<Step> = new Set(),
): Promise<Run> {
  await admin.pipeline('FLUSHALL', 'SCRIPT FLUSH', 'FUNCTION FLUSH');
  const client = new RawClient(port);
  // A reply that never comes would hide its sequence behind the test's time limit.
  client.socket.setTimeout(30_000, () => client.close());
  const replies = new Map<Step, TestReply[]>();
  // An unknown command makes the EXEC after it fail.
  const commandsOf = (step: Step) => {
    if (!skipped.has(step)) return [step.words];
    return step.words[0] === 'exec' ? [['nonsense'], step.words] : [['ping']];
  };
  try {
    for (const batch of sequence) {
      client.send(...batch.flatMap(commandsOf));
      for (const step of batch) {
        const own: TestReply[] = [];
        for (let extra = commandsOf(step).length - 1; extra > 0;)
          if (!isMessage(await client.next())) extra--;
        while (own.length < step.replies && !(own[0] instanceof ErrorReply)) {
          const reply = await client.next();
          if (reply === CLOSED) return { replies, isClosed: true, digest: null };
          if (!isMessage(reply)) own.push(reply);
        }
        replies.set(step, own);
      }
    }
    return { replies, isClosed: false, digest: await admin.call('DEBUG DIGEST') };
  } finally {
    client.close();
  }
}

/** The sets of steps that may not have run: of the unknown ones of a batch the last few, and each EXEC that has lost its WATCH. */
function waysToSkip(sequence: Sequence, { replies }: Run): Set<Step>[] {
  const steps = sequence.flat();
  const watches = steps.findIndex(({ words }) => words[0] === 'watch');
  const aborted = steps.filter(
    (step, at) => watches >= 0 && at > watches && step.words[0] === 'exec' && replies.get(step)?.[0] === null,
  );
  let ways = [aborted];
  for (const batch of sequence) {
    const unknown = batch.filter((step) => hasCode(replies.get(step), 'UNCONFIRMED'));
    ways = ways.flatMap((way) =>
      Array.from({ length: unknown.length + 1 }, (_, from) => [...way, ...unknown.slice(from)]),
    );
  }
  return ways.map((way) => new Set(way));
}

/** The parts of a run that must be equal. In a batch with an unknown outcome, reads were sent again after writes. */
function comparable(
  sequence: Sequence,
  proxied: Run,
  { replies, digest }: Run,
  skipped: ReadonlySet<Step>,
): unknown[] {
  const isCertain = (batch: readonly Step[]): boolean =>
    !batch.some((step) => hasCode(proxied.replies.get(step), 'UNCONFIRMED'));
  let queuesVarying = false;
  const parts = sequence.flatMap((batch) =>
    batch.flatMap((step) => {
      // The reply of a queued command is a part of the reply to EXEC.
      const isVarying = step.varies || (step.words[0] === 'exec' && queuesVarying);
      queuesVarying = step.words[0] !== 'multi' && (queuesVarying || step.varies);
      if (!isCertain(batch) || skipped.has(step) || !proxied.replies.has(step)) return [];
      const own = replies.get(step);
      return [[step.words.join(' '), isVarying ? hasCode(own, '') : own]];
    }),
  );
  return [...parts, proxied.isClosed ? null : digest];
}

test.each(['vedette', ...ORACLES] as const)(
  'random commands through broken links to %s',
  { timeout: 600_000 },
  async (engine) => {
    if (engine !== 'vedette') needs(engine);
    const group = await startSentinelTopology(createNodePlatform(), {
      servers: [engine === 'vedette' ? engine : oracleEngine(engine)],
      sentinels: ['vedette'],
      downAfterMs: 60_000,
      serverDirectives: ['save ""', 'enable-debug-command yes', `user ${USER.join(' ')}`],
    });
    onTestFinished(() => group.close());
    const { port } = group.servers[0].address;
    const relay = new BreakingRelay(port);
    const relayAddress = { host: '127.0.0.1', port: await relay.listen() };
    onTestFinished(() => relay.close());
    const proxy = await startProxy({
      sentinels: [group.sentinels[0].address],
      name: group.masterName,
      addressMap: (announced) => (announced.port === port ? relayAddress : undefined),
      maxClientBytes: LARGE_BYTES / 3,
      maxWaitMs: 20_000,
      shutdownTimeoutMs: 0,
    });
    onTestFinished(() => proxy.stop());
    const admin = new RawClient(port);
    const random = new SeededRandom(`${SEED} ${engine}`);
    const sequences = new Sequences(
      new SessionWorld().start('a', null).service('a').server.commands.all(),
      random,
    );
    expect(sequences.table.length).toBeGreaterThan(200);
    let [breakCount, closedCount] = [0, 0];

    for (let number = 0; number < RUNS; number++) {
      const sequence = sequences.draw();
      const names = sequence.flat().map(({ words }) => words.join(' '));
      relay.breaks = Array.from({ length: between(random, 0, 3) }, () => {
        const direction = oneOf(random, ['commands', 'replies'] as const);
        return { direction, afterBytes: random.integer(direction === 'commands' ? 1200 : 700) };
      });
      const story = `run ${number}, ${JSON.stringify(relay.breaks)}:\n${sequence.map((batch) => batch.map(({ words }) => words.join(' ')).join(' | ')).join('\n')}\n`;
      const plannedCount = relay.breaks.length;
      const proxied = await run(proxy.port, admin, sequence);
      const brokenCount = plannedCount - relay.breaks.length;
      breakCount += brokenCount;
      relay.breaks = [];

      if (proxied.isClosed) {
        // A subscriber may have missed messages. Only Vedette can tell the proxy that it has not dropped a tracking client itself.
        const droppable = engine === 'vedette' ? /subscribe/ : /subscribe|tracking on/;
        const mayBeDropped = names.some((name) => droppable.test(name));
        const mayDoubtState = /multi(?:(?!exec).)*\|(?:select|auth|hello|client (?:setname|no-evict))/.test(
          names.join('|'),
        );
        expect(
          brokenCount > 0 &&
            (mayBeDropped || mayDoubtState || names.some((name) => name.startsWith('setrange large'))),
          story,
        ).toBe(true);
        closedCount++;
      }
      const hasUnknown = [...proxied.replies.values()].some((replies) => hasCode(replies, 'UNCONFIRMED'));
      const hasSession =
        engine === 'vedette' &&
        !sequence
          .flat()
          .some(({ words }) => NOT_REPLICATED.test(words[0]) || /^(?:auth|hello|reset)$/.test(words[0]));
      if (brokenCount === 0 || hasSession) expect(hasUnknown, story).toBe(false);

      let pair: unknown[][] = [];
      for (const skipped of brokenCount === 0 ? [new Set<Step>()] : waysToSkip(sequence, proxied)) {
        const direct = await run(port, admin, sequence, skipped);
        expect(direct.isClosed, story).toBe(false);
        pair = [proxied, direct].map((each) => comparable(sequence, proxied, each, skipped));
        if (isDeepStrictEqual(pair[0], pair[1])) break;
      }
      expect(pair[0], story).toEqual(pair[1]);
    }
    expect(breakCount).toBeGreaterThan(RUNS / 2);
    expect(closedCount).toBeLessThan(RUNS / 4);
  },
);
