/** `vedette verify`: prints the progress and the result of a consistency check. */
import { quoteBytes } from '../../../base/resp/ascii.js';
import { FUNCTIONS } from '../../../engine/persistence/fingerprint/fingerprint.js';
import type { MemberName } from '../../../member/model/member-list.js';
import { counted } from '../../../base/text/format.js';
import { namesIn, type Difference, type Progress } from '../../../replication/consistency/protocol.js';
import type { OutputPrinter } from '../output-printer.js';
import type { MemberClient } from '../serve/member-client.js';
import {
  adminCommandLine,
  type AdminCommandArgs,
} from '../../../operations/monitoring/model/managed/admin-command-advice.js';
import { verifyAll, type ShardResult, type Verification } from './verification.js';

const EXIT_STATUS = { consistent: 0, inconsistent: 1, incomplete: 2 } as const;
const HEADLINES = {
  consistent: 'CONSISTENT: All members hold the same data.',
  inconsistent: 'INCONSISTENT: The data of the members differ. Nothing was repaired.',
  incomplete: 'INCOMPLETE: Not all members could be compared.',
} as const;
const KINDS = {
  missing: 'is missing',
  extra: 'is extra',
  different: 'has a different value or expiry time',
} as const;
const PERCENT_PER_LINE = 20;

/** Resolves to the exit status. @throws ServeError */
export async function verify(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
  commandArgs: AdminCommandArgs,
): Promise<number> {
  return printVerification(screen, await verifyAll(access, member, progressPrinter(screen)), commandArgs);
}

/** Progress goes to standard error, so that the output is only the result. */
export function progressPrinter(screen: OutputPrinter): (progress: Progress) => void {
  let printed = '';
  return ({ stage, percent }) => {
    const step = `${stage} ${Math.floor(percent / PERCENT_PER_LINE)}`;
    if (step !== printed && !screen.isJson) screen.error(`Verifying: ${stage} (${percent}%)`);
    printed = step;
  };
}

/** Returns the exit status. */
export function printVerification(
  screen: OutputPrinter,
  verification: Verification,
  commandArgs: AdminCommandArgs,
): number {
  const { outcome, shards, silentWithoutData } = verification;
  const commandsFor = (shard: ShardResult): string[] =>
    namesIn(shard).differing.map((name) => adminCommandLine(`vedette group resync ${name}`, commandArgs));
  if (screen.isJson) {
    screen.json({
      ...verification,
      shards: shards.map((shard) => ({
        ...shard,
        differences: shard.differences.map(forJson),
        commands: commandsFor(shard),
      })),
    });
  } else {
    screen.line(HEADLINES[outcome]);
    for (const shard of shards) printShard(screen, shard, commandsFor(shard));
    for (const name of silentWithoutData) screen.line(`  ${name} holds no data, and does not answer`);
  }
  return EXIT_STATUS[outcome];
}

function printShard(screen: OutputPrinter, shard: ShardResult, commands: readonly string[]): void {
  screen.line();
  if (shard.name !== undefined) screen.line(shard.name);
  if (shard.master !== null) screen.line(`At offset ${shard.offset} of the master ${shard.master}:`);
  for (const { name, state, keys, problem } of shard.members) {
    screen.line(
      `  ${name} ${keys === null ? `was not compared: ${problem}` : `${state}, ${counted(keys, 'key')}`}`,
    );
    for (const { database, key, kind } of shard.differences.filter(({ member }) => member === name))
      screen.line(
        `    ${database === FUNCTIONS ? 'library' : `db${database}`} ${quoteBytes(key)} ${KINDS[kind]}`,
      );
  }
  if (shard.hasMoreDifferences) screen.line('  More keys differ than are listed.');
  if (commands.length === 0) return;
  screen.line(
    shard.hasMajority
      ? 'To replace the differing data with those of the majority:'
      : 'No majority shows which data are right. Inspect the keys. To replace the differing data:',
  );
  for (const command of commands) screen.line(`  $ ${command}`);
}

/** JSON cannot hold a binary key, so that is quoted as in vedette-cli. */
function forJson(difference: Difference): Difference {
  const { key } = difference;
  const text = Buffer.from(key, 'latin1').toString();
  return { ...difference, key: Buffer.from(text).latin1Slice() === key ? text : quoteBytes(key) };
}
