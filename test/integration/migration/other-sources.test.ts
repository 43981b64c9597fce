/** The tests of safety.test.ts against the other stock servers. */
import { describe } from 'vitest';
import { testStockSource } from './stock-sources.js';

describe.each(['redis', 'valkey9'] as const)('%s', testStockSource);
