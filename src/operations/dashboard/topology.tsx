/** The topology view: the proxy, each master above its replicas with its verdict, and then the sentinels. */
import { formatBytes } from '../../base/text/format.js';
import { shardTitle, type InstanceStatus, type Status } from '../monitoring/model/status.js';
import { FaultButtons, OtherProcesses, ProxyCard, type LabProps } from './lab.js';

/** With more groups the cards are smaller, and those that need attention come first. */
const MAX_LARGE_GROUPS = 6;

export function Topology({ status, lab, act }: LabProps & { status: Status }) {
  const isLarge = status.groups.length > MAX_LARGE_GROUPS;
  const groups = status.groups.toSorted((a, b) =>
    isLarge ? Number(a.verdict.health === 'healthy') - Number(b.verdict.health === 'healthy') : 0,
  );
  const cards = (isShown: (member: InstanceStatus) => boolean) =>
    status.members.filter(isShown).map((member) => (
      <article
        key={member.address}
        class={`member ${member.state} ${member.role}`}
        aria-label={member.address}
      >
        <header>
          <b>{member.address}</b>
          <span class="tone">
            {member.role}
            {member.state !== 'up' && `, ${member.state}`}
          </span>
        </header>
        <div class="quiet">
          {member.problem ?? figuresOf(member)}
          {!isLarge && <div>{member.version}</div>}
        </div>
        {member.progress !== null && <div class="tone">{member.progress}</div>}
        {member.disagreement !== null && <div class="at-risk tone">{member.disagreement}</div>}
        <FaultButtons lab={lab} act={act} name={member.address} />
      </article>
    ));
  const others = cards(({ group }) => group === null);
  return (
    <>
      <h2>Topology</h2>
      {groups.length !== 1 && <ProxyCard lab={lab} />}
      <div class={isLarge ? 'groups many' : 'groups'}>
        {groups.map(({ name, slots, master, replicas, isDurable, verdict }) => (
          <section key={name} class={`card ${verdict.health}`}>
            <h3>
              {status.mode === 'cluster' ? shardTitle({ name, slots }) : name}
              {isDurable && ' (durable)'}
            </h3>
            {groups.length === 1 && <ProxyCard lab={lab} />}
            <div class="row">{cards(({ address, group }) => group === name && address === master)}</div>
            {replicas.length > 0 && (
              <div class="row branches">
                {cards(({ address, group }) => group === name && address !== master)}
              </div>
            )}
            {isLarge && verdict.health === 'healthy' ? (
              <details>
                <summary class="quiet">A failover would work</summary>
                {verdict.text}
              </details>
            ) : (
              verdict.health === 'healthy' && <p>{verdict.text}</p>
            )}
          </section>
        ))}
      </div>
      {others.length > 0 && (
        <section class="card">
          <h3>{status.mode === 'cluster' ? 'Nodes without slots' : 'Sentinels'}</h3>
          <div class="row">{others}</div>
        </section>
      )}
      <OtherProcesses lab={lab} act={act} shown={status.members.map(({ address }) => address)} />
    </>
  );
}

export function figuresOf({
  lagBytes,
  clients,
  memoryBytes,
  commandsPerSecond,
}: Pick<InstanceStatus, 'lagBytes' | 'clients' | 'memoryBytes' | 'commandsPerSecond'>): string {
  const figures = [
    lagBytes !== null && `lag ${formatBytes(lagBytes)}`,
    clients !== null && `clients ${clients}`,
    memoryBytes !== null && formatBytes(memoryBytes),
    commandsPerSecond !== null && `${commandsPerSecond} cmd/s`,
  ];
  return figures.filter(Boolean).join(' · ');
}
