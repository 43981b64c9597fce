/**
 * Identifies a call by its user, database and arguments, in the same way on all servers. A stuck server cannot compute anything, so the
 * digest is computed before each command that may be slow. To keep that cheap, it covers only the length and both ends of a long request.
 */
import { viewOf } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';

/** A request counts as long above twice this size. */
export const END_BYTES = 256;
const SCRIPT_DIGITS = 10;
const MULTIPLIER = 0x9e3779b1 | 0;

/** Libraries alternate between EVAL and EVALSHA, so both get the same digest, by {@link withScript}. */
export function isEval(name: string): boolean {
  return name === 'evalsha' || name === 'eval' || name === 'evalsha_ro' || name === 'eval_ro';
}

/** Decided once for each command, so that a call compares no names. */
export const enum DigestKind {
  Plain,
  Eval,
  FunctionCall,
}

export function digestKindOf(name: string): DigestKind {
  if (isEval(name)) return DigestKind.Eval;
  return name === 'fcall' || name === 'fcall_ro' ? DigestKind.FunctionCall : DigestKind.Plain;
}

export function textDigest(text: string): number {
  return mixText(0, text, text.length);
}

/**
 * Identifies a family of calls: those of one user to one script, function or command, with any arguments.
 * @param userDigest the {@link textDigest} of the user's name
 */
export function familyDigest(
  userDigest: number,
  { digestKind, nameDigest }: Command,
  request: Request,
): number {
  if (digestKind === DigestKind.Eval) return userDigest;
  if (digestKind === DigestKind.Plain) return mix(userDigest, nameDigest);
  return mixBytes(userDigest, request.buffer, request.endOf(0), request.endOf(1));
}

export function commandDigest(
  userDigest: number,
  { database, transaction }: Client,
  { name, digestKind }: Command,
  request: Request,
): number {
  const seed = mix(userDigest, database.index);
  if (transaction !== null && name === 'exec') return transaction.digest(seed);
  return mixBytes(seed, request.buffer, request.endOf(digestKind === DigestKind.Eval ? 1 : 0), request.end);
}

/** @param sha the script's SHA-1 in lower case */
export function withScript(digest: number, sha: string): number {
  return mixText(digest, sha, SCRIPT_DIGITS);
}

/** @param length includes any bytes that are left out between the two ends */
export function mixBytes(
  digest: number,
  bytes: Buffer,
  start: number,
  end: number,
  length = end - start,
): number {
  const headEnd = Math.min(end, start + END_BYTES);
  const view = viewOf(bytes);
  const head = mixRange(mix(digest, length), view, start, headEnd);
  return headEnd === end ? head : mixRange(head, view, Math.max(headEnd, end - END_BYTES), end);
}

function mixRange(seed: number, view: DataView, start: number, end: number): number {
  let digest = seed;
  let at = start;
  for (; at + 4 <= end; at += 4) digest = mix(digest, view.getInt32(at, true));
  for (; at < end; at++) digest = mix(digest, view.getUint8(at));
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
