/** Runs one step of `vedette migrate`, prints its result, and chooses the exit status. */
import { withoutPasswords } from '../../../base/config/password-redaction.js';
import { decodeEscaping } from '../../../base/platform/surrogate-escape.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { TlsFileError } from '../../../client/tls-files.js';
import { isForwarding } from '../../../instance/migration/migration-record.js';
import { ServeError } from '../../../member/model/errors.js';
import { abort, type SourceOpener } from '../../../operations/migration/abort.js';
import { check } from '../../../operations/migration/preflight-check.js';
import type { Finding } from '../../../operations/migration/checking/preflight-rules.js';
import {
  retrying,
  type Confirm,
  type Interruption,
  type MigrationContext,
} from '../../../operations/migration/context.js';
import { Cutover } from '../../../operations/migration/cutover.js';
import {
  asMigrationError,
  MigrationError,
  refuse,
  type MigrationErrorCode,
} from '../../../operations/migration/errors.js';
import { forward, stopForwarding } from '../../../operations/migration/forward.js';
import { portCollisions } from '../../../operations/migration/checking/port-collisions.js';
import { MigrationFollower } from '../../../operations/migration/migration-follower.js';
import { SourceIdentity } from '../../../operations/migration/source-identity.js';
import { Rollback, type RollbackOutcome } from '../../../operations/migration/rollback.js';
import { copyByScan } from '../../../operations/migration/scan-copy.js';
import { expectRoomToRead } from '../../../operations/migration/source/eviction-guard.js';
import { describeClone } from '../../../operations/migration/target/clone-detection.js';
import { censusAfterSwitch } from '../../../operations/migration/target/proxy-reports.js';
import { TargetMigrationState } from '../../../operations/migration/target/target-migration-state.js';
import { unfenceSource } from '../../../operations/migration/unfence.js';
import { verify, type KeyName, type Verification } from '../../../operations/migration/verify.js';
import { PasswordFileError } from '../../../base/config/password-file.js';
import { isConfirmed } from '../confirmation.js';
import { OutputPrinter } from '../output-printer.js';
import { onTerminationSignal } from '../signals.js';
import type { MigrateFlags, Step } from './migrate-flags.js';
import {
  checkLines,
  cutoverLines,
  eventPrinter,
  findingLine,
  forwardLines,
  proxyLines,
  verificationLines,
} from './output.js';
import { membersIn, openSource, openTarget, withRecordedSource } from './source-and-target.js';

const FINDINGS_STATUS = 2;
const STATUSES: Readonly<Record<MigrationErrorCode, number>> = {
  REFUSED: 1,
  UNAPPLIED: 1,
  CONFLICT: 1,
  INTERRUPTED: 1,
  DIFFERENT: FINDINGS_STATUS,
  UNAVAILABLE: 3,
};
/** A small sample is enough, because the data transfer itself examines every key. */
const QUICK_SAMPLE_KEYS = 1000;
const CUT_OVER = 'The cutover is complete.';
const STILL_FORWARDING =
  'The target is empty, and its proxies still forward to the source. `vedette migrate follow` starts again.';
const ROLLBACK_TEXTS: Readonly<Record<RollbackOutcome, string>> = {
  'rolled-back': "The source has the target's data, verified, and accepts writes. The target is closed.",
  undone: 'The interrupted cutover is undone: the source accepts writes, and the target does not.',
  unchanged: 'There is no cutover to roll back. The target is closed.',
};

interface CopyConsents {
  readonly replacesCopy: boolean;
  readonly allowsWiderDefault: boolean;
}

interface Result {
  readonly status?: number;
  readonly fields: object;
  readonly lines: readonly string[];
}

/** Prints nothing at a signal, because the reader of the output may have ended with it. */
class DeferredSignals implements Interruption {
  isRequested = false;
  private stopListening: (() => void) | null = null;

  constructor(private readonly platform: Platform) {}

  defer(): void {
    this.stopListening ??= onTerminationSignal(this.platform, () => (this.isRequested = true));
  }

  end(): void {
    this.stopListening?.();
  }
}

/** @returns the exit status */
export async function runStep(
  platform: Platform,
  terminal: Terminal,
  step: Step,
  flags: MigrateFlags,
): Promise<number> {
  const screen = new OutputPrinter(terminal, platform, flags.json ?? false);
  try {
    const running = connectAndRun(platform, screen, step, flags, confirmation(terminal, screen, flags)).catch(
      async (error: unknown) =>
        step === 'check' ? await collisionsBehind(error, platform, flags) : Promise.reject(error),
    );
    const { status = 0, fields, lines } = await running.finally(() => screen.footer(''));
    if (screen.isJson) screen.json({ ok: status === 0, ...fields });
    else for (const line of lines) screen.line(line);
    return status;
  } catch (thrown) {
    const { code, message } = explained(thrown);
    if (screen.isJson) screen.json({ ok: false, code, error: withoutPasswords(message) });
    screen.error(`vedette: ${withoutPasswords(message)}`);
    return STATUSES[code];
  }
}

