/** Gives a topology of `vedette up` its control, connects that to the observer, and serves it over HTTP. */
import { maxOf } from '../../../base/platform/arrays.js';
import type { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { Platform } from '../../../base/platform/platform.js';
import { LinkFaults } from '../../topologies/control/link-faults.js';
import { Timeline, type Fault } from '../../topologies/control/timeline.js';
import { TopologyControl } from '../../topologies/control/topology-control.js';
import type { FaultNetwork } from '../../topologies/fault-network.js';
import type { Member } from '../../topologies/member.js';
import { defaultLimitMs } from '../../topologies/wait.js';
import { openControlHttpServer, type ControlHttpServer } from '../control/control-http-server.js';
import type { TopologyPresenter } from './topology-presenter.js';

export interface ControlOptions {
  readonly host: string;
  /** The control's HTTP port; 0 for a free one. */
  readonly port: number;
  /** Whether other machines can reach the members. */
  readonly isExposed: boolean;
  /** The topology is in a directory of the user, so nothing may delete its data. */
  readonly keepsData: boolean;
}

export interface OpenControl extends ControlHttpServer {
  readonly control: TopologyControl;
}

/** @throws LabError PORT_IN_USE */
export async function openControl(
  platform: Platform,
  demonstration: TopologyPresenter,
  options: ControlOptions,
): Promise<OpenControl> {
  const { topology, roles, observer } = demonstration;
  const timeline = new Timeline(() => platform.clock.nowMs());
  const links = linksOf(topology.network);
  const control = new TopologyControl(platform, {
    topology,
    roles,
    timeline,
    links,
    catchUp: () => observer.catchUp(),
    failoverLimitMs: defaultLimitMs(platform) + 2 * failureTimeoutMs(topology.members),
  });
  await roles.recordMasters();
  const site = await openControlHttpServer(platform, options, {
    control,
    keepsData: options.keepsData,
    variables: () => demonstration.environment(),
  });
  let isClosed = false;
  // A reset kills all members, which is not reported as a fault.
  const isReported = (): boolean => !isClosed && control.runningReset === null;
  for (const member of topology.members) {
    member.on('exit', ({ code, signal }, timeMs) => {
      const how = signal === null ? `with status ${code}` : `by ${signal}`;
      if (isReported()) observer.reportFault(member, 'exit', `process ended ${how}`, timeMs);
    });
    member.on('change', (change) =>
      observer.reportFault(member, change, change === 'restarted' ? `process ${member.pid}` : ''),
    );
  }
  observer.on('step', (step) => {
    const sighting = observer.observedStepOf(step);
    if (sighting !== null) timeline.sighting(sighting);
  });
  reportLinkFaults(control, observer);
  const close = (): void => {
    isClosed = true;
    site.close();
  };
  return { ...site, control, close };
}

/** The user's files may have a timeout that is as long as the usual limit of a wait. */
function failureTimeoutMs(members: readonly Member[]): number {
  const timeoutMsOf = (member: Member): number =>
    Number(
      (member.configured('sentinel down-after-milliseconds') ?? member.configured('cluster-node-timeout'))
        ?.split(' ')
        .at(-1) ?? 0,
    );
  return maxOf(members.map(timeoutMsOf));
}

function linksOf(network: FaultNetwork | undefined): LinkFaults | string {
  if (network === undefined) return 'This topology has no relays. Start it with --link-faults';
  if (network.canApplyFaults) return new LinkFaults(network);
  return 'Link faults need an --announce-host that is an address of this machine';
}

function reportLinkFaults(control: TopologyControl, observer: LocalFailoverObserver): void {
  const { members } = control.topology;
  const faulted = new Set<Member>();
  const report = (names: readonly string[], sign: 'cut' | 'link', detail: string): void => {
    for (const member of members.filter(({ name }) => names.includes(name))) {
      faulted.add(member);
      observer.reportFault(member, sign, detail);
    }
  };
  const onFault = (fault: Fault): void => {
    if (fault.fault === 'partition') {
      const { left, right } = fault;
      if (members.every(({ name }) => left.includes(name) || right.includes(name)))
        report(left, 'cut', 'is cut off from the other members');
      else report(left, 'link', `is cut off from ${right.join(', ')}`);
    } else if (fault.fault === 'slow') report([fault.member], 'link', `has a delay of ${fault.delayMs} ms`);
    else if (fault.fault === 'drop-replies') report([fault.member], 'link', 'loses its replies');
    else if (fault.fault === 'heal' || fault.fault === 'reconnect') {
      for (const member of [...faulted].filter(({ name }) => !control.links.hasFault(name))) {
        faulted.delete(member);
        observer.reportFault(member, 'healed', 'is connected again');
      }
    }
  };
  control.on('fault', onFault).on('reset', () => faulted.clear());
}
