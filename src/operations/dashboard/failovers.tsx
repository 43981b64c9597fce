/** The latest failover as a timeline that grows, and the earlier ones folded below it. */
import { STEPS } from '../../failover/steps.js';
import { formatDuration } from '../monitoring/format.js';
import { joinedSteps, titleOf, type Failover } from '../monitoring/history/failovers.js';

/** @param named calls the members in a text by their names */
export function Failovers({
  failovers,
  named,
}: {
  failovers: readonly Failover[];
  named: (text: string) => string;
}) {
  return (
    <>
      <h2>Failovers</h2>
      {failovers.length === 0 && <p class="quiet">None so far.</p>}
      {failovers.toReversed().map((failover, index) => (
        <details
          key={`${failover.master} ${failover.startMs}`}
          class={`card ${failover.outcome}`}
          open={index === 0}
        >
          <summary>
            <b>{named(titleOf(failover))}</b>{' '}
            <span class="quiet">{new Date(failover.startMs).toLocaleString()}</span>
            <div class="phases">
              {failover.phases.map(({ phase, ms }) => (
                <span class={phase} style={{ flexGrow: ms }} />
              ))}
            </div>
            {failover.phases.map(({ phase, ms }) => (
              <span class={`${phase} tone`}>
                {phase}&nbsp;{formatDuration(ms)} &ensp;
              </span>
            ))}
          </summary>
          <ol>
            {joinedSteps(failover).map(({ timeMs, event, text, observer, others }) => (
              <li data-event={event} data-time={timeMs}>
                <span>+{timeMs - failover.startMs} ms</span>
                {STEPS[event].hasSubject ? (
                  <span>
                    {named(text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)))}{' '}
                    {observer !== failover.master && (
                      <span class="quiet">
                        seen by {named(observer)}
                        {others > 0 && ` and ${others} more`}
                      </span>
                    )}
                  </span>
                ) : (
                  <span>
                    {named(observer)} {named(text)}{' '}
                    {others > 0 && (
                      <span class="quiet">
                        and so {others === 1 ? 'does' : 'do'} {others} more
                      </span>
                    )}
                  </span>
                )}
              </li>
            ))}
          </ol>
        </details>
      ))}
    </>
  );
}
