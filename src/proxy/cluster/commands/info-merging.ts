/** Joins the INFO of several masters to that of one standalone master. Counts are summed, and other fields are the first master's. Pure. */

const SUMMED =
  /^(?:(?:connected|blocked|tracking|pubsub|watching)_clients|used_memory(?:_rss|_peak|_dataset|_overhead)?|maxmemory|used_cpu_\w+|total_(?!system_)\w+|instantaneous_\w+|rejected_connections|(?:expired|evicted)_\w*(?:keys|clients|fields)|keyspace_\w+|pubsub\w*_(?:channels|patterns)|rdb_changes_since_last_save|acl_access_denied_\w+)$/;
const IN_PROGRESS = /^(?:\w+_in_progress|aof_rewrite_scheduled)$/;
/** These lines have several counts, and a master has them only if it has something to count. */
const COUNTS = /^(?:db\d+|cmdstat_.+|errorstat_.+)$/;
const AVERAGES: ReadonlyMap<string, string> = new Map([
  ['avg_ttl', 'expires'],
  ['usec_per_call', 'calls'],
]);
const STANDALONE: ReadonlyMap<string, string> = new Map([
  ['redis_mode', 'standalone'],
  ['server_mode', 'standalone'],
  ['cluster_enabled', '0'],
]);
const UNITS = ['B', 'K', 'M', 'G', 'T', 'P'];

export function joinInfo(texts: readonly string[]): string {
  /** The values of each field, by the heading of its section. */
  const sections = new Map<string, Map<string, string[]>>();
  for (const [index, text] of texts.entries()) {
    let fields: Map<string, string[]> | undefined;
    for (const line of text.split('\r\n')) {
      const colon = line.indexOf(':');
      const name = line.slice(0, colon);
      if (line.startsWith('#')) sections.set(line, (fields = sections.get(line) ?? new Map()));
      else if (colon > 0 && (index === 0 || fields?.has(name) === true || COUNTS.test(name)))
        fields?.set(name, [...(fields.get(name) ?? []), line.slice(colon + 1)]);
    }
  }
  sections.get('# Cluster')?.set('proxied_masters', [String(texts.length)]);
  const render = ([heading, fields]: [string, Map<string, string[]>]): string =>
    [heading, ...[...fields.keys()].map((name) => `${name}:${valueOf(name, fields)}`), ''].join('\r\n');
  return [...sections].map(render).join('\r\n');
}

function valueOf(name: string, fields: ReadonlyMap<string, readonly string[]>): string {
  const values = fields.get(name) ?? [];
  const plainName = name.replace(/_human$/, '');
  if (plainName !== name && SUMMED.test(plainName)) return forHumans(total(fields.get(plainName) ?? []));
  if (SUMMED.test(name)) return formatLike(values[0], total(values));
  if (IN_PROGRESS.test(name)) return values.find((value) => value !== '0') ?? '0';
  return COUNTS.test(name) ? joinCounts(values) : (STANDALONE.get(name) ?? values[0]);
}

function joinCounts(values: readonly string[]): string {
  const lines = values.map(
    (value) => new Map(value.split(',').map((pair) => pair.split('=') as [string, string])),
  );
  const column = (name: string): string[] => lines.map((line) => line.get(name) ?? '0');
  const joined = [...lines[0]].map(([name, value]) => {
    const weight = AVERAGES.get(name);
    if (weight === undefined) return `${name}=${formatLike(value, total(column(name)))}`;
    const weights = column(weight);
    const weighted = column(name).reduce((all, each, at) => all + Number(each) * Number(weights[at]), 0);
    return `${name}=${formatLike(value, weighted / Math.max(1, total(weights)))}`;
  });
  return joined.join();
}

function total(values: readonly string[]): number {
  return values.reduce((all, value) => all + Number(value), 0);
}

/** Formats a value with as many decimals as the sample has. */
function formatLike(sample: string, value: number): string {
  return Number.isFinite(value) ? value.toFixed(sample.split('.').at(1)?.length ?? 0) : sample;
}

function forHumans(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 2)}${UNITS[power]}`;
}
