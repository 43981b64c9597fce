/**
 * Gives the address of a server to the master of an unrelated group, as happens to the addresses of pods. That group has its own
 * keys and a replica. Its servers are no members of the world, so other faults and the checkers of data leave them alone.
 */
import { CommandLink } from '../../../src/client/command-link.js';
import type { Scene } from '../run/scene.js';
import { SimulatedMember, UNOBSERVED } from '../world/simulated-member.js';
import { basicServerLines, SERVER_PORT } from '../world/simulated-sentinels.js';
import type { Undo } from './fault.js';
import { switchOff } from './renumbering.js';

export interface UnrelatedGroup {
  readonly master: SimulatedMember;
  readonly replica: SimulatedMember;
  readonly keys: readonly string[];
}

const KEY_COUNT = 20;
/** The group is unreachable until it has its keys and its replica, because it would otherwise look like a restarted member. */
const SETUP_MS = 1000;

export class UnrelatedGroups {
  private count = 0;

  constructor(
    private readonly scene: Scene,
    private readonly start: (member: SimulatedMember) => void,
  ) {}

  /** The member's machine loses power, and gets its address back at the end. */
  borrowAddress(member: SimulatedMember): Undo {
    const { virtualWorld } = this.scene.world;
    const { address } = member;
    switchOff(this.scene, member);
    virtualWorld.changeAddress(member.name);
    const { master, replica } = this.startAt(address);
    return () => {
      for (const server of [master, replica]) server.losePower(false);
      virtualWorld.changeAddress(master.name);
      switchOff(this.scene, member);
      virtualWorld.changeAddress(member.name, address);
      this.start(member);
    };
  }

  /** @param address one that no machine has */
  startAt(address: string): UnrelatedGroup {
    const { virtualWorld } = this.scene.world;
    const names = ['master', 'replica', 'client'].map((role) => `unrelated-${role}-${this.count + 1}`);
    this.count++;
    virtualWorld.host(names[0]).switchOff();
    virtualWorld.changeAddress(names[0], address);
    const [master, replica] = [null, address].map((masterHost, index) => {
      const lines = basicServerLines(masterHost);
      const definition = { name: names[index], kind: 'server', port: SERVER_PORT, lines } as const;
      const server = new SimulatedMember(virtualWorld, { ...definition, logLevel: 'nothing' }, UNOBSERVED);
      server.start();
      return server;
    });
    const reveal = virtualWorld.network.partition(names);
    const keys = Array.from({ length: KEY_COUNT }, (_, index) => `invoice:${index}`);
    const group = { master, replica, keys };
    const client = virtualWorld.createProcess(names[2]);
    client.timers.after(SETUP_MS / 2, () => {
      const events = { onConnect: () => undefined, onClose: () => undefined };
      const link = new CommandLink(client.network, { host: address, port: SERVER_PORT }, {}, events);
      for (const key of keys) link.send(['SET', key, 'paid'], () => undefined);
      // The clients of the run may still have the address, and their writes would belong to neither group.
      link.send(['CONFIG', 'SET', 'min-replicas-to-write', '9'], () => link.close());
    });
    client.timers.after(SETUP_MS, () => {
      reveal();
      this.scene.emit('unrelated-group', group);
    });
    return group;
  }
}
