/** The parts of the dashboard that only `vedette up` has: the fault buttons and the proxy. */
import { counted } from '../../base/text/format.js';
import type { LabState } from '../monitoring/web/dashboard-messages.js';

export type Act = (action: string, member?: string) => void;

export interface LabProps {
  readonly lab: LabState | null;
  readonly act: Act;
}

const BUTTONS = {
  kill: 'Kill',
  freeze: 'Freeze',
  resume: 'Resume',
  cut: 'Cut off',
  heal: 'Reconnect',
  restart: 'Restart',
};

export function FaultButtons({ lab, act, name }: LabProps & { name: string }) {
  const faults = lab?.processes.find((each) => each.name === name)?.faults ?? [];
  return (
    <>
      {faults.map((fault) => (
        <button key={fault} onClick={() => act(fault, name)}>
          {BUTTONS[fault]}
        </button>
      ))}
    </>
  );
}

export function ProxyCard({ lab }: Pick<LabProps, 'lab'>) {
  if (!lab?.proxy) return null;
  const { address, clients, failovers } = lab.proxy;
  return (
    <div class="row">
      <article class="member proxy" aria-label={address}>
        <header>
          <b>{address}</b>
          <span class="tone">proxy</span>
        </header>
        <div class="quiet">
          clients {clients} · {counted(failovers, 'failover')}
        </div>
      </article>
    </div>
  );
}

/** The processes without a card of their own, such as a member with several shards, so that each can always be restarted. */
export function OtherProcesses({ lab, act, shown }: LabProps & { shown: readonly string[] }) {
  const others = lab?.processes.filter(({ name }) => !shown.includes(name)) ?? [];
  if (others.length === 0) return null;
  return (
    <section class="card">
      <h3>Processes</h3>
      <div class="row">
        {others.map(({ name, state }) => (
          <article key={name} class={`member ${state === 'running' ? 'up' : 'down'}`} aria-label={name}>
            <header>
              <b>{name}</b>
              <span class="tone">{state}</span>
            </header>
            <FaultButtons lab={lab} act={act} name={name} />
          </article>
        ))}
      </div>
    </section>
  );
}
