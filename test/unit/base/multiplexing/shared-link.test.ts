/** The frames of a shared link and its virtual connections, over pipes that take and deliver bytes as a test decides. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_KNOBS } from '../../../../src/base/platform/tuning-constants.js';
import type { Clock, Connection, ConnectionHandler, Timers } from '../../../../src/base/platform/platform.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { Frame, FrameReader, writeHeader } from '../../../../src/base/multiplexing/frames.js';
import { SharedLink } from '../../../../src/base/multiplexing/shared-link.js';
import type { Subflow } from '../../../../src/base/multiplexing/subflow.js';
import { SEED } from '../../../support/fixed-seeds.js';

const ADDRESS = '10.0.0.7:4000';

function frame(number: number, kind: Frame, content: string | number = 0): Buffer {
  const payload = Buffer.from(typeof content === 'string' ? content : '', 'latin1');
  const header = Buffer.alloc(8);
  writeHeader(header, 0, number, kind, typeof content === 'string' ? payload.length : content);
  return Buffer.concat([header, payload]);
}

/** Keeps the buffers that it gets without a copy, as a socket does. */
class Pipe {
  bufferedBytes = 0;
  writes = 0;
  private pieces: Buffer[] = [];

  write(bytes: Buffer): void {
    this.writes++;
    this.pieces.push(bytes);
    this.bufferedBytes += bytes.length;
  }

  destroy(): void {}

  deliver(from: SharedLink, to: SharedLink, maxBytes: number, subflow = to.first): void {
    const piece = this.pieces.shift();
    if (piece === undefined) return;
    const chunk = Buffer.from(piece.subarray(0, maxBytes));
    if (chunk.length < piece.length) this.pieces.unshift(piece.subarray(chunk.length));
    this.bufferedBytes -= chunk.length;
    to.onData(chunk, subflow);
    if (this.bufferedBytes === 0) from.onDrain();
  }
}

class Owner implements ConnectionHandler {
  connection!: Connection;
  readonly chunks: Buffer[] = [];
  readonly events: string[] = [];

  get received(): Buffer {
    return Buffer.concat(this.chunks);
  }

  onConnect = (): void => void this.events.push('connect');
  onData = (chunk: Buffer): void => void this.chunks.push(Buffer.from(chunk));
  onDrain = (): void => undefined;
  onEnd = (): void => void this.events.push('end');
  onClose = (error: Error | null): void => void this.events.push(error === null ? 'close' : 'error');
}

class Pair {
  readonly pipes = [new Pipe(), new Pipe()];
  readonly memory = { usedBytes: 0 };
  readonly accepted: Owner[] = [];
  readonly problems: (string | null)[] = [];
  readonly links: SharedLink[];
  nowMs = 0;
  /** The two ends of each further subflow. */
  readonly further: { readonly pipe: Pipe; readonly subflow: Subflow }[][] = [];
  private readonly turnEnd: (() => void)[] = [];

  constructor() {
    const timers = { endOfTurn: (callback) => void this.turnEnd.push(callback) } as Timers;
    const clock = { monotonicMs: () => this.nowMs } as Clock;
    const accept = (connection: Connection): void => {
      const owner = new Owner();
      owner.connection = connection;
      connection.handler = owner;
      this.accepted.push(owner);
    };
    this.links = this.pipes.map(
      (pipe, side) =>
        new SharedLink(pipe as unknown as Connection, { clock, timers }, this.memory, {
          onOutput: () => timers.endOfTurn(() => this.links[side].flush()),
          onOpened: side === 0 ? null : accept,
          onLinkClosed: (problem) => this.problems.push(problem),
        }),
    );
    for (const link of this.links) link.start();
  }

  join(index: number): void {
    const endAt = (link: SharedLink) => {
      const pipe = new Pipe();
      return { pipe, subflow: link.join(index, pipe as unknown as Connection)! };
    };
    this.further.push(this.links.map(endAt));
  }

  deliverFurther(at: number, maxBytes = 65_536): void {
    const ends = this.further[at];
    for (const side of [0, 1])
      ends[side].pipe.deliver(this.links[side], this.links[1 - side], maxBytes, ends[1 - side].subflow);
  }

  /** Returns the owners at both ends. */
  open(): [Owner, Owner] {
    const owner = new Owner();
    owner.connection = this.links[0].open(ADDRESS, owner);
    this.run();
    return [owner, this.accepted.at(-1)!];
  }

  turn(maxBytes = 65_536): void {
    for (const callback of this.turnEnd.splice(0)) callback();
    this.pipes.forEach((pipe, side) => pipe.deliver(this.links[side], this.links[1 - side], maxBytes));
  }

  run(): void {
    const pipes = [...this.pipes, ...this.further.flat().map(({ pipe }) => pipe)];
    while (this.turnEnd.length > 0 || pipes.some((pipe) => pipe.bufferedBytes > 0)) {
      this.turn();
      for (const at of this.further.keys()) this.deliverFurther(at);
    }
  }
}

