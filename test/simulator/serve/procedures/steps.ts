/** The steps that procedures are made of. The operator waits for /ready, and each step returns false when a rule was broken. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { between } from '../../plan/draw.js';
import { SHARD_SIZE } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import type { MemberRoster } from '../member-roster.js';
import { ServedClient } from '../served-client.js';
import type { ServedGroup } from '../served-group.js';
import { STOP_LIMIT_MS } from '../served-injection.js';
import type { ServedWorld } from '../served-world.js';

const LIMIT_MS = 60_000;
/** How long a mistake lasts at least. */
export const MISTAKE_MS = 4000;

export class Steps {
  readonly world: ServedWorld;
  readonly random: SeededRandom;

  constructor(
    readonly scene: Scene,
    private readonly group: ServedGroup,
    readonly roster: MemberRoster,
  ) {
    this.world = group.world;
    this.random = this.world.virtualWorld.randomFor(`procedure at ${scene.nowMs}`);
  }

  /** `no-errors`: a client at a member that stays sees no error. */
  restartOneByOne(hosts: readonly string[]): boolean {
    const { world, random, roster } = this;
    for (const left = [...hosts]; left.length > 0;) {
      const [host] = left.splice(random.integer(left.length), 1);
      const stays = roster.members.filter((other) => other !== host && world.isReady(other));
      const client = roster.isCluster ? null : this.client(`beside ${host}`, () => stays);
      world.advance(150);
      world.terminate(host);
      if (
        !this.expect(
          'clean-stop',
          () => !world.isRunning(host),
          `${host} still runs after SIGTERM`,
          STOP_LIMIT_MS,
        )
      )
        return false;
      world.advance(between(random, 0, 500));
      roster.start(host);
      if (!this.expect('liveness', () => world.isReady(host), `${host} is not ready after its restart`))
        return false;
      client?.stop();
      const error = client?.errors.at(0);
      if (error === undefined) continue;
      this.scene.violate('no-errors', `while ${host} restarted: ${error}`);
      return false;
    }
    return true;
  }

  otherSize(): string[] {
    const { roster } = this;
    const { members, isCluster } = roster;
    const step = isCluster ? SHARD_SIZE : 2;
    const isSmall = members.length === (isCluster ? 9 : 3);
    // A cluster only gives up a shard that has no slots.
    const first = isCluster ? members.length - step : this.random.integer(members.length - 1);
    return isSmall ? [...members, ...roster.newMachines(step)] : members.toSpliced(first, step);
  }

  changeList(members: readonly string[]): boolean {
    const { roster } = this;
    const leaving = roster.members.filter((host) => !members.includes(host));
    const staying = roster.hosts.filter((host) => !leaving.includes(host));
    return this.startComing(members) && this.completeChange(staying, leaving);
  }

  startComing(members: readonly string[], witnesses = this.roster.witnesses): boolean {
    const { world, roster } = this;
    const coming = [...members, ...witnesses].filter((host) => !roster.hosts.includes(host));
    this.scene.emit('noted', `the list becomes ${[members.join(), ...witnesses].join(' and the witness ')}`);
    roster.members = members;
    roster.witnesses = witnesses;
    for (const host of coming) roster.start(host);
    return this.expect(
      'liveness',
      () => coming.every((host) => world.isReady(host)),
      'a new member is not ready',
    );
  }

  completeChange(staying: readonly string[], leaving: readonly string[]): boolean {
    const { world, roster } = this;
    const hasLeft = (host: string): boolean =>
      !world.isRunning(host) ||
      (!world.isReady(host) &&
        world.serverOf(host) === null &&
        world.machine(host).member?.isDeparting === false);
    const isChanged =
      this.restartOneByOne(staying) &&
      this.expect('liveness', () => leaving.every(hasLeft), 'a member that is not listed has not left');
    if (!isChanged || !this.areReplaced(leaving.filter((host) => world.isRunning(host)))) return false;
    for (const host of leaving) this.discard(host);
    const size = roster.isCluster ? SHARD_SIZE : roster.hosts.length;
    this.group.watch(roster.hosts.slice(0, size), roster.hosts.slice(size), roster.witnesses);
    return true;
  }

  /** `replaced-first`: a member leaves only when all listed servers are voters. Before that, the next failure would need it. */
  private areReplaced(left: readonly string[]): boolean {
    const late = this.roster.members.find((host) => {
      const group = this.world.serverOf(host)?.replication.group;
      return group?.status().isVoter !== true || group.record?.members.length === 1;
    });
    if (left.length === 0 || late === undefined) return true;
    this.scene.violate('replaced-first', `${left.join()} has left before ${late} has a vote`);
    return false;
  }

  acceptsWriteAt(alive: readonly string[]): boolean {
    const client = this.client('beside the dead', () => alive);
    const serves = this.expect(
      'majority-serves',
      () => client.acknowledged.size > 0,
      'a majority takes no write',
    );
    client.stop();
    return serves;
  }

  /** A client that writes at these members until it is stopped. */
  client(name: string, entries: () => readonly string[]): ServedClient {
    const client = new ServedClient(this.world, `${name} at ${this.world.nowMs}`, entries);
    client.password = this.roster.password;
    return client;
  }

  /** As {@link client}, for use during a command that may use up the busy timeout on the master and again on its replicas. */
  longTimeoutClient(name: string): ServedClient {
    const { roster } = this;
    const client = this.client(name, () => roster.members);
    if (roster.optionsOf(roster.members[0]).watchesMachines === true) client.timeoutMs = LIMIT_MS;
    return client;
  }

  discard(host: string): void {
    this.world.loseDisk(host);
    this.scene.emit('files-lost', host, 'all');
  }

  expect(rule: string, condition: () => boolean, problem: string, limitMs = LIMIT_MS): boolean {
    const { scene } = this;
    if (!this.world.holdsWithin(() => condition() || scene.violations.length > 0, limitMs))
      scene.violate(rule, `${problem}${this.group.describe()}`);
    return scene.violations.length === 0;
  }
}
