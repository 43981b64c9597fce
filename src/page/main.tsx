/** The live page. It shows what the stream of events sends, and sets all text as text. */
import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { backupText } from '../monitoring/model/backup.js';
import { listed } from '../monitoring/format.js';
import type { Failover } from '../monitoring/history/failovers.js';
import type { Status } from '../monitoring/model/status.js';
import type { LabState } from '../monitoring/web/messages.js';
import { Failovers } from './failovers.js';
import { Load, Rates } from './rates.js';
import { Topology } from './topology.js';

const LABELS = { healthy: 'Healthy', 'at-risk': 'At risk', down: 'Down', advice: 'Advice' };
const KEPT_SAMPLES = 120;

function Page() {
  const [status, setStatus] = useState<Status | null>(null);
  const [failovers, setFailovers] = useState<readonly Failover[]>([]);
  const [lab, setLab] = useState<LabState | null>(null);
  const [commands, setCommands] = useState<readonly { x: number; y: number }[]>([]);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    const events = new EventSource('events');
    const on = <Value,>(name: string, take: (value: Value) => void) =>
      events.addEventListener(name, ({ data }) => take(JSON.parse(data as string) as Value));
    on('failovers', setFailovers);
    on('lab', setLab);
    on<Status>('status', (latest) => {
      const y = latest.members.reduce(
        (sum, { role, commandsPerSecond }) => sum + (role === 'master' ? (commandsPerSecond ?? 0) : 0),
        0,
      );
      setStatus(latest);
      setCommands((earlier) => [...earlier.slice(-KEPT_SAMPLES), { x: latest.timeMs, y }]);
      document.title = `${LABELS[latest.health]} · Vedette`;
    });
    events.onopen = () => setProblem('');
    events.onerror = () => setProblem('The connection to vedette is lost. This page shows an old state.');
    return () => events.close();
  }, []);
  const act = (action: string, member = ''): void =>
    void fetch(`lab/${action}?member=${encodeURIComponent(member)}`, { method: 'POST' })
      .then(async (response) => setProblem(response.ok ? '' : await response.text()))
      .catch((error: Error) => setProblem(error.message));
  if (status === null) return <p>{problem || 'Connecting …'}</p>;
  return (
    <>
      {problem !== '' && (
        <p class="card down tone" role="alert">
          {problem}
        </p>
      )}
      <h1 class={`card ${status.health}`} aria-live="polite">
        <span class="tone">{LABELS[status.health]}.</span> {status.summary}
      </h1>
      <main>
        <div>
          <Topology status={status} lab={lab} act={act} />
        </div>
        <aside>
          {status.backup !== undefined && (
            <>
              <h2>Backup</h2>
              <p>{backupText(status.backup)}</p>
            </>
          )}
          <h2>Findings</h2>
          {status.findings.length === 0 && <p class="quiet">None.</p>}
          {status.findings.map(({ severity, title, members, reason, commands: mend }) => (
            <section class={`card ${severity}`}>
              <h3>
                <span class="tone">{LABELS[severity]}:</span> {title}
              </h3>
              <p>
                {reason} <span class="quiet">{listed(members)}</span>
              </p>
              <pre>{mend.join('\n')}</pre>
            </section>
          ))}
          <Failovers failovers={failovers} />
        </aside>
        <div>
          {lab !== null && <Load lab={lab} act={act} />}
          <h2>Commands a second at the masters</h2>
          <div class="card">
            <Rates lines={[{ label: 'commands', color: '#2f81d6', points: commands }]} />
          </div>
        </div>
      </main>
    </>
  );
}

render(<Page />, document.body);
