/** Faults that need a large value or a full proxy. No plan is written for them: random seeds must find them with their shrunk knobs. */
import { CommandSequence } from '../../../src/proxy/links/command-sequence.js';
import { CommandSender } from '../../../src/proxy/links/command-sender.js';
import { ProxySession } from '../../../src/proxy/sessions/proxy-session.js';
import { NO_TAG } from '../../../src/base/resp/reply-tags.js';
import { ReplyTagger } from '../../../src/instance/sessions/reply-tagger.js';
import { drawDurablePlan } from '../../simulator/plan/draw-durable-plan.js';
import { withOperator } from '../../simulator/plan/families/index.js';
import { simulate, testMutationsWith, type Runner } from './mutation.js';
import { all, patch, type Patch } from './patch.js';

const SEEDS = 150;

const randomPlan = (seed: string) =>
  withOperator(drawDurablePlan('sentinel', seed, 'promised'), ['proxy', 'lost-replies', 'knobs']);

/** A PING that is sent while the session opens gets no sequence number. */
function uncountedPing(onSkipped?: (session: ProxySession, sequence: CommandSequence) => void): Patch[] {
  let opening: ProxySession | null = null;
  return all(
    patch(
      CommandSender,
      'ping',
      (original) =>
        function (this: CommandSender, onReply) {
          const session = this['session'];
          opening = session['phase'] === 'opening' ? session : null;
          original.call(this, onReply);
          opening = null;
        },
    ),
    patch(
      CommandSequence,
      'addInternal',
      (original) =>
        function (this: CommandSequence, lengthBytes) {
          if (opening === null) return original.call(this, lengthBytes);
          onSkipped?.(opening, this);
          return { clientCount: 0, tag: NO_TAG };
        },
    ),
  );
}

function uncountedPingWithoutChecks(): Patch[] {
  const skipped = new WeakMap<ProxySession, CommandSequence[]>();
  return all(
    uncountedPing((session, sequence) => skipped.set(session, [...(skipped.get(session) ?? []), sequence])),
    patch(ReplyTagger, 'beginCommand', () => () => undefined),
    // The proxy also compares the totals. They agree if the PING is counted last, and the replies stay shifted.
    patch(
      ProxySession,
      'readOutcome',
      (original) =>
        function (this: ProxySession, link, reply) {
          for (const sequence of skipped.get(this)?.splice(0) ?? []) sequence.addInternal(0);
          return original.call(this, link, reply);
        },
    ),
  );
}

/** Without this knob hardly any value is too large for the proxy, so such a seed is not worth its time. */
const simulateIfShrunk: Runner<ReturnType<typeof randomPlan>> = (plan) =>
  plan.knobs?.proxyClientBytes === undefined ? null : simulate(plan);

testMutationsWith(simulateIfShrunk, [
  {
    name: 'the proxy does not count a PING while a session opens, and nothing verifies the replies',
    apply: uncountedPingWithoutChecks,
    plan: randomPlan,
    timings: SEEDS,
    rules: ['own-replies', 'true-replies'],
  },
  {
    name: 'the proxy does not count a PING while a session opens, and detects the mismatch',
    apply: () => uncountedPing(),
    plan: randomPlan,
    timings: SEEDS,
    rules: ['reply-tags'],
  },
]);
