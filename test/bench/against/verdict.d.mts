export const LEAST_ROUNDS: number;

export function compare(ratios: readonly number[]): {
  ratio: number;
  spread: [number, number];
  verdict: 'same' | 'slower' | 'faster' | 'unclear';
};
