// scripts/test.ts loads this before the tests. fast-check would draw a new seed for each property.
import { isMainThread } from 'node:worker_threads';
import { SEED } from './random.ts';

// The product's threads inherit the flag that loads this file, and have no use for it.
if (isMainThread) (await import('fast-check')).configureGlobal({ seed: SEED });
