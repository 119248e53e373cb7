// `npm test` runs the service with the seeds from 1 to this one, and `npm run mutants` shows what they find.
export const SERVICE_SEEDS = 20;
