/** The parts of the dashboard that only `vedette up` has: the fault buttons and the proxy. */
import { useLayoutEffect } from 'preact/hooks';
import { counted } from '../../base/text/format.js';
import type { Fault, LabState } from '../monitoring/web/dashboard-messages.js';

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

/** The faults that replace each other share a button, so that it keeps the focus. */
const SLOTS: readonly (readonly Fault[])[] = [['kill'], ['freeze', 'resume'], ['cut', 'heal'], ['restart']];

/** The id of the fault button that has the focus. A failover rebuilds a member's card elsewhere, which would lose it. */
let focusedId = '';
for (const type of ['focusin', 'pointerdown'])
  document.addEventListener(type, ({ target }) => (focusedId = (target as Element).id));

export function FaultButtons({ lab, act, name }: LabProps & { name: string }) {
  const faults = lab?.processes.find((each) => each.name === name)?.faults ?? [];
  useLayoutEffect(() => {
    if (document.activeElement === document.body && focusedId.endsWith(` ${name}`))
      document.getElementById(focusedId)?.focus({ preventScroll: true });
  });
  return (
    <>
      {SLOTS.map((slot) => {
        const fault = faults.find((each) => slot.includes(each));
        // Kill stays in its place while the process is down, because Restart would otherwise move under the pointer.
        if (fault === undefined && (slot[0] !== 'kill' || faults.length === 0)) return null;
        // The second click of a double click may hit another member's button, because the cards move.
        const onClick = ({ detail }: MouseEvent): void =>
          void (fault !== undefined && detail < 2 && act(fault, name));
        return (
          <button
            key={slot[0]}
            id={`${slot[0]} ${name}`}
            aria-disabled={fault === undefined}
            onClick={onClick}
          >
            {BUTTONS[fault ?? 'kill']}
          </button>
        );
      })}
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
