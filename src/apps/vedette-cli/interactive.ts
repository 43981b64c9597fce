/** The interactive session: reads commands from a terminal or a pipe until the input ends. */
import type { Platform } from '../../base/platform/platform.js';
import type { LineSource, Terminal } from '../../base/platform/terminal.js';
import { isWord, splitArgs, toLowerAscii } from '../../base/resp/ascii.js';
import type { CommandRunner } from './command-runner.js';
import { firstOf } from './wait-for-first-event.js';
import { GENERAL_HELP } from './help/command-help.js';
import type { HelpLoader } from './help/help-loader.js';
import { isRepetition, leadingInteger, strictInteger } from './number-parsing.js';
import type { Preferences } from './preferences.js';
import { writeStyledText } from './styled-text.js';

const WAITING_TEXT = 'Reading messages... (press Ctrl-C to quit or any key to type command)\r';
const BRIGHT = '\x1b[1;90m';
const RESET_COLOR = '\x1b[0m';
const ERASE_LINE = '\x1b[K';
const CLEAR_SCREEN = '\x1b[H\x1b[2J';
/** The duration of a command is printed if it is at least this long. */
const SLOW_MS = 500;

export interface InteractiveSettings {
  readonly platform: Pick<Platform, 'clock' | 'processes'>;
  readonly terminal: Terminal;
  readonly lines: LineSource;
  readonly runner: CommandRunner;
  readonly helpLoader: HelpLoader;
  readonly preferences: Preferences;
  /** Replies are formatted for a terminal. */
  readonly isForTerminal: boolean;
  readonly hasColor: boolean;
  onLine(line: string): void;
}

/** `lost`: the connection was lost during MONITOR or a subscription. */
type Outcome = 'go on' | 'quit' | 'lost';

export class InteractiveSession {
  private isShowingMessages = false;

  constructor(private readonly settings: InteractiveSettings) {}

  /** Resolves to the exit status when the input ends or the user quits. */
  async run(): Promise<number> {
    const { runner, lines } = this.settings;
    const status = await new Promise<number>((resolve, reject) => {
      // Ctrl-C ends MONITOR or the display of messages. While a reply is pending it ends the program.
      lines.onInterrupt(() => {
        if (runner.isMonitoring) runner.interrupt();
        else if (!this.isShowingMessages) resolve(1);
      });
      this.readLines().then(resolve, reject);
    });
    lines.close();
    runner.disconnect();
    return status;
  }

  private async readLines(): Promise<number> {
    const { runner, lines, terminal, helpLoader } = this.settings;
    await runner.connect();
    // Hints and completions are only needed at a terminal.
    if (terminal.isInputTerminal) await helpLoader.load();
    for (;;) {
      const line = await new Promise<string | null>((resolve) => lines.next(runner.prompt, resolve));
      if (line === null) {
        if (!runner.isSubscribed || !(await runner.connect())) return 0;
        continue;
      }
      const outcome = await this.handleLine(line);
      if (outcome === 'quit') return 0;
      if (outcome === 'lost') return 1;
      if (runner.isSubscribed && (await this.showMessages()) === 'lost') return 1;
    }
  }

  private async handleLine(line: string): Promise<Outcome> {
    const { terminal } = this.settings;
    this.settings.onLine(line);
    const args = splitArgs(line);
    if (args === null) {
      terminal.write('Invalid argument(s)\n');
      return 'go on';
    }
    const [first] = args;
    if (first === undefined) return 'go on';
    if (isWord(first, 'quit') || isWord(first, 'exit')) return 'quit';
    return await this.runLine(args);
  }

  /** Runs the program's own commands and sends all others to the server. A number before a command repeats it. */
  private async runLine(args: readonly string[]): Promise<Outcome> {
    const { terminal, runner } = this.settings;
    const command = toLowerAscii(args[0]!);
    const repeat = args.length > 1 ? strictInteger(command) : null;
    if (repeat !== null) {
      if (isRepetition(repeat)) return await this.runCommand(args.slice(1), repeat);
      terminal.write('Invalid vedette-cli repeat command option value.\n');
    } else if (command.startsWith(':')) {
      const problem = this.settings.preferences.apply(args);
      if (problem !== null) terminal.write(`${problem}\n`);
    } else if (command === 'restart') {
      terminal.write("Use 'restart' only in Lua debugging mode.\n");
    } else if (command === 'connect' && args.length === 3) {
      await runner.connectTo(args[1]!, leadingInteger(args[2]!));
    } else if (command === 'clear' && args.length === 1) {
      this.writeCliText(CLEAR_SCREEN);
    } else {
      return await this.runCommand(args, 1);
    }
    return 'go on';
  }

  private writeCliText(text: string): void {
    writeStyledText(this.settings.terminal, this.settings.platform, text);
  }

  private async runCommand(args: readonly string[], repeat: number): Promise<Outcome> {
    const { platform, terminal, runner, isForTerminal: isHumanReadable } = this.settings;
    const { clock } = platform;
    const command = toLowerAscii(args[0]!);
    if (command === 'help' || command === '?') {
      this.writeCliText(await helpText(this.settings.helpLoader, args.slice(1)));
      return 'go on';
    }
    const startMs = clock.monotonicMs();
    const outcome = await runner.run(args, repeat);
    if (outcome === 'lost while monitoring') return 'lost';
    const tookMs = clock.monotonicMs() - startMs;
    if (isHumanReadable && tookMs >= SLOW_MS) terminal.write(`(${(tookMs / 1000).toFixed(2)}s)\n`);
    return 'go on';
  }

  /** Prints messages until the user enters a line or interrupts, or until the last subscription ends. */
  private async showMessages(): Promise<Outcome> {
    this.isShowingMessages = true;
    const outcome = await this.readMessages();
    this.isShowingMessages = false;
    return outcome;
  }

  private async readMessages(): Promise<Outcome> {
    const { terminal, lines, runner, isForTerminal: isHumanReadable, hasColor } = this.settings;
    while (runner.isSubscribed) {
      if (isHumanReadable) terminal.write(hasColor ? BRIGHT + WAITING_TEXT + RESET_COLOR : WAITING_TEXT);
      const event = await firstOf<'message' | 'lost' | 'input' | 'interrupt'>(
        (emit) => {
          // The waiting text is erased before the message is printed.
          const erase = (): void => {
            if (isHumanReadable) this.writeCliText(ERASE_LINE);
          };
          return runner.printNextMessage(erase, (printed) => emit(printed ? 'message' : 'lost'));
        },
        (emit) => lines.onInput(() => emit('input')),
        (emit) => lines.onInterrupt(() => emit('interrupt')),
      );
      if (event !== 'message' && event !== 'lost' && isHumanReadable) this.writeCliText(ERASE_LINE);
      if (event === 'interrupt' && !(await runner.connect())) return 'lost';
      if (event === 'lost') return 'lost';
      if (event === 'input') return 'go on';
    }
    return 'go on';
  }
}

export async function helpText(helpLoader: HelpLoader, args: readonly string[]): Promise<string> {
  return args.length === 0 ? GENERAL_HELP : (await helpLoader.load()).text(args);
}