describe('virtual connections', () => {
  it('share one write in a turn', () => {
    const pair = new Pair();
    const ends = Array.from({ length: 20 }, () => pair.open());
    const before = pair.pipes[0].writes;
    for (const [near] of ends) for (const text of ['PI', 'NG']) near.connection.write(Buffer.from(text));
    pair.run();
    expect(pair.pipes[0].writes - before).toBe(1);
    expect(ends.map(([, far]) => String(far.received))).toEqual(ends.map(() => 'PING'));
  });

  it.each([
    ['keep the first window on a slow network', 8, false],
    ['get a larger window on a fast network', 0.1, true],
  ])('%s', (_, turnMs, grows) => {
    const pair = new Pair();
    const [sender, receiver] = pair.open();
    sender.connection.write(Buffer.alloc(20_000_000));
    for (let turn = 0; turn < 300; turn++) {
      pair.turn(8000);
      pair.nowMs += turnMs;
    }
    const receivedBytes = receiver.received.length;
    receiver.connection.pause();
    pair.run();
    expect(receivedBytes).toBeGreaterThan(2_000_000);
    expect(
      20_000_000 - sender.connection.bufferedBytes - receivedBytes > DEFAULT_KNOBS.linkFirstWindowBytes,
    ).toBe(grows);
  });

  it('hold one window for an owner that does not read, and the others go on', () => {
    const pair = new Pair();
    const [[slow, sender], [quick, other]] = [pair.open(), pair.open()];
    slow.connection.pause();
    sender.connection.write(Buffer.alloc(5_000_000, 'x'));
    sender.connection.end();
    other.connection.write(Buffer.from('+OK'));
    pair.run();
    expect(String(quick.received)).toBe('+OK');
    expect(pair.memory.usedBytes).toBeLessThan(1.2 * DEFAULT_KNOBS.linkFirstWindowBytes);
    expect(sender.connection.bufferedBytes).toBe(5_000_000 - DEFAULT_KNOBS.linkFirstWindowBytes);
    slow.connection.resume();
    pair.run();
    expect([slow.received.length, pair.memory.usedBytes]).toEqual([5_000_000, 0]);
    expect([slow.events, sender.events]).toEqual([['connect', 'end', 'close'], ['close']]);
  });

  it('let a short reply pass a large one that is on its way', () => {
    const pair = new Pair();
    const [[large, sender], [quick, other]] = [pair.open(), pair.open()];
    sender.connection.write(Buffer.alloc(30_000_000));
    while (large.chunks.length < 150) pair.turn();
    const before = large.received.length;
    other.connection.write(Buffer.from('+OK'));
    while (quick.chunks.length === 0) pair.turn();
    expect(large.received.length - before).toBeLessThan(400_000);
  });

  it('get their remaining input and then an error when the link breaks', () => {
    const pair = new Pair();
    const [[paused, far], [idle]] = [pair.open(), pair.open()];
    paused.connection.pause();
    far.connection.write(Buffer.from('last'));
    pair.run();
    pair.links[0].onEnd();
    expect([paused.events, idle.events]).toEqual([['connect'], ['connect', 'error']]);
    paused.connection.resume();
    pair.run();
    expect([String(paused.received), paused.events]).toEqual(['last', ['connect', 'error']]);
  });

  it('keep large and medium output apart from short output, and end after their last data', () => {
    const pair = new Pair();
    for (const index of [1, 2]) pair.join(index);
    const [[large, first], [medium, second], [short, third]] = [pair.open(), pair.open(), pair.open()];
    for (const size of [100_000, 10]) first.connection.write(Buffer.alloc(size));
    pair.turn();
    first.connection.write(Buffer.from('last'));
    first.connection.end();
    second.connection.write(Buffer.alloc(10_000));
    third.connection.write(Buffer.from('+OK'));
    const sizes = (): number[] => [large, medium, short].map(({ received }) => received.length);
    pair.turn();
    expect([sizes(), large.events]).toEqual([[0, 0, 3], ['connect']]);
    pair.deliverFurther(0);
    expect(sizes()).toEqual([0, 10_000, 3]);
    pair.run();
    expect([sizes()[0], large.events, pair.memory.usedBytes]).toEqual([
      100_014,
      ['connect', 'end', 'close'],
      0,
    ]);
  });

  it.each([1, 2, 3, 4, 5, 6])(
    'deliver every byte in order under random pauses, pieces and subflows, seed %i',
    (seed) => {
      const random = new SeededRandom(`${SEED} ${seed}`);
      const pair = new Pair();
      const owners = Array.from({ length: 4 }, () => pair.open()).flat();
      const sent = owners.map((): Buffer[] => []);
      for (let step = 0; step < 600; step++) {
        const index = random.integer(owners.length);
        const { connection } = owners[index];
        const choice = random.integer(8);
        if (seed > 2 && (step === 50 || step === 100))
          pair.join(step === 50 ? 1 + (seed % 2) : 2 - (seed % 2));
        if (pair.further.length > 0 && random.chance(0.3))
          pair.deliverFurther(random.integer(pair.further.length), 1 + random.integer(100_000));
        if (choice === 0) connection.pause();
        else if (choice === 1) connection.resume();
        else if (choice > 4) pair.turn(1 + random.integer(choice === 5 ? 12 : 200_000));
        else {
          sent[index].push(Buffer.alloc(random.integer([200_000, 20_000, 1500][choice - 2]), random.hex(14)));
          connection.write(sent[index].at(-1)!);
        }
      }
      for (const { connection } of owners) connection.resume();
      pair.run();
      expect(owners.map((owner, at) => owner.received.equals(Buffer.concat(sent[at ^ 1])))).not.toContain(
        false,
      );
      expect([pair.problems, pair.memory.usedBytes]).toEqual([[], 0]);
    },
  );
});

