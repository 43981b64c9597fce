/** The latest failover as a timeline that grows, and the earlier ones folded below it. */
import { STEPS } from '../../failover/steps.js';
import { capitalized, formatDuration } from '../../base/text/format.js';
import { joinedSteps, type Failover } from '../monitoring/history/failovers.js';

export function Failovers({ failovers }: { failovers: readonly Failover[] }) {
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
            <b>{failover.title}</b> <span class="quiet">{new Date(failover.startMs).toLocaleString()}</span>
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
            {joinedSteps(failover).map(
              ({ timeMs, offsetMs, event, text, observer, observerName, others }) => (
                <li data-event={event} data-time={timeMs}>
                  <span>+{offsetMs} ms</span>
                  {STEPS[event].hasSubject ? (
                    <span>
                      {capitalized(text)}{' '}
                      {observer !== failover.master && (
                        <span class="quiet">
                          seen by {observerName}
                          {others > 0 && ` and ${others} more`}
                        </span>
                      )}
                    </span>
                  ) : (
                    <span>
                      {observerName} {text}{' '}
                      {others > 0 && (
                        <span class="quiet">
                          and so {others === 1 ? 'does' : 'do'} {others} more
                        </span>
                      )}
                    </span>
                  )}
                </li>
              ),
            )}
          </ol>
        </details>
      ))}
    </>
  );
}
