/** The load: latencies, memory, commands, clients, the slow log and the largest keys. It is fetched only while the dashboard is visible. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { formatDuration } from '../../base/text/format.js';
import {
  bucketText,
  clientTable,
  commandTable,
  evictionText,
  formatCount,
  formatShortTime,
  keyTable,
  memoryText,
  searchText,
  slowTable,
  latencyText,
  type Table,
} from '../monitoring/load/workload-tables.js';
import type { LargestKeys, Load, Memory, Latencies } from '../monitoring/load/workload-model.js';
import { requestText } from './requests.js';

const INTERVAL_MS = 2000;
const TIMEOUT_MS = 5000;
const FIRST_ROWS = 6;
const NEARLY_FULL = 0.9;
const LABELED_MS = [1, 10, 100, 1000, 10_000];

async function fetchJson<Value>(path: string, method: string): Promise<Value> {
  return JSON.parse(await requestText(path, method, TIMEOUT_MS)) as Value;
}

/** @param children the first card */
export function LoadCards({ children }: { children: ComponentChildren }) {
  const [load, setLoad] = useState<Load | null>(null);
  const [problem, setProblem] = useState('');
  const [searchProblem, setSearchProblem] = useState('');
  useEffect(() => {
    let timer = 0;
    let isShown = true;
    const refresh = async (): Promise<void> => {
      try {
        if (!document.hidden) setLoad(await fetchJson<Load>('load.json', 'GET'));
        setProblem('');
      } catch (error) {
        setProblem(`These figures are stale. ${(error as Error).message}`);
      }
      if (isShown) timer = window.setTimeout(() => void refresh(), INTERVAL_MS);
    };
    void refresh();
    return () => {
      isShown = false;
      window.clearTimeout(timer);
    };
  }, []);
  const search = (): void =>
    void fetchJson<LargestKeys>('largest-keys', 'POST').then(
      (largestKeys) => {
        setSearchProblem('');
        setLoad((latest) => latest && { ...latest, largestKeys });
      },
      (error: Error) => setSearchProblem(`The search could not start. ${error.message}`),
    );
  return (
    <>
      <h2>
        Load{' '}
        <span class="quiet">
          {load === null ? 'is being measured' : `over the last ${formatDuration(load.periodMs)}`}
        </span>
      </h2>
      {[problem, ...(load?.notes ?? [])].filter(Boolean).map((note) => (
        <p class="card at-risk">{note}</p>
      ))}
      <div class="cards">
        {children}
        {load?.waits && <LatencyCard waits={load.waits} />}
        {load !== null && (
          <Card title="Memory">
            {load.memory.length === 0 ? (
              <p class="quiet">No master answers.</p>
            ) : (
              load.memory.map(memoryMeter)
            )}
          </Card>
        )}
      </div>
      {load !== null && (
        <div class="cards tables">
          <Card title="Commands" hint="at the masters. Busy is the share of one server's time.">
            <Rows table={commandTable(load)} />
          </Card>
          <Card title="Clients" hint="by name, host and user, with their open connections">
            <Rows
              table={clientTable(load)}
              empty={load.hasAllClients ? undefined : 'Unknown, because not all servers report them.'}
            />
          </Card>
          <Card
            title="Slow log"
            hint={load.showsKeys ? 'of all servers' : 'of all servers, without arguments'}
          >
            <Rows table={slowTable(load)} />
          </Card>
          <KeyCard load={load} search={search} problem={searchProblem} />
        </div>
      )}
    </>
  );
}

export function Card({
  title,
  hint,
  children,
}: {
  title: string;
  hint?: string;
  children: ComponentChildren;
}) {
  return (
    <section class="card" aria-label={title}>
      <h3>
        {title} <span class="quiet">{hint}</span>
      </h3>
      {children}
    </section>
  );
}

function LatencyCard({ waits }: { waits: Latencies }) {
  const maxCount = waits.buckets.reduce((maxValue, { commands }) => Math.max(maxValue, commands), 1);
  return (
    <Card
      title="Latency"
      hint={`of clients at ${waits.proxies} ${waits.proxies === 1 ? 'proxy' : 'proxies'}`}
    >
      <p>{latencyText(waits)}</p>
      <div class="histogram" aria-hidden="true">
        {waits.buckets.map(({ upToMs, commands }, index) => (
          <div title={`${formatCount(commands)} ${bucketText(waits, index)}`}>
            {commands > 0 && <i style={{ height: `${(100 * commands) / maxCount}%` }} />}
            {upToMs !== null && LABELED_MS.includes(upToMs) && (
              <span class="quiet">{formatShortTime(upToMs)}</span>
            )}
          </div>
        ))}
      </div>
    </Card>
  );
}

function memoryMeter(memory: Memory) {
  const { server, usedBytes, limitBytes, policy } = memory;
  const share = Math.min(1, usedBytes / (limitBytes ?? Infinity));
  // No warning for a cache, which is meant to be full.
  const tone =
    share < NEARLY_FULL || policy.startsWith('allkeys') ? 'advice' : share < 1 ? 'at-risk' : 'down';
  return (
    <div key={server} class={tone}>
      <p>
        {memoryText(memory)} <span class="quiet">at {server}</span>
      </p>
      {limitBytes !== null && (
        <div class="meter">
          <i style={{ width: `${100 * share}%` }} />
        </div>
      )}
      <p class="quiet">{evictionText(memory)}</p>
    </div>
  );
}

function KeyCard({
  load: { largestKeys, showsKeys },
  search,
  problem,
}: {
  load: Load;
  search: () => void;
  problem: string;
}) {
  const hint = largestKeys === null ? undefined : `of ${new Date(largestKeys.startMs).toLocaleString()}`;
  return (
    <Card title="Largest keys" hint={hint}>
      {showsKeys ? (
        <p class="quiet">
          <button onClick={search} disabled={largestKeys?.isRunning}>
            Search
          </button>{' '}
          {largestKeys === null
            ? 'It scans incrementally, on a replica if there is one.'
            : searchText(largestKeys)}
        </p>
      ) : (
        <p class="quiet">
          This dashboard does not show keys. Use <code>vedette load --largest-keys</code>, or{' '}
          <code>vedette watch --show-keys</code>.
        </p>
      )}
      {problem !== '' && (
        <p class="down tone" role="alert">
          {problem}
        </p>
      )}
      {largestKeys !== null && largestKeys.keys.length > 0 && <Rows table={keyTable(largestKeys)} />}
    </Card>
  );
}

function Rows({ table: { columns, rows }, empty = 'None.' }: { table: Table; empty?: string }) {
  const [showsAll, setShowsAll] = useState(false);
  if (rows.length === 0) return <p class="quiet">{empty}</p>;
  const maxCount = rows.reduce((maxValue, { weight }) => Math.max(maxValue, weight), Number.MIN_VALUE);
  return (
    <>
      <div class="table">
        <table>
          <thead>
            <tr>
              {columns.map(([title, kind]) => (
                <th class={`${kind} quiet`}>{title}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {(showsAll ? rows : rows.slice(0, FIRST_ROWS)).map(({ cells, weight }) => (
              <tr style={{ '--share': `${(100 * weight) / maxCount}%` }}>
                {cells.map((cell, index) => (
                  <td class={columns[index][1]} title={cell}>
                    <div>{cell}</div>
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > FIRST_ROWS && (
        <button onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? 'Show fewer' : `Show ${rows.length - FIRST_ROWS} more`}
        </button>
      )}
    </>
  );
}
