/** Prints the progress of moving slots: redis-cli's lines for a pipe, a progress bar for a terminal. */
import type { Clock } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { SlotMove } from './key-transfer.js';
import type { Report } from './report.js';

/** Receives the steps of all moves. Several slots move at the same time, so their steps are interleaved. */
export interface MoveProgress {
  started(move: SlotMove): void;
  keysMoved(move: SlotMove, count: number): void;
  /** Reports how many slots and keys a source has sent in an atomic migration, whose slots all change their owner together. */
  sent(source: SlotMove['source'], slots: number, keys: number): void;
  /** The source, the target and all masters know the new owner. */
  finished(move: SlotMove): void;
  /** All moves are complete, or one failed. */
  end(): void;
}

/** The output of a slot that cannot be printed yet. */
interface Pending {
  text: string;
  isFinished: boolean;
}

/** Prints `Moving slot 5 from a:p to b:q: ....` with a dot for each key. The lines are in the order of the plan. */
export class MoveLines implements MoveProgress {
  private readonly pending = new Map<SlotMove, Pending>();
  private printed = 0;

  constructor(
    private readonly report: Report,
    private readonly moves: readonly SlotMove[],
  ) {}

  started(move: SlotMove): void {
    const { slot, source, target } = move;
    this.add(move, `Moving slot ${slot} from ${source.address} to ${target.address}: `);
  }

  keysMoved(move: SlotMove, count: number): void {
    this.add(move, '.'.repeat(count));
  }

  sent(): void {}

  finished(move: SlotMove): void {
    this.add(move, '\n').isFinished = true;
    this.print();
  }

  /** Prints the unfinished moves as well, each on its own line. */
  end(): void {
    for (const move of this.moves.slice(this.printed)) {
      const pending = this.pending.get(move);
      if (pending !== undefined) this.report.text(pending.isFinished ? pending.text : `${pending.text}\n`);
    }
    this.pending.clear();
  }

  private add(move: SlotMove, text: string): Pending {
    const pending = this.pending.getOrInsert(move, { text: '', isFinished: false });
    pending.text += text;
    this.print();
    return pending;
  }

  private print(): void {
    for (;;) {
      const move = this.moves[this.printed];
      const pending = move === undefined ? undefined : this.pending.get(move);
      if (move === undefined || pending === undefined) return;
      this.report.text(pending.text);
      pending.text = '';
      if (!pending.isFinished) return;
      this.pending.delete(move);
      this.printed++;
    }
  }
}

/** Prints a `#` for each slot, as `rebalance` does. */
export class MoveHashes implements MoveProgress {
  constructor(private readonly report: Report) {}

  started(): void {}

  keysMoved(): void {}

  sent(): void {}

  finished(): void {
    this.report.text('#');
  }

  end(): void {
    this.report.line();
  }
}

const BAR_WIDTH = 30;
const REDRAW_INTERVAL_MS = 50;
const CLEAR_LINE = '\r\x1b[K';

/** A progress bar on one line: `[=====>     ] 120/600 slots, 4012 keys, 1.9 s`. */
export class MoveBar implements MoveProgress {
  private slots = 0;
  private keys = 0;
  private readonly sentBySource = new Map<SlotMove['source'], { slots: number; keys: number }>();
  private readonly startMs: number;
  private drawnMs = -Infinity;

  constructor(
    private readonly terminal: Terminal,
    private readonly clock: Clock,
    private readonly slotCount: number,
  ) {
    this.startMs = clock.monotonicMs();
    this.draw();
  }

  started(): void {}

  keysMoved(_move: SlotMove, count: number): void {
    this.keys += count;
    this.redraw();
  }

  sent(source: SlotMove['source'], slots: number, keys: number): void {
    this.sentBySource.set(source, { slots, keys });
    this.redraw();
  }

  finished(): void {
    this.slots++;
    this.redraw();
  }

  end(): void {
    this.draw();
    this.terminal.write('\n');
  }

  private redraw(): void {
    if (this.clock.monotonicMs() - this.drawnMs >= REDRAW_INTERVAL_MS) this.draw();
  }

  private draw(): void {
    const { slotCount } = this;
    let { slots, keys } = this;
    for (const sent of this.sentBySource.values()) {
      slots += sent.slots;
      keys += sent.keys;
    }
    this.drawnMs = this.clock.monotonicMs();
    const filled = slotCount === 0 ? BAR_WIDTH : Math.floor((BAR_WIDTH * slots) / slotCount);
    const bar = ('='.repeat(filled) + (filled < BAR_WIDTH ? '>' : '')).padEnd(BAR_WIDTH);
    const seconds = ((this.drawnMs - this.startMs) / 1000).toFixed(1);
    this.terminal.write(`${CLEAR_LINE}[${bar}] ${slots}/${slotCount} slots, ${keys} keys, ${seconds} s`);
  }
}
