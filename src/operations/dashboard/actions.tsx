/** Sends the actions of the buttons, and keeps the error of a failed one in view until it is resolved. */
import { useEffect, useState } from 'preact/hooks';
import type { Status } from '../monitoring/model/status.js';
import type { LabState } from '../monitoring/web/dashboard-messages.js';
import type { Act } from './lab.js';
import { requestText } from './requests.js';

/** A restart replies only when its server has loaded the data. */
const ACTION_TIMEOUT_MS = 60_000;

interface Failure {
  readonly text: string;
  readonly member: string;
  readonly situation: string;
}

/** A failure is resolved by an action that succeeds, by a change of what it concerned, and by the end of a lost connection. */
export function useActions(status: Status | null, lab: LabState | null, isStale: boolean) {
  const [failure, setFailure] = useState<Failure | null>(null);
  const situationOf = (member: string): string =>
    JSON.stringify(
      member === ''
        ? [lab?.isLoaded, status?.health === 'down']
        : lab?.processes.find(({ name }) => name === member),
    );
  const isResolved = failure !== null && failure.situation !== situationOf(failure.member);
  useEffect(() => void (isResolved && setFailure(null)), [isResolved]);
  useEffect(() => void (isStale || setFailure(null)), [isStale]);
  const act: Act = (action, member = '') =>
    void requestText(`lab/${action}?member=${encodeURIComponent(member)}`, 'POST', ACTION_TIMEOUT_MS).then(
      () => setFailure(null),
      ({ message }: Error) => setFailure({ text: message, member, situation: situationOf(member) }),
    );
  const notice = failure !== null && (
    <p class="card down tone failure" role="alert">
      {failure.text} <button onClick={() => setFailure(null)}>Dismiss</button>
    </p>
  );
  return { act, notice };
}
