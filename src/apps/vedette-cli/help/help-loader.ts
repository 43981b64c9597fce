/** Loads the descriptions of commands once: from the server, or from Vedette's built-in table if the server does not respond. */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { readCommandDocs } from './command-docs.js';
import { CommandHelp } from './command-help.js';

export class HelpLoader {
  /** Null until the descriptions are loaded. */
  help: CommandHelp | null = null;

  /** @param query resolves to the server's reply; null when there is no reply or an error */
  constructor(private readonly query: (...args: string[]) => Promise<WireReply | null>) {}

  async load(): Promise<CommandHelp> {
    this.help ??= new CommandHelp(await this.commands());
    return this.help;
  }

  private async commands(): Promise<ConstructorParameters<typeof CommandHelp>[0]> {
    const reply = await this.query('COMMAND', 'DOCS');
    const known = reply === null ? null : readCommandDocs(reply);
    return known ?? (await import('./builtin-docs.js')).BUILTIN_DOCS;
  }
}
