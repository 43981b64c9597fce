/** The ledgers of three members on virtual disks, without servers and a network, and the properties that they must have. */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { Assignment } from '../../src/instance/administration/config-changes.js';
import { createLogger } from '../../src/base/log/logger.js';
import { VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { ConfigFilePrecedence } from '../../src/member/access/config-file-precedence.js';
import { ConfigLedgerSync } from '../../src/member/access/config-ledger-sync.js';
import { ConfigLedger } from '../../src/member/access/config-ledger.js';
import { checkedList, parseMemberName } from '../../src/member/model/member-list.js';
import type { Report } from '../../src/member/model/status-report.js';

export const LEDGER_PATH = '/data/member/changes.json';
const HOSTS = ['a', 'b', 'c'];
const NAMES = HOSTS.map((host) => parseMemberName(host));
const LIST = checkedList(NAMES, [], false);

export class Ledgers {
  readonly world = new VirtualWorld();
  readonly members = HOSTS.map((_, index) => this.open(index));

  disk(index: number) {
    return this.world.host(HOSTS[index]).disk;
  }

  /** @param text replaces the file meanwhile */
  powerCycle(index: number, text?: string): void {
    this.world.host(HOSTS[index]).powerLoss({ torn: true });
    if (text !== undefined) this.disk(index).put(LEDGER_PATH, text);
    this.members[index] = this.open(index);
  }

  /** Returns the number of changes in the response. */
  fetch(requester: number, responder: number): number {
    const [{ exchange }, name] = [this.members[requester], NAMES[responder]];
    const response = this.members[responder].exchange.respond(exchange.request(name), NAMES[requester], {
      name,
    } as Report);
    exchange.handleResponse(response);
    return response.ledger?.changes.list.length ?? 0;
  }

  /** These members fetch each other's changes, and save. */
  settle(indexes = [0, 1, 2]): void {
    for (let round = 0; round < 3; round++)
      for (const requester of indexes)
        for (const responder of indexes) if (requester !== responder) this.fetch(requester, responder);
    this.world.advance(200);
  }

  /** @param value undefined deletes the user */
  set(index: number, user: string, value?: string): void {
    this.members[index].files.recordCommands(null, [[`user ${user}`, value === undefined ? [] : [value]]]);
  }

  users(index: number): Record<string, string> {
    const { list } = this.members[index].ledger.changes.all();
    return Object.fromEntries(
      list.flatMap(({ subject, words }) => (words?.length ? [[subject.slice(5), words[0]]] : [])),
    );
  }

  private open(index: number) {
    const platform = this.world.createProcess(HOSTS[index]);
    if (this.disk(index).status('/data/member') === null)
      this.disk(index).put('/data/member/member.json', '');
    const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
    const self = NAMES[index];
    const ledger = new ConfigLedger(platform, { directory: '/data', list: LIST, self }, log, () => undefined);
    return {
      platform,
      ledger,
      exchange: new ConfigLedgerSync(ledger),
      files: new ConfigFilePrecedence(platform.hash, self, ledger, log),
    };
  }
}

const MANY = { maxLength: 40, size: 'max' } as const;

/** Two members acknowledge each change. The third one fetches rarely, loses power before it has saved, and gets an old disk back. */
export const ledgersConverge = fc.property(
  fc.array(
    fc.tuple(
      fc.constantFrom('set', 'delete', 'fetch', 'power', 'copy', 'restore', 'forget', 'forget', 'new disk'),
      fc.nat(1),
      fc.constantFrom('x', 'y', 'z'),
    ),
    MANY,
  ),
  (steps) => {
    const group = new Ledgers();
    const users: Record<string, string> = {};
    let copy = '';
    for (const [number, [kind, at, user]] of steps.entries()) {
      const { ledger, platform } = group.members[at];
      if (kind === 'set') group.set(at, user, (users[user] = String(number)));
      if (kind === 'delete' && Reflect.deleteProperty(users, user)) group.set(at, user);
      if (kind === 'copy') copy = group.disk(2).text(LEDGER_PATH) ?? '';
      if (kind === 'restore') group.powerCycle(2, copy);
      if (kind === 'forget')
        ledger.purgeTombstones(Math.floor(platform.clock.nowMs()), (subject) => subject === `user ${user}`);
      if (kind === 'new disk') group.powerCycle(at, '');
      if (kind === 'fetch' || kind === 'power') {
        group.fetch(at, 2);
        group.fetch(2, at);
        expect(group.members[2].ledger.digest).toBe(ledger.digest);
        group.fetch(1 - at, 2);
      }
      if (kind === 'power') for (const index of [0, 1, 2]) group.powerCycle(index);
      group.settle([0, 1]);
      expect([group.users(0), group.users(1)]).toEqual([users, users]);
    }
  },
);

type Line = string | undefined;

/** The manual's rule for one user or setting. Undefined is a missing line or user. */
export function modelOfRule(isUser: boolean, files: Line[]) {
  let change: { value: Line; overridden: Line[] } | null = null;
  const command = (value: Line) => void (change = { value, overridden: [...files] });
  const restart = (at: number, line: Line): void => {
    const isLateCopy = line !== undefined && change?.overridden.includes(line) && files.includes(line);
    if (change !== null && line !== files[at] && line !== change.value && !isLateCopy)
      change = line === undefined && !isUser ? null : { value: line, overridden: [] };
    files[at] = line;
  };
  const values = (): Line[] => files.map((line) => (change === null ? line : change.value));
  return { command, restart, values, revert: () => void (change = null) };
}

export const lines = fc.constantFrom<Line>('101', '102', '103', undefined);
export const ruleSteps = fc.tuple(
  fc.constantFrom('command', 'command', 'restart', 'restart', 'restart', 'rollout', 'rollout', 'revert'),
  fc.nat(2),
  lines,
);

/** At each step one of the other members is away, and no member has a report of another one. */
export const configFollowsModel = fc.property(
  fc.boolean(),
  fc.tuple(lines, lines, lines),
  fc.array(fc.tuple(ruleSteps, fc.nat(1), fc.boolean()), MANY),
  (isUser, firstFiles, steps) => {
    const group = new Ledgers();
    const files = [...firstFiles];
    const model = modelOfRule(isUser, files);
    const subject = isUser ? 'user app' : 'setting timeout';
    const view = { list: LIST, others: [] };
    const fileWith = (line: Line): Assignment[] => (line === undefined ? [] : [[subject, [line]]]);
    for (const [at, line] of files.entries()) group.members[at].files.recordFile(view, fileWith(line), []);
    group.settle();
    for (const [[kind, first, line], offset, losesDisk] of steps) {
      for (const at of kind === 'rollout' ? [0, 1, 2] : [first]) {
        const restarts = kind === 'restart' || kind === 'rollout';
        const isNew = restarts && losesDisk && line !== undefined;
        const running = isNew ? [0, 1, 2] : [at, (at + 1 + offset) % 3];
        if (restarts) group.powerCycle(at, isNew ? '' : undefined);
        group.settle(running);
        const member = group.members[at];
        if (restarts) {
          member.files.recordFile(view, fileWith(line), []);
          model.restart(at, line);
        } else if (kind === 'revert') {
          member.ledger.record([{ subject, words: null, overrides: [] }]);
          model.revert();
        } else if (isUser || line !== undefined) {
          member.files.recordCommands(view, [[subject, line === undefined ? [] : [line]]]);
          model.command(line);
        }
        member.files.deleteUsersOfRemovedLines(view);
        group.settle(running);
        const args = member.ledger.changes.get(subject)?.words;
        expect(files.map((local) => (args ? args[0] : local))).toEqual(model.values());
      }
    }
  },
);
