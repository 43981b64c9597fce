import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { VEDETTE_VERSION } from '../../../src/base/config/version.js';
import { formatVoterStatus, type VoterStatus } from '../../../src/failover/durable/voter-status.js';
import type { GroupMember, GroupRecord } from '../../../src/failover/durable/membership-record.js';
import { formatTerm, NO_MEMBER, NO_TERM } from '../../../src/failover/durable/term.js';
import { formatVoteRequest, type VoteRequest } from '../../../src/failover/durable/voter.js';
import { MIN_PROTOCOL_VERSION, PROTOCOL_VERSION } from '../../../src/failover/protocol-version.js';
import { responseShape, requestShape } from '../../../src/member/peers/protocol.js';
import { participationShape, recordShape } from '../../../src/replication/consistency/protocol.js';
import { groupIntroduction } from '../../../src/replication/group/replconf-handlers.js';
import { BareGroup } from '../../support/bare-group.js';

// The messages of durable servers have no schema objects. `Required` makes a new field a type error here.
const id = NO_MEMBER;
const term = { number: 1, owner: id };
const address = { host: 'host', port: 1 };
const member: Required<GroupMember> = { id, name: 'name', local: address, ...address };
const position = { term: NO_TERM, offset: 1 };
const record: Required<GroupRecord> = {
  group: id,
  term,
  version: 1,
  master: id,
  acknowledgements: 1,
  members: [member],
  former: { acknowledgements: 1, members: [member] },
  rules: 2,
  list: { names: ['name'], version: 1, dismissed: [id] },
  witnesses: [id],
  away: [id],
  since: position,
};
const answer: Required<VoterStatus> = {
  id,
  promised: term,
  isMaster: true,
  isFollowing: true,
  record,
  history: position,
  boundForMs: 1,
  leaseMs: 1,
  priority: 1,
  isInPreferredZone: true,
  handicap: 1,
  isOutvoted: true,
  formerIds: [id],
  inheritedIds: [id],
  isRestored: true,
  isRecovering: true,
  isLoading: true,
  isWitness: true,
  isMasterConnected: true,
  masterSyncedOffset: 1,
  isLeaving: true,
  isEmpty: true,
  hasCopiedData: true,
  cannotSave: true,
  slowSaveMs: 1,
  isIncumbent: true,
  isUnable: true,
  isStray: true,
  wasBehind: true,
  masterId: id,
  hasLostMaster: true,
  local: address,
  masterAddress: address,
  listed: [address],
  declaration: { name: 'name', wish: { names: ['name'], version: 1 } },
  dissolved: [{ group: id, term }],
  visitors: [address],
};
const voteRequest: Required<VoteRequest> = { term, leading: record, syncedOffset: 1, port: 1 };

/** The properties of valibot's schemas and actions that decide which messages they accept. */
const SCHEMA_KEYS = ['type', 'wrapped', 'item', 'items', 'options', 'key', 'value', 'literal', 'requirement'];

function outline(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(outline);
  if (schema instanceof RegExp) return schema.source;
  if (typeof schema === 'function') return 'function';
  if (typeof schema !== 'object' || schema === null) return schema;
  const fields = schema as Record<string, unknown> & { entries?: object; pipe?: unknown[] };
  return {
    ...Object.fromEntries(SCHEMA_KEYS.map((key) => [key, outline(fields[key])])),
    hasFallback: 'fallback' in fields,
    pipe: outline(fields.pipe),
    entries: Object.entries(fields.entries ?? {})
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, entry]) => [name, outline(entry)]),
  };
}

test('the messages change only with a decision on the protocol version', () => {
  const messages = [
    outline(requestShape),
    outline(responseShape),
    outline([recordShape, participationShape]),
    formatVoterStatus(answer),
    formatVoteRequest(voteRequest),
    formatVoteRequest({ ...voteRequest, leading: null }),
  ];
  const hash = createHash('sha256').update(JSON.stringify(messages)).digest('hex').slice(0, 16);
  expect(
    { version: PROTOCOL_VERSION, hash },
    'Check that the previous release reads the new messages, and that this one reads its messages. ' +
      'Then describe the change in src/failover/protocol-version.ts, and record the new hash.',
  ).toEqual({ version: 8, hash: '0f125aec7010666a' });
});

test('each minor release has its own version, and supports the previous one', () => {
  expect(VEDETTE_VERSION).toMatch(new RegExp(`^0\\.${PROTOCOL_VERSION}\\.`));
  expect(MIN_PROTOCOL_VERSION).toBe(PROTOCOL_VERSION - 1);
});

describe.each([
  [PROTOCOL_VERSION - 2, true],
  [PROTOCOL_VERSION - 1, false],
  [PROTOCOL_VERSION + 1, false],
  [PROTOCOL_VERSION + 2, true],
])('a durable server of version %i (refused: %s)', (protocol, isRefused) => {
  const hasStep = (reply: unknown): boolean => String(reply).includes('one release at a time');
  const vote = (group: BareGroup, name: string, version: number): unknown =>
    group.call(name, 'REPLCONF', 'PREPARE', formatTerm(NO_TERM), 'PROTOCOL', version);
  const introductionOf = (group: BareGroup, name: string): string =>
    JSON.stringify({ ...JSON.parse(String(vote(group, name, PROTOCOL_VERSION))), protocol });

  test('asks for a vote', () => {
    expect(hasStep(vote(new BareGroup(), 'a', protocol))).toBe(isRefused);
  });

  test('introduces itself as a replica', () => {
    const group = new BareGroup();
    expect(hasStep(group.call('a', 'REPLCONF', 'GROUP-MEMBER', introductionOf(group, 'b')))).toBe(isRefused);
    expect(String(group.call('a', 'INFO', 'replication')).includes('durable_old_releases:')).toBe(isRefused);
  });

  test('introduces itself as a master', () => {
    const group = new BareGroup();
    const { server, replication } = group.member('b').dataService!;
    const introduction = groupIntroduction(replication.group, server, 'b', false)!;
    expect(hasStep(introduction.refusal(introductionOf(group, 'a')))).toBe(isRefused);
  });
});
