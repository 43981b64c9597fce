/** The sections of INFO. Each component of the server registers its own. */
import { oneLine } from '../../base/log/newline-escaping.js';
import { BytesSet } from '../../base/resp/bytes-map.js';

/** A text as one value of a list such as `name=a,status=ok`. Its commas are escaped, so that it cannot add values. */
export function listedValue(text: string): string {
  return text.replaceAll(',', '\\x2c');
}

/** Collects the lines of one section. Every line ends with CRLF, and has no other line break. */
export class InfoWriter {
  private text = '';

  field(name: string, value: string | number | bigint | boolean): void {
    this.text += `${oneLine(`${name}:${typeof value === 'boolean' ? Number(value) : value}`)}\r\n`;
  }

  toString(): string {
    return this.text;
  }
}

export interface InfoSection {
  /** Lower case, as an argument of INFO. */
  readonly name: string;
  readonly title: string;
  /** Shown by INFO without arguments. */
  readonly isDefault: boolean;
  /** Shown by `everything` and `all`. Some sections are shown only by name. */
  readonly inAll: boolean;
  /** If this function is absent, the section is always shown. */
  readonly isPresent?: () => boolean;
  readonly write: (info: InfoWriter) => void;
}

export const INFO_ORDER = {
  server: 10,
  tls: 15,
  clients: 20,
  memory: 30,
  persistence: 40,
  stats: 50,
  replication: 60,
  dataset: 61,
  consistency: 62,
  sessions: 65,
  migration: 67,
  restore: 68,
  cpu: 70,
  modules: 80,
  commandstats: 90,
  errorstats: 100,
  latencystats: 110,
  cluster: 120,
  keyspace: 130,
  sentinel: 140,
  debug: 150,
} as const;

export class Info {
  private sections: { readonly order: number; readonly section: InfoSection }[] = [];
  private shared = { turn: -1, names: '', text: '' };

  /** A section of the same name is replaced. */
  add(order: number, section: InfoSection): void {
    this.sections = this.sections.filter((other) => other.section.name !== section.name);
    this.sections.push({ order, section });
    this.sections.sort((a, b) => a.order - b.order);
  }

  /**
   * As {@link render}, for a request that was waiting when this turn of the run queue began. Such requests share one text, which is newer
   * than each of them. Many libraries send INFO when they connect, and rendering it costs more than the rest of the connection.
   */
  renderShared(names: readonly string[], turn: number): string {
    const key = JSON.stringify(names);
    if (this.shared.turn !== turn || this.shared.names !== key)
      this.shared = { turn, names: key, text: this.render(names) };
    return this.shared.text;
  }

  /** The text of the named sections (lower case), or of the default ones if `names` is empty. */
  render(names: readonly string[]): string {
    const wanted = new BytesSet(names.length === 0 ? ['default'] : names);
    const texts: string[] = [];
    for (const { section } of this.sections) {
      const selected =
        wanted.has(section.name) ||
        ((wanted.has('all') || wanted.has('everything')) && section.inAll) ||
        (wanted.has('default') && section.isDefault);
      if (!selected || section.isPresent?.() === false) continue;
      const writer = new InfoWriter();
      section.write(writer);
      texts.push(`# ${section.title}\r\n${writer.toString()}`);
    }
    return texts.join('\r\n');
  }
}
