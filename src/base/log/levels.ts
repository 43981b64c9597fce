/** Redis's log levels, from the most detailed to the least. `nothing` disables the log. */

export type LineLevel = 'debug' | 'verbose' | 'notice' | 'warning';
export type LogLevel = LineLevel | 'nothing';

/** pino compares levels by these numbers. They appear nowhere in the output. */
export const LEVEL_NUMBERS: Readonly<Record<LineLevel, number>> = {
  debug: 10,
  verbose: 20,
  notice: 30,
  warning: 40,
};

/** The character of each level in Redis's line format. */
const LEVEL_CHARACTERS: ReadonlyMap<number, string> = new Map([
  [LEVEL_NUMBERS.debug, '.'],
  [LEVEL_NUMBERS.verbose, '-'],
  [LEVEL_NUMBERS.notice, '*'],
  [LEVEL_NUMBERS.warning, '#'],
]);

export function levelName(levelNumber: number): string {
  return (
    Object.entries(LEVEL_NUMBERS).find(([, number]) => number === levelNumber)?.[0] ?? String(levelNumber)
  );
}

export function levelCharacter(levelNumber: number): string {
  const character = LEVEL_CHARACTERS.get(levelNumber);
  if (character === undefined) throw new RangeError(`no such log level: ${levelNumber}`);
  return character;
}
