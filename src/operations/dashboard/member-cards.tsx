/** The topology view for `vedette serve`: one card for each member, and each master above the other members of its group. */
import { forecastsOf } from '../monitoring/status-headline.js';
import { shardTitle, type ManagedMemberStatus, type Status } from '../monitoring/model/status.js';
import { FaultButtons, OtherProcesses, ProxyCard, type LabProps } from './lab.js';
import { figuresOf } from './topology.js';

export function MemberCards({
  status,
  members,
  lab,
  act,
}: LabProps & {
  status: Status;
  members: readonly ManagedMemberStatus[];
}) {
  const { mode, groups } = status;
  const groupOf = ({ group }: ManagedMemberStatus) =>
    mode === 'cluster' ? group : (groups.at(0)?.name ?? null);
  const others = members.filter((member) => !groups.some(({ name }) => name === groupOf(member)));
  const healthy = groups.filter(({ verdict }) => verdict.health === 'healthy');
  const forecasts = forecastsOf(healthy);
  const cardOf = (member: ManagedMemberStatus) => (
    <MemberCard key={member.name} member={member} lab={lab} act={act} />
  );
  return (
    <>
      <h2>Members</h2>
      {groups.length !== 1 && <ProxyCard lab={lab} />}
      <div class="groups">
        {groups.map((group) => {
          const { name, master, verdict } = group;
          const own = members.filter((member) => groupOf(member) === name);
          const followers = own.filter(({ addresses }) => !addresses.includes(master));
          return (
            <section key={name} class={`card ${verdict.health}`}>
              {mode === 'cluster' && <h3>{shardTitle(group)}</h3>}
              {groups.length === 1 && <ProxyCard lab={lab} />}
              <div class="row">{own.filter((member) => !followers.includes(member)).map(cardOf)}</div>
              {followers.length > 0 && <div class="row branches">{followers.map(cardOf)}</div>}
              {verdict.health === 'healthy' && <p>{forecasts.own[healthy.indexOf(group)]}</p>}
            </section>
          );
        })}
      </div>
      {forecasts.shared.length > 0 && <p>{forecasts.shared.join(' ')}</p>}
      {others.length > 0 && (
        <section class="card">
          <div class="row">{others.map(cardOf)}</div>
        </section>
      )}
      <OtherProcesses lab={lab} act={act} shown={members.map(({ name }) => name)} />
    </>
  );
}

function MemberCard({ member, lab, act }: LabProps & { member: ManagedMemberStatus }) {
  const { name, role, state, parts, version } = member;
  const tone = state === 'up' || state === 'down' ? state : 'at-risk';
  return (
    <article class={`member ${tone} ${role ?? ''}`} aria-label={name}>
      <header>
        <b>{name}</b>
        <span class="tone">{[role, state !== 'up' && state].filter(Boolean).join(', ')}</span>
      </header>
      <div class="quiet">
        {figuresOf(member)}
        <div>{version}</div>
      </div>
      {member.progress !== null && <div class="tone">{member.progress}</div>}
      {parts.length > 0 && <div class="tone">server {parts[0].state}</div>}
      <FaultButtons lab={lab} act={act} name={name} />
    </article>
  );
}
