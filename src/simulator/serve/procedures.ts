/** The procedures of the manual, on a group that is in order. The operator waits for /ready, and each step returns false when a rule was broken. */
import { ClientConnection } from '../../client/connection.js';
import type { SeededRandom } from '../../platform/virtual/index.js';
import type { Procedure } from '../faults/fault.js';
import { between, oneOf, shuffled } from '../plan/draw.js';
import { SHARD_SIZE } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import { CLIENT_MISTAKES, isClientMistake, type ClientMistakeName } from './client-mistakes.js';
import { findLostWrite } from './served-rules.js';
import type { MemberRoster } from './member-roster.js';
import { MISTAKES, type MistakeName } from './mistakes.js';
import { ServedClient } from './served-client.js';
import type { ServedGroup } from './served-group.js';
import { STOP_LIMIT_MS } from './served-injection.js';
import type { ServedWorld } from './served-world.js';
import { drawWitnessChange } from './witness-changes.js';

const SERVER_PORT = 16379;
const LIMIT_MS = 60_000;
/** How long a mistake lasts at least. */
const MISTAKE_MS = 4000;
/** An fsync that is too long for the fixed limits of an election. */
const SLOW_SYNC_MS = 1100;

export class Procedures {
  private readonly world: ServedWorld;
  private readonly random: SeededRandom;

  constructor(
    private readonly scene: Scene,
    private readonly group: ServedGroup,
    private readonly roster: MemberRoster,
  ) {
    this.world = group.world;
    this.random = this.world.virtualWorld.randomFor(`procedure at ${scene.nowMs}`);
  }

  perform(procedure: Procedure): boolean {
    const { roster, scene } = this;
    // A group of two stands still while one restarts, and a group with a witness has one size.
    if (procedure === 'other size' && roster.members.length === 2) {
      scene.emit('trial-skipped', 'a group of two copies has no other size');
      return true;
    }
    scene.emit('noted', `procedure: ${procedure}`);
    scene.emit('counted', `procedures: ${procedure}`);
    switch (procedure) {
      case 'rolling restart':
        return this.restartOneByOne(roster.hosts);
      case 'replacement':
        return this.replace(oneOf(this.random, roster.members));
      case 'other size':
        return this.changeList(this.otherSize());
      case 'one member and back':
        return this.shrinkToOneAndBack();
      case 'failover to a hung member':
        return this.failOverToHungMember();
      case 'failover on slow disks':
        return this.failOverOnSlowDisks();
      case 'two failures while growing':
        return this.failWhileGrowing();
      case 'a failure as a member leaves':
        return this.failAsMemberLeaves();
      case 'a failure while the list changes':
        return this.failWhileListChanges();
      case 'a failure while the witness changes':
        return this.failWhileWitnessChanges();
      case 'a new job for a dead member':
        return this.swapJobsWithDeadMember();
      case 'growth without a dead member':
        return this.growWithoutDeadMember();
      case 'new password':
        return this.rotatePassword();
      default:
        return isClientMistake(procedure) ? this.makeClientMistake(procedure) : this.makeMistake(procedure);
    }
  }

