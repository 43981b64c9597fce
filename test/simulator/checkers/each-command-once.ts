/**
 * The commands of a client of the proxy take effect once, and in the order in which they were sent.
 *
 * - No dataset ever has a write twice, or after a later one. No read sees a later write.
 * - In a group that keeps acknowledged writes, every reply is the true one: the list at the end has each answered write in the
 *   place that its reply names, each read saw the write before it, and no outcome is unknown.
 *   Only commands that overlap an excused loss of writes are exempt (run/loss-windows.ts).
 * - The proxy disconnects only subscribers (each-message-once.ts), and writers that may have lost a write (workload/proxy-disconnects.ts).
 * - In front of servers that are not durable, no connection sees its own write undone, unless keys move between shards or an operator flushes them.
 * - A client above a shrunk limit may get the errors of that limit, but no false reply.
 *
 * A write whose outcome is unknown may take effect at any time, but only once.
 */
import { ReplyError } from '../../../src/client/reply.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { TypeCode } from '../../../src/data/keyspace/value.js';
import { typeOf } from '../../../src/data/value-types/index.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { isMaster } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';
import type { ProxiedCommand } from '../workload/pipelining-client.js';
import type { SimulatedMember } from '../world/simulated-member.js';

export function checkEachCommandOnce(scene: Scene): void {
  if (!('proxyClients' in scene.plan)) return;
  /** By list: the commands that have a reply. The index is the command's number minus one. */
  const replied = new Map<string, ProxiedCommand[]>();
  /** Lists as servers had them. They are judged at the end, when all replies are known. */
  const seen: { readonly server: string; readonly key: string; readonly list: readonly number[] }[] = [];
  const recordLists = ({ name, dataService }: SimulatedMember): void => {
    if (dataService === null) return;
    for (const key of replied.keys()) seen.push({ server: name, key, list: listAt(dataService, key) });
  };
  scene.on('proxied', (command) => {
    const commands = replied.get(command.key) ?? [];
    replied.set(command.key, commands);
    commands.push(command);
  });
  scene.on('undone', (problem) => {
    const { plan } = scene;
    const keysMove = plan.faults.some(({ kind }) => kind === 'slot-move' || kind === 'whole-slot-move');
    const isFlushed = plan.faults.some((fault) => fault.kind === 'command' && fault.args[0] === 'FLUSHALL');
    if ((plan.durability?.acknowledgements ?? 0) === 0 && !keysMove && !isFlushed)
      scene.violate('hidden-loss', problem);
  });
  scene.on('ending', recordLists);
  scene.on('fault', () => scene.world.members.forEach(recordLists));
  scene.on('settled', () => {
    scene.world.members.forEach(recordLists);
    for (const { server, key, list } of seen) {
      report(scene, 'each-command-once', `${key} at ${server}`, findRepeated(list));
      report(scene, 'program-order', `${key} at ${server}`, findOvertaken(list, replied.get(key)!));
    }
    const isExcused = scene.lossWindows.excusePredicate('replies');
    for (const [key, commands] of replied) {
      report(scene, 'program-order', key, findReadOfFuture(commands));
      const master = scene.dataServers.find(
        ({ service }) =>
          isMaster(service) && service.cluster?.view.myself.slots.has(keySlot(key) as Slot) !== false,
      );
      if (master === undefined) continue;
      const excused = new Set(commands.filter(isExcused));
      report(scene, 'true-replies', key, findFalseReply(listAt(master.service, key), commands, excused));
      report(scene, 'proxy-errors', key, findNeedlessError(commands.filter((each) => !excused.has(each))));
    }
  });
}

function report(scene: Scene, rule: string, subject: string, problem: string | null): void {
  if (problem !== null) scene.violate(rule, `${subject}: ${problem}`);
}

function isUnknown({ reply }: ProxiedCommand): boolean {
  return reply instanceof ReplyError && reply.code === 'UNCONFIRMED';
}

function findRepeated(list: readonly number[]): string | null {
  const numbers = new Set<number>();
  for (const number of list) {
    if (numbers.has(number)) return `write ${number} ran twice`;
    numbers.add(number);
  }
  return null;
}

function findOvertaken(list: readonly number[], commands: readonly ProxiedCommand[]): string | null {
  const known = list.filter((number) => !isUnknown(commands[number - 1]));
  const index = known.findIndex((number, at) => at > 0 && number < known[at - 1]);
  return index < 0 ? null : `write ${known[index]} ran after write ${known[index - 1]}`;
}

function findReadOfFuture(commands: readonly ProxiedCommand[]): string | null {
  for (const { number, isWrite, reply } of commands) {
    if (isWrite || typeof reply !== 'string' || Number(reply) < number) continue;
    if (!isUnknown(commands[Number(reply) - 1])) return `read ${number} saw the later write ${reply}`;
  }
  return null;
}

function findNeedlessError(commands: readonly ProxiedCommand[]): string | null {
  for (const { number, reply, isAtLimit } of commands) {
    if (isAtLimit || !(reply instanceof ReplyError)) continue;
    if (reply.code === 'UNCONFIRMED') return `the outcome of ${number} is unknown`;
    if (reply.code === 'TRYAGAIN') return `the reply to ${number} is lost`;
  }
  return null;
}

/** Replays the replies on an empty list, which must become the given one. */
function findFalseReply(
  list: readonly number[],
  commands: readonly ProxiedCommand[],
  excused: ReadonlySet<ProxiedCommand>,
): string | null {
  let length = 0;
  for (const command of commands) {
    const { number, isWrite, reply } = command;
    const hasRun = list[length] === number;
    if (hasRun) length++;
    if (excused.has(command)) continue;
    if (reply instanceof ReplyError) {
      if (hasRun && !isUnknown(command)) return `write ${number} ran although it got ${reply.message}`;
      continue;
    }
    if (isWrite && !hasRun) return `write ${number} was answered and is missing`;
    // A read that is sent again can see a later write whose outcome is unknown. findReadOfFuture() judges that.
    if (!isWrite && Number(reply) > number) continue;
    const lastElement = length === 0 ? null : String(list[length - 1]);
    const expected = isWrite ? length : lastElement;
    if (reply !== expected) return `command ${number} got ${String(reply)} instead of ${String(expected)}`;
  }
  return null;
}

export function listAt({ server }: DataService, key: string): number[] {
  const entry = server.keyspace.databases[0].get(key);
  if (entry?.type !== TypeCode.List) return [];
  return [...typeOf(entry).commands(key, entry)].flatMap((push) =>
    push.slice(2).map((element) => parseInt(element)),
  );
}
