/** Finds the headings of Markdown pages, and their anchors. */
export function headingsIn(text: string): { level: number; anchor: string; offset: number }[] {
  const prose = text.replaceAll(/^ *```.*?^ *```$/gms, (block) => ' '.repeat(block.length));
  const counts = new Map<string, number>();
  return [...prose.matchAll(/^(#+) +(.*)$/gm)].map(({ 1: marks, 2: title, index }) => {
    const name = title
      .replaceAll(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    const earlier = counts.get(name) ?? 0;
    counts.set(name, earlier + 1);
    const anchor = earlier === 0 ? name : `${name}-${earlier}`;
    return { level: marks.length, anchor, offset: index };
  });
}

export function anchorsIn(text: string): string[] {
  return headingsIn(text).map(({ anchor }) => anchor);
}
