/** `vedette migrate` damages neither side. other-sources.test.ts runs the same tests against the other stock servers. */
import { testStockSource } from './stock-sources.js';

testStockSource('redis8');
