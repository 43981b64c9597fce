/** The verdict about members of `vedette serve` whose clients do harm, compared with the outcome of a write and of a failover. */
import { expect, test } from 'vitest';
import { ClientConnection } from '../../../src/client/connection.js';
import type { Reply } from '../../../src/client/reply.js';
import { assess } from '../../../src/operations/monitoring/model/assess-topology.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import { TopologySurvey } from '../../../src/operations/monitoring/reading/topology-survey.js';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { targetOfMembers } from '../../../src/operations/monitoring/reading/member-probe-target.js';
import { makeHarmful } from '../../simulator/faults/harmful-commands.js';

const HOSTS = ['a', 'b', 'c'];
const WRITE_LIMIT_MS = 3000;

class Group {
  readonly world = new ServedWorld();
  private count = 0;

  constructor(directives: readonly string[]) {
    const { world } = this;
    for (const host of HOSTS) world.start(host, { members: HOSTS, directives });
    world.until(() => HOSTS.every((host) => world.isReady(host)), 30_000);
    for (const host of HOSTS) makeHarmful(world.serverOf(host)!.server, 'keys', () => undefined);
  }

  get replica(): string {
    return HOSTS.findLast((host) => !this.world.masters.includes(host))!;
  }

  /** Sends a command on a new connection, which stays open. Null without a reply in time. */
  ask(host: string, port: number, ...args: string[]): Reply {
    const process = this.world.virtualWorld.createProcess(`client-${++this.count}`);
    const connection = new ClientConnection(process, { address: { host, port }, password: PASSWORD });
    const replies: Reply[] = [];
    connection.ask(args, (_error, reply) => replies.push(reply));
    return this.world.holdsWithin(() => replies.length > 0, WRITE_LIMIT_MS) ? replies[0] : null;
  }

  async status(): Promise<Status> {
    const { world } = this;
    const reports = () =>
      HOSTS.flatMap((host) => (world.isRunning(host) ? world.machine(host).member!.report : []));
    const target = targetOfMembers(world.machine('a').member!.report.list, { password: PASSWORD }, reports);
    const survey = new TopologySurvey(world.virtualWorld.createProcess('status'), target);
    const progress = { isDone: false };
    const readings = survey.readAll().finally(() => (progress.isDone = true));
    while (!progress.isDone) {
      world.advance(10);
      // The survey is written with promises, which go on between the events of the world.
      await new Promise(setImmediate);
    }
    survey.close();
    return assess(await readings, ['vedette-cli']);
  }
}

function fill(group: Group, host: string): void {
  for (let count = 0; count < 30; count++) group.ask(host, 16379, 'PING');
}

const MISTAKES: Record<string, { directives?: string[]; make: (group: Group) => unknown; cause: RegExp }> = {
  'a command has stalled a master': {
    make: (group) => group.ask(group.replica, 6379, 'KEYS', 'slow:600000'),
    cause: /stuck in 'keys' of the client/,
  },
  'a command stalls a replica': {
    make: (group) => group.ask(group.replica, 16379, 'KEYS', 'slow:600000'),
    cause: /is stuck in 'keys' of the client/,
  },
  'the master is full of clients': {
    directives: ['maxclients 30'],
    make: (group) => fill(group, group.world.masters[0]),
    cause: /it has reached maxclients/,
  },
  'a replica is full of clients': {
    directives: ['maxclients 30'],
    make: (group) => fill(group, group.replica),
    cause: /Its limit is maxclients/,
  },
  'the operator has given the backlog all memory': {
    directives: ['repl-backlog-follows-maxmemory no', 'repl-backlog-size 8mb', 'maxmemory 3mb'],
    make: (group) => {
      group.ask('a', 6379, 'EVAL', "for i = 1, 20 do redis.call('SET', 'key', ('x'):rep(200000)) end", '0');
    },
    cause: /its backlog takes most of its maxmemory/,
  },
  'a client has filled the memory with scripts': {
    directives: ['maxmemory 3mb'],
    make: (group) => {
      for (let count = 0; count < 20; count++)
        group.ask('a', 6379, 'SCRIPT', 'LOAD', `return ${count} --${'x'.repeat(200_000)}`);
    },
    cause: /its cached scripts take most of its maxmemory/,
  },
  'all members are dead': {
    make: ({ world }) => HOSTS.forEach((host) => world.kill(host)),
    cause: /refused/,
  },
};

test.each(Object.entries(MISTAKES))('the verdict names the cause, and comes true: %s', async (_, mistake) => {
  const group = new Group(mistake.directives ?? []);
  const { world } = group;
  mistake.make(group);
  const { health, findings } = await group.status();
  const reasons = findings.map(({ reason }) => reason).join('\n');
  expect(reasons).toMatch(mistake.cause);
  expect(reasons).not.toMatch(/firewall|Start it/);
  expect(group.ask('a', 6379, 'SET', 'last', '1') === 'OK').toBe(health !== 'down');
  if (health !== 'healthy') return;
  const [master] = world.masters;
  world.kill(master);
  world.advance(5000);
  expect(group.ask(group.world.masters[0], 6379, 'GET', 'last')).toBe('1');
});
