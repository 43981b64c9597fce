/** Summaries of segments. A week has about 300 000 segments, so a listing reads summaries of many. Pure. */
import type { Checkpoint, Fork, SegmentHeader, Span, StreamRange, Summary } from './types.js';

/** @param after the name of the segment before, or any name between the two */
export function summaryOf(
  name: string,
  after: string,
  header: Omit<SegmentHeader, 'pieces'> & { readonly pieces: readonly StreamRange[] },
): Summary {
  const { pieces, checkpoints, forks, marks, restores } = header;
  const spans = joinSpans(checkpoints.map(spanOf), true);
  return { after, through: name, ranges: joinRanges(pieces), spans, forks, marks, restores };
}

/** @param summaries at least one, in the order of their names */
export function joinSummaries(summaries: readonly Summary[]): Summary {
  return {
    after: summaries[0].after,
    through: summaries[summaries.length - 1].through,
    ranges: joinRanges(summaries.flatMap(({ ranges }) => ranges)),
    spans: joinSpans(
      summaries.flatMap(({ spans }) => spans),
      false,
    ),
    forks: distinctForks(summaries.flatMap(({ forks }) => forks)),
    marks: summaries.flatMap(({ marks }) => marks),
    restores: summaries.flatMap(({ restores }) => restores ?? []),
  };
}

/** Joins the ranges of a history that touch or overlap. */
export function joinRanges(ranges: readonly StreamRange[]): StreamRange[] {
  const joined: StreamRange[] = [];
  const lastOf = new Map<string, { replid: string; from: number; to: number }>();
  for (const { replid, from, to } of [...ranges].sort((a, b) => a.from - b.from)) {
    const last = lastOf.get(replid);
    if (last !== undefined && from <= last.to) {
      last.to = Math.max(last.to, to);
      continue;
    }
    const range = { replid, from, to };
    lastOf.set(replid, range);
    joined.push(range);
  }
  return joined;
}

/** The first sighting of each fork, oldest first. */
export function distinctForks(forks: readonly Fork[]): Fork[] {
  const first = new Map<string, Fork>();
  for (const fork of forks.toSorted((a, b) => a.atMs - b.atMs)) first.getOrInsert(fork.replid, fork);
  return [...first.values()];
}

function spanOf({ period, atMs, shards, identity, silent }: Checkpoint): Span {
  const ends = shards.map(({ replid, master, offset, arriving, acknowledged }) => ({
    replid,
    master,
    acknowledged,
    offset: arriving?.offset ?? offset,
  }));
  return { period, fromMs: atMs, toMs: atMs, ends, identity, firstIdentity: identity, silent };
}

/** @param areAdjacent nothing is missing between the spans. Otherwise only those that touch are joined. */
function joinSpans(spans: readonly Span[], areAdjacent: boolean): Span[] {
  const joined: Span[] = [];
  const lastOf = new Map<string, number>();
  for (const span of spans) {
    const at = lastOf.get(span.period);
    if (at !== undefined && (areAdjacent || span.fromMs <= joined[at].toMs))
      joined[at] = { ...span, fromMs: joined[at].fromMs, firstIdentity: joined[at].firstIdentity };
    else lastOf.set(span.period, joined.push(span) - 1);
  }
  return joined;
}
