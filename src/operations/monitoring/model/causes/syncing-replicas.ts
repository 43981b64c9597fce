/** The causes that are replicas which are loading or in a full resynchronization. A restart would start that again. Pure. */
import type { AssessmentContext } from '../findings/rule.js';
import { advice } from '../advice/step.js';
import { isGettingData } from '../replica-ranking-inputs.js';
import type { CauseDraft } from './root-cause-draft.js';

/** Each syncing replica replaces the finding about its link, so that the same references lead to it. */
export function withSyncingReplicas(
  drafts: readonly CauseDraft[],
  { groups }: AssessmentContext,
): CauseDraft[] {
  const replicas = groups.flatMap(({ replicas, verdict }) =>
    verdict.outage === null ? replicas.filter(isGettingData) : [],
  );
  const isLinkOf = (address: string, { code, severity, members }: CauseDraft): boolean =>
    code === 'broken-replication' && severity === 'advice' && members.includes(address);
  const syncing = replicas.map(({ address, info }): CauseDraft => ({
    code: 'broken-replication',
    codes: drafts.some((draft) => isLinkOf(address, draft)) ? ['broken-replication'] : [],
    severity: 'advice',
    title: `A replica is ${info.get('master_sync_in_progress') === '1' ? 'copying the' : 'loading its'} data`,
    members: [address],
    reason: 'It is not in sync until that has finished.',
    commands: [advice('Wait, and check again. If it keeps starting over, see its log for the cause.')],
  }));
  return [...syncing, ...drafts.filter((draft) => !replicas.some(({ address }) => isLinkOf(address, draft)))];
}
