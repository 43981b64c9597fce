/**
 * A subscriber of the proxy gets every message, or its connection ends.
 *
 * - With durable servers a connection gets each message once and in order whose PUBLISH or SPUBLISH was sent after
 *   its confirmations, and was answered. So it gets the events of answered writes, and the expiry of their keys. A connection that
 *   ends may lack its last messages, but none before those that it has got. Only messages that overlap an excused loss of writes are exempt.
 * - The proxy never closes a subscriber of durable servers in a plan whose subscribers stay.
 */
import { finalMasters } from '../run/final-masters.js';
import type { Excuse } from '../run/loss-windows.js';
import type { Scene } from '../run/scene.js';
import { EVENT_KEY, MAX_TTL_MS, NEWS, type Publication } from '../workload/publishing-client.js';
import { missingIn, type Series, type Subscription } from '../workload/subscribing-client.js';

/** A master has removed an expired key after this time. */
const EXPIRY_MS = MAX_TTL_MS + 1000;

export function checkEachMessageOnce(scene: Scene): void {
  const { plan } = scene;
  const publications: Publication[] = [];
  const subscriptions: Subscription[] = [];
  scene.on('published', (publication) => publications.push(publication));
  scene.on('subscribing', (subscription) => subscriptions.push(subscription));
  const mustExpire = watchExpiry(scene);
  scene.on('subscriber-closed', (name) => {
    const isPlain = plan.kind !== 'serve' && (plan.durability?.acknowledgements ?? 0) === 0;
    if (!isPlain && plan.subscribers === 'stay')
      scene.violate('proxy-errors', `the proxy has disconnected ${name}`);
    else scene.emit('counted', 'subscribers that the proxy has closed');
  });
  scene.on('settled', () => {
    for (const excuse of publications.map(judgeOf(scene)))
      scene.emit('counted', excuse === null ? 'messages checked' : `messages excused: ${excuse}`);
    const guaranteed = guaranteedAmong(scene, publications);
    const numbers = new Set(guaranteed.map(({ number }) => number));
    for (const subscription of subscriptions) {
      for (const whole of subscription.series) {
        const series = { ...whole, numbers: whole.numbers.filter((number) => numbers.has(number)) };
        const due = series.name.endsWith('expired') ? guaranteed.filter(mustExpire) : guaranteed;
        const problem = findDisorder(series) ?? findGap(series, subscription, due);
        if (problem !== null) scene.violate('each-message-once', `${series.name}: ${problem}`);
      }
    }
  });
}

/** The publications that a subscriber must get once and in order. */
export function guaranteedAmong(scene: Scene, publications: readonly Publication[]): Publication[] {
  const excuseOf = judgeOf(scene);
  return publications.filter((each) => excuseOf(each) === null);
}

function judgeOf({ plan, lossWindows }: Scene): (publication: Publication) => Excuse | null {
  const needed = plan.durability?.acknowledgements ?? 0;
  const hasPlainShard = plan.kind === 'cluster' && plan.topology.replicas.some((count) => count < needed);
  const excuseOf = lossWindows.judge();
  return ({ topic, sentMs, repliedAtMs }) => {
    // PUBLISH may go to any shard. The other topics have their slots in durable ones.
    if (hasPlainShard && topic === NEWS) return 'asynchronous replication';
    return excuseOf({ sentMs, repliedAtMs: repliedAtMs + (topic.endsWith(EVENT_KEY) ? EXPIRY_MS : 0) });
  };
}

/** As in Redis, DEBUG RELOAD drops expired keys without an event, and a master whose clock was set back keeps them. */
function watchExpiry(scene: Scene): (publication: Publication) => boolean {
  let reloadedMs = -Infinity;
  let hasClockJumped = false;
  scene.on('fault', (fault) => {
    if (fault.kind === 'command' && fault.args.includes('RELOAD')) reloadedMs = scene.nowMs;
    hasClockJumped ||= fault.kind === 'clock-jump';
  });
  const isKept = (key: string): boolean =>
    finalMasters(scene).some(({ service }) => service.server.keyspace.databases[0].exists(key));
  return ({ topic, number, sentMs }) =>
    sentMs > reloadedMs && !(hasClockJumped && isKept(`${topic}${number}`));
}

function findDisorder({ numbers, isOrdered }: Series): string | null {
  const seen = new Set<number>();
  for (const [at, number] of numbers.entries()) {
    if (seen.has(number)) return `${number} came twice`;
    if (isOrdered && number < numbers[at - 1]) return `${number} came after ${numbers[at - 1]}`;
    seen.add(number);
  }
  return null;
}

function findGap(
  series: Series,
  subscription: Subscription,
  publications: readonly Publication[],
): string | null {
  const first = missingIn(series, subscription, publications).at(0);
  if (first === undefined) return null;
  if (!subscription.isClosed) return `${first} is missing, and the connection is open`;
  const last = series.numbers.at(-1) ?? 0;
  return series.isOrdered && first < last ? `${first} is missing, although ${last} has come` : null;
}
