/**
 * A sorted table of rows of 32-bit words, in pages. The first words of a row are its key, and compare as unsigned. The
 * table has a position, at a row or after the last one.
 *
 * A frozen table shares the pages. A page is copied before its first change after that.
 */
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  freeBlock,
  freeSharedBlock,
  hasFrozenValues,
  relocateBlock,
} from '../../../keyspace/store/block-allocator.js';
import { compareWords } from '../stream-id.js';

/** The sums over the parts of a stream. Each part adds its changes. */
export interface Totals {
  partBytes: number;
  releasedEntries: number;
}

const MIN_ROWS = 4;
const MAX_ROWS = 256;
/** The object of a page and its view, on V8's heap. */
const PAGE_OBJECT_BYTES = 160;
const NO_WORDS: Int32Array = new Int32Array(0);

/** The shared empty page list. It is replaced before a table gets a page. */
const NO_PAGES: Page[] = [];

interface Page {
  readonly block: Buffer;
  readonly words: Int32Array;
  /** The range of words that the page's rows occupy. */
  start: number;
  end: number;
  isShared: boolean;
}

export class PagedSortedTable {
  size = 0;
  /** The current row begins at `words[at]`. */
  words = NO_WORDS;
  at = 0;
  private pageIndex = 0;
  /** Only the page of an empty table has no rows. */
  private pages = NO_PAGES;

  constructor(
    private readonly keyWords: number,
    private readonly rowWords: number,
    private readonly totals: Totals,
  ) {}

  get hasRow(): boolean {
    return this.size > 0 && this.at < this.pages[this.pageIndex].end;
  }

  /** Goes to the first row that is not below a key. Returns whether that row has the key. */
  seek(key: Int32Array): boolean {
    if (this.size === 0) return false;
    const { pages, rowWords } = this;
    if (this.hasRow) {
      // Commands mostly go through the rows in their order, so the current row and the next one are tried first.
      const order = this.compare(this.words, this.at, key);
      if (order === 0) return true;
      if (order < 0) {
        const nextOrder = this.next() ? this.compare(this.words, this.at, key) : 1;
        if (nextOrder >= 0) return nextOrder === 0;
      }
    }
    let pageIndex = 0;
    for (let high = pages.length - 1; pageIndex < high;) {
      const middle = (pageIndex + high) >>> 1;
      if (this.compare(pages[middle].words, pages[middle].end - rowWords, key) < 0) pageIndex = middle + 1;
      else high = middle;
    }
    const { words, start, end } = pages[pageIndex];
    let low = 0;
    // New keys are mostly the greatest, so the last row is compared first.
    for (
      let high = ((end - start) / rowWords) | 0, middle = high - 1;
      low < high;
      middle = (low + high) >>> 1
    ) {
      if (this.compare(words, start + middle * rowWords, key) < 0) low = middle + 1;
      else high = middle;
    }
    this.goTo(pageIndex, low * rowWords);
    return this.at < end && this.compare(words, this.at, key) === 0;
  }

  first(): boolean {
    if (this.size > 0) this.goTo(0, 0);
    return this.size > 0;
  }

  last(): boolean {
    const page = this.pages.at(-1);
    if (page === undefined || this.size === 0) return false;
    this.goTo(this.pages.length - 1, page.end - page.start - this.rowWords);
    return true;
  }

  next(): boolean {
    this.at += this.rowWords;
    if (!this.hasRow && this.pageIndex < this.pages.length - 1) this.goTo(this.pageIndex + 1, 0);
    return this.hasRow;
  }

  /** Goes to the row with a key, which is added if necessary. The caller may write its other words. */
  put(key: Int32Array): void {
    const isKnown = this.seek(key);
    if (this.pages.length === 0) this.pages = [this.newPage(NO_WORDS, 0, 0, MIN_ROWS * this.rowWords)];
    if (this.size === 0) this.goTo(0, 0);
    let page = this.writablePage();
    if (isKnown) return;
    if (page.end === page.words.length) page = this.makeRoom(page);
    const { words, at, rowWords } = this;
    if (at < page.end) words.copyWithin(at + rowWords, at, page.end);
    for (let i = 0; i < this.keyWords; i++) words[at + i] = key[i];
    page.end += rowWords;
    this.size++;
  }

