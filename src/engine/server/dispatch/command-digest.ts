/**
 * Identifies a call by its user, database and arguments, equally on all servers. A stuck server cannot compute anything, so the digest
 * is taken before each command that may be slow. To keep that cheap, it covers only the length and both ends of a long request.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';

const END_BYTES = 256;
const SCRIPT_DIGITS = 10;
const MULTIPLIER = 0x9e3779b1 | 0;

/** Libraries alternate between EVAL and EVALSHA, so both get the same digest, by {@link withScript}. */
export function isEval(name: string): boolean {
  return name === 'evalsha' || name === 'eval' || name === 'evalsha_ro' || name === 'eval_ro';
}

export function textDigest(text: string): number {
  return mixText(0, text, text.length);
}

/**
 * Identifies a family of calls: those of one user to one script, function or command, with any arguments.
 * @param userDigest the {@link textDigest} of the user's name
 */
export function familyDigest(userDigest: number, { name, nameDigest }: Command, request: Request): number {
  if (isEval(name)) return userDigest;
  if (name !== 'fcall' && name !== 'fcall_ro') return mix(userDigest, nameDigest);
  return mixBytes(userDigest, request.buffer, request.endOf(0), request.endOf(1));
}

export function commandDigest(
  userDigest: number,
  { database, transaction }: Client,
  { name }: Command,
  request: Request,
): number {
  const seed = mix(userDigest, database.index);
  if (transaction !== null && name === 'exec') return transaction.digest(seed);
  return mixBytes(seed, request.buffer, request.endOf(isEval(name) ? 1 : 0), request.end);
}

/** @param sha the script's SHA-1 in lower case */
export function withScript(digest: number, sha: string): number {
  return mixText(digest, sha, SCRIPT_DIGITS);
}

export function mixBytes(digest: number, bytes: Buffer, start: number, end: number): number {
  const headEnd = Math.min(end, start + END_BYTES);
  const head = mixRange(mix(digest, end - start), bytes, start, headEnd);
  return mixRange(head, bytes, Math.max(headEnd, end - END_BYTES), end);
}

function mixRange(seed: number, bytes: Buffer, start: number, end: number): number {
  let digest = seed;
  let at = start;
  for (; at + 4 <= end; at += 4)
    digest = mix(digest, bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24));
  for (; at < end; at++) digest = mix(digest, bytes[at]);
  return digest;
}

function mixText(seed: number, text: string, length: number): number {
  let digest = mix(seed, 0);
  for (let at = 0; at < length; at++) digest = mix(digest, text.charCodeAt(at));
  return digest;
}

function mix(digest: number, word: number): number {
  const product = Math.imul(digest ^ word, MULTIPLIER);
  return product ^ (product >>> 15);
}
