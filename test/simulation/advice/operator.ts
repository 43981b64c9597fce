/** An operator who does what `vedette status` says, and nothing else. Commands run through the real programs, as they are printed. */
import { setImmediate } from 'node:timers/promises';
import { runCli } from '../../../src/apps/vedette-cli/program.js';
import type { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { runVedette } from '../../../src/apps/vedette/program.js';
import {
  line,
  type Action,
  type ProcessAction,
} from '../../../src/operations/monitoring/model/advice/step.js';
import type { Cause, Health, Status } from '../../../src/operations/monitoring/model/status.js';
import { leadCauseOf } from '../../../src/operations/monitoring/status-headline.js';
import { printed } from '../../support/printed-status.js';
import { ScriptedTerminal } from '../../support/scripted-terminal.js';
import { flawsOfWording } from '../../support/status-wording.js';

/** A deployment in a broken state. */
export interface Site {
  readonly world: VirtualWorld;
  readonly password: string;
  status(): Promise<Status>;
  /** Returns false if the operator cannot do that, for example at a machine that is lost. */
  perform(action: ProcessAction): boolean;
  /** The keys that are left of those that clients wrote. */
  keys(): ReadonlySet<string>;
}

export interface Violation {
  readonly rule: 'silent-loss' | 'useless-advice' | 'harmful-advice' | 'failed-command' | 'wording';
  readonly report: string;
}

export interface Visit {
  readonly violation: Violation | null;
  readonly actions: readonly Action[];
  readonly outputs: readonly string[];
}

const MAX_ROUNDS = 4;
/** Longer than a failover, and than a resynchronization. */
const SETTLING_MS = 9000;
const COMMAND_LIMIT_MS = 40_000;
const RANKS: Readonly<Record<Health, number>> = { healthy: 0, 'at-risk': 1, down: 2 };
const WARNS_OF_LOSS = /\b(lose|loses|lost|may lack|without (their )?data|replace their data)\b/;

export async function followAdvice(site: Site): Promise<Visit> {
  const [actions, outputs]: [Action[], string[]] = [[], []];
  const end = (rule?: Violation['rule'], text = ''): Visit => ({
    violation: rule === undefined ? null : { rule, report: [text, ...outputs].join('\n\n') },
    actions,
    outputs,
  });
  let status = await site.status();
  for (let round = 0; ; round++) {
    outputs.push(printed(status));
    const [flaw] = flawsOfWording(status);
    if (flaw !== undefined) return end('wording', flaw);
    if (round === MAX_ROUNDS) return end();
    const keys = site.keys();
    const followed: Cause[] = [];
    let mayLose = false;
    // Data are given up only when nothing else is left to do.
    for (const effect of ['repairs', 'discards']) {
      for (const cause of followed.length > 0 ? [] : status.causes) {
        for (const action of cause.actions.filter((each) => each.effect === effect)) {
          const failure =
            action.kind === 'command' ? await run(action, cause, site) : site.perform(action) ? null : '';
          if (failure === '') continue;
          if (failure !== null) return end('failed-command', failure);
          actions.push(action);
          followed.push(cause);
          mayLose ||= effect === 'discards' && WARNS_OF_LOSS.test([cause.reason, ...cause.advice].join(' '));
        }
      }
    }
    if (followed.length === 0) return end();
    site.world.advance(SETTLING_MS);
    const left = site.keys();
    const lost = [...keys].filter((key) => !left.has(key));
    if (lost.length > 0 && !mayLose)
      return end('silent-loss', `${lost.length} keys are lost, such as ${lost[0]}`);
    const before = status;
    status = await site.status();
    const isSame = (cause: Cause): boolean => status.causes.some((each) => textOf(each) === textOf(cause));
    const rule =
      RANKS[status.health] > RANKS[before.health]
        ? 'harmful-advice'
        : status.health === before.health && followed.every(isSame)
          ? 'useless-advice'
          : undefined;
    if (rule === undefined) continue;
    outputs.push(printed(status));
    return end(rule, `after ${JSON.stringify(actions)}`);
  }
}

/**
 * Follows only the advice of the headline, which must improve the verdict if that of any single cause does.
 * @param createSite builds the same broken state each time
 * @returns null if the headline is right, or has no step that the operator can perform
 */
export async function wrongHeadline(createSite: () => Promise<Site> | Site): Promise<string | null> {
  const attempt = async (choose: (status: Status) => Cause | undefined) => {
    const site = await createSite();
    const before = await site.status();
    const cause = before.health === 'healthy' ? undefined : choose(before);
    let hasActed = false;
    for (const action of cause?.actions.filter(({ effect }) => effect !== 'inspects') ?? []) {
      // Starting a stopped process is the usual repair, even where the status warns of it.
      if (action.effect === 'discards' && action.kind !== 'start') continue;
      const isDone =
        action.kind === 'command' ? (await run(action, cause!, site)) === null : site.perform(action);
      hasActed ||= isDone;
    }
    if (hasActed) site.world.advance(SETTLING_MS);
    const isBetter = hasActed && RANKS[(await site.status()).health] < RANKS[before.health];
    return { before, hasActed, isBetter };
  };
  const { before, hasActed, isBetter } = await attempt(leadCauseOf);
  if (isBetter || !hasActed) return null;
  for (const [index, { title }] of before.causes.entries())
    if (
      before.causes[index] !== leadCauseOf(before) &&
      (await attempt(({ causes }) => causes[index])).isBetter
    )
      return `only the advice for "${title}" improves the verdict:\n${printed(before)}`;
  return null;
}

function textOf({ title, members, actions }: Cause): string {
  return JSON.stringify([title, members, actions]);
}

let processCount = 0;

/** Resolves to null if the command succeeds, and otherwise to its output. */
async function run(action: Exclude<Action, ProcessAction>, cause: Cause, site: Site): Promise<string | null> {
  const { program, args } = action;
  const text = line([program, ...args]);
  if (!cause.commands.includes(text)) return `the status does not print ${text}`;
  const { world, password } = site;
  const environment = { VEDETTE_PASSWORD: password };
  const process = world.createProcess(`advised-${++processCount}`, { host: 'operator', environment });
  const terminal = new ScriptedTerminal(false, false, 'yes\n');
  const ending = (program === 'vedette' ? runVedette : runCli)(process, terminal, args);
  for (const endMs = world.nowMs + COMMAND_LIMIT_MS; world.nowMs < endMs; world.advance(10)) {
    const exitStatus = await Promise.race([ending, setImmediate(null)]);
    if (exitStatus === null) continue;
    process.kill();
    const isRefused =
      exitStatus !== 0 || /^(\(error\) )?(ERR|NOPERM|NOAUTH|OOM|READONLY)\b/m.test(terminal.output);
    return isRefused ? `${text}: ${terminal.output}${terminal.errors}` : null;
  }
  return `${text} does not end: ${terminal.output}`;
}
