/** Formats numbers like C's printf. */

/** `%.2f`. A tie is rounded to the even digit, while toFixed rounds it up. */
export function twoDecimals(value: number): string {
  const eighths = (value * 8) % 8;
  return (eighths === 1 || eighths === 5 ? value - 0.005 : value).toFixed(2);
}

/** `%05.2f%%` of the share in percent. */
export function percentage(part: number, total: number): string {
  return `${twoDecimals((100 * part) / total).padStart(5, '0')}%`;
}

/** Formats sizes: 512B, 1.50K, 2.00M, 3.25G. */
export function humanBytes(bytes: number): string {
  const KIB = 1024;
  const units: readonly [string, number][] = [
    ['K', KIB],
    ['M', KIB ** 2],
    ['G', KIB ** 3],
  ];
  const unit = units.findLast(([, size]) => bytes >= size);
  return unit === undefined ? `${bytes}B` : `${twoDecimals(bytes / unit[1])}${unit[0]}`;
}
