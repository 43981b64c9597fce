/** `--test_hint` and `--test_hint_file`: print the hint for a typed text, for tests. */
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { splitArgs } from '../../../base/resp/ascii.js';
import { CliError } from '../errors.js';
import { HelpLoader } from '../help/help-loader.js';
import type { CommandHelp } from '../help/command-help.js';
import type { Mode, ModeContext } from './mode.js';
import { ModeConnection } from './mode-connection.js';

const NO_HINT = '(null)';

export const showHint: Mode = async (context) => {
  const help = await openHelp(context);
  context.terminal.write(`${help.hint(context.options.modes.hintInput) ?? NO_HINT}\n`);
  return 0;
};

/** Checks a file whose lines have a typed text and the expected hint. The exit status is the number of wrong hints. */
export const checkHints: Mode = async (context) => {
  const { terminal, options } = context;
  const help = await openHelp(context);
  let [passed, failed] = [0, 0];
  for (const line of fileLines(context)) {
    const [input, expected] = splitArgs(line) ?? [];
    if (input === undefined || line.startsWith('#')) continue;
    if (expected === undefined) throw new CliError(`Missing expected hint for input '${input}'`);
    const hint = help.hint(input) ?? NO_HINT;
    if (options.modes.isVerbose) {
      terminal.write(`Input: '${input}', Expected: '${expected}', Hint: '${hint}'\n`);
    }
    if (hint.replace(/ +$/, '') === expected) {
      passed++;
      continue;
    }
    failed++;
    terminal.writeError(`Test case '${input}' FAILED: expected '${expected}', got '${hint}'\n`);
  }
  terminal.write(`${failed === 0 ? 'SUCCESS' : 'FAILURE'}: ${passed}/${passed + failed} passed\n`);
  return failed;
};

async function openHelp(context: ModeContext): Promise<CommandHelp> {
  let server: ModeConnection | null;
  try {
    server = await ModeConnection.connect(context);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    server = null;
  }
  const help = await new HelpLoader(async (...args) => {
    const reply = (await server?.request(...args)) ?? null;
    return reply?.type === 'error' ? null : reply;
  }).load();
  server?.close();
  return help;
}

function fileLines({ platform, options }: ModeContext): string[] {
  const path = options.modes.hintPath;
  try {
    return platform.disk.readFileSync(path).latin1Slice().split('\n');
  } catch (error) {
    throw new CliError(`Can't open file '${path}': ${systemErrorText(error as Error)}`);
  }
}