function explained(error: unknown): MigrationError {
  if (error instanceof ServeError)
    return new MigrationError(error.code === 'NO_ANSWER' ? 'UNAVAILABLE' : 'REFUSED', error.message);
  const isBadInput =
    error instanceof RangeError || error instanceof TlsFileError || error instanceof PasswordFileError;
  return isBadInput ? new MigrationError('REFUSED', error.message) : asMigrationError(error);
}

/** A member whose port the source has cannot start, so `--to` then leads nowhere, or to the source. Otherwise rethrows the error. */
async function collisionsBehind(error: unknown, platform: Platform, flags: MigrateFlags): Promise<Result> {
  const find = async (): Promise<string[]> => {
    const source = await openSource(platform, flags, {}, () => undefined);
    try {
      return await portCollisions(source, await source.inventory(), membersIn(flags));
    } finally {
      source.close();
    }
  };
  const { message } = explained(error);
  // The first error is reported instead of one of this search.
  const collisions = await find().catch((other: unknown) => (explained(other), []));
  if (collisions.length === 0) throw error;
  const findings: Finding[] = [
    { severity: 'blocker', code: 'target', text: message },
    ...collisions.map((text) => ({ severity: 'blocker', code: 'ports', text }) as const),
  ];
  return { status: FINDINGS_STATUS, fields: { findings }, lines: findings.map(findingLine) };
}

async function connectAndRun(
  platform: Platform,
  screen: OutputPrinter,
  step: Step,
  flags: MigrateFlags,
  confirm: Confirm,
): Promise<Result> {
  const onEvent = eventPrinter(platform, screen);
  const onWarning = (text: string): void => onEvent({ event: 'warning', text });
  if (step === 'unfence') {
    const source = await openSource(platform, flags, {}, onWarning);
    const context = { platform, source, onEvent, waitMs: flags.wait };
    const unfenced = await unfenceSource(context, confirm).finally(() => source.close());
    const line =
      unfenced.length === 0 ? 'The source has no fence.' : `Removed the fence of ${unfenced.join(', ')}.`;
    return { fields: { unfenced }, lines: [line] };
  }
  const target = await openTarget(platform, flags, onWarning);
  const interruption = new DeferredSignals(platform);
  try {
    const common = { platform, target, onEvent, interruption, waitMs: flags.wait };
    if (step === 'abort') {
      const opener: SourceOpener = (record) =>
        openSource(platform, withRecordedSource(flags, record), record, onWarning);
      const forwards = await abort(common, confirm, flags.discardCopy === true ? null : opener);
      const line = forwards ? STILL_FORWARDING : 'The target is empty, and accepts writes.';
      return { fields: { isForwarding: forwards }, lines: [line] };
    }
    if (step === 'forward' && flags.stop === true) {
      await stopForwarding(common, confirm);
      return { fields: {}, lines: ['The proxies do not forward.'] };
    }
    const state = await retrying(common, () => TargetMigrationState.read(target));
    // The check has the source's warnings among its findings.
    const source = await openSource(
      platform,
      flags,
      state.first,
      step === 'check' ? () => undefined : onWarning,
    );
    const result = await run({ source, ...common }, state, step, flags, confirm).finally(() =>
      source.close(),
    );
    if (interruption.isRequested) onWarning('The signal came too late to undo the step, so it has finished.');
    return result;
  } finally {
    interruption.end();
    target.close();
  }
}

async function run(
  context: MigrationContext,
  state: TargetMigrationState,
  step: Exclude<Step, 'abort' | 'unfence'>,
  flags: MigrateFlags,
  confirm: Confirm,
): Promise<Result> {
  const fencing = {
    areWritersStopped: flags.writersStopped === true,
    ignoresUnreachable: flags.ignoreUnreachable === true,
  };
  const replacesCopy = flags.replaceCopy === true;
  const allowsWiderDefault = flags.allowWiderDefault === true;
  const isClone = await admitTarget(context, state, step, flags);
  switch (step) {
    case 'check': {
      const report = await check(context, { sampleSize: flags.sample ?? 0, allowsWiderDefault });
      const isBlocked = report.findings.some(({ severity }) => severity === 'blocker');
      return { status: isBlocked ? FINDINGS_STATUS : 0, fields: report, lines: checkLines(report) };
    }
    case 'follow':
      return await follow(context, state, { replacesCopy, allowsWiderDefault }, isClone);
    case 'copy':
      // The check itself could make the source evict keys.
      await retrying(context, () => expectRoomToRead(context.source));
      return (
        (await blockersOf(context, step, { replacesCopy, allowsWiderDefault })) ??
        verificationResult(await copyByScan(context, replacesCopy))
      );
    case 'forward': {
      const result = await forward(context);
      return { fields: result, lines: forwardLines(result) };
    }
    case 'verify':
      return verificationResult(await verify(context));
    case 'cutover': {
      const result = await new Cutover(context, {
        verifies: flags.verify === true,
        isSourceLost: flags.sourceLost === true,
        allowsWeakFence: flags.allowWeakFence === true,
        allowsWiderDefault,
        ...fencing,
      }).run();
      return { fields: result, lines: cutoverLines(result) };
    }
    case 'rollback': {
      const outcome = await new Rollback(
        context,
        { replacesSource: flags.replaceSource === true, ...fencing },
        confirm,
      ).run();
      const hasMoved = outcome !== 'unchanged' && isForwarding(state.first);
      const proxies = hasMoved ? await censusAfterSwitch(context, 'source') : null;
      return {
        fields: { outcome, proxies },
        lines: [...proxyLines(proxies, 'source'), ROLLBACK_TEXTS[outcome]],
      };
    }
  }
}

