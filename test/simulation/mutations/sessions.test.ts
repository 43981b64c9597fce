/** Deliberate faults in the sessions that a master keeps for a proxy. */
import type { Client } from '../../../src/engine/server/clients/client.js';
import { MultiplexedProxyLinks } from '../../../src/engine/server/clients/multiplexed-proxy-links.js';
import { SessionRecorder } from '../../../src/instance/sessions/session-recorder.js';
import { Sessions } from '../../../src/instance/sessions/sessions.js';
import { ProxySession } from '../../../src/proxy/sessions/proxy-session.js';
import { MASTER, type Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { PROXY } from '../../simulator/plan/server-names.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchPrivate } from './patch.js';

function proxyPlan(seed: string, faults: readonly Fault[]): Plan {
  const plan = asDurable(sentinelScenario(seed, faults, { downAfterMs: 300 }), 1);
  return { ...plan, workload: { ...plan.workload, clients: 1, thinkMs: 20 }, proxyClients: 3 };
}

/** The master dies when its replicas have writes whose replies have not reached the proxy. */
const REPLIES_LOST = [
  at(500, 400, { kind: 'one-way', from: ['server-1'], to: [PROXY] }),
  at(700, 2000, { kind: 'power-loss', target: 'server-1', torn: false }),
];

/** The master dies with writes that have reached no replica. */
const WRITES_LOST = [
  at(500, 600, { kind: 'one-way', from: ['server-1'], to: ['server-2', 'server-3'] }),
  at(1000, 2000, { kind: 'power-loss', target: 'server-1', torn: false }),
];

/** The replies are lost, and the last writes are only milliseconds old: no later mark covers them. */
const REPLIES_JUST_LOST = [
  at(700, 400, { kind: 'one-way', from: ['server-1'], to: [PROXY] }),
  at(720, 2000, { kind: 'power-loss', target: 'server-1', torn: false }),
];

/** The proxy's connections are reset while their commands are on a slow way, and its new connections are faster. */
const COMMANDS_OVERTAKEN = [
  at(500, 100, { kind: 'slow-link', left: [PROXY], right: [MASTER], minMs: 800, maxMs: 800 }),
  at(610, 0, { kind: 'cut', left: [PROXY], right: [MASTER], isOneSided: true }),
  at(2000, 0, { kind: 'command', target: MASTER, args: ['PING'] }),
];

testMutations([
  {
    name: 'the proxy keeps a client whose acknowledged writes the next master lacks',
    apply: () =>
      patch(
        ProxySession,
        'readOutcome',
        (original) =>
          function (this: ProxySession, link, reply) {
            const report = original.call(this, link, reply);
            return report === null || 'mismatch' in report ? report : { ...report, writes: 'kept' };
          },
      ),
    plan: (seed) => ({ ...sentinelScenario(seed, WRITES_LOST, { downAfterMs: 300 }), proxyClients: 3 }),
    rules: ['hidden-loss'],
  },
  {
    name: 'SESSION RESUME leaves the old connection open',
    apply: () =>
      all(
        // The report of the link's end would close the connection too, but it may come late, and a socket has none.
        patch(MultiplexedProxyLinks, 'unshare', () => () => undefined),
        patch(
          Sessions,
          'resume',
          (original) =>
            function (this: Sessions, client: Client, token, received) {
              const older = [...client.server.clients.all()].filter(({ session }) => session !== null);
              for (const other of older) other.close = () => undefined;
              const outcome = original.call(this, client, token, received);
              for (const other of older) delete (other as Partial<typeof other>).close;
              return outcome;
            },
        ),
      ),
    plan: (seed) => proxyPlan(seed, COMMANDS_OVERTAKEN),
    rules: ['each-command-once'],
  },
  {
    name: 'a mark leaves out the replies of earlier reads',
    apply: () =>
      patchPrivate(
        SessionRecorder,
        (self) => self['record'],
        (original) =>
          function (this: SessionRecorder, isWrite): void {
            const { replies } = this['session'];
            if (this['command']?.isReadOnly === true) replies.append = () => replies.appendMissing();
            original.call(this, isWrite);
            delete (replies as Partial<typeof replies>).append;
          },
      ),
    plan: (seed) => proxyPlan(seed, REPLIES_LOST),
    rules: ['program-order', 'true-replies', 'proxy-errors'],
  },
  {
    name: 'a mark follows its unit instead of being in it',
    apply: () =>
      patch(
        SessionRecorder,
        'addMark',
        (original) =>
          function (this: SessionRecorder): boolean {
            const server = this['server'];
            server.platform.timers.after(200, () => {
              // A shared mark would wait for the next unit.
              this['fullMarkDueAtMs'] = 0;
              if (server.role === 'master' && original.call(this)) server.dispatcher.endUnit();
              server.scheduleTurnEnd();
            });
            return false;
          },
      ),
    plan: (seed) => proxyPlan(seed, REPLIES_JUST_LOST),
    timings: 6,
    rules: ['each-command-once', 'returned-data'],
  },
]);
