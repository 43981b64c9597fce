/** What `INFO commandstats` tells about the applications of a source. Pure. */
import { fieldsOfValue, type InfoFields } from '../../../client/info.js';

export interface CommandUse {
  /** The command name, such as `get` or `config|get`. */
  readonly name: string;
  /** The number of calls, without failed ones such as the probes of an earlier check. */
  readonly calls: number;
  readonly totalMs: number;
}

const PREFIX = 'cmdstat_';

export function commandUseOf(infos: readonly InfoFields[]): CommandUse[] {
  const uses = new Map<string, CommandUse>();
  for (const [field, value] of infos.flatMap((info) => [...info])) {
    if (!field.startsWith(PREFIX)) continue;
    const [name, numbers] = [field.slice(PREFIX.length).toLowerCase(), fieldsOfValue(value)];
    const { calls = 0, totalMs = 0 } = uses.get(name) ?? {};
    uses.set(name, {
      name,
      calls: calls + Number(numbers.get('calls')) - Number(numbers.get('failed_calls') ?? 0),
      totalMs: totalMs + Number(numbers.get('usec')) / 1000,
    });
  }
  return [...uses.values()].filter(({ calls }) => calls > 0).sort((a, b) => (a.name < b.name ? -1 : 1));
}