describe('frames', () => {
  const data = frame(1, Frame.Data, 'x'.repeat(60_000));

  it.each<[string, Buffer[]]>([
    ['the kind 9', [frame(1, 9 as Frame)]],
    ['the number 0', [frame(0, Frame.Close)]],
    ['the size 65537', [frame(1, Frame.Data, 65_537)]],
    ['connection 1 cannot be opened', [frame(1, Frame.Close), frame(1, Frame.Open, ADDRESS)]],
    ['connection 2 was never opened', [frame(2, Frame.Data, 'x')]],
    ['more than its credit', [data, data, data]],
    ['too many positions', Array.from({ length: 5000 }, () => frame(1, Frame.Position, 7))],
    ['too much credit', [frame(1, Frame.Credit, 4 * 1024 * 1024)]],
  ])('end the link with the reason: %s', (problem, frames) => {
    const pair = new Pair();
    pair.open()[1].connection.pause();
    pair.links[1].onData(Buffer.concat(frames));
    expect(pair.problems).toEqual([expect.stringContaining(problem)]);
  });

  it('show no address that is none', () => {
    const pair = new Pair();
    const addresses = [ADDRESS, '[fe80::1%eth0]:1', '1.2.3.4:5 user=admin', '1.2.3.4:5\n'];
    pair.links[1].onData(Buffer.concat(addresses.map((text, at) => frame(at + 1, Frame.Open, text))));
    const shown = pair.accepted.map(({ connection }) => connection.shownAddress);
    expect(shown).toEqual([ADDRESS, '[fe80::1%eth0]:1', undefined, undefined]);
  });

  function read(bytes: Buffer, nextLength: () => number): string {
    let story = '';
    const reader = new FrameReader({
      onOpenFrame: (number, address) => (story += `(open ${number} ${address})`),
      onDataFrame: (number, chunk, start, end) =>
        chunk.subarray(start, end).forEach((byte) => (story += `${number}:${byte} `)),
      onCreditFrame: (number, size) => (story += `(credit ${number} ${size})`),
      onCloseFrame: (number) => (story += `(close ${number})`),
      onPositionFrame: (number, position) => (story += `(position ${number} ${position})`),
      onClientEndFrame: (number) => (story += `(end ${number})`),
      onProbeFrame: () => (story += '(probe)'),
      onInvalidFrame: (problem) => (story += `(invalid: ${problem})`),
    });
    for (let at = 0; at < bytes.length;) reader.read(bytes.subarray(at, (at += nextLength())));
    return story;
  }

  it('with random damage are read alike in any pieces, and every connection is closed once', () => {
    const random = new SeededRandom(String(SEED));
    let invalidCount = 0;
    for (let run = 0; run < 400; run++) {
      const frames = [1, 2, 3].map((number) => frame(number, Frame.Open, ADDRESS));
      while (frames.length < 12) {
        const [number, size] = [1 + random.integer(3), 1 + random.integer(20)];
        const choices = [frame(number, Frame.Data, random.hex(size)), frame(number, Frame.Credit, size)];
        frames.push(choices.at(random.integer(3)) ?? frame(number, Frame.Close));
      }
      const bytes = Buffer.concat(frames);
      for (let left = run % 3; left > 0; left--) bytes[random.integer(bytes.length)] = random.integer(256);
      const story = read(bytes, () => bytes.length);
      expect(read(bytes, () => 1 + random.integer(13))).toBe(story);
      if (run % 3 === 0) expect(story).not.toContain('(invalid');
      if (story.includes('(invalid')) invalidCount++;

      const pair = new Pair();
      pair.links[1].onData(bytes);
      pair.links[1].onEnd();
      expect(pair.problems).toHaveLength(1);
      for (const { events } of pair.accepted) expect(events.join()).toMatch(/^(?:end,close|error)$/);
    }
    expect(invalidCount).toBeGreaterThan(50);
  });
});