  /** Removes the row with a key, which must exist. */
  remove(key: Int32Array): void {
    this.seek(key);
    const page = this.writablePage();
    const { at, rowWords, pageIndex } = this;
    if (at === page.start) page.start += rowWords;
    else {
      page.end -= rowWords;
      if (at < page.end) page.words.copyWithin(at, at + rowWords, page.end + rowWords);
    }
    const usedWords = page.end - page.start;
    if (--this.size === 0) page.start = page.end = 0;
    if (usedWords === 0 && this.size > 0) this.release(this.pages.splice(pageIndex, 1)[0]);
    else if (usedWords * 8 < page.words.length && page.words.length > 4 * MIN_ROWS * rowWords)
      this.replacePage(page.words.length / 4);
    this.goTo(Math.min(pageIndex, this.pages.length - 1), 0);
  }

  /** Fills this empty table with the rows of another one. */
  cloneFrom(source: PagedSortedTable, isFrozen: boolean): this {
    this.size = source.size;
    this.pages = source.pages.map((page) => {
      page.isShared ||= isFrozen;
      return isFrozen ? page : this.newPage(page.words, page.start, page.end, page.words.length);
    });
    this.first();
    return this;
  }

  relocate(): void {
    this.pages.forEach((page, i) => {
      const block = relocateBlock(page.block);
      if (block === page.block) return;
      this.pages[i] = {
        ...page,
        block,
        words: new Int32Array(block.buffer, block.byteOffset, page.words.length),
      };
    });
    this.first();
  }

  free(): void {
    for (const page of this.pages) this.release(page);
  }

  private compare(words: Int32Array, at: number, key: Int32Array): number {
    for (let i = 0; i < this.keyWords; i++)
      if (words[at + i] !== key[i]) return compareWords(words[at + i], key[i]);
    return 0;
  }

  private goTo(pageIndex: number, offset: number): Page {
    const page = this.pages[pageIndex];
    this.pageIndex = pageIndex;
    this.words = page.words;
    this.at = page.start + offset;
    return page;
  }

  private writablePage(): Page {
    const page = this.pages[this.pageIndex];
    page.isShared &&= hasFrozenValues();
    return page.isShared ? this.replacePage(page.words.length) : page;
  }

  /** Makes room for a row at the current position, in the current page or in a new one after it. */
  private makeRoom(page: Page): Page {
    const { pages, pageIndex, at, rowWords } = this;
    const { words, start, end } = page;
    if (start * 4 >= end) {
      words.copyWithin(0, start, end);
      page.end -= start;
      page.start = 0;
      return this.goTo(pageIndex, at - start);
    }
    if (end < MAX_ROWS * rowWords) return this.replacePage(2 * end);
    // Rows that are added in ascending order fill their pages.
    const cut = at === end ? end : end / 2;
    pages.splice(pageIndex + 1, 0, this.newPage(words, cut, end, end));
    page.end = cut;
    return at < cut ? page : this.goTo(pageIndex + 1, at - cut);
  }

  private replacePage(capacityWords: number): Page {
    const old = this.pages[this.pageIndex];
    this.pages[this.pageIndex] = this.newPage(old.words, old.start, old.end, capacityWords);
    this.release(old);
    return this.goTo(this.pageIndex, this.at - old.start);
  }

  private newPage(source: Int32Array, start: number, end: number, capacityWords: number): Page {
    const block = allocateBlock(4 * capacityWords);
    const words = new Int32Array(block.buffer, block.byteOffset, capacityWords);
    if (end > start) words.set(source.subarray(start, end));
    this.totals.partBytes += block.length + BLOCK_OVERHEAD_BYTES + PAGE_OBJECT_BYTES;
    return { block, words, start: 0, end: end - start, isShared: false };
  }

  private release({ block, isShared }: Page): void {
    this.totals.partBytes -= block.length + BLOCK_OVERHEAD_BYTES + PAGE_OBJECT_BYTES;
    if (isShared) freeSharedBlock(block);
    else freeBlock(block);
  }
}
