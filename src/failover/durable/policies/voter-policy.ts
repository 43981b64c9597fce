/** Chooses between declared and guessed voters. The record decides that, so all masters of a group have the same rule. */
import { bestAddress, hasAddress, isSameAddress, listedAddresses } from '../addresses.js';
import type { VoterStatus } from '../voter-status.js';
import type { ElectionWin } from '../election-outcome.js';
import type { GroupMember, GroupRecord } from '../membership-record.js';
import type { VoterPolicy } from '../membership-change.js';
import type { ServerFacts } from '../server-facts.js';
import type { MemberId } from '../term.js';
import { declaredVoters } from './declared-voters.js';
import { guessedVoters, NO_HINTS, type PeerHints } from './inferred-voters.js';

export const VOTER_POLICY: VoterPolicy = {
  expectedCount,

  mayJoin: ({ list }, { declaration }) => list === undefined || declaration !== undefined,

  choice: (server, responses) => (record, facts) => {
    const self = { id: facts.self.id, formerIds: facts.formerIds, declaration: server.declaration };
    const declarants = [self, ...responses].flatMap(({ id, formerIds, declaration }) =>
      declaration === undefined ? [] : [{ id, formerIds, ...declaration }],
    );
    return (
      declaredVoters(record, facts, declarants) ??
      guessedVoters(record, facts, hintsOf(record, server, responses))
    );
  },

  isPredecessor: ({ record, selfAddresses }, { declaration }, voter) =>
    record.list === undefined
      ? selfAddresses.some((self) => isSameAddress(self, bestAddress(record, voter)))
      : voter.name === declaration?.name,

  displacedBy({ record, voters }: ElectionWin): GroupMember | undefined {
    const { list, members, acknowledgements, witnesses } = record;
    if (list !== undefined || members.length <= 2 * acknowledgements) return undefined;
    // The winner displaces a voter that did not vote. If that voter was only late, it joins again.
    return members.find(({ id }) => !voters.includes(id) && !witnesses.includes(id));
  },
};

function expectedCount(server: ServerFacts): number {
  return server.peers.length === 0 ? Infinity : listedAddresses(server).length + 1;
}

function hintsOf(
  { members }: GroupRecord,
  server: ServerFacts,
  responses: readonly VoterStatus[],
): PeerHints {
  const self = listedAddresses(server);
  const lists = [
    self,
    ...responses.filter(({ isWitness }) => isWitness !== true).map(({ listed = [] }) => listed),
  ];
  const idsOf = (fits: (voter: GroupMember) => boolean): MemberId[] =>
    members.filter(fits).map(({ id }) => id);
  const wanted = idsOf((voter) => lists.every((list) => hasAddress(list, voter)));
  if (server.peers.length === 0) return { ...NO_HINTS, wanted };
  return { listedCount: expectedCount(server), unlisted: idsOf((voter) => !hasAddress(self, voter)), wanted };
}
