/** The dashboard. It shows what the event stream sends, and never interprets text as HTML. */
import { render } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { backupText } from '../monitoring/model/backup-status.js';
import { consistencyText } from '../monitoring/model/consistency-check-results.js';
import {
  describeFact,
  headlineOf,
  leadCauseOf,
  openAccessText,
  paragraphsOf,
  shownMigration,
} from '../monitoring/status-headline.js';
import type { Failover } from '../monitoring/history/failovers.js';
import type { Status } from '../monitoring/model/status.js';
import type { LabState } from '../monitoring/web/dashboard-messages.js';
import { useActions } from './actions.js';
import { Failovers } from './failovers.js';
import { LiveFeed } from './live-feed.js';
import { Card, LoadCards } from './load.js';
import { Load, Rates } from './rates.js';

import { MemberCards } from './member-cards.js';
import { Topology } from './topology.js';

const LABELS = { healthy: 'Healthy', 'at-risk': 'At risk', down: 'Down', advice: 'Advice' };
const KEPT_SAMPLES = 120;

function Page() {
  const [status, setStatus] = useState<Status | null>(null);
  const [failovers, setFailovers] = useState<readonly Failover[]>([]);
  const [lab, setLab] = useState<LabState | null>(null);
  const [commands, setCommands] = useState<readonly { x: number; y: number }[]>([]);

  const [staleReason, setStaleReason] = useState<string | null>(null);
  const [needsLogin, setNeedsLogin] = useState(false);
  // A layout effect, because other effects wait for the next frame, and a background tab has none.
  useLayoutEffect(() => {
    const feed = new LiveFeed({
      failovers: setFailovers,
      lab: setLab,
      status(latest) {
        const y = (latest.served ?? latest.members).reduce(
          (sum, { role, commandsPerSecond }) => sum + (role === 'master' ? (commandsPerSecond ?? 0) : 0),
          0,
        );
        setStatus(latest);
        setStaleReason(null);
        setCommands((earlier) => [...earlier.slice(-KEPT_SAMPLES), { x: latest.timeMs, y }]);
        showTitle(LABELS[latest.health]);
      },
      stale(reason) {
        setStaleReason(reason);
        showTitle('Stale');
      },
      loginRefused() {
        setNeedsLogin(true);
        showTitle('Log in');
      },
    });
    void feed.follow();
  }, []);
  const { act, notice } = useActions(status, lab, staleReason !== null);
  if (needsLogin) return <Login />;
  if (status === null) return <p>{staleReason} Connecting …</p>;
  const utcOffsetMs = -new Date(status.timeMs).getTimezoneOffset() * 60_000;
  const { served, health, openAccess } = status;
  const access = openAccess && openAccessText(openAccess);
  const warning = health === 'healthy' && leadCauseOf(status) !== undefined ? ' with a warning' : '';
  const label = shownMigration(status) ? 'Migrating' : `${LABELS[health]}${warning}`;
  return (
    <>
      {notice}
      {staleReason === null ? (
        <h1 class={`card ${status.health}`} aria-live="polite">
          <span class="tone">{label}.</span> {headlineOf(status, utcOffsetMs).join(' ')}
        </h1>
      ) : (
        <StaleNotice status={status} reason={staleReason} />
      )}
      <main class={staleReason === null ? undefined : 'stale'}>
        <div class="members">
          {served === undefined ? (
            <Topology status={status} lab={lab} act={act} />
          ) : (
            <MemberCards status={status} members={served} lab={lab} act={act} />
          )}
        </div>
        <aside>
          {status.exposure !== undefined && (
            <>
              <h2>Exposure</h2>
              <p>
                {status.exposure} <code>vedette status --harden</code> shows how to reduce it.
              </p>
            </>
          )}
          {access && (
            <>
              <h2>Access</h2>
              <p class="card at-risk">
                {access} <code>vedette status --harden</code> says how to prevent that.
              </p>
            </>
          )}
          {status.backup !== undefined && (
            <>
              <h2>Backup</h2>
              <p>{backupText(status.backup)}</p>
            </>
          )}
          {consistencyText(status) !== null && (
            <>
              <h2>Consistency</h2>
              <p>{consistencyText(status)}</p>
            </>
          )}
          <h2>Findings</h2>
          {status.causes.length === 0 && <p class="quiet">None.</p>}
          {paragraphsOf(status, utcOffsetMs).map(({ cause, title, text, commands }) => (
            <section class={`card ${cause.severity}`}>
              <h3>
                <span class="tone">{title === null ? 'Details' : `${LABELS[cause.severity]}:`}</span> {title}
              </h3>
              <p>{text}</p>
              {commands.length > 0 && <pre>{commands.join('\n')}</pre>}
              {cause.evidence.length > 0 && (
                <details>
                  <summary class="quiet">Evidence</summary>
                  <pre>{cause.evidence.map((fact) => describeFact(fact, status.timeMs)).join('\n')}</pre>
                </details>
              )}
            </section>
          ))}
          <Failovers failovers={failovers} />
        </aside>
        {lab !== null && <Load lab={lab} act={act} />}
        <LoadCards>
          <Card
            title="Commands per second"
            hint={served === undefined ? 'at the masters' : 'from applications'}
          >
            <Rates lines={[{ label: 'commands', color: '#2f81d6', points: commands }]} />
          </Card>
        </LoadCards>
      </main>
    </>
  );
}

/** Replaces the verdict while the status is stale, because the verdict may be wrong by now. */
function StaleNotice({ status, reason }: { status: Status; reason: string }) {
  return (
    <div role="alert">
      <h1 class="card at-risk">
        <span class="tone">Stale.</span> The current state is unknown. {reason}
      </h1>
      <p>
        Reconnecting. Below is the state of {new Date(status.timeMs).toLocaleString()}.
        {status.served !== undefined && " Another member's dashboard may still work."}
      </p>
    </div>
  );
}

function Login() {
  return (
    <div role="alert">
      <h1 class="card at-risk">
        <span class="tone">Login required.</span> The password of this page is no longer accepted.
      </h1>
      <button onClick={() => location.reload()}>Log in</button>
    </div>
  );
}

function showTitle(state: string): void {
  document.title = `${state} · Vedette`;
}

render(<Page />, document.body);
