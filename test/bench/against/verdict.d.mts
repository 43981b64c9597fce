export const MIN_ROUNDS: number;

export function compare(ratios: readonly number[]): {
  ratio: number;
  spread: [number, number];
  verdict: 'same' | 'slower' | 'faster' | 'unclear';
};

export function exitStatusOf(verdicts: readonly string[]): 0 | 1 | 2;
