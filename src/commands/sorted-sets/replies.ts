/** Writes members with their scores: an array of pairs in RESP3, one flat array in RESP2. */
import type { Client } from '../../server/clients/client.js';

export function writeMembersHeader(client: Client, count: number, withScores: boolean): void {
  const { reply } = client;
  reply.arrayHeader(withScores && reply.protocol === 2 ? count * 2 : count);
}

export function writeMember(client: Client, member: string, score: number, withScore: boolean): void {
  const { reply } = client;
  if (withScore && reply.protocol === 3) reply.arrayHeader(2);
  reply.bulk(member);
  if (withScore) reply.double(score);
}
