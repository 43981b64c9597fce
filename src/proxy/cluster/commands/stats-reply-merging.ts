/** Joins the reports of several masters to that of one server: LATENCY, MEMORY and FUNCTION STATS. Pure. */
import { maxOf, sum } from '../../../base/platform/arrays.js';
import { beginningOf, elementsOf, ReplyType } from '../../framing/reply-scanner.js';
import { encodeReply } from '../../proxy-replies.js';
import { aggregate, bulk, integer, integerIn, isNull, textIn } from './replies.js';

/** The averages of MEMORY STATS are weighted by this field, and the others by the memory in use. */
const WEIGHTS: ReadonlyMap<string, string> = new Map([['keys.bytes-per-key', 'keys.count']]);
const DEFAULT_WEIGHT = 'total.allocated';

/** For each event its newest sample and its maximum. Valkey adds a sum and a count. */
export function joinLatestSamples(replies: Buffer[]): Buffer {
  const events = Map.groupBy(replies.flatMap(elementsOf).map(elementsOf), ([name]) => textIn(name));
  return aggregate(
    [...events].map(([name, rows]) => {
      const samples = rows
        .map((row) => row.slice(1).map(integerIn))
        .sort((a, b) => b[0] - a[0] || b[1] - a[1]);
      const column = (at: number): number[] => samples.map((sample) => sample[at] ?? 0);
      const values = samples[0].map((value, at) =>
        at < 2 ? value : at === 2 ? maxOf(column(at)) : sum(column(at)),
      );
      return aggregate([bulk(name), ...values.map(integer)]);
    }),
  );
}

/** Keeps the highest sample of each second, as a server does. */
export function joinHistories(replies: Buffer[]): Buffer {
  const samples = replies.flatMap(elementsOf).map((sample) => elementsOf(sample).map(integerIn));
  const seconds = [...Map.groupBy(samples, ([time]) => time)].sort(([a], [b]) => a - b);
  return aggregate(
    seconds.map(([time, own]) => aggregate([time, maxOf(own.map(([, ms]) => ms))].map(integer))),
  );
}

export function joinHistograms(replies: Buffer[]): Buffer {
  return joinMaps(replies, (_, commands) =>
    joinMaps(commands, (field, values) =>
      field === 'calls' ? integer(sum(values.map(integerIn))) : joinBuckets(values),
    ),
  );
}

/** The counts of a latency histogram are cumulative, and a server omits the bounds that add nothing. */
function joinBuckets(histograms: Buffer[]): Buffer {
  const rows = histograms.map((histogram) => pairsOf(histogram).map((pair) => pair.map(integerIn)));
  const bounds = [...new Set(rows.flat().map(([bound]) => bound))].sort((a, b) => a - b);
  const countUpTo = (limit: number): number =>
    sum(rows.map((own) => own.findLast(([bound]) => bound <= limit)?.[1] ?? 0));
  return mapLike(
    histograms[0],
    bounds.map((bound) => [integer(bound), integer(countUpTo(bound))]),
  );
}

/** Bytes and counts are summed. Ratios are averaged. */
export function joinMemoryStatistics(replies: Buffer[]): Buffer {
  const fields = replies.map(
    (reply) => new Map(pairsOf(reply).map(([name, value]) => [textIn(name), value])),
  );
  return joinMaps(replies, (name, values) => {
    const type: ReplyType = values[0][0];
    if (type === ReplyType.Array || type === ReplyType.Map) return joinMemoryStatistics(values);
    if (type === ReplyType.Integer && !WEIGHTS.has(name)) return integer(sum(values.map(integerIn)));
    const weights = fields
      .filter((own) => own.has(name))
      .map((own) => numberIn(own.get(WEIGHTS.get(name) ?? DEFAULT_WEIGHT) ?? integer(1)));
    const average = sum(values.map((value, at) => numberIn(value) * weights[at])) / Math.max(1, sum(weights));
    if (!Number.isFinite(average)) return values[0];
    if (type === ReplyType.Integer) return integer(Math.floor(average));
    return type === ReplyType.Bulk ? bulk(String(average)) : encodeReply(`,${average}`);
  });
}

/** All masters have the same libraries, so the report of one that is running a function is preferred. */
export function joinFunctionStatistics(replies: Buffer[]): Buffer {
  return replies.find((reply) => !isNull(elementsOf(reply)[1])) ?? replies[0];
}

/** @param join gets the values of one name, from the maps that have it */
function joinMaps(maps: Buffer[], join: (name: string, values: Buffer[]) => Buffer): Buffer {
  const byName = Map.groupBy(maps.flatMap(pairsOf), ([name]) => textIn(name));
  return mapLike(
    maps[0],
    [...byName].map(([name, pairs]) => [
      bulk(name),
      join(
        name,
        pairs.map(([, value]) => value),
      ),
    ]),
  );
}

function pairsOf(map: Buffer): Buffer[][] {
  const elements = elementsOf(map);
  return elements.flatMap((name, at) => (at % 2 === 0 ? [[name, elements[at + 1]]] : []));
}

/** A map in the protocol of the sample. */
function mapLike(sample: Buffer, pairs: Buffer[][]): Buffer {
  if ((sample[0] as ReplyType) !== ReplyType.Map) return aggregate(pairs.flat());
  return aggregate(
    pairs.map((pair) => Buffer.concat(pair)),
    '%',
  );
}

function numberIn(reply: Buffer): number {
  return Number((reply[0] as ReplyType) === ReplyType.Bulk ? textIn(reply) : beginningOf(reply).slice(1));
}
