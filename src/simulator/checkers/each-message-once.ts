/**
 * A subscriber of the proxy gets every message, or its connection ends.
 *
 * - If all servers keep acknowledged writes, a connection gets each message once and in order whose PUBLISH or SPUBLISH was sent after
 *   its confirmations, and was answered. So it gets the events of answered writes, and the expiry of their keys. A connection that
 *   ends may lack its last messages, but none before those that it has got.
 * - The proxy closes a subscriber only before durable servers, and never in a plan whose subscribers stay.
 */
import type { Scene } from '../run/scene.js';
import type { Publication } from '../workload/publishing-client.js';
import { missingIn, type Series, type Subscription } from '../workload/subscribing-client.js';
import { keepsAllWrites } from './each-command-once.js';

export function checkEachMessageOnce(scene: Scene): void {
  const { plan } = scene;
  const publications: Publication[] = [];
  const subscriptions: Subscription[] = [];
  scene.on('published', (publication) => publications.push(publication));
  scene.on('subscribing', (subscription) => subscriptions.push(subscription));
  scene.on('subscriber-closed', (name) => {
    const isPlain = plan.kind !== 'serve' && (plan.durability?.acknowledgements ?? 0) === 0;
    if (isPlain || plan.subscribers === 'stay')
      scene.violate('proxy-errors', `the proxy has disconnected ${name}`);
    else scene.emit('counted', 'subscribers that the proxy has closed');
  });
  scene.on('settled', () => {
    if (!keepsAllMessages(scene)) return;
    for (const subscription of subscriptions) {
      if (!subscription.isClosed) scene.emit('counted', 'subscribers that must have all messages');
      for (const series of subscription.series) {
        const problem = findDisorder(series) ?? findGap(series, subscription, publications);
        if (problem !== null) scene.violate('each-message-once', `${series.name}: ${problem}`);
      }
    }
  });
}

export function keepsAllMessages(scene: Scene): boolean {
  const { plan } = scene;
  const needed = plan.durability?.acknowledgements ?? 0;
  const hasPlainShard = plan.kind === 'cluster' && plan.topology.replicas.some((count) => count < needed);
  return keepsAllWrites(scene) && !hasPlainShard;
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
