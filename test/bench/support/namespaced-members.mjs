/** Members of `vedette serve`, each in a network namespace of its own behind a bridge. That needs root, `ip` and `nsenter`. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { ServedMembers } from '../../support/served-members.ts';

const BRIDGE = 'members';
/** Otherwise the bridge takes the address of a link, whose packets then still arrive after it is cut off. */
const BRIDGE_MAC = '02:00:00:00:07:fe';

const run = (command) => execFileSync('sh', ['-ec', command]);

export class NamespacedMembers extends ServedMembers {
  /** By the member's number: a process that keeps its namespace, and ends with its input. */
  #holders = new Map();

  static async open(port, numbers) {
    if (Object.keys(networkInterfaces()).some((name) => name !== 'lo'))
      throw new Error('this changes the network, so run it with `unshare --net`');
    run(
      `ip link set lo up; ip link add ${BRIDGE} up address ${BRIDGE_MAC} type bridge; ip address add 10.0.7.254/24 dev ${BRIDGE}`,
    );
    const members = new NamespacedMembers(port);
    for (const number of numbers) await members.#addMachine(number);
    return members;
  }

  async #addMachine(number) {
    const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
    await once(holder.stdout, 'data');
    this.#holders.set(number, holder);
    const inside = `${this.launcherOf(number).join(' ')} ip`;
    run(`ip link add link${number} up master ${BRIDGE} type veth peer name eth0 netns ${holder.pid}
      ${inside} address add ${this.hostOf(number)}/24 dev eth0; ${inside} link set eth0 up; ${inside} link set lo up`);
  }

  hostOf(number) {
    return `10.0.7.${number}`;
  }

  launcherOf(number) {
    return ['nsenter', '--net', '--target', String(this.#holders.get(number).pid)];
  }

  /** Drops all packets of a member without a word. Returns the function that ends that. */
  cutOff(number) {
    run(`ip link set link${number} nomaster`);
    return () => run(`ip link set link${number} master ${BRIDGE}`);
  }

  async close() {
    await super.close();
    for (const holder of this.#holders.values()) holder.stdin.end();
  }
}
