/** The steps of a failover that Redis and Valkey reveal: a sentinel's events, and changes in a node's view. Pure. */
import { formatAddress } from '../../client/address.js';
import type { NodeView } from '../../client/cluster-nodes.js';
import type { HistoryStep } from '../../failover/history.js';
import type { ClusterView } from '../reading/reading.js';

type Sign = Omit<HistoryStep, 'timeMs'>;

/** The events with their steps. `%` stands for the replica. */
export const SENTINEL_STEPS: ReadonlyMap<string, readonly [event: string, text: string]> = new Map([
  ['+sdown', ['suspected', 'the master does not answer']],
  ['-sdown', ['cleared', 'the master answers again']],
  ['+odown', ['confirmed', 'enough sentinels agree that it is down']],
  ['+try-failover', ['attempt-started', 'begins an attempt']],
  ['+elected-leader', ['elected', 'wins the election']],
  ['+selected-slave', ['replica-chosen', 'chooses %']],
  ['+promoted-slave', ['promoted', '% is a master']],
  ['+switch-master', ['switched', 'sends clients to %']],
  ['+failover-end', ['ended', 'the failover is complete']],
  ['-failover-abort-not-elected', ['aborted', 'gives up: too few votes']],
  ['-failover-abort-no-good-slave', ['aborted', 'gives up: no replica is eligible']],
  ['-failover-abort-slave-timeout', ['aborted', 'gives up: the replica did not take over']],
]);

export function stepOfMessage(channel: string, payload: string): Sign | null {
  const [event, text] = SENTINEL_STEPS.get(channel) ?? [];
  if (event === undefined || text === undefined) return null;
  const words = payload.split(' ');
  const addressAt = (index: number): string =>
    formatAddress({ host: words[index] ?? '', port: Number(words[index + 1]) });
  const step = (name: string, master: string, replica: string): Sign => ({
    name,
    master,
    replica,
    event,
    text: text.replace('%', () => replica),
  });
  if (event === 'switched') return step(words[0], addressAt(1), addressAt(3));
  if (text.includes('%')) return step(words[5] ?? '', addressAt(6), addressAt(2));
  return words[0] === 'master' ? step(words[1] ?? '', addressAt(2), '') : null;
}

export function* stepsBetween(before: ClusterView, after: ClusterView): Iterable<Sign> {
  const addressOf = ({ address }: NodeView): string => (address === null ? '' : formatAddress(address));
  for (const node of after.nodes.values()) {
    const was = before.nodes.get(node.id);
    if (was === undefined || node.slots.length === 0) continue;
    const former = before.nodes.get(was.masterId ?? '');
    const about = { name: node.id, master: addressOf(node), replica: '' };
    const gains = (flag: string): boolean => node.flags.has(flag) && !was.flags.has(flag);
    const isFailing = ({ flags }: NodeView): boolean => flags.has('fail') || flags.has('fail?');
    if (isFailing(node) && !isFailing(was))
      yield { ...about, event: 'suspected', text: 'the master does not answer' };
    if (gains('fail')) yield { ...about, event: 'confirmed', text: 'most masters agree that it is down' };
    if (isFailing(was) && !isFailing(node))
      yield { ...about, event: 'cleared', text: 'the master answers again' };
    if (former === undefined) continue;
    yield {
      name: former.id,
      master: addressOf(former),
      replica: about.master,
      event: 'switched',
      text: `sends clients to ${about.master}`,
    };
  }
}
