/** Formats amounts in the reply of INFO. */

const UNITS = ['B', 'K', 'M', 'G', 'T', 'P'] as const;

/** `1017.78K`: whole bytes below one kibibyte, larger amounts with two decimals. */
export function humanBytes(bytes: number): string {
  let amount = bytes;
  let unit = 0;
  while (amount >= 1024 && unit < UNITS.length - 1) {
    amount /= 1024;
    unit++;
  }
  return unit === 0 ? `${Math.round(amount)}B` : `${amount.toFixed(2)}${UNITS[unit]}`;
}

/** Has two decimals, and is 0 if the total is 0. */
export function percentage(part: number, total: number): string {
  return `${(total === 0 ? 0 : (part / total) * 100).toFixed(2)}%`;
}

/** Has two decimals, and is 0 if the divisor is 0. */
export function ratio(dividend: number, divisor: number): string {
  return (divisor === 0 ? 0 : dividend / divisor).toFixed(2);
}