  /** `no-errors`: a client at a member that stays sees no error. */
  private restartOneByOne(hosts: readonly string[]): boolean {
    const { world, random, roster } = this;
    for (const left = [...hosts]; left.length > 0;) {
      const [host] = left.splice(random.integer(left.length), 1);
      const stays = roster.members.filter((other) => other !== host && world.isReady(other));
      const client = roster.isCluster
        ? null
        : new ServedClient(world, `beside ${host} at ${world.nowMs}`, () => stays);
      if (client !== null) client.password = roster.password;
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

  private replace(old: string): boolean {
    const { roster, random } = this;
    // Two members need each other to agree on a third.
    const isGone = random.chance(0.5) && roster.hosts.length > 2;
    const [successor] = roster.newMachines(1);
    this.scene.emit('noted', `${successor} replaces ${old}, which ${isGone ? 'is gone' : 'runs'}`);
    if (isGone) this.discard(old);
    return this.changeList(roster.members.map((host) => (host === old ? successor : host)));
  }

  private otherSize(): string[] {
    const { roster } = this;
    const { members, isCluster } = roster;
    const step = isCluster ? SHARD_SIZE : 2;
    const isSmall = members.length === (isCluster ? 9 : 3);
    // A cluster only gives up a shard that has no slots.
    const first = isCluster ? members.length - step : this.random.integer(members.length - 1);
    return isSmall ? [...members, ...roster.newMachines(step)] : members.toSpliced(first, step);
  }

  /** `durable-writes`: a write of the last member outlives the return of the former master, also if its sentinel has missed the hand-over. */
  private shrinkToOneAndBack(): boolean {
    const { world, roster, scene } = this;
    const all = roster.members;
    const two = all.slice(0, 2);
    if (!this.changeList(two)) return false;
    const [last, master] = world.masters.includes(two[0]) ? two.toReversed() : two;
    const reportOf = (host: string) => world.machine(host).member?.report;
    const restartWith = (members: readonly string[]): void => {
      world.kill(last);
      roster.members = members;
      roster.start(last);
    };
    restartWith([last]);
    if (!this.expect('liveness', () => reportOf(master)?.phase === 'retired', `${master} does not leave`))
      return false;
    world.virtualWorld.process(`${last}/sentinel`)?.pause();
    if (!this.expect('liveness', () => world.serverOf(master) === null, `${master} does not stop`))
      return false;
    world.killPart(last, 'sentinel');
    if (
      !this.expect(
        'liveness',
        () => reportOf(last)?.server?.acknowledgements === 0,
        `${last} does not go on alone`,
      )
    )
      return false;
    const client = new ServedClient(world, `alone at ${world.nowMs}`, () => [last]);
    client.password = roster.password;
    if (!this.expect('liveness', () => client.acknowledged.size > 0, `${last} takes no write`)) return false;
    client.stop();
    restartWith(two);
    const isBack = (host: string): boolean =>
      world.isReady(host) && reportOf(host)?.server?.acknowledgements === 1;
    if (!this.expect('liveness', () => two.every(isBack), `${master} does not return`)) return false;
    const loss = findLostWrite(world, client, () => false);
    if (loss !== null) scene.violate('durable-writes', loss);
    return loss === null && this.changeList(all);
  }

  /** `lasting-changes`: a server whose member hangs takes writes as the master, and then has the change that it has missed. */
  private failOverToHungMember(): boolean {
    const { world, roster, scene } = this;
    const [master] = world.masters;
    const [heir] = roster.members.filter((host) => host !== master);
    const operator = world.virtualWorld.createProcess(`operator at ${world.nowMs}`);
    const send = (host: string, ...words: string[]): boolean => {
      let isDone = false;
      const connection = new ClientConnection(operator, {
        address: { host, port: SERVER_PORT },
        password: roster.password,
      });
      connection.ask(words, (_error, reply) => (isDone = reply === 'OK'));
      return this.expect('liveness', () => isDone, `${host} does not answer ${words[0]} with OK`);
    };
    const { process } = world.machine(heir);
    process?.pause();
    const leads = (): boolean => world.serverOf(heir)?.replication.group.isLeading === true;
    const isPromoted =
      send(master, 'ACL', 'SETUSER', 'missed') &&
      send(master, 'FAILOVER', 'TO', heir, String(SERVER_PORT)) &&
      this.expect('liveness', leads, `${heir} does not take over`);
    const client = new ServedClient(world, `beside ${heir} at ${world.nowMs}`, () => [master]);
    client.password = roster.password;
    const hasWritten =
      isPromoted && this.expect('liveness', () => client.acknowledged.size > 0, `${heir} takes no write`);
    client.stop();
    if (hasWritten && world.serverOf(heir)?.server.acl.find('missed') === undefined)
      scene.violate('lasting-changes', `${heir} takes writes without an acknowledged user`);
    process?.resume();
    return scene.violations.length === 0;
  }

  /** `majority-serves`: the master dies just as all disks become slow. */
  private failOverOnSlowDisks(): boolean {
    const { world, roster } = this;
    const disks = roster.hosts.map((host) => world.virtualWorld.host(host).disk);
    const latencies = disks.map(({ syncLatency }) => syncLatency);
    const [master] = world.masters;
    for (const disk of disks) disk.syncLatency = SLOW_SYNC_MS;
    world.kill(master);
    const serves = this.takesWriteAt(roster.members.filter((host) => host !== master));
    for (const [index, disk] of disks.entries()) disk.syncLatency = latencies[index];
    roster.start(master);
    return serves;
  }

  /** `majority-serves`: the master dies when a replaced member has stopped its server, and still has its vote. */
  private failAsMemberLeaves(): boolean {
    const { world, roster } = this;
    const [leaving, ...staying] = roster.members;
    const members = [...staying, ...roster.newMachines(1)];
    if (!this.startComing(members) || !this.restartOneByOne(staying)) return false;
    const hasStopped = (): boolean => world.serverOf(leaving) === null && world.masters.length > 0;
    if (!this.expect('liveness', hasStopped, `${leaving} does not leave`)) return false;
    const [master] = world.masters;
    world.kill(master);
    return this.servesWithout([master], members, [leaving]);
  }

  /** `majority-serves`: the master and one of two new members die before the other members have the longer list. */
  private failWhileGrowing(): boolean {
    const { world, roster } = this;
    const [staying, coming] = [roster.members, roster.newMachines(2)];
    roster.members = [...staying, ...coming];
    for (const host of coming) roster.start(host);
    const areReady = (): boolean => roster.members.every((host) => world.isReady(host));
    if (!this.expect('liveness', areReady, 'a new member is not ready')) return false;
    const dead = [world.masters[0], coming[0]];
    for (const host of dead) world.kill(host);
    return this.servesWithout(dead, staying);
  }

  /** `majority-serves`: a member is dead while two new ones join. It returns when the master and one of those are dead. */
  private growWithoutDeadMember(): boolean {
    const { world, roster } = this;
    const [away] = roster.members.filter((host) => !world.masters.includes(host));
    const coming = roster.newMachines(2);
    world.kill(away);
    roster.members = [...roster.members, ...coming];
    for (const host of coming) roster.start(host);
    const haveJoined = (): boolean => coming.every((host) => world.isReady(host));
    if (!this.expect('liveness', haveJoined, 'a new member is not ready')) return false;
    world.advance(MISTAKE_MS);
    const dead = [world.masters[0], coming[0]];
    for (const host of dead) world.kill(host);
    roster.start(away);
    return this.servesWithout(dead, roster.members);
  }

  /**
   * `majority-serves`: a member dies during one of the restarts, or just when a member that is no longer listed ends its parts.
   * A replaced machine may have been down, and return with its old list.
   */
  private failWhileListChanges(): boolean {
    const { world, roster, random } = this;
    const former = roster.members;
    const members = random.chance(0.3)
      ? this.otherSize()
      : former.with(random.integer(former.length), roster.newMachines(1)[0]);
    const leaving = former.filter((host) => !members.includes(host));
    const staying = former.filter((host) => members.includes(host));
    const away = leaving.length === 1 && random.chance(0.5) ? leaving : [];
    for (const host of away) world.kill(host);
    if (!this.startComing(members)) return false;
    const failureStep = random.chance(0.5) ? staying.length : random.integer(staying.length);
    const returnStep = random.integer(failureStep + 1);
    if (!this.restartOneByOne(staying.slice(0, returnStep))) return false;
    for (const host of away) world.start(host);
    if (!this.restartOneByOne(staying.slice(returnStep, failureStep))) return false;
    const restarting = staying.at(failureStep);
    const hasBegunToLeave = (): boolean =>
      leaving.length === 0 || leaving.some((host) => this.isLeaving(host));
    if (restarting !== undefined) world.terminate(restarting);
    else if (!this.expect('liveness', hasBegunToLeave, 'no member leaves')) return false;
    world.advance(oneOf(random, [0, 0, 50, 1000, 5000]) * random.fraction());
    const dead = this.killOneOf([...members, ...leaving].filter((host) => host !== restarting));
    if (restarting !== undefined) {
      if (!this.expect('clean-stop', () => !world.isRunning(restarting), `${restarting} does not stop`))
        return false;
      roster.start(restarting);
    }
    return this.servesWithout([dead], members, leaving);
  }

  /**
   * `majority-serves`: a member dies between two restarts, or while another one begins or ceases to be the witness. It does not
   * die during the restart of a copy, because two copies may then have to wait.
   */
  private failWhileWitnessChanges(): boolean {
    const { world, roster, random } = this;
    const [former, formerWitnesses] = [roster.hosts, roster.witnesses];
    const { members, witnesses } = drawWitnessChange(random, roster);
    if (!this.startComing(members, witnesses)) return false;
    const leaving = former.filter((host) => !roster.hosts.includes(host));
    const restarted = former.filter((host) => !leaving.includes(host) && random.chance(0.5));
    if (!this.restartOneByOne(restarted)) return false;
    const hasNewJob = (host: string): boolean => formerWitnesses.includes(host) !== witnesses.includes(host);
    const pending = former.filter((host) => !leaving.includes(host) && !restarted.includes(host));
    for (const host of pending.filter(hasNewJob)) {
      world.kill(host);
      roster.start(host);
    }
    world.advance(oneOf(random, [0, 300, 5000]) * random.fraction());
    return this.servesWithout([this.killOneOf([...roster.hosts, ...leaving])], members, leaving);
  }

  /** `majority-serves`: the witness and a copy swap their jobs while one of them is dead. It returns when the other one has died. */
  private swapJobsWithDeadMember(): boolean {
    const { world, roster, random } = this;
    const [kept, copy] = shuffled(random, roster.members);
    const [witness] = roster.witnesses;
    const [away, other] = shuffled(random, [copy, witness]);
    this.scene.emit('noted', `${copy} and the witness ${witness} swap their jobs, and ${away} is dead`);
    world.kill(away);
    roster.members = [kept, witness];
    roster.witnesses = [copy];
    for (const host of shuffled(random, [kept, other])) {
      world.advance(MISTAKE_MS);
      world.kill(host);
      roster.start(host);
    }
    world.advance(2 * MISTAKE_MS);
    world.kill(other);
    roster.start(away);
    return this.servesWithout([other], roster.members);
  }

  /** Mostly that is the master. */
  private killOneOf(hosts: readonly string[]): string {
    const { world, random } = this;
    const master = hosts.find((host) => world.masters.includes(host) && !this.isLeaving(host));
    const dead = master !== undefined && random.chance(0.7) ? master : oneOf(random, hosts);
    this.scene.emit('noted', `${dead} dies while the list changes`);
    world.kill(dead);
    return dead;
  }

  private isLeaving(host: string): boolean {
    return this.world.machine(host).member?.report.phase === 'retired';
  }

  /** A client writes at those of `entries` that run. Then the dead return, and the change of the list is completed. */
  private servesWithout(
    dead: readonly string[],
    entries: readonly string[],
    leaving: readonly string[] = [],
  ): boolean {
    const { world, roster } = this;
    const areReady = (): boolean => roster.members.every((host) => world.isReady(host));
    const serves = this.takesWriteAt(entries.filter((host) => !dead.includes(host)));
    for (const host of dead) if (!leaving.includes(host)) roster.start(host);
    return (
      serves &&
      this.expect('liveness', areReady, 'a member does not return') &&
      this.completeChange(roster.hosts, leaving)
    );
  }

  private takesWriteAt(alive: readonly string[]): boolean {
    const { world, roster } = this;
    const client = new ServedClient(world, `beside the dead at ${world.nowMs}`, () => alive);
    client.password = roster.password;
    const serves = this.expect(
      'majority-serves',
      () => client.acknowledged.size > 0,
      'a majority takes no write',
    );
    client.stop();
    return serves;
  }

  private changeList(members: readonly string[]): boolean {
    const { roster } = this;
    const leaving = roster.members.filter((host) => !members.includes(host));
    const staying = roster.hosts.filter((host) => !leaving.includes(host));
    return this.startComing(members) && this.completeChange(staying, leaving);
  }

  private startComing(members: readonly string[], witnesses = this.roster.witnesses): boolean {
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

  private completeChange(staying: readonly string[], leaving: readonly string[]): boolean {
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
      return group?.isVoter !== true || group.record?.members.length === 1;
    });
    if (left.length === 0 || late === undefined) return true;
    this.scene.violate('replaced-first', `${left.join()} has left before ${late} has a vote`);
    return false;
  }

  /** `copies-apart`: a copy starts no part. `no-errors`: clients of the other members notice nothing. `names-cause`: the hurt member says why. */
  private makeMistake(name: MistakeName): boolean {
    const { world, random, roster, scene } = this;
    const victim = oneOf(random, random.chance(0.5) ? world.masters : roster.members);
    const client = new ServedClient(world, `beside ${victim} at ${world.nowMs}`, () =>
      roster.members.filter((host) => host !== victim),
    );
    client.password = roster.password;
    world.advance(between(random, 100, 1000));
    scene.troubledMachines.add(victim);
    const { trouble, outsiders, mend } = MISTAKES[name](world, victim);
    if (trouble === null) scene.emit('files-lost', victim, 'all');
    const hasParts = (host: string): boolean => (world.machine(host).member?.proxy ?? null) !== null;
    if (world.until(() => outsiders.some(hasParts), MISTAKE_MS)) {
      scene.violate('copies-apart', `${outsiders.find(hasParts)} serves beside its original`);
      return false;
    }
    const namesCause = (host: string): boolean =>
      world.machine(host).member?.report.trouble?.title === trouble?.title;
    if (
      !this.expect(
        'names-cause',
        () => (trouble?.hosts ?? []).every(namesCause),
        `no member tells of the ${name}`,
      )
    )
      return false;
    mend();
    if (!this.expect('liveness', () => world.isReady(victim), `${victim} is not ready after the ${name}`))
      return false;
    scene.troubledMachines.delete(victim);
    client.stop();
    const error = client.errors.at(0);
    if (error !== undefined) scene.violate('no-errors', `after the ${name} at ${victim}: ${error}`);
    return error === undefined;
  }

  /** `own-client`: the careless client gets an error after few failovers. `no-errors`: the other clients get their replies. */
  private makeClientMistake(name: ClientMistakeName): boolean {
    const { world, random, roster, scene } = this;
    const host = oneOf(random, random.chance(0.5) ? world.masters : roster.members);
    const client = new ServedClient(world, `beside the ${name} at ${world.nowMs}`, () => roster.members);
    client.password = roster.password;
    if (!this.expect('liveness', () => client.acknowledged.size > 0, 'a new client cannot write'))
      return false;
    world.advance(between(random, 0, 1000));
    const { isOver, findBreach, mend } = CLIENT_MISTAKES[name](world, host);
    if (!this.expect('own-client', isOver, `the ${name} at ${host} has no end`)) return false;
    const breach = findBreach();
    if (breach !== null) scene.violate('own-client', `the ${name} at ${host}: ${breach}`);
    mend();
    const written = client.acknowledged.size;
    const isInOrder = (each: string): boolean =>
      world.isReady(each) && world.machine(each).member?.report.stall?.outcome !== 'running';
    world.advance(MISTAKE_MS);
    const hasRecovered = (): boolean => roster.members.every(isInOrder) && client.acknowledged.size > written;
    if (!this.expect('liveness', hasRecovered, `a member is not ready after the ${name}`)) return false;
    client.stop();
    const error = client.errors.at(0);
    if (error !== undefined) scene.violate('no-errors', `beside the ${name} at ${host}: ${error}`);
    return error === undefined;
  }

  private rotatePassword(): boolean {
    const { world, roster } = this;
    const password = `${roster.password}!`;
    for (const host of roster.hosts) {
      world.machine(host).passwords = [password];
      world.advance(between(this.random, 0, 1500));
    }
    roster.password = password;
    return true;
  }

  private discard(host: string): void {
    this.world.loseDisk(host);
    this.scene.emit('files-lost', host, 'all');
  }

  private expect(rule: string, condition: () => boolean, problem: string, limitMs = LIMIT_MS): boolean {
    const { scene } = this;
    if (!this.world.until(() => condition() || scene.violations.length > 0, limitMs))
      scene.violate(rule, `${problem}${this.group.describe()}`);
    return scene.violations.length === 0;
  }
}