/** Resolves to true if the target is a clone of another target. A clone may only leave its migration or begin a new one. */
async function admitTarget(
  context: MigrationContext,
  state: TargetMigrationState,
  step: Step,
  { sourceLost }: MigrateFlags,
): Promise<boolean> {
  const clone = await retrying(context, () => describeClone(context.target, state));
  if (clone === null) return false;
  if (state.first.phase === 'complete')
    return ['check', 'follow', 'copy'].includes(step) || sourceLost || refuse(`${clone} Correct --to.`);
  return (
    sourceLost ??
    refuse(
      `${clone} Correct --to. To let the clone accept writes with the data that it has, use \`vedette migrate cutover --source-lost\`; that changes neither the source nor its target.`,
    )
  );
}

async function follow(
  context: MigrationContext,
  state: TargetMigrationState,
  consents: CopyConsents,
  isClone: boolean,
): Promise<Result> {
  const { replacesCopy } = consents;
  const { source } = context;
  const { first, keyCount, isOneCopy } = state;
  const hasSameName = first.source === source.name;
  // A supervisor may start the command again after the cutover.
  if (first.phase === 'complete' && !isClone && !(replacesCopy && keyCount === 0)) {
    const isSource = async (): Promise<boolean> =>
      new SourceIdentity(source, state).isSource(await source.shards());
    if (hasSameName || (await retrying(context, isSource)))
      return { fields: { outcome: 'cutover' }, lines: [CUT_OVER] };
  }
  const isResumed =
    first.phase === 'importing' && hasSameName && isOneCopy && first.scanned === undefined && !replacesCopy;
  const blockers = isResumed ? null : await blockersOf(context, 'follow', consents);
  if (blockers !== null) return blockers;
  const ending = new AbortController();
  const stopListening = onTerminationSignal(context.platform, () => ending.abort());
  const outcome = await new MigrationFollower(context, { replacesCopy })
    .run(ending.signal)
    .finally(stopListening);
  return {
    fields: { outcome },
    lines: [outcome === 'cutover' ? CUT_OVER : 'Stopped. The same command continues the migration.'],
  };
}

/** The findings that block the step; null if it may start. */
async function blockersOf(
  context: MigrationContext,
  step: 'follow' | 'copy',
  consents: CopyConsents,
): Promise<Result | null> {
  const options = { sampleSize: QUICK_SAMPLE_KEYS, needsFullSync: step === 'copy', ...consents };
  const all = (await check(context, options)).findings;
  for (const { severity, text } of all)
    if (severity === 'warning' && text !== context.source.hints.gap)
      context.onEvent({ event: 'warning', text });
  const findings = all.filter(
    ({ severity, code }) => severity === 'blocker' && (code !== 'psync' || step === 'follow'),
  );
  return findings.length === 0
    ? null
    : { status: FINDINGS_STATUS, fields: { findings }, lines: findings.map(findingLine) };
}

function verificationResult(verification: Verification): Result {
  const asText = (name: KeyName): KeyName => ({ ...name, key: decodeEscaping(name.key) });
  const { differenceCount, differences, changing } = verification;
  return {
    status: differenceCount === 0 ? 0 : FINDINGS_STATUS,
    fields: { ...verification, differences: differences.map(asText), changing: changing.map(asText) },
    lines: verificationLines(verification),
  };
}

function confirmation(terminal: Terminal, screen: OutputPrinter, { yes }: MigrateFlags): Confirm {
  return async (consequence) => {
    if (yes === true) return;
    if (!terminal.isInputTerminal || screen.isJson) refuse(`${consequence} To confirm that, add --yes.`);
    screen.error(consequence);
    if (!(await isConfirmed(terminal))) refuse('Nothing has changed.');
  };
}
