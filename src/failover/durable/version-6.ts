/**
 * The messages of the durable servers of 0.6.0, for the rolling upgrade. They name no version, and are the same from 0.3.0 on.
 * Delete this file in 0.8.0.
 */
import { impliedVersion } from '../protocol-version.js';

/** A server of version 6 refuses a response without these fields. */
export const VERSION_6_ANSWER_FIELDS = { rules: 2 };

export function impliedAnswerVersion(fields: Record<string, unknown>): number {
  return impliedVersion(fields.rules === VERSION_6_ANSWER_FIELDS.rules);
}

/** A request for a vote has `RULES 2` in place of `PROTOCOL version`, and its receiver ignores both arguments. */
export function impliedVoteVersion(label: string | undefined): number {
  return impliedVersion(label === 'RULES');
}
